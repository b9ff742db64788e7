#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# many.sh: what SITES sites (1,000) cost their hub, over loopback. They are one process with an engine and a link for each
# (tests/bench/fleet.c). Prints lines of NAME VALUE UNIT; judges nothing.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"
kedge=${KEDGE:-$root/build/kedge} sites=${SITES:-1000} seconds=${SECONDS_IDLE:-20}
need_tool jq jq
# That many sites that sync each write to one disk would measure the disk.
work=$(memory_folder many)
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
trap 'end_process "$work/fleet.pid" KILL; sites_stop; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP

hub_cpu_ms() {
	awk '{ print ($14 + $15) * 10 }' "/proc/$(cat "$work/hub/kedge.pid")/stat"
}
hub_kib() { # VmRSS or VmHWM
	sed -n "s/^$1:[^0-9]*\([0-9]*\).*/\1/p" "/proc/$(cat "$work/hub/kedge.pid")/status"
}
ask() { # COMMAND...: of the sites
	local answer
	printf '%s\n' "$*" >&"${fleet[1]}"
	read -r answer <&"${fleet[0]}" || die "the sites have ended: $(tail -n 1 "$work/fleet.log")"
	printf '%s\n' "$answer"
}
all_are_even() {
	[ "$(ask state)" = "linked $sites even $sites" ]
}
# until_even NAME COMMAND...: how long it takes from a command on, and what a site costs the hub meanwhile
until_even() {
	local name=$1 before begun
	shift
	before=$(hub_cpu_ms) begun=$(now_ms)
	ask "$@" >/dev/null
	until_true 600 all_are_even || die "not all sites get even: $(ask state)"
	echo "many_${name}_ms $(($(now_ms) - begun)) ms"
	echo "many_${name}_cpu_us $((($(hub_cpu_ms) - before) * 1000 / sites)) us/site"
}

admin_url=http://127.0.0.1:$(free_port)
hub_start --quota-backend-bytes $((8 << 30)) --listen-admin-urls "$admin_url"
alone=$(hub_kib VmRSS)
mkdir "$work/scratch"
coproc fleet { exec "$root/build/release/tests/bench/fleet" "$work/hub/data" "$work/scratch" "$sites" \
	"127.0.0.1:$(cat "$work/hub/sync.port")" 2>"$work/fleet.log"; }
echo "${fleet_PID:?}" >"$work/fleet.pid"
read -r _ <&"${fleet[0]}" || die "the sites do not start: $(tail -n 1 "$work/fleet.log")"
sleep 2 # the hub looks at its list once a second
until_even dial dial
sleep 70 # until their objects of kind Site are written, which is twice
before=$(hub_cpu_ms)
sleep "$seconds"
echo "many_idle_cpu_us $((($(hub_cpu_ms) - before) * 1000 / seconds / sites)) us/s/site"
echo "many_site_kib $((($(hub_kib VmRSS) - alone) / sites)) KiB"

# Every site has ten changes when the hub comes back.
ask cut >/dev/null
kedge_stop "$work/hub"
ask put 10 1000 >/dev/null
begun=$(now_ms)
hub_start
echo "many_start_ms $(($(now_ms) - begun)) ms"
until_even back dial
begun=$(now_ms)
status_of "$work/hub" >"$work/status"
echo "many_status_ms $(($(now_ms) - begun)) ms"
fetch() { # NAME URL
	curl -fsS -o /dev/null -w "many_$1_s %{time_total} s\nmany_$1_bytes %{size_download} B\n" "$2"
}
fetch metrics "$(endpoint_of "$work/hub")/metrics"
fetch page "$admin_url/"
echo "many_peak_kib $(hub_kib VmHWM) KiB"
