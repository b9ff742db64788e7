# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# The cases of the scenarios hub-upgrade and upgrade-cuts. After open_shop, they can run in any order.

# shellcheck source=tests/shop/upgrades/lib.sh
. "$here/upgrades/lib.sh"

containers() {
	api "$VIRTUAL_IP" /api/v1/namespaces/default/pods | jq -ern 'input.items[].status.containerStatuses[].containerID'
}

good_release() {
	local k3s pods
	k3s=$(k3s_invocations) pods=$(containers)
	begin_case "a good release" 180 && verify "the hub asks for it" order good && expect_upgrade || return
	verify "k3s did not restart" prints "$k3s" k3s_invocations
	verify "no Pod was evicted or restarted" prints "$pods" containers
}

release_that_cannot_start() {
	begin_case "a release that cannot start" 60 && verify "the hub asks for it" order cannot-start &&
		expect_revert 'dpkg|start' || return
	verify "the report quotes the journal" site_reports '.message | contains("libc.so.0")'
}

release_that_cannot_sync() {
	begin_case "a release that cannot reach the hub" 60 && verify "the hub asks for it" order cannot-sync &&
		expect_revert hub || return
	verify "the release had started" shows verify-begin checkpoints
}

wrong_signature() {
	local name
	begin_case "a release with a wrong signature" 90 && verify "the hub asks for it" order good stranger &&
		await "the site reports a result" has_result &&
		verify "it is a refusal" site_reports '.type == "Stalled" and .reason == "DownloadFailed"' || return
	await "the hub halts the rollout, and names the cause" hub_shows Halted Failed 'signed|signature'
	verify "no package was downloaded" omits '\.deb' cat "$work/www.log"
	for name in first second; do verify "$name still runs $old_version" runs_release $name "$old_version"; done
	verify "the operator signs with the right key" sign_repository operator &&
		PATIENCE_S=$UPGRADE_S await "the site continues by itself" site_reports '.type == "Ready"' && expect_upgrade
}

# --- power cuts ---

set_traps() { (cd "$work/www/traps/$1" && touch "${@:2}"); } # NAME CHECKPOINT...
traps() { find "$work/www/traps" -type f -printf '%P\n'; }
sprung_trap() { checkpoints | awk '$3 == 200 { print $1 "/" $2 }' | grep -Fxf <(traps); }

is_held_at() { # NAME CHECKPOINT
	within 10 on "$1" pgrep --full --exact 'sleep infinity' && prints "${2%%-*}" step_of "$1" || return
	[[ $2 != *-half-* ]] || prints "${2#*-}" package_field "$1" db:Status-Status
}

# Cuts the power at each trap, in the order in which the machines reach them.
cut_at_traps() {
	local name point previous=
	while [ -n "$(traps)" ]; do
		verify "the upgrade reaches the next trap" within 400 sprung_trap || { traps && return 1; }
		IFS=/ read -r name point < <(sprung_trap)
		[ "${previous:-$name}" = "$name" ] || await "$previous has recovered from its own cut" shop_works || return
		previous=$name
		verify "$name is held at $point" is_held_at "$name" "$point" && verify "it loses its power" cut_power "$name" || return
		rm "$work/www/traps/$name/$point"
		# A machine also reports when it loses the race for the turn, which would spring this trap too early.
		[[ $point != verify-* ]] || set_traps "$name" "report-${point#*-}"
		await "the other machine accepts writes" write_once "$VIRTUAL_IP"
		verify "$name boots" boot "$name" || return
	done
}

# cuts_in_upgrade begin|end begin|end : where in each step the leader and the follower lose their power.
cuts_in_upgrade() {
	local name edge
	begin_case "a power cut at each STEP-$1 on the leader, and at each STEP-$2 on the follower" 300 || return
	name=$(leader)
	for edge; do
		set_traps "$name" {download,claim,snapshot,arm,install,verify}-"$edge" install-half-{installed,configured}
		name=$(other "$name")
	done
	verify "the hub asks for a good release" order good && cut_at_traps && expect_upgrade
}

# The leader is the first to try a release. The installed program cannot start, so only the supervisor can recover.
cuts_in_revert() { # NAME
	begin_case "power cuts while $1 reverts" 180 || return
	leads "$1" >/dev/null || verify "$1 becomes the leader" on "$(leader)" kedge pair switchover || return
	set_traps "$1" install-half-configured revert-{begin,half-installed,half-configured,end}
	verify "the hub asks for a release that cannot start" order cannot-start && cut_at_traps && expect_revert 'dpkg|start'
}

# The shop must start again with the writes that the bad release has acknowledged as the leader.
blackout_in_trial() {
	local name tried
	begin_case "both machines lose their power while a bad release leads" 60 || return
	tried=$(leader)
	set_traps "$tried" verify-end
	verify "the hub asks for a release that cannot reach it" order cannot-sync &&
		verify "the upgrade reaches the trap" within 400 sprung_trap &&
		verify "$tried is held at verify-end" is_held_at "$tried" verify-end && verify "it leads" leads "$tried" &&
		verify "both machines lose their power" cut_power first second || return
	rm "$work/www/traps/$tried/verify-end"
	for name in first second; do verify "$name boots" boot $name || return; done
	expect_revert 'has failed'
}
