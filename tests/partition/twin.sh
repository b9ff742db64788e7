#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Two control planes part, work, and meet again: an edge cluster and its twin in the cloud, told as a story, with a
# check behind each sentence. `make demo` runs it in small; `make test-partition` with 300 pods and a longer cut.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/lib.sh
. "$root/tests/lib.sh"

usage() {
	cat <<'TEXT'
usage: twin.sh [--pods N] [--cut SECONDS] [--kedge PROGRAM] [--keep] [--kills]

  --pods    pods of the edge cluster (60)
  --cut     how long the link stays cut (20)
  --keep    keep both control planes running afterwards, and say how to reach them
  --kills   with HUB=etcd: two hubs and three members of etcd, which are killed in turn all the while

With HUB=etcd the hub keeps the twin in an etcd, which has no Site objects and no Events of conflicts.

Exit status: 0 passed, 1 failed, 77 skipped.
TEXT
}

pods=60 cut=20 keep='' kills='' kedge=$root/build/kedge
while [ $# -gt 0 ]; do
	case $1 in
	--pods) pods=$2; shift ;;
	--cut) cut=$2; shift ;;
	--kedge) kedge=$2; shift ;;
	--keep) keep=yes ;;
	--kills) kills=yes ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done
[ -z "$kills" ] || [ "${HUB:-}" = etcd ] || die "--kills is for HUB=etcd"
need_tool jq jq
need_tool python3 python3
[ -x "$kedge" ] || die "there is no program $kedge; run 'make' first"

paths=$("$root/tests/kube/build.sh") || exit $?
while IFS='=' read -r name value; do
	export "$name=$value"
done <<<"$paths"
ETCD_BIN=$("$root/tests/kube/build-etcd.sh" | tail -n 1) || exit $?
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-twin.XXXXXX")
# shellcheck source=tests/partition/sites.sh
. "$root/tests/partition/sites.sh"
# shellcheck source=tests/story.sh
. "$root/tests/story.sh"
# shellcheck source=tests/partition/kills.sh
. "$root/tests/partition/kills.sh"

cleanup() {
	local status=$?
	trap - EXIT INT TERM HUP
	if [ -n "$keep" ] && [ "$status" -eq 0 ]; then
		printf '\nBoth still run:\n  kubectl --kubeconfig %s/berlin/pki/admin.conf        (edge)\n' "$work"
		printf '  kubectl --kubeconfig %s/berlin.cloud/pki/admin.conf  (cloud)\n' "$work"
		exit 0
	fi
	kills_end || true
	sites_stop || true
	members_stop
	if [ "$status" -eq 0 ]; then rm -rf "$work"; else say "data and logs are in $work"; fi
	exit "$status"
}
trap cleanup EXIT
trap 'exit 130' INT TERM HUP

# --- what is declared ---------------------------------------------------------------------------

deployment() { # NAME REPLICAS
	cat <<YAML
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  replicas: $2
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "none.invalid/main:1"}]
YAML
}

cluster_objects() {
	local i
	for i in 1 2 3 4 5 6; do
		printf -- '---\napiVersion: v1\nkind: Node\nmetadata: {name: node-%s, labels: {type: kwok, kubernetes.io/hostname: node-%s}}\n' "$i" "$i"
	done
	deployment web $((pods * 2 / 3))
	deployment api 5
	deployment steady $((pods / 3 - 5))
	printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {colour: red, size: small}\n'
	printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: doomed}\ndata: {text: before}\n'
	printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: old}\ndata: {text: before}\n'
	printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: leaving, finalizers: [example.com/edge, example.com/cloud]}\n'
}

ready_of() { # SIDE DEPLOYMENT
	"at_$1" ${2:+berlin} get deployment "$2" -o 'jsonpath={.status.readyReplicas}/{.spec.replicas}/{.status.updatedReplicas}'
}
is_ready() { # SIDE DEPLOYMENT REPLICAS
	[ "$(ready_of "$1" "$2")" = "$3/$3/$3" ] || {
		echo "$2: $(ready_of "$1" "$2") ready, wanted, updated"
		return 1
	}
}
field() { # SIDE KIND NAME JSONPATH
	"at_$1" berlin get "$2" "$3" -o "jsonpath={$4}"
}
is_field() { # SIDE KIND NAME JSONPATH VALUE
	local found
	found=$(field "$1" "$2" "$3" "$4" 2>&1) || true
	[ "$found" = "$5" ] || {
		echo "$1: $2/$3 $4 is '$found', not '$5'"
		return 1
	}
}
everywhere() { # KIND NAME JSONPATH VALUE
	is_field site "$@" && is_field cloud "$@"
}
is_gone() { # KIND NAME
	local side
	for side in site cloud; do
		[ -z "$("at_$side" berlin get "$1" "$2" --ignore-not-found -o name)" ] || {
			echo "$side still has $1/$2"
			return 1
		}
	done
}
nodes_are() { # SITE STATUS REASON: in the cloud, all of them
	at_cloud "$1" get nodes -o json | jq -e --arg status "$2" --arg reason "$3" \
		'[.items[].status.conditions[] | select(.type == "Ready")] |
			length > 0 and all(.status == $status and .reason == $reason)'
}
shows_sites() { [ "${HUB:-}" != etcd ]; }
site_state() { # STATE: of the Site object, in the cloud
	is_field cloud site berlin .status.state "$1"
}
has_event() { # SIDE KIND NAME: kubectl describe shows the conflict
	"at_$1" berlin describe "$2" "$3" | grep -E 'Warning +WrittenApart .*kedge conflicts show'
}
observed() { # SIDE: no controller waits for a spec that it has seen already
	"at_$1" berlin get deployments -o json | jq -e \
		'all(.items[]; .metadata.generation == .status.observedGeneration)'
}
# Each apiserver compares its watch cache with what is stored, some minutes after its start.
caches_are_true() {
	local side
	for side in site cloud; do
		! "at_$side" berlin get --raw /metrics |
			grep 'storage_consistency_checks_total.*status="failure"' || return 1
	done
	! grep -hE 'Cache consistency check failed|^panic:|Observed a panic' "$work"/berlin*/apiserver.log
}
steady_pods() { # those that no node lost
	at_site berlin get pods -l app=steady -o json |
		jq -r --arg lost "$1" '.items[] | select(.spec.nodeName != $lost) | .metadata.uid' | sort
}

# --- before the cut -----------------------------------------------------------------------------

tell "A hub in the cloud, and a site that joins it with one token."
if [ -n "$kills" ]; then hubs_start --sync-events; else hub_start --sync-events; fi
site_invite berlin
site_start berlin --sync-events
check "the site is linked" within 120 is_even berlin

if [ -n "$kills" ]; then
	tell "From now on the hub that has the site is killed every few seconds, and the members of its etcd in turn."
	kills_begin
fi

tell "The edge gets a control plane, six nodes and $pods pods."
control_plane_start berlin
cluster_objects >"$work/objects.yaml"
at_site berlin apply -f "$work/objects.yaml" >/dev/null
check "all pods run" within 180 is_ready site web $((pods * 2 / 3))
within 120 is_ready site steady $((pods / 3 - 5))

tell "The cloud gets an apiserver on the site's twin: no controllers, no nodes of its own."
within 120 is_even berlin
cloud_start berlin
check "the cloud sees the same pods" \
	test "$(at_cloud berlin get pods -o name | wc -l)" -eq "$(at_site berlin get pods -o name | wc -l)"
check "both sides have the same bytes under the same keys" within 120 sides_are_equal berlin
# shellcheck disable=SC2016 # for the other shell
check "what is written in the cloud comes to the edge" bash -c '
	'"$(declare -f at_cloud at_site)"'
	work=$0 KUBE_BIN=$1
	at_cloud berlin create configmap ping --from-literal=a=b || exit 1
	for i in $(seq 300); do at_site berlin get configmap ping && exit 0; sleep 0.1; done; exit 1' "$work" "$KUBE_BIN"

if shows_sites; then
	check "the cloud knows how the site is: kubectl get sites" within 120 site_state InSync
	at_cloud berlin get sites | sed 's/^/       /'
fi
at_site berlin delete configmap leaving --wait=false >/dev/null
within 120 is_even berlin

# --- the cut ------------------------------------------------------------------------------------

tell "The link is cut."
wire berlin cut >/dev/null
cut_at=$SECONDS
check "the hub says that the site is away" within 120 bash -c "\"$kedge\" status --data-dir \"$work/hub/data\" --output json | jq -e '.sites[0].state == \"not linked\"'"
if shows_sites; then
	check "so does kubectl get sites, in the cloud" within 120 site_state Away
	at_cloud berlin get sites | sed 's/^/       /'
fi
lost=$(at_site berlin get pods -l app=web -o 'jsonpath={.items[0].spec.nodeName}')
steady_pods "$lost" >"$work/steady.before"

tell "At the edge: $lost dies, web is scaled, settings change, objects come and go."
at_site berlin delete node "$lost" --wait=false >/dev/null
at_site berlin scale deployment web --replicas=$((pods * 2 / 3 + 6)) >/dev/null
at_site berlin patch configmap settings -p '{"data":{"colour":"blue"}}' >/dev/null
at_site berlin patch configmap doomed -p '{"data":{"text":"written at the edge"}}' >/dev/null
at_site berlin delete configmap old >/dev/null
at_site berlin create configmap born-at-the-edge --from-literal=a=b >/dev/null
at_site berlin create configmap twice --from-literal=by=edge >/dev/null
at_site berlin set image deployment/api main=none.invalid/main:edge >/dev/null
at_site berlin patch configmap leaving --type=json -p '[{"op":"remove","path":"/metadata/finalizers/0"}]' >/dev/null

tell "In the cloud, at the same time: another image for web, labels, settings; one object is deleted."
at_cloud berlin set image deployment/web main=none.invalid/main:2 >/dev/null
at_cloud berlin label deployment web team=cloud >/dev/null
at_cloud berlin patch configmap settings -p '{"data":{"size":"large"}}' >/dev/null
at_cloud berlin delete configmap doomed >/dev/null
at_cloud berlin create configmap born-in-the-cloud --from-literal=a=b >/dev/null
at_cloud berlin create configmap twice --from-literal=by=cloud >/dev/null
at_cloud berlin set image deployment/api main=none.invalid/main:cloud >/dev/null
at_cloud berlin patch configmap leaving --type=json -p '[{"op":"remove","path":"/metadata/finalizers/1"}]' >/dev/null

tell "The edge works on alone; its kedge is killed and comes back."
kedge_kill "$work/berlin"
kedge_start "$work/berlin"
check "the pods of $lost have moved" within 120 is_ready site web $((pods * 2 / 3 + 6))
check "steady's, too" within 120 is_ready site steady $((pods / 3 - 5))
rest=$((cut - (SECONDS - cut_at)))
[ "$rest" -le 0 ] || sleep "$rest"
# The hub notices the cut within 15 s, and waits for another 40.
[ "$cut" -lt 50 ] ||
	check "the cloud shows the site's nodes as Unknown, and why" within 120 nodes_are berlin Unknown SiteNotLinked

# --- together again -----------------------------------------------------------------------------

tell "The link is back after $((SECONDS - cut_at)) seconds."
healed=$(now_ms)
wire berlin up >/dev/null
check "both sides know all that the other knows" within 120 is_even berlin
tell "It took $(($(now_ms) - healed)) ms."
check "the rollout that the cloud asked for is made at the edge" within 180 is_ready site web $((pods * 2 / 3 + 6))
check "both sides have the same bytes under the same keys" within 120 sides_are_equal berlin

tell "What became of it:"
check "web has the edge's count and the cloud's image and label" bash -c "
	$(declare -f everywhere is_field field at_site at_cloud)
	work='$work' KUBE_BIN='$KUBE_BIN'
	everywhere deployment web .spec.replicas $((pods * 2 / 3 + 6)) &&
		everywhere deployment web '.spec.template.spec.containers[0].image' none.invalid/main:2 &&
		everywhere deployment web .metadata.labels.team cloud"
check "settings has both changes" bash -c "
	$(declare -f everywhere is_field field at_site at_cloud)
	work='$work' KUBE_BIN='$KUBE_BIN'
	everywhere configmap settings .data.colour blue && everywhere configmap settings .data.size large"
check "what was born on one side is on both" bash -c "
	$(declare -f everywhere is_field field at_site at_cloud)
	work='$work' KUBE_BIN='$KUBE_BIN'
	everywhere configmap born-at-the-edge .data.a b && everywhere configmap born-in-the-cloud .data.a b"
check "what was deleted on one side is gone on both" is_gone configmap old
check "a delete beats the edit that it had not seen" is_gone configmap doomed
check "an object whose last two finalizers went on two sides is gone" within 120 is_gone configmap leaving
check "of two objects of one name the site's stays" everywhere configmap twice .data.by edge
check "of two images for api the side's that made it is shown" \
	everywhere deployment api '.spec.template.spec.containers[0].image' none.invalid/main:edge
check "controllers have seen the newest spec of each deployment" within 120 observed site
! shows_sites || check "kubectl get sites says that both have the same" within 120 site_state InSync
check "no pod was restarted without a reason" bash -c "
	$(declare -f steady_pods at_site)
	work='$work' KUBE_BIN='$KUBE_BIN'
	comm -23 '$work/steady.before' <(steady_pods '$lost') | grep . && exit 1; exit 0"
check "no apiserver ended, no controller was revived" test ! -e "$work/berlin/unexpected"

if [ -n "$kills" ]; then
	kills_end
	tell "$(grep -c hub "$work/killed") hubs and $(grep -c member "$work/killed") members were killed. That ends here."
	check "each of the hubs died with the site" test "$(grep hub "$work/killed" | sort -u | wc -l)" -eq 2
	check "the site is at the hub that is left" within 120 is_even berlin
fi

tell "Every conflict is listed, explained, and can be decided otherwise:"
"$kedge" conflicts list --data-dir "$work/berlin/data" | sed 's/^/       /'
check "api is listed as a conflict" bash -c \
	"'$kedge' conflicts list --data-dir '$work/berlin/data' | grep deployments/default/api >/dev/null"
check "kubectl describe tells of it at the edge" within 120 has_event site deployment api
if shows_sites; then
	check "... and in the cloud" within 120 has_event cloud deployment api
	at_cloud berlin describe deployment api | grep WrittenApart | fold -s -w 100 | sed 's/^ */       /'
fi
"$kedge" conflicts explain deployments/default/api --data-dir "$work/berlin/data" | sed 's/^/       /' | head -n 20
"$kedge" conflicts resolve deployments/default/api --take hub --data-dir "$work/berlin/data" | sed 's/^/       /'
check "the cloud's image is taken after all" within 120 everywhere deployment api \
	'.spec.template.spec.containers[0].image' none.invalid/main:cloud
check "the conflict is gone at the edge and in the cloud" within 120 bash -c "
	! '$kedge' conflicts list --data-dir '$work/berlin/data' | grep '^.*deployments/default/api.*open' >/dev/null &&
	! '$kedge' conflicts list --site berlin --data-dir '$work/hub/data' | grep '^.*deployments/default/api.*open' >/dev/null"
# Who heard of the other first has it: one side, or both.
for where in "$work/berlin/data" "$work/hub/data --site berlin"; do
	# shellcheck disable=SC2086
	id=$("$kedge" conflicts list --all --output json --data-dir $where |
		jq -r '[.. | objects | select(((.key? // "") | test("doomed")) and .id?) | .id][0] // empty')
	[ -z "$id" ] || break
done
check "the edit of doomed is kept" test -n "$id"
# shellcheck disable=SC2086
[ -z "$id" ] || "$kedge" conflicts restore "$id" --data-dir $where | sed 's/^/       /'
check "and comes back where a person wants it" within 120 everywhere configmap doomed .data.text "written at the edge"
check "both sides have the same bytes under the same keys" within 120 sides_are_equal berlin

check "no apiserver found its cache different from the store" caches_are_true

tell "Done."
story_end
