# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# A worker joins a pair as docs/how-to/add-a-worker.md describes. Its Pods must survive the loss of either server and a
# cold start, without a default route and without the token.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
# shellcheck source=tests/shop/till.sh
. "$here/till.sh"
# shellcheck source=tests/shop/steps.sh
. "$here/steps.sh"
DHCP=1 FIREWALL=1 PULL=1

# Longer than a new controller manager needs to evict the Pods of a silent node.
OBSERVE_S=60

bare_worker() { create worker 10.0.0.3 && boot worker; }
certificate() { on worker openssl x509 -noout -serial -in /var/lib/rancher/k3s/agent/client-kubelet.crt; }
reaches_cluster_ip() { on worker curl --silent --show-error --insecure --max-time 5 https://10.43.0.1/; }

lose_server() {
	await "$1 has the virtual IP" has_virtual_ip "$1" && till_survives "$1 loses its power" cut_power "$1" || return
	sleep $OBSERVE_S
	verify "the worker has kept its Pods" retry 60 prints "$pods" till_answers || return
	await "the other server reaches them" kube "$(other "$1")" --namespace shop exec deployment/till -- true
	verify "$1 boots" boot "$1" && await "the shop recovers" shop_is_whole
}

verify "a pair is set up" pair_with_witness || return
verify "a client writes at the virtual IP" start_client || return
verify "a bare machine boots" bare_worker || return
run_page how-to/add-a-worker.md || return
await "the worker is ready" node_ready first worker || return
verify "the servers are cordoned" kube first cordon first second
verify "the application is created" create_till kube first || return
await "it runs on the worker" prints worker nodes_of 'till|stock' || return
verify "the servers are uncordoned" kube first uncordon first second
await "the till answers on both servers" shop_is_whole || return
pods=$(kube first --namespace shop get pods --output name | cut -d / -f 2 | sort -r | xargs) serial=$(certificate)

token=${clipboard##*:}
verify "the token is deleted" on first k3s token delete "${token%.*}"
verify "the uplink fails" uplink no-route || return
verify "the agent has a time limit" prints_other infinity on worker systemctl show --value --property RuntimeMaxUSec k3s-agent
verify "the agent restarts" on worker timeout 300 systemctl restart k3s-agent || return
verify "it has a new certificate" prints_other "$serial" certificate
for name in witness first second worker; do flush $name; done
lose_server first && lose_server second || return

verify "the whole shop loses its power" cut_power first second witness worker || return
till_survives "the power returns" boot_all worker witness first second || return
await "the shop recovers" shop_is_whole || return
await "the worker itself reaches a cluster IP" reaches_cluster_ip

verify "the uplink returns" uplink up
till_survives "the worker loses its power" cut_power worker
