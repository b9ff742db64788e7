# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # run.sh sets the variables
#
# The cases of run.sh. They use the commands of docs/how-to/hub-in-kubernetes.md.

WAIT=(--wait --timeout 10m)

soon() { # DESCRIPTION COMMAND... : retries slowly, because each attempt takes CPU time from the cluster
	local deadline=$((SECONDS + 240))
	until "${@:2}" >/dev/null 2>&1; do
		[ $SECONDS -lt $deadline ] || { once "$@"; return; }
		sleep 2
	done
	passed=$((passed + 1))
}

with_chart() { "$helm" "$1" kedge "$work/chart.tgz" -n kedge -f "$work/common.yaml" -f "$work/$mode.yaml" "${@:2}"; }
in_server() { kubectl exec "svc/kedge-$1" -c "$1" -- "${@:2}"; }
hub() { in_server hub kedge "$@"; }
into() { "${@:2}" >"$work/$1"; }
fleet() { kubectl --kubeconfig "$work/fleet.conf" --request-timeout 30s "$@"; }
oslo() { kubectl --kubeconfig "$work/oslo/api/pki/admin.conf" "$@"; }
twin() {
	kubectl --kubeconfig "$work/${TWIN_USER:-twin}.conf" --server "https://$node_ip:30444" \
		--certificate-authority "$work/twin.crt" --tls-server-name kedge-twin-berlin.kedge.svc "$@"
}
pods_of() { kubectl get pods -l "app.kubernetes.io/component=$1" -o name; }
pods_hold() { kubectl get pods -l 'app.kubernetes.io/component!=create-cas' -o json | holds ".items | $1"; }
logs_of() { # CONTAINER [COMPONENT]
	local component=${2:-$1}
	[ "$mode" = etcd ] || component=${2:-hub}
	kubectl logs -l "app.kubernetes.io/component=$component" -c "$1" --tail -1
}

is_settled() {
	local count=1
	[ "$mode" = volume ] || count=5
	prints_nothing kubectl get pods -o 'jsonpath={..deletionTimestamp}' &&
		pods_hold "length == $count and all(.status.conditions | any(.type == \"Ready\" and .status == \"True\"))"
}

hub_ca() {
	if [ "$mode" = volume ]; then
		in_server hub cat /var/lib/kedge/data/sync/ca.pem
	else
		kubectl get secret kedge-ca -o 'jsonpath={.data.ca\.pem}' | base64 -d
	fi
}

# The kubeconfigs are those of the installation, so they prove that the CAs of the API servers are unchanged.
check_sync() { # WHEN
	local value=$RANDOM$RANDOM field='jsonpath={.data.value}'
	local patch=(patch configmap probe -p "{\"data\": {\"value\": \"$value\"}}")
	soon "$1, all Pods are ready" is_settled
	once "$1, the CA is the same" prints "$(cat "$work/ca.pem")" hub_ca
	soon "$1, the fleet accepts a change" fleet -n shop "${patch[@]}"
	soon "$1, the site gets it" prints "$value" oslo -n shop get configmap probe -o "$field"
	once "$1, the site writes" oslo "${patch[@]}"
	soon "$1, the hub gets that" ends_with 0 "$value" hub get configmap probe --sites oslo -o "$field"
	soon "$1, the site is in sync" prints InSync fleet get site oslo -o 'jsonpath={.status.state}'
	[ ! -e "$work/twin.conf" ] || soon "$1, the twin answers" twin get node "$NODE"
}

open_ports_of_hub() {
	local pid
	pid=$(on_node pgrep -n -u 65532 -f '^kedge serve') &&
		on_node nsenter -n -t "$pid" ss -Hltnp | grep "pid=$pid," | awk '$4 !~ /^127/ { sub(/.*:/, "", $4); print $4 }' |
		sort -u | xargs
}

add_site() { # NAME
	local pod
	once "$1 gets a token with the advertised address" into token hub site add "$1"
	for pod in $(pods_of hub); do
		soon "$pod knows $1" ends_with 0 "$1" kubectl exec "$pod" -c hub -- kedge site list
	done
}

test_install() {
	local pod
	rm -f "$work/twin.conf"
	write_values
	once "the namespace enforces the restricted level" new_namespace
	once "the release gets ready before any site has joined" with_chart install "${WAIT[@]}"
	[ "$failed" = 0 ] || return
	once "the hub has a CA" into ca.pem hub_ca
	once "the fleet has a kubeconfig" into fleet.conf in_server fleet cat /var/lib/kedge/fleet/admin.conf
	for pod in $(pods_of fleet); do
		once "$pod has the same one" prints "$(cat "$work/fleet.conf")" \
			kubectl exec "$pod" -c fleet -- cat /var/lib/kedge/fleet/admin.conf
	done
	once "the fleet's certificate does not expire" ends_with 0 ' 9999 GMT' \
		openssl x509 -noout -enddate < <(in_server fleet cat /var/lib/kedge/fleet/server.crt)
	once "the fleet sees only its own directory" prints fleet in_server fleet ls /var/lib/kedge
	once "the datastore has no network port" prints '2381 2390' open_ports_of_hub
	add_site oslo
	once "the site joins" start_oslo <"$work/token"
	once "the site has an object" oslo create configmap probe
	soon "the site is labeled" fleet label site oslo type=shop
	once "a Placement is created" fleet create -f "$here/placement.yaml"
	check_sync "after the installation"
	once "the twin says what it waits for" ends_with 0 'has no Kubernetes objects of this site' logs_of twin-berlin
	once "no container has restarted" pods_hold 'all(.status.containerStatuses[].restartCount == 0)'
	soon "the hub needs no operator" hub status --check
}

test_twin() {
	once "berlin allows Pod access" kubectl apply -f "$root/deploy/pod-access.yaml"
	once "berlin runs Pods" kubectl -n default apply -f "$here/../web.yaml"
	add_site berlin
	once "berlin joins" on_node sh -c 'kedge join --replace - && systemctl restart kedge' <"$work/token"
	soon "its twin starts by itself" into twin.conf in_server twin-berlin cat /var/lib/kedge/twins/berlin/admin.conf
	once "the twin has a CA" into twin.crt in_server twin-berlin cat /var/lib/kedge/twins/berlin/ca.crt
	soon "the twin shows the Pods" twin wait deployment/web --for condition=Available --timeout 5s
	TWIN_USER=fleet once "the fleet's kubeconfig is not valid there" ends_with 1 'logged in' twin get --raw /version
	if [ "$mode" = volume ]; then
		soon "a command runs in a Pod" prints 'hello from the edge' twin exec deployment/web -- cat /tmp/index.html
	else
		once "Pod access is refused" ends_with 1 'cannot connect to the hub' twin logs deployment/web
	fi
}

sign_in() { # NAME
	local token
	token=$("$root/tests/fleet/sso/token.sh" "$issuer" "$1" --cacert "$work/pki/ca.crt") &&
		fleet config view --raw -o json | jq --arg token "$token" '.users[0].user = {token: $token}' >"$work/$1.conf"
}

is_audited() { # CONTAINER NAME OBJECT RESULT
	logs_of "$1" | jq -Rn '[inputs | fromjson? | objects | select(.msg == "audit")]' |
		holds "any(.user == \"oidc:$2@example.com\" and (.object | endswith(\"$3\")) and .result == \"$4\")"
}

# shellcheck disable=SC2034 # the checks of the roles use the variables
test_roles() {
	local admin_conf=$work/fleet.conf viewer_conf=$work/viewer.conf deployer_conf=$work/deployer.conf
	local approver_conf=$work/approver.conf who
	for who in viewer deployer approver; do once "the $who signs in" sign_in $who; done
	roles_grant --group=oidc:support --group=oidc:developers --user=oidc:approver@example.com
	roles_check_jobs oslo --set workloads=false
	once "the site has the release" prints 2 oslo -n till get configmap till -o 'jsonpath={.data.version}'
	roles_check_limits oslo
	soon "the audit log names the deployer" is_audited fleet deployer configmaps/till/till 'done'
	soon "the audit log names the approver" is_audited fleet approver till/approve 'done'
	soon "the audit log names the viewer" is_audited fleet viewer '' '403 Forbidden'
	TWIN_USER=deployer soon "a role at the fleet grants nothing at the twin" is_forbidden twin delete deployment web
	soon "the twin's audit log has the attempt" is_audited twin-berlin deployer default/web '403 Forbidden'
}

test_gateway() {
	local through=(kubectl --kubeconfig "$work/gateway.conf" -n default)
	once "a signed-in user gets a kubeconfig" into gateway.conf "$kedge" fleet kubeconfig berlin --kubeconfig "$work/viewer.conf"
	once "it needs a role at the fleet" ends_with 1 Forbidden "${through[@]}" get pods
	once "the user gets it" fleet create clusterrolebinding sites --clusterrole kedge:site-user --group oidc:support
	soon "the twin's RBAC applies" ends_with 1 'cannot list resource "pods"' "${through[@]}" get pods
	once "the site grants rights" kubectl -n default create rolebinding "support-$mode" --clusterrole edit --group oidc:support
	soon "the user changes an object" "${through[@]}" annotate --overwrite deployment web "through=$mode"
	soon "the site gets the change" prints "$mode" kubectl -n default get deployment web -o 'jsonpath={..through}'
	soon "the audit log names the user" is_audited fleet viewer default/web 'done'
	[ "$mode" = etcd ] ||
		soon "a command runs in a Pod" prints 'hello from the edge' "${through[@]}" exec deployment/web -- cat /tmp/index.html
	once "the site withdraws the rights" kubectl -n default delete rolebinding "support-$mode"
}

test_upgrade() {
	local before settings=(--set-file "hub.rules=$work/rules.yaml" --set fleet.host=fleet.example.com)
	[ "$mode" = etcd ] || settings+=(--set audit.destination=volume)
	printf '\xef\xbb\xbfprofile: twin\r\n' >"$work/rules.yaml"
	before=$(kubectl get pods -o json | jq -c '[.items[].metadata.uid]')
	once "helm upgrade succeeds" with_chart upgrade "${WAIT[@]}" "${settings[@]}"
	soon "it replaces all Pods" pods_hold "all(.metadata.uid | IN(${before}[]) | not)"
	fleet config set-cluster fleet --tls-server-name fleet.example.com >/dev/null
	check_sync "after an upgrade to another host name"
	fleet config unset clusters.fleet.tls-server-name >/dev/null
	[ "$mode" = etcd ] ||
		soon "the audit log is on the volume" in_server fleet grep configmaps/shop/probe /var/lib/kedge/fleet/audit.log
	once "helm rollback succeeds" "$helm" rollback kedge "${WAIT[@]}"
	check_sync "after a rollback"
}

test_wrong_settings() {
	local value=$RANDOM$RANDOM
	once "the fleet gets a wrong flag" with_chart upgrade --set 'fleet.extraArgs={--wrong}'
	soon "its container fails" pods_hold 'any(.status.containerStatuses[]?.lastState.terminated.exitCode == 2)'
	once "the site writes" oslo annotate --overwrite configmap probe "value=$value"
	soon "the hub still syncs" ends_with 0 "$value" hub get configmap probe --sites oslo -o json
	[ "$mode" = volume ] || once "the old fleet servers still answer" fleet get placement shop
	# With --wait, Helm 4 reports a failure if it still sees the crashing Pod.
	once "helm rollback repairs the release" "$helm" rollback kedge
	check_sync "after the repair"
}

test_pod_loss() {
	local pod
	if [ "$mode" = etcd ]; then
		# Without a replacement, the other Pod of each pair has to take over.
		for pod in $(paste -d , <(pods_of hub) <(pods_of fleet)); do
			once "the node takes no Pods" kubectl cordon "$NODE"
			once "a hub and a fleet server are lost" kubectl delete --now "${pod%,*}" "${pod#*,}"
			soon "the other fleet server answers" fleet -n shop patch configmap probe -p "{\"data\": {\"value\": \"$pod\"}}"
			soon "the other hub delivers" prints "$pod" oslo -n shop get configmap probe -o 'jsonpath={.data.value}'
			once "the node takes Pods again" kubectl uncordon "$NODE"
			soon "the Pods are replaced" is_settled
		done
	else
		once "the Pod is lost" kubectl delete --now pod kedge-hub-0
	fi
	check_sync "after the loss of a Pod"
}

uninstall() {
	once "helm uninstall succeeds" "$helm" uninstall kedge "${WAIT[@]}"
	soon "no Pod is left" pods_hold 'length == 0'
}

test_reinstall() {
	uninstall
	once "the chart is installed again" with_chart install "${WAIT[@]}"
	check_sync "after a reinstallation"
}

test_other_mode() {
	if [ "$mode" = volume ]; then
		mode=etcd once "an upgrade to etcd fails" ends_with 1 kedge-create-cas with_chart upgrade
		once "it names the cause" ends_with 0 'already has one on the volume' logs_of store create-cas
		once "it creates no CA" prints_nothing kubectl get secret kedge-ca --ignore-not-found
	else
		mode=volume once "an upgrade without etcd fails" ends_with 1 'etcd.endpoints is missing' with_chart upgrade
		uninstall
		mode=volume once "a reinstallation omits etcd" with_chart install
		soon "the hub creates no CA" ends_with 0 'already has one for hubs on etcd' kubectl logs kedge-hub-0 -c prepare-volume
	fi
	once "the right values work again" with_chart upgrade "${WAIT[@]}"
	check_sync "after an upgrade to the other mode"
}

restore() { kubectl exec -i svc/kedge-hub -c hub -- restore.sh; }

test_backup() {
	soon "the hub has saved a snapshot by itself" in_server hub sh -c \
		'kedge snapshot status "$(ls /var/lib/kedge/daily-snapshots/*.db | tail -n 1)"'
	once "a backup is saved" into hub.tar.gz in_server hub backup.sh
	once "it is complete" tar -tzf "$work/hub.tar.gz" ./backup.db ./sync/ca.pem ./fleet/ca.key ./twins/berlin/ca.key
	once "a running hub is not restored" ends_with 1 maintenance=true in_server hub restore.sh
	once "the site writes after the backup" oslo create configmap after-backup
	uninstall
	once "the volume is lost" kubectl delete persistentvolumeclaim data-kedge-hub-0
	once "an empty volume replaces it" new_volume
	once "the chart is installed for maintenance" with_chart install "${WAIT[@]}" --set maintenance=true
	once "a truncated backup is refused" ends_with 1 gzip restore < <(head -c -4 "$work/hub.tar.gz")
	once "it leaves no files" prints_nothing in_server hub ls /var/lib/kedge
	once "the backup is restored" restore <"$work/hub.tar.gz"
	once "it is restored over existing data too" restore <"$work/hub.tar.gz"
	once "that data is kept" in_server hub sh -c 'ls /var/lib/kedge/before-restore.*/data/kedge.db'
	once "the hub starts" with_chart upgrade "${WAIT[@]}"
	soon "the site sends what the backup lacks" hub get configmap after-backup --sites oslo
	soon "delivery is held" prints NeedsRecovery fleet get placement shop -o 'jsonpath={.status.phase}'
	once "delivery resumes" hub fleet recover --yes
	check_sync "after a restore"
}

store_hub_ca() {
	local files=("$work"/hub-ca/sync/ca*.pem)
	kubectl create secret generic kedge-ca "${files[@]/#/--from-file=}" --dry-run=client -o yaml | kubectl replace -f -
}
rotation_is_done() { hub site rotate-ca --output json | holds '.rotating and ."sites-on-old-ca" == 0'; }

test_rotation() {
	rm -rf "$work/hub-ca"
	mkdir -p "$work/hub-ca/sync" && hub_ca >"$work/hub-ca/sync/ca.pem"
	once "the directory gets a placeholder site" "$kedge" site add first --address localhost:2390 --data-dir "$work/hub-ca"
	once "the hubs stop" with_chart upgrade "${WAIT[@]}" --set etcd.replicas=0
	soon "no Pod is left" pods_hold 'length == 0'
	once "a rotation begins" "$kedge" site rotate-ca --begin --data-dir "$work/hub-ca"
	once "the Secret gets both CAs" store_hub_ca
	once "the hubs start" with_chart upgrade "${WAIT[@]}"
	soon "the sites get new certificates" rotation_is_done
	once "the rotation ends" "$kedge" site rotate-ca --end --data-dir "$work/hub-ca"
	once "the Secret gets the new CA" store_hub_ca
	once "it differs from the old one" prints_other "$(cat "$work/ca.pem")" hub_ca
	cp "$work/hub-ca/sync/ca.pem" "$work/ca.pem"
	once "the hubs restart" kubectl rollout restart deployment kedge-hub
	once "the restart completes" kubectl rollout status deployment kedge-hub --timeout 10m
	check_sync "after a rotation of the CA"
}

test_without_helm() {
	uninstall
	once "the chart is rendered without the cluster" into rendered.yaml with_chart template
	once "kubectl applies it" kubectl apply -f "$work/rendered.yaml"
	[ "$mode" = volume ] || once "the Job runs" kubectl wait job/kedge-create-cas --for condition=Complete --timeout 5m
	check_sync "after helm template"
}
