# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Machines that boot systemd, their disks and their power. All state is in $work.
# shellcheck disable=SC2154,SC2016 # lib.sh sets here and work; single quotes are for other shells

address_of() { cat "$work/machines/$1/address"; }
is_in_shop() { [[ $(address_of "$1") == 10.* ]]; }
is_on() { alive_file "$work/machines/$1/pid"; }
is_off() { ! is_on "$1"; }

# on NAME COMMAND... : runs the command on the machine, as root.
on() {
	is_on "$1" || { echo "the machine $1 is off" >&2 && return 126; }
	# Until the firmware has finished, the machine still sees the host's files.
	[ -e "/proc/$(<"$work/machines/$1/pid")/root/run/is-test-machine" ] || { echo "$1 has not booted" >&2 && return 126; }
	nsenter --target "$(cat "$work/machines/$1/pid")" --all env -i -C /root HOME=/root LANG=C.UTF-8 \
		PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/bin "${@:2}"
}

register_machine() {
	local dir=$work/machines/$1
	mkdir -p "$work/machines" && mkdir "$dir" "$dir/mnt" && echo "$2" >"$dir/address" && echo "${3:-$1}" >"$dir/hostname" ||
		return
	[ "${PULL:-}" = 1 ] || touch "$dir/preloaded"
	[ "${READ_ONLY_USR:-}" != 1 ] || touch "$dir/read-only-usr"
	is_in_shop "$1" || return 0
	[ "${DHCP:-}" != 1 ] || touch "$dir/dhcp"
	[ "${FIREWALL:-}" != 1 ] || "$here/firewall.py" "$root/docs/reference/ports.md" "$1" >"$dir/firewall.nft"
}

create_disk() { truncate -s 20G "$1" && mkfs.ext4 -q -b 4096 -J size=64 -N 65536 -E lazy_itable_init=0,lazy_journal_init=0 "$1"; }

# create NAME ADDRESS [HOSTNAME] : a machine with a bare Debian. NAME has at most 13 characters.
# With DATA_DISK=1, the datastore gets a disk of its own for measurements. Power cuts and clones ignore that disk.
# With READ_ONLY_USR=1, /usr and /usr/local are read-only.
create() {
	register_machine "$@" && create_disk "$work/machines/$1/disk.img" || return
	[ "${DATA_DISK:-}" != 1 ] || create_disk "$work/machines/$1/data.img"
}

# clone SOURCE NAME ADDRESS [HOSTNAME] : a machine with a copy of the disk of SOURCE, which must be off.
clone() { is_off "$1" && register_machine "${@:2}" && cp --sparse=always "$work/machines/$1/disk.img" "$work/machines/$2/"; }

# The machine's control group in each hierarchy, below that of the caller. With cgroup v2 it is beside that of the
# caller, because a group that has processes cannot delegate controllers.
cgroups_of() {
	local names path
	while IFS=: read -r _ names path; do
		names=${names#name=}
		if [ ! -f /sys/fs/cgroup/cgroup.controllers ]; then
			# The systemd of a container can create hierarchies that the host has not mounted.
			mountpoint -q "/sys/fs/cgroup/${names:-unified}" || continue
			echo "/sys/fs/cgroup/${names:-unified}${path%/}/${work##*/}-$1"
		elif [ -z "$names" ]; then
			echo "/sys/fs/cgroup${path%/*}/${work##*/}-$1"
		fi
	done </proc/self/cgroup
}

create_cgroups() {
	local group setting
	while read -r group; do
		mkdir -p "$group" || return
		for setting in cpuset.cpus cpuset.mems; do
			[ ! -f "$group/../$setting" ] || [ ! -f "$group/$setting" ] || cat "$group/../$setting" >"$group/$setting"
		done
		# By default a group competes like a single thread, which starves a whole machine on a busy host.
		[ ! -f "$group/cpu.shares" ] || echo 4096 >"$group/cpu.shares"
		[ ! -f "$group/cpu.weight" ] || echo 400 >"$group/cpu.weight"
	done
}

find_init() { pgrep --parent "$(cat "$1/parent")" >"$1/pid"; } # DIRECTORY
runs_systemd() { on "$1" test -e /run/is-test-machine -a -S /run/dbus/system_bus_socket; }
has_address() { on "$1" ip -oneline address show to "$(address_of "$1")" | grep . >/dev/null; }

# boot NAME : powers the machine on, and returns when it has its address and systemd accepts commands.
boot() {
	local dir=$work/machines/$1 address bridge=shop
	is_off "$1" && address=$(address_of "$1") || return
	is_in_shop "$1" || bridge=cloud
	rm -f "$dir"/{pid,parent,plugged}
	cgroups_of "$1" >"$dir/cgroups"
	create_cgroups <"$dir/cgroups" || return
	setsid --fork sh -ec 'while read -r group; do echo $$ >"$group/cgroup.procs"; done <"$0/cgroups"
		echo $$ >"$0/parent"; exec "$@"' "$dir" \
		unshare --net --mount --uts --ipc --cgroup --pid --fork "$here/firmware.sh" "$dir" </dev/null >>"$dir/console" 2>&1
	until_true 60 find_init "$dir" &&
		router ip link add "p-$1" up master $bridge type veth peer name eth0 netns "$(cat "$dir/pid")" \
			address "$(mac_address "${address##*.}")" &&
		touch "$dir/plugged" && until_true 120 runs_systemd "$1" && until_true 120 has_address "$1" && return
	echo "the machine $1 does not boot: $(tail -n 5 "$dir/console")" >&2
	return 1
}

remove_cgroup() { [ ! -d "$1" ] || find "$1" -depth -type d -exec rmdir {} +; }

# release NAME : waits until the machine is off, and frees what it has used on the host.
release() {
	local dir=$work/machines/$1 group
	until_true 180 is_off "$1" || return
	rm -f "$dir/pid"
	router ip link delete "p-$1" 2>/dev/null
	[ ! -f "$dir/cgroups" ] || while read -r group; do until_true 20 remove_cgroup "$group"; done <"$dir/cgroups"
	until_true 60 prints_nothing losetup --associated "$dir/disk.img"
}

shut_down() { on "$1" systemctl --no-block poweroff; release "$1"; } # NAME

# cut_power NAME... : no packet leaves these machines any more, and they lose what is not on their disks.
cut_power() {
	local name pids=()
	for name; do
		runs_systemd "$name" || return
		pids+=("$(cat "$work/machines/$name/pid")")
	done
	printf 'link set p-%s down\n' "$@" | router ip -batch - && "$here/cut_power.py" "${pids[@]}" || return
	for name; do release "$name" || return; done
}

machine_names() { [ ! -d "$work/machines" ] || ls "$work/machines"; }

# Ends all machines and the network, and removes the disks.
destroy_machines() {
	local name
	for name in $(machine_names); do
		is_off "$name" || kill -KILL "$(cat "$work/machines/$name/pid")"
		release "$name"
	done
	stop_network
	rm -rf --one-file-system "$work/machines"
}
