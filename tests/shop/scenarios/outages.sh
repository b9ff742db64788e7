# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The tutorial's shop is healthy at first. It then has faults that last long enough for the rules of hub_view.awk.

# shellcheck source=tests/shop/scenarios/tutorial.sh
. "$here/scenarios/tutorial.sh" || return
FAULT_S=200 NO_ANSWER_S=255
APPLICATION=$VIRTUAL_IP:30080
BLOCK=(INPUT -i eth0 -p tcp --dport 6443 -j DROP)

is_quiet() { prints works shop_state && prints connected hub_view && serves "$APPLICATION"; }
on_both() { on first "$@" && on second "$@"; }
hub_names() { { on hub kedge doctor --site berlin || true; } | grep -E "$1"; } # PATTERN
web_node() { kube first --namespace shop get pods --selector app=web --output 'jsonpath={..nodeName}'; }
holds_virtual_ip() { shows "$VIRTUAL_IP" on "$1" ip address show to "$VIRTUAL_IP"; }
# The client's requests then have to cross the tunnel.
separate_from_virtual_ip() { ! holds_virtual_ip "$1" || ! on "$1" systemctl restart keepalived; }
leave_free() { # PERCENT FILE
	# shellcheck disable=SC2016 # for the shell on the machines
	on_both bash -c 'read -r all free < <(stat -f -c "%b %a" /srv); fallocate -l $(((free - all * $0 / 100) * 4096)) "$1"' "$@"
}

await "the shop works" is_quiet || return
observe_application "$APPLICATION"
verify "the firewalls drop pings, and all that the other machine's Pods send to a machine" on_both nft \
	'add table inet strict { chain input { type filter hook input priority 0; iifname flannel.1 drop; ip protocol icmp drop; }; }'
verify "a machine shuts down" shut_down second && verify "it boots" boot second || return
await "the shop works after the reboot" is_quiet || return
verify "the hub stops" on hub systemctl stop kedge.socket kedge.service
sleep $FAULT_S
verify "it starts again" on hub systemctl start kedge
await "the site connects" prints connected hub_view
sleep 60
verify "the hub has shown no problem since the set-up began" prints_nothing alerts_since 0
for name in first second; do
	await "a probe passes from $name" shows '^ok +pod network' on $name kedge doctor
done

verify "keepalived loses a file on the second machine" on second rm /etc/keepalived/api.curl
verify "a firewall blocks its API server" on second iptables -I "${BLOCK[@]}"
sleep $FAULT_S
verify "the shop could not fail over" prints no-failover shop_state
for cause in firewall api.curl; do
	verify "the hub names $cause" shows "$cause" on hub kedge doctor --site berlin
done
verify "the firewall is opened" on second iptables -D "${BLOCK[@]}"
verify "the set-up is repeated" on second kedge setup k3s

verify "k3s stops on both machines" on_both systemctl stop k3s
sleep $FAULT_S
verify "the API is down" prints down shop_state
for name in first second; do
	append $name /etc/rancher/k3s/config.yaml.d/70-test.yaml <<<'kubelet-arg+: [eviction-pressure-transition-period=20s]'
done
verify "k3s starts" on_both systemctl start --no-block k3s
await "the problems end by themselves" is_quiet

node=$(web_node)
await "the virtual IP is not on the application's machine" separate_from_virtual_ip "$node"
verify "a reset of its adapter removes the tunnel device" on "$node" ip link delete flannel.1
sleep $NO_ANSWER_S
verify "the client gets no answer" prints no-answer client_view
verify "the hub names the device" hub_names 'tunnel device is missing.*KedgePodNetworkBroken'
verify "and the other machine's probe" hub_names "Pods on $node, because that end"
verify "k3s restarts there" on "$node" systemctl restart k3s
await "the shop recovers" is_quiet || return

verify "the registry stops" registry down
verify "both disks fill up" leave_free 12 /srv/data && leave_free 4 /srv/logs || return
await "the kubelets evict the application" prints no-answer client_view
await "they delete its image" omits nginx on_both ctr --namespace k8s.io images list --quiet
verify "somebody frees space until kedge's own alert ends" on_both rm /srv/logs
sleep $NO_ANSWER_S
verify "the hub names the taint" hub_names 'disk-pressure.*KedgePodsCannotRun'
verify "more space is freed" on_both rm /srv/data
await "the hub names the lost image" hub_names 'has no ready Pod.*image'
verify "the registry returns" registry up
PATIENCE_S=600 await "the shop recovers" is_quiet
