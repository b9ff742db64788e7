# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The database of a single machine is damaged while k3s runs without leader election.

DATA=/var/lib/kedge/data APPLICATION=10.0.0.21:30100

set_up() { site_token add berlin | on till kedge setup k3s -; }
uids() { kube till get persistentvolumeclaims,secrets,deployments --output 'jsonpath={.items[*].metadata.uid}'; }
has_restarted() { prints_other "$1" invocation till k3s && on till systemctl is-active k3s; } # INVOCATION
hub_has() { shows "$1" on hub kedge get persistentvolumeclaims --all-namespaces --sites berlin; }
separate_pages() { kube till create configmap "$1" --from-literal "filler=$(printf '%01400d' 0)"; }

# family NAME : a ConfigMap with the text DOOMED-NAME, which owns a claim and an encrypted Secret.
family() {
	local uid owner
	separate_pages "before-$1" &&
		uid=$(kube till create configmap "$1" --from-literal "text=DOOMED-$1" --output 'jsonpath={.metadata.uid}') &&
		separate_pages "after-$1" || return
	owner="ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: $1, uid: $uid}]"
	kube till create --validate=false -f - <<-EOT
		apiVersion: v1
		kind: PersistentVolumeClaim
		metadata: {name: $1, $owner}
		spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
		---
		apiVersion: v1
		kind: Secret
		metadata: {name: $1, $owner}
	EOT
}

while_stopped() { on till systemctl stop kedge.socket kedge && "$@" && on till systemctl start kedge; } # COMMAND...
destroy_pages() { # TEXT
	local offset offsets
	offsets=$(on till grep --text --byte-offset --only-matching "$1" $DATA/kedge.db) || return
	for offset in $offsets; do
		on till dd if=/dev/zero of=$DATA/kedge.db bs=2048 seek=$((${offset%:*} / 2048)) count=1 conv=notrunc || return
	done
}
destroy_and_accept() { destroy_pages "$1" && on till kedge repair --accept-loss; }

# The garbage collector has examined the existing objects when it deletes a newer one.
collector_runs() {
	kube till create --validate=false -f - <<-EOT && kube till wait --for=delete configmap/garbage --timeout=200s
		apiVersion: v1
		kind: ConfigMap
		metadata: {name: garbage, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: none, uid: none}]}
	EOT
}

# survives DESCRIPTION up|down COMMAND... : the second argument is the state of the uplink after the damage.
survives() {
	local k3s objects pod
	k3s=$(invocation till k3s) objects=$(uids) pod=$(serves $APPLICATION)
	verify "$1" while_stopped "${@:3}" || return
	verify "the application still answers" serves $APPLICATION
	cable hub "$2"
	await "k3s has restarted" has_restarted "$k3s" || return
	verify "the garbage collector runs" collector_runs
	if [ "$2" = down ]; then
		k3s=$(invocation till k3s)
		cable hub up
		await "k3s restarts again when the objects have returned" has_restarted "$k3s" || return
	fi
	await "the site is in sync" hub_in_sync till || return
	verify "the garbage collector runs after the resync" collector_runs
	verify "no claim, Secret or Deployment is lost or replaced" prints "$objects" uids
	await "the same Pod answers" prints "$pod" serves $APPLICATION
}

verify "the hub starts" start_hub || return
verify "the machine starts" machine till 10.0.0.21 || return
echo 'secrets-encryption: true' | append till /etc/rancher/k3s/config.yaml
verify "it is set up" set_up || return
verify "k3s starts" start_k3s till || return
await "the application is deployed" deploy_web till web 1 30100 || return
await "the application answers" serves $APPLICATION || return

verify "the database is copied" while_stopped on till cp -a $DATA/kedge.db /srv/older.db || return
await "the API server answers" uids
verify "an owner and its dependents are created" family sent || return
await "the hub has them" hub_has sent && await "the site is in sync" hub_in_sync till || return
survives "the newest writes are lost" up on till cp -a /srv/older.db $DATA/kedge.db || return
survives "the database is lost" up on till rm $DATA/kedge.db || return

cable hub down
verify "an owner is created without an uplink" family unsent || return
survives "that owner is lost" up destroy_pages DOOMED-unsent || return
verify "the report names the Secret" shows secrets/default/unsent on till cat $DATA/kedge.loss
verify "the Secret is changed" kube till annotate secret unsent checked=yes
verify "it can then be deleted" kube till delete --ignore-not-found secret unsent

verify "another owner is created" family accepted || return
await "the hub has it" hub_has accepted && await "the site is in sync" hub_in_sync till || return
cable hub down
survives "it is lost, and an operator does not wait for the hub" down destroy_and_accept DOOMED-accepted || return
verify "the owner has returned" kube till get configmap accepted
verify "its Secret can be deleted again" kube till delete secret accepted
