# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # root, work, kedge, hub_host and the folders of programs are the caller's
#
# A cloud that dies all the time: two hubs behind one address, over an etcd of three members, and somebody who kills them
# in turn. Sourced after sites.sh, with HUB=etcd; the hubs are $work/hub and $work/hub2.

etcd_bin=$ETCD_BIN
# shellcheck source=tests/sync/hub/members.sh
. "$root/tests/sync/hub/members.sh"

hubs_start() { # FLAGS...
	local ports=("$(free_port)" "$(free_port)")
	members_start
	mkdir -p "$work/etcd" "$work/hub"
	members_endpoints | sed 's#127#http://127#g' >"$work/etcd/url"
	printf '%s,%s\n' "${ports[@]}" >"$work/hub/sync.port"
	set -- "$@" --sync-etcd "$(cat "$work/etcd/url")"
	kedge_start "$work/hub" --sync-listen "$hub_host:${ports[0]}" "$@"
	kedge_start "$work/hub2" --sync-listen "$hub_host:${ports[1]}" --sync-ca "$work/hub/data/sync/ca.pem" "$@"
}

# The one that has the site; the first where none has.
kill_hub() {
	local hub=$work/hub
	if status_of "$work/hub2" | jq -en 'input | any(.sites[]; (.hub | not) and .state != "not linked")' >/dev/null; then hub=$work/hub2; fi
	kedge_kill "$hub"
	echo "${hub##*/}" >>"$work/killed"
	sleep 3
	kedge_start "$hub"
}

# What an apiserver writes while the etcd's leader dies may time out, with or without kedge: the story waits with that.
kill_member() { # NUMBER
	{
		flock 9
		end_process "$work/m$1.pid" KILL
		echo member >>"$work/killed"
		sleep 3
	} 9>"$work/cloud.lock"
	member_start "$1"
}

kills_begin() {
	local round=0
	while [ ! -e "$work/kills.end" ]; do
		kill_hub
		sleep 3
		[ $((round % 2)) -eq 1 ] || kill_member $((round / 2 % 3))
		round=$((round + 1))
	done &
	killer=$!
}

# The site is at the first hub from then on, where the story asks for its conflicts.
kills_end() {
	[ -n "${killer:-}" ] || return 0
	touch "$work/kills.end"
	wait "$killer"
	killer=
	kedge_stop "$work/hub2"
}
