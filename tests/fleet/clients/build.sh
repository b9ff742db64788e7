#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Builds helm and Flux's kustomize-controller from their Go modules into the cache, once for each go.mod, and prints the
# directory. It also holds the definition of Kustomization. lock.sh changes the versions. Exit status 77 means "skipped".
# With the argument "helm", it builds only Helm.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"

case ${1:-} in
helm) wanted=helm ;;
'') wanted=kustomizations.yaml ;;
*) die "usage: build.sh [helm]" ;;
esac
flux=github.com/fluxcd/kustomize-controller

# Most of the code is cloud SDKs and a WebAssembly runtime, which the test never calls. They are not optimized.
compiler_flags=()
for pattern in github.com/{aws,Azure,AzureAD,envoyproxy,cncf,huaweicloud,hashicorp,tetratelabs,fluxcd,getsops} \
	cloud.google.com google.golang.org/api go.mongodb.org helm.sh; do
	compiler_flags+=("-gcflags=$pattern/...=-N -l -dwarf=false")
done

build_program() { # FILE PACKAGE
	[ ! -s "$1" ] || return 0
	say "building ${1##*/} (2 to 10 minutes)"
	go_fetch "$2"
	GOGC=300 go build "${compiler_flags[@]}" -ldflags '-s -w' -o "$1.new" "$2"
	mv "$1.new" "$1"
}

build_clients() {
	local bin=$1
	need_go
	lock_cache "$bin"
	go_env readonly
	cd "$here"
	build_program "$bin/helm" helm.sh/helm/v4/cmd/helm
	[ "$wanted" != helm ] || return 0
	build_program "$bin/kustomize-controller" "$flux"
	install -m 644 "$(go list -m -f '{{.Dir}}' "$flux")"/config/crd/bases/*_kustomizations.yaml "$bin/kustomizations.yaml"
}

bin=$(cache_root)/fleet-clients-$(sha256sum <"$here/go.mod" | cut -c1-16)
[ -s "$bin/$wanted" ] || (build_clients "$bin")
printf '%s\n' "$bin"
