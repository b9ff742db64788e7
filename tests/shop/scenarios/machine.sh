# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The machines themselves. The other scenarios prove nothing unless a power cut loses what was not flushed, and
# unless the firewall, the registry and the uplink can fail.

DHCP=1 FIREWALL=1 PULL=1 verify "the package installs, and kedge starts" machine till 10.0.0.21 || return
verify "two files are written" on till sh -c 'echo kept >/srv/kept && sync -f /srv && echo lost >/srv/lost'
verify "the power is cut" cut_power till || return
verify "the machine boots again" boot till || return
verify "the flushed file has its data" prints kept on till cat /srv/kept
verify "the other file has lost its data" fails on till test -s /srv/lost
await "kedge starts by itself" on till kedge status
verify "the machine shuts down" shut_down till || return
DHCP=0 FIREWALL=0 PULL=0 verify "its disk is copied" clone till copy 10.0.0.22 || return
verify "the copy boots" boot copy || return
verify "the copy has the file" prints kept on copy cat /srv/kept

pull() { on till timeout "${LIMIT_S:-120}" ctr --namespace k8s.io images pull --hosts-dir /etc/containerd/hosts "$@"; }
listen() { on till systemd-run busybox httpd -f -p "$1" -h /srv && retry 60 on till curl --fail "http://localhost:$1/kept"; }
reboot() { shut_down "$1" && boot "$1"; }

verify "the original boots too" boot till || return
verify "its address is from DHCP" shows '10.0.0.21/24.* dynamic' on till ip address
for port in 6443 8080; do verify "a server listens on port $port" listen $port; done
await "the firewall admits a port of ports.md" serves 10.0.0.21:6443/kept
verify "it blocks another port" fails serves 10.0.0.21:8080/kept

for name in till copy; do verify "containerd starts on $name" on $name systemctl start containerd; done
verify "only PULL=0 preloads the image" has_image copy kedge.invalid/box:1
verify "the other machine lacks it" fails has_image till kedge.invalid/box:1
verify "it pulls the image" pull kedge.invalid/box:1
verify "other names lead to the same registry" pull docker.io/library/busybox:1.37-musl
verify "a private image is pushed" push_image private.kedge.invalid/till:1 no-shell
verify "a pull without the password fails" fails pull private.kedge.invalid/till:1
verify "a pull with the password works" pull --user "$REGISTRY_LOGIN" private.kedge.invalid/till:1
verify "the registry stops" registry down
verify "a pull fails without the registry" fails pull kedge.invalid/box:1
verify "the registry starts" registry up
verify "the uplink fails" uplink down
LIMIT_S=5 verify "a pull fails without the uplink" fails pull kedge.invalid/box:1

verify "the router withdraws the default route" uplink no-route
for name in till copy; do
	verify "$name has no default route" prints_nothing on $name ip route show default
	verify "$name reboots" reboot $name
	verify "$name still has no default route" prints_nothing on $name ip route show default
done
verify "the uplink returns" uplink up
verify "a new router has another subnet" renumber 10.1.0
for name in till copy; do
	verify "$name reboots" reboot $name
	verify "$name has a new address" shows 'inet 10.1.0.2[12]/24' on $name ip address
	await "$name reaches the cloud" on $name curl --fail --max-time 5 http://198.51.100.254:5000/v2/
done
