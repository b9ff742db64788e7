#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# get.sh [KEDGE] : compares `kedge get` with Kubernetes' fixtures and with kubectl; see get.py.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../lib/lib.sh"
kedge=$(realpath "${1:-$here/../../build/kedge}")
: "${KUBE_BIN:=$("$here/build.sh" | sed -n 's/^KUBE_BIN=//p')}"
[ -x "$KUBE_BIN/kube-apiserver" ] || skip "there is no kube-apiserver"
export KUBE_BIN KWOK_BIN=${KWOK_BIN:-$KUBE_BIN}
need_tool jq jq
version=$("$KUBE_BIN/kube-apiserver" --version | awk '{ print $2 }')
need_go
go_env readonly
modules=$here/modules/kube-$version
module() { (cd "$modules" && go mod download -json "$1" | jq -ern 'input | .Dir'); }
{ api=$(module k8s.io/api) && kubernetes=$(module k8s.io/kubernetes); } || skip "the Kubernetes modules cannot be fetched"

work=$(mktemp -d)
trap '"$here/cluster.sh" stop "$work" >/dev/null 2>&1; end_process "$work/kedge.pid" KILL; rm -rf "$work"' EXIT
port=$(free_port)
"${bare[@]}" "$kedge" serve --data-dir "$work/data" --listen-client-urls "http://127.0.0.1:$port" \
	--advertise-client-urls "http://127.0.0.1:$port" >"$work/kedge.log" 2>&1 &
echo $! >"$work/kedge.pid"
disown
until_true 40 curl -sf "http://127.0.0.1:$port/version" || die "kedge does not start: $(tail -n 3 "$work/kedge.log")"
"$here/cluster.sh" apiserver "$work" "http://127.0.0.1:$port" --etcd-prefix=/sites/real/registry \
	--runtime-config=api/all=true --feature-gates=AllAlpha=true,AllBeta=true --disable-admission-plugins=ServiceAccount
PYTHONPATH=$here/../fleet/query KUBECONFIG=$work/pki/admin.conf KUBECACHEDIR=$work/cache \
	"$here/get.py" "$kedge" "$port" "$KUBE_BIN/kubectl" "$api" "$kubernetes"
