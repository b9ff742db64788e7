#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# lock.sh HELM_VERSION FLUX_VERSION : writes go.mod and go.sum of this directory, from which build.sh builds Helm and
# Flux's kustomize-controller.
#
# Most modules that kube-apiserver or kubectl also uses are pinned to the version that tests/kube/build.sh compiles, and
# newer versions are excluded. Go's build cache then already holds those packages. A replace directive would not do,
# because the cache key contains the selected version, which is v0.0.0 for the staging modules of Kubernetes.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"

[ $# = 2 ] || die "usage: lock.sh HELM_VERSION FLUX_VERSION, for example: lock.sh v4.3.3 v1.10.3"
kube=$here/../../kube/modules/kube-$KUBE_PINNED
helm=helm.sh/helm/v4
flux=github.com/fluxcd/kustomize-controller

modules_of() { go list -deps -f '{{with .Module}}{{.Path}}@{{.Version}}{{end}}' "$@" | sort -u; } # PACKAGES...

# For sort, a tilde puts a pre-release before its release.
newer_versions() { # MODULE@VERSION GRAPH
	{ echo "$1" && grep -o " ${1%@*}@.*" <<<"$2"; } | tr -d ' ' | tr - '~' | sort -uV | tr '~' - |
		awk -v pin="$1" 'found; $0 == pin {found = 1}'
}

need_go
go_env readonly
# Flux needs a newer OpenTelemetry than Kubernetes, so those modules are not pinned.
shared=$(cd "$kube" && modules_of k8s.io/kubernetes/cmd/{kube-apiserver,kubectl} | grep -v '^go.opentelemetry.io/')
go_env mod
cd "$here"
rm -f go.sum
printf 'module example.invalid/kedge-test-clients\n\ngo 1.27.0\n' >go.mod
go mod edit -require "$helm@$1" -require "$flux@$2"
# Go ignores the replace directives of a dependency, and Flux needs this one for BLAKE3.
digest=$(grep -o 'github.com/opencontainers/go-digest v[^ ]*-[^ ]*$' "$(cd / && go list -m -f '{{.GoMod}}' "$flux@$2")")
go mod edit -replace "${digest% *}=${digest/ /@}"
# The pinned modules add versions to the graph, which the second pass excludes.
for _ in 1 2; do
	used=$(modules_of "$helm/cmd/helm" "$flux")
	graph=$(go mod graph)
	edits=() excluded=
	for pin in $shared; do
		module=${pin%@*}
		grep -q "^$module@" <<<"$used" || continue
		edits+=(-require "$pin")
		[ "${pin#*@}" != v0.0.0 ] ||
			edits+=(-replace "$module=$module@$(sed -n "s#^\t$module => .* ##p" "$kube/go.mod")")
		excluded+=$(newer_versions "$pin" "$graph")$'\n'
	done
	printf '\nexclude (\n%s\n)\n' "$(sed -n 's/@/ /p' <<<"$excluded")" >>go.mod
	go mod edit "${edits[@]}"
done
rm go.sum
used=$(modules_of "$helm/cmd/helm" "$flux")
for pin in $shared; do
	if grep "^${pin%@*}@" <<<"$used" | grep -vxF "$pin"; then
		say "warning: Go has selected this version instead of $pin, so the build takes longer"
	fi
done
