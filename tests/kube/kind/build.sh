#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# build.sh : builds kind from its Go module, once, into the cache, and prints where it is; exit 77 = skipped.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"

version=$(sed -n 's/^require sigs.k8s.io\/kind //p' "$here/modules/go.mod")
bin=$(cache_root)/kind-$version
if [ ! -s "$bin/kind" ]; then
	need_go
	lock_cache "$bin"
	go_env readonly
	cd "$here/modules"
	say "fetching kind $version"
	go_fetch sigs.k8s.io/kind
	say "building kind $version"
	go build -ldflags '-s -w' -o "$bin/kind.new" sigs.k8s.io/kind
	mv "$bin/kind.new" "$bin/kind"
fi
printf '%s\n' "$bin/kind"
