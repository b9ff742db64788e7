#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A site that is two boxes, with its hub as their witness: switched and killed, and one site for the hub all the time.
# Without Kubernetes. Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sync/partition/checks.sh" paired

key=/registry/configmaps/default
twin=/sites/oslo$key

role() { "$kedge" pair status --data-dir "$work/$1/data" --output json 2>/dev/null | jq -r .role; }
is_role() { # BOX ROLE
	[ "$(role "$1")" = "$2" ] || {
		"$kedge" pair status --data-dir "$work/$1/data"
		return 1
	}
}
is_pair() { is_role "$1" leads && is_role "$2" follows; }
is_linked() { status_of "$work/$1" | jq -en 'input | .hub == "linked" and .peers[0].state == "even"'; }
hub_says() { # JQ: of the site
	status_of "$work/hub" | jq -en "input | any(.sites[]; .site == \"oslo\" and $1)"
}
switch_to() { # BOX
	is_role "$1" leads || { "$kedge" pair switch --data-dir "$work/$1/data" && until_true 20 is_role "$1" leads; }
}
again() { # BOX
	kedge_stop "$work/$1"
	kedge_start "$work/$1"
}

# --- a site becomes two boxes -------------------------------------------------------------------

hub_start
site_invite oslo
mkdir -p "$work/a" "$work/b"
"$kedge" join "$(cat "$work/oslo.token")" --data-dir "$work/a/data" >"$work/join.log" || exit 1
kedge_start "$work/a"
check "one box is a site" soon is_linked a
put "$work/a" $key/first 0
"$kedge" pair create --data-dir "$work/a/data" --address "127.0.0.1:$(free_port)" --witness hub --output json |
	jq -r .token >"$work/token"
again a
"$kedge" pair join - --data-dir "$work/b/data" <"$work/token" >>"$work/join.log" || exit 1
kedge_start "$work/b"
check "with another one it is a pair" soon is_pair a b
check "... which is the site" soon is_linked a
witness_knows() { "$kedge" pair status --data-dir "$work/$1/data" --output json | jq -en 'input | ."witness-state" == "available"'; }
check "... whose hub is its witness" soon witness_knows b
put "$work/b" $key/b 1
check "what is written at one is at the hub" soon is_value "$work/hub" $twin/b 1
put "$work/a" $key/a 2
check "so is what is written at the other" soon is_value "$work/hub" $twin/a 2
put "$work/hub" $twin/hub 3
check "what the hub writes is at both" soon is_value "$work/a" $key/hub 3
check "... at each" soon is_value "$work/b" $key/hub 3

# --- the lead moves -----------------------------------------------------------------------------

incarnations() { cat "$work"/[ab]/kedge.*.log | grep -c incarnation; }
before=$(incarnations)
for round in 1 2; do
	check "round $round: the second box leads" soon switch_to b
	put "$work/b" $key/b "b$round"
	check "... the hub hears of it" soon is_value "$work/hub" $twin/b "b$round"
	check "... the first box leads" soon switch_to a
	put "$work/a" $key/a "a$round"
	check "... the hub hears of it" soon is_value "$work/hub" $twin/a "a$round"
done
check "it is one site for the hub, linked once" soon hub_says '.state == "even" and (has("kept-out") | not)'
check "... which has kept its identity" [ "$(incarnations)" = "$before" ]

# --- a box dies ---------------------------------------------------------------------------------

soon switch_to a >/dev/null
soon is_pair a b >/dev/null
put "$work/b" $key/last 1
kedge_kill "$work/a" # the second box needs the witness's yes
check "the box that leads dies: the other is the site" soon is_linked b
check "... with what was written last" soon is_value "$work/hub" $twin/last 1
put "$work/b" $key/alone 1
put "$work/hub" $twin/down 1
check "... and writes on" soon is_value "$work/hub" $twin/alone 1
kedge_start "$work/a"
check "... until the first is back" soon is_pair b a
check "... with all that came" soon is_value "$work/a" $key/down 1
check "... and leads again" soon switch_to a
check "the hub kept out nobody" soon hub_says '.state == "even" and (has("kept-out") | not)'
check "the site has kept its identity" [ "$(incarnations)" = "$before" ]

# --- a hub that keeps nothing -------------------------------------------------------------------

if [ "${HUB:-}" = etcd ]; then
	soon is_pair a b >/dev/null
	kedge_kill "$work/hub"
	kedge_kill "$work/a"
	rm -rf "$work/hub/data/witness"
	hub_start
	check "a hub that lost its folder knows whose turn it is" soon is_role b "leads alone"
fi

checks_end
