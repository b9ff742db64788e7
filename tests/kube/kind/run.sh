#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Two real Kubernetes clusters in containers, each with kedge under systemd as its storage: an edge that loses its
# power, and a cloud that sees the edge's twin; the network between them is cut and comes back. Told as a story, with a
# check behind each sentence: `make demo-kind` and `make test-kind`.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/kube/kind/engine.sh
. "$root/tests/kube/kind/engine.sh"
# shellcheck source=tests/kube/kind/cluster.sh
. "$root/tests/kube/kind/cluster.sh"

usage() {
	cat <<'TEXT'
usage: run.sh [--keep] | run.sh --remove

  --keep    keep both clusters running afterwards, and say how to reach them
  --remove  remove what --keep or a killed run left, and nothing else

Exit status: 0 passed, 1 failed, 77 skipped.
TEXT
}

NETWORK=kedge-kind-wan
SITE_NODE=kedge-berlin-control-plane HUB_NODE=kedge-cloud-control-plane
SYNC_PORT=2390
keep='' remove=''
while [ $# -gt 0 ]; do
	case $1 in
	--keep) keep=yes ;;
	--remove) remove=yes ;;
	-h | --help)
		usage
		exit 0
		;;
	*)
		usage >&2
		exit 2
		;;
	esac
	shift
done
# Everything that is here by the names above, and what the engine was told.
remove_all() {
	local name
	for name in "$SITE_NODE" "$HUB_NODE"; do
		docker rm -f -v "$name" >/dev/null 2>&1 || true
	done
	docker network rm $NETWORK >/dev/null 2>&1 || true
	[ -n "$had_kind_network" ] || docker network rm kind >/dev/null 2>&1 || true
	rm -f "$left"
	engine_restore
}

cleanup() {
	local status=$?
	trap - EXIT INT TERM HUP
	if [ -n "$keep" ] && [ "$status" -eq 0 ]; then
		how_to_reach
		exit 0
	fi
	[ "$status" -eq 0 ] || keep_logs || true
	remove_all || true
	if [ "$status" -eq 0 ] || [ "$status" -eq "$SKIPPED" ]; then rm -rf "$work"; else say "logs are in $work"; fi
	exit "$status"
}

keep_logs() {
	local node
	for node in "$SITE_NODE" "$HUB_NODE"; do
		docker logs "$node" >"$work/$node.console" 2>&1 || continue
		docker exec "$node" journalctl --no-pager -o short-precise >"$work/$node.journal" 2>&1
		docker exec "$node" tar -C /var/log -c pods 2>/dev/null >"$work/$node.pods.tar"
	done
}

how_to_reach() {
	cat <<TEXT

Both still run. The edge, the cloud, and the edge's twin in the cloud:
  kubectl --kubeconfig $work/kedge-berlin.conf get pods
  kubectl --kubeconfig $work/kedge-cloud.conf get pods -A
  kubectl --kubeconfig $work/twin.conf get pods
  docker exec $SITE_NODE kedge status --data-dir /var/lib/kedge/data
$0 --remove removes them.
TEXT
}

docker info >/dev/null 2>&1 || skip "no container engine answers here (docker info)"
need_tool jq jq
had_kind_network=$(docker network ls -q --filter name='^kind$')
left=$(cache_root)/kind-run # of a run that is not over: its folder, and whether kind's network was there before
if [ -n "$remove" ]; then
	work=''
	[ ! -f "$left" ] || { read -r work && read -r had_kind_network; } <"$left" || true
	remove_all
	[[ $work != */kedge-kind.?????? ]] || rm -rf "$work"
	exit
fi
prints_nothing docker ps -aq --filter "name=^($SITE_NODE|$HUB_NODE)\$" ||
	die "there are clusters of an earlier run; $0 --remove removes them"

# --- what is run ----------------------------------------------------------------------------------------

image=$("$root/tests/kube/kind/image.sh") || exit $?
kube=$(cd "$root" && tests/kube/build.sh | sed -n 's/^KUBE_BIN=//p')
kind=$("$root/tests/kube/kind/build.sh") || exit $?
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-kind.XXXXXX")
printf '%s\n%s\n' "$work" "$had_kind_network" >"$left"
# shellcheck source=tests/lib/story.sh
. "$root/tests/lib/story.sh"
trap cleanup EXIT
trap 'exit 130' INT TERM HUP
mkdir "$work/bin"
engine_prepare "$image" "$work/bin"
export PATH=$work/bin:$PATH

at() { # kedge-berlin|kedge-cloud|twin KUBECTL-ARGUMENT...
	"$kube/kubectl" --kubeconfig "$work/$1.conf" --cache-dir "$work/kubectl" --request-timeout=20s "${@:2}"
}
edge() { at kedge-berlin "$@"; }
twin() { at twin "$@"; }
kedge_at() { # NODE VERB...
	docker exec -i "$1" kedge "${@:2}" --data-dir /var/lib/kedge/data
}
is() { # EXPECTED COMMAND...
	local found
	found=$("${@:2}" 2>&1) || true
	[ "$found" = "$1" ] || {
		echo "'$found', not '$1'"
		return 1
	}
}

# --- the edge -------------------------------------------------------------------------------------------

begun=$SECONDS
tell "A cluster at the edge: kubeadm, a kubelet, and kedge where etcd would be."
check "kind creates it and the node is ready" cluster kedge-berlin 10.96.0.0/16 site
runs_on_kedge() {
	docker exec "$SITE_NODE" systemctl show -P StatusText kedge && ! docker exec "$SITE_NODE" pgrep -x etcd &&
		docker exec "$SITE_NODE" grep -e --etcd-servers=https://127.0.0.1:2379 /etc/kubernetes/manifests/kube-apiserver.yaml
}
check "its apiserver stores everything in kedge, which systemd runs" runs_on_kedge

tell "A workload: two pods that serve a page, and a service before them."
edge apply -f "$root/tests/kube/kind/web.yaml" >/dev/null
ready() { # REPLICAS
	is "$1/$1/$1" edge get deployment web \
		-o 'jsonpath={.status.readyReplicas}/{.spec.replicas}/{.status.updatedReplicas}'
}
page() {
	edge exec deploy/web -- timeout 5 wget -q -O - "http://$(edge get service web -o 'jsonpath={.spec.clusterIP}')"
}
check "both run" within 120 ready 2
check "a pod reaches them through the service" within 60 is "hello from the edge" page

tell "The node loses its power in the middle of writes."
(i=0; while i=$((i + 1)); edge create configmap "order-$i" --from-literal=number=$i; do :; done) >"$work/orders" 2>/dev/null &
writer=$!
until_true 120 grep -q order-20 "$work/orders" || true
docker kill "$SITE_NODE" >/dev/null
wait "$writer" || true
acknowledged=$(grep -c created "$work/orders")
docker start "$SITE_NODE" >/dev/null
off=$SECONDS
check "the API is back by itself" within 120 edge get --raw /readyz
tell "It took $((SECONDS - off)) seconds; $acknowledged writes had been acknowledged."
all_orders() {
	sed 's/ created//' "$work/orders" | sort >"$work/acknowledged"
	edge get configmaps -o name | sort >"$work/found"
	missing=$(comm -23 "$work/acknowledged" "$work/found")
	[ -z "$missing" ] || { echo "missing: $missing"; return 1; }
}
check "each of them is there" all_orders
check "the pods run again" within 180 ready 2
check "and serve" within 60 is "hello from the edge" page

# --- the cloud ------------------------------------------------------------------------------------------

tell "A second cluster, in the cloud. Its kedge is a hub as well."
check "kind creates it and the node is ready" cluster kedge-cloud 10.96.0.0/16 hub

tell "A network between the two, and the edge joins with one token."
docker network create --internal $NETWORK >/dev/null
docker network connect $NETWORK "$HUB_NODE"
docker network connect $NETWORK "$SITE_NODE"
hub=$(docker inspect -f "{{(index .NetworkSettings.Networks \"$NETWORK\").IPAddress}}" "$HUB_NODE")
kedge_at "$HUB_NODE" site add berlin --address "$hub:$SYNC_PORT" >"$work/token" 2>"$work/invite.log"
kedge_at "$SITE_NODE" join - <"$work/token" >"$work/join.log" 2>&1 || die "the site does not join: $(cat "$work/join.log")"
docker exec "$SITE_NODE" systemctl restart kedge
even() {
	kedge_at "$SITE_NODE" status --output json | jq -en 'input | .peers | length > 0 and all(.state == "even")' &&
		kedge_at "$HUB_NODE" status --output json | jq -en 'input | .sites | length > 0 and all(.state == "even")'
}
check "both say that they are even" within 120 even

tell "The cloud starts an API server for the twin."
check "one command lists the edge's node" is "node/$SITE_NODE" \
	docker exec "$HUB_NODE" sh -c 'kedge twin berlin -- kubectl get nodes -o name 2>/dev/null'
docker exec "$HUB_NODE" systemd-run --quiet --service-type notify kedge twin berlin --serve --dir /var/lib/twin \
	--address 127.0.0.1:$TWIN_PORT --bind-address 0.0.0.0
port=$(docker port "$HUB_NODE" $TWIN_PORT)
docker exec "$HUB_NODE" kubectl --kubeconfig /var/lib/twin/admin.conf config view --flatten |
	sed "s#server: .*#server: https://$port#" >"$work/twin.conf"
check "it answers" within 180 twin get --raw /readyz

# What travels (docs/reference/sync-rules.md), as kubectl shows it on either side.
KINDS=namespaces,nodes,pods,deployments,replicasets,daemonsets,services,endpointslices,configmaps,secrets
KINDS=$KINDS,serviceaccounts,roles,rolebindings,clusterroles,clusterrolebindings,storageclasses,controllerrevisions
objects() { # SIDE
	at "$1" get $KINDS -A -o json | jq -S '[.items[]
		| select(.metadata.name | IN("kube-root-ca.crt", "extension-apiserver-authentication", "cluster-info",
			"kube-apiserver-legacy-service-account-token-tracking") | not)
		| select([.kind, .metadata.namespace, .metadata.name] |
			. != ["Service", "default", "kubernetes"] and . != ["EndpointSlice", "default", "kubernetes"])
		| select(.type != "bootstrap.kubernetes.io/token")
		| del(.metadata.resourceVersion)] | sort_by(.kind, .metadata.namespace, .metadata.name)'
}
equal() {
	objects kedge-berlin >"$work/edge.json"
	objects twin >"$work/twin.json"
	compared=$(jq length "$work/edge.json")
	[ "$compared" -gt 100 ] && diff "$work/edge.json" "$work/twin.json"
}
check "kubectl shows the same objects on both sides" within 60 equal
echo "             $compared objects are compared"
token_stays_at_edge() {
	local tokens=(get secrets -n kube-system --field-selector type=bootstrap.kubernetes.io/token -o name)
	edge "${tokens[@]}" | grep '^secret/bootstrap-token-' && prints_nothing twin "${tokens[@]}"
}
check "kubeadm's bootstrap token exists only at the edge" token_stays_at_edge

# --- the cut --------------------------------------------------------------------------------------------

tell "The network between them is cut."
docker network disconnect $NETWORK "$SITE_NODE"
cut_at=$SECONDS
hub_says() { # STATE
	kedge_at "$HUB_NODE" status --output json | jq -en --arg state "$1" 'input | .sites[0].state == $state'
}
check "the hub says so" within 60 hub_says "not linked"

tell "The edge scales web and changes the settings; the cloud changes the page and the settings."
edge scale deployment web --replicas=3 >/dev/null
edge patch configmap settings -p '{"data": {"colour": "blue"}}' >/dev/null
twin set env deployment/web "PAGE=hello from the cloud" >/dev/null
twin patch configmap settings -p '{"data": {"size": "large"}}' >/dev/null
check "the third pod starts without the cloud" within 60 ready 3
check "which still shows two" is 2 twin get deployment web -o 'jsonpath={.spec.replicas}'
check "the edge still serves its own page" is "hello from the edge" page

tell "The network is back after $((SECONDS - cut_at)) seconds."
docker network connect $NETWORK "$SITE_NODE"
healed=$SECONDS
check "both say that they are even" within 60 even
tell "It took $((SECONDS - healed)) seconds."
check "the edge's kubelet runs what the cloud asked for" within 120 ready 3
check "three pods serve the cloud's page" within 60 is "hello from the cloud" page
check "the settings have both changes" is '{"colour":"blue","size":"large"}' edge get configmap settings -o 'jsonpath={.data}'
check "kubectl shows the same objects on both sides" within 60 equal

tell "Memory:"
docker stats --no-stream --format '{{.Name}}: {{.MemUsage}}' "$SITE_NODE" "$HUB_NODE" | sed 's#/ .*##; s/^/       /'
for node in "$SITE_NODE" "$HUB_NODE"; do
	docker exec "$node" ps -C kedge -o rss= | awk -v node="$node" '{ printf "       kedge in %s: %d MiB\n", node, $1 / 1024 }'
done
tell "Done."
story_end
