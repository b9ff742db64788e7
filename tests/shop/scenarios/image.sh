# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Three machines from one image serve Pods while the hub is off, and join when it appears, without a restart of k3s.

tills=(till-1 till-2 till-3)
declare -A k3s_run

save_token() {
	printf '%s\n' "${tills[@]}" | site_token add --from - | append image /etc/kedge/join-token &&
		on image chmod 600 /etc/kedge/join-token
}
count_versions() { for till in "${tills[@]}"; do on "$till" sha256sum "$1"; done | sort -u | wc -l; } # FILE
hub_has() { shows "^$1 .* $3" on hub kedge get "$2" --all-namespaces; }                                # SITE KIND NAME

verify "the hub starts" start_hub || return
verify "the package is installed in the image" machine image 10.0.0.20 || return
verify "kedge is set up without a hub" on image kedge setup k3s || return
verify "the air-gap archive is added" add_airgap_archive image || return
verify "k3s is installed, but not started" on image INSTALL_K3S_SKIP_START=true install-k3s || return
verify "the image gets a batch token" save_token || return
verify "the unit is enabled" on image systemctl enable kedge-join
verify "the image is prepared" on image kedge image prepare || return
verify "the image shuts down" shut_down image || return
verify "the hub shuts down" shut_down hub || return

for till in "${tills[@]}"; do
	verify "the image is copied for $till" clone image "$till" "10.0.0.2${till#till-}" || return
	verify "$till boots" boot "$till" || return
	await "its node is ready" node_ready "$till" || return
	await "it accepts a Deployment" deploy_web "$till" "web-$till" 1 30080 || return
done
for till in "${tills[@]}"; do
	await "$till serves HTTP without the hub" serves "$(address_of "$till"):30080" || return
	await "the join has not delayed its boot" on "$till" systemctl is-active multi-user.target
	await "its status reports the waiting join" shows join-waiting on "$till" kedge status --output json
	k3s_run[$till]=$(invocation "$till" k3s)
done
for file in /var/lib/kedge/tls/{ca,client}.key /var/lib/rancher/k3s/server/{tls/server-ca.key,token}; do
	verify "each machine has its own $file" prints 3 count_versions "$file"
done
verify "a used copy cannot become an image" \
	shows 'k3s has already started' on till-1 sh -c '! kedge image prepare --discard-data 2>&1'

verify "the hub boots" boot hub || return
for till in "${tills[@]}"; do
	# The attempts are up to five minutes apart.
	PATIENCE_S=600 await "$till is in sync with the hub" hub_in_sync "$till" || return
	await "its token file is gone" on "$till" test ! -e /etc/kedge/join-token
	await "the hub has its Deployment" hub_has "$till" deployments "web-$till"
	await "it accepts another Deployment" deploy_web "$till" later 1 30081
done
for till in "${tills[@]}"; do
	await "$till serves the new Deployment" serves "$(address_of "$till"):30081"
	verify "its k3s has not restarted" prints "${k3s_run[$till]:-none}" invocation "$till" k3s
done
