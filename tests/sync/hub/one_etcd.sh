# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# For cleanup.sh and restored.sh: an etcd of one member, hubs, sites, and checks that are counted. Source it after
# tests/lib/lib.sh. It sets `work`, and ends all processes when the script ends.
# shellcheck disable=SC2154 # bare, here: from tests/lib/lib.sh and the script

kedge=${BUILD:-$here/../../../build/release}/kedge
etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1)
[ -n "$etcd_bin" ] || exit "$SKIPPED"
need_tool jq jq
work=$(mktemp -d)
passed=0 failed=0
declare -A port=([etcd]=$(free_port) [peer]=$(free_port) [link]=$(free_port))
member=(--name one --data-dir "$work/etcd" --initial-advertise-peer-urls "http://127.0.0.1:${port[peer]}"
	--initial-cluster "one=http://127.0.0.1:${port[peer]}")

end_all() {
	local file
	for file in "$work"/*.pid; do end_process "$file" KILL; done
	[ "$failed" = 0 ] || tail -n 8 "$work"/*.log >&2
	rm -rf "$work"
}
trap end_all EXIT

once() { # NAME COMMAND...
	if "${@:2}" >"$work/once" 2>&1; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		say "FAILED: $1: $(cat "$work/once")"
	fi
}
check() { once "$1" until_true "${PATIENCE_S:-60}" "${@:2}"; }
finish() {
	echo "$passed passed, $failed failed"
	[ "$failed" = 0 ]
}

run() { # NAME COMMAND...
	"${bare[@]}" "${@:2}" >>"$work/$1.log" 2>&1 &
	echo $! >"$work/$1.pid"
	disown
	until_true 60 curl -sf "http://127.0.0.1:${port[$1]}/version" || die "$1 does not start: $(tail -n 3 "$work/$1.log")"
}
stop() {
	local name
	for name in "$@"; do end_process "$work/$name.pid" TERM; done
}
etcd_start() {
	run etcd "$etcd_bin/etcd" "${member[@]}" --listen-peer-urls "http://127.0.0.1:${port[peer]}" --unsafe-no-fsync \
		--listen-client-urls "http://127.0.0.1:${port[etcd]}" --advertise-client-urls "http://127.0.0.1:${port[etcd]}"
}
serve() { # NAME [FLAG...]
	[ -n "${port[$1]:-}" ] || port[$1]=$(free_port)
	run "$1" "$kedge" serve --data-dir "$work/$1" --listen-client-urls "http://127.0.0.1:${port[$1]}" \
		--advertise-client-urls "http://127.0.0.1:${port[$1]}" "${@:2}"
}
hub_on_etcd() {
	if [ ! -d "$work/ca" ]; then
		mkdir -m 700 "$work/ca"
		at ca site add first --address 127.0.0.1:1 >/dev/null 2>&1
	fi
	serve hub --sync-listen "127.0.0.1:${port[link]}" --sync-ca "$work/ca/sync/ca.pem" --sync-etcd "127.0.0.1:${port[etcd]}"
	until_true 60 tells hub '.etcd == "good"' status || die "the hub cannot use its etcd"
}

at() { "$kedge" "${@:2}" --data-dir "$work/$1"; }                # NAME COMMAND...
tells() { at "$1" "${@:3}" --output json | jq -en "input | $2"; } # NAME FILTER COMMAND...
in_sync() { tells "$1" '.peers[0].state == "even"' status; }
enrol() { # NAME [FLAG OF site add...]
	at hub site add "$@" --address "127.0.0.1:${port[link]}" 2>/dev/null | at "$1" join - --replace >/dev/null ||
		die "the site $1 cannot join"
}

ctl() { "${bare[@]}" "$etcd_bin/etcdctl" --command-timeout 30s --endpoints "127.0.0.1:${port[$1]}" "${@:2}"; }
put() { # NAME KEY [TEXT [METADATA]]
	ctl "$1" put "$2" "{\"kind\":\"Thing\",\"apiVersion\":\"v1\",\"metadata\":{${4:-}\"name\":\"${2##*/}\",\"uid\":\"${2##*/}\"},\"spec\":{\"text\":\"${3:-}\"}}" >/dev/null
}
has() { # NAME PREFIX COUNT
	ctl "$1" get --prefix --keys-only "$2" -w json | jq -en --argjson count "$3" 'input | (.count // 0) == $count'
}
shows() { ctl "$1" get "$2" --print-value-only | jq -en --arg text "$3" 'input | .spec.text == $text'; } # NAME KEY TEXT
