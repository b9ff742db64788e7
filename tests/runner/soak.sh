# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # It shares variables with the other files of the runner.
#
# soak.sh : runs the parts that have waited longest for MINUTES, and writes their results to tests/soak.txt.
soak_table=tests/soak.txt
keeps_order=1 accepts_stops=1
budget=$((${MINUTES:-60} * minute))
unset MINUTES # Some tests have a setting of this name.
declare -A rows=() # "RESULT DATE COMMIT SEED SECONDS" by name
declare -A time_left=() # at the start of each part

read_rows() {
	local name row
	while read -r name row; do
		[[ -z $name || $name == \#* ]] || rows[$name]=$row
	done <$soak_table
}

write_rows() {
	local name
	{
		grep '^#' $soak_table
		for name in $(table_set soak); do echo "$name ${rows[$name]:-not-run - - - -}"; done |
			awk '{ printf "%-28s %-11s %-21s %-19s %-10s %s\n", $1, $2, $3, $4, $5, $6 }'
	} >"$logs/soak.txt" && mv "$logs/soak.txt" $soak_table
}

# A part that has never run has the date "-", which sorts first.
prepare() {
	local name date changes
	read_rows
	write_rows
	mapfile -t selected < <(for name in "${selected[@]}"; do
		read -r _ date _ <<<"${rows[$name]:-not-run -}"
		echo "$date $name"
	done | LC_ALL=C sort -s -k1,1 | cut -d ' ' -f 2)
	queue_in_order
	commit=$(git rev-parse --short=12 HEAD) || exit 1
	changes=$(git status --porcelain -- . ":!$soak_table") && [ -z "$changes" ] || commit+=-dirty
	deadline=$((SECONDS + budget))
}

before_part() { time_left[$1]=$((deadline - SECONDS)); }

# Only a complete pass clears a failure. A part that got less than half of the soak before the deadline keeps its row,
# and with that its place in the order.
after_part() {
	local result seconds
	read -r result _ _ _ seconds <<<"${results[$1]}"
	read_rows
	[[ $result == @(passed|FAILED) || ${rows[$1]:-} != FAILED* ]] || return 0
	if [ "$result" = partly-run ] && is_past_deadline && [ $((2 * ${time_left[$1]})) -lt "$budget" ]; then return 0; fi
	rows[$1]="$result $(date -u +%FT%TZ) $commit $seed $seconds"
	write_rows
}

summary() {
	echo "The results in $soak_table:"
	awk '!/^#/ { print $2 }' $soak_table | sort | uniq -c
}
