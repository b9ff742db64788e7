#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# The steps that the scripts of the Debian package and of the RPM share. The packages install this file in
# /usr/share/kedge. An upgrade never runs kedge, because the installed program may be the one that is broken.
#
#   configure  installs the configuration, if there is none, takes over from a static binary, and schedules snapshots;
#              the further argument `new` means that no version of the package was installed before
#   remember   records the running servers, before an upgrade replaces the files
#   restart    restarts the services, and fails if a recorded server does not return; disables a new server beside etcd
#   revert     is like restart, but only the datastore must return
#   verify     fails if the last upgrade has failed
#   remove     stops all units and abandons an unfinished upgrade, before a removal
set -eu

# The record outlives a failed upgrade and a reboot, so that the next attempt waits for the same servers.
record=/var/lib/kedge-package/servers
keep_disabled=${record%/*}/disabled
timeout_s=${KEDGE_START_TIMEOUT:-900} # as TimeoutStartSec= of kedge.service
starts_max=4                          # after more failures, kedge delays its own start
stable_s=3                            # a server may crash right after it has reported that it is ready

say() { echo "kedge: $*" >&2; }
property() { systemctl show --value --property "$2" "$1"; } # UNIT NAME
is_enabled() { systemctl --quiet is-enabled "$1" 2>/dev/null; }
is_self_installed() { [ -z "${DPKG_ROOT:-}" ] && grep -qs 'kedge setup' /etc/tmpfiles.d/kedge.conf; }

# The server starts the timer, so a machine that is only a witness runs none. `systemctl disable` removes that link too.
# systemd creates the stamp when the timer first starts. It thus shows that an administrator has disabled the timer, and
# that the existing snapshots are those of the timer.
schedule_snapshots() { # new|''
	timer=kedge-snapshot.timer directory=${DPKG_ROOT:-}/var/lib/kedge/snapshots
	stamp=${DPKG_ROOT:-}/var/lib/systemd/timers/stamp-$timer
	[ "$(systemctl --root="${DPKG_ROOT:-/}" is-enabled $timer 2>/dev/null)" = disabled ] || return 0
	if [ -e "$stamp" ]; then
		[ "$1" = new ] || return 0
	elif ls "$directory"/kedge-*Z.db >/dev/null 2>&1; then
		say "$timer stays disabled, because it would delete old snapshots of yours in $directory."
		return 0
	fi
	systemctl --root="${DPKG_ROOT:-/}" --quiet add-wants kedge.service $timer &&
		mkdir -p "${stamp%/*}" && touch "$stamp" || return 0
	say "a snapshot is saved in $directory every night. To turn that off, run: systemctl mask --now $timer"
}

# The configuration is not a file of the package. An upgrade would replace an unedited one, which could lock out the
# clients that were set up for it.
configure() { # new|''
	installation=$1 config=${DPKG_ROOT:-}/etc/kedge/kedge.yaml
	if [ ! -e "$config" ]; then
		install -D -m 0644 "${0%/*}/kedge.yaml" "$config"
	elif grep -q '^listen-client-urls:.*http://' "$config"; then
		say "$config serves plain HTTP, so every user of this machine can read and write all keys."
		say "To require a client certificate, copy the client URLs and cert-dir from /usr/share/kedge/kedge.yaml."
	fi
	# The program and the units that `kedge setup` has installed would hide those of the package.
	if is_self_installed; then
		if may_control_services restart; then remember; fi
		is_enabled kedge.service || install -D -m 0644 /dev/null $keep_disabled
		/usr/bin/kedge setup remove
		installation=
	fi
	schedule_snapshots "$installation"
	for copy in "${DPKG_ROOT:-}"/etc/systemd/system/kedge*; do
		if [ -f "$copy" ] && { [ -f "/lib${copy#*/etc}" ] || [ -f "/usr/lib${copy#*/etc}" ]; } && [ ! -L "$copy" ]; then
			say "$copy hides the package's unit. Unless you have changed it on purpose, delete it," \
				"and run: systemctl daemon-reload"
		fi
	done
}

may_control_services() { # ACTION
	[ -z "${DPKG_ROOT:-}" ] && [ -d /run/systemd/system ] || return 1
	[ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d kedge.service "$1" || [ $? != 101 ]
}

# kedge.socket opens its port early in a boot, so it would keep the cluster's etcd from starting.
yield_to_etcd() {
	[ -z "${DPKG_ROOT:-}" ] && [ -d /run/systemd/system ] || return 0
	grep -qs '^listen-client-urls:.*:2379' /etc/kedge/kedge.yaml || return 0
	! systemctl --quiet is-active kedge.socket kedge.service || return 0
	is_enabled kedge.socket || is_enabled kedge.service || return 0
	[ -e /etc/kubernetes/manifests/etcd.yaml ] || grep -qs ':094B 0*:0000 0A' /proc/net/tcp /proc/net/tcp6 || return 0
	systemctl --quiet disable kedge.socket kedge.service
	say "kedge is neither started nor enabled, because etcd or another program uses port 2379."
	say "To replace etcd, see /usr/share/doc/kedge/docs/how-to/migrate.md."
}

# units STATES LINE : prints the package's units in these states whose file has such a line, including instances.
units() {
	grep -ls "$2" /lib/systemd/system/kedge* /usr/lib/systemd/system/kedge* | sed 's,.*/,,; s/@/@*/' |
		xargs -r systemctl list-units --full --plain --no-legend --state="$1" | sed 's/^ *//; s/ .*//'
}

# The upgrade agent is the one that installs the package, so an upgrade must not restart it.
services() { units "$1" "^Restart=$2" | sed '/^kedge-upgrade/d'; } # STATES RESTART-POLICY

# A server that the administrator has stopped and disabled in the meantime is no longer expected.
recorded() {
	[ ! -f $record ] || while read -r name; do
		if is_enabled "$name" || [ "$(property "$name" ActiveState)" != inactive ]; then echo "$name"; fi
	done <$record
}

remember() {
	expected=$({ recorded && services active,reloading always; } | sort -u)
	[ -n "$expected" ] || return 0
	{ mkdir -p ${record%/*} && echo "$expected" >$record.new && sync $record.new && mv $record.new $record &&
		sync ${record%/*}; } || say "cannot write $record. The installation continues."
}

forget() { rm -rf ${record%/*}; }

# await UNIT OLD-INVOCATION : prints nothing if the unit starts and stays up, and otherwise the reason for giving up.
await() {
	waited_s=0 up_s=0 starts=0 last=$2
	while :; do
		facts=$(systemctl show --property ActiveState,InvocationID,Job "$1") || facts=
		current=$(echo "$facts" | sed -n 's/^InvocationID=//p')
		[ "${current:-$last}" = "$last" ] || last=$current starts=$((starts + 1)) up_s=0
		case $facts in
		*Job=[1-9]*) up_s=0 ;;
		*=active* | *=reloading*) up_s=$((up_s + 1)) ;;
		*=failed* | *=inactive*) echo "it has stopped" && return ;;
		*) up_s=0 ;;
		esac
		[ $up_s -le $stable_s ] || return 0
		[ $starts -le $starts_max ] || { echo "it keeps exiting" && return; }
		[ $up_s -gt 0 ] || [ $waited_s -lt "$timeout_s" ] || { echo "it is not ready after $timeout_s s" && return; }
		[ $waited_s != 20 ] || say "waiting up to $timeout_s s for $1"
		sleep 1
		waited_s=$((waited_s + 1))
	done
}

# A blocking `systemctl restart` can wait forever for a unit that restarts in a loop.
restart_and_wait() { # UNIT
	before=$(property "$1" InvocationID) reason="systemd refuses to start it"
	if systemctl --no-block restart "$1"; then reason=$(await "$1" "$before"); fi
	[ -n "$reason" ] || return 0
	say "cannot start $1: $reason. Its journal ends with:"
	journalctl --no-pager --quiet --output cat --lines 10 --unit "$1" | sed 's/^/    /' >&2
	return 1
}

fail() {
	say "THE UPGRADE HAS FAILED, because a server that was running has not returned. Do not upgrade another machine."
	say "Install the previous package, or fix the cause and install this package again."
	say "If you no longer need that server, delete $record first."
	exit 1
}

is_expected() { echo "$expected" | grep -xF "$1" >/dev/null; }

restart() { # restart|revert
	case $timeout_s in *[!0-9]*) say "KEDGE_START_TIMEOUT must be a number of seconds" && exit 2 ;; esac
	remember
	systemctl daemon-reload
	# A first installation enables the server, even on a machine where the static binary was only a witness.
	[ ! -e $keep_disabled ] || systemctl --quiet disable kedge.socket kedge.service
	# The failures of the previous program must not delay this one.
	rm -f /run/kedge/failed-runs
	# The socket is never restarted, so that clients wait for the new server instead of being refused.
	if is_enabled kedge.socket; then systemctl start kedge.socket || true; fi
	# If the datastore does not return, the other servers keep running the previous program.
	if is_expected kedge.service; then
		restart_and_wait kedge.service || fail
	elif is_enabled kedge.service; then
		restart_and_wait kedge.service || true
	fi
	for unit in $(services active,activating '[ao]'); do
		[ "$unit" = kedge.service ] || is_expected "$unit" || systemctl --no-block try-restart "$unit" || true
	done
	waiting='' missing=false
	for unit in $expected; do
		[ "$unit" != kedge.service ] || continue
		restart_and_wait "$unit" &
		waiting="$waiting $!"
	done
	for pid in $waiting; do wait "$pid" || missing=true; done
	if $missing && [ "$1" != revert ]; then fail; fi
	forget
}

# Sockets, timers and paths stop first, because they would start the services again.
stop() {
	systemctl stop 'kedge-upgrade*' || true
	for section in '^\[\(Socket\|Timer\|Path\)\]' '^\[Unit\]'; do
		units active,activating,reloading "$section" | xargs -r systemctl stop || true
	done
}

# The supervisor of an unfinished upgrade from the hub would install kedge again after the next boot.
remove() {
	if may_control_services stop; then stop; fi
	cd "${DPKG_ROOT:-}/"
	rm -rf etc/systemd/system/kedge-upgrade-*.service etc/systemd/system/*.wants/kedge-upgrade-*.service \
		var/lib/kedge-upgrade/state.json ".${record%/*}"
	# `configure` has replaced a static binary with such a link.
	find usr/local/bin/kedge opt/bin/kedge var/opt/bin/kedge -maxdepth 0 -lname /usr/bin/kedge -delete 2>/dev/null || true
}

case ${1:-} in
configure) configure "${2:-}" ;;
remember) if may_control_services restart; then remember; fi ;;
restart | revert)
	yield_to_etcd
	if may_control_services restart; then restart "$1"; fi
	;;
verify) if [ -e $record ] || is_self_installed; then fail; fi ;;
remove) remove ;;
*) say "usage: $0 configure|remember|restart|revert|verify|remove" && exit 2 ;;
esac
