#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# shops.sh : joins berlin, oslo and rome to the installed hub. berlin and oslo run with a control plane and a simulated
# node until the machine stops, and rome stays disconnected. Run it only on the test machines of run.py.
# shops.sh wait : waits until both control planes run.
# shops.sh kubectl SITE ARGUMENTS... : runs kubectl in the namespace shop of a site.
set -eu
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)

at_site() { kubectl --kubeconfig "/srv/$1/pki/admin.conf" -n shop "${@:2}"; }

join_hub() { # NAME
	mkdir -p "/srv/$1"
	kedge site add "$1" --address hub.example.com:2390 --output json | jq -r .token |
		kedge join - --data-dir "/srv/$1/data"
}

run_site() { # NAME PORT
	local url=http://127.0.0.1:$2
	kedge serve --data-dir "/srv/$1/data" --listen-client-urls "$url" --advertise-client-urls "$url" &
	"$root/tests/kube/cluster.sh" start "/srv/$1" "$url" --service-cluster-ip-range=10.96.0.0/12
	at_site "$1" create -f - <<YAML
apiVersion: v1
kind: Node
metadata: {name: till, annotations: {kwok.x-k8s.io/node: fake}}
status:
  allocatable: {cpu: "8", memory: 16Gi, pods: "110"}
  capacity: {cpu: "8", memory: 16Gi, pods: "110"}
YAML
	# The controller manager creates this object.
	at_site "$1" -n default wait --for=create serviceaccount/default --timeout=10m
}

run_sites() {
	KUBE_BIN=$(dirname "$(command -v kube-controller-manager)") KWOK_BIN=$(dirname "$(command -v kwok)")
	export KUBE_BIN KWOK_BIN
	for name in berlin oslo rome; do join_hub "$name"; done
	run_site berlin 2401
	run_site oslo 2402
	touch /run/shops.ready
	wait
}

wait_for_sites() {
	until [ -f /run/shops.ready ]; do
		systemctl --quiet is-active shops || { journalctl --no-pager -n 5 -u shops; tail -n 20 /srv/*/apiserver.log; exit 1; }
		sleep 1
	done
}

case ${1:-} in
wait) wait_for_sites ;;
kubectl) at_site "${@:2}" ;;
*) run_sites ;;
esac
