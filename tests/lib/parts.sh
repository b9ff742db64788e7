# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# parts.sh : runs tests part by part and adds up what they say.  Sourced by the runner (tests/run.sh), and by
# tests that have parts of their own.
# REQUIRE_ALL=1 makes a skipped part a failure (CI sets it).  TEST_PARTS="NAME..." runs only these, and
# EXCEPT_PARTS="NAME..." leaves these out. A name may be a pattern, such as pair_*. LIST_PARTS=1 only prints the names.
#
# part_seconds, set before a part, is how long it may take; 0 = as long as it likes. A part that hangs then fails
# with what it said last, instead of the whole run without a word: Go programs print what each goroutine waits for.
# part_jobs is the number of parts that may run at the same time (default 1).
# part_count, if set, is the number of selected parts, which the progress lines show.
# PART_LOGS names the directory of the logs. Each part gets another one for its own parts.

passed=0 failed=0 skipped=0
known=()     # the names of all parts
broken=()    # the parts that failed
durations=() # "SECONDS NAME" of each part
declare -A results=() # "RESULT PASSED FAILED SKIPPED SECONDS" of each part, by name
part_seconds=${part_seconds:-0}
part_jobs=${part_jobs:-1}
logs=${PART_LOGS:-build/test-logs}
mkdir -p "$logs"
failure_pattern='FAILED|WRONG|^not ok'
declare -A running=() started=() limits=() # the name, start time and limit of each running part, by process id
declare -A stopped=() # for each part that part_stop has ended, the number of failures that it had reported until then
broken_off() {
	local pid
	trap '' INT TERM QUIT HUP
	for pid in "${!running[@]}"; do
		echo "== ${running[$pid]} was interrupted:"
		tail -n 60 "$logs/${running[$pid]}.log"
		part_stop "$pid"
	done
	[ ${#running[@]} = 0 ] || wait "${!running[@]}"
	failed=$((failed + 1))
	parts_report parts_interrupted
	exit 130
}
parts_interrupted() { echo "Interrupted after $SECONDS s, during: ${running[*]}"; }
trap broken_off INT TERM QUIT HUP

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

# part_start NAME COMMAND... : starts a part in its own process group (set -m), so that the limit ends all its processes.
part_start() {
	local name=$1
	shift
	set -m
	# A part may have parts of its own, to which this selection does not apply.
	TEST_PARTS='' EXCEPT_PARTS='' PART_LOGS=$logs/$name \
		timeout --signal=QUIT --kill-after=30 "$part_seconds" "$@" >"$logs/$name.log" 2>&1 </dev/null &
	running[$!]=$name started[$!]=$SECONDS limits[$!]=$part_seconds
	set +m
}

# part_stop PID : ends a part early. Its result is partly-run, unless it has already reported a failure.
part_stop() {
	local name=${running[$1]}
	[ -z "${stopped[$name]:-}" ] || return 0
	stopped[$name]=$(grep -acE "$failure_pattern|^   [^ ]+: [0-9]+ passed, [1-9]" "$logs/$name.log")
	kill "$1" 2>/dev/null || unset "stopped[$name]"
}

# part NAME COMMAND... : starts a part if it is selected. Returns when another part may start.
part() {
	known+=("$1")
	part_is_selected "$1" || return 0
	if [ "${LIST_PARTS:-}" = 1 ]; then
		echo "$1"
		return
	fi
	echo "== $1"
	part_start "$@"
	parts_wait $((part_jobs - 1))
}

# parts_collect : counts one part that has ended, and sets `ended` to its name. Fails if there is none.
parts_collect() {
	local pid code seconds
	for pid in "${!running[@]}"; do
		kill -0 "$pid" 2>/dev/null && continue
		ended=${running[$pid]}
		wait "$pid"
		code=$? seconds=$((SECONDS - started[$pid]))
		# A shell and its background jobs ignore the SIGQUIT that ends a hung part.
		[[ $code != 137 || ${limits[$pid]} == 0 || $seconds -lt ${limits[$pid]} ]] || code=124
		[ "$code" != 124 ] || kill -KILL -- "-$pid" 2>/dev/null
		count_part "$ended" "$code" "$seconds" "${limits[$pid]}"
		unset "running[$pid]"
		return 0
	done
	return 1
}

# parts_wait [COUNT] : counts the parts that end, until at most COUNT (default 0) are running.
parts_wait() {
	while [ ${#running[@]} -gt "${1:-0}" ]; do
		parts_collect || sleep 0.2
	done
}

# show_failure NAME : the end of a part's log, and then its failed checks, which the logs of servers may have displaced.
show_failure() {
	tail -n 60 "$logs/$1.log" | cut -c 1-1000
	head -n -60 "$logs/$1.log" | grep -aE "$failure_pattern" | tail -n 10 | cut -c 1-1000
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
	if [ -n "${stopped[$name]:-}" ]; then
		echo "stopped after $seconds s, because its time was up" | tee -a "$logs/$name.log" | sed "s/^/   $name: /"
		result=partly-run p=0 f=${stopped[$name]} s=0
	elif [ "$code" -eq 77 ] && [ "$f" -eq 0 ]; then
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
	} | awk '{ printf "%-32s %-10s %8s %7s %8s %8s\n", $1, $2, $3, $4, $5, $6 }'
}

# parts_end [SUMMARY] : waits for all parts, and reports.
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
	parts_report "$@"
}

# parts_report [SUMMARY] : repeats what failed, runs SUMMARY (default: parts_slowest) and prints the closing line.
parts_report() {
	local name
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
