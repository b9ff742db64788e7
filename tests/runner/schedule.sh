# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # It shares variables with parts.sh and table.sh.
#
# schedule.sh : runs the selected parts and their builds side by side, as their kinds allow. tests/parts.txt describes
# the kinds. gate.sh and soak.sh replace the hooks and change the settings below.

before_part() { :; } # NAME
after_part() { :; }  # NAME
declare -A seed_of=() # of the parts that do not use `seed`
keeps_order=''       # If set, no part overtakes one that waits for a build.
accepts_stops=''     # If set, a part that PART_MINUTES or the deadline has stopped does not count as failed.
deadline=''          # The value of SECONDS at which all parts are stopped.
queue=()
declare -A slots_of=([waits]=1 [computes]=2)
slots=$((2 * $(nproc)))

# The builds start first. Long parts start early and the exclusive ones last, so that few cores are idle.
queue_for_speed() {
	local name rank needed=' '
	for name in "${selected[@]}"; do needed+="${needs_of[$name]} "; done
	for name in "${names[@]}"; do
		[[ $needed != *" $name "* || " ${selected[*]} " == *" $name "* ]] || queue+=("$name")
	done
	mapfile -t -O ${#queue[@]} queue < <(for name in "${selected[@]}"; do
		case ${tier_of[$name]},${kind_of[$name]} in
		build,*) rank=0 ;;
		*,background) rank=1 ;;
		*,timed) rank=3 ;;
		*,alone) rank=4 ;;
		*) rank=2 ;;
		esac
		echo "$rank ${seconds_of[$name]} $name"
	done | sort -s -k1,1n -k2,2nr | cut -d ' ' -f 3)
}

# Each build comes just before the first part that needs it.
queue_in_order() {
	local name each
	for name in "${selected[@]}"; do
		for each in ${needs_of[$name]} "$name"; do
			[[ " ${queue[*]} " == *" $each "* ]] || queue+=("$each")
		done
	done
}

# has_room KIND : a part of this kind may start beside the running ones.
has_room() {
	local name kind used=${slots_of[$1]:-0}
	[ -z "${TEST_JOBS:-}" ] || [ ${#running[@]} -lt "$TEST_JOBS" ] || return 1
	for name in "${running[@]}"; do
		kind=${kind_of[$name]}
		case $1,$kind in
		alone,* | *,alone | background,background) return 1 ;;
		background,* | *,background) ;;
		timed,* | *,timed) return 1 ;;
		*) used=$((used + slots_of[$kind])) ;;
		esac
	done
	[ -n "${TEST_JOBS:-}" ] || [ "$used" -le "$slots" ]
}

# state_of_builds NAME : sets `builds` to ready, pending or failed.
state_of_builds() {
	local need
	builds=ready
	for need in ${needs_of[$1]}; do
		case ${results[$need]:-} in
		FAILED* | partly-run*) builds=failed && return ;;
		'') builds=pending ;;
		esac
	done
}

# hang_limit NAME : prints the seconds after which a part counts as hung. The limit allows for a slow machine and for a
# part that first compiles its tools. A part at low priority may have to wait for all others.
hang_limit() {
	local base=1800 seconds=${seconds_of[$1]}
	[[ ${tier_of[$1]} != @(test|ci) ]] || base=900
	[[ ${tier_of[$1]} != build && ${kind_of[$1]} != background ]] || base=7200
	[ "${DURATION:-0}" -le "$seconds" ] || seconds=$DURATION
	echo "${HANG_SECONDS:-$((base + 3 * seconds))}"
}

start() { # NAME
	local command=${command_of[$1]/#rounds /tests/runner/rounds.sh } priority=()
	[ "${tier_of[$1]}" != build ] || command="{ $command; } && echo '1 passed, 0 failed'"
	[ "$builds" = ready ] || command="echo 'FAILED: one of these builds has failed: ${needs_of[$1]}'; exit 1"
	[ "${kind_of[$1]}" != background ] || priority=(nice -n 19)
	before_part "$1"
	echo "== $1"
	part_seconds=$(hang_limit "$1")
	# A part does not inherit the variables that would select among its own tests.
	part_start "$1" "${priority[@]}" env -u SHORT -u ONLY -u TIER -u GROUP -u PART_MINUTES -u MAKEFLAGS -u MAKELEVEL \
		SEED="${seed_of[$1]:-$seed}" DURATION="${DURATION:-${seconds_of[$1]}}" bash -c "$command"
}

# A part that has no room holds back the later ones, because smaller parts would otherwise always take its place.
start_what_fits() {
	local i name builds
	for i in "${!queue[@]}"; do
		name=${queue[$i]}
		state_of_builds "$name"
		if [ "$builds" != pending ] && has_room "${kind_of[$name]}"; then
			start "$name"
			unset "queue[$i]"
		elif [ -n "$keeps_order" ] || [[ $builds != pending && ${kind_of[$name]} != background ]]; then
			return
		fi
	done
}

is_past_deadline() { [ -n "$deadline" ] && [ "$SECONDS" -ge "$deadline" ]; }

stop_what_is_due() {
	local pid minutes=${PART_MINUTES:-}
	for pid in "${!running[@]}"; do
		if is_past_deadline; then
			part_stop "$pid"
		elif [[ -n $minutes && ${tier_of[${running[$pid]}]} != build ]]; then
			[ $((SECONDS - started[$pid])) -lt $((minutes * minute)) ] || part_stop "$pid"
		fi
	done
}

run_queue() {
	local reported=$SECONDS
	part_count=${#queue[@]}
	echo "Running $part_count parts with seed $seed. The logs are in $logs."
	start_what_fits
	while [ ${#running[@]} -gt 0 ]; do
		if parts_collect; then
			if [[ ${results[$ended]} == partly-run* && -z $accepts_stops ]]; then
				failed=$((failed + 1)) broken+=("$ended")
			fi
			after_part "$ended"
			is_past_deadline || start_what_fits
			reported=$SECONDS
			continue
		fi
		stop_what_is_due
		if [ $((SECONDS - reported)) -ge 30 ]; then
			echo "   still running after $SECONDS s: ${running[*]}"
			reported=$SECONDS
		fi
		sleep 0.2
	done
}

# The end of the output is the part of a long log that is always kept, so it names each failure once more.
show_repeats() {
	local name variable settings=''
	for variable in DURATION HUB KUBE REQUIRE_ALL; do settings+=${!variable:+ $variable=${!variable}}; done
	echo
	echo "The parts took $((SECONDS / 60)) min $((SECONDS % 60)) s."
	for name in "${broken[@]}"; do
		echo
		echo "$name failed. To repeat it: $repeat_with TEST_PARTS=$name SEED=${seed_of[$name]:-$seed}$settings"
		grep -aE "$failure_pattern|^[A-Za-z.]*(Error|Expired)\b" "$logs/$name.log" | tail -n 5 | cut -c 1-300
	done
}

# A failure that a part has reported before the interruption counts.
parts_interrupted() {
	local name
	for name in "${running[@]}"; do
		[ "${stopped[$name]:-0}" -gt 0 ] || continue
		results[$name]="FAILED 0 ${stopped[$name]} 0 -" broken+=("$name")
		after_part "$name"
	done
	show_repeats
	echo "Interrupted after $SECONDS s, during: ${running[*]}"
}
