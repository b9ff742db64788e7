#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A hub and a site without Kubernetes: joining, keys both ways, a cut, pause, tokens, restarts, removal; what the
# verbs and metrics say of it. Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" pair
metric() { # NAME
	curl -fsS "$(endpoint_of "$work/hub")/metrics" | sed -n "s/^kedge_sync_$1{site=\"berlin\"} //p"
}
is_metric() { # NAME VALUE
	[ "$(metric "$1")" = "$2" ] || {
		echo "kedge_sync_$1 is $(metric "$1"), not $2"
		return 1
	}
}
site_object_says() { # STATE: in the twin and in the hub's own registry
	says "\"state\":\"$1\"" value "$work/hub" /sites/berlin/registry/kedge.dev/sites/berlin &&
		says "\"state\":\"$1\"" value "$work/hub" /registry/kedge.dev/sites/berlin
}
config_map() { # TEXT
	printf '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"y","namespace":"default","uid":"u"},"data":{"by":"%s"}}' "$1"
}
events() { # DIR PREFIX: on conflicts, as "message lease"
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$1")" get --prefix "$2/registry/events/" -w json |
		jq -r '.kvs[]? | "\(.value | @base64d | fromjson | .message) lease=\(.lease)"'
}
has_one_event() { # DIR PREFIX: its own and nobody else's, and it will expire
	[ "$(events "$@" | grep -cE '^Conflicting writes to.* kedge conflicts show configmaps/default/y.* lease=[0-9]{6,}')" -eq 1 ] || {
		events "$@"
		return 1
	}
}
key=/registry/configmaps/default
twin=/sites/berlin$key

check "a verb without a server says so, and what to do" says '`kedge serve` is running' \
	"$kedge" status --data-dir "$work/none"
hub_start --sync-events
check "a lone hub tells its role" says 'role:' "$kedge" status --data-dir "$work/hub/data"
# The first address of the hub leads nowhere: the second serves.
site_invite berlin "127.0.0.1:$(free_port)"
check "a torn token is told from a wrong one" says 'incomplete' "$kedge" join "$(cut -c1-80 <"$work/berlin.token")" --data-dir "$work/x"
site_start berlin --sync-events
check "the site links and both are even" soon is_even berlin
check_own "the cloud has a Site object that says so" soon site_object_says InSync
check "... which the site does not have" is_value "$work/berlin" /registry/kedge.dev/sites/berlin ""
check "a token is good for one site" says 'used' "$kedge" join "$(cat "$work/berlin.token")" --data-dir "$work/x"

put "$work/berlin" $key/a edge
check "a put at the site is at the hub, below its name" soon is_value "$work/hub" $twin/a edge
"$kedge" trace --data-dir "$work/hub/data" >"$work/trace" 2>&1 &
tracer=$!
told() { grep -qE "$1" "$work/trace"; }
traced() { # it begins some time after its process: a write is told once it looks on
	put "$work/berlin" $key/traced "$RANDOM" # A write of the same value would not be visible.
	told "hub:[0-9]+ $twin/traced merged, versions: berlin:[0-9]+$" && told 'berlin sent changes .* 1 key' &&
		told 'hub sent ack [0-9]+, group 0, to berlin'
}
check "a trace tells messages and rows while the hub runs" soon traced
kill "$tracer"
traces_again() { says 'hub sent' timeout 1 "$kedge" trace --data-dir "$work/hub/data"; }
(for _ in $(seq 20); do put "$work/berlin" $key/traced again; done) &
check "... until its client goes, and then another may look on" traces_again
wait $!
put "$work/hub" $twin/b cloud
check "a put at the hub is at the site" soon is_value "$work/berlin" $key/b cloud
put "$work/berlin" /registry/leases/kube-system/leader edge
put "$work/berlin" $key/c edge
soon is_value "$work/hub" $twin/c edge >/dev/null
check "what never travels stays" is_value "$work/hub" /sites/berlin/registry/leases/kube-system/leader ""
"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$work/hub")" del $twin/a >/dev/null
check "a delete at the hub deletes at the site" soon is_value "$work/berlin" $key/a ""

wire berlin cut >/dev/null
check "a cut is noticed and named" soon says 'not linked' "$kedge" status --data-dir "$work/hub/data" --output json
check "the site says why it has no link" soon says 'hub:' "$kedge" status --data-dir "$work/berlin/data"
check "... in the metrics, too" soon is_metric connected 0
check_own "... and in the Site object" soon site_object_says Away
put "$work/berlin" $key/y "$(config_map edge)"
put "$work/hub" $twin/y "$(config_map cloud)"
put "$work/berlin" $key/x edge
put "$work/hub" $twin/x cloud
put "$work/berlin" $key/d edge
kedge_kill "$work/hub"
hub_start
wire berlin up >/dev/null
check "after a cut and a kill -9 of the hub both are even" soon is_even berlin
check "a key that one side wrote is there" soon is_value "$work/hub" $twin/d edge
same_x() { [ -n "$(value "$work/hub" $twin/x)" ] && is_value "$work/berlin" $key/x "$(value "$work/hub" $twin/x)"; }
check "a key that both wrote is the same on both" soon same_x
check "an object that both wrote has an Event at the site" soon has_one_event "$work/berlin" ""
check_own "... and one of its own in the cloud" soon has_one_event "$work/hub" /sites/berlin
"$kedge" conflicts resolve configmaps/default/y --take hub --data-dir "$work/berlin/data" >/dev/null
check "... and listed as a conflict" soon says configmaps/default/x "$kedge" conflicts list --data-dir "$work/berlin/data"
check "... and counted" soon is_metric conflicts 1
check "it can be decided" "$kedge" conflicts resolve configmaps/default/x --take hub --data-dir "$work/berlin/data"
check "... for both sides" soon is_value "$work/hub" $twin/x cloud
check "... and is no conflict any more" soon is_metric conflicts 0

check "pause" "$kedge" pause --data-dir "$work/berlin/data"
check "a pause ends the link" soon says 'not linked' "$kedge" status --data-dir "$work/hub/data" --output json
put "$work/berlin" $key/e edge
token=$("$kedge" token --data-dir "$work/berlin/data")
kedge_stop "$work/berlin"
kedge_start "$work/berlin"
check "a pause outlives a restart" says 'paused' "$kedge" status --data-dir "$work/berlin/data"
check "waiting for a token that does not come ends in time" says 'timed out' \
	"$kedge" wait "$token" --timeout 1s --site berlin --data-dir "$work/hub/data"
"$kedge" resume --data-dir "$work/berlin/data" >/dev/null
check "waiting for a token ends when it has come" \
	"$kedge" wait "$token" --timeout 20s --site berlin --data-dir "$work/hub/data"
check "... and then the write is there" is_value "$work/hub" $twin/e edge
check "what is no token is refused" says 'kedge position' "$kedge" wait nonsense --site berlin --data-dir "$work/hub/data"

other=/registry/configmaps/other
put "$work/berlin" $other/a edge
soon is_value "$work/hub" /sites/berlin$other/a edge >/dev/null
check "the hub is to have some namespaces only" "$kedge" site set berlin --namespaces 'def*' --data-dir "$work/hub/data"
check "... what is in others goes there" soon is_value "$work/hub" /sites/berlin$other/a ""
put "$work/berlin" $other/b edge
put "$work/berlin" $key/g edge
check "... what is in these comes as before" soon is_value "$work/hub" $twin/g edge
check "... and nothing is deleted at the site" is_value "$work/berlin" $other/a edge
check "... nor comes what is written there later" is_value "$work/hub" /sites/berlin$other/b ""
check "... and the site says so" says 'kedge site set' \
	"$kedge" wait configmaps/other/b --timeout 1s --data-dir "$work/berlin/data"
check "the hub is to have all again" "$kedge" site set berlin --namespaces '*' --data-dir "$work/hub/data"
check "... and gets it" soon is_value "$work/hub" /sites/berlin$other/b edge
check "... all of it" soon is_value "$work/hub" /sites/berlin$other/a edge

# set_back DIR POLICY: to its snapshot, in a new folder; who it is and whom it trusts stays.
set_back() {
	kedge_stop "$1"
	mv "$1/data" "$1/data.$2"
	"$kedge" snapshot restore "$1/snapshot" --data-dir "$1/data" --policy "$2"
	cp -a "$1/data.$2/sync" "$1/data/"
}
both_say() { is_value "$work/berlin" "$key/$1" "$2" && is_value "$work/hub" "$twin/$1" "$2"; }
sides=(berlin)
[ "${HUB:-}" = etcd ] || sides+=(hub) # restore.sh sets the etcd back
for side in "${sides[@]}"; do
	put "$work/berlin" $key/backup "before, $side"
	soon both_say backup "before, $side" >/dev/null
	"$kedge" snapshot save "$work/$side/snapshot" --data-dir "$work/$side/data" >/dev/null
	put "$work/berlin" $key/backup "after, $side"
	put "$work/hub" $twin/since "$side"
	soon both_say since "$side" >/dev/null
	check "$side is set back to heal" set_back "$work/$side" heal
	kedge_start "$work/$side"
	check "... and what came after the snapshot comes back" soon both_say backup "after, $side"
	check "... all of it" soon both_say since "$side"
	check "$side is set back to roll back" set_back "$work/$side" rollback
	kedge_start "$work/$side"
	check "... and what came after the snapshot is undone on both sides" soon both_say backup "before, $side"
	check "... all of it" soon both_say since ""
	put "$work/hub" $twin/since "again, $side"
	check "... and from then on all is as ever" soon both_say since "again, $side"
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$work/hub")" del $twin/since >/dev/null
	soon both_say since "" >/dev/null
done

# An apiserver with --etcd-prefix k0s begins while the site is linked, and has what the cloud wrote before.
site_invite oslo
mkdir -p "$work/oslo"
kedge_start "$work/oslo"
check "a folder joins while its server runs" "$kedge" join "$(cat "$work/oslo.token")" --data-dir "$work/oslo/data"
check "... whose status says that it begins with the next start" says 'as the site oslo' \
	"$kedge" status --data-dir "$work/oslo/data"
kedge_stop "$work/oslo"
site_start oslo
put "$work/hub" /sites/oslo$key/early cloud
soon is_value "$work/oslo" $key/early cloud >/dev/null
put "$work/oslo" /k0s/ranges/serviceips bitmap
put "$work/oslo" /k0s/configmaps/default/a edge
check "objects below another prefix are at the hub by the usual names" soon is_value "$work/hub" /sites/oslo$key/a edge
check "... and the hub's come to where the apiserver looks" soon is_value "$work/oslo" /k0s/configmaps/default/early cloud
check "... and the status names the prefix" says '/k0s' "$kedge" status --data-dir "$work/oslo/data"
put "$work/hub" /sites/oslo$key/a cloud
check "... and changes come back" soon is_value "$work/oslo" /k0s/configmaps/default/a cloud
wire oslo cut >/dev/null
put "$work/oslo" /k0s/configmaps/default/y "$(config_map edge)"
put "$work/hub" /sites/oslo$key/y "$(config_map cloud)"
wire oslo up >/dev/null
check "who names no site at the hub is told of all" soon says 'oslo, hub' \
	"$kedge" conflicts list --data-dir "$work/hub/data"
check "... and a key is found where it is in conflict, by the name that the store has" says 'oslo' \
	"$kedge" conflicts show /k0s/configmaps/default/y --data-dir "$work/oslo/data"

check "a site is removed" "$kedge" site remove berlin --data-dir "$work/hub/data"
check "its link ends, and with it the hub's engine for it" soon is_metric connected ""
check_own "the Site object says so" soon site_object_says Removed
check "the site is told why" soon says 'removed' "$kedge" status --data-dir "$work/berlin/data"
put "$work/berlin" $key/f edge
check "it works on" is_value "$work/berlin" $key/f edge

checks_end
