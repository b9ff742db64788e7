# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # It shares variables with the other files of the runner.
#
# soak.sh : runs the parts that have waited longest for MINUTES, and writes their results to tests/soak.txt.
soak_table=tests/soak.txt
keeps_order=1 accepts_stops=1 repeat_with='make soak'
budget=$((${MINUTES:-60} * minute))
unset MINUTES # Some tests have a setting of this name.
declare -A rows=() # "RESULT DATE COMMIT SEED SECONDS" by name
declare -A time_left=() # at the start of each part

# A merge conflict can leave two rows for a part.
read_rows() {
	local name row
	rows=()
	while read -r name row; do
		[[ -z $name || $name == \#* || ${rows[$name]:-} == FAILED* ]] || rows[$name]=${row%$'\r'}
	done <$soak_table
}

# The failure of a part that has left the soak stays, until somebody deletes the row.
write_rows() {
	local name
	{
		grep '^#' $soak_table
		{
			for name in $(table_set soak); do echo "$name ${rows[$name]:-not-run - - - -}"; done
			for name in "${!rows[@]}"; do
				[[ ${tier_of[$name]:-} == soak || ${rows[$name]} != FAILED* ]] || echo "$name ${rows[$name]}"
			done
		} | awk '{ printf "%-28s %-11s %-21s %-19s %-10s %s\n", $1, $2, $3, $4, $5, $6 }'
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

# A part that has failed runs with the same seed again.
before_part() {
	local result failed_seed
	time_left[$1]=$((deadline - SECONDS))
	read -r result _ _ failed_seed _ <<<"${rows[$1]:-}"
	[[ $result != FAILED || -n ${SEED:-} ]] || seed_of[$1]=$failed_seed
}

# Only a complete pass with the same seed clears a failure. A part that got less than half of the soak before the
# deadline keeps its row, and with that its place in the order.
after_part() {
	local result seconds builds earlier earlier_seed used_seed=${seed_of[$1]:-$seed}
	read -r result _ _ _ seconds <<<"${results[$1]}"
	state_of_builds "$1"
	[[ ${tier_of[$1]} == soak && $builds != failed ]] || return 0
	read_rows
	read -r earlier _ _ earlier_seed _ <<<"${rows[$1]:-}"
	if [[ $earlier == FAILED && $result != FAILED ]] &&
		[[ $result != passed || $used_seed != "$earlier_seed" || ${DURATION:-${seconds_of[$1]}} -lt ${seconds_of[$1]} ]]; then
		echo "   $1 stays FAILED until it passes in full with the seed $earlier_seed."
		return 0
	fi
	if [ "$result" = partly-run ] && is_past_deadline && [ $((2 * ${time_left[$1]})) -lt "$budget" ]; then return 0; fi
	rows[$1]="$result $(date -u +%FT%TZ) $commit $used_seed $seconds"
	write_rows
}

summary() {
	echo "The results in $soak_table:"
	awk '!/^#/ { print $2 }' $soak_table | sort | uniq -c
}
