#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Which box is a site: two from one disk image, at once and in turns; one that is set back; one that takes the place
# of another. And a hub that moves, is set up anew, or gets another CA. Without Kubernetes. Ends with "N passed, N failed".
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" boxes

key=/registry/configmaps/default
twin=/sites/rome$key
other="another machine has been connected as site rome"

has_other() { # DIR: it says that it is kept out
	status_of "$work/$1" | jq -en --arg text "$other" 'input | .hub | contains($text)'
}
is_linked() { # DIR
	status_of "$work/$1" | jq -en 'input | .hub == "linked" and .peers[0].state == "even"'
}
copy_of() { # DIR COPY: its disk
	mkdir "$work/$2" && cp -a "$work/$1/data" "$work/$2/data"
}
again() { # DIR
	kedge_stop "$work/$1"
	kedge_start "$work/$1"
}
join_anew() { # DIR TOKEN
	kedge_stop "$work/$1"
	"$kedge" join "$2" --replace --data-dir "$work/$1/data" && kedge_start "$work/$1"
}
token_of() { # VERB NAME FLAGS...
	"$kedge" site "$@" --data-dir "$work/hub/data" --output json | jq -r .token
}
is_not_at() { # DIR KEY
	prints_nothing value "$work/$1" "$2"
}

# --- two boxes at once --------------------------------------------------------------------------

hub_start
site_invite rome
site_start rome
put "$work/rome" $key/first before
check "the hub has what the site wrote" soon is_value "$work/hub" $twin/first before
kedge_stop "$work/rome"
copy_of rome copy
kedge_start "$work/rome"
check "the site is back" soon is_linked rome
kedge_start "$work/copy"
check "a copy of its disk says that another box is the site" soon has_other copy
check "so does its doctor" says "$other" "$kedge" doctor --data-dir "$work/copy/data"
check "so does the hub" says '"kept-out"' "$kedge" status --data-dir "$work/hub/data" --output json
check "... and its metrics" soon says 'kedge_sync_copy_kept_out{site="rome"} 1' curl -fsS "$(endpoint_of "$work/hub")/metrics"
put "$work/rome" $key/rome 1
put "$work/copy" $key/copy 2
check "the site goes on" soon is_value "$work/hub" $twin/rome 1
check "what the copy writes stays there" is_value "$work/copy" $key/copy 2
check "and can be looked at" says configmaps/default/copy "$kedge" diff --peer hub --data-dir "$work/copy/data"
kedge_stop "$work/rome"
again copy
check "it stays out when the site is away" soon has_other copy
kedge_start "$work/rome"
check "and the site comes back" soon is_linked rome
check "the two were not mixed" is_not_at rome $key/copy
check "the hub has the site alone" is_not_at hub $twin/copy

# --- both ways out ------------------------------------------------------------------------------

check "the copy becomes a site of its own" join_anew copy "$(token_of add oslo)"
check "with all that it has" soon is_value "$work/hub" /sites/oslo$key/copy 2
check "what both had before, too" soon is_value "$work/hub" /sites/oslo$key/first before
check "or it takes the place of the other" join_anew copy "$(token_of replace rome)"
check "and brings what it has" soon is_value "$work/hub" $twin/copy 2
check "it gets what the hub had of the site" soon is_value "$work/copy" $key/rome 1
check "who was replaced is told so" soon says "another machine now has that name" "$kedge" status --data-dir "$work/rome/data"
put "$work/rome" $key/late 3
check "what it writes now can be looked at" says configmaps/default/late "$kedge" diff --peer hub --data-dir "$work/rome/data"
kedge_stop "$work/copy"
kedge_stop "$work/rome"

# --- a new box for a dead one -------------------------------------------------------------------

begun=$(now_ms)
check "a new box joins in the place of a dead one" "$kedge" join "$(token_of replace rome)" --data-dir "$work/new/data"
kedge_start "$work/new"
check "it comes up with the site's objects" soon is_value "$work/new" $key/copy 2
echo "      after $(($(now_ms) - begun)) ms"
put "$work/new" $key/new 4
check "and is the site" soon is_value "$work/hub" $twin/new 4

# --- in turns -----------------------------------------------------------------------------------

kedge_stop "$work/new"
copy_of new turn
kedge_start "$work/turn"
check "a copy that starts while the site is away cannot be told from it" soon is_linked turn
kedge_stop "$work/turn"
kedge_start "$work/new"
check "nor the site when it comes back: it may have been set back" soon is_linked new
kedge_stop "$work/new"
kedge_start "$work/turn"
check "but the copy, when it comes back" soon has_other turn
kedge_stop "$work/turn"
kedge_start "$work/new"
check "the site goes on" soon is_linked new
put "$work/new" $key/turns 5
check "as before" soon is_value "$work/hub" $twin/turns 5

# --- a copy while the site is cut off -----------------------------------------------------------

wire rome cut >/dev/null
check "the site is cut off" soon says 'not linked' "$kedge" status --data-dir "$work/hub/data" --output json
copy_of new live # of a disk in use
sed -i "s/^hub: .*/hub: 127.0.0.1:$(cat "$work/hub/sync.port")/" "$work/live/data/sync/site.pem"
kedge_start "$work/live"
check "a copy of its disk takes its place meanwhile" soon is_linked live
put "$work/new" $key/alone 6
wire rome up >/dev/null
check "the site is told when it is back" soon has_other new
check "what it wrote meanwhile is there" is_value "$work/new" $key/alone 6
check "and was not mixed with the copy's" is_not_at live $key/alone

# --- a hub that moves ---------------------------------------------------------------------------

kedge_stop "$work/hub"
rm "$work/hub/serve.env" "$work/hub/sync.port"
hub_start
check "a site is told where its hub is now" "$kedge" join --hub "127.0.0.1:$(cat "$work/hub/sync.port")" --data-dir "$work/live/data"
again live
check "and is linked to it" soon is_linked live

# --- a hub that was set up anew -----------------------------------------------------------------

check "a site finds its hub well" says "is reachable" "$kedge" doctor --data-dir "$work/live/data"
hub_lose
hub_start
check "where it is another hub than before, the doctor says what to do" \
	says "kedge join --replace" "$kedge" doctor --data-dir "$work/live/data"
check "so does the site" soon says "kedge join --replace" "$kedge" status --data-dir "$work/live/data"
check "and the site comes back, with all that it has" join_anew live "$(token_of add rome --address "127.0.0.1:$(cat "$work/hub/sync.port")")"
check "which the hub gets" soon is_value "$work/hub" $twin/first before

# --- another CA ---------------------------------------------------------------------------------

issuer_of() { # FILE: who signed the certificate in it
	openssl x509 -in "$1" -noout -issuer
}
is_by_another() { # DIR FILE ISSUER
	prints_other "$3" issuer_of "$work/$1/data/sync/$2"
}
rotate() { # FLAGS...
	"$kedge" site rotate-ca --data-dir "$work/hub/data" "$@"
}
if [ "${HUB:-}" = etcd ]; then # tests/sync/hub/list.sh has their steps
	check "a hub over an etcd does not change its CA alone" says "--sync-ca" rotate --begin
	checks_end
	exit
fi
before=$(issuer_of "$work/live/data/sync/site.pem")
check "the hub gets another CA" says "both the old and the new CA" rotate --begin
check "the site gets a certificate by it over its link" soon is_by_another live site.pem "$before"
check "and goes on" soon is_linked live
check "the new CA takes over" says "has one CA" rotate --end
check "for the hub, too" is_by_another hub hub.pem "$before"
check "nobody joins anew" soon is_linked live
put "$work/live" $key/ca 7
check "and what is written arrives" soon is_value "$work/hub" $twin/ca 7

checks_end
