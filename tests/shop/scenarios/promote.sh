# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Both machines are shut down, the last one does not return, and an operator at the hub promotes the other.

invite() { token=$(on "$1" kedge setup k3s "${@:2}" --output json | jq -ern input.token); } # MACHINE ARGUMENT...
accept() { on "$1" kedge setup k3s - <<<"$token"; }
critical_remedies() { on hub kedge status --output json | jq -r '.problems[] | select(.severity == "critical") | .do'; }
promote() { on hub kedge pair promote --site berlin --peer-is-off; }
outcome() { on hub kedge doctor --site berlin --output json | jq -r '.promotion | .phase + ":" + .reason'; }
mark() { kube "$1" create configmap "only-$1" --namespace kube-system; }
has_both_marks() { kube "$1" get configmap only-a only-b --namespace kube-system; }

verify "the hub starts" start_hub || return
verify "the first machine starts" machine a 10.0.0.1 || return
verify "the second machine starts" machine b 10.0.0.2 || return
verify "the first machine is set up" invite a "$(site_token add berlin)" --virtual-ip "$VIRTUAL_IP" --promote-from-hub ||
	return
verify "the second machine is set up" accept b || return
verify "k3s starts on the first machine" start_k3s a || return
await "the application is deployed" deploy_web a web 1 30100 || return
verify "k3s starts on the second machine" start_k3s b || return
await "its Node is ready" node_ready b || return
await "the pair is in sync" pair_in_sync b || return
await "the observer has seen a working shop" grep -q "works connected" "${work:?}/observed" || return

verify "the second machine shuts down" shut_down b || return
await "the first machine writes alone" mark a || return
verify "its kedge and its reports stop" on a systemctl stop kedge-check.timer k3s kedge.socket kedge.service || return
verify "the second machine boots" boot b || return
await "the hub names the command" shows "kedge pair promote --site berlin" critical_remedies || return
PATIENCE_S=600 await "the hub accepts a request" promote || return
await "the member refuses while the other machine runs" shows "^refused:(virtual-ip-held|peer-answers)" outcome || return

verify "the first machine shuts down" shut_down a || return
await "the hub accepts another request" promote || return
await "the hub shows the promotion" shows "^promoted:" outcome || return
await "the site syncs" hub_in_sync b
await "Kubernetes accepts writes" mark b || return
await "the application answers at the virtual IP" serves "$VIRTUAL_IP:30100"

verify "the first machine returns after all" boot a || return
await "the pair is in sync again" pair_in_sync a || return
await "no write is lost" has_both_marks a
await "the application still answers" serves "$VIRTUAL_IP:30100"
