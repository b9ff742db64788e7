#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# build.sh [kubelogin] : builds the OpenID provider into the cache, and prints the directory. With the argument, it also
# builds the kubectl plugin kubelogin. Exit status 77 means "skipped".
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
# shellcheck source=tests/lib/lib.sh
. ../../lib/lib.sh
bin=$(cache_root)/sso-$(cat go.mod provider.go | sha256sum | cut -c1-16)

build_program() ( # NAME PACKAGE
	[ ! -s "$bin/$1" ] || exit 0
	need_go
	lock_cache "$bin"
	go_env readonly
	say "building $1 (about a minute)"
	go_fetch "$2"
	go build -ldflags '-s -w' -o "$bin/$1.new" "$2"
	mv "$bin/$1.new" "$bin/$1"
)

build_program provider provider.go
[ "${1:-}" != kubelogin ] || build_program kubectl-oidc_login github.com/int128/kubelogin
printf '%s\n' "$bin"
