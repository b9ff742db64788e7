#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# restart.sh [deb|rpm|binary|pair...] : an upgrade fails if a running server does not return, and only then. The previous
# package recovers the machine, and a removal leaves no unit behind.
# shellcheck disable=SC2016,SC2317 # single quotes are for other shells; verify calls the functions
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/machines.sh
next=$VERSION+1

# The next release runs the shell commands in /etc/fault before each command.
build_next_release() {
	local tree=$work/next deb=$files/kedge_${next}_$native.deb
	dpkg-deb --raw-extract "$files/kedge_${VERSION}_$native.deb" "$tree" &&
		sed -i "s/^Version:.*/Version: $next/" "$tree/DEBIAN/control" && mv "$tree"/usr/{bin,share/kedge}/kedge &&
		printf '#!/bin/sh\n. /etc/fault\nexec /usr/share/kedge/kedge "$@"\n' >"$tree/usr/bin/kedge" &&
		chmod 755 "$tree/usr/bin/kedge" && dpkg-deb -Znone --build "$tree" "$deb" && deploy/rpm.sh "$deb" "$files"
}

# The exit status is the one that the manual tells automation to use.
install_version() { # VERSION [VARIABLE=VALUE...]
	install_package "$name" "$format" "$native" "$@" || return
	[ "$format" = deb ] || on "$name" rpm --verify --nodeps kedge
}
upgrade() { on "$name" sh -c 'echo "$0" >/etc/fault' "$1" && install_version "$next" "${@:2}"; } # FAULT [VARIABLE=VALUE...]
repeat() { if [ "$format" = deb ]; then on "$name" timeout 300 dpkg --configure -a; else install_version "$next"; fi; }
remove() { if [ "$format" = deb ]; then on "$name" dpkg --remove kedge; else on "$name" rpm --erase kedge; fi; }
control() { on "$name" systemctl "$@"; }
is_active() { control is-active "$1"; }
recovers() { install_version "$VERSION" && is_active kedge && is_active kedge-witness && has_key "$name"; }
power_cycle() { cut_power "$name" && boot "$name"; }

# These machines have neither Kubernetes nor a hub, so `sleep` replaces the commands that need them.
start_other_services() {
	local unit
	for unit in kedge-twin@ kedge-upgrade; do
		printf '%s\n' '[Service]' Type=exec ExecStart= 'ExecStart=sleep infinity' |
			append "$name" "/etc/systemd/system/$unit.service.d/test.conf"
	done
	control daemon-reload && control enable --now kedge-witness kedge-twin@berlin && control start kedge-upgrade
}

healthy_upgrades() {
	local unit
	local -A before
	for unit in kedge{,-witness,-twin@berlin,.socket,-upgrade}; do before[$unit]=$(invocation "$name" "$unit"); done
	verify "an upgrade waits for a server that fails once and then starts slowly" \
		upgrade '[ "$1" != serve ] || { ! mkdir /run/kedge/tried || exit 1; sleep 25; }'
	verify "the server is active when the upgrade ends" is_active kedge
	for unit in kedge{,-witness,-twin@berlin}; do
		verify "$unit has restarted" prints_other "${before[$unit]}" invocation "$name" "$unit"
	done
	for unit in kedge{.socket,-upgrade}; do
		verify "$unit has not restarted" prints "${before[$unit]}" invocation "$name" "$unit"
	done
	verify "a disabled service has not started" fails invocation "$name" kedge-fleet
}

broken_upgrades() {
	local witness
	witness=$(invocation "$name" kedge-witness)
	verify "a restart loop fails the upgrade, which shows the journal" \
		ends_with 1 the-cause upgrade '[ "$1" != serve ] || { echo the-cause; exit 1; }'
	verify "the witness still runs the previous program" prints "$witness" invocation "$name" kedge-witness
	verify "a second attempt fails too" ends_with 1 kedge.service repeat
	verify "the power fails" power_cycle || return
	verify "an attempt after the boot fails too" ends_with 1 kedge.service repeat
	verify "the previous package recovers from the loop" recovers
	verify "a server that systemd does not restart fails the upgrade" ends_with 1 kedge.service upgrade 'exit 2'
	verify "the previous package starts that server" recovers
	verify "a server that hangs fails the upgrade" ends_with 1 kedge.service upgrade 'exec sleep 1d' KEDGE_START_TIMEOUT=5
	verify "the previous package replaces that server" recovers
	verify "a witness that exits right after its start fails the upgrade" \
		ends_with 1 kedge-witness.service upgrade '[ "$1" != witness ] || { sleep 1 && kill $$; } &'
	verify "a witness that stops for good fails the upgrade" \
		ends_with 1 kedge-witness.service upgrade '[ "$1" != witness ] || exit 2'
	verify "a second attempt still misses the witness" ends_with 1 kedge-witness.service repeat
	verify "the previous package starts the witness" recovers
}

witness_with_own_fault() {
	local file=/run/systemd/system/kedge-witness.service.d/test.conf
	printf '[Service]\nExecStartPre=false\n' | append "$name" $file
	verify "a witness that cannot start with any version fails the upgrade" ends_with 1 kedge-witness.service upgrade :
	verify "the previous package only warns about it" ends_with 0 kedge-witness.service install_version "$VERSION"
	on "$name" rm $file && control daemon-reload && control restart kedge-witness
}

stopped_servers() {
	verify "the server is stopped" control stop kedge.socket kedge.service
	verify "a server that was not running does not fail the upgrade" upgrade '[ "$1" != serve ] || exit 2'
	verify "the server is disabled" control disable --now kedge.socket kedge.service
	verify "the package installs on a machine that is only a witness" install_version "$VERSION"
	verify "the server stays off" fails is_active kedge
	verify "the server is enabled again" control enable --now kedge.socket kedge.service
}

interrupted_upgrade() {
	verify "a broken package is unpacked" on "$name" sh -c "echo exit 2 >/etc/fault; sync -f /etc/fault
		dpkg --unpack kedge_${next}_$native.deb"
	verify "the power fails before it is configured" power_cycle || return
	verify "its configuration fails" ends_with 1 kedge.service repeat
	verify "the previous package recovers from the interruption" recovers
}

# The files that an upgrade from the hub has while it is in progress.
start_supervisor() {
	printf '%s\n' '[Service]' 'ExecStart=sleep infinity' '[Install]' WantedBy=multi-user.target |
		append "$name" /etc/systemd/system/kedge-upgrade-supervisor.service &&
		echo '{}' | append "$name" /var/lib/kedge-upgrade/state.json &&
		echo | append "$name" /etc/kedge/upgrades/kedge.sources &&
		control enable --now kedge-upgrade-supervisor kedge-upgrade.timer
}

removal() {
	verify "an upgrade from the hub is in progress" start_supervisor
	verify "the package is removed" remove
	verify "no unit runs" prints_nothing control list-units --no-legend --state=active,activating 'kedge*'
	verify "nothing would resume the upgrade" \
		prints_nothing on "$name" find /etc /var/lib -name 'kedge-upgrade-*' -o -path '*/kedge-upgrade/state.json'
	verify "the package installs again" install_version "$VERSION"
	verify "the server has kept its data" has_key "$name"
	if [ "$format" = deb ]; then
		echo 'kedge kedge/delete-data boolean true' | on "$name" debconf-set-selections
		verify "the package is purged" on "$name" DEBIAN_FRONTEND=noninteractive dpkg --purge kedge
		verify "no settings or data are left" prints_nothing on "$name" find /etc /var/lib -path '*/kedge*' -type f \
			! -name test.conf ! -name 'stamp-*'
	else
		verify "the package is erased" remove
	fi
	verify "no program or unit is left" prints_nothing on "$name" find /usr /etc/systemd -name '*kedge*' ! -name '*.d'
}

single_machine() {
	verify "the machine boots" bare_machine "$name" "$1" && verify "the package installs" install_version "$VERSION" &&
		verify "the server accepts a write" write_key "$name" && verify "more services start" start_other_services || return
	verify "snapshots are scheduled" is_active kedge-snapshot.timer
	healthy_upgrades
	flush "$name"
	broken_upgrades
	stopped_servers
	[ "$format" != deb ] || interrupted_upgrade
	[ "$format" != deb ] || witness_with_own_fault
	removal
}

set_up() { on "$name" sh -c 'tar -xf "$0.tar.gz" && "$0/kedge" setup "$1"' "kedge-$VERSION-linux-$native" "$1"; } # ROLE
program_of() { on "$name" sh -c 'readlink "/proc/$(systemctl show -P MainPID "$0")/exe"' "$1"; }                  # UNIT

binary_and_package() {
	local copy=/etc/systemd/system/kedge-failed.target
	verify "the machine boots" bare_machine "$name" 10.0.0.23 && verify "the binary sets up a witness" set_up witness || return
	append "$name" $copy <deploy/systemd/kedge-failed.target
	verify "the package takes over, and names a unit that was copied by hand" ends_with 0 $copy install_version "$VERSION"
	verify "the witness runs the package's program" prints /usr/bin/kedge program_of kedge-witness
	verify "the server stays disabled" fails control is-enabled kedge.socket kedge.service
	verify "a witness schedules no snapshots" fails is_active kedge-snapshot.timer
	on "$name" rm $copy
	verify "the package is removed" remove
	verify "the binary sets up a server" set_up server
	verify "the server accepts a write" write_key "$name"
	verify "the package is purged" on "$name" DEBIAN_FRONTEND=noninteractive dpkg --purge kedge
	flush "$name"
	verify "the power fails" power_cycle
	await "the purge has spared the binary's server" has_key "$name"
	format=rpm
	verify "the RPM takes over" install_version "$VERSION"
	verify "the server runs the package's program" prints /usr/bin/kedge program_of kedge
	verify "it has the data" has_key "$name"
}

create_pair() {
	bare_machine first 10.0.0.1 && bare_machine second 10.0.0.2 && name=first install_version "$VERSION" &&
		name=second install_version "$VERSION" || return
	# The set-up requires curl for the virtual IP, which stays unused without k3s.
	on first ln -s false /usr/bin/curl && on second ln -s false /usr/bin/curl || return
	on first kedge setup k3s --virtual-ip "$VIRTUAL_IP" --output json | jq -ern input.token >"$work/token" &&
		on second kedge setup k3s - <"$work/token" && retry 120 pair_in_sync first && retry 120 pair_in_sync second
}

member_without_peer() {
	verify "a pair is set up" create_pair || return
	verify "the leader loses its power" cut_power first
	verify "the follower is upgraded" upgrade :
	verify "the follower runs" is_active kedge
	verify "the follower cannot serve without its peer" fails write_key second
}

prepare_machines "$native"
verify "the next release is built" build_next_release || finish
[ $# -gt 0 ] || set -- deb rpm binary pair
for part; do
	say "== $part"
	case $part in
	deb) name=deb format=deb && single_machine 10.0.0.21 ;;
	rpm) name=rpm format=rpm && single_machine 10.0.0.22 ;;
	binary) name=binary format=deb && binary_and_package ;;
	pair) name=second format=deb && member_without_peer ;;
	*) die "usage: restart.sh [deb|rpm|binary|pair...]" ;;
	esac
done
finish
