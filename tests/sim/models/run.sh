#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [--long] [--show NAME] : checks the models exhaustively with spin (docs/internals/simulator.md).
#
# Every row below is a run: what must come out, its name, the model and its switches.  "holds" means
# that the whole state space was searched and nothing was found; "fails" that a counterexample was;
# "ends" and "endless" are the same for windows that never cease.  --long adds the big ones (15
# minutes, 5 GB); --show prints a counterexample step by step.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/lib.sh

rows() {
	cat <<'ROWS'
holds    log                    log
holds    log-restore            log -DRESTORE -DDOTS=2
holds    log-oversend           log -DOVERSEND -DDOTS=2 -DQUEUE=3
fails    no-barrier             log -DRESTORE -DNO_BARRIER
fails    barrier-spares-head    log -DRESTORE -DBARRIER_SPARES_HEAD
fails    no-wildcard            log -DNO_WILDCARD
fails    live-dots              log -DLIVE_DOTS
fails    discard                log -DDISCARD -DVANISH
fails    restored-spares        log -DRESTORE -DRESTORED_SPARES
fails    restored-reads-on      log -DRESTORE -DRESTORED_READS_ON -DDOTS=2
ends     log-ends               log -DPROGRESS -DDOTS=2
endless  always-relay           log -DPROGRESS -DDOTS=2 -DALWAYS_RELAY
holds    crash                  incarnation -DCRASH
holds    restore-files          incarnation -DCRASH -DRESTORE_FILES
holds    restore-machine        incarnation -DCRASH -DRESTORE_MACHINE -DPEERS=1
holds    clone-disk             incarnation -DCLONE_DISK
holds    clone-machine          incarnation -DCLONE_MACHINE -DPEERS=1
fails    no-bump                incarnation -DRESTORE_FILES -DNO_BUMP
fails    no-watermark           incarnation -DRESTORE_FILES -DNO_WATERMARK
fails    no-watermark-clone     incarnation -DCLONE_DISK -DNO_WATERMARK
fails    no-memory              incarnation -DRESTORE_MACHINE -DPEERS=1 -DNO_MEMORY
fails    no-nonce               incarnation -DCLONE_MACHINE -DPEERS=1 -DNO_NONCE
fails    not-durable            incarnation -DCRASH -DNOT_DURABLE
fails    counted                incarnation -DCLONE_DISK -DCOUNTED
fails    machine-two-peers      incarnation -DRESTORE_MACHINE
fails    clone-two-peers        incarnation -DCLONE_MACHINE
holds    lineage                lineage
holds    lineage-no-fault       lineage -DFAULTS=0 -DOUTAGES=3
holds    lineage-two-faults     lineage -DFAULTS=2 -DOUTAGES=0
holds    lineage-promotion      lineage -DPROMOTIONS=1 -DWRITES=1
fails    lineage-0.3.0          lineage -DMISTAKE=TRUST_EPOCHS
fails    lineage-trust-tail     lineage -DMISTAKE=TRUST_TAIL
fails    lineage-trust-merge    lineage -DMISTAKE=TRUST_MERGE -DPROMOTIONS=1 -DWRITES=1
fails    lineage-empty-leads    lineage -DMISTAKE=EMPTY_LEADS
fails    lineage-used-vote      lineage -DMISTAKE=USED_VOTE
fails    lineage-no-yield       lineage -DMISTAKE=NO_YIELD
fails    lineage-unsure-stays   lineage -DMISTAKE=UNSURE_STAYS -DPROMOTIONS=1 -DWRITES=1
fails    lineage-stale-loses    lineage -DMISTAKE=STALE_LOSES
fails    lineage-no-peer-had    lineage -DMISTAKE=NO_PEER_HAD
ROWS
	[ "$long" = 0 ] || cat <<'ROWS'
holds    long-log-restore       log -DRESTORE
holds    long-log-oversend      log -DOVERSEND -DQUEUE=3
holds    long-clone-disk        incarnation -DCLONE_DISK -DCRASH -DWRITES=4 -DREVISIONS=8 -DINCARNATIONS=4
holds    long-lineage-promotion lineage -DPROMOTIONS=1
holds    long-lineage-outages   lineage -DOUTAGES=2
holds    long-lineage-faults    lineage -DFAULTS=2 -DWRITES=1
holds    long-lineage-all       lineage -DFAULTS=2 -DOUTAGES=0 -DPROMOTIONS=1 -DWRITES=1
holds    pair                   pair -DWRITES=3
holds    pair-planned           pair -DBYES=1
holds    pair-planned-twice     pair -DBYES=2 -DWRITES=2 -DCRASHES=1
holds    pair-dead-box          pair -DDEATHS=1 -DCRASHES=1
holds    pair-dead-box-planned  pair -DDEATHS=1 -DBYES=1 -DCRASHES=1 -DWRITES=2
holds    pair-dead-box-late     pair -DDEATHS=1 -DLATE=2 -DCRASHES=1 -DWRITES=2
holds    pair-three-crashes     pair -DCRASHES=3 -DCUTS=2 -DWRITES=2
holds    pair-new-witness       pair -DRESTORES=1
holds    pair-new-witness-twice pair -DRESTORES=2 -DCUTS=2 -DCRASHES=1 -DWRITES=2
holds    pair-new-witness-late  pair -DRESTORES=1 -DLATE=1 -DCRASHES=1 -DWRITES=2
holds    pair-alone             pair -DFIRST_BOX
holds    pair-alone-dead-box    pair -DFIRST_BOX -DDEATHS=1 -DCRASHES=1
holds    pair-alone-planned     pair -DFIRST_BOX -DBYES=1 -DWRITES=2
holds    pair-available         pair -DAVAILABLE -DWRITES=2 -DCRASHES=1
holds    pair-behind            pair -DAVAILABLE -DBEHIND -DWRITES=2 -DCRASHES=1
holds    pair-behind-cuts       pair -DAVAILABLE -DBEHIND -DWRITES=2 -DCRASHES=1 -DCUTS=2
holds    pair-behind-dead-box   pair -DAVAILABLE -DBEHIND -DWRITES=2 -DCRASHES=1 -DDEATHS=1
holds    pair-behind-planned    pair -DAVAILABLE -DBEHIND -DWRITES=2 -DCRASHES=1 -DBYES=1
holds    pair-go-on             pair -DAVAILABLE -DGO_ON -DWRITES=2 -DCRASHES=1 -DDEATHS=1
fails    pair-discard           pair -DAVAILABLE -DDISCARD
fails    pair-old-turn          pair -DOLD_TURN -DDEATHS=1 -DCRASHES=1 -DWRITES=2
fails    pair-old-turn-late     pair -DOLD_TURN -DDEATHS=1 -DLATE=1 -DCRASHES=0 -DWRITES=2
fails    pair-learn-early       pair -DRESTORES=1 -DLEARN_EARLY
fails    pair-witness-forgets   pair -DWITNESS_FORGETS
fails    pair-ack-alone         pair -DACK_ALONE
fails    pair-ping              pair -DPING
fails    pair-boot-first        pair -DBOOT_FIRST
fails    pair-join-order        pair -DJOIN_ORDER
fails    pair-local-read        pair -DLOCAL_READ
fails    pair-publish-early     pair -DPUBLISH_EARLY
fails    pair-not-synced        pair -DNOT_SYNCED
fails    pair-compare-heads     pair -DCOMPARE_HEADS
fails    pair-refused-is-behind pair -DREFUSED_IS_BEHIND -DBYES=1
ROWS
}

long=0 show=
while [ $# -gt 0 ]; do
	case $1 in
	--long) long=1 ;;
	--show) show=$2 && shift ;;
	*) die "usage: tests/sim/models/run.sh [--long] [--show NAME]" ;;
	esac
	shift
done
need_tool spin spin
need_tool gcc gcc
memory_mb=$((long ? 8000 : 1900))
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# build MODEL SWITCHES... : pan, in $work.  -O0: compiling takes longer than searching.
build() {
	local model=$1
	shift
	cp "tests/sim/models/$model.pml" "$work/model.pml"
	(cd "$work" && spin -a "$@" model.pml >spin.log 2>&1 &&
		gcc -O0 -w $kind -DNOREDUCE -DCOLLAPSE -DMEMLIM=$memory_mb -o pan pan.c >>spin.log 2>&1) ||
		die "$model does not build: $(head -n 3 "$work/spin.log")"
}

# what_came : holds, fails, ends or endless; else what pan says went wrong.
what_came() {
	if grep -q '^pan:.*non-progress cycle' "$work/pan.log"; then
		echo endless
	elif grep -q 'assertion violated' "$work/pan.log"; then
		echo fails
	elif grep -qE 'out of memory|too small|not completed' "$work/pan.log" ||
		! grep -q 'errors: 0' "$work/pan.log"; then
		grep -m 1 -E 'out of memory|too small|not completed|pan:' "$work/pan.log" || echo "broke off"
	elif [ "$kind" = -DNP ]; then
		echo ends
	else
		echo holds
	fi
}

passed=0 failed=0
run() {
	local wanted=$1 name=$2 start came line
	shift 2
	start=$(now_ms)
	kind=-DSAFETY search=
	case $wanted in ends | endless) kind=-DNP search=-l ;; esac
	rm -f "$work"/*.trail
	build "$@"
	(cd "$work" && ./pan $search -m100000 -w20 >pan.log 2>&1)
	came=$(what_came)
	line=$(sed -nE 's/.*depth reached ([0-9]+),.*/depth \1/p; s/^ *([0-9.e+]+) states, stored.*/\1 states/p' "$work/pan.log" |
		paste -sd ' ')
	printf '%-8s %-22s %s, %s s\n' "$came" "$name" "$line" "$((($(now_ms) - start) / 1000))"
	if [ "$came" = "$wanted" ]; then
		passed=$((passed + 1))
	else
		echo "$name should have been: $wanted ($*)"
		tail -n 20 "$work/pan.log"
		failed=$((failed + 1))
	fi
}

# show NAME : the shortest counterexample that pan finds in a minute.
show() {
	local wanted name depth=40 search=
	read -r wanted name model switches < <(rows | awk -v name="$show" '$2 == name')
	[ -n "${name:-}" ] || die "no run is called $show"
	kind=-DSAFETY
	case $wanted in ends | endless) kind="-DNP" ;; esac
	kind="$kind -DREACH"
	[ "$wanted" != endless ] || search=-l
	[ "$model" != lineage ] || depth=80
	build "$model" $switches
	(cd "$work" && timeout 60 ./pan $search -i -m$depth -w20 >pan.log 2>&1
		spin -t $switches model.pml | sed '/^spin:/,$d')
}

if [ -n "$show" ]; then
	show
	exit
fi
while read -r wanted name arguments; do
	run "$wanted" "$name" $arguments
done < <(rows)
echo "$passed passed, $failed failed"
[ $failed -eq 0 ]
