# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154,SC2016 # run.sh sets work; single quotes are for other shells
# kubectl logs, exec, attach, cp and port-forward give the same output and exit status at the twin as at the site.

websockets=true
twin_config=/var/lib/kedge/twins/berlin/admin.conf
with_kubectl() { # till|hub SCRIPT
	local config=/etc/rancher/k3s/k3s.yaml
	[ "$1" = till ] || config=$twin_config
	on "$1" env KUBECONFIG=$config KUBECTL_REMOTE_COMMAND_WEBSOCKETS="$websockets" \
		KUBECTL_PORT_FORWARD_WEBSOCKETS="$websockets" timeout 600 bash -o pipefail -c "$2" </dev/null
}

# same STATUS TEXT SCRIPT : both sides give this status, the same output with TEXT in it, and the same errors.
same() {
	local side
	for side in till hub; do
		with_kubectl $side "$3" >"$work/$side.out" 2>"$work/$side.err"
		prints "$1" echo $? || { echo "at $side:" && cat "$work/$side.err" && return 1; }
	done
	diff "$work"/{till,hub}.out && diff "$work"/{till,hub}.err && ends_with 0 "$2" cat "$work/hub.out"
}

set_up_site() { site_token add berlin | on till kedge setup k3s - --pod-access all --pod-access-namespaces default && start_k3s till; }
run_pod() { kube till run "$1" --image kedge.invalid/box:1 "${@:2}"; }
start_pods() {
	run_pod web && run_pod talker --command -- sh -c 'seq 3; exec sleep 9999' &&
		run_pod finished --restart Never --command -- seq 5000
}

compare_streams() { # PROTOCOL
	verify "$1: output, errors and exit status" same 7 'a b&ü' \
		'kubectl exec web -- sh -c "echo \"a b&ü\"; echo error >&2; exit 7"'
	verify "$1: the end of standard input" same 0 100000 'seq 100000 | kubectl exec -i web -- wc -l'
	verify "$1: a terminal with its size" same 3 '33 111' 'coproc sleep 600; trap "kill $!" EXIT
		echo "until stty size 2>/dev/null | grep 111; do sleep 1; done; exit 3" | kubectl exec -i web -- tee /tmp/size >size
		script -qec "stty rows 33 cols 111; kubectl exec -it web -- sh /tmp/size" typescript <&"${COPROC[0]}"'
	verify "$1: attach" same 0 'got hello' 'name=reader-$RANDOM
		kubectl run $name --image kedge.invalid/box:1 --restart Never --stdin --attach=false \
			--command -- sh -c "read line; echo got \$line" >created &&
			kubectl wait --for condition=Ready pod/$name --timeout 300s >created &&
			kubectl attach -qi $name < <(echo hello; sleep 20)'
	verify "$1: 50 MB are copied in both directions" same 0 50000000 'head -c 50000000 /dev/urandom >sent &&
		kubectl cp sent web:tmp/file && kubectl cp web:tmp/file received && cmp sent received && wc -c received'
	verify "$1: port-forward" same 0 web 'coproc kubectl port-forward web 8080:80; trap "kill $!" EXIT
		read -r <&"${COPROC[0]}" && curl -fsS http://127.0.0.1:8080 http://127.0.0.1:8080'
}

# The command ends at the site long before its output has crossed the link.
copy_slowly() { # SCRIPT that prints 3 MB
	local status=0
	on till tc qdisc add dev eth0 root tbf rate 1mbit burst 16k latency 200ms || return
	prints 3000000 with_kubectl hub "$1 | wc -c" || status=1
	on till tc qdisc del dev eth0 root
	return $status
}

# From Kubernetes 1.36 on, a twin passes kubectl's WebSocket to kedge if the Node declares that it accepts it.
declare_websockets() {
	echo 'TWIN_FLAGS=--emulated-version 1.36' | append hub /etc/kedge/twin-berlin.env &&
		on hub systemctl restart kedge-twin@berlin || return
	twin berlin patch node till --subresource status --type merge \
		--patch '{"status": {"declaredFeatures": ["ExtendWebSocketsToKubelet"]}}'
}

# A user whose certificate the fleet accepts, and who has no other file of the hub.
add_user() {
	on hub bash -ec 'cd /root; fleet=/var/lib/kedge/fleet; cp $fleet/admin.conf team.conf; export KUBECONFIG=team.conf
		kubectl create clusterrolebinding team --clusterrole kedge:site-user --group team
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ann/O=team -CA $fleet/ca.crt -CAkey $fleet/ca.key \
			-keyout ann.key -out ann.crt
		kubectl config set-credentials fleet-admin --client-certificate ann.crt --client-key ann.key
		kedge fleet kubeconfig berlin >berlin.conf' &&
		kube till create clusterrolebinding team --clusterrole cluster-admin --group team
}

websocket_routes() { twin berlin get --raw /metrics | grep -oE '"(proxied_to_kubelet|translated_at_apiserver)"' | sort -u; }

verify "the hub starts" start_fleet || return
verify "the shop machine starts" machine till 10.0.0.21 || return
verify "the site is set up" set_up_site || return
await "its node is ready" node_ready till || return
await "it has a default account" kube till get serviceaccount default || return
verify "Pods are created" start_pods || return
await "they run" kube till wait --for condition=Ready pod/web pod/talker --timeout 10s || return
await "the site is in sync" hub_in_sync till || return
verify "the twin's unit starts" start_twin berlin 6444 || return
await "it gets logs" shows 5000 twin berlin logs finished --tail 1 || return
verify "kedge twin returns the command's status" ends_with 5 web \
	on hub kedge twin berlin -- kubectl exec web -- sh -c 'hostname; exit 5'

verify "logs with options" same 0 'Z 3' 'kubectl logs talker --tail 2 --timestamps --since 24h'
verify "logs -f ends with its container" same 0 5000 'kubectl logs -f finished'
verify "logs -f shows new lines" same 0 new 'coproc kubectl logs -f talker --tail 1; trap "kill $!" EXIT
	read -r <&"${COPROC[0]}" && kubectl exec talker -- sh -c "echo new >/proc/1/fd/1" && head -n 1 <&"${COPROC[0]}"'
verify "the kubelet's errors are shown" ends_with 1 'previous terminated container' twin berlin logs web --previous
for protocol in WebSocket SPDY; do
	compare_streams $protocol
	verify "$protocol: a slow link delivers the end of the output" copy_slowly \
		'kubectl exec web -- head -c 3000000 /dev/urandom'
	websockets=false
done
verify "a user gets a kubeconfig from the fleet's" add_user
twin_config=/root/berlin.conf
await "it reaches the twin" shows ann with_kubectl hub 'kubectl get pods && kubectl auth whoami'
verify "through the fleet: logs -f shows new lines" same 0 newer 'coproc kubectl logs -f talker --tail 1; trap "kill $!" EXIT
	read -r <&"${COPROC[0]}" && kubectl exec talker -- sh -c "echo newer >/proc/1/fd/1" && head -n 1 <&"${COPROC[0]}"'
compare_streams "SPDY through the fleet"
websockets=true
compare_streams "WebSocket through the fleet"
verify "through the fleet: a slow link delivers the end of the output" copy_slowly \
	'kubectl exec web -- head -c 3000000 /dev/urandom'
verify "through the fleet: a session outlasts a minute" prints late with_kubectl hub 'kubectl exec web -- sh -c "sleep 65; echo late"'
verify "the twin's log names the user" on hub grep 'web/exec.*"user":"ann"' /var/lib/kedge/fleet/twins/berlin.log
twin_config=/var/lib/kedge/twins/berlin/admin.conf
verify "the Node accepts WebSocket" declare_websockets
compare_streams "WebSocket to kedge"
verify "a slow link delivers all of exec" copy_slowly 'kubectl exec web -- sh -c "head -c 3000000 /dev/urandom | tee /tmp/file"'
verify "of cp" copy_slowly 'kubectl cp web:tmp/file received && cat received'
verify "of port-forward" copy_slowly 'coproc kubectl port-forward web 8080:80; trap "kill $!" EXIT
	read -r <&"${COPROC[0]}" && curl -fsS http://127.0.0.1:8080/file'
verify "a Pod waits for input" run_pod writer --restart Never --stdin --attach=false \
	--command -- sh -c 'read line; head -c 3000000 /dev/urandom; sleep 2'
await "it runs" twin berlin wait --for condition=Ready pod/writer --timeout 10s
verify "a slow link delivers all of attach" copy_slowly 'kubectl attach -qi writer < <(echo; exec sleep 300 2>&-)'
verify "an idle session outlasts kubectl's timeout" prints late with_kubectl hub 'kubectl exec web -- sh -c "sleep 65; echo late"'
verify "the twin's API server has translated nothing" prints '"proxied_to_kubelet"' websocket_routes
for side in till hub; do
	verify "the audit trail of $side has the command" shows 'pod exec.*default/web.*hostname' on $side journalctl -u kedge
done
