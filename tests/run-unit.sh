#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run-unit.sh OUT [PROGRAMS...] : runs these unit test programs, or all under OUT, TEST_JOBS at a time (default: one
# for each core), and sums up.
# What a failed one said stands at the end, which is the part of a long log that is always kept and read.
set -u
out=$1
shift
passed=0 failed=0 said=''
programs=("$@")
[ $# -gt 0 ] || mapfile -t programs < <(find "$out/tests/unit" -name 'test_*' -type f -executable | sort)
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT

run_one() { # INDEX
	local start=$SECONDS
	# The limit only ends a hang. With sanitizers on a busy machine, test_engine_overflow needs more than 300 s.
	timeout 800 "${programs[$1]}" >"$results/$1.log" 2>&1
	echo "$? $((SECONDS - start))" >"$results/$1"
}

for i in "${!programs[@]}"; do
	[ "$i" -lt "${TEST_JOBS:-$(nproc)}" ] || wait -n
	run_one "$i" &
done
wait
for i in "${!programs[@]}"; do
	program=${programs[$i]}
	text=$(<"$results/$i.log")
	read -r code seconds <"$results/$i"
	p=$(grep -c '^\[       OK \]' <<<"$text")
	f=$(grep -c '^\[  FAILED  \] [a-z]' <<<"$text")
	[ "$f" -gt 0 ] && f=$(grep '^\[  FAILED  \] [a-z]' <<<"$text" | sort -u | wc -l)
	if [ "$code" -ne 0 ] && [ "$f" -eq 0 ]; then
		f=1 # crashed, timed out or was stopped by a sanitizer
	fi
	printf '%-60s %3d passed, %d failed, %d s\n' "${program#"$out"/tests/}" "$p" "$f" "$seconds"
	if [ "$f" -gt 0 ]; then
		said+="== ${program#"$out"/tests/} failed with exit status $code"$'\n'$(tail -n 60 <<<"$text")$'\n'
		# The output of later tests may have displaced the failed assertions.
		said+=$(grep -aE '^\[ +(ERROR|LINE) +\]' <<<"$text" | tail -n 10)$'\n'
	fi
	passed=$((passed + p)) failed=$((failed + f))
done
[ "$passed" -gt 0 ] || { echo "no unit test ran in $out"; failed=$((failed + 1)); }
printf '%s' "$said"
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
