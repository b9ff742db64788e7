#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A hub that is two boxes: its sites go to the one that leads, and what was decided at either counts at both. Without
# Kubernetes. Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sync/partition/checks.sh" paired_hub

needs_own_database "hubs over one do not have to be a pair"
key=/registry/configmaps/default

is_role() { # BOX ROLE
	"$kedge" pair status --data-dir "$work/$1/data" --output json 2>/dev/null | jq -en --arg role "$2" 'input | .role == $role'
}
is_pair() { is_role "$1" leads && is_role "$2" follows; }
switch_to() { # BOX
	is_role "$1" leads || {
		"$kedge" pair switch --data-dir "$work/$1/data"
		until_true 20 is_role "$1" leads
	}
}
is_linked() { status_of "$work/$1" | jq -en 'input | .hub == "linked" and .peers[0].state == "even"'; }
invite() { # BOX NAME
	"$kedge" site add "$2" --data-dir "$work/$1/data" --address "$one" --address "$two" --output json | jq -ern 'input | .token' >"$work/$2.token"
}
incarnations() { cat "$work"/*/kedge.*.log | grep -c incarnation; }

mkdir -p "$work/a" "$work/b"
one=127.0.0.1:$(free_port) two=127.0.0.1:$(free_port)
"$kedge" pair create --data-dir "$work/a/data" --address "127.0.0.1:$(free_port)" --output json | jq -r .token >"$work/token"
"$kedge" pair join - --data-dir "$work/b/data" <"$work/token" >"$work/join.log" || exit 1
kedge_start "$work/a" --sync-listen "$one"
kedge_start "$work/b" --sync-listen "$two"
check "two boxes are a pair" soon is_pair a b
check "the one that leads invites a site" invite a rome
site_start rome
check "which links to it" soon is_linked rome
put "$work/rome" $key/rome 1
check "the hub has what the site wrote, at both boxes" soon is_value "$work/b" /sites/rome$key/rome 1
check "the other box does not, and says why" says 'is the follower' "$kedge" site add oslo --data-dir "$work/b/data"
check "so that one invites another" invite a oslo
site_start oslo
check "which links, too" soon is_linked oslo
before=$(incarnations)

check "the other box leads" soon switch_to b
check "the sites go there" soon is_linked rome
check "... all of them" soon is_linked oslo
put "$work/rome" $key/rome 2
check "... with what they write" soon is_value "$work/a" /sites/rome$key/rome 2
put "$work/a" /sites/oslo$key/hub 3
check "... and get what is written at the hub" soon is_value "$work/oslo" $key/hub 3
check "who follows is a pair's box again" soon is_pair b a

"$kedge" site remove oslo --data-dir "$work/b/data" >"$work/remove.log"
sleep 1.5
kedge_kill "$work/b"
check "that box dies: the first is the hub" soon is_linked rome
put "$work/a" /sites/rome$key/hub 4
check "... and serves its site" soon is_value "$work/rome" $key/hub 4
check "... but not the one that was removed" soon says removed "$kedge" status --data-dir "$work/oslo/data"
kedge_start "$work/b"
check "the dead box comes back" soon is_pair a b
check "nobody took another identity" [ "$(incarnations)" = "$before" ]

checks_end
