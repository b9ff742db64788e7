#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Kills the server under load, round after round, and compares each restart with a ledger.
# Ends with "N passed, N failed[, N skipped]"; exit 1 = something was lost, 77 = it cannot be built here.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

usage() {
	cat <<USAGE
usage: run.sh [--rounds N] [--for TIME] [--seed N] [--aim NAME] [--kedge PATH] [--etcd] [--memory] [--no-control] [-v]
  --rounds N     rounds of load, kill, restart, compare (default 30)
  --for TIME     begin no further round after this long, as 10m
  --seed N       replays the plans of that run: who is killed when; what the clients meet is never the same
  --aim NAME     only kills of one kind: uniform, ack, burst, early, compact, physical, defragment, snapshot,
                 recovery, term
  --kedge PATH   the program under test (default build/kedge)
  --etcd         test etcd instead: the control of the test
  --pair         test one box of a pair: what it loses by a kill, the other has
  --memory       keep the data in memory, not on the disk: faster, with shorter commits
  --no-control   leave out the proof that the checks can fail
USAGE
}

rounds=30 kedge=$root/build/kedge etcd='' pair='' memory='' control=1 extra=()
while [ $# -gt 0 ]; do
	case $1 in
	--rounds) rounds=$2; shift ;;
	--for) extra+=(-for "$2"); shift ;;
	--seed) extra+=(-seed "$2"); shift ;;
	--aim) extra+=(-aim "$2"); shift ;;
	--kedge) kedge=$2; shift ;;
	--etcd) etcd=1 ;;
	--pair) pair=1 ;;
	--memory) memory=1 ;;
	--no-control) control='' ;;
	-v) extra+=(-v) ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done

go_tool crashtest

urls="--data-dir {dir} --listen-client-urls {url} --advertise-client-urls {url} --log-level warn"
if [ -n "$etcd" ]; then
	reference_etcd
	server=(-command "$bin/etcd $urls --listen-peer-urls {peer} --initial-advertise-peer-urls {peer} --initial-cluster default={peer}")
	control='' # some of the faults are made in kedge's files
elif [ -n "$pair" ]; then
	need_kedge
	server=(-command "$here/boxed.sh $kedge {dir} {url} {peer}" -pair)
	control=''
else
	need_kedge
	server=(-command "$kedge serve $urls" -restore "$kedge snapshot restore {file} --data-dir {dir}")
fi

shm=$root/build/crash
[ -d /dev/shm ] && [ -w /dev/shm ] && shm=/dev/shm
data=$root/build/crash
[ -n "$memory" ] && data=$shm
mkdir -p "$data" "$shm"
scratch=$(mktemp -d "$shm/crashtest.XXXXXX")
data=$(mktemp -d "$data/data.XXXXXX")
end_others() {
	[ ! -e "$data/others" ] || xargs -r kill <"$data/others" 2>/dev/null
	rm -f "$data/others"
}
trap 'end_others; rm -rf "$scratch"; rmdir "$data" 2>/dev/null' EXIT # after a failure the data stays

# First every check is seen to fail: each fault must be found within some rounds.
if [ -n "$control" ]; then
	for fault in $("$tool" -faults); do
		aim=uniform
		[ "$fault" = snapshot ] && aim=snapshot
		log=$("$tool" "${server[@]}" -data "$scratch" -fault "$fault" -aim "$aim" -rounds 60 -load 80ms 2>&1)
		if [ $? -eq 1 ] && grep -q '^round' <<<"$log"; then
			passed=$((passed + 1))
			echo "ok      the fault '$fault' is found: $(grep -m 1 '^- ' <<<"$log" | cut -c 3-110)"
		else
			failed=$((failed + 1))
			tail -n 20 <<<"$log"
			echo "FAILED  the fault '$fault' is not found"
		fi
	done
fi

if "$tool" "${server[@]}" -data "$data" -rounds "$rounds" "${extra[@]}"; then
	passed=$((passed + 1))
	echo "ok      nothing is lost"
else
	failed=$((failed + 1))
	echo "FAILED  see above"
fi
finish
