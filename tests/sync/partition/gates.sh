#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A site that lets in nothing after a cut without being asked, and what a person does about it; without Kubernetes.
# Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" gates

delete() { # DIR KEY
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$1")" del "$2" >/dev/null
}
pending() { # ARGUMENTS: at the site
	"$kedge" pending "$@" --data-dir "$work/berlin/data"
}
is_pending() { # COUNT
	[ "$(pending list --output json | jq '.pending | length')" = "$1" ] || {
		pending list
		return 1
	}
}
key=/registry/configmaps/shop
twin=/sites/berlin$key

cat >"$work/rules.yaml" <<'END'
gates:
  on-reconnect: hold
  secrets: hold
  others-may-not-write:
    - namespaces: [kube-system]
  breaker: {deletes: 3, percent: 10}
END
check "the gates are right" "$kedge" rules check "$work/rules.yaml"
cat >"$work/review.yaml" <<'END'
gates:
  on-reconnect: hold-if
  hold-if: {changes-to: [{namespaces: [reviewed]}]}
END
cat >"$work/hub.yaml" <<'END'
gates:
  sites:
    - site: rome
      on-reconnect: hold-if
      hold-if: {changes-to: [{namespaces: [reviewed]}]}
END
hub_start --sync-rules "$work/hub.yaml"
put "$work/hub" $twin/early cloud
site_invite berlin
site_start berlin --sync-rules "$work/rules.yaml"
check "the first link brings all" soon is_value "$work/berlin" $key/early cloud
for i in 1 2 3 4 5 6; do put "$work/hub" "$twin/many$i" cloud; done
put "$work/hub" $twin/gone cloud
check "while linked all comes in" soon is_value "$work/berlin" $key/gone cloud

wire berlin cut >/dev/null
soon says 'not linked' "$kedge" status --data-dir "$work/hub/data" --output json >/dev/null
put "$work/hub" $twin/early changed
put "$work/hub" $twin/new cloud
delete "$work/hub" $twin/gone
wire berlin up >/dev/null
check "after a cut the link is even" soon is_even berlin
check "... and what was written meanwhile waits" soon is_pending 3
check "clients see what they saw" is_value "$work/berlin" $key/early cloud
check "... also what was deleted" is_value "$work/berlin" $key/gone cloud
check "... and who wrote it is told so" soon says 'held there' \
	"$kedge" wait configmaps/shop/new --timeout 2s --site berlin --data-dir "$work/hub/data" --output json
put "$work/hub" $twin/since cloud
check "what is written since comes in" soon is_value "$work/berlin" $key/since cloud
put "$work/berlin" $key/gone edge
soon is_even berlin >/dev/null
check "a write here does not bring back what was deleted there" is_value "$work/hub" $twin/gone ""

wire berlin cut >/dev/null
check "what would change is told without a link" says changed pending diff configmaps/shop/early
put "$work/berlin" $key/mine edge
check "... also what would change there" says configmaps/shop/mine "$kedge" diff --peer --data-dir "$work/berlin/data"
check "a write that cannot go is followed in vain" says 'not delivered' \
	"$kedge" wait configmaps/shop/mine --timeout 1s --data-dir "$work/berlin/data"
check "one is approved" says 'approved: 1' pending approve configmaps/shop/early
audited() { # SITE FIELDS...: a line of its audit trail has them all
	local filter='select(.msg == "audit")' field
	for field in "${@:2}"; do filter+=" | select($field)"; done
	jq -c "$filter" "$work/$1"/kedge.0.log | grep . >/dev/null
}
check "... and the site knows by whom" soon audited berlin '.verb == "pending approve"' \
	'.object == "configmaps/shop/early"' ".user | startswith(\"uid $(id -u)\")" '.result == "done"'
check "the hub knows who joined, and from where" soon audited hub '.verb == "join"' '.object == "berlin"' \
	'.source | startswith("127.0.0.1:")'
check "... and who invited him" soon audited hub '.verb == "site add"' '.object == "berlin"' '.user | startswith("uid ")'
check "... and shown" is_value "$work/berlin" $key/early changed
kedge_kill "$work/berlin"
kedge_start "$work/berlin"
check "the rest outlives a kill" is_pending 2
check "one is rejected" says 'rejected: 1' pending reject configmaps/shop/gone
check "all others are approved at once" says 'approved: 1' pending approve --all
wire berlin up >/dev/null
check "... and seen to arrive when it can" says 'visible' \
	"$kedge" wait configmaps/shop/mine --timeout 20s --data-dir "$work/berlin/data"
check "what was rejected holds for both sides" soon is_value "$work/hub" $twin/gone edge

soon is_even berlin >/dev/null
for i in 1 2 3 4 5 6; do delete "$work/hub" "$twin/many$i"; done
check "too many deletes wait" soon is_pending 3
check "... and are let through by kind" says 'approved: 3' pending approve --all --kind configmaps
put "$work/hub" /sites/berlin/registry/secrets/shop/password cloud
check "Secrets wait" soon is_pending 1
put "$work/hub" /sites/berlin/registry/configmaps/kube-system/a cloud
check "what others may not write waits" soon is_pending 2
put "$work/berlin" /registry/configmaps/kube-system/a edge
check "... until somebody writes it here" soon is_pending 1
check "... which wins" soon is_value "$work/hub" /sites/berlin/registry/configmaps/kube-system/a edge

site_invite oslo
site_start oslo
soon is_even oslo >/dev/null
check "nothing is held back where there was no pause" says 'kedge pause' \
	"$kedge" resume --hold --data-dir "$work/oslo/data"
"$kedge" pause --data-dir "$work/oslo/data" >/dev/null
put "$work/hub" /sites/oslo$key/new cloud
check "a pause may end with a look at what comes in" "$kedge" resume --hold --data-dir "$work/oslo/data"
check "... which waits" soon says 'written before' "$kedge" diff --peer --data-dir "$work/oslo/data"
check "... until it is approved" says 'approved: 1' "$kedge" pending approve --all --data-dir "$work/oslo/data"

# In one namespace nobody has the say until a person has looked, at either side.
config_map() { # KEY TEXT
	printf '{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"%s","namespace":"%s","uid":"%s"},"data":{"by":"%s"}}' \
		"${1#*/}" "${1%/*}" "${1#*/}" "$2"
}
write() { # DIR PREFIX KEY TEXT
	put "$1" "$2/registry/configmaps/$3" "$(config_map "$3" "$4")"
}
rome_says() { is_value "$work/rome" "/registry/configmaps/$1" "$(config_map "$1" "$2")"; }
twin_says() { is_value "$work/hub" "/sites/rome/registry/configmaps/$1" "$(config_map "$1" "$2")"; }
is_away() { # SITE: both sides know it
	status_of "$work/hub" | jq -en --arg name "$1" 'input | any(.sites[]; .site == $name and .state == "not linked")' &&
		status_of "$work/$1" | jq -en 'input | all(.peers[]; .state == "not linked")'
}
both_say() { rome_says "$@" && twin_says "$@"; }
site_invite rome
site_start rome --sync-rules "$work/review.yaml"
write "$work/rome" "" reviewed/edges before
write "$work/hub" /sites/rome reviewed/clouds before
write "$work/hub" /sites/rome free/clouds before
soon both_say reviewed/edges before
soon both_say reviewed/clouds before
soon both_say free/clouds before
wire rome cut >/dev/null
until_true 60 is_away rome
for one in reviewed/edges reviewed/clouds free/clouds; do
	write "$work/rome" "" $one edge
	write "$work/hub" /sites/rome $one cloud
done
wire rome up >/dev/null
check "where both sides wrote a rule decides" soon both_say free/clouds cloud
soon is_even rome
check "... but for a namespace that is reviewed: the site sees its own" rome_says reviewed/clouds edge
check "... and so does the cloud" twin_says reviewed/edges cloud
check "... and both are told what waits" says 'matches changes-to' "$kedge" pending list --data-dir "$work/rome/data"
check "... each at its side" says reviewed/edges "$kedge" pending list --site rome --data-dir "$work/hub/data"
check "the site takes the cloud's" says 'approved: 1' \
	"$kedge" pending approve configmaps/reviewed/clouds --data-dir "$work/rome/data"
check "... which both have then" soon both_say reviewed/clouds cloud
check "the cloud keeps its own" says 'rejected: 1' \
	"$kedge" pending reject configmaps/reviewed/edges --site rome --data-dir "$work/hub/data"
check "... which both have then, though the site created it" soon both_say reviewed/edges cloud

checks_end
