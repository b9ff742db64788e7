# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # work is the caller's
#
# story.sh : a test that is told as a story, with a check behind each sentence.  Sourced, after tests/lib/lib.sh; $work
# is a folder for its log.

passed=0 failed=0 begun=$SECONDS
tell() {
	printf '\n%3d s  %s\n' $((SECONDS - begun)) "$*"
}

check() { # SENTENCE COMMAND...
	local sentence=$1 log=$work/check.log
	shift
	if "$@" >"$log" 2>&1; then
		passed=$((passed + 1))
		printf '       ok    %s\n' "$sentence"
	else
		failed=$((failed + 1))
		printf '       FAIL  %s\n' "$sentence"
		head -n 20 "$log" | sed 's/^/             /'
	fi
}

# within SECONDS COMMAND...: the last try tells what is wrong.
within() {
	until_true "$@" || {
		shift
		"$@"
	}
}

# The closing line, and the status for all of it.
story_end() {
	echo "$passed passed, $failed failed"
	[ "$failed" -eq 0 ]
}
