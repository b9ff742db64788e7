# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# The application of till.yaml in the namespace "shop", and its customer. Source pair.sh first.

create_till() { # KUBECTL...
	push_image private.kedge.invalid/stock:1 no-shell && "$@" create namespace shop &&
		pull_secret registry | "$@" --namespace shop create --validate=false -f - &&
		"$@" --namespace shop create --validate=false -f - <"$here/till.yaml"
}
till_answers() { shows '^till-.* stock-' serves "${1:-$VIRTUAL_IP}:30080"; } # [ADDRESS]

nodes_of() { # PATTERN : the nodes of the Pods whose label "app" matches
	api "$VIRTUAL_IP" '/api/v1/pods?labelSelector=app' | jq -ern --arg pattern "^($1)\$" \
		'[input.items[] | select(.metadata.labels.app | test($pattern)) | .spec.nodeName] | unique | join(" ")'
}

# till_survives EVENT COMMAND... : prints the time from the start of the command to the next answer. Without the settings
# of `kedge setup k3s`, Kubernetes would need more than 300 s.
till_survives() {
	local start=$SECONDS
	verify "$1" "${@:2}" && verify "the till answers again" within 280 till_answers &&
		say "measured: $1, and the till answers after $((SECONDS - start)) s"
}

boot_all() { local name && for name; do boot "$name" || return; done; }
shop_is_whole() {
	both_in_sync && write_once 10.0.0.1 && write_once 10.0.0.2 && nodes_untainted && till_answers 10.0.0.1 &&
		till_answers 10.0.0.2
}
