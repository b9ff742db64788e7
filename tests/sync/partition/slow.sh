#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# slow.sh [--short]: a hub and a site over 64 kbit/s with 600 ms there and back: their first meeting, and (not --short)
# one after both wrote apart. They must become even without a break, and little more may travel than has to. Needs
# root, for two network namespaces. Ends with "N passed, N failed".
set -uo pipefail
is_short=${1:-}
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/checks.sh" slow
[ "$(id -u)" = 0 ] && [ -c /dev/net/tun ] || skip "two network namespaces need root and /dev/net/tun"
need_tool ip iproute2

plain=("${bare[@]}")
hub_space=kedge-hub-$$ site_space=kedge-site-$$
end() {
	sites_stop
	end_process "$work/line.pid" KILL
	ip netns del "$hub_space"
	ip netns del "$site_space"
	rm -rf "$work"
}
trap end EXIT
ip netns add "$hub_space" || skip "this kernel, or this container, has no network namespaces"
ip netns add "$site_space"
ip -n "$hub_space" link set lo up
ip -n "$site_space" link set lo up

line() { # RATE: a new line of so many bits a second; without one there is none
	end_process "$work/line.pid" KILL
	rm -f "$work/bytes"
	[ $# -gt 0 ] || return 0
	python3 "$root/tests/sync/partition/line.py" "$hub_space" "$site_space" "$1" 300 32000 "$work/bytes" &
	echo $! >"$work/line.pid"
	disown
	until_true 30 test -f "$work/bytes" || die "the line does not come up"
}
# write DIR PREFIX COUNT [FIRST]: ConfigMaps of 4 kB in one transaction, half of which compression takes away
write() {
	python3 - "$2" "$3" "${4:-0}" <<'EOF' | ip netns exec "$(space_of "$1")" "$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$1")" txn
import random, sys
print()
for i in range(int(sys.argv[3]), int(sys.argv[3]) + int(sys.argv[2])):
    data = "%08000x" % random.getrandbits(16000)
    print("put %s/registry/configmaps/default/%s%d '{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":"
          "{\"name\":\"%d\",\"namespace\":\"default\"},\"data\":{\"a\":\"%s\"}}'"
          % (sys.argv[1], "cloud" if sys.argv[1] else "edge", i, i, data[-4000:]))
print("\n")
EOF
}
# What one transaction of an etcd does not hold comes once more, by a comparison (tests/sync/hub/large.sh).
site_writes_120() {
	if [ "${HUB:-}" != etcd ]; then
		write "$work/berlin" "" 120
	else
		write "$work/berlin" "" 40 && write "$work/berlin" "" 40 40 && write "$work/berlin" "" 40 80
	fi
}
space_of() { [ "$1" = "$work/hub" ] && echo "$hub_space" || echo "$site_space"; }
links() { grep -hs 'sync: connected' "$work"/hub/kedge.*.log | wc -l; }
# meet OBJECTS UP DOWN: over a new slow line, with so many objects to go each way
meet() {
	local before began took up down
	before=$(links) began=$(now_ms)
	line 64000
	check "over 64 kbit/s $1 objects make both even" until_true 600 is_even berlin
	took=$((($(now_ms) - began) / 1000))
	sleep 0.2 # the figures are written ten times a second
	read -r down up <"$work/bytes"
	check "... over one link" test "$(($(links) - before))" -le 1
	# An object takes 2 kB.  A quarter is TCP's, HTTP/2's and what is said of it; a link costs some kB.
	check "... and none travels twice: $up bytes up and $down down in $took s" \
		test "$up" -lt $(($2 * 2500 + 16000)) -a "$down" -lt $(($3 * 2500 + 16000))
}

line 100000000
bare=(ip netns exec "$hub_space" "${plain[@]}")
hub_host=10.77.0.1
hub_start
hub=$hub_host:$(cat "$work/hub/sync.port")
"$kedge" site add berlin --data-dir "$work/hub/data" --address "$hub" --output json | jq -r .token >"$work/berlin.token"
ip netns exec "$site_space" "$kedge" join "$(cat "$work/berlin.token")" --data-dir "$work/berlin/data" >/dev/null ||
	die "the site does not join"
line
bare=(ip netns exec "$site_space" "${plain[@]}")
kedge_start "$work/berlin"
check "a site writes before it ever met its hub" write "$work/berlin" "" 15
meet 15 15 0
if [ "$is_short" != --short ]; then
	line
	check "both sides write while there is no line" write "$work/hub" /sites/berlin 120
	check "... as much as each other" site_writes_120
	meet "twice 120" 120 120
fi
checks_end
