#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# oversize.sh : one large object never stops a site. Conflicts on large objects replicate at both kinds of hub. An object
# that exceeds the request limit of the hub's etcd is set aside and reported, while other objects continue.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

both_have() { [ "$(cloud "$1")" = "$2" ] && [ "$(site "$1")" = "$2" ]; } # NAME ENTRIES
is_identical() { raw "${ports[$name]}" "$prefix/$1" >"$work/value" && raw "$cloud_port" "/sites/$name$prefix/$1" | cmp - "$work/value"; }
has_pieces() { ctl "$cloud_port" get --prefix "/sites.sync/$name/p/" --keys-only | grep . >/dev/null; }
has_no_unused_pieces() {
	local - stored used
	set -o pipefail
	stored=$(ctl "$cloud_port" get --prefix "/sites.sync/$name/p/" --keys-only | cut -s -d / -f 5 | sort -u) || return
	used=$(ctl "$cloud_port" get --prefix "/sites.sync/$name/" | LC_ALL=C sed -n 's/^.kedge-pieces-1 \([0-9a-f]*\) .*/\1/p' | sort -u) || return
	[ "$stored" = "$used" ]
}
is_listed() { ask "$hub" "any(.$1[]; .key | endswith(\"/$2\"))" "$1" list --site "$name"; } # conflicts|pending NAME
set_aside() { ask "$hub" "(.sites[] | select(.site == \"$name\") | .\"too-large-for-etcd\" // 0) == $1" status; }
continues() { # AFTER WHAT
	serial=$((${serial:-0} + 1))
	site up "n=$serial"
	cloud down "n=$serial"
	check "replication to the hub continues after $1" both_have up "n=$serial"
	check "replication to the site continues after $1" both_have down "n=$serial"
}
pause() { "$kedge" pause --data-dir "$work/$name" >/dev/null && until_true 20 ask "$name" '.peers[0].link == null' status; }
resume() { "$kedge" resume --data-dir "$work/$name" >/dev/null; }
restart_hub() { end_process "$work/$hub.pid" TERM && hub_start "$hub" --sync-etcd "127.0.0.1:$cloud_port" "$@"; }

large_conflict() {
	site both a=@1400000
	check "$hub: a large object replicates" both_have both a=1400000
	pause
	site both a=@1400000
	cloud both a=@1400000
	resume
	check "$hub: concurrent writes of it are a conflict" is_listed conflicts both
	check "$hub: both sides apply the same version" is_identical both
	continues "a large conflict at $hub"
}

put_huge() { head -c 26000000 /dev/zero | tr '\0' x | ctl "$cloud_port" --max-request-bytes 40000000 --command-timeout 60s \
	put "/sites/$name$prefix/$1" >/dev/null; }
not_sent() { # NAMES
	ask "$hub" "(.sites[] | select(.site == \"$name\") | .\"too-large-for-sync\" // [] | map(sub(\".*/\"; \"\")) |
		join(\" \")) == \"$1\"" status
}

huge_in_cloud() { # COMMAND that restarts the hub...
	cloud grown a=small
	check "$hub: a small version replicates" both_have grown a=small
	put_huge grown
	put_huge vast
	continues "values that no message can carry at $hub"
	check "$hub: the status names them" not_sent "grown vast"
	check "$hub: they are pending" is_listed pending vast
	check "$hub: the site keeps the older version" test "$(site grown)" = a=small
	"$@"
	site grown a=edited
	continues "a restart of $hub with such values"
	"$kedge" pending approve --all --site "$name" --data-dir "$work/$hub" >/dev/null
	check "$hub: they stay set aside" not_sent "grown vast"
	check "$hub: approving a key restores the site's version" \
		"$kedge" pending approve "$prefix/grown" --site "$name" --data-dir "$work/$hub"
	check "$hub: both have that version" both_have grown a=edited
	ctl "$cloud_port" del "/sites/$name$prefix/vast" >/dev/null
	check "$hub: deleting a value ends its report" not_sent ""
}
restart_own() { end_process "$work/own.pid" TERM && hub_start own --max-request-bytes 40000000; }

servers_begin
hub=own name=oslo
hub_start own --max-request-bytes 40000000
site_start oslo own
cloud_port=${ports[own]}
large_conflict
huge_in_cloud restart_own

hub=hub name=rome
etcd_start etcd "$etcd_bin"
cloud_port=${ports[etcd]}
hub_start hub --sync-etcd "127.0.0.1:$cloud_port"
site_start rome hub --max-request-bytes 3000000
large_conflict
check "the conflict is stored in pieces" has_pieces
ctl "$cloud_port" put "/sites.sync/rome/p/$(printf %032d 0)/0" "left by a hub that crashed" >/dev/null
restart_hub
check "the next hub reads the conflict back" is_listed conflicts both
"$kedge" conflicts resolve "$prefix/both" --take hub --site rome --data-dir "$work/hub" >/dev/null
cloud both a=small
check "the object becomes small" both_have both a=small
check "pieces that no record uses are deleted" has_no_unused_pieces

site huge a=small
check "a small version replicates" both_have huge a=small
pause
python3 "$here/put.py" "${ports[rome]}" 1 40 1 # a batch that the hub would write all at once
site huge a=@1572800
resume
site new a=@2500000
continues "objects above the limit"
check "both are counted" set_aside 2
check "also in the metric" metric_is hub 'kedge_sync_too_large_for_etcd{site="rome"}' 2
check "and named" eval 'is_listed pending huge && is_listed pending new'
check "the Site object reports them" site_state_is hub rome ObjectsTooLarge
check "the status page reports them" has_trouble hub KedgeObjectTooLargeForEtcd
check "the cloud keeps the older version" test "$(cloud huge)" = a=small
restart_hub
continues "a restart of the hub"
check "they stay set aside" set_aside 2
site huge a=smaller
check "a version that fits replicates" both_have huge a=smaller

ctl "${ports[rome]}" del "$prefix/huge" >/dev/null
check "a delete replicates" both_have huge ""
cloud again a=1
check "an object of the cloud replicates" both_have again a=1
pause
ctl "${ports[rome]}" del "$prefix/again" >/dev/null
site again a=@2000000
resume
continues "a large object replaces another of its name"
check "the site keeps the replacement" eval 'is_listed pending again && [ "$(site again)" = a=2000000 ]'
ctl "${ports[rome]}" del "$prefix/again" >/dev/null
check "deleting an object ends its report" set_aside 1

printf 'gates:\n  on-reconnect: hold-if\n  hold-if:\n    changes-more-than: 200\n' >"$work/rules.yaml"
pause
restart_hub --sync-rules "$work/rules.yaml"
site gated a=@2000000
site later a=1
resume
check "an approval gate releases the other objects" both_have later a=1
check "and reports the large one" set_aside 2
ctl "${ports[rome]}" del "$prefix/gated" >/dev/null
check "until it is deleted" set_aside 1

end_process "$work/etcd.pid" KILL
etcd_start etcd "$etcd_bin" --max-request-bytes 40000000
check "after the limit is raised, the object can be approved" \
	"$kedge" pending approve "$prefix/new" --site rome --data-dir "$work/hub"
check "and replicates" is_identical new
check "nothing is set aside any more" set_aside 0
huge_in_cloud restart_hub
finish
