# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016 # tests/shop/lib.sh sets here and work; single quotes are for other programs
#
# A pair with k3s that takes upgrades from the hub, and checks of their results.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
# shellcheck source=tests/shop/upgrades/releases.sh
. "$here/upgrades/releases.sh"

UPGRADE_S=900 # the patience for an upgrade of both machines
# shellcheck disable=SC2034
PULL=0 # A power cut right after a pull leaves containerd with an image of empty files.

# --- the shop ---

# Reports checkpoints, and shortens the waiting times.
instrument() { # NAME
	local unit
	append "$1" /opt/upgrades/checkpoints.so <"$work/checkpoints.so" || return
	for unit in kedge-upgrade kedge-upgrade-supervisor; do
		printf '[Service]\nEnvironment=LD_PRELOAD=/opt/upgrades/checkpoints.so\n' |
			append "$1" /etc/systemd/system/$unit.service.d/test.conf || return
	done
	printf '%s\n' '[Timer]' OnActiveSec=5s OnUnitInactiveSec=5s AccuracySec=1s |
		append "$1" /etc/systemd/system/kedge-upgrade.timer.d/test.conf
}

# set_deadline SECONDS : how long a release may take to pass its checks.
set_deadline() {
	local name
	for name in first second; do
		on $name sh -c "echo 'UPGRADE_FLAGS=--settle 10s --deadline ${1}s' >/etc/kedge/upgrade.env" && flush $name || return
	done
}

member() { # NAME ADDRESS
	create "$@" && boot "$1" && instrument "$1" && append "$1" /root/release.deb <"$work/release.deb" &&
		on "$1" DEBIAN_FRONTEND=noninteractive dpkg --install release.deb && retry 60 on "$1" kedge status
}

set_up_pair() {
	"${CC:-cc}" -O1 -shared -fPIC -o "$work/checkpoints.so" "$here/upgrades/checkpoints.c" &&
		member first 10.0.0.1 && member second 10.0.0.2 &&
		append first /root/release.gpg <"$work/www/repository/release.gpg" || return
	site_token add berlin |
		on first kedge setup k3s - --virtual-ip "$VIRTUAL_IP" --upgrades "$REPOSITORY" --upgrade-key release.gpg --output json |
		jq -ern input.token >"$work/token" && on second kedge setup k3s - <"$work/token"
}

create_placement() {
	fleet apply --validate=false -f - <<-EOT
		apiVersion: v1
		kind: Namespace
		metadata: {name: kedge-upgrade}
		---
		apiVersion: kedge.dev/v1alpha1
		kind: Upgrade
		metadata: {name: machines, namespace: kedge-upgrade}
		spec: {kedge: $(newest_release)}
		---
		apiVersion: kedge.dev/v1alpha1
		kind: Placement
		metadata: {name: kedge-upgrade}
		spec: {siteSelector: {}, progressDeadline: 2h}
	EOT
}

# Adds a second client, which keeps its connection and writes ten times a second.
start_load() {
	local scenario=$BASHPID line
	start_client || return
	while alive "$scenario" && [ -d "$work" ]; do
		api "$VIRTUAL_IP" '/api/v1/namespaces/default/configmaps?pretty=false&n=[1-100]' --rate 10/s --no-buffer --fail-early \
			--connect-timeout 1 --max-time 3 --json '{"metadata": {"generateName": "load-"}}' || sleep 0.2
	done 2>/dev/null | while read -r line; do
		[[ ! $line =~ \"(load-[a-z0-9]+)\" ]] || echo "${BASH_REMATCH[1]} $((${EPOCHREALTIME/[.,]/} / 1000))"
	done >>"$work/acknowledged" &
	load_continues
}
load_count() { grep -c ^load- "$work/acknowledged"; }
load_continues() { retry 60 prints_other "$(load_count)" load_count; }

shop_works() {
	both_in_sync && site_in_sync && write_once 10.0.0.1 && write_once 10.0.0.2 && nodes_untainted &&
		serves "$VIRTUAL_IP:30080"
}

open_shop() {
	local name
	verify "the repository starts" start_repository && verify "the hub starts" start_fleet &&
		verify "the pair is set up, and consents to upgrades" set_up_pair || return
	for name in first second; do verify "k3s starts on $name" start_k3s $name || return; done
	await "the application is deployed" deploy_web first web 2 30080 &&
		verify "two clients write at the virtual IP" start_load && await "the shop works" shop_works &&
		await "a Placement names the installed version" create_placement && await "the rollout is complete" hub_shows Complete Ready
}

# --- the hub ---

# order KIND [KEY] : publishes a release, and asks for it at the hub.
order() {
	publish "$@" &&
		fleet --namespace kedge-upgrade patch upgrade machines --type merge --patch "spec: {kedge: $(newest_release)}"
}

hub_shows() { # PHASE STATE [PATTERN]
	on hub kedge fleet status kedge-upgrade --site berlin --output json |
		holds "debug | .upToDate and .revision == .currentRevision and .state == \"$2\" and (.message | test(\"${3:-}\"))" &&
		on hub kedge fleet status kedge-upgrade --output json | holds "debug | .upToDate and .phase == \"$1\""
}

# --- the site ---

site_reports() { # FILTER: is true for a condition about the newest release
	api "$VIRTUAL_IP" /apis/kedge.dev/v1alpha1/namespaces/kedge-upgrade/upgrades/machines |
		holds ".spec.kedge == \"$(newest_release)\" and .metadata.generation == .status.observedGeneration and
			any(.status.conditions[] | debug; .status == \"True\" and ($1))"
}
has_result() { site_reports '.type | IN("Ready", "Stalled")'; }
package_field() { on "$1" dpkg-query --show --showformat "\${$2}" kedge; } # NAME FIELD
step_of() { on "$1" jq -r .step /var/lib/kedge-upgrade/state.json; }

runs_release() { # NAME VERSION
	prints "$2" package_field "$1" Version && prints 'install ok installed' package_field "$1" Status &&
		prints_nothing on "$1" dpkg --verify kedge && on "$1" kedge status --output json | holds ".version == \"$2\""
}
is_unsupervised() { prints_nothing on "$1" find /etc/systemd/system -name kedge-upgrade-supervisor.service; }

# The web server's log has the checkpoints of both machines in one order, and survives their power cuts.
checkpoints() { sed -nE 's,.*"GET /traps/([a-z]+)/([a-z-]+) .*" ([0-9]+) .*,\1 \2 \3,p' "$work/www.log"; }
took_turns() { checkpoints | awk -f "$here/upgrades/turns.awk"; }
installations() { checkpoints | awk '$2 == "install-half-configured" { print $1 }'; }

# begin_case TITLE DEADLINE-SECONDS : sets `old_version` and `case_start`, and forgets the earlier checkpoints.
begin_case() {
	say "-- $1"
	: >"$work/www.log"
	# shellcheck disable=SC2034 # for the scenarios
	old_version=$(package_field first Version) case_start=$(wc -l <"$work/acknowledged")
	verify "a release gets $2 s to pass its checks" set_deadline "$2"
}

# end_case VERSION : both machines run this version, and nothing is lost.
end_case() {
	local name
	await "the shop works" shop_works && verify "the load continues" load_continues || return
	for name in first second; do
		verify "$name runs $1, and its package is intact" runs_release $name "$1" || return
		await "$name has removed its supervisor" is_unsupervised $name
		verify "$name has all acknowledged writes" has_all_writes $name
	done
	verify "the machines never upgraded at once" took_turns
	say "measured: $(write_gaps "$case_start")"
}

expect_upgrade() {
	PATIENCE_S=$UPGRADE_S await "the site reports a result" has_result &&
		verify "it is a success" site_reports '.type == "Ready" and .reason == "Upgraded"' || return
	await "the rollout is complete" hub_shows Complete Ready
	end_case "$(newest_release)"
}

expect_revert() { # PATTERN: the cause
	local tried name
	PATIENCE_S=$UPGRADE_S await "the site reports a result" has_result &&
		verify "it is a revert" site_reports '.type == "Stalled" and .reason == "Reverted"' || return
	tried=$(installations) name=${tried%%$'\n'*}
	await "the hub halts the rollout, and names the machine and the cause" hub_shows Halted Failed "$name.*($1)"
	await "the other machine declines its turn" shows 'other machine has failed' on "$(other "$name")" kedge upgrade status
	end_case "$old_version" || return
	verify "only one machine has tried the release" prints "$name" sort -u <<<"$tried"
	verify "no machine has tried it since" prints "$tried" installations
}
