# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# Compares the state of the shop with what the hub says about the site "berlin", during every scenario.
# It judges the shop without asking kedge's own checks. hub_view.awk has the rules.

shop_machines() { # the running machines on which k3s has started at least once
	local name
	for name in $(machine_names); do
		on "$name" test -s /var/lib/rancher/k3s/server/tls/client-admin.crt && echo "$name"
	done
}

api_is_ready() { # ADDRESS
	router curl --fail --silent --noproxy '*' --max-time 5 --insecure --cert "$work/observer.pem" \
		--output "$work/observer.out" "https://$1:6443/readyz"
}

could_fail_over() { # NAME...
	local name holders=0
	[ $# = 2 ] || return
	for name; do
		on "$name" systemctl --quiet is-active keepalived && api_is_ready "$(address_of "$name")" &&
			pair_in_sync "$name" >/dev/null || return
		! shows inet on "$name" ip address show to "$VIRTUAL_IP" >/dev/null || holders=$((holders + 1))
	done
	[ $holders = 1 ]
}

# Prints "down", "no-failover" or "works".
shop_state() {
	local names address
	mapfile -t names < <(shop_machines)
	[ ${#names[@]} != 0 ] || { echo down && return; }
	on "${names[0]}" cat /var/lib/rancher/k3s/server/tls/client-admin.{crt,key} >"$work/observer.pem"
	address=$(address_of "${names[0]}")
	! on "${names[0]}" grep -rqF "$VIRTUAL_IP" /etc/keepalived || address=$VIRTUAL_IP
	if ! api_is_ready "$address"; then
		echo down
	elif [ "$address" = "$VIRTUAL_IP" ] && ! could_fail_over "${names[@]}"; then
		echo no-failover
	else
		echo works
	fi
}

# Prints "connected" or "disconnected", and the site's alerts. Fails if the hub is off or lacks the site.
hub_view() {
	on hub timeout 20 kedge status --output json | jq -ern 'input | . as $status | .sites[] | select(.site == "berlin") |
		[if .status == "disconnected" then .status else "connected" end] +
		[$status.problems[] | select(.site == "berlin" and (.severity | IN("critical", "warning"))) |
			if .alert == "" then .condition else .alert end] | join(" ")'
}

observe_application() { echo "$1" >"$work/application"; } # ADDRESS:PORT : a client asks it from now on
client_view() {
	if [ ! -s "$work/application" ]; then
		echo no-client
	elif serves "$(<"$work/application")" >/dev/null; then
		echo answers
	else
		echo no-answer
	fi
}

# Appends a line "SECONDS CLIENT STATE VIEW ALERT..." every five seconds, until the calling shell ends or judges them.
start_observer() {
	local scenario=$BASHPID
	: >"$work/observed"
	: >"$work/application"
	touch "$work/observing"
	while alive "$scenario" && [ -e "$work/observing" ]; do
		echo "$SECONDS $(client_view) $(shop_state) $(hub_view || echo no-hub)" >>"$work/observed"
		sleep 5
	done >/dev/null 2>&1 &
	observer=$!
}

judge_observations() {
	rm "$work/observing"
	wait "$observer"
	grep -q 'works connected' "$work/observed" || return 0
	verify "the hub named every lasting fault of the shop" awk -f "$here/hub_view.awk" "$work/observed" &&
		say "measured: $(awk -f "$here/hub_view.awk" "$work/observed")"
}

observed_count() { wc -l <"$work/observed"; }
# alerts_since COUNT : the alerts that the hub has shown after that many observations.
alerts_since() { tail -n "+$(($1 + 1))" "$work/observed" | cut -d ' ' -f 5- | xargs -r -n 1 | sort -u; }
