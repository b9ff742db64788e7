#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# k3s_network.sh [KEDGE] : the settings, the route and the restarts that `kedge k3s network` chooses.
# It runs in namespaces of its own, so it needs root. The shop scenario "network" runs k3s itself.
# shellcheck disable=SC2016,SC2317 # single quotes are for another shell; ok calls the functions
set -u
if [ -z "${IN_NAMESPACES:-}" ]; then
	unshare -mn sh -c 'ip link add type veth && ip link add type vxlan id 1 dstport 1' 2>/dev/null ||
		{ echo "0 passed, 0 failed, 1 skipped"; exit 77; }
	IN_NAMESPACES=1 exec unshare -mn "$0" "$@"
fi
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cd "$work" || exit 1
mkdir etc && cp -a /etc/{alternatives,ld.so.cache} etc/ && mount --bind etc /etc && mount -t tmpfs none /run || exit 1
mkdir -p /etc/rancher/k3s/config.yaml.d /etc/kedge /etc/systemd/system /run/kedge-k3s bin
printf '[Service]\nExecStart=/run/k3s server\n' >/etc/systemd/system/k3s.service && touch /run/k3s
printf '#!/bin/sh\necho "$2" >>restarts\n' >bin/systemctl && chmod +x bin/systemctl && PATH=$work/bin:$PATH
OFFLINE=/etc/rancher/k3s/config.yaml.d/40-kedge-network.yaml

adapter() { ip link add "$1" up type veth peer name "$1-port" && ip link set "$1-port" "$3" && ip address add "$2" dev "$1"; }
settings() { printf '%b\n' "$1" >/etc/rancher/k3s/config.yaml; }
supplied() { rm -f $OFFLINE && "$kedge" k3s network >/dev/null && { [ ! -e $OFFLINE ] || xargs <$OFFLINE; }; }
restarted() { : >restarts && "$kedge" k3s network --repair >/dev/null && xargs <restarts; }

ip link set lo up && adapter cni0 10.42.0.1/24 up && adapter unleased 169.254.0.1/16 up || exit 1
ok "neither a bridge of Pods nor a link-local address is chosen" prints "" supplied
adapter unplugged 10.9.0.1/24 down && adapter modem 100.64.0.1/24 up && ip link set modem arp off && adapter lan 10.0.0.1/24 up
restarted >/dev/null
ok "a late address is recorded" says "node-ip: '10" /run/kedge-k3s/address.yaml
ok "the connected LAN is chosen" until_true 60 prints "node-ip: 10.0.0.1 flannel-iface: lan" supplied
ok "cluster IPs have a route" ends_with 0 "dev lo" ip route get 10.43.0.1
ok "other addresses have none" ends_with 2 unreachable ip route get 198.51.100.1
while IFS='|' read -r text expected; do
	settings "$text"
	ok "with '$text', k3s gets '$expected'" prints "$expected" supplied
done <<'END'
node-ip: 10.9.0.1|flannel-iface: unplugged
node-ip: ["fd00::1", 10.9.0.1]|flannel-iface: unplugged
node-ip: 10.8.0.1|
flannel-iface: modem|
flannel-backend: none|node-ip: 10.0.0.1
cluster-cidr: 10.42.0.0/16,fd00:42::/56|flannel-iface: lan
cluster-cidr: fd00:42::/56|
service-cidr: fd00:43::/112,10.96.0.0/16|node-ip: 10.0.0.1 flannel-iface: lan
END
ok "the route follows service-cidr" ends_with 0 "dev lo" ip route get 10.96.0.1

ip route add default dev modem
ok "a returning default route restarts nothing" prints "" restarted
ok "that route takes precedence" ends_with 0 "dev modem" ip route get 10.43.0.1
ok "with a default route, k3s chooses by itself" prints "" supplied
ip address flush modem
ok "k3s does not move to another interface at once" prints "" restarted
echo 0 >/run/kedge-k3s/next-move
ok "it moves if its address stays away" prints k3s restarted
rm /run/k3s
ok "but not if it could not start again" prints "" restarted
touch /run/k3s
supplied >/dev/null && ip address flush lan && ip address flush unplugged
ok "k3s keeps running while there is no other address" prints "" restarted
ip address add 10.0.0.2/24 dev lan && rm /run/kedge-k3s/next-move
ok "the settings of one start do not bind the next" prints k3s restarted
settings 'node-ip: 10.0.0.1'
ok "a restart would not help with a fixed address" prints "" restarted

settings ''
echo '{"virtual-ip": "10.0.0.20"}' >/etc/kedge/setup-options
ip link add flannel.1 type vxlan id 1 dstport 8472 local 10.0.0.2 && supplied >/dev/null
ok "a correct tunnel restarts nothing" prints "" restarted
ok "a start keeps that tunnel" ip link set flannel.1 type vxlan local 10.0.0.20
mv /run/kedge-k3s{,.saved}
ok "a k3s that the set-up has not prepared is left alone" prints "" restarted
mv /run/kedge-k3s{.saved,}
ok "a tunnel at the virtual IP is repaired" prints "keepalived k3s" restarted
ok "but not again at once" prints "" restarted
supplied >/dev/null
ok "a start removes that tunnel" omits flannel ip link
count_end
