#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds k3s and CoreDNS from their Go modules, once per version of program/, into the cache, and prints the directory.
# Exit status 77 means "skipped".
#
# program/go.mod repeats the replace block of k3s, because Go ignores the replace block of a dependency.
# For another version, copy that block again, require the version, and run
# "go list -mod=mod -tags no_cri_dockerd -deps ./..." there.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"

module=github.com/k3s-io/k3s
module_version=$(sed -n "s#^\(require \|\t\)$module \([^ ]*\).*#\2#p" "$here/program/go.mod")
kube_version=$(sed -n 's#^\tk8s.io/kubernetes => .* \(v.*\)-k3s.*#\1#p' "$here/program/go.mod")
tags=netcgo,osusergo,providerless,urfave_cli_no_docs,sqlite_omit_load_extension,no_cri_dockerd

# The variables that scripts/build of k3s sets. k3s refuses to start unless UpstreamGolang names its compiler.
version_flags() {
	local version=$kube_version+k3s-${module_version##*-} package flags="-s -w"
	flags="$flags -X $module/pkg/version.Version=$version -X $module/pkg/version.GitCommit=${module_version##*-}"
	flags="$flags -X $module/pkg/version.UpstreamGolang=$(go env GOVERSION)"
	for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
		flags="$flags -X $package.gitVersion=$version -X $package.gitTreeState=clean"
	done
	printf '%s\n' "$flags"
}

# No inlining, no debug information and less garbage collection shorten the build.
compile() { GOGC=300 go build -tags "$tags" -gcflags 'all=-l -dwarf=false' "$@"; }

build_k3s() {
	local bin=$1 source
	need_go
	lock_cache "$bin"
	[ ! -s "$bin/k3s" ] || return 0
	go_env readonly
	# The built-in SQLite datastore of k3s, from which the test migrates, is written in C.
	export CGO_ENABLED=1 CGO_CFLAGS="-O0 -DSQLITE_ENABLE_DBSTAT_VTAB=1 -DSQLITE_USE_ALLOCA=1"
	cd "$here/program"
	say "fetching k3s $module_version"
	go_fetch -tags "$tags" ./...
	# A release embeds these manifests. The module does not, so the test puts them into server/manifests.
	source=$(go list -m -f '{{.Dir}}' "$module")
	install -D -m 644 -t "$bin/manifests" "$source"/manifests/{ccm,rolebindings}.yaml
	say "building k3s $module_version (10 to 20 minutes)"
	compile -ldflags "$(version_flags)" -o "$bin/k3s.new" .
	# CoreDNS runs in an image without libraries.
	compile -ldflags '-s -w -linkmode external -extldflags -static' -o "$bin/coredns" ./coredns
	mv "$bin/k3s.new" "$bin/k3s"
}

bin=$(cache_root)/k3s-$module_version-$(cat "$here"/program/{go.mod,main.go,coredns/main.go} | sha256sum | cut -c1-8)
[ -s "$bin/k3s" ] || (build_k3s "$bin")
printf '%s\n' "$bin"
