# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Named hubs, sites and single-member etcd servers on loopback. Source it after tests/lib/lib.sh. A server keeps its ports
# when it is started again. `cloud` and `site` use the caller's variables `name` and `cloud_port`.
# shellcheck disable=SC2154 # bare, here, name, cloud_port: set by the caller

kedge=${BUILD:-$here/../../../build/release}/kedge
prefix=/registry/configmaps/shop
passed=0 failed=0 patience=40
declare -A ports=()

single_stop() {
	local file
	for file in "$work"/*.pid; do end_process "$file" KILL; done
	if [ -n "${KEEP:-}" ]; then say "kept $work"; else rm -rf "$work"; fi
}

single_begin() {
	etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1)
	[ -n "$etcd_bin" ] || exit "$SKIPPED"
	work=$(mktemp -d)
	trap single_stop EXIT
	mkdir -m 700 "$work/ca"
	"$kedge" site add first --data-dir "$work/ca" --address 127.0.0.1:1 >/dev/null 2>&1 # creates the CA
}

single_end() {
	echo "$passed passed, $failed failed"
	[ "$failed" = 0 ]
}

check() { # DESCRIPTION COMMAND...
	if until_true "$patience" "${@:2}"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		say "FAILED: $1"
	fi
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

await() { # NAME URL
	until_true 40 curl -sfk -m 2 "$2" || die "$1 does not start: $(tail -n 3 "$work/$1.log")"
}

etcd_start() { # NAME DIRECTORY [FLAG...]; `scheme` may be https
	reserve "$1" "$1-peer"
	local url=${scheme:-http}://127.0.0.1:${ports[$1]} peer=http://127.0.0.1:${ports[$1-peer]}
	launch "$1" "$2/etcd" --name "$1" --data-dir "$work/$1" --log-level warn --unsafe-no-fsync \
		--listen-client-urls "$url" --advertise-client-urls "$url" --listen-peer-urls "$peer" \
		--initial-advertise-peer-urls "$peer" --initial-cluster "$1=$peer" "${@:3}"
	await "$1" "$url/version"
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

ctl() { "${bare[@]}" "$etcd_bin/etcdctl" --endpoints "127.0.0.1:$1" "${@:2}"; } # PORT COMMAND...
raw() { ctl "$1" get "$2" --print-value-only; }                                 # PORT KEY
cloud() { python3 "$here/large.py" "$cloud_port" "/sites/$name$prefix/$1" "${@:2}"; }
site() { python3 "$here/large.py" "${ports[$name]}" "$prefix/$1" "${@:2}"; }

holds() { jq -en "input | $1"; }                                                  # FILTER; fails on empty input
ask() { "$kedge" "${@:3}" --data-dir "$work/$1" --output json | holds "$2"; }     # SERVER FILTER COMMAND...
metric_is() { curl -sf "http://127.0.0.1:${ports[$1]}/metrics" | grep -Fx "$2 $3" >/dev/null; } # SERVER SERIES VALUE
site_state_is() { raw "${ports[$1]}" "/registry/kedge.dev/sites/$2" | holds ".status.state == \"$3\""; } # HUB SITE STATE
has_trouble() { curl -sf "http://127.0.0.1:${ports[$1-page]}/status.json" | holds "any(.. | .alert?; . == \"$2\")"; }
