# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# Runs the numbered steps of a page, once each and without pauses. files/opt/offline/curl replaces their downloads.

read_steps() { "$here/tutorial_steps.py" "$root/docs/$1" "$work" >"$work/steps" && [ -s "$work/steps" ]; } # PAGE

# run_step NUMBER MACHINE : variables last from step to step, and the input is the token that was printed last.
run_step() {
	local status=0 copied
	on "$2" timeout 900 bash -e -o pipefail -c "
		curl() { /opt/offline/curl \"\$@\"; }
		[ ! -f /run/variables ] || . /run/variables
		$(cat "$work/$1.sh")
		export -p >/run/variables" <<<"${clipboard:-}" >"$work/$1-$2.out" 2>&1 || status=$?
	last_output=$(cat "$work/$1-$2.out")
	copied=$(grep -oE '(kedge(setup)?1\.|\bK10)[^ ]{40,}' <<<"$last_output" | tail -n 1)
	clipboard=${copied:-${clipboard:-}}
	echo "$last_output"
	return $status
}

# run_page PAGE : with ALTERNATIVES=1, it runs the alternative of each step that has one.
run_page() {
	local number name
	verify "$1 has numbered steps" read_steps "$1" || return
	while read -r number name; do
		[[ ${ALTERNATIVES:-} != 1 || ! -f $work/$number-alternative.sh ]] || number+=-alternative
		verify "step $number on $name" run_step "$number" "$name" || return
	done <"$work/steps"
}
