#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The two boxes of a site write apart, since a person let one go on while the other was not off: both tell the hub, and
# when they meet again nothing is missing. Without Kubernetes. Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sync/partition/checks.sh" apart

key=/registry/configmaps/default
twin=/sites/oslo$key

is_role() { # BOX ROLE
	"$kedge" pair status --data-dir "$work/$1/data" --output json 2>/dev/null | jq -en --arg role "$2" 'input | .role == $role'
}
is_pair() { is_role "$1" leads && is_role "$2" follows; }
is_linked() { status_of "$work/$1" | jq -en 'input | .hub == "linked" and .peers[0].state == "even"'; }
go_on() { "$kedge" pair go-on --data-dir "$work/b/data"; }

hub_start
site_invite oslo
mkdir -p "$work/a" "$work/b"
"$kedge" join "$(cat "$work/oslo.token")" --data-dir "$work/a/data" >"$work/join.log" || exit 1
"$kedge" pair create --data-dir "$work/a/data" --address "127.0.0.1:$(free_port)" --output json | jq -r .token >"$work/token"
"$kedge" pair join - --data-dir "$work/b/data" <"$work/token" >>"$work/join.log" || exit 1
kedge_start "$work/a"
kedge_start "$work/b"
check "two boxes are a pair" soon is_pair a b
put "$work/a" $key/both 1
check "... and a site" soon is_value "$work/hub" $twin/both 1

kedge_kill "$work/a"
check "the second box waits, without a witness" soon is_role b waits
check "a person lets it go on" soon go_on
put "$work/b" $key/both 2
put "$work/b" $key/second 2
check "the hub has what it writes" soon is_value "$work/hub" $twin/second 2
check "... in place of what was there" soon is_value "$work/hub" $twin/both 2

kedge_stop "$work/b"
kedge_start "$work/a"
check "the first box leads, too" soon is_role a "leads alone"
put "$work/a" $key/first 3
check "the hub has what it writes" soon is_value "$work/hub" $twin/first 3
check "... and brings what the second wrote" soon is_value "$work/a" $key/second 2

kedge_start "$work/b"
check "they meet" soon is_pair a b
for written in "first 3" "second 2" "both 2"; do
	check "the second box has: $written" soon is_value "$work/b" "$key/${written% *}" "${written#* }"
done
put "$work/b" $key/after 4
check "and they are one site again" soon is_value "$work/hub" $twin/after 4

checks_end
