#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# kinds.sh [--kedge PROGRAM]: whether the rules know each kind that the pinned Kubernetes stores, those included that
# are off by default: the names that kubectl takes for it. What an apiserver serves
# stands in its module, with the prefixes under which it stores what has another name. KUBE selects a newer version.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../lib/lib.sh"
kedge=$here/../../build/kedge
[ "${1:-}" != --kedge ] || kedge=$2
need_tool jq jq
version=$(printf '%s\n' "$KUBE_PINNED" "$KUBE_VERSION" | sort -V | tail -n 1)
need_go
go_env readonly
newest=$here/modules/kube-$version
cd "$newest" 2>/dev/null || skip "Kubernetes $version has no locked modules"
module=$(go mod download -json k8s.io/kubernetes | jq -r '.Dir // empty') || module=
[ -d "$module/api/discovery" ] || skip "the module of ${newest##*/} cannot be fetched"

served() { # GROUP PLURAL SINGULAR,SHORT...
	jq -r '.resources[] | select(.name | contains("/") | not) | select(.verbs | index("watch"))
		| "core \(.name) \([.singularName] + (.shortNames // []) | join(","))"' "$module/api/discovery/api__v1.json"
	jq -r '.items[] | .metadata.name as $group | .versions[].resources[] | select(.verbs | index("watch"))
		| "\($group) \(.resource) \([.singularResource] + (.shortNames // []) | join(","))"' \
		"$module/api/discovery/aggregated_v2.json" | grep -v '^events.k8s.io '
}

stored() { # GROUP PLURAL
	local group=${1/#core/}
	case $group in
	apiextensions.k8s.io | apiregistration.k8s.io) echo "$group/$2" ;; # by servers of their own
	*) sed -n "s|.*{Group: \"$group\", Resource: \"$2\"}: *\"\(.*\)\".*|\1|p" \
		"$module/pkg/kubeapiserver/default_storage_factory_builder.go" | grep . || echo "$2" ;;
	esac
}

passed=0 failed=0
while read -r group plural names; do
	place=/registry/$(stored "$group" "$plural")/a/b
	for name in "$plural" ${names//,/ }; do
		said=$("$kedge" rules explain "$name/a/b") || said=
		if ! grep -qxF "key        $place" <<<"$said"; then
			echo "FAILED: $name is not taken for $place: a row is missing in sync/core/rules/kinds.c"
		else
			passed=$((passed + 1))
			continue
		fi
		failed=$((failed + 1))
	done
done < <(served | sort -u)
[ "$passed" -gt 100 ] || { echo "FAILED: only $passed names were found in ${newest##*/}"; failed=$((failed + 1)); }
printf '%s passed, %s failed\n' "$passed" "$failed"
[ "$failed" -eq 0 ]
