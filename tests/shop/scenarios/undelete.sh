# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016 # run.sh sets work; single quotes are for other shells
# The namespace of a database is deleted through the twin, and `kedge undelete` at the hub brings it back with its rows.
# After a second deletion, the disk fills, and kedge frees the kept volume. kedge runs with its default settings.

password=$(openssl rand -hex 8)
rows="sale $(openssl rand -hex 8)"
set_up() { site_token add berlin | on till kedge setup k3s -; }
at_site() { kube till --namespace sales "$@"; }

# The database serves the files of its volume to a client that has the password in its Secret.
create_database() {
	twin berlin create namespace sales &&
		twin berlin --namespace sales create secret generic db --from-literal "PASSWORD=$password" &&
		twin berlin --namespace sales create -f - <<-'EOT'
			apiVersion: apps/v1
			kind: StatefulSet
			metadata: {name: db}
			spec:
			  selector: {matchLabels: {app: db}}
			  volumeClaimTemplates:
			  - metadata: {name: data}
			    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
			  template:
			    metadata: {labels: {app: db}}
			    spec:
			      containers:
			      - name: db
			        image: kedge.invalid/box:1
			        command: [catatonit, --, sh, -c]
			        args: ['echo "/:shop:$PASSWORD" >/tmp/users && exec httpd -f -c /tmp/users -h /data']
			        envFrom: [{secretRef: {name: db}}]
			        volumeMounts: [{name: data, mountPath: /data}]
			---
			apiVersion: v1
			kind: Service
			metadata: {name: db}
			spec: {type: NodePort, selector: {app: db}, ports: [{port: 80, nodePort: 30020}]}
		EOT
}
write_rows() { at_site exec db-0 -- sh -c 'echo "$0" >/data/rows' "$rows"; }
serves_rows() { prints "$rows" serves "shop:$password@10.0.0.1:30020/rows"; }
claim_field() { at_site get persistentvolumeclaim data-db-0 --output "jsonpath={$1}"; }
volume_field() { kube till get persistentvolume "$volume" --output "jsonpath={$1}"; }
has_files() { prints "$rows" on till cat "$directory/rows"; }

is_gone() { prints_nothing "${@:2}" get "$1" --ignore-not-found; } # RESOURCE/NAME KUBECTL...
kept_volumes() { on "$1" kedge status --output json | jq -n 'input["kept-volumes"] // [] | .[]'; } # MACHINE
lists_volume() { # MACHINE
	kept_volumes "$1" | jq -en --arg volume "$volume" --arg machine "$1" \
		--arg until "$(volume_field '.metadata.annotations.kedge\.dev/kept-until')" '[inputs] | length == 1 and
		(.[0] | .volume == $volume and .claim == "sales/data-db-0" and .size != null and .until == $until and
			(.until | fromdate) > now and ($machine != "hub" or .site == "berlin"))'
}

delete_namespace() {
	verify "the namespace is deleted through the twin" twin berlin delete namespace sales --wait=false &&
		await "the site holds the deletion" shows namespaces/sales on till kedge pending list --output json &&
		verify "an operator approves it" on till kedge pending approve namespaces/sales &&
		await "the deletion finishes at the site" is_gone namespace/sales kube till &&
		await "the deletion finishes in the twin" is_gone namespace/sales twin berlin &&
		await "the volume is released" prints Released volume_field .status.phase || return
	await "the site lists the kept volume" lists_volume till
	await "the hub lists the kept volume" lists_volume hub
	verify "the volume has its files" has_files
}

# leave_free PERCENT : fills the disk of the volumes with a file whose blocks take no space on the host.
leave_free() {
	local size available
	read -r size available < <(on till df --block-size 1 --output=size,avail "$LOCAL_PATH_STORAGE" | tail -n 1) &&
		on till fallocate --length $((available - size * $1 / 100)) "/srv/filler-$1"
}
stays_kept() { sleep 30 && lists_volume till && has_files; }

verify "the hub starts" start_hub || return
verify "the machine starts" machine till 10.0.0.1 || return
verify "it is set up" set_up || return
verify "local-path is installed" add_local_path till || return
verify "k3s starts" start_k3s till || return
await "the site is in sync" hub_in_sync till || return
verify "the twin's API server starts" start_twin berlin 6444 || return
await "the twin has the storage class" twin berlin get storageclass local-path || return
verify "the database is created through the twin" create_database || return
await "it stores rows" write_rows || return
await "it serves them" serves_rows || return
volume=$(claim_field .spec.volumeName) && directory=$(volume_field .spec.local.path) || return

delete_namespace || return
verify "the database does not answer" fails serves_rows
verify "a dry run succeeds" on hub kedge undelete namespaces/sales --site berlin --dry-run
verify "it restores nothing" is_gone namespace/sales twin berlin
verify "the hub restores the namespace" on hub kedge undelete namespaces/sales --site berlin || return
await "the database serves its rows again" serves_rows || return
verify "it still requires the password" fails serves shop:wrong@10.0.0.1:30020/rows
verify "the claim has its old volume" prints "$volume" claim_field .spec.volumeName
await "the volume has its old policy" prints Delete volume_field .spec.persistentVolumeReclaimPolicy
await "the site lists no kept volume" prints_nothing kept_volumes till
await "the hub lists no kept volume" prints_nothing kept_volumes hub

delete_namespace || return
verify "the disk fills to 25% free" leave_free 25 || return
verify "the volume stays" stays_kept
# The kubelet of k3s reports disk pressure only below 5%.
verify "the disk fills to 17% free" leave_free 17 || return
await "local-path deletes the files" on till test ! -e "$directory" || return
await "the volume's object is deleted" is_gone "persistentvolume/$volume" kube till
verify "the Node has no disk pressure" kube till wait --for=condition=DiskPressure=false node/till --timeout=10s
await "the site lists no kept volume" prints_nothing kept_volumes till
await "the hub lists no kept volume" prints_nothing kept_volumes hub
