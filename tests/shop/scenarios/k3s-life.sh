# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016
# The application answers while k3s renews its certificates, gets a new token, is reinstalled, and finally leaves kedge.
# The machines share the host's clock, so the scenario shortens a certificate instead of waiting for a year.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"

SERVER=/var/lib/rancher/k3s/server
CONFIG=/etc/rancher/k3s/config.yaml
TIMER=kedge-renew-k3s.timer

set_timer() { # NAME INTERVAL
	printf '[Timer]\nOnActiveSec=\nOnActiveSec=%s\nOnUnitInactiveSec=%s\nRandomizedDelaySec=0\nAccuracySec=1s\n' "$2" "$2" |
		append "$1" /etc/systemd/system/$TIMER.d/test.conf && on "$1" sh -ec "systemctl daemon-reload; systemctl try-restart $TIMER"
}
set_up() {
	start_hub && machine first 10.0.0.1 && machine second 10.0.0.2 &&
		site_token add berlin | on first kedge setup k3s - --virtual-ip "$VIRTUAL_IP" --output json | jq -ern input.token >"$work/token" &&
		on second kedge setup k3s - <"$work/token" && set_timer first 1d && set_timer second 1d &&
		start_k3s first && start_k3s second && retry 300 node_ready second && deploy_web first web 2 30080 && start_client
}
answers() { serves "$VIRTUAL_IP:30080" && write_once "$VIRTUAL_IP"; }
is_healthy() { answers && node_ready first && node_ready second && on hub kedge status --check; }
hub_says() { shows "$1" on hub kedge doctor --site berlin --output json; }
restart_k3s() { on "$1" timeout 300 systemctl restart k3s; }
# answers_at NAME : the virtual IP leads to the shop's cluster while that machine holds it.
answers_at() {
	on "$(other "$1")" systemctl stop keepalived && retry 60 shows "$VIRTUAL_IP/" on "$1" ip address && retry 300 answers &&
		has_all_writes "$1" && on "$(other "$1")" systemctl start keepalived
}

# --- certificates ---

# shorten NAME DAYS : keepalived and the checks use this certificate. A year would also outdate the record of the last restart.
shorten() {
	on "$1" sh -ec "cd $SERVER/tls; rm -f /var/lib/kedge-setup/k3s-restarted
		openssl x509 -x509toreq -in client-admin.crt -key client-admin.key -copy_extensions copy -ext extendedKeyUsage |
			openssl x509 -req -copy_extensions copy -CA client-ca.crt -CAkey client-ca.key -set_serial 1 -days $2 -out new
		mv new client-admin.crt" 2>/dev/null && ! lasts "$1" 90 >/dev/null
}
lasts() { on "$1" openssl x509 -checkend $(($2 * 86400)) -in $SERVER/tls/client-admin.crt; } # NAME DAYS
is_renewed() { lasts "$1" 364 && ! lasts "$1" 366 && on "$1" systemctl is-active k3s; }
renew() { on "$1" systemctl start kedge-renew-k3s; }
k3s_time() { on "$1" systemctl show --timestamp unix --value --property "$2Timestamp" k3s | tr -d @; }
took_turns() {
	[ "$(k3s_time first ActiveExit)" -ge "$(k3s_time second ActiveEnter)" ] ||
		[ "$(k3s_time second ActiveExit)" -ge "$(k3s_time first ActiveEnter)" ]
}
sample_application() {
	while [ -e "$work/sampling" ]; do
		if serves "$VIRTUAL_IP:30080" >/dev/null 2>&1; then echo answered; else echo failed; fi
		sleep 1
	done >"$work/samples"
}

regular_renewal() {
	shorten first 80 && shorten second 80 && set_timer first 10s && set_timer second 10s || return
	touch "$work/sampling"
	sample_application &
	await "the timer renews the first machine's certificate for a year" is_renewed first
	await "and the second machine's" is_renewed second
	rm "$work/sampling"
	verify "one k3s had returned before the other stopped" took_turns
	say "requests during the restarts: $(sort "$work/samples" | uniq -c | xargs)"
	verify "the hub has no alert about certificates" omits CertificateExpires on hub kedge doctor --site berlin --output json
	set_timer first 1d && set_timer second 1d && await "the shop is healthy" is_healthy
}

renewal_alone() {
	local before
	before=$(invocation first k3s) && on second systemctl stop k3s && shorten first 40 && renew first || return
	verify "k3s does not restart while the other one is down" prints "$before" invocation first k3s
	shut_down second
	await "the hub has the reason" hub_says "does not restart k3s.*because"
	shorten first 0 && sleep 2 && renew first || return
	verify "the survivor replaces an expired certificate" is_renewed first
	await "the application answers" answers
	boot second
	await "the shop is healthy again" is_healthy
}

# --- the token, and the installation ---

rotation() {
	verify "a snapshot has the old token" on first kedge snapshot save /var/lib/kedge/old.db
	verify "the token is rotated" on first sh -c "k3s token rotate --token \$(cat $SERVER/token) --new-token the-new-token" || return
	verify "k3s restarts on that machine" restart_k3s first || return
	await "the hub warns about the other machine" hub_says k3s-token-file
	on first cat $SERVER/token | append second /root/token
	verify "the advice works" on second kedge setup k3s --k3s-token-file /root/token
	verify "k3s restarts there" restart_k3s second || return
	await "the shop is healthy with the new token" is_healthy
}

reinstallation() {
	verify "k3s is uninstalled" on second k3s-uninstall.sh
	verify "it starts after a reinstallation" start_k3s second || return
	verify "it serves the shop's cluster" answers_at second
	append second $CONFIG <<<'node-label: [till=yes]' && restart_k3s second && on second k3s-uninstall.sh
	verify "it does not start without the user's settings" ends_with 1 k3s.service start_k3s second
	await "the hub has the reason" hub_says "setting node-label"
	await "the application still answers" answers
	on second install -D -m 600 /var/lib/kedge-setup/k3s-config.yaml $CONFIG
	await "k3s returns after the remedy" is_healthy
}

restore() {
	on first sh -ec 'systemctl stop k3s kedge.socket kedge; mv /var/lib/kedge/data /var/lib/kedge/data.old
		kedge snapshot restore /var/lib/kedge/old.db --data-dir /var/lib/kedge/data; systemctl start kedge' && restart_k3s first
}
# These are the commands of docs/how-to/migrate.md.
leave() {
	on first sh -ec "systemctl stop k3s; mkdir -p $SERVER/db; kedge export $SERVER/db/state.db
		sed -i '/^datastore-/d; /^token-file:/d' $CONFIG.d/5?-kedge*.yaml" && restart_k3s first
}
last_machine() {
	shut_down second && shut_down hub
	verify "k3s starts on the snapshot from before the rotation" restore || return
	await "the application answers from the snapshot" answers
	verify "k3s moves to its own database" leave || return
	verify "kedge is purged" on first DEBIAN_FRONTEND=noninteractive apt-get purge -y kedge
	verify "k3s restarts without kedge" restart_k3s first
	await "the application answers without kedge" answers
	verify "the tokens are kept" on first grep -rq the-new-token /var/lib/kedge-setup
}

verify "a shop is set up" set_up && await "its application answers" is_healthy || return
regular_renewal && renewal_alone && rotation && reinstallation && last_machine
