#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The drill of docs/how-to/backup-and-restore.md: a site and then its hub are lost and restored from a snapshot; without
# Kubernetes. Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" restore

header() { # DIR FIELD: of an answer, as clients see it
	"$ETCD_BIN/etcdctl" --endpoints "$(endpoint_of "$1")" get x -w json | jq -r ".header.$2"
}
snapshot() { # DIR
	"$kedge" snapshot save "$1/snapshots" --keep 2 --data-dir "$1/data"
}
lose_and_restore() { # DIR: its folder is gone but for who it is
	kedge_stop "$1"
	mv "$1/data" "$1/lost"
	"$kedge" snapshot restore "$(ls -d "$1"/snapshots/*.db | tail -n 1)" --data-dir "$1/data" &&
		cp -a "$1/lost/sync" "$1/data/"
}
# A hub over an etcd goes on while that is set back: all it knows is there.
save_hub() {
	if [ "${HUB:-}" != etcd ]; then snapshot "$work/hub"; else
		kedge_stop "$work/etcd"
		cp -a "$work/etcd/data" "$work/etcd/saved"
		twins_etcd_start
	fi
}
restore_hub() {
	if [ "${HUB:-}" != etcd ]; then lose_and_restore "$work/hub" && hub_start; else
		kedge_kill "$work/etcd"
		rm -r "$work/etcd/data"
		mv "$work/etcd/saved" "$work/etcd/data"
		twins_etcd_start
	fi
}
key=/registry/configmaps/default
twin=/sites/berlin$key

hub_start
site_invite berlin
site_start berlin
put "$work/berlin" $key/a before
check "the hub has what the site wrote" soon is_value "$work/hub" $twin/a before
check "a snapshot of the site" snapshot "$work/berlin"
put "$work/berlin" $key/b after
check "the hub has what came after it" soon is_value "$work/hub" $twin/b after
revision=$(header "$work/berlin" revision) cluster=$(header "$work/berlin" cluster_id)

check "the site is restored" lose_and_restore "$work/berlin"
kedge_start "$work/berlin"
check "its clients see a higher revision" [ "$(header "$work/berlin" revision)" -gt "$revision" ]
check "and another cluster" prints_other "$cluster" header "$work/berlin" cluster_id
check "it has what the snapshot had" is_value "$work/berlin" $key/a before
check "and takes from the hub what it had not" soon is_value "$work/berlin" $key/b after
put "$work/berlin" $key/c again
check "what it writes goes to the hub as before" soon is_value "$work/hub" $twin/c again
check "both are even" soon is_even berlin

check "a snapshot of the hub" save_hub
put "$work/berlin" $key/d late
check "the hub has what came after it, too" soon is_value "$work/hub" $twin/d late
check "the hub is restored" restore_hub
check "it takes from the site what the snapshot had not" soon is_value "$work/hub" $twin/d late
put "$work/hub" $twin/e cloud
check "the site hears of it as before" soon is_value "$work/berlin" $key/e cloud
check "both are even again" soon is_even berlin

# The hub hears of nothing until the etcd is further than it was; and no commit of its own fails, for keys that do not
# travel need none.
if [ "${HUB:-}" = etcd ]; then
	write_leases() { for n in {1..10}; do put "$work/hub" /sites/berlin/registry/leases/default/a "$n $RANDOM"; done; }
	save_hub
	write_leases
	kill -STOP "$(cat "$work/hub/kedge.pid")"
	restore_hub
	put "$work/hub" $twin/f unheard
	write_leases
	write_leases
	kill -CONT "$(cat "$work/hub/kedge.pid")"
	check "an etcd that was set back unseen, and written on, is read anew" soon is_value "$work/berlin" $key/f unheard
fi

checks_end
