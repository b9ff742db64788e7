#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# firmware.sh DIRECTORY : process 1 of a machine, in new namespaces. It mounts the file systems and becomes systemd.
set -euo pipefail
[ $$ = 1 ] || { echo "firmware.sh: only machines.sh runs this script" >&2 && exit 2; }
dir=$1 root=$1/mnt/root disk=$1/mnt/disk run=${1%/*/*}
address=$(cat "$dir/address")

connect() {
	until [ -e "$dir/plugged" ]; do sleep 0.1; done
	hostname "$(cat "$dir/hostname")"
	[ ! -f "$dir/firewall.nft" ] || nft -f "$dir/firewall.nft"
	ip link set lo up
	[ ! -e "$dir/dhcp" ] || return 0
	ip link set eth0 up
	ip address add "$address/24" dev eth0
	[[ $address == 10.* && -e $run/no-route ]] || ip route add default via "${address%.*}.254"
}

mount_disk() {
	local item
	mount -t tmpfs none "$dir/mnt"
	mkdir "$root" "$disk"
	mount -o loop "$dir/disk.img" "$disk"
	mkdir -p "$disk"/{upper,work}
	mount -t overlay -o "lowerdir=$run/files:$run/base/,upperdir=$disk/upper,workdir=$disk/work" overlay "$root"
	# Data is on plain ext4. containerd, for one, cannot stack overlayfs on overlayfs.
	for item in var/lib/{containerd,kedge,kubelet,rancher} var/log srv; do
		mkdir -p "$disk/$item" "$root/$item"
		mount --bind "$disk/$item" "$root/$item"
	done
	for item in k3s kube; do
		mkdir -p "$root/opt/bin/$item"
		mount --bind -o ro "$run/$item/" "$root/opt/bin/$item"
	done
	mount -t tmpfs -o mode=755 none "$root/run"
	cp "$dir/hostname" "$root/etc/hostname"
	printf '127.0.0.1 localhost\n127.0.1.1 %s\n198.51.100.2 hub.example.com\n' "$(hostname)" >"$root/etc/hosts"
	echo "nameserver ${address%.*}.254" >"$root/etc/resolv.conf"
}

mount_data_disk() {
	local item
	mount -o loop "$dir/data.img" "$root/mnt"
	for item in kedge rancher/k3s/server/db; do
		mkdir -p "$root/mnt/$item" "$root/var/lib/$item"
		mount --bind "$root/mnt/$item" "$root/var/lib/$item"
	done
}

# A machine has only harmless devices. The kubelet requires /dev/kmsg, so that is a null device.
mount_devices() {
	local item name major minor
	mount -t tmpfs -o mode=755 none "$root/dev"
	for item in null:1:3 zero:1:5 full:1:7 random:1:8 urandom:1:9 tty:5:0 kmsg:1:3 console:1:3; do
		IFS=: read -r name major minor <<<"$item"
		mknod -m 666 "$root/dev/$name" c "$major" "$minor"
	done
	mkdir "$root/dev/pts"
	mount -t devpts -o newinstance,ptmxmode=666,gid=5 none "$root/dev/pts"
	ln -s pts/ptmx "$root/dev/ptmx"
}

# The kernel's settings are read-only, except those of the machine's own network. The kubelet would change six of them
# for the whole host, so it sees files that have the values it wants.
mount_proc() {
	local item file
	mount -t proc proc "$root/proc"
	mount --bind "$root/proc/sys" "$root/proc/sys"
	mount --bind "$root/proc/sys/net" "$root/proc/sys/net"
	mount -o remount,bind,ro "$root/proc/sys"
	for item in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
		kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000 \
		"kernel/random/boot_id=$(cat /proc/sys/kernel/random/uuid)"; do
		file=$dir/mnt/$(basename "${item%=*}")
		echo "${item#*=}" >"$file"
		mount --bind "$file" "$root/proc/sys/${item%=*}"
	done
}

# A machine has the hierarchies of its host. With cgroup v1 their parent is read-only, or systemd would create more.
mount_cgroups() {
	local options name groups=$root/sys/fs/cgroup
	mount -t sysfs -o ro sysfs "$root/sys"
	if [ -f /sys/fs/cgroup/cgroup.controllers ]; then
		mount -t cgroup2 cgroup2 "$groups"
		return
	fi
	mount -t tmpfs -o mode=755 none "$groups"
	while IFS=: read -r _ options _; do
		name=${options#name=}
		grep -q "^/sys/fs/cgroup/${name:-unified}/" "$dir/cgroups" || continue
		mkdir "$groups/${name:-unified}"
		if [ -z "$options" ]; then
			mount -t cgroup2 cgroup2 "$groups/unified"
		else
			mount -t cgroup -o "$options" cgroup "$groups/$name"
		fi
	done <"$root/proc/self/cgroup"
	mount -o remount,ro "$groups"
}

umask 022
connect
mount_disk
[ ! -f "$dir/data.img" ] || mount_data_disk
[ ! -e "$dir/read-only-usr" ] || mount --bind -o ro "$root/usr" "$root/usr"
mount_devices
mount_proc
mount_cgroups
[ ! -e "$dir/dhcp" ] || chroot "$root" systemctl --quiet --root / --runtime enable systemd-networkd
[ ! -e "$dir/preloaded" ] || ln -s /opt/images "$root/run/preloaded"
cd "$root"
mkdir -p old
pivot_root . old
hash -r
umount -l /old
mount --make-rshared /
touch /run/is-test-machine
exec env -i container=kedge-test /sbin/init
