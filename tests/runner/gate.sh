# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# suites.sh : parts whose results are recorded, so that the long test of a release can be interrupted, or divided among
# machines. A suite that has passed on this commit does not run again. RESULTS names the directory of the records, by
# default build/release-results. Results are neither used nor recorded while the checkout differs from its commit.
. tests/lib/parts.sh
export REQUIRE_ALL=1
logs=build/release-logs
mkdir -p $logs
commit=$(git rev-parse HEAD) || exit 1
records=${RESULTS:-build/release-results}/$commit

is_at_commit() {
	local changes
	changes=$(git status --porcelain) && [ -z "$changes" ] && [ "$(git rev-parse HEAD)" = "$commit" ]
}

# A record has one line for each attempt, in the format of `results`.
last_attempt() { tail -n 1 "$records/$1" 2>/dev/null; }

# suite NAME COMMAND... : a suite does not inherit the variables that would select among its own tests.
suite() {
	local name=$1 was_at_commit='' earlier='' result count
	[ "${LIST_PARTS:-}" != 1 ] && is_at_commit && was_at_commit=1 && earlier=$(last_attempt "$name")
	read -r result count _ <<<"$earlier"
	if [ "$result" = passed ]; then
		known+=("$name")
		passed=$((passed + count))
	else
		part "$name" env -u SHORT -u ONLY -u MAKEFLAGS -u MAKELEVEL "${@:2}"
	fi
	if [ -z "${results[$name]:-}" ]; then
		results[$name]=$earlier
	elif [ -n "$was_at_commit" ] && is_at_commit; then
		mkdir -p "$records" && echo "${results[$name]}" >>"$records/$name"
	fi
}

suites_table() {
	local name left=0
	parts_table
	echo
	for name in "${known[@]}"; do
		if [[ ${results[$name]} != passed* ]]; then
			left=$((left + 1))
		elif grep -qs ^FAILED "$records/$name"; then
			echo "$name failed in an earlier attempt on this commit. Find the cause before a release."
		fi
	done
	if is_at_commit; then
		echo "$((${#known[@]} - left)) of ${#known[@]} suites have passed on commit $commit."
	else
		echo "The checkout has changed or has uncommitted files, so these results do not count for a release."
	fi
}
