#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# yaml.sh : a real apiserver takes deploy/hub.yaml, with no field that it does not know, and the commands at its top make
# what it names. The hub of its flags starts. Ends with "N passed, N failed"; exit 77 = there is no apiserver here.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../../lib/checks.sh"
kedge=${BUILD:-$root/build/release}/kedge

paths=$("$root/tests/kube/build.sh") || exit $?
while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
work=$(mktemp -d)
stop_all() {
	"$root/tests/kube/cluster.sh" stop "$work/api" >/dev/null 2>&1
	end_process "$work/kedge.pid" KILL
	end_process "$work/hub.pid" KILL
	rm -rf "$work"
}
trap stop_all EXIT

store=$(free_port)
"${bare[@]}" "$kedge" serve --data-dir "$work/data" --listen-client-urls "http://127.0.0.1:$store" \
	--advertise-client-urls "http://127.0.0.1:$store" >"$work/kedge.log" 2>&1 &
echo $! >"$work/kedge.pid"
"$root/tests/kube/cluster.sh" apiserver "$work/api" "http://127.0.0.1:$store" >"$work/api.log" 2>&1 ||
	die "no apiserver: $(tail -n 3 "$work/api.log")"
kubectl() { "$KUBE_BIN/kubectl" --kubeconfig "$work/api/pki/admin.conf" --cache-dir "$work/kubectl" "$@"; }

kubectl create namespace kedge >/dev/null
touch "$work/ca.pem" "$work/ca.crt" "$work/hub.crt" "$work/hub.key"
grep '^#   kubectl' "$root/deploy/hub.yaml" | sed 's/^#   kubectl/kubectl/' >"$work/commands"
cd "$work" || exit 1
check "the commands at its top work as typed" eval "$(cat "$work/commands")"
check "every field is known" kubectl apply --dry-run=server --validate=strict -f "$root/deploy/hub.yaml"
check "it is taken" kubectl apply -f "$root/deploy/hub.yaml"
has_secrets() {
	local names
	names=$(kubectl -n kedge get deployment kedge-hub -o 'jsonpath={.spec.template.spec.volumes[*].secret.secretName}')
	# shellcheck disable=SC2086 # one word for each Secret
	[ -n "$names" ] && kubectl -n kedge get secret $names
}
check "each Secret that it names is there" has_secrets

# The same flags, with folders and ports of this test.
kubectl -n kedge get deployment kedge-hub -o json |
	jq -r '.spec.template.spec.containers[0] | (.command + .args)[2:][]' |
	sed "s#/data/kedge#$work/hub#; s#/ca/ca.pem#$work/own/sync/ca.pem#; /--sync-etcd-/d; s#--sync-etcd=.*#--sync-etcd=http://127.0.0.1:1#
		s#:2379#:$(free_port)#; s#0.0.0.0:2381#127.0.0.1:$(free_port)#; s#0.0.0.0:2390#127.0.0.1:$(free_port)#" >"$work/flags"
mkdir -m 700 "$work/own"
"$kedge" site add first --address 127.0.0.1:1 --data-dir "$work/own" >/dev/null 2>&1
mapfile -t flags <"$work/flags"
"${bare[@]}" "$kedge" serve "${flags[@]}" >"$work/hub.log" 2>&1 &
echo $! >"$work/hub.pid"
check "a hub starts with its flags" until_true 30 "$kedge" status --data-dir "$work/hub"

finish
