#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# build.sh directories|local-path : builds a provisioner into the cache, once for each version of this directory, and
# prints its path. local-path is the provisioner of k3s. Exit status 77 means "skipped".
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"

case ${1:-} in
directories) package=./directories ;;
local-path) package=github.com/rancher/local-path-provisioner ;;
*) die "usage: build.sh directories|local-path" ;;
esac

build() {
	need_go
	lock_cache "${program%/*}"
	[ ! -s "$program" ] || return 0
	go_env readonly
	cd "$here"
	go_fetch "$package"
	say "building the provisioner ${program##*/}"
	go build -ldflags '-s -w' -o "$program.new" "$package"
	mv "$program.new" "$program"
}

program=$(cache_root)/provisioners-$(cat "$here"/{go.mod,directories/main.go} | sha256sum | cut -c1-8)/$1
[ -s "$program" ] || (build)
printf '%s\n' "$program"
