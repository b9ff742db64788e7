#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# many_sites.sh [SITES] : connects many simulated sites (tests/bench/fleet.c) to two hubs over one etcd. Every
# REPORT_SECONDS (default 60), it prints how many are in sync. It measures how long a write in the cloud takes to reach
# a site that is in sync, during the first sync of the others and afterwards. Then one hub is killed, and all sites must
# get in sync at the other hub. Each phase prints its CPU times. A missed target for time or memory is reported and does
# not fail the test; a phase that takes more than PHASE_SECONDS (default 900) does. Each site has OBJECTS objects of 2
# kB (default 20). DIALS sites connect at a time (default 512); on a busy machine, fewer avoid timeouts.
# Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"
sites=${1:-100}

objects=${OBJECTS:-20}
phase_seconds=${PHASE_SECONDS:-900}
report_seconds=${REPORT_SECONDS:-60}
failover_target_seconds=120
memory_target_kb=250
cloud_writes_max=1000

pid_of() { cat "$work/$1.pid"; }
status_kb() { awk -v name="$2:" '$1 == name { print int($2 * 1.024) }' "/proc/$(pid_of "$1")/status"; }
open_files() { find "/proc/$(pid_of "$1")/fd" -mindepth 1 | wc -l; }

declare -A cpu_before=()
# cpu_used LABEL PROCESS... : appends the CPU time that the processes have used since the last call to $cpu_report.
cpu_used() {
	local label=$1 name total=0 used
	shift
	for name in "$@"; do
		[ -e "$work/$name.pid" ] || return 0
		total=$((total + $(awk '{ print ($14 + $15) * 10 }' "/proc/$(pid_of "$name")/stat")))
	done
	used=$((total - ${cpu_before[$label]:-0}))
	cpu_before[$label]=$total
	cpu_report+="${cpu_report:+, }$label $((used / 1000)).$((used % 1000 / 100)) s"
}

# phase_end [WHAT] : reports the phase, if it has a name, and begins the next one.
phase_end() {
	cpu_report=""
	cpu_used "hub 0" hub0
	cpu_used "hub 1" hub1
	cpu_used etcd m0 m1 m2
	cpu_used sites fleet
	elapsed_seconds=$((($(now_ms) - ${phase_begin:-0}) / 1000))
	phase_begin=$(now_ms)
	[ $# = 0 ] || say "$1: $elapsed_seconds s; CPU time: $cpu_report"
}

# report_memory SITES : of the second hub, which serves that many sites.
report_memory() {
	local resident
	resident=$(status_kb hub1 VmRSS)
	site_kb=$(((resident - empty_kb) / $1))
	say "hub 1 with $1 sites: $((resident / 1000)) MB (peak $(($(status_kb hub1 VmHWM) / 1000)) MB," \
		"$((empty_kb / 1000)) MB without sites), $site_kb kB per site, $(open_files hub1) open files," \
		"$(du -sm "$work/hub1/mirrors" 2>/dev/null | cut -f1) MiB of scratch files"
}

ask() { # COMMAND...: of the sites
	local answer
	printf '%s\n' "$*" >&"${fleet[1]}"
	read -r answer <&"${fleet[0]}" || die "the sites have ended: $(tail -n 1 "$work/fleet.log")"
	printf '%s\n' "$answer"
}

until_even() { # WHAT [COMMAND]: the command runs after each report
	local state seconds=0 next_report=$report_seconds
	while [ "$seconds" -lt "$phase_seconds" ]; do
		state=$(ask state) || exit
		if [ "$state" = "linked $sites even $sites" ]; then
			phase_end "$1"
			return
		fi
		seconds=$((($(now_ms) - phase_begin) / 1000))
		if [ "$seconds" -ge "$next_report" ]; then
			say "after $seconds s: ${state##* } in sync"
			next_report=$((next_report + report_seconds))
			"${@:2}"
		fi
		sleep 0.5
	done
	phase_end "$1 (not finished: $(ask state) of $sites)"
	grep -hv '"level":"info"' "$work"/hub?.log | tail -n 10 >&2
	echo "0 passed, 1 failed"
	exit 1
}

# The first sites connect first, so they are in sync while the others still wait.
write_to_first_sites() { python3 "$here/cloud.py" "${members_ports[0]}" 20 20 20 >/dev/null; }

ulimit -n "$(ulimit -Hn)"
members_flags=(--quota-backend-bytes $((8 << 30))) # 10,000 sites nearly fill the default quota.
hubs_begin
hub_start 0
is_up "${client_ports[0]}"
hub_start 1
is_up "${client_ports[1]}"
empty_kb=$(status_kb hub1 VmRSS)
mkdir "$work/scratch"
coproc fleet { exec "$build/tests/bench/fleet" "$work/hub0" "$work/scratch" "$sites" \
	"127.0.0.1:${hub_ports[0]}" "127.0.0.1:${hub_ports[1]}" 2>"$work/fleet.log"; }
echo "${fleet_PID:?}" >"$work/fleet.pid"
disown "$fleet_PID"
read -r _ <&"${fleet[0]}" || die "the sites do not start: $(tail -n 1 "$work/fleet.log")"
knows_all() { [ "$("$kedge" site list --data-dir "$work/hub1" --output json | jq length)" = "$sites" ]; }
until_true "$phase_seconds" knows_all || die "the other hub does not know all sites"
say "the list of $sites sites has $("${etcdctl[@]}" get /sites.hub/list --print-value-only | wc -c) bytes in etcd"
ask put "$objects" 2000 >/dev/null
phase_end
ask dial "${DIALS:-512}" >/dev/null
until_even "first sync of $sites sites with $objects objects each" write_to_first_sites
say "from a write in the cloud to one of the first sites, meanwhile: $(ask delays)"
say "etcd: $("${etcdctl[@]}" endpoint status -w json |
	jq -r '.[0].Status | "\(.header.revision) revisions, \(.dbSize / 1e6 | floor) MB"')"
report_memory $(((sites + 1) / 2))

sleep 10
phase_end "idle"
ask delays >/dev/null
put=$(python3 "$here/cloud.py" "${members_ports[0]}" "$sites" 20 "$cloud_writes_max") || die "no writes in the cloud"
sleep 1
phase_end "20 writes a second in the cloud"
say "from a write in the cloud to the idle site: $(ask delays); until etcd had it: $put"

end_process "$work/hub0.pid" KILL
sleep 0.5 # until the links are known to be gone
until_even "from the end of hub 0 until all sites are in sync at hub 1"
report_memory "$sites"
[ "$elapsed_seconds" -le "$failover_target_seconds" ] || say "missed: the target is $failover_target_seconds s"
[ "$site_kb" -le "$memory_target_kb" ] || say "missed: the target is $memory_target_kb kB per site, at 10,000 sites"
echo "1 passed, 0 failed"
