#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# inside.sh : as root on a Debian with systemd, the packages in /packages: install, serve, reload, restart, upgrade
# under clients, downgrade, watchdog, exit statuses, remove, purge.
set -u
export DEBIAN_FRONTEND=noninteractive
passed=0 failed=0
url=https://127.0.0.1:2379
tls=/var/lib/kedge/tls
ok() { # NAME CONDITION...
	local name=$1
	shift
	if "$@"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "FAILED: $name"
		journalctl -u kedge -n 5 --no-pager -o cat 2>/dev/null
	fi
}
eventually() { # CONDITION... within 20 s
	for _ in $(seq 100); do
		"$@" >/dev/null 2>&1 && return 0
		sleep 0.2
	done
	return 1
}
property() { systemctl show -P "$1" "${2:-kedge.service}"; }
is() { [ "$(property "$1" "${3:-kedge.service}")" = "$2" ]; }
# As a client that was let in.
ask() { curl -s -m 5 --cacert $tls/ca.crt --cert $tls/client.crt --key $tls/client.key "$@"; }
lives() { [ "$(ask $url/livez)" = ok ]; }
revision() { ask $url/metrics | awk '/^etcd_debugging_mvcc_current_revision/ { print $2 + 0 }'; }
put() { # one etcdserverpb.KV/Put of a=b
	printf '\0\0\0\0\6\x0a\1a\x12\1b' | ask --http2 -H 'content-type: application/grpc' -H 'te: trailers' \
		--data-binary @- -o /dev/null -D - $url/etcdserverpb.KV/Put | grep 'grpc-status: 0' >/dev/null
}
puts() { for _ in 1 2 3 4 5; do put && return; done; return 1; } # curl 7.88 loses trailers now and then
install() { dpkg -i "$1" >/tmp/dpkg.log 2>&1; }

# --- install --------------------------------------------------------------------------------------------
ok "the package installs" install /packages/old.deb
ok "kedge is active" eventually is ActiveState active
ok "and so is its socket" is ActiveState active kedge.socket
ok "it serves at once" eventually lives
ok "over the unix socket too" [ "$(curl -s -m 5 --unix-socket /run/kedge/kedge.sock http://x/livez)" = ok ]
ok "it runs as its own user" [ "$(ps -o user= -p "$(property MainPID)")" = kedge ]
ok "without capabilities" grep -q '^CapEff:\s*0000000000000000' "/proc/$(property MainPID)/status"
ok "the data is its own alone" [ "$(stat -c '%U %a' /var/lib/kedge)" = "kedge 700" ]
ok "the unix socket is of the group" [ "$(stat -c '%U %G %a' /run/kedge/kedge.sock)" = "kedge kedge 660" ]
ok "a write is answered" puts
stranger() { runuser -u nobody -- curl -s -m 5 "$@"; }
ok "another user of the machine is not let in" eval '! stranger -k $url/livez'
ok "nor in the clear" eval '! stranger -f http://127.0.0.1:2379/livez && lives'
ok "nor through the unix socket" eval '! stranger --unix-socket /run/kedge/kedge.sock http://x/livez'
ok "nor to the keys" eval '! runuser -u nobody -- cat $tls/client.key 2>/dev/null'
ok "he sees how it is" [ "$(stranger http://127.0.0.1:2381/health)" = '{"health":"true","reason":""}' ]
status_says() { property StatusText | grep "$1" >/dev/null; }
ok "STATUS= tells the revision" eventually status_says 'revision 2, 1 key,'
ok "both are enabled" [ "$(systemctl is-enabled kedge.service kedge.socket | sort -u)" = enabled ]
man -w 8 kedge kedge-serve kedge-snapshot >/dev/null 2>&1
ok "there are manual pages" [ $? = 0 ]
ok "and completions" bash -c '. /usr/share/bash-completion/completions/kedge; COMP_WORDS=(kedge serve --data-d); COMP_CWORD=2
	_kedge; [ "${COMPREPLY[*]}" = --data-dir ]'

# --- hardening ------------------------------------------------------------------------------------------
exposure() { systemd-analyze security "$@" 2>/dev/null | sed -nE 's/.*exposure level[^:]*: ([0-9.]+).*/\1/p'; }
shipped=$(exposure kedge.service)
ok "exposure as shipped is 1.5 at most: $shipped" awk "BEGIN { exit !(\"$shipped\" != \"\" && $shipped <= 1.5) }"
optional=(kedge-witness.service kedge-fleet.service kedge-twin@berlin.service)
verify=$(systemd-analyze verify kedge.service kedge.socket kedge-failed.target kedge-{snapshot,check,renew-k3s}.{service,timer} \
	kedge-restart-controllers.{path,service} kedge-join.service "${optional[@]}" 2>&1)
[ "$(systemctl --version | awk '{ print $2; exit }')" -ge 254 ] || verify=$(grep -v "Unknown key.*RestartMode" <<<"$verify")
ok "the units are well formed: $verify" [ -z "$verify" ]
drop_in() { mkdir -p /etc/systemd/system/kedge.service.d && cp "$1" /etc/systemd/system/kedge.service.d/ && systemctl daemon-reload; }
drop_in /usr/share/doc/kedge/examples/loopback.conf
tight=$(exposure kedge.service)
ok "the drop-in for loopback alone is stricter: $tight" awk "BEGIN { exit !($tight < $shipped) }"
systemctl restart kedge
ok "and serves" eventually lives
rm -r /etc/systemd/system/kedge.service.d
drop_in /usr/share/doc/kedge/examples/unix-only.conf
tightest=$(exposure kedge.service)
ok "the drop-in without network is stricter still: $tightest" awk "BEGIN { exit !($tightest < $tight) }"
rm -r /etc/systemd/system/kedge.service.d
systemctl daemon-reload
echo "exposure: $shipped as shipped, $tight with loopback.conf, $tightest with unix-only.conf"
systemctl restart kedge
ok "back to the unit as shipped" eventually lives

# --- reload, restart ------------------------------------------------------------------------------------
before=$(property MainPID)
systemctl reload kedge
ok "a reload ends" [ $? = 0 ]
ok "and keeps the process" is MainPID "$before"
ok "which is active" is ActiveState active

sed -i 's/^log-format:.*/&\nlog-level: debug/' /etc/kedge/kedge.yaml
systemctl reload kedge
said() { journalctl -u kedge --no-pager -o cat | grep "$1" >/dev/null; }
ok "and has taken over the log level" eventually said 'changed the log level'
sed -i '/^log-level: debug/d' /etc/kedge/kedge.yaml
systemctl reload kedge

# --- doctor, backup -------------------------------------------------------------------------------------
kedge config check >/tmp/out
ok "the configuration is right: $(cat /tmp/out)" grep -q '^/etc/kedge/kedge.yaml is valid' /tmp/out
kedge doctor >/tmp/out
code=$?
ok "kedge doctor finds nothing wrong: $(grep -A1 ERROR /tmp/out)" [ $code = 0 ]
ok "and the service" grep -q 'server: responding at revision' /tmp/out
ok "snapshots are on" [ "$(systemctl is-enabled kedge-snapshot.timer)" = enabled ]
ok "and scheduled" is ActiveState active kedge-snapshot.timer
systemctl start kedge-snapshot.service
ok "a snapshot is made beside the running server" [ $? = 0 ]
ok "and is whole" kedge snapshot status /var/lib/kedge/snapshots/kedge-*Z.db
ok "only kedge reads it" [ "$(stat -c '%U %a' /var/lib/kedge/snapshots)" = "kedge 700" ]
ok "the restarts of k3s are off" [ "$(systemctl is-enabled kedge-renew-k3s.timer)" = disabled ]
ok "the checks are off" [ "$(systemctl is-enabled kedge-check.timer)" = disabled ]
systemctl enable --now kedge-check.timer 2>/dev/null
systemctl start kedge-check.service
ok "they find nothing on a server without Kubernetes" grep -qF '"findings":[]' /run/kedge-check/findings.json
systemctl stop kedge-check.timer kedge-check.service && rm /run/kedge-check/*.json

clients_start() {
	rm -f /tmp/stop /tmp/refused /tmp/answered
	for i in 1 2 3; do
		(while [ ! -e /tmp/stop ]; do
			ask -m 20 -o /dev/null $url/livez
			case $? in
			0) echo x >>/tmp/answered ;;
			7) echo x >>/tmp/refused ;; # could not connect
			esac
		done) &
	done
}
clients_stop() {
	touch /tmp/stop
	wait
}
none_refused() { [ ! -e /tmp/refused ] && [ "$(wc -l </tmp/answered)" -gt 10 ]; }
large=$(seq 3000 | base64 -w0) # fills several overflow pages of SQLite
ask $url/v3/kv/put -d "{\"key\":\"bGFyZ2U=\",\"value\":\"$large\"}" >/dev/null
clients_start
for _ in 1 2 3; do
	systemctl restart kedge
	sleep 0.3
done
systemctl kill -s KILL kedge
sleep 2
clients_stop
ok "no connection is refused over three restarts and a kill: $(wc -l </tmp/answered) answered" none_refused
ok "after the kill it is active again" eventually is ActiveState active
ok "by itself" [ "$(property NRestarts)" -ge 1 ]
ok "the kill did not reach the target for failures" eval 'journal=$(journalctl -u kedge-failed.target --no-pager -o cat) && [[ $journal != *Reached* ]]'
ok "a large value is read back from the disk" grep -qF "$large" <(ask $url/v3/kv/range -d '{"key":"bGFyZ2U="}')

# --- sync, and what people ask --------------------------------------------------------------------------
cp /etc/kedge/kedge.yaml /tmp/kedge.yaml
echo 'sync-listen: 127.0.0.1:2390' >>/etc/kedge/kedge.yaml
systemctl restart kedge
ok "as a hub it serves" eventually lives
runuser -u kedge -- kedge site add berlin --data-dir /var/lib/kedge/data --address 127.0.0.1:2390 >/tmp/token 2>/tmp/out
ok "it invites a site" [ -s /tmp/token ]
kedge join - --data-dir /tmp/site </tmp/token >/tmp/out 2>&1
ok "which joins" [ $? = 0 ]
kedge serve --data-dir /tmp/site --listen-client-urls http://127.0.0.1:2479 --advertise-client-urls http://127.0.0.1:2479 2>/tmp/site.log &
site=$!
ok "and is linked, in spite of the hardening" eventually status_says '1 of 1 site connected'
kedge status >/tmp/out 2>&1
ok "kedge status finds the service: $(cat /tmp/out)" grep -q berlin /tmp/out
kill "$site"
wait "$site"
cp /tmp/kedge.yaml /etc/kedge/kedge.yaml
systemctl restart kedge
ok "without sync again it serves" eventually lives

# --- the optional services ------------------------------------------------------------------------------
# This machine has no kube-apiserver. The checks below only need to see which units the package restarts and stops.
for unit in kedge-fleet kedge-twin@; do
	mkdir -p /run/systemd/system/$unit.service.d
	printf '[Service]\nType=exec\nExecStart=\nExecStart=sleep infinity\n' >/run/systemd/system/$unit.service.d/test.conf
done
systemctl daemon-reload
for unit in "${optional[@]}"; do
	ok "$unit is disabled by default" is UnitFileState disabled "$unit"
	ok "$unit does not run by default" is ActiveState inactive "$unit"
	ok "$unit starts" systemctl --quiet enable --now "$unit"
done
witness_is_healthy() { [ "$(curl -s -m 5 http://127.0.0.1:2394/health)" = '{"health":"true","reason":""}' ]; }
ok "the witness is healthy" eventually witness_is_healthy
ok "the witness has created a private token" [ "$(stat -c '%U %a' /var/lib/kedge-witness/token)" = "kedge 600" ]
declare -A old_pid
for unit in "${optional[@]}"; do old_pid[$unit]=$(property MainPID "$unit"); done
has_new_process() { is ActiveState active "$1" && ! is MainPID "${old_pid[$1]}" "$1"; } # UNIT

# --- upgrade, downgrade ---------------------------------------------------------------------------------
puts
had=$(revision)
before=$(property MainPID)
clients_start
ok "an upgrade goes through" install /packages/new.deb
sleep 1
clients_stop
ok "no connection is refused over an upgrade: $(wc -l </tmp/answered) answered" none_refused
ok "another process serves" eval 'is ActiveState active && ! is MainPID "$before"'
ok "it has the data" [ "$(revision)" -ge "$had" ]
for unit in "${optional[@]}"; do
	ok "the upgrade restarts $unit" has_new_process "$unit"
done
ok "a downgrade goes through" install /packages/old.deb
ok "and serves" eventually lives
ok "with the data" [ "$(revision)" -ge "$had" ]
echo '# mine' >>/etc/kedge/kedge.yaml
ok "an upgrade over a changed configuration goes through" install /packages/new.deb
ok "and keeps it" grep -q '^# mine' /etc/kedge/kedge.yaml

# --- watchdog -------------------------------------------------------------------------------------------
mkdir -p /run/systemd/system/kedge.service.d
printf '[Service]\nWatchdogSec=2s\n' >/run/systemd/system/kedge.service.d/test.conf
systemctl daemon-reload
systemctl restart kedge
sleep 5
ok "the watchdog leaves a server alone that lives" is NRestarts 0
before=$(property MainPID)
[ "${before:-0}" -gt 1 ] && kill -STOP "$before"
restarted() { is ActiveState active && ! is MainPID "$before" && ! is MainPID 0; }
ok "one that hangs is restarted" eventually restarted
ok "because of the watchdog" grep -q 'Watchdog timeout' <(journalctl -u kedge --no-pager -o cat)
rm -r /run/systemd/system/kedge.service.d
systemctl daemon-reload
systemctl restart kedge

# --- stop, and what is not restarted --------------------------------------------------------------------
systemctl stop kedge.socket kedge.service
ok "a stop of both closes the port" eval '! lives'
ok "and nothing starts it again" is ActiveState inactive
systemctl start kedge
ok "a start brings both back" eventually lives
ok "the socket, too" is ActiveState active kedge.socket
cp /etc/kedge/kedge.yaml /tmp/kedge.yaml
echo 'no-such-option: 1' >>/etc/kedge/kedge.yaml
systemctl restart kedge 2>/dev/null
ok "a wrong configuration fails" eventually is ActiveState failed
ok "which a target shows" eventually is ActiveState active kedge-failed.target
ok "with status 2" is ExecMainStatus 2
ask $url/livez
sleep 3
ok "and is not tried again" is ActiveState failed
ok "not even by a connection" is ActiveState inactive kedge.socket
ok "the journal names the line" grep -q 'kedge.yaml, line [0-9]*: no-such-option: unknown option' <(journalctl -u kedge --no-pager -o cat)
cp /tmp/kedge.yaml /etc/kedge/kedge.yaml
systemctl start kedge
ok "mended, it starts" eventually lives
ok "the target is left" eventually is ActiveState inactive kedge-failed.target
systemctl stop kedge.socket kedge.service
cp -a /var/lib/kedge/data /tmp/sound
head -c 20000 /dev/urandom >/var/lib/kedge/data/kedge.db
systemctl start kedge 2>/dev/null
ok "damaged data fails with status 4" eventually is ExecMainStatus 4
sleep 3
ok "and is not tried again" is ActiveState failed
rm -r /var/lib/kedge/data
cp -a /tmp/sound /var/lib/kedge/data
systemctl start kedge
ok "restored, it starts" eventually lives

# --- remove, purge --------------------------------------------------------------------------------------
had=$(revision)
systemctl start kedge-check.timer kedge-renew-k3s.timer
dpkg -r kedge >/tmp/dpkg.log 2>&1
ok "it is removed" [ $? = 0 ]
ok "nothing listens any more" eval '! lives'
for unit in "${optional[@]}" kedge-{snapshot,check,renew-k3s}.timer; do
	ok "the removal stops $unit" is ActiveState inactive "$unit"
done
ok "the data stays" [ -s /var/lib/kedge/data/kedge.db ]
ok "the configuration, too" grep -q '^# mine' /etc/kedge/kedge.yaml
ok "it is installed again" install /packages/new.deb
ok "and serves" eventually lives
ok "what was there" [ "$(revision)" -ge "$had" ]
echo 'kedge kedge/purge-data boolean true' | debconf-set-selections # the default that release 0.7.0 stored
dpkg -P kedge >/tmp/dpkg.log 2>&1
for file in /var/lib/kedge/{data/kedge.db,snapshots/kedge-*Z.db,tls/ca.key}; do
	ok "an unattended purge keeps $file" [ -s "$file" ]
done
ok "and says where" [ "$(grep -cE '/var/lib/kedge/(data|snapshots) ' /tmp/dpkg.log)" = 2 ]
ok "the configuration goes" [ ! -e /etc/kedge/kedge.yaml ]
install /packages/new.deb
ok "a new installation serves the data" eventually lives
ok "and resumes the snapshots" is ActiveState active kedge-snapshot.timer

# --- the choices of the administrator -------------------------------------------------------------------
stays_off() { install /packages/new.deb && ! is ActiveState active kedge-snapshot.timer; }
systemctl --quiet disable --now kedge-snapshot.timer
ok "an upgrade leaves a disabled timer off" stays_off
rm /var/lib/systemd/timers/stamp-kedge-snapshot.timer # as if the timer had never run
ok "and does not rotate the snapshots of a user" stays_off
rm /var/lib/kedge/snapshots/kedge-*
systemctl --quiet mask kedge-snapshot.timer
ok "nor start a masked timer" stays_off
systemctl --quiet unmask kedge-snapshot.timer
install /packages/new.deb
ok "otherwise it schedules snapshots" is ActiveState active kedge-snapshot.timer

systemctl stop kedge.socket kedge.service
mkdir -p /srv/kedge /etc/systemd/system/kedge.service.d && chown kedge: /srv/kedge
printf '[Service]\nReadWritePaths=/srv/kedge\n' >/etc/systemd/system/kedge.service.d/data.conf
echo 'profile: twin' >/etc/kedge/rules.yaml
sed -i 's,^data-dir:.*,data-dir: "/srv/kedge" # mine\nsync-rules: /etc/kedge/rules.yaml,' /etc/kedge/kedge.yaml
systemctl daemon-reload
systemctl start kedge
ok "the nightly run works with another data directory" systemctl start kedge-snapshot.service
dpkg -P kedge >/tmp/dpkg.log 2>&1
ok "a purge names that directory" grep -q '/srv/kedge stays' /tmp/dpkg.log
ok "and keeps the setting of the rules with the data" grep -q ^sync-rules /etc/kedge/kedge.yaml
rm -r /etc/kedge /etc/systemd/system/kedge.service.d

install /packages/new.deb
eventually lives
echo 'kedge kedge/delete-data boolean true' | debconf-set-selections
dpkg -P kedge >/tmp/dpkg.log 2>&1
ok "purged, the data goes" [ ! -e /var/lib/kedge ]
ok "the purge deletes the data of the witness" [ ! -e /var/lib/kedge-witness ]
left=$(find /etc/systemd /lib/systemd /usr/lib/sysusers.d /usr/lib/tmpfiles.d -name '*kedge*')
ok "and nothing is left of the units: $left" [ -z "$left" ]

echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
