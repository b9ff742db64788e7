# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034 # The other files of the runner read the columns.
#
# table.sh : reads tests/parts.txt, and selects parts from it. It needs tests/lib/parts.sh.

names=() # of all rows, in the table's order
declare -A tier_of=() sets_of=() kind_of=() seconds_of=() needs_of=() command_of=()

refuse() {
	echo "$*"
	echo "0 passed, 1 failed"
	exit 1
}

check_column() { [[ $3 =~ ^($4)$ ]] || refuse "tests/parts.txt: $2 of the row $1 cannot be '$3'"; } # ROW COLUMN VALUE FORM

table_read() {
	local name tier sets kind seconds needs command need
	while read -r name tier sets kind seconds needs command || [ -n "$name" ]; do
		[[ -n $name && $name != \#* ]] || continue
		check_column "$name" NAME "$name" '[a-z0-9_.-]+'
		check_column "$name" TIER "$tier" 'test|ci|gate:[a-z]+|soak|build|none'
		check_column "$name" SETS "$sets" '-|(,?(all|long|fleet|fleet-short))+'
		check_column "$name" KIND "$kind" 'waits|computes|timed|alone|background'
		check_column "$name" SECONDS "$seconds" '[1-9][0-9]*'
		check_column "$name" COMMAND "$command" '.+'
		[ -z "${tier_of[$name]:-}" ] || refuse "tests/parts.txt: there are two rows named $name"
		[ "$needs" != - ] || needs=''
		for need in ${needs//,/ }; do
			[ "${tier_of[$need]:-}" = build ] || refuse "tests/parts.txt: $name needs $need, but no earlier row builds that"
			[ "$tier" != build ] || refuse "tests/parts.txt: the build $name cannot need another one"
		done
		names+=("$name")
		tier_of[$name]=$tier sets_of[$name]=$sets kind_of[$name]=$kind
		seconds_of[$name]=$seconds needs_of[$name]=${needs//,/ } command_of[$name]=$command
	done < <(tr -d '\r' <tests/parts.txt)
}

# table_set SET : prints the parts of a tier, of a group such as gate:data, or of a set in the column SETS.
table_set() {
	local name tier
	for name in "${names[@]}"; do
		tier=${tier_of[$name]}
		if [[ $1 == "$tier" || $1 == "${tier%:*}" || ,${sets_of[$name]}, == *,"$1",* ]] ||
			[[ $tier == test && $1 =~ ^(ci|all)$ ]]; then
			echo "$name"
		fi
	done
}

# table_matches SET NAME "PATTERN..." : the prefix long_ is optional for a part of `make test-long`. That command omits
# it, and the other commands accept it for all these parts.
table_matches() {
	part_matches "$2" "$3" && return 0
	[[ ,${sets_of[$2]}, == *,long,* ]] || return 1
	if [ "$1" = long ]; then part_matches "${2#long_}" "$3"; else [[ $3 == *long_* ]] && part_matches "long_$2" "$3"; fi
}

# table_select SET : sets `selected` to the parts of the set that TEST_PARTS and EXCEPT_PARTS leave. A name in
# TEST_PARTS that the set lacks selects that part from any tier.
table_select() {
	local name pattern patterns members found
	local -A wanted=()
	mapfile -t members < <(table_set "$1")
	read -rd '' -a patterns <<<"${TEST_PARTS:-*}"
	for pattern in "${patterns[@]}"; do
		found=''
		for name in "${members[@]}"; do
			! table_matches "$1" "$name" "$pattern" || wanted[$name]=1 found=1
		done
		[ -z "$found" ] || continue
		[ -n "${tier_of[$pattern]:-}" ] || refuse "no part of the set '$1' matches $pattern; give the full name from tests/parts.txt"
		wanted[$pattern]=1
	done
	selected=()
	for name in "${names[@]}"; do
		[ -z "${wanted[$name]:-}" ] || table_matches "$1" "$name" "${EXCEPT_PARTS:-}" || selected+=("$name")
	done
	[ ${#selected[@]} -gt 0 ] || refuse "no part is selected"
}
