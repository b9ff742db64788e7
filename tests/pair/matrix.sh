#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# A pair on two hosts of its own lives through what may happen to it: hosts.py has the hosts, faults.py the faults.
# Ends with "N passed, N failed[, N skipped]", N the faults.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

usage() {
	cat <<USAGE
usage: matrix.sh [--faults N | --short] [--kube] [--policy POLICY] [--only ROWS] [--witness KIND] [--book FILE]
                 [--restores [--jobs N]] [--light] [--seed N] [--kedge PATH]
  --faults N      until the book has so many (default 40): what an earlier run did counts
  --short         6 faults and no book, in a minute
  --restores      mix in deleted databases, restored images, clones and moved directories (restores.py). This checks
                  data and incidents under a light load, and measures no times. 300 faults take about 20 minutes
  --jobs N        with --restores: how many pairs run at once (default 3)
  --kube          two control planes of Kubernetes instead of etcd's clients
  --light         with --kube: both members have pair-light-writes
  --policy POLICY safe (default), or available: then both boxes may write apart, too
  --only ROWS     as "power of leader, cable of both"; without it every row of the matrix in turns
  --witness KIND  witness: on a third host; first: the first box has it itself; without it both in turns
  --book FILE     where the faults are written down (default build/pair/faults.book, kube.book or restores.book;
                  under the policy available, faults-available.book and so on)
  --fresh         begins a new book
  --story         tells some of them to people instead, with control planes
  --seed N        the order of the faults
USAGE
}

restores='' jobs='' faults=40 short='' story='' kube='' only='' witness='' policy=safe book='' fresh='' seed=$RANDOM kedge=$root/build/kedge
while [ $# -gt 0 ]; do
	case $1 in
	--faults) faults=$2; shift ;;
	--short) short=1 faults=6 ;;
	--restores) restores=1 ;;
	--jobs) jobs=$2; shift ;;
	--kube) kube=--kube ;;
	--light) export PAIR_LIGHT_WRITES=1 ;;
	--story) story=1 kube=--kube ;;
	--only) only=$2; shift ;;
	--witness) witness=$2; shift ;;
	--policy) policy=$2; shift ;;
	--book) book=$2; shift ;;
	--fresh) fresh=1 ;;
	--seed) seed=$2; shift ;;
	--kedge) kedge=$2; shift ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done
case $policy in safe | available) ;; *) usage >&2; exit 2 ;; esac
program=faults.py per_pair=20 name=faults tool=''
[ -z "$kube" ] || name=kube${PAIR_LIGHT_WRITES:+-light}
if [ -n "$restores" ]; then
	[ -z "$kube" ] || { usage >&2; exit 2; }
	program=restores.py name=restores jobs=${jobs:-3} per_pair=15
	[ -z "$short" ] || per_pair=2
else
	jobs=1 # pairs that run at once would distort each other's times
fi
kedge=$(realpath "$kedge")
need_kedge
if [ "$(id -u)" != 0 ] || [ ! -w /dev/fuse ] || ! unshare --mount --pid --net --fork true 2>/dev/null; then
	finish "hosts and disks need root, namespaces and /dev/fuse"
fi
[ -n "$restores" ] || command -v keepalived >/dev/null || finish "keepalived is not installed; try: apt-get install keepalived"
if [ -n "$kube" ]; then
	paths=$("$root/tests/kube/build.sh")
	built $? "Kubernetes cannot be built here"
	while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
fi
here=$here/load
[ -n "$restores" ] || go_tool pairload

# show_logs FOLDER : the last words of all who took part, for whoever has only this output.
show_logs() {
	local log
	for log in "$1"/*.log "$1"/*/*.log; do
		[ -s "$log" ] || continue
		echo "--- ${log#"$1"/} ends so:"
		grep -v '"msg":"audit"' "$log" | tail -n 20 | cut -c 1-400
	done
	echo "--- data and logs are in $1"
}

spaces=(unshare --mount --pid --net --fork --kill-child --mount-proc python3)
if [ -n "$story" ]; then
	work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-pair.XXXXXX")
	"${spaces[@]}" "$root/tests/pair/demo.py" "$kedge" "$tool" "$work" || die "data and logs are in $work"
	rm -rf "$work"
	exit
fi

[ -z "$short" ] || {
	book=$(mktemp)
	trap 'rm -f "$book"' EXIT
}
[ -n "$book" ] ||
	book=$root/build/pair/$name$([ "$policy" = safe ] || echo "-$policy").book
mkdir -p "$(dirname "$book")"
[ -z "$fresh" ] || rm -f "$book"
touch "$book"
begun=$(wc -l <"$book")

# run_pair PROGRAM WITNESS SEED COUNT : a new pair goes through COUNT faults.
run_pair() {
	local work
	work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-pair.XXXXXX")
	say "$(wc -l <"$book") faults are done; $4 more of $1, witness: $2, policy: $policy, seed $3"
	"${spaces[@]}" "$root/tests/pair/$1" $kube --only "$only" --policy "$policy" "$kedge" "$tool" "$work" "$2" "$3" "$book" "$4" || {
		show_logs "$work"
		return 1
	}
	rm -rf "$work"
}

# The same in the background. The output comes at the end, so that the pairs do not mix their lines.
start_pair() {
	(
		output=$(set -o pipefail && run_pair "$@" 2>&1 | tr -d '\0')
		status=$?
		echo "$output"
		exit "$status"
	) &
	running+=($!)
}

wait_for_pair() {
	wait "${running[0]}" || failed=$((failed + 1))
	running=("${running[@]:1}")
}

running=() planned=$begun
while [ "$planned" -lt "$faults" ] && [ "$failed" = 0 ]; do
	part=$((faults - planned < per_pair ? faults - planned : per_pair))
	kind=${witness:-$([ $((planned / per_pair % 2)) = 0 ] && echo witness || echo first)}
	if [ "$jobs" = 1 ]; then
		run_pair "$program" "$kind" "$seed" "$part" || failed=1
	else
		start_pair "$program" "$kind" "$seed" "$part"
		[ "${#running[@]}" -lt "$jobs" ] || wait_for_pair
	fi
	planned=$((planned + part)) seed=$((seed + 1))
done
while [ "${#running[@]}" -gt 0 ]; do wait_for_pair; done
python3 "$root/tests/pair/table.py" "$book"
passed=$(($(wc -l <"$book") - begun))
finish
