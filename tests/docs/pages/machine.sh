#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# machine.sh FOLDER : becomes the systemd of a machine that is a copy of this one, on which a test may install, write
# and delete what it likes: what it writes goes into FOLDER. It has a network of its own, with nothing in it.
# machine.py starts it, in new namespaces; with its process all of it ends.
set -eu
folder=$1
root=$folder/root
mount --make-rprivate /
mkdir -p "$folder/upper" "$folder/work" "$root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$folder/upper,workdir=$folder/work" "$root"

# Folders that have a file system of their own here: the clone, and what tests have built.
for path in "$PWD" "$(dirname "$(command -v etcdctl || echo /usr/bin/true)")"; do
	[ "$(stat -c %d "$path")" != "$(stat -c %d /)" ] || continue
	mkdir -p "$folder/upper$path" "$folder/work.d$path" "$root$path"
	mount -t overlay overlay -o "lowerdir=$path,upperdir=$folder/upper$path,workdir=$folder/work.d$path" "$root$path"
done

# A new machine has no kedge. What this one may have is only hidden, by the overlay.
rm -rf "$root/etc/kedge" "$root/var/lib/kedge"

mount -t proc proc "$root/proc"
mount --bind "$root/proc/sys" "$root/proc/sys"
mount -o remount,bind,ro "$root/proc/sys"
mount --rbind /sys "$root/sys"
mount -o remount,bind,ro "$root/sys"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
for name in null zero full random urandom tty fuse; do
	[ -e "/dev/$name" ] || continue
	touch "$root/dev/$name"
	mount --bind "/dev/$name" "$root/dev/$name"
done
mkdir "$root/dev/pts" "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
ln -s /proc/self/fd "$root/dev/fd"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
ip link set lo up

# Its processes are counted in a group of their own, which machine.py removes.
group=$folder/group
mkdir "$group"
mount -t cgroup2 cgroup2 "$group"
mkdir "$group/$(basename "$folder")"
echo $$ >"$group/$(basename "$folder")/cgroup.procs"

# An image for containers may keep packages from starting what they bring.
rm -f "$root/usr/sbin/policy-rc.d"

# Of this machine's services none is to start there.
units=$root/etc/systemd/system
rm -rf "$units"/*.wants "$units"/*.requires "$root/etc/fstab"
for unit in systemd-{sysctl,modules-load,remount-fs,udevd,udev-trigger,sysusers,journal-flush,update-utmp,firstboot,binfmt} \
	systemd-{tmpfiles-setup,tmpfiles-setup-dev,hwdb-update,random-seed,machine-id-commit,pstore}; do
	ln -sf /dev/null "$units/$unit.service"
done
for unit in tmp.mount dev-hugepages.mount dev-mqueue.mount sys-fs-fuse-connections.mount sys-kernel-{config,debug,tracing}.mount \
	proc-sys-fs-binfmt_misc.automount cryptsetup.target integritysetup.target veritysetup.target network-online.target; do
	ln -sf /dev/null "$units/$unit"
done
# A process in a chroot may make no namespace of users, as the units ask for: so it becomes the root.
mkdir "$root/run/before"
exec unshare --cgroup bash -c '
	mount -t cgroup2 cgroup2 "$1/sys/fs/cgroup"
	cd "$1"
	pivot_root . run/before
	umount --lazy /run/before
	exec env -i container=other /lib/systemd/systemd --unit=basic.target --log-target=null --show-status=no
' machine "$root"
