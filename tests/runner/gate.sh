# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # It shares variables with the other files of the runner.
#
# gate.sh : records the results of the release gate, so that it can be interrupted, or divided among machines. A part
# that has passed on this commit does not run again. RESULTS names the directory of the records, by default
# build/release-results. Results are neither used nor recorded while the checkout differs from its commit.
export REQUIRE_ALL=1
commit=$(git rev-parse HEAD) || exit 1
records=${RESULTS:-build/release-results}/$commit
declare -A began_at_commit=()

is_at_commit() {
	local changes
	changes=$(git status --porcelain) && [ -z "$changes" ] && [ "$(git rev-parse HEAD)" = "$commit" ]
}

# A record has one line for each attempt, in the format of `results`.
prepare() {
	local name result count left=()
	mapfile -t known < <(table_set gate)
	if is_at_commit; then
		mkdir -p "$records" || refuse "cannot create $records; set RESULTS to another directory"
		for name in "${names[@]}"; do
			[ ! -s "$records/$name" ] || results[$name]=$(tail -n 1 "$records/$name")
		done
	fi
	for name in "${selected[@]}"; do
		read -r result count _ <<<"${results[$name]:-}"
		if [ "$result" = passed ]; then passed=$((passed + count)); else left+=("$name"); fi
	done
	[ ${#left[@]} = ${#selected[@]} ] ||
		echo "$((${#selected[@]} - ${#left[@]})) parts have already passed on this commit, and do not run again."
	selected=("${left[@]}")
	queue_for_speed
}

before_part() { ! is_at_commit || began_at_commit[$1]=1; }

after_part() {
	[[ ${tier_of[$1]} != build && -n ${began_at_commit[$1]:-} ]] && is_at_commit || return 0
	mkdir -p "$records" && echo "${results[$1]}" >>"$records/$1"
}

summary() {
	local name count=0 groups=''
	parts_table
	echo
	for name in "${known[@]}"; do
		if [[ ${results[$name]:-} != passed* ]]; then
			[[ "$groups " == *" ${tier_of[$name]#*:} "* ]] || groups+=" ${tier_of[$name]#*:}"
			continue
		fi
		count=$((count + 1))
		! grep -qs ^FAILED "$records/$name" ||
			echo "$name failed in an earlier attempt on this commit. Find the cause before a release."
	done
	[ -z "$groups" ] || echo "These groups have not passed yet:$groups"
	if is_at_commit; then
		echo "$count of ${#known[@]} parts have passed on commit $commit."
	else
		echo "The checkout has changed or has uncommitted files, so these results do not count for a release."
	fi
}
