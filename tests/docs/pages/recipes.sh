#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# recipes.sh COMMAND : the surroundings of journeys/long/recipes.steps. Run it only on the test machines of run.py.
#
#   hub                      installs a hub, and prints a line with a name and a token for each of two sites
#   sites                    reads those lines, and starts each site with a kube-apiserver
#   kubectl SITE WORDS...    runs kubectl in the namespace shop of a site
#   all STATE                at the hub, succeeds if both sites have this state
#   add N                    adds N to the shared number with a compare-and-swap
#   sum                      runs the page's command for the sum
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)

at_site() { kubectl --kubeconfig "/srv/$1/pki/admin.conf" -n shop "${@:2}"; }

start_hub() {
	"$root/tests/docs/pages/install.sh" 2>/dev/null
	echo 'sync-listen: 0.0.0.0:2390' >>/etc/kedge/kedge.yaml
	systemctl restart kedge
	for name in berlin oslo; do
		echo "$name $(kedge site add "$name" --address hub.example.com:2390 --output json | jq -r .token)"
	done
}

start_site() { # NAME TOKEN
	local url=unix:///srv/$1/client.sock
	mkdir -p "/srv/$1"
	kedge join - --data-dir "/srv/$1/data" <<<"$2"
	systemd-run kedge serve --data-dir "/srv/$1/data" --listen-client-urls "$url" --advertise-client-urls "$url"
	KUBE_BIN=$(dirname "$(command -v kube-apiserver)") KWOK_BIN=unused \
		"$root/tests/kube/cluster.sh" apiserver "/srv/$1" "$url" --service-cluster-ip-range=10.96.0.0/12
	at_site "$1" create namespace shop
	# A twin takes the site's version and Service range from these two objects.
	at_site "$1" -n kube-system create service clusterip kube-dns --tcp 53 --clusterip 10.96.0.10
	at_site "$1" create -f - <<YAML
apiVersion: v1
kind: Node
metadata: {name: till}
status: {nodeInfo: {kubeletVersion: $(kube-apiserver --version | cut -d ' ' -f 2)}}
YAML
}

case $1 in
hub) start_hub ;;
sites)
	install "$root/build/kedge" /usr/bin/
	while read -r name token; do start_site "$name" "$token" </dev/null; done
	;;
kubectl) at_site "${@:2}" ;;
all) kedge status -o json | jq -en --arg state "$2" '[input.sites[].status] == [$state, $state]' ;;
add)
	kubectl -n shop get configmap shared -o json | jq ".data.total |= (tonumber + $2 | tostring)" |
		kubectl replace -f -
	;;
sum) sed -n 's/^ *\$ //p' "$root/docs/how-to/count-across-sites.md" | bash ;;
*) exit 2 ;;
esac
