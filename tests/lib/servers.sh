# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Named servers on the loopback interface: hubs, sites, pairs, and etcd with one member. It includes checks.sh.
# A test begins with `servers_begin` and ends with `finish`. A server has its data in $work/NAME, its log in
# $work/NAME.log and its client port in ${ports[NAME]}, and keeps them when it starts again. KEEP=1 keeps $work.

# shellcheck source=tests/lib/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh"
kedge=${BUILD:-$root/build/release}/kedge
declare -A ports=()

servers_begin() {
	need_kedge
	need_tool jq jq
	reference_etcd
	etcd_bin=$bin work=$(mktemp -d)
	trap servers_end EXIT
	mkdir -m 700 "$work/ca"
	at ca site add first --address 127.0.0.1:1 >/dev/null 2>&1 # creates the CA of all hubs
}

servers_end() {
	local file
	for file in "$work"/*.pid; do end_process "$file" KILL; done
	[ "$failed" = 0 ] || grep -v '"level":"info"' "$work"/*.log | tail -n 20 | cut -c 1-400 >&2
	if [ -n "${KEEP:-}" ]; then say "kept $work"; else rm -rf "$work"; fi
}

reserve() { # NAME...
	local each
	for each; do [ -n "${ports[$each]:-}" ] || ports[$each]=$(free_port); done
}

launch() { # NAME COMMAND...
	"${bare[@]}" "${@:2}" >>"$work/$1.log" 2>&1 &
	echo $! >"$work/$1.pid"
	disown
}

stop() { # NAME...
	local each
	for each; do end_process "$work/$each.pid" TERM; done
}

crash() { # NAME...
	local each
	for each; do end_process "$work/$each.pid" KILL; done
}

await() { # NAME URL
	until_true 60 curl -sfk -m 2 "$2" || die "$1 does not start: $(tail -n 3 "$work/$1.log")"
}

etcd_launch() { # NAME DIRECTORY [FLAG...]; `scheme` may be https
	reserve "$1" "$1-peer"
	local url=${scheme:-http}://127.0.0.1:${ports[$1]} peer=http://127.0.0.1:${ports[$1-peer]}
	launch "$1" "$2/etcd" --name "$1" --data-dir "$work/$1" --log-level warn --unsafe-no-fsync \
		--listen-client-urls "$url" --advertise-client-urls "$url" --listen-peer-urls "$peer" \
		--initial-advertise-peer-urls "$peer" --initial-cluster "$1=$peer" "${@:3}"
}

etcd_start() { # NAME DIRECTORY [FLAG...]: also waits for it
	etcd_launch "$@"
	await "$1" "${scheme:-http}://127.0.0.1:${ports[$1]}/version"
}

serve() { # NAME [FLAG...]
	reserve "$1" "$1-page"
	local url=http://127.0.0.1:${ports[$1]}
	launch "$1" "$kedge" serve --data-dir "$work/$1" --listen-client-urls "$url" --advertise-client-urls "$url" \
		--listen-admin-urls "http://127.0.0.1:${ports[$1-page]}" "${@:2}"
	await "$1" "$url/version"
}

hub_start() { # NAME [FLAG...]
	reserve "$1-sync"
	serve "$1" --sync-listen "127.0.0.1:${ports[$1-sync]}" --sync-ca "$work/ca/sync/ca.pem" "${@:2}"
}

with_password() { # COMMAND...: a hub that it starts logs in to etcd as kedge:secret
	local bare=("${bare[@]}" ETCD_SYNC_ETCD_USER=kedge ETCD_SYNC_ETCD_PASSWORD=secret)
	"$@"
}

site_join() { # NAME HUB
	[ -s "$work/$1.token" ] ||
		"$kedge" site add "$1" --data-dir "$work/$2" --address "127.0.0.1:${ports[$2-sync]}" >"$work/$1.token" || return
	"$kedge" join - --data-dir "$work/$1" <"$work/$1.token"
}

site_start() { # NAME HUB [FLAG...]
	until_true 30 site_join "$1" "$2" || die "site $1 cannot join $2"
	serve "$1" "${@:3}"
}

pair_create() { # NAME NAME: start both with `serve` or `hub_start`. Without a witness, only the first can take over.
	at "$1" pair create --address "127.0.0.1:$(free_port)" --output json | jq -r .token |
		at "$2" pair join - >/dev/null || die "cannot create a pair of $1 and $2"
}

at() { "$kedge" "${@:2}" --data-dir "$work/$1"; } # SERVER COMMAND...
url_of() { echo "http://127.0.0.1:${ports[$1]}"; } # SERVER
ctl() { "${bare[@]}" "$etcd_bin/etcdctl" --command-timeout 30s --endpoints "127.0.0.1:$1" "${@:2}"; } # PORT COMMAND...
raw() { ctl "$1" get "$2" --print-value-only; } # PORT KEY

ask() { at "$1" "${@:3}" --output json | holds "$2"; } # SERVER FILTER COMMAND...
mentions() { at "$1" "${@:3}" | grep -F -e "$2"; } # SERVER TEXT COMMAND...
is_even() { ask "$1" '.peers[0].state == "even"' status; } # SITE
has_keys() { ctl "${ports[$1]}" get --prefix "$2" --limit 1 -w json | holds "(.count // 0) == $3"; } # SERVER PREFIX COUNT
metric_is() { curl -sf "http://127.0.0.1:${ports[$1]}/metrics" | grep -Fx "$2 $3" >/dev/null; } # SERVER SERIES VALUE
site_state_is() { raw "${ports[$1]}" "/registry/kedge.dev/sites/$2" | holds ".status.state == \"$3\""; } # HUB SITE STATE
has_trouble() { curl -sf "http://127.0.0.1:${ports[$1-page]}/status.json" | holds "any(.. | .alert?; . == \"$2\")"; }
