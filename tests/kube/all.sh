#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# all.sh [--short]: the cluster test on kedge in every mode, and then on etcd as its control; and what an apiserver
# does when its store is set back. With --short, the cluster test runs once, briefly, on kedge. Ends with
# `N passed, N failed` (and `, N skipped`).
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
passed=0 failed=0 skipped=0

# one TITLE SCRIPT ARGS...: a run that ends without a result counts as one failure.
one() {
	local title=$1 script=$2 log result status=0
	shift 2
	log=$(mktemp)
	printf '== %s: %s %s\n' "$title" "$script" "$*"
	"$here/$script" "$@" 2>&1 | tee "$log" || status=$?
	result=$(sed -n 's/^\([0-9]*\) passed, \([0-9]*\) failed$/\1 \2/p' "$log" | tail -n 1)
	rm -f "$log"
	if [ "$status" -eq 77 ]; then
		skipped=$((skipped + 1))
		return
	fi
	[ -n "$result" ] || result="0 1"
	passed=$((passed + ${result%% *}))
	failed=$((failed + ${result##* }))
	[ "$status" -eq 0 ] || [ "${result##* }" -ne 0 ] || failed=$((failed + 1))
}

case ${1:-} in
"" | --short) one "what the rules know of its kinds" kinds.sh ;;
esac
case ${1:-} in
--short)
	one "a store that is set back" set_back.sh
	one "kedge get equals kubectl" get.sh
	one "short form" run.sh --short
	;;
"")
	one "a store that is set back" set_back.sh
	one "kedge get equals kubectl" get.sh
	one "plain" run.sh --mode plain
	one "no watch cache" run.sh --mode nocache
	one "TLS with client certificates" run.sh --mode tls
	one "unix socket" run.sh --mode unix
	one "control: real etcd" run.sh --store etcd
	;;
*)
	echo "usage: all.sh [--short]" >&2
	exit 2
	;;
esac

if [ "$skipped" -gt 0 ]; then
	printf '%s passed, %s failed, %s skipped\n' "$passed" "$failed" "$skipped"
else
	printf '%s passed, %s failed\n' "$passed" "$failed"
fi
[ "$failed" -eq 0 ]
