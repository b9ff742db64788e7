#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# soak_check.sh : fails if tests/soak.txt has a known failure, or lacks the row of a soak part.
set -u
cd "$(dirname "$0")/../.." || exit 1
parts=$(LIST_PARTS=1 TEST_PARTS='' EXCEPT_PARTS='' tests/run.sh soak) || exit 1
passed=0 failed=0 not_run=0
for name in $parts; do
	result=$(awk -v name="$name" '$1 == name { print $2 }' tests/soak.txt)
	case $result in
	passed) passed=$((passed + 1)) ;;
	partly-run | skipped | not-run) not_run=$((not_run + 1)) ;;
	*)
		echo "FAILED: the result of $name in tests/soak.txt is ${result:-missing}; run: make soak TEST_PARTS=$name"
		failed=$((failed + 1))
		;;
	esac
done
echo "$not_run parts have not run to their end."
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
