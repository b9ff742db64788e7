# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Runs docs/how-to/set-up-kubeadm.md. The cluster then loses each machine, renews its certificates, and is restored.

# shellcheck source=tests/shop/steps.sh
. "$here/steps.sh"
# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
# shellcheck source=tests/shop/kubeadm.sh
. "$here/kubeadm.sh"
# shellcheck source=tests/shop/merges.sh
. "$here/merges.sh"

machines() {
	push_kubeadm_images && start_hub && kubeadm_machine first 10.0.0.1 && kubeadm_machine second 10.0.0.2 &&
		install_kedge first && install_kedge second
}
printed() { grep -oP -- "$1 \K\S+" "$work/4-first.out" | tail -n 1; } # FLAG
fill_in_join() {
	sed -i "s/TOKEN/$(printed --token)/; s/HASH/$(printed -hash)/; s/KEY/$(printed --certificate-key)/" "$work/5.sh"
}
admin_credential() { kube first config view --raw --output "jsonpath={..$1-data}" | base64 -d >"$work/$2"; } # FIELD FILE
fetch_credentials() {
	admin_credential certificate-authority server-ca.crt && admin_credential client-certificate client-admin.crt &&
		admin_credential client-key client-admin.key
}
written() { wc -l <"$work/acknowledged"; }
wrote_more_than() { [ "$(written)" -gt $(($1 + 5)) ]; }
is_healthy() { on first kedge status --check && on second kedge status --check && on hub kedge status --check; }
twin_has() { shows "$1" on hub kedge get configmaps --sites berlin --namespace default; }

lose() { # NAME
	local survivor count
	survivor=$(other "$1")
	flush "$1" # containerd does not flush an image that it has just pulled.
	verify "$1 loses its power" cut_power "$1" || return
	count=$(written)
	await "the API takes writes without $1" wrote_more_than "$count" || return
	say "measured: $(write_gaps "$count")"
	await "the application answers on $survivor" serves "$(address_of "$survivor"):30080"
	verify "no acknowledged write is lost" has_all_writes "$survivor"
	verify "$1 boots" boot "$1" && await "the pair is in sync" both_in_sync &&
		await "the API server of $1 is back" api "$(address_of "$1")" /readyz && await "both nodes take Pods" nodes_untainted
}

# kubeadm's output asks for this restart of the control plane.
renew() { # NAME
	# shellcheck disable=SC2016 # the machine's shell expands the variable
	on "$1" sh -ec 'cd /etc/kubernetes; old=$(cat pki/apiserver.crt); kubeadm certs renew all
		new=$(cat pki/apiserver.crt); [ "$new" != "$old" ]; mkdir held; mv manifests/*.yaml held/
		timeout 120 sh -c "while pgrep -x kube-apiserver; do sleep 1; done"; mv held/* manifests/; rmdir held' &&
		retry 180 api "$(address_of "$1")" /readyz
}

stop_kedge() { on "$1" systemctl stop kedge.socket kedge.service; }
restore() { on first kedge snapshot restore backup.db --replace "$@"; }
requested_restart() { shows Finished on "$1" journalctl --boot --unit kedge-restart-controllers; }

verify "three machines boot" machines || return
verify "the page has numbered steps" read_steps how-to/set-up-kubeadm.md || return
while read -r number name; do
	[ "$number" != 5 ] || fill_in_join
	verify "step $number on $name" run_step "$number" "$name" || return
done <"$work/steps"
for name in first second; do
	await "the node $name is ready" node_ready "$name" || return
	verify "$name runs no etcd" fails on "$name" pgrep -x etcd
done
verify "the application is deployed" deploy_shop first || return
await "it runs" kube first rollout status deployment/web --timeout=10s || return
await "the site and the hub are healthy" is_healthy
for name in first second; do
	await "the doctor finds Kubernetes working on $name" shows '^ok +kubernetes: .*API' on "$name" kedge doctor
	verify "the doctor could make every check on $name" omits '^unknown' on "$name" kedge doctor
done
verify "a client writes at the virtual IP" eval 'fetch_credentials && start_writing' || return

lose first && lose second || return
verify "the twin's API server starts" start_twin berlin 6444 && combine_edits ONCE

count=$(written)
for name in first second; do verify "$name renews its certificates" renew "$name" || return; done
await "the API takes writes" wrote_more_than "$(written)"
say "measured: $(write_gaps "$count")"
verify "no acknowledged write is lost" has_all_writes first

verify "a snapshot is saved" on first kedge snapshot save backup.db || return
verify "an object is created after it" kube first create configmap replicated
await "the twin has that object" twin_has replicated
uplink down
verify "an object is created that the hub never gets" kube first create configmap only-at-the-site
verify "the first member stops" stop_kedge first || return
verify "the restore is refused while the other member runs" ends_with 1 "is running" restore --peer-is-stopped
verify "the second member stops" stop_kedge second || return
verify "the snapshot is restored" restore --peer-is-stopped || return
uplink up
for name in first second; do verify "$name starts" on "$name" systemctl start kedge || return; done
await "the pair is in sync" both_in_sync || return
for name in first second; do verify "kedge has restarted the controllers on $name" requested_restart "$name"; done
await "the API takes writes" wrote_more_than "$(written)" || return
await "the replicated object has returned from the hub" has_configmap first replicated
verify "the other object is gone" lacks_configmap first only-at-the-site
await "the incident is acknowledged" on first kedge pair acknowledge
verify "the application grows" kube first scale deployment web --replicas 2
for address in 10.0.0.1 10.0.0.2; do await "the application answers at $address" serves "$address:30080"; done
await "the site and the hub are healthy" is_healthy
