# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Two hubs over the etcd of members.sh, and sites that know both. Sourced after tests/lib/lib.sh and members.sh; sets `work`
# and `etcd_bin`, and ends what runs when the script does.
# shellcheck disable=SC2154 # bare, here: from there

build=${BUILD:-$here/../../../build/release}
kedge=$build/kedge
hub_flags=() # for each hub
declare -A site_ports=()

sites_stop() {
	local file
	for file in "$work"/*.pid; do
		case $file in */m?.pid) ;; *) end_process "$file" KILL ;; esac
	done
	members_stop
	rm -rf "$work"
}

hubs_begin() {
	etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1) || exit $?
	[ -n "$etcd_bin" ] || exit "$SKIPPED"
	work=$(mktemp -d)
	trap sites_stop EXIT
	members_start
	# shellcheck disable=SC2034 # for the scripts
	etcdctl=("${bare[@]}" "$etcd_bin/etcdctl" --endpoints "$(members_endpoints)")
	mkdir -m 700 "$work/hub0"
	hub_ports=("$(free_port)" "$(free_port)")
	client_ports=("$(free_port)" "$(free_port)")
	"$kedge" site add first --data-dir "$work/hub0" --address 127.0.0.1:1 >/dev/null 2>&1 # makes the CA of both
	"$kedge" site remove first --data-dir "$work/hub0" >/dev/null 2>&1
}

# serve NAME CLIENT-PORT FLAGS...
serve() {
	local name=$1 port=$2
	shift 2
	"${bare[@]}" "$kedge" serve --data-dir "$work/$name" --listen-client-urls "http://127.0.0.1:$port" \
		--advertise-client-urls "http://127.0.0.1:$port" "$@" >>"$work/$name.log" 2>&1 &
	echo $! >"$work/$name.pid"
	disown
}

hub_start() {
	serve "hub$1" "${client_ports[$1]}" --sync-listen "127.0.0.1:${hub_ports[$1]}" --sync-etcd "$(members_endpoints)" \
		--sync-ca "$work/hub0/sync/ca.pem" "${hub_flags[@]}"
}

is_up() {
	until_true 20 curl -sf "http://127.0.0.1:$1/health" || { tail -n 5 "$work"/*.log >&2; die "no answer on port $1"; }
}

# While the first hub runs.
site_add() {
	"$kedge" site add "$1" --data-dir "$work/hub0" --address "127.0.0.1:${hub_ports[0]}" \
		--address "127.0.0.1:${hub_ports[1]}" 2>/dev/null | "$kedge" join - --data-dir "$work/$1" >/dev/null ||
		die "the site $1 cannot join"
}

site_start() {
	site_ports[$1]=$(free_port)
	serve "$1" "${site_ports[$1]}"
	is_up "${site_ports[$1]}"
}

# both_tell NAME : whoever is asked tells of the site, and one of the two says that the other has it. Hubs hear of each
# other every 5 s; a site that both think they have takes up to four such rounds.
both_tell() {
	local i
	for i in 0 1; do "$kedge" status --data-dir "$work/hub$i" --output json >"$work/told$i" || return 1; done
	[ "$(jq -s --arg name "$1" '[.[].sites[] | select(.site == $name and .state != "not linked")] | length' "$work"/told?)" = 2 ] &&
		[ "$(jq -s '[.[].sites[] | select(.hub)] | length' "$work"/told?)" = 1 ]
}

# site_put NAME FROM TO RESOURCES : ConfigMaps, or one resource after the other.
site_put() {
	python3 "$here/put.py" "${site_ports[$1]}" "$2" "$3" "$4"
}
