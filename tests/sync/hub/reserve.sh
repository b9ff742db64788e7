#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# reserve.sh [own|pair|disk|etcd]... : a site that outgrows its hub is stalled and named, while another site and the
# clients of the twins continue. The site continues too when it has shrunk. The arguments say what limits the hub.
# SMALLER=1 makes the site's objects smaller instead of deleting them, so the hub has to merge them in steps.
# COMPACT=1 compacts the hub between those steps, instead of waiting until it does so itself. etcd always needs that.
# HOLES=1 first leaves many free pages in the hub's file, which are too scattered for large objects.
# OLD_KEDGE=PROGRAM runs the sites with that release.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built, or there are no mount namespaces.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

if [[ " $* " = *" disk "* && -z ${IN_NAMESPACE:-} ]]; then # a small disk needs a mount namespace
	unshare -rm true 2>/dev/null || skip "cannot create a mount namespace"
	IN_NAMESPACE=1 exec unshare -rm "$0" "$@"
fi

quota=$((32 << 20)) junk_bytes=500000
[ -z "${HOLES:-}" ] || quota=$((128 << 20)) junk_bytes=1000000
stall_is() { ask "$1" "any((.sites // .peers)[]; .site == \"$2\" and .link and .stalled == $3)" status; } # SERVER SITE CAUSE
leads() { ctl "${ports[$1]}" put /probe 1 >/dev/null 2>&1; } # SERVER
has_entry() { "$1" "$2" | grep -F "$3" >/dev/null; } # site|cloud OBJECT TEXT

start_hub() {
	local etcd_port=
	case $kind in
	own) hub_start "$hub" --quota-backend-bytes "$quota" ;;
	pair)
		hub_start "$hub" --quota-backend-bytes "$quota"
		[ -e "$work/second.pid" ] || hub_start second --quota-backend-bytes "$quota"
		until_true 60 leads "$hub" || die "the pair has no leader"
		;;
	disk) hub_start "$hub" ;;
	etcd)
		hub_start "$hub" --sync-etcd "127.0.0.1:${ports[store]}"
		etcd_port=${ports[store]}
		;;
	esac
	cloud_port=${etcd_port:-${ports[$hub]}}
}

prepare_hub() {
	case $kind in
	pair) pair_create "$hub" second ;;
	disk)
		mkdir "$work/$hub"
		mount -t tmpfs -o size=64m,mode=700 none "$work/$hub" || skip "cannot mount a tmpfs"
		trap 'umount -l "$work/disk"; servers_end' EXIT
		;;
	etcd) etcd_start store "$etcd_bin" --quota-backend-bytes "$quota" ;;
	esac
}

start_site() { # NAME
	until_true 30 site_join "$1" "$hub" || die "site $1 cannot join $hub"
	kedge=${OLD_KEDGE:-$kedge} serve "$1"
	check "$1 is in sync" is_even "$1"
}

check_stall() { # ROUND
	local name=$quiet
	check "$kind: the hub names the growing site" stall_is "$hub" "$big" '"hub-reserve"'
	if [ -z "${OLD_KEDGE:-}" ]; then
		check "$kind: the site names the cause" stall_is "$big" "$big" '"hub-reserve"'
	fi
	check "$kind: the site is not in sync" eval "! is_even $big"
	check "$kind: the hub has the metric" metric_is "$hub" "kedge_sync_stalled_by_reserve{site=\"$big\"}" 1
	check "$kind: the Site object reports the stall" site_state_is "$hub" "$big" Stalled
	check "$kind: a twin accepts writes" cloud "down-$1" a=down
	check "$kind: the other site receives" has_entry site "down-$1" down
	site "up-$1" a=up
	check "$kind: the other site sends" has_entry cloud "up-$1" up
	check "$kind: the other site is not stalled" stall_is "$hub" "$quiet" null
	name=$big
	check "$kind: the stalled twin accepts writes" cloud "down-$1" a=down
	check "$kind: the stalled site receives" has_entry site "down-$1" down
}

put_junk() { # COUNT BYTES
	head -c "$2" /dev/urandom >"$work/value"
	for i in $(seq -f %03g "$1"); do
		ctl "${ports[$big]}" put "$prefix/junk-$i" <"$work/value" >/dev/null || die "the site refuses a write"
	done
}

junk_in_twin() { ctl "$cloud_port" get --prefix "/sites/$big$prefix/junk-" "$@"; } # FLAG...
twin_is_partial() { ask "$hub" "any(.sites[]; .site == \"$big\" and .\"partial-twin\") == $1" status; } # true|false

after_compaction() { # COMMAND...
	if [[ -n ${COMPACT:-} || $kind = etcd ]]; then
		ctl "$cloud_port" compaction --physical "$(ctl "$cloud_port" get / -w json | jq .header.revision)" >/dev/null 2>&1
		sleep 1
	fi
	"$@"
}

# A compaction copies the large values beside the rows that it deletes. etcd refuses writes if its file exceeds the quota.
check_etcd_file() {
	[ "$kind" = etcd ] || return 0
	check "etcd: its file is within the quota after a compaction" after_compaction \
		eval "ctl $cloud_port endpoint status -w json | holds '.[0].Status.dbSize < $quota'"
}

# The first compaction leaves each object on pages of its own, so the second one frees them without moving the others.
make_holes() {
	python3 - "${ports[$big]}" "$prefix" <<-'END' || die "the site refuses a write"
		import base64, json, os, sys, urllib.request
		for i in range(3300):
		    put = {"key": f"{sys.argv[2]}/small-{i % 2}-{i}".encode(), "value": os.urandom(12000)}
		    body = json.dumps({name: base64.b64encode(data).decode() for name, data in put.items()})
		    urllib.request.urlopen(f"http://127.0.0.1:{sys.argv[1]}/v3/kv/put", body.encode()).close()
	END
	check "$kind: the small objects fit" is_even "$big"
	after_compaction ctl "${ports[$big]}" del --prefix "$prefix/small-0-" >/dev/null
	check "$kind: the twin loses half of them" has_keys store "/sites/$big$prefix/small-" 1650
	after_compaction true
}

defragment() {
	ctl "${ports[$big]}" del --range "$prefix/junk-011" "$prefix/junk." >/dev/null
	ctl "$cloud_port" defrag >/dev/null
	patience=330 check "$kind: the site uses the free pages after a defragmentation" is_even "$big"
}

# The site keeps the objects that its twin has. Their new versions do not fit beside the old ones.
# The site pauses meanwhile. A resync that saw only some of the new versions would fit, and windows would bring the rest.
make_objects_smaller() {
	local count
	count=$(junk_in_twin --limit 1 --keys-only -w json | jq .count)
	at "$big" pause >/dev/null || die "the site does not pause"
	ctl "${ports[$big]}" del --range "$prefix/junk-$(printf %03d $((count + 1)))" "$prefix/junk." >/dev/null
	put_junk "$count" $((junk_bytes * 2 / 5))
	at "$big" resume >/dev/null || die "the site does not resume"
	patience=330 check "$kind: the hub takes the first step" after_compaction twin_is_partial true
	crash "$hub"
	start_hub
	name=$quiet check "$kind: a twin accepts writes between the steps" cloud between a=down
	patience=900 check "$kind: the site continues when its objects are smaller" after_compaction is_even "$big"
	check "$kind: the twin is whole again" twin_is_partial false
	check "$kind: the twin has the site's values" cmp <(junk_in_twin --print-value-only) \
		<(ctl "${ports[$big]}" get --prefix "$prefix/junk-" --print-value-only)
	check "$kind: there is no conflict" ask "$big" '.conflicts == []' conflicts list
}

servers_begin
for kind in "${@:-own}"; do
	hub=$kind big=big-$kind quiet=quiet-$kind name=big-$kind
	prepare_hub
	start_hub
	start_site "$big"
	start_site "$quiet"
	site kept a=kept
	[ -z "${HOLES:-}" ] || make_holes
	put_junk 140 "$junk_bytes"
	check_stall 1
	check_etcd_file
	if [ -n "${SMALLER:-}" ]; then
		make_objects_smaller
	else
		crash "$hub"
		start_hub
		check_stall 2
		[ -z "${HOLES:-}" ] || defragment
		ctl "${ports[$big]}" del --prefix "$prefix/junk-" >/dev/null
		patience=330 check "$kind: the site continues when it has shrunk" is_even "$big"
	fi
	check_etcd_file
	site later a=later
	check "$kind: its later writes arrive" has_entry cloud later later
	check "$kind: the stall ends" stall_is "$hub" "$big" null
	check "$kind: the twin has kept its other data" has_entry cloud kept kept
	stop "$big" "$quiet" "$hub"
done
finish
