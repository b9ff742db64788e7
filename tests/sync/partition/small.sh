#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A site whose disk is smaller than what its hub has for it: it takes in what fits, stays up, can still delete, and
# goes on when there is room. The disk is in memory, in a mount namespace of its own; exit 77 where there is none.
# Ends with "N passed, N failed".
set -uo pipefail
if [ -z "${SMALL_INSIDE:-}" ]; then
	unshare -m true 2>/dev/null || {
		echo "skipped: no file system can be mounted here"
		exit 77
	}
	SMALL_INSIDE=1 exec unshare -m "$0" "$@"
fi
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" small
trap 'sites_stop; umount "$work/berlin" "$work/rome"; rm -rf "$work"' EXIT

ctl() { # DIR ARGUMENTS...
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$1")" --command-timeout 20s "${@:2}"
}
count() { ctl "$1" get --prefix "$2" --count-only -w fields | sed -n 's/^"Count" : //p'; }
stands_still() { # its number of keys, for three seconds
	local before
	before=$(count "$work/berlin" $key/)
	sleep 3
	[ "$before" -gt 20 ] && [ "$(count "$work/berlin" $key/)" -eq "$before" ]
}
has_room() { [ "$(df --output=avail -k "$work/berlin" | tail -n 1)" -ge 1024 ]; }
revision() { ctl "$1" get x -w json | jq .header.revision; }
key=/registry/configmaps/default
twin=/sites/berlin$key

hub_start
site_invite berlin
mkdir -p "$work/berlin"
mount -t tmpfs -o size=64m none "$work/berlin"
site_start berlin
head -c 600000 /dev/urandom | base64 -w 0 >"$work/value"
for i in $(seq 100 179); do ctl "$work/hub" put $twin/$i <"$work/value" >/dev/null; done
check "the site takes in what fits" soon stands_still
check "it is not all" [ "$(count "$work/berlin" $key/)" -lt 80 ]
check "some of the disk is left" has_room
check "status says what is wrong" says NOSPACE "$kedge" status --data-dir "$work/berlin/data"
check "the site can delete half of them" ctl "$work/berlin" del $key/100 $key/140
check "and compact" ctl "$work/berlin" compact --physical "$(revision "$work/berlin")"
check "then it takes in the rest" soon is_even berlin
check "the site has the 40 that are left" [ "$(count "$work/berlin" $key/)" -eq 40 ]
check "and so has the hub" [ "$(count "$work/hub" $twin/)" -eq 40 ]

# A full resync takes nothing until all of it fits, and leaves the site's clients their room.
site_invite rome
for i in $(seq 100 139); do ctl "$work/hub" put /sites/rome$key/$i <"$work/value" >/dev/null; done
mkdir -p "$work/rome"
mount -t tmpfs -o size=48m none "$work/rome"
site_start rome
check "a resync that does not fit is reported" soon grep -q "not enough disk space" "$work/rome/kedge.0.log"
check "nothing of it is shown" [ "$(count "$work/rome" $key/)" -eq 0 ]
check "the site still accepts writes" ctl "$work/rome" put $key/own value
mount -o remount,size=160m "$work/rome"
check "the resync continues when there is room" soon is_even rome
check "the site has everything" [ "$(count "$work/rome" $key/)" -eq 41 ]
checks_end
