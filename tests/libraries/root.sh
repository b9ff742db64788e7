#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# root.sh : builds a root file system with the compiler and the libraries of Debian unstable, and with gRPC and OpenSSL
# from experimental where that suite has them, and prints its directory. The cached copy is replaced after 30 days.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tests/deploy/lib.sh

packages=gcc,g++,make,pkgconf,protobuf-compiler,protobuf-c-compiler,xxd,libcmocka-dev,$(deploy/deps.sh libraries)
cache=$(cache_root)/newest-libraries

build() {
	local archive
	need_mmdebstrap
	# shellcheck disable=SC2016 # $(REPO_URI) is for apt
	archive=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
	[ -n "$archive" ] || skip "apt has no index of a Debian archive; run apt-get update"
	# mmdebstrap does not read how this machine's apt reaches the archive.
	apt-config dump | sed -nE '/Auto-Detect/d; /^Acquire::(http|https|Check-|Retries|ForceIPv)/p' >"$cache/apt.conf"
	say "installing the newest libraries into $cache (a few minutes)"
	rm -rf --one-file-system "$cache/new"
	# shellcheck disable=SC2016 # $1 is for mmdebstrap's shell
	unshare --mount mmdebstrap --variant=apt --dpkgopt=force-unsafe-io --dpkgopt='path-exclude=/usr/share/doc/*' \
		--aptopt="$cache/apt.conf" --aptopt='APT::Default-Release "unstable"' --include="$packages" \
		--setup-hook='printf "Package: src:grpc src:openssl\nPin: release a=experimental\nPin-Priority: 995\n" \
			>"$1/etc/apt/preferences"' \
		unstable "$cache/new" "deb $archive unstable main" "deb $archive experimental main" >"$cache/log" 2>&1 ||
		die "cannot install the newest libraries: $(tail -n 20 "$cache/log")"
	echo "$packages" >"$cache/new/packages"
	rm -rf --one-file-system "$cache/root"
	mv "$cache/new" "$cache/root"
}

lock_cache "$cache"
[ "$(find "$cache/root/packages" -mtime -30 -exec cat {} + 2>/dev/null)" = "$packages" ] || build
echo "$cache/root"
