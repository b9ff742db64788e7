#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Sites and their hub under all that can happen to them: cuts, kills, restores, copies, wrong clocks, strangers.
# Each scenario ends with the same questions: are the sides equal, and where is each acknowledged write.
# Without Kubernetes: chaosload writes as apiservers do, and keeps the ledger.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"

scenarios=(cuts kills away restored rejoined snapshot clone clock twenty strangers parts boxes)

usage() {
	cat <<TEXT
usage: chaos.sh [--only NAME] [--seed N] [--long] [--deletes N] [--kedge PROGRAM] [--heavy] [--keep]

  --only     one scenario, of: ${scenarios[*]}
  --seed     replays what is cut and killed when; what the servers meet is never quite the same
  --long     five times as many cuts and kills
  --deletes  one write in N is a delete (12); 0: none
  --heavy    PROGRAM is a sanitized one: nobody asks how much memory it takes
  --keep     keep data and logs

Ends with "N passed, N failed"; exit status 0 passed, 1 failed, 77 skipped.
TEXT
}

only='' deletes=12 seed=$((RANDOM * 32768 + RANDOM)) times=1 heavy='' keep='' kedge=$root/build/kedge
while [ $# -gt 0 ]; do
	case $1 in
	--only) only=$2; shift ;;
	--seed) seed=$2; shift ;;
	--long) times=5 ;;
	--deletes) deletes=$2; shift ;;
	--kedge) kedge=$2; shift ;;
	--heavy) heavy=yes ;;
	--keep) keep=yes ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done
need_tool jq jq
need_tool python3 python3
[ -x "$kedge" ] || die "there is no program $kedge; run 'make' first"

tool=$(cache_root)/chaosload
mkdir -p "$(cache_root)"
(
	need_go
	go_env readonly
	cd "$root/tests/sync/partition/chaosload" && go_fetch . && go build -o "$tool.new" . && mv "$tool.new" "$tool"
) || exit $?

base=$(mktemp -d "${TMPDIR:-/tmp}/kedge-chaos.XXXXXX")
work=$base
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"

children=()
cleanup() {
	local status=$?
	trap - EXIT INT TERM HUP
	[ ${#children[@]} -eq 0 ] || kill "${children[@]}" 2>/dev/null || true
	for work in "$base"/*/ "$base"/strangers/other/; do
		work=${work%/}
		sites_stop || true
	done
	if [ "$status" -eq 0 ] && [ -z "$keep" ]; then rm -rf "$base"; else say "data and logs are in $base"; fi
	exit "$status"
}
trap cleanup EXIT
set -E
trap 'say "error: this failed: $BASH_COMMAND"' ERR
trap 'exit 130' INT TERM HUP

# Prints the sync status and the end of the log of each server, because CI does not keep the files.
describe_servers() {
	local dir
	for dir in "$work"/*/; do
		[ -f "$dir/serve.env" ] || continue
		echo "-- $(basename "$dir")"
		status_of "$dir" 2>&1 | jq -c '(.peers // .sites // [])[]' 2>&1 | head -n 3
		find "$dir" -maxdepth 1 -name 'kedge.*.log' | sort -V | tail -n 1 | xargs -r grep -v -e conflict -e concurrently | tail -n 6
	done | head -n 40
}

passed=0 failed=0
check() { # SENTENCE COMMAND...
	local sentence=$1 log=$base/check.log
	shift
	if "$@" >"$log" 2>&1; then
		passed=$((passed + 1))
		printf '  ok    %s%s\n' "$sentence" "$(grep -m 1 -o '[0-9]* keys equal.*' "$log" | sed 's/^/: /' || true)"
	else
		failed=$((failed + 1))
		printf '  FAIL  %s\n' "$sentence"
		{ tail -n 20 "$log"; describe_servers || true; } | cut -c 1-1500 | sed 's/^/        /'
	fi
}
within() { # SECONDS COMMAND...
	until_true "$@" || {
		shift
		"$@"
	}
}
between() { # LEAST MOST: a number of milliseconds, as seconds
	local ms=$(($1 + RANDOM % ($2 - $1 + 1)))
	printf '%d.%03d\n' $((ms / 1000)) $((ms % 1000))
}

# --- sides, load, ledger ------------------------------------------------------------------------

at_hub() { # SITE
	printf '%s.hub=%s,/sites/%s,%s,%s\n' "$1" "$(keys_endpoint "$work/hub")" "$1" "$work/hub/data" "$1"
}
at() { # SITE
	printf '%s=%s,,%s\n' "$1" "$(endpoint_of "$work/$1")" "$work/$1/data"
}
# load TAG SECONDS SIDE...: tags differ in one ledger.
load() {
	local tag=$1 seconds=$2 side sides=()
	shift 2
	for side in "$@"; do sides+=(-side "$side"); done
	"$tool" load -ledger "$work/ledger" -tag "$tag" -deletes "$deletes" -seed $((seed + ${#tag})) -for "${seconds}s" "${sides[@]}" >>"$work/load.log" 2>&1
}
load_behind() {
	load "$@" &
	loading=$!
	children+=("$loading")
}
load_end() {
	wait "$loading" || die "the load ended: $(tail -n 3 "$work/load.log")"
	children=()
}
nothing_lost() { # SIDE...
	local side sides=()
	for side in "$@"; do sides+=(-side "$side"); done
	"$tool" check -ledger "$work/ledger" -memory "$work/listed" -kedge "$kedge" "${sides[@]}"
}
# Without the shell's word about it.
kill9() { # DIR
	disown "$(cat "$1/kedge.pid")" 2>/dev/null || true
	kedge_kill "$1"
}
# What every scenario with one site ends with.
end_even() { # SITE
	check "both sides know all that the other knows" within 60 is_even "$1"
	check "both sides are equal and no acknowledged write is lost" nothing_lost "$(at "$1")" "$(at_hub "$1")"
}
metric_of() { # DIR NAME [SITE]
	local url
	url=$(endpoint_of "$1")
	curl -sf "$url/metrics" | awk -v name="$2" -v site="${3:-}" '
		$1 == name || (site != "" && $1 == name "{site=\"" site "\"}") { found = int($2) }
		END { if (found != "") print found }'
}
is_more() { # DIR NAME THAN
	local now
	now=$(metric_of "$1" "$2")
	[ "${now:-0}" -gt "$3" ] || {
		echo "$2 is ${now:-missing}, was $3"
		return 1
	}
}
has_text() { # PATTERN FILE...
	grep -qsE -- "$@" || {
		echo "nothing says: $1; the last that is said:"
		tail -qn 3 "${@:2}"
		return 1
	}
}
has_no_text() { # PATTERN FILE...
	! grep -hE -- "$@"
}
one_site() { # NAME
	hub_start
	site_invite "$1"
	site_start "$1"
	within 60 is_even "$1"
}

# --- 1, 2: cuts and kills -----------------------------------------------------------------------

one_cut() { # SITE
	local what=$((RANDOM % 6)) n
	case $what in
	0) wire "$1" cut ;;
	1) wire "$1" hole ;;
	2) wire "$1" hole-up ;;
	3) wire "$1" hole-down ;;
	4) wire "$1" rate 10000 ;;
	5) for n in 1 2 3 4 5; do
		wire "$1" cut
		sleep "$(between 20 120)"
		wire "$1" up
		sleep "$(between 20 200)"
	done ;;
	esac >/dev/null
	sleep "$(between 300 1500)"
	wire "$1" up >/dev/null
	wire "$1" rate 0 >/dev/null
	printf '%s ' "$(awk -v n=$((what + 1)) '{ print $n }' <<<"cut hole hole-up hole-down slow flapping")"
}

scenario_cuts() {
	local n
	one_site a
	load_behind w $((15 * times)) "$(at a)" "$(at_hub a)"
	printf '  '
	for ((n = 0; n < 10 * times; n++)); do
		sleep "$(between 0 400)"
		one_cut a
	done
	printf '\n'
	load_end
	end_even a
}

scenario_kills() {
	local n who
	one_site a
	load_behind w $((10 * times)) "$(at a)" "$(at_hub a)"
	printf '  '
	for ((n = 0; n < 6 * times; n++)); do
		sleep "$(between 200 1500)"
		who=a
		[ $((RANDOM % 2)) -eq 0 ] || who=hub
		printf '%s ' "$who"
		kill9 "$work/$who"
		sleep "$(between 0 400)"
		kedge_start "$work/$who"
	done
	printf '\n'
	load_end
	end_even a
	check "no restart was taken for a copy" has_no_text 'incarnation' "$work"/*/kedge.*.log
}

# --- 3: away while the hub's log goes -----------------------------------------------------------

scenario_away() {
	local compared
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	wire a cut >/dev/null
	load ww 2 "$(at a)" "$(at_hub a)"
	# More than a hub keeps for a site that is away, then the sweep.
	"$tool" churn -side "$(at_hub a)" -count 70000
	"$tool" compact -side "$(at_hub a)"
	load www 1 "$(at_hub a)"
	compared=$(metric_of "$work/hub" kedge_sync_comparisons_total a)
	wire a up >/dev/null
	end_even a
	check "they compared what they have" test "$(($(metric_of "$work/hub" kedge_sync_comparisons_total a) +
		$(metric_of "$work/a" kedge_sync_comparisons_total a)))" -gt "${compared:-0}"
}

# --- 4: old backups -----------------------------------------------------------------------------

# The site is set back to what it was; its hub has gone on. watermark: newer, older, none
set_back() {
	local watermark=$1
	within 60 is_even a
	nothing_lost "$(at a)" "$(at_hub a)" >"$work/before.$watermark" 2>&1 || true # what the journal has now goes with the folder
	kill9 "$work/a"
	load "$watermark.away" 1 "$(at_hub a)"
	mv "$work/a/data" "$work/a/data.$watermark"
	cp -a "$work/backup" "$work/a/data"
	case $watermark in
	newer) cp -a "$work/a/data.$watermark/sync/witness" "$work/a/data/sync/witness" ;;
	none) rm "$work/a/data/sync/witness" ;;
	esac
	kedge_start "$work/a"
	load "$watermark.back" 2 "$(at a)" "$(at_hub a)"
	check "set back, watermark $watermark: both sides know all that the other knows" within 60 is_even a
	check "both sides are equal and no acknowledged write is lost" nothing_lost "$(at a)" "$(at_hub a)"
}

scenario_restored() {
	local watermark
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	kedge_stop "$work/a"
	cp -a "$work/a/data" "$work/backup"
	kedge_start "$work/a"
	load later 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	for watermark in newer older none; do
		set_back "$watermark"
	done
}

# The name is given to what was restored, which is another site to the hub from then on.
rejoin() { # add|replace
	[ "$1" = replace ] || "$kedge" site remove a --data-dir "$work/hub/data" >"$work/rejoin.log" 2>&1
	"$kedge" site "$1" a --data-dir "$work/hub/data" --output json >"$work/a.invitation"
	"$kedge" join "$(jq -r .token <"$work/a.invitation")" --data-dir "$work/a/data" >>"$work/rejoin.log" 2>&1
	kedge_start "$work/a"
	# Until the first full resync, the hub treats a delete in the twin as a clean-up and takes the object back.
	[ "$1" = replace ] || within 60 is_even a
	load back 2 "$(at a)" "$(at_hub a)"
	end_even a
}
# The machine is lost, after the hub had all of it.
lose() {
	within 60 is_even a
	nothing_lost "$(at a)" "$(at_hub a)" >"$work/before" 2>&1 || true # what the journal has now goes with the folder
	kill9 "$work/a"
	mv "$work/a/data" "$work/a/data.lost"
}

scenario_rejoined() {
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	kedge_stop "$work/a"
	cp -a "$work/a/data" "$work/backup"
	kedge_start "$work/a"
	load later 2 "$(at a)" "$(at_hub a)"
	lose
	cp -a "$work/backup" "$work/a/data"
	rm -r "$work/a/data/sync"
	rejoin add
}

scenario_snapshot() {
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	"$kedge" snapshot save "$work/snapshot" --data-dir "$work/a/data" >"$work/snapshot.log" 2>&1
	load later 2 "$(at a)" "$(at_hub a)"
	lose
	"$kedge" snapshot restore "$work/snapshot" --data-dir "$work/a/data" >>"$work/snapshot.log" 2>&1
	rejoin replace
}

# --- 5: two of one ------------------------------------------------------------------------------

is_kept_out() {
	status_of "$work/copy" | jq -en 'input | .hub | contains("another machine has been connected as site a")'
}
scenario_clone() {
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	kedge_stop "$work/a"
	mkdir "$work/copy"
	cp -a "$work/a/data" "$work/copy/data"
	kedge_start "$work/a"
	kedge_start "$work/copy"
	load both 4 "$(at a)" "$(at copy)" "$(at_hub a)"
	check "the second is kept out" within 60 is_kept_out
	nothing_lost "$(at a)" "$(at_hub a)" >"$work/before" 2>&1 || true # what the journal has now goes with the folder
	kedge_stop "$work/a"
	kedge_stop "$work/copy"
	"$kedge" join "$("$kedge" site replace a --data-dir "$work/hub/data" 2>"$work/token.log")" --replace \
		--data-dir "$work/copy/data" >"$work/join.log" 2>&1 || die "it does not join: $(cat "$work/join.log")"
	mv "$work/a/data" "$work/a/data.first"
	mv "$work/copy/data" "$work/a/data"
	kedge_start "$work/a"
	end_even a
}

# --- 6: a clock five years ahead ----------------------------------------------------------------

# ahead SECONDS: the date at site a from its next start on; tests/faults/clock/shift.c shows it.
ahead() {
	python3 -c 'import struct, sys; sys.stdout.buffer.write(struct.pack("=3q", int(sys.argv[1]), 0, 0))' "$1" >"$work/clocks"
	printf '#!/bin/sh\nLD_PRELOAD=%s KEDGE_TEST_CLOCKS=%s exec "%s" "$@"\n' "$work/shift.so" "$work/clocks" "$real" >"$work/ahead"
	chmod +x "$work/ahead"
}

scenario_clock() {
	local real=$kedge
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	kedge_stop "$work/a"
	"${CC:-cc}" -O1 -shared -fPIC -o "$work/shift.so" "$root/tests/faults/clock/shift.c"
	ahead $((1800 * 24 * 3600))
	kedge=$work/ahead
	kedge_start "$work/a"
	kedge=$real
	load ahead 3 "$(at a)" "$(at_hub a)"
	check "the hub says whose clock is wrong" within 10 has_text 'clock' "$work"/hub/kedge.*.log
	end_even a
	kedge_stop "$work/a"
	kedge_start "$work/a"
	load back 2 "$(at a)" "$(at_hub a)"
	check "the clock is right again: both sides know all that the other knows" within 60 is_even a
	check "both sides are equal and no acknowledged write is lost" nothing_lost "$(at a)" "$(at_hub a)"
}

# --- 7: many sites and one hub ------------------------------------------------------------------

all_even() { # SITE...
	local states
	states=$(status_of "$work/hub" | jq -r '.sites[] | "\(.site) \(.state)"')
	[ "$(grep -c ' even$' <<<"$states")" -eq $# ] || {
		echo "$states"
		return 1
	}
}

memory_of() { # DIR: the most that its server had, in MiB
	awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$(cat "$1/kedge.pid")/status"
}

scenario_twenty() {
	local n sites=() sides=() most=0 memory
	for n in {01..20}; do sites+=("s$n"); done
	hub_start
	for n in "${sites[@]}"; do
		site_invite "$n"
		site_start "$n"
	done
	for n in "${sites[@]}"; do sides+=(-side "$(at "$n")" -side "$(at_hub "$n")"); done
	"$tool" load -ledger "$work/ledger.all" -tag w -deletes "$deletes" -seed "$seed" -for 5s -writers 1 -pause 40ms \
		"${sides[@]}" >"$work/load.log" 2>&1 &
	loading=$!
	sleep 2
	kill9 "$work/hub"
	sleep 0.5
	kedge_start "$work/hub"
	load_end
	check "20 sites and their hub know all of each other" within 60 all_even "${sites[@]}"
	[ -n "$heavy" ] || check "the hub took at most 256 MiB" test "$(memory_of "$work/hub")" -le 256
	for n in "${sites[@]}"; do
		memory=$(memory_of "$work/$n")
		[ "$memory" -le "$most" ] || most=$memory
	done
	printf '        the hub had %s MiB at most, the largest site %s MiB\n' "$(memory_of "$work/hub")" "$most"
	[ -n "$heavy" ] || check "each site took at most 96 MiB" test "$most" -le 96
	for n in "${sites[@]}"; do
		"$tool" check -within 20s -own "$n" -ledger "$work/ledger.all" -kedge "$kedge" -side "$(at "$n")" \
			-side "$(at_hub "$n")" >>"$work/check.all" 2>&1 || echo "$n: see $work/check.all" >>"$work/check.bad"
	done
	check "each is equal to its twin and no acknowledged write is lost" test ! -e "$work/check.bad"
}

# --- 8: strangers -------------------------------------------------------------------------------

counts_more() { # NAME COMMAND...: of the hub
	local before
	before=$(metric_of "$work/hub" "$1")
	"${@:2}"
	within 5 is_more "$work/hub" "$1" "${before:-0}"
}
noise() {
	head -c 100000 /dev/urandom >"/dev/tcp/127.0.0.1/$1" || true # the hub may well hang up before
}
stranger() { # PATTERN ARGUMENTS...
	"$tool" stranger -seed "$seed" "${@:2}" >"$work/stranger.log" 2>&1
	has_text "$1" "$work/stranger.log"
}
# From now on the wire of the site leads elsewhere.
wire_to() { # NAME PORT
	local wire
	wire=$(tr '\0' '\n' <"/proc/$(cat "$work/$1.wire.pid")/cmdline" | sed -n 3p)
	end_process "$work/$1.wire.pid" TERM
	rm -f "$work/$1.wire"
	python3 "$root/tests/sync/partition/proxy.py" "$wire" "$2" "$work/$1.wire" </dev/null >"$work/$1.wire.log" 2>&1 &
	echo $! >"$work/$1.wire.pid"
	until_true 10 test -S "$work/$1.wire"
}
hub_is_as_before() {
	"$tool" check -ledger "$work/ledger" -kedge "$kedge" -side "$(at a)" -side "$(at_hub a)" -within 10s
}

scenario_strangers() {
	local port record all=$work
	one_site a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	port=$(cat "$work/hub/sync.port")
	check "noise on the port: the hub goes on" noise "$port"
	check "a client without a certificate is refused and counted" counts_more kedge_sync_unauthenticated_total \
		stranger 'certificate' -side "hub=127.0.0.1:$port,"

	work=$all/other
	mkdir "$work"
	hub_start
	site_invite b
	site_start b
	within 60 is_even b
	check "a certificate of another hub is refused" stranger 'refused' -side "hub=127.0.0.1:$port," -identity "$work/b/data/sync/site.pem"
	wire_to b "$port"
	check "a site that is led to another hub says that it does not trust it" within 40 has_text 'not trusted' "$work"/b/kedge.*.log
	"$kedge" site add c --data-dir "$work/hub/data" --address "127.0.0.1:$port" --output json >"$work/c.invitation"
	check "a token is of no use at another hub" bash -c "! '$kedge' join \"\$(jq -r .token <'$work/c.invitation')\" --data-dir '$work/c' 2>&1"
	sites_stop
	work=$all

	record=$(free_port)
	"$tool" record -side "here=127.0.0.1:$record," -side "hub=127.0.0.1:$port," -ledger "$work/said" -for 4s >"$work/record.log" 2>&1 &
	children+=($!)
	until_true 5 grep -q listening "$work/record.log"
	wire_to a "$record"
	within 60 is_even a
	load ww 2 "$(at a)"
	sleep 2
	wire_to a "$port"
	check "what a site said before, replayed, is refused" "$tool" replay -side "hub=127.0.0.1:$port," -ledger "$work/said"
	check "noise in a stream with a good certificate closes it, and is counted" counts_more kedge_sync_frames_malformed_total \
		stranger 'refused' -side "hub=127.0.0.1:$port," -identity "$work/a/data/sync/site.pem"
	check "the site comes back" within 40 is_even a
	check "nothing was changed by any of it" hub_is_as_before

	"$kedge" site remove a --data-dir "$work/hub/data" >/dev/null
	check "a removed site is refused and counted" within 20 is_more "$work/hub" kedge_sync_not_admitted_total 0
	check "it says so itself" within 20 has_text 'removed' "$work"/a/kedge.*.log
	check "and so does its status" bash -c "'$kedge' status --data-dir '$work/a/data' | grep removed"
	load www 1 "$(at a)"
	check "the hub still lives" status_of "$work/hub"
}

# --- 9: a hub that has a part, and another one soon ---------------------------------------------

hub_takes() { # NAMESPACES
	"$kedge" site set a --namespaces "$1" --data-dir "$work/hub/data" >>"$work/parts.log"
}
count_changes() {
	cat "$work"/hub/kedge.*.log | grep -c 'set of replicated namespaces has changed'
}
scenario_parts() {
	local n lists=('ns0' '*' 'ns1,ns2' 'ns*' 'ns3,ns0' 'none' 'ns1' '*')
	hub_start --sync-compare-interval 5s
	site_invite a
	site_start a --sync-compare-interval 5s
	within 60 is_even a
	load w 2 "$(at a)" "$(at_hub a)"
	within 60 is_even a
	check "both sides are equal and no acknowledged write is lost" nothing_lost "$(at a)" "$(at_hub a)"
	# At the site alone: what a hub's client writes in a namespace that goes stays there.  With pauses: a change
	# begins when nothing is under way.
	"$tool" load -ledger "$work/ledger" -tag part -deletes "$deletes" -seed "$seed" -for $((12 * times))s -writers 1 -pause 300ms \
		-side "$(at a)" >>"$work/load.log" 2>&1 &
	loading=$!
	children+=("$loading")
	for ((n = 0; n < 8 * times; n++)); do
		hub_takes "${lists[n % ${#lists[@]}]}"
		sleep "$(between 200 2200)"
		[ $((n % 4)) -ne 3 ] || {
			hub_takes 'ns2'
			sleep "$(between 200 1500)"
			kill9 "$work/hub"
			kedge_start "$work/hub"
		}
	done
	load_end
	check "the hub took other namespaces again and again" test "$(count_changes)" -ge 3
	check "the site alone has all that was written" nothing_lost "$(at a)"
	hub_takes '*'
	end_even a
}

# --- 10: a site that is two boxes ---------------------------------------------------------------

role_is() { # BOX ROLE
	"$kedge" pair status --data-dir "$work/$1/data" --output json 2>>"$work/pair.log" | jq -en --arg role "$2" 'input | .role == $role' >/dev/null
}
leads() {
	if role_is a leads; then echo a; elif role_is b leads; then echo b; fi
}
are_pair() {
	[ -n "$(leads)" ] && { role_is a follows || role_is b follows; }
}
one_pair() { # a and b are the site a
	local witness
	hub_start
	site_invite a
	witness=127.0.0.1:$(free_port)
	mkdir -p "$work/a" "$work/b" "$work/witness"
	"$kedge" witness --listen "$witness" --data-dir "$work/witness" </dev/null 2>"$work/witness/log" &
	echo $! >"$work/witness/kedge.pid"
	until_true 20 grep -q 'ready to witness' "$work/witness/log"
	"$kedge" pair create --data-dir "$work/a/data" --address "127.0.0.1:$(free_port)" --witness "$witness" --output json >"$work/token"
	jq -r .token <"$work/token" | "$kedge" pair join - --data-dir "$work/b/data" >"$work/pair.log"
	"$kedge" join "$(cat "$work/a.token")" --data-dir "$work/a/data" >>"$work/pair.log"
	kedge_start "$work/a"
	kedge_start "$work/b"
	within 60 are_pair
}
one_fault() {
	local leader other what=$((RANDOM % 6))
	leader=$(leads)
	other=$([ "$leader" = a ] && echo b || echo a)
	case $what in
	0 | 1) kill9 "$work/${leader:-a}" ;;
	2) kill9 "$work/$other" ;;
	3) "$kedge" pair switch --data-dir "$work/$other/data" >>"$work/pair.log" 2>&1 || true ;;
	4) wire a cut >/dev/null ;;
	5) # both, as when the power fails
		kill9 "$work/a"
		kill9 "$work/b"
		;;
	esac
	sleep "$(between 100 5000)"
	wire a up >/dev/null
	for other in a b; do
		[ -f "$work/$other/kedge.pid" ] || kedge_start "$work/$other"
	done
	printf '%s ' "$(awk -v n=$((what + 1)) '{ print $n }' <<<"leader leader follower switch cable both")"
	within 60 are_pair
}
are_equal() { # the two boxes
	local box
	for box in a b; do
		curl -sf "$(endpoint_of "$work/$box")/v3/kv/range" -d '{"key":"AA==","range_end":"AA=="}' | jq -c .kvs >"$work/$box.keys"
	done
	cmp "$work/a.keys" "$work/b.keys"
}

scenario_boxes() {
	local n
	one_pair
	load_behind w $((60 * times)) "$(at a)" "$(at b)" "$(at_hub a)"
	printf '  '
	for ((n = 0; n < 8 * times; n++)); do
		sleep "$(between 200 1500)"
		one_fault
	done
	printf '\n'
	load_end
	role_is a leads || "$kedge" pair switch --data-dir "$work/a/data" >>"$work/pair.log"
	within 60 role_is a leads
	end_even a
	check "both boxes have the same" within 20 are_equal
	check "the site has kept its identity" has_no_text 'incarnation' "$work"/[ab]/kedge.*.log
}

# --- all ----------------------------------------------------------------------------------------

printf 'seed %s\n' "$seed"
for scenario in "${scenarios[@]}"; do
	[ -z "$only" ] || [ "$only" = "$scenario" ] || continue
	RANDOM=$seed
	work=$base/$scenario
	mkdir "$work"
	begun=$SECONDS
	printf '%s\n' "$scenario"
	"scenario_$scenario"
	sites_stop
	printf '        %s s\n' $((SECONDS - begun))
done
[ $((passed + failed)) -gt 0 ] || die "there is no scenario '$only'"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
