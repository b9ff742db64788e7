#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# full.sh [KEDGE]: a disk of 64 MiB that clients fill, that others fill, and that becomes read-only. What was
# acknowledged is there after kill -9, and what docs/alerts.md says about a full disk mends it, without more disk.
# The disk is in memory, in a mount namespace of its own. Ends with "N passed, N failed[, N skipped]".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

kedge=$(realpath "${1:-$root/build/kedge}")
if [ -z "${FULL_INSIDE:-}" ]; then
	need_kedge
	unshare -m true 2>/dev/null || finish "no file system can be mounted here"
	reference_etcd
	FULL_INSIDE=$bin exec unshare -m "$0" "$kedge"
fi

work=$(mktemp -d)
disk=$work/disk
mkdir "$disk"
mount -t tmpfs -o size=64m none "$disk" || finish "no file system can be mounted here"
trap 'stop KILL; umount "$disk"; rm -rf "$work"' EXIT
port=$(free_port)
url=http://127.0.0.1:$port
head -c 750000 /dev/urandom | base64 -w 0 >"$work/value" # 1 MB

check() { # NAME COMMAND...
	local name=$1
	shift
	if "$@" >"$work/out" 2>&1; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		say "FAILED $name: $(tail -n 2 "$work/out" | cut -c 1-300); log: $(tail -n 1 "$work/log" | cut -c 1-400)"
	fi
}
ctl() { "$FULL_INSIDE/etcdctl" --endpoints "127.0.0.1:$port" --command-timeout 20s "$@"; }
is_up() { curl -fs "$url/livez"; }
start() { # [FLAGS]
	"$kedge" serve --data-dir "$disk/data" --listen-client-urls "$url" --advertise-client-urls "$url" \
		--log-level warn "$@" 2>>"$work/log" &
	echo $! >"$work/pid"
	until_true 20 is_up
}
stop() { end_process "$work/pid" "$1"; }
count() { ctl get --prefix "$1" --count-only -w fields | sed -n 's/^"Count" : //p'; }
refused() { # COMMAND... : for want of room, and in no other way
	! "$@" 2>"$work/why" && grep -q 'database space exceeded' "$work/why"
}
fill() { # PREFIX: 1 MB at a time until there is no room; sets filled
	filled=0
	while ctl put "$1$filled" <"$work/value" >/dev/null 2>"$work/why"; do filled=$((filled + 1)); done
	grep -q 'database space exceeded' "$work/why"
}
make_room() { # PREFIX: as docs/alerts.md says
	ctl del --prefix "$1" && ctl compact --physical "$(ctl get x -w json | jq .header.revision)"
}
all_there() { [ "$(count "$1")" -eq "$2" ]; }

check "starts" start
for round in 1 2; do
	check "clients fill the disk ($round)" fill "k$round/"
	check "most of it was theirs ($round)" [ "$filled" -ge 30 ]
	check "the log says what to do ($round)" grep -q 'the disk is almost full.*delete keys and compact' "$work/log"
	stop KILL
	check "starts on a full disk ($round)" start
	check "has all that was acknowledged ($round)" all_there "k$round/" "$filled"
	# The start empties the WAL, which frees a few MB.
	check "refuses writes again at the reserve ($round)" fill "k$round/more/"
	check "had little room after the start ($round)" [ "$filled" -lt 15 ]
	check "refuses small writes too ($round)" refused ctl put x x
	check "deletes and compacts ($round)" make_room "k$round/"
	check "takes writes again by itself ($round)" until_true 60 ctl put x "$round"
done

# The database now consists of free pages, and the disk has less space than a WAL of the usual size needs.
stop TERM
check "starts with an empty WAL" start
fallocate --length $(($(df --output=avail --block-size=1 "$disk" | tail -n 1) - 5000000)) "$disk/others"
check "clients fill the free pages" fill k3/
check "the WAL left them usable: $filled MB" [ "$filled" -ge 30 ]
rm "$disk/others"
check "deletes and compacts them" make_room k3/
check "and takes writes again" until_true 60 ctl put x 3
check "gives the room back" ctl defrag

for i in 1 2 3; do ctl put "small/$i" "$i" >/dev/null; done
cat /dev/zero >"$disk/others" 2>/dev/null # the reserve, too
ctl put small/4 4 >/dev/null 2>&1 # may find room in what the log has already
kept=$(count small/)
check "others fill the disk: refuses writes" refused ctl put small/5 5
check "reads on" all_there small/ "$kept"
stop KILL
rm "$disk/others"
check "starts when they have gone" start
check "has all that was acknowledged" all_there small/ "$kept"
check "and takes writes again" ctl put small/6 6

# An idle server clears the alarm too.
alarms() { ctl alarm list | grep -c NOSPACE; }
has_no_alarm() { omits NOSPACE ctl alarm list; }
cat /dev/zero >"$disk/others" 2>/dev/null
check "a full disk refuses a large write" refused ctl put large <"$work/value"
check "and raises the alarm" [ "$(alarms)" = 1 ]
rm "$disk/others"
check "the alarm clears itself without any write" until_true 60 has_no_alarm

stop TERM

mkdir "$work/few"
mount -t tmpfs -o nr_inodes=1 none "$work/few"
check "starts without room for the control socket" start --control-socket "$work/few/kedge.sock"
check "and says so" grep -q 'kedge status.*No space left' "$work/log"
stop TERM
umount "$work/few"

mount -o remount,ro "$disk"
timeout 10 "$kedge" serve --data-dir "$disk/data" --listen-client-urls "$url" --advertise-client-urls "$url" 2>"$work/why"
check "a disk that is read-only ends the start" [ $? = 1 ]
check "and the mend is told" grep -q 'Read-only file system.*dmesg' "$work/why"
mount -o remount,rw "$disk"
check "starts when it is writable" start
check "with all of it" all_there small/ $((kept + 1))
stop TERM

# A hub without room: its site says what it waits for, and goes on when there is some.
rm -rf "${disk:?}/data"
sync=127.0.0.1:$(free_port)
site=127.0.0.1:$(free_port)
check "a hub starts" start --sync-listen "$sync"
"$kedge" site add berlin --data-dir "$disk/data" --address "$sync" 2>/dev/null >"$work/token"
check "a site joins" "$kedge" join - --data-dir "$work/site" <"$work/token"
"$kedge" serve --data-dir "$work/site" --listen-client-urls "http://$site" --advertise-client-urls "http://$site" \
	--log-level warn 2>>"$work/log" &
echo $! >"$work/site.pid"
site_says() { "$kedge" status --data-dir "$work/site" --output json | grep "$1" >/dev/null; }
check "and is even" until_true 60 site_says '"state": "even"'
cat /dev/zero >"$disk/filler" 2>/dev/null
for n in 1 2 3; do
	"$FULL_INSIDE/etcdctl" --endpoints "$site" put "/registry/configmaps/default/$n" <"$work/value" >/dev/null
done
check "it says that the hub has no room" until_true 60 site_says '"waits-for"'
rm "$disk/filler"
check "and is even when there is some" until_true 60 site_says '"state": "even"'
end_process "$work/site.pid" TERM
finish
