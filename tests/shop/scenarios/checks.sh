# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016
# Each check of kedge-check.timer fires at the hub, and clears after its remedy. Independent faults share their wait.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"

# shellcheck disable=SC2034 # read when a machine is created
PULL=0
K3S_DIR=/var/lib/rancher/k3s
K3S_DROP_INS=/etc/rancher/k3s/config.yaml.d
KEDGE_DROP_IN=/etc/kedge/kedge.yaml.d/90-local.yaml
MEASURED_RUNS=20

reported() {
	on hub kedge doctor --site berlin --output json |
		jq -r '.machines[] | .machine as $name | "\($name) has reported", (.findings[] | "\($name) \(.alert) \(.severity) \(.says)")'
}
fires() { await "the hub has $2 from $1: $3" shows "^$1 $2 .*$3" reported; } # MACHINE ALERT TEXT
only_notes() {
	reported >"$work/reported"
	[ "$(grep -c 'has reported$' "$work/reported")" = 2 ] && ! grep -Ev '^\S+ (\S+ info |has reported$)' "$work/reported" &&
		on hub kedge status --check
}
clears() { await "the hub has no problem $1" only_notes; }

set_up() {
	start_hub && machine first 10.0.0.1 && machine second 10.0.0.2 &&
		site_token add berlin | on first kedge setup k3s - --virtual-ip "$VIRTUAL_IP" --output json | jq -ern input.token >"$work/token" &&
		on second kedge setup k3s - <"$work/token"
}

# --- cost ---

run_checks() { on first sh -ec 'for _ in $(seq $0); do systemctl start kedge-check; done' "$1"; } # COUNT
sectors_written() {
	local device
	device=$(losetup --noheadings --output NAME --associated "$work/machines/first/disk.img")
	flush first && awk '{ print $7 }' "/sys/block/${device##*/}/stat"
}
# Without k3s, the disk is idle, so this also counts what systemd and its journal write for a run.
writes_nothing() {
	local before after
	before=$(sectors_written) && run_checks $MEASURED_RUNS && after=$(sectors_written) || return
	echo "$((after - before)) sectors were written"
	[ "$after" = "$before" ]
}
measure_cpu() {
	on first bash -c 'TIMEFORMAT="%U %S"; time for _ in $(seq $0); do kedge doctor --record; kedge doctor --send; done' $MEASURED_RUNS 2>&1 |
		awk -v runs=$MEASURED_RUNS 'END { printf "%.0f ms", ($1 + $2) * 1000 / runs }'
}

# --- faults ---

tag_image() { on "$1" ctr -n k8s.io images tag --force kedge.invalid/box:1 kedge.invalid/till:1; }
deploy_pinned() {
	tag_image first && kube first apply --validate=false -f - <<-EOT
		apiVersion: v1
		kind: List
		items: [
		 {apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {capacity: {storage: 1Gi},
		  accessModes: [ReadWriteOnce], local: {path: /srv}, nodeAffinity: {required: {nodeSelectorTerms: [
		   {matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [first]}]}]}}}},
		 {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: disk}, spec: {accessModes: [ReadWriteOnce],
		  storageClassName: "", resources: {requests: {storage: 1Gi}}}},
		 {apiVersion: v1, kind: Pod, metadata: {name: stock}, spec: {containers: [{name: a, image: "kedge.invalid/box:1"}],
		  volumes: [{name: disk, persistentVolumeClaim: {claimName: disk}}]}},
		 {apiVersion: v1, kind: Pod, metadata: {name: till}, spec: {nodeName: first,
		  containers: [{name: a, image: "kedge.invalid/till:1"}]}}]
	EOT
}
drop() { on "$1" nft -f - <<<"table inet fault { chain input { type filter hook input priority 0; $2 drop; }; }"; } # NAME MATCH
admit() { on first nft delete table inet fault && on second nft delete table inet fault; }

latent_faults() {
	local token=$K3S_DROP_INS/70-token.yaml # kedge would repair its own token file
	await "two workloads are tied to the first machine" deploy_pinned || return
	drop first 'ip protocol vrrp' && drop second 'ip protocol vrrp' && kube first cordon second &&
		on first sh -c "mkdir -p ${KEDGE_DROP_IN%/*}; umask 027; echo 'log-level: warn' >$KEDGE_DROP_IN" &&
		on second sh -c "echo outdated >/srv/token; echo 'token-file: /srv/token' >$token" || return
	fires first KedgeVirtualIpBroken "another one"
	fires first KedgeConfigurationInvalid $KEDGE_DROP_IN
	fires second KedgeKubernetesCannotRestart token
	fires second KedgeFailoverBroken cordoned
	fires "$(leader)" KedgeWorkloadCannotFailOver "default/till .*image"
	fires "$(leader)" KedgeWorkloadCannotFailOver "default/stock .*volume"
	verify "the hub's check fails" ends_with 1 KedgeVirtualIpBroken on hub kedge status --check
	admit && kube first uncordon second && on first chmod 644 $KEDGE_DROP_IN && on second cp $K3S_DIR/server/token /srv/token || return
	clears "after the remedies, despite the notes"
	on second rm $token && tag_image second && kube first delete pod stock --wait=false
}

# kedge prevents two of these faults, so the scenario turns the renewal off and announces the wrong tunnel itself.
bad_start() {
	local short=/etc/systemd/system/k3s.service.d/short.conf
	local renew="rm $K3S_DIR/server/tls/client-scheduler.crt; systemctl daemon-reload; systemctl restart k3s"
	on first systemctl stop keepalived && retry 60 shows "$VIRTUAL_IP" on second ip address &&
		on second systemctl mask --now kedge-renew-k3s.timer &&
		printf '[Service]\nEnvironment=CATTLE_NEW_SIGNED_CERT_EXPIRATION_DAYS=5\n' | append second $short &&
		drop first "ip saddr $VIRTUAL_IP tcp sport 6443" && on second sh -ec "$renew" || return
	fires second KedgeControlPlaneCertificateExpires client-scheduler.crt
	verify "that is critical" shows "CertificateExpires critical" reported
	fires first KedgeFailoverBroken keepalived
	kube second annotate node second --overwrite "flannel.alpha.coreos.com/public-ip=$VIRTUAL_IP"
	fires second KedgeFailoverBroken tunnel
	fires first KedgeKubernetesDown "fails at the virtual IP"
	on first sh -ec 'nft delete table inet fault; systemctl enable --now keepalived' &&
		on second sh -ec "rm $short; systemctl daemon-reload; systemctl restart k3s" || return
	await "the tunnel ends at the machine's address" omits tunnel reported
	clears "after a restart of k3s"
}

# The runbook of KedgeKubernetesUsesOtherStore removes these files too.
reset_k3s() { on second sh -ec "systemctl stop k3s; cd $K3S_DIR; rm -rf server/db server/tls server/cred server/token agent/*.crt"; }
# Without /etc/kedge/k3s.yaml, k3s starts unguarded, as after the set-up of release 0.5.0.
reinstallation() {
	append first $K3S_DROP_INS/70-wrong.yaml <<<'kube-apiserver-arg+: [no-such-flag=true]' &&
		on first systemctl --no-block restart k3s && reset_k3s && on second rm -r /etc/rancher/k3s /etc/kedge/k3s.yaml &&
		start_k3s second || return
	fires second KedgeKubernetesUsesOtherStore reinstallation
	fires first KedgeKubernetesDown "keeps exiting"
	fires first KedgeKubernetesDown "fails at the virtual IP"
	on first rm $K3S_DROP_INS/70-wrong.yaml && reset_k3s || return
	verify "the runbook returns k3s to kedge" on second sh -ec 'kedge setup k3s; timeout 300 systemctl start k3s'
	clears "when both k3s servers are back"
}

read_only_disk() {
	on second sh -ec 'systemctl stop kedge.socket kedge; mount -o remount,bind,ro /var/lib/kedge; systemctl --no-block start kedge' || return
	fires second KedgeServerDown read-only
	on second sh -ec 'mount -o remount,bind,rw /var/lib/kedge; systemctl restart kedge' || return
	clears "when the disk works again"
}

verify "a hub and a pair are set up" set_up || return
clears "before k3s is installed" || return
await "$MEASURED_RUNS runs write no sector to the disk" writes_nothing
read_only_disk || return
for name in first second; do
	verify "k3s starts on the $name machine" start_k3s $name && await "its node is ready" node_ready $name || return
done
await "the doctor has evidence for each check" omits '^unknown|^ERROR' on first kedge doctor
say "a run takes $(measure_cpu) of CPU time"
latent_faults && bad_start && reinstallation || return
await "the notes are gone" omits KedgeWorkloadCannotFailOver reported
verify "the runs have left nothing in the journal" prints_nothing on first journalctl --quiet --unit kedge-check
verify "root owns no file in the data directory" prints_nothing on first find /var/lib/kedge -user root
