#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [SCENARIO...] : the Debian package, k3s and real Pods on machines that boot systemd. See README.md.
# Ends with "N passed, N failed".
set -u
umask 022
# shellcheck source=tests/shop/lib.sh
. "$(dirname "$0")/lib.sh"
: "${DHCP:=1}" "${FIREWALL:=1}" "${PULL:=1}"

check_host() {
	local group
	[ "$(id -u)" = 0 ] || finish "this test needs root"
	grep -qx ID=debian /etc/os-release || finish "this test needs Debian"
	unshare --net --mount --uts --ipc --cgroup --pid --fork true || finish "namespaces cannot be created here"
	"$root/deploy/deps.sh" shop || finish "Debian packages are missing"
	losetup --find >/dev/null || finish "this host has no free loop device"
	unshare --net sh -c 'ip link add type veth && ip link add type bridge && ip link add type vxlan id 1 dstport 1' ||
		finish "the kernel lacks veth, bridge or vxlan devices"
	grep -qw overlay /proc/filesystems || finish "the kernel module overlay is not loaded"
	[ -d /proc/sys/net/bridge ] || finish "the kernel module br_netfilter is not loaded"
	for group in $(cgroups_of probe); do
		[ -w "${group%/*}" ] || finish "the control group ${group%/*} is read-only"
		[ ! -f /sys/fs/cgroup/cgroup.controllers ] || grep -q 'cpuset cpu.* memory.* pids' "${group%/*}/cgroup.subtree_control" ||
			finish "${group%/*} does not delegate all controllers; try: systemd-run --scope -p Delegate=yes $0"
	done
}

build_package() ( # DIRECTORY
	# shellcheck disable=SC2016 # dpkg-deb expands the fields
	[ -z "${DEB:-}" ] ||
		exec cp "$DEB" "$1/$(dpkg-deb --show --showformat 'kedge_${Version}_${Architecture}.deb' "$DEB")"
	cd "$root" && lock_cache build/deb
	say "building the Debian package"
	package=$(DPKG_DEB_COMPRESSOR_TYPE=none make --no-print-directory deb | sed -n 's/^built //p')
	[ -n "$package" ] && cp "$package" "$1/"
)

prepare_kubeadm() {
	local etcd
	export MORE_PROGRAMS="kubeadm kubelet"
	etcd=$("$root/tests/kube/build-etcd.sh") && ln -s "${etcd##*$'\n'}" "$work/etcd"
	built $? "etcd cannot be built here"
	if ! printf '%s\n' "${scenarios[@]}" | grep -v ^kubeadm- >/dev/null; then
		mkdir "$work/no-k3s" && K3S_BIN=$work/no-k3s
	fi
}

prepare() {
	local base
	base=$("$here/base.sh")
	built $? "the machines' root file system cannot be built here"
	[[ ${scenarios[*]} != *kubeadm-* ]] || prepare_kubeadm
	K3S_BIN=${K3S_BIN:-$("$root/tests/kube/k3s/build.sh")}
	built $? "k3s cannot be built here"
	[[ ${scenarios[*]} != *undelete* ]] || prepare_local_path
	built $? "the local-path provisioner cannot be built here"
	KUBE_BIN=${KUBE_BIN:-$(set -o pipefail && "$root/tests/kube/build.sh" | sed -n 's/^KUBE_BIN=//p')}
	built $? "Kubernetes cannot be built here"
	ln -s "$base" "$work/base" && ln -s "$K3S_BIN" "$work/k3s" && ln -s "$KUBE_BIN" "$work/kube" &&
		cp -r "$here/files" "$work/" && mkdir -m 700 "$work/files/root" && build_package "$work/files/root"
	built $? "the package cannot be built here"
}

save_journals() { # SCENARIO
	local name logs=$root/build/test-logs/${work##*/}
	mkdir -p "$logs"
	cp "$work/observed" "$logs/$1-hub-view.log"
	for name in $(machine_names); do
		is_off "$name" || on "$name" journalctl --merge --output short-precise >"$logs/$1-$name.log"
	done
	say "the machines' journals are in $logs"
}

# A scenario runs in a subshell, so that its functions and variables do not reach the next one.
run_scenario() {
	local before=$failed
	say "== $1"
	destroy_machines
	verify "the network starts" start_network || finish
	echo "$passed $((failed + 1))" >"$work/counts"
	(
		start_observer
		# shellcheck source=/dev/null
		. "$here/scenarios/$1.sh" || [ "$failed" != "$before" ] || once "the scenario $1 runs to its end" false
		judge_observations
		echo "$passed $failed" >"$work/counts"
	) </dev/null
	read -r passed failed <"$work/counts"
	[ "$failed" = "$before" ] || save_journals "$1"
}

scenarios=("$@")
[ $# -gt 0 ] || mapfile -t scenarios < <(basename --suffix .sh "$here"/scenarios/*.sh | grep -vx wear)
for scenario in "${scenarios[@]}"; do
	[ -f "$here/scenarios/$scenario.sh" ] ||
		die "there is no scenario $scenario. The scenarios are: $(basename --suffix .sh "$here"/scenarios/*.sh | xargs)"
done
work=$(mktemp -d -t kedge-shop-XXXXXX)
trap 'exit 130' INT TERM QUIT HUP
trap end_run EXIT
check_host
prepare
if [ "${KEEP:-}" = 1 ]; then
	trap - EXIT
	say "the machines will keep running. To use them: work=$work; . $here/lib.sh. To remove them: end_run"
fi
for scenario in "${scenarios[@]}"; do run_scenario "$scenario"; done
finish
