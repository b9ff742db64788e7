# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# parts.sh : runs tests part by part and adds up what they say.  Sourced by run.sh, long.sh and san.sh.
# REQUIRE_ALL=1 makes a skipped part a failure (CI sets it).  TEST_PARTS="NAME..." runs only these, and
# EXCEPT_PARTS="NAME..." leaves these out. A name may be a pattern, such as pair_*. LIST_PARTS=1 only prints the names.
#
# part_seconds, set before a part, is how long it may take; 0 = as long as it likes. A part that hangs then fails
# with what it said last, instead of the whole run without a word: Go programs print what each goroutine waits for.
# part_jobs is the number of parts that may run at the same time (default 1).
# part_count, if set, is the number of selected parts, which the progress lines show.

passed=0 failed=0 skipped=0
known=()     # the names of all parts
broken=()    # the parts that failed
durations=() # "SECONDS NAME" of each part
declare -A results=() # "RESULT PASSED FAILED SKIPPED SECONDS" of each part, by name
part_seconds=${part_seconds:-0}
part_jobs=${part_jobs:-1}
logs=build/test-logs
mkdir -p $logs
declare -A running=() started=() limits=() # the name, start time and limit of each running part, by process id
broken_off() {
	local pid
	for pid in "${!running[@]}"; do
		kill "$pid"
		echo "== ${running[$pid]} was interrupted:"
		tail -n 60 "$logs/${running[$pid]}.log"
	done
	exit 130
}
trap broken_off INT TERM

# part_matches NAME "PATTERN..."
part_matches() {
	local pattern patterns
	read -rd '' -a patterns <<<"$2"
	for pattern in "${patterns[@]}"; do
		# shellcheck disable=SC2053 # the right side is a pattern
		[[ $1 != $pattern ]] || return 0
	done
	return 1
}

part_is_selected() { part_matches "$1" "${TEST_PARTS:-*}" && ! part_matches "$1" "${EXCEPT_PARTS:-}"; }

# part NAME COMMAND... : starts a part in its own process group (set -m), so that the limit ends all its processes.
# Returns when another part may start.
part() {
	local name=$1
	shift
	known+=("$name")
	part_is_selected "$name" || return 0
	if [ "${LIST_PARTS:-}" = 1 ]; then
		echo "$name"
		return
	fi
	echo "== $name"
	set -m
	# A part may have parts of its own, to which this selection does not apply.
	TEST_PARTS='' EXCEPT_PARTS='' timeout --signal=QUIT --kill-after=30 "$part_seconds" "$@" >"$logs/$name.log" 2>&1 </dev/null &
	running[$!]=$name started[$!]=$SECONDS limits[$!]=$part_seconds
	set +m
	parts_wait $((part_jobs - 1))
}

# parts_wait [COUNT] : counts the parts that end, until at most COUNT (default 0) are running.
parts_wait() {
	local pid reported=$SECONDS
	while [ ${#running[@]} -gt "${1:-0}" ]; do
		for pid in "${!running[@]}"; do
			kill -0 "$pid" 2>/dev/null && continue
			wait "$pid"
			count_part "${running[$pid]}" $? $((SECONDS - started[$pid])) "${limits[$pid]}"
			unset "running[$pid]"
			continue 2
		done
		if [ -n "${part_count:-}" ] && [ $((SECONDS - reported)) -ge 30 ]; then
			echo "   still running after $SECONDS s: ${running[*]}"
			reported=$SECONDS
		fi
		sleep 0.2
	done
}

# show_failure NAME : the end of a part's log, and then its failed checks, which the logs of servers may have displaced.
show_failure() {
	tail -n 60 "$logs/$1.log"
	head -n -60 "$logs/$1.log" | grep -aE 'FAILED|WRONG|^not ok' | tail -n 10
}

# count_part NAME STATUS SECONDS LIMIT : the part's last "N passed, N failed[, N skipped]" line counts.
count_part() {
	local name=$1 code=$2 seconds=$3 line p f s result=passed
	[ "$code" -ne 124 ] || echo "ended after $4 s: it hangs, or this machine is too slow for it" >>"$logs/$name.log"
	line=$(grep -aE '^[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$' "$logs/$name.log" | tail -n 1)
	p=$(sed -E 's/^([0-9]+) passed.*/\1/' <<<"${line:-0 passed}")
	f=$(sed -E 's/.* ([0-9]+) failed.*/\1/' <<<"${line:-0 passed, 0 failed}")
	s=$(sed -nE 's/.* ([0-9]+) skipped$/\1/p' <<<"$line")
	s=${s:-0}
	if [ "$code" -eq 77 ] && [ "$f" -eq 0 ]; then
		s=$((s > 0 ? s : 1)) # it cannot run on this machine and has said why
	elif [ "$f" -eq 0 ] && { [ "$code" -ne 0 ] || [ $((p + s)) -eq 0 ]; }; then
		f=1 # it broke off without counting, or counted nothing
	fi
	if [ "${REQUIRE_ALL:-}" = 1 ] && [ "$s" -gt 0 ]; then
		f=$((f + s))
	fi
	[ "$s" -eq 0 ] || result=skipped
	if [ "$f" -gt 0 ]; then
		result=FAILED
		show_failure "$name"
		broken+=("$name")
	fi
	grep -ai 'skip' "$logs/$name.log" | head -n 3
	durations+=("$seconds $name")
	echo "   $name: $p passed, $f failed, $s skipped, $seconds s${part_count:+ (${#durations[@]} of $part_count)}"
	results[$name]="$result $p $f $s $seconds"
	passed=$((passed + p)) failed=$((failed + f)) skipped=$((skipped + s))
}

parts_slowest() {
	echo "The slowest parts:"
	printf '%s\n' "${durations[@]}" | sort -rn | head -n 10 | awk 'NF { printf "  %5d s  %s\n", $1, $2 }'
}

# parts_table : one row for each part, including those that TEST_PARTS left out.
parts_table() {
	local name
	{
		echo "PART RESULT PASSED FAILED SKIPPED SECONDS"
		for name in "${known[@]}"; do echo "$name ${results[$name]:-not-run - - - -}"; done
	} | awk '{ printf "%-32s %-8s %8s %7s %8s %8s\n", $1, $2, $3, $4, $5, $6 }'
}

# parts_end [SUMMARY] : repeats what failed, runs SUMMARY (default: parts_slowest) and prints the closing line.
parts_end() {
	local name pattern patterns
	[ "${LIST_PARTS:-}" != 1 ] || return 0
	parts_wait
	read -rd '' -a patterns <<<"${TEST_PARTS:-}"
	for pattern in "${patterns[@]}"; do
		for name in "${known[@]}"; do
			! part_matches "$name" "$pattern" || continue 2
		done
		echo "there is no part named $pattern. The parts are: ${known[*]}"
		failed=$((failed + 1))
	done
	for name in "${broken[@]}"; do
		echo
		echo "== $name failed; $logs/$name.log ends so:"
		show_failure "$name"
	done
	echo
	"${1:-parts_slowest}"
	echo
	if [ $skipped -gt 0 ]; then
		echo "$passed passed, $failed failed, $skipped skipped"
	else
		echo "$passed passed, $failed failed"
	fi
	[ $failed -eq 0 ]
}
