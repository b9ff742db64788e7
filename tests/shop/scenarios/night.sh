# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# A release that takes the till down arrives in the shop's maintenance window, and is rolled back without an operator.

# shellcheck source=tests/shop/till.sh
. "$here/till.sh"

SHOP=10.0.0.1
STOCK=private.kedge.invalid/stock
ZONE=Asia/Kathmandu # 5 hours and 45 minutes ahead of the hub
DEADLINE_S=75       # longer than the window of one minute

pause() { fleet patch placement shop --type merge --patch "{\"spec\": {\"paused\": $1}}"; }
phase_is() { prints "$1" fleet get placement shop --output 'jsonpath={.status.phase}'; }
site_is() { # STATE [PATTERN]
	on hub kedge fleet status shop --site berlin --output json |
		holds "debug | .state == \"$1\" and (.message | test(\"${2:-}\"))"
}
stock() { kube first get --namespace shop deployment stock --output "jsonpath={$1}"; } # PATH
has_version() { prints "$STOCK:$1" stock '..containers[0].image'; }
runs() { has_version "$1" && till_answers $SHOP; }
has_offers() { prints configmap/offers kube first get --namespace shop configmap offers --output name; }
# Only the broken release has a ReplicaSet with version 2.
arrival_time() {
	kube first get --namespace shop replicasets --output json | jq -ern --arg image $STOCK:2 \
		'input.items[] | select(.spec.template.spec.containers[0].image == $image) | .metadata.creationTimestamp | fromdate'
}

set_window() { fleet annotate --overwrite site berlin "kedge.dev/window=$1"; }
# window_in MINUTES LENGTH : counts from the start of this minute, and sets `opens` and `closes`.
window_in() {
	opens=$(((EPOCHSECONDS / 60 + $1) * 60))
	closes=$((opens + $2 * 60))
	set_window "$(LC_ALL=C TZ=$ZONE date -d @$opens '+%a %R')-$(TZ=$ZONE date -d @$closes +%R) $ZONE"
}

holds_until() { # TIME COMMAND...
	while "${@:2}"; do
		sleep 2
		[ "$EPOCHSECONDS" -lt "$1" ] || return 0
	done
	return 1
}

# With a rolling update, Kubernetes would keep the old Pod, and a broken release would do no harm.
set_stock() { # VERSION
	fleet patch --namespace shop deployment stock --patch "
spec:
  strategy: {type: Recreate, rollingUpdate: null}
  template:
    spec:
      containers:
      - name: stock
        image: $STOCK:$1
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 2, timeoutSeconds: 10}"
}

install_till() {
	create_till fleet && set_stock 1 && fleet create -f - <<-EOT
		apiVersion: kedge.dev/v1alpha1
		kind: Placement
		metadata: {name: shop}
		spec: {siteSelector: {}, images: {}, onFailure: RollBack, progressDeadline: ${DEADLINE_S}s}
	EOT
}

# The pause makes both changes one revision.
release_broken() {
	pause true && set_stock 2 &&
		fleet create --namespace shop configmap offers --from-literal apples=2 && pause false
}
release_fixed() { push_image $STOCK:3 no-shell && set_stock 3; }
is_down() { ! till_answers $SHOP && has_version 2; }
is_left_alone() { prints "$generation" stock .metadata.generation && site_is RolledBack; }

verify "the hub starts" start_fleet || return
verify "the shop's machine starts" machine first $SHOP || return
verify "it is set up" on first kedge setup k3s "$(site_token add berlin)" || return
verify "k3s starts" start_k3s first || return
await "its Node is ready" node_ready first || return

await "the shop gets a window that opens in six hours" window_in 360 60 || return
verify "version 1 is released" install_till || return
await "the first installation ignores the window" phase_is Complete || return
await "the till answers" runs 1 || return

verify "a broken version 2 is released, with a new ConfigMap" release_broken || return
await "the download begins outside the window" site_is Downloading $STOCK:2
verify "the registry gets the image, which starts but serves nothing" push_image $STOCK:2 pause || return
await "the download ends" has_image first $STOCK:2 || return
await "the site is scheduled" site_is Scheduled || return
verify "the shop keeps version 1" retry 20 runs 1
verify "the ConfigMap has not arrived" fails has_offers
verify "the window gets a misspelled zone" set_window "00:00-24:00 ${ZONE}u"
await "that blocks the site" site_is Blocked "time zone"
verify "the registry fails" registry down || return
verify "the window is moved to the minute after the next" window_in 2 1 || return
await "the site is scheduled again" site_is Scheduled

# Nobody changes anything from here until the till answers again.
verify "the release takes the till down" within 240 is_down || return
down=$EPOCHSECONDS
verify "the till answers again without an operator" within 300 till_answers $SHOP || return
say "measured: with a progressDeadline of $DEADLINE_S s, the till was down for $((EPOCHSECONDS - down)) s"
verify "the window had closed before that" test "$EPOCHSECONDS" -gt "$closes"
verify "the release did not arrive before the window" test "$(arrival_time)" -ge "$opens"
say "measured: the release arrived $(($(arrival_time) - opens)) s after the window opened"
verify "the shop has version 1 again" has_version 1
await "the site is rolled back" site_is RolledBack || return
await "the rollout is halted" phase_is Halted
verify "the rollback has kept the new ConfigMap" has_offers

generation=$(stock .metadata.generation)
verify "the registry returns" registry up || return
verify "the window opens again" window_in 0 60
verify "the fleet controller restarts" on hub systemctl restart kedge-fleet
verify "the broken release is not tried again" holds_until $((EPOCHSECONDS + 60)) is_left_alone

await "the window closes" window_in 360 60 || return
verify "a fixed version 3 is released" release_fixed || return
await "its image is downloaded" has_image first $STOCK:3
await "it is scheduled too" site_is Scheduled
verify "the shop keeps version 1" has_version 1
verify "the operator does not want to wait" on hub kedge fleet approve shop --now || return
await "the shop runs version 3" runs 3
await "the rollout is complete" phase_is Complete
verify "the site is ready" site_is Ready
