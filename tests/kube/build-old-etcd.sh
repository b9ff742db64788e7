#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# build-old-etcd.sh VERSION: builds the server of an older etcd from its Go module into the cache.
# The versions are those with a directory modules/etcd-VERSION. The last line on stdout is the
# directory that holds `etcd`; exit 77 = skipped.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../lib/lib.sh"

version=${1:?usage: build-old-etcd.sh VERSION}
[ -d "$here/modules/etcd-$version" ] || die "there is no directory $here/modules/etcd-$version"
bin=$(cache_root)/etcd-$version
if [ ! -x "$bin/etcd" ]; then
	need_go
	lock_cache "$bin"
fi
if [ ! -x "$bin/etcd" ]; then
	go_env readonly
	cd "$here/modules/etcd-$version"
	say "fetching etcd $version"
	go_fetch go.etcd.io/etcd/server/v3
	say "building etcd $version"
	go build -o "$bin/etcd.new" go.etcd.io/etcd/server/v3
	mv "$bin/etcd.new" "$bin/etcd"
fi

"$bin/etcd" --version | grep -x "etcd Version: ${version#v}" >/dev/null ||
	die "$bin/etcd does not report version ${version#v}. Remove $bin and try again"
printf '%s\n' "$bin"
