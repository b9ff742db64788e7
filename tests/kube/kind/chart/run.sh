#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh BUNDLE [volume|etcd [CASE...]] : tests the Helm chart in kind. BUNDLE is build/dist/VERSION.
# With KEEP_IN=DIR, the cluster and the release stay for further runs, until `KEEP_IN=DIR run.sh --remove`.
#
# The site oslo runs outside the cluster and gets the Placements. The site berlin is the kind cluster itself, so its
# twin has real Pods.
set -uo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../../../lib/checks.sh"
# shellcheck source=tests/kube/kind/engine.sh
. "$here/../engine.sh"
# shellcheck source=tests/kube/kind/cluster.sh
. "$here/../cluster.sh"
# shellcheck source=tests/fleet/roles/checks.sh
. "$root/tests/fleet/roles/checks.sh"
# shellcheck source=tests/kube/kind/chart/setup.sh
. "$here/setup.sh"
# shellcheck source=tests/kube/kind/chart/cases.sh
. "$here/cases.sh"

declare -A CASES=(
	[volume]="install twin roles gateway upgrade wrong_settings pod_loss reinstall other_mode backup without_helm"
	[etcd]="install twin roles gateway upgrade wrong_settings pod_loss reinstall other_mode rotation without_helm"
)
[[ ${1:-} && ${2:-volume} =~ ^(volume|etcd)$ ]] || die "usage: run.sh BUNDLE [volume|etcd [CASE...]]"
docker info >/dev/null 2>&1 || skip "no container engine answers here (docker info)"
need_tool jq jq
work=${KEEP_IN:-$(mktemp -d)}
if [ "$1" = --remove ]; then
	remove_cluster
	exit
fi
bundle=$(realpath -e "$1") || exit 1
arch=$(dpkg --print-architecture)
kedge=$bundle/$arch/kedge
image=$("$here/../image.sh") || exit $?
kind=$("$here/../build.sh") || exit $?
helm=$("$root/tests/fleet/clients/build.sh" helm)/helm || exit $?
provider=$("$root/tests/fleet/sso/build.sh")/provider || exit $?
paths=$("$root/tests/kube/build.sh") || exit $?
while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
mkdir -p "$work/bin"
export PATH=$work/bin:$KUBE_BIN:$PATH KUBECONFIG=$work/$CLUSTER.conf KUBECACHEDIR=$work/cache HELM_CACHE_HOME=$work/cache

cleanup() {
	local status=$?
	[ -z "${KEEP_IN:-}" ] || return
	[ "$status" = 0 ] || docker exec "$NODE" tar -C /var/log -c pods >"$work/pods.tar"
	remove_cluster
	if [ "$status" = 0 ]; then rm -rf "$work"; else say "logs are in $work"; fi
}
[ -e "$KUBECONFIG" ] || prints_nothing docker ps -aq --filter "name=^$NODE\$" ||
	die "the cluster of an earlier run exists; $0 --remove removes it"
trap cleanup EXIT
trap 'exit 130' INT TERM HUP
prepare_cluster

for mode in ${2:-volume etcd}; do
	cases=${*:3}
	for name in ${cases:-${CASES[$mode]}}; do
		say "$mode: $name"
		declare -F "test_$name" >/dev/null || die "there is no case $name"
		"test_$name"
		# Each case builds on the previous one.
		[ "$failed" = 0 ] || { kubectl get pods; finish; }
	done
done
finish
