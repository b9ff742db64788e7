# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2034
# A pair that the last release has set up gets this release, repeats the set-up, and goes back.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
DHCP=0

install_package() { on "$1" sh -c "DEBIAN_FRONTEND=noninteractive dpkg --force-confold --install /root/$2.deb"; }
old_machine() {
	create "$@" && boot "$1" && append "$1" /root/old.deb <"${OLD_DEB:-$("$root/tests/upgrade/build.sh" --package)}" &&
		install_package "$1" old && retry 60 on "$1" kedge status
}
old_pair() {
	start_hub && old_machine first 10.0.0.1 && old_machine second 10.0.0.2 &&
		site_token add berlin | on first kedge setup k3s - --virtual-ip "$VIRTUAL_IP" --output json | jq -ern input.token |
		on second sh -c 'cat >token && kedge setup k3s - <token' && start_k3s first && start_k3s second
}
settings() {
	on "$1" find /etc/rancher/k3s/config.yaml.d /etc/systemd/system/k3s.service.d /etc/keepalived -type f -exec cksum {} +
}
gaps() { on "$1" kedge doctor --output json | jq '[.findings[] | select(.subject == "set-up")] | length'; }
restart_k3s() { on "$1" timeout 300 systemctl restart k3s; }
shop_works() {
	both_in_sync && node_ready first && node_ready second &&
		serves 10.0.0.1:30080 && serves 10.0.0.2:30080 && serves "$VIRTUAL_IP:30080"
}

verify "the last release sets up the pair" old_pair || return
await "the application is deployed" deploy_web first web 1 30080
verify "a client writes at the virtual IP" start_client
await "the shop works" shop_works || return

for name in second first; do
	before=$(settings $name)
	verify "$name is upgraded" install_package $name 'kedge_*' || return
	verify "the package has changed no setting" prints "$before" settings $name
	verify "the set-up is repeated" on $name kedge setup k3s
	verify "k3s restarts" restart_k3s $name
	verify "no gap is left" prints 0 gaps $name
	await "the shop works" shop_works || return
done

verify "the default route is lost" uplink no-route
verify "k3s starts without it" restart_k3s second
verify "the uplink returns" uplink up

for name in second first; do
	verify "$name is downgraded" install_package $name old
	await "the pair is in sync" both_in_sync || return
	verify "k3s restarts" restart_k3s $name
	await "the shop works" shop_works || return
	verify "$name has all acknowledged writes" has_all_writes $name
done
