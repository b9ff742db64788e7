# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Counted checks for shell tests. It includes lib.sh, which has conditions such as `prints` and `omits`, and counted.sh,
# whose `finish` ends a test. servers.sh adds hubs, sites and pairs.
# shellcheck disable=SC2154 # work is the test's scratch directory

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"
patience=0

# once DESCRIPTION COMMAND... : the command must succeed at the first attempt.
once() {
	if "${@:2}" >"$work/check.out" 2>&1; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		say "FAILED: $1: $(tail -n 12 "$work/check.out" | cut -c 1-1000)"
	fi
}

# check DESCRIPTION COMMAND... : like `once`, but if the test sets `patience`, it retries for that many seconds.
check() {
	if [ "$patience" = 0 ]; then once "$@"; else once "$1" within "${PATIENCE_S:-$patience}" "${@:2}"; fi
}

# within SECONDS COMMAND... : retries the command, and shows the output of the last attempt.
within() { until_true "$@" || "${@:2}"; }
eventually() { within 90 "$@"; }

holds() { jq -en "input | $1"; } # FILTER: is true for the JSON on standard input
