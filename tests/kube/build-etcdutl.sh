#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds etcdutl, of the version of the reference etcd, into the cache.
# The last line on stdout is the program; exit 77 = skipped.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../lib/lib.sh"

version=v3.7.3
program=$(cache_root)/etcdutl-$version/etcdutl
if [ ! -x "$program" ]; then
	need_go
	lock_cache "$(dirname "$program")"
	if [ ! -x "$program" ]; then
		go_env readonly
		cd "$here/modules/etcdutl"
		go_fetch go.etcd.io/etcd/etcdutl/v3
		say "building etcdutl $version"
		go build -o "$program.new" go.etcd.io/etcd/etcdutl/v3
		mv "$program.new" "$program"
	fi
fi
printf '%s\n' "$program"
