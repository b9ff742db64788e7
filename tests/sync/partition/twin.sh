#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Two control planes part, work, and meet again: an edge cluster and its twin in the cloud, told as a story, with a
# check behind each sentence. `make demo` runs it in small; `make test-partition` with 300 pods and a longer cut.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"

usage() {
	cat <<'TEXT'
usage: twin.sh [--pods N] [--cut SECONDS] [--kedge PROGRAM] [--keep] [--kills]

  --pods    pods of the edge cluster (60)
  --cut     duration of the network partition (20)
  --keep    keep both control planes running afterwards, and print how to reach them
  --kills   with HUB=etcd: run two hubs and three etcd members, and kill them in turn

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
[ -x "$kedge" ] || die "cannot find $kedge; run 'make' first"

paths=$("$root/tests/kube/build.sh") || exit $?
while IFS='=' read -r name value; do
	export "$name=$value"
done <<<"$paths"
ETCD_BIN=$("$root/tests/kube/build-etcd.sh" | tail -n 1) || exit $?
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-twin.XXXXXX")
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
# shellcheck source=tests/lib/story.sh
. "$root/tests/lib/story.sh"
# shellcheck source=tests/sync/partition/kills.sh
. "$root/tests/sync/partition/kills.sh"

cleanup() {
	local status=$?
	trap - EXIT INT TERM HUP
	if [ -n "$keep" ] && [ "$status" -eq 0 ]; then
		printf '\nBoth control planes are still running:\n  kubectl --kubeconfig %s/berlin/pki/admin.conf        (edge)\n' "$work"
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
		prints_nothing "at_$side" berlin get "$1" "$2" --ignore-not-found -o name || {
			echo "$side still has $1/$2"
			return 1
		}
	done
}
nodes_are() { # SITE STATUS REASON: in the cloud, all of them
	at_cloud "$1" get nodes -o json | jq -en --arg status "$2" --arg reason "$3" \
		'input | [.items[].status.conditions[] | select(.type == "Ready")] |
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
	"at_$1" berlin get deployments -o json | jq -en \
		'input | all(.items[]; .metadata.generation == .status.observedGeneration)'
}
# Each apiserver compares its watch cache with what is stored, some minutes after its start. This test may end
# before that; tests/kube/run.sh waits for the comparisons.
caches_are_true() {
	local side
	for side in site cloud; do
		omits 'storage_consistency_checks_total.*status="failure"' "at_$side" berlin get --raw /metrics || return 1
	done
	! grep -hE 'Cache consistency check failed|^panic:|Observed a panic' "$work"/berlin*/apiserver.log
}
steady_pods() { # those that no node lost
	at_site berlin get pods -l app=steady -o json |
		jq -r --arg lost "$1" '.items[] | select(.spec.nodeName != $lost) | .metadata.uid' | sort
}

# --- before the cut -----------------------------------------------------------------------------

tell "A hub starts in the cloud, and a site joins it with a token."
if [ -n "$kills" ]; then hubs_start --sync-events; else hub_start --sync-events; fi
site_invite berlin
site_start berlin --sync-events
check "the site connects and is in sync" within 120 is_even berlin

if [ -n "$kills" ]; then
	tell "From now on, the hub that serves the site and the etcd members are killed in turn every few seconds."
	kills_begin
fi

tell "The site starts a control plane with six nodes and $pods pods."
control_plane_start berlin
cluster_objects >"$work/objects.yaml"
at_site berlin apply -f "$work/objects.yaml" >/dev/null
check "all pods run" within 180 is_ready site web $((pods * 2 / 3))
within 120 is_ready site steady $((pods / 3 - 5))

tell "kedge twin starts an apiserver on the site's twin (its cloud replica), without controllers or nodes."
within 120 is_even berlin
cloud_start berlin
check "the cloud sees the same pods" \
	test "$(at_cloud berlin get pods -o name | wc -l)" -eq "$(at_site berlin get pods -o name | wc -l)"
check "kedge get lists them without an apiserver" \
	test "$("$kedge" get pods -n default -o json --endpoints "$(keys_endpoint "$work/hub")" | wc -l)" \
	-eq "$(at_site berlin get pods -o name | wc -l)"
check "the site and the cloud store identical objects" within 120 sides_are_equal berlin
# shellcheck disable=SC2016 # for the other shell
check "a write in the cloud reaches the site" bash -c '
	'"$(declare -f at_cloud at_site)"'
	work=$0 KUBE_BIN=$1
	at_cloud berlin create configmap ping --from-literal=a=b || exit 1
	for i in $(seq 300); do at_site berlin get configmap ping && exit 0; sleep 0.1; done; exit 1' "$work" "$KUBE_BIN"

if shows_sites; then
	check "kubectl get sites in the cloud shows the site as InSync" within 120 site_state InSync
	at_cloud berlin get sites | sed 's/^/       /'
fi
at_site berlin delete configmap leaving --wait=false >/dev/null
within 120 is_even berlin

# --- the cut ------------------------------------------------------------------------------------

tell "A network partition separates the site from the hub."
wire berlin cut >/dev/null
cut_at=$SECONDS
check "the hub reports the site as disconnected" within 120 bash -c "\"$kedge\" status --data-dir \"$work/hub/data\" --output json | jq -en 'input | .sites[0].state == \"not linked\"'"
if shows_sites; then
	check "kubectl get sites in the cloud shows the site as Away" within 120 site_state Away
	at_cloud berlin get sites | sed 's/^/       /'
fi
lost=$(at_site berlin get pods -l app=web -o 'jsonpath={.items[0].spec.nodeName}')
steady_pods "$lost" >"$work/steady.before"

tell "At the site: $lost fails, web is scaled up, settings is edited, and objects are created and deleted."
at_site berlin delete node "$lost" --wait=false >/dev/null
at_site berlin scale deployment web --replicas=$((pods * 2 / 3 + 6)) >/dev/null
at_site berlin patch configmap settings -p '{"data":{"colour":"blue"}}' >/dev/null
at_site berlin patch configmap doomed -p '{"data":{"text":"written at the edge"}}' >/dev/null
at_site berlin delete configmap old >/dev/null
at_site berlin create configmap born-at-the-edge --from-literal=a=b >/dev/null
at_site berlin create configmap twice --from-literal=by=edge >/dev/null
at_site berlin set image deployment/api main=none.invalid/main:edge >/dev/null
at_site berlin patch configmap leaving --type=json -p '[{"op":"remove","path":"/metadata/finalizers/0"}]' >/dev/null

tell "Meanwhile in the cloud: web gets a new image and a label, settings is edited, and an object is deleted."
at_cloud berlin set image deployment/web main=none.invalid/main:2 >/dev/null
at_cloud berlin label deployment web team=cloud >/dev/null
at_cloud berlin patch configmap settings -p '{"data":{"size":"large"}}' >/dev/null
at_cloud berlin delete configmap doomed >/dev/null
at_cloud berlin create configmap born-in-the-cloud --from-literal=a=b >/dev/null
at_cloud berlin create configmap twice --from-literal=by=cloud >/dev/null
at_cloud berlin set image deployment/api main=none.invalid/main:cloud >/dev/null
at_cloud berlin patch configmap leaving --type=json -p '[{"op":"remove","path":"/metadata/finalizers/1"}]' >/dev/null

tell "The site keeps running while disconnected. Its kedge process is killed and restarted."
kedge_kill "$work/berlin"
kedge_start "$work/berlin"
check "the web pods of $lost are rescheduled" within 120 is_ready site web $((pods * 2 / 3 + 6))
check "the steady pods of $lost are rescheduled" within 120 is_ready site steady $((pods / 3 - 5))
rest=$((cut - (SECONDS - cut_at)))
[ "$rest" -le 0 ] || sleep "$rest"
# The hub notices the cut within 15 s, and waits for another 40.
[ "$cut" -lt 50 ] ||
	check "the cloud shows the site's nodes as Unknown, with the reason" within 120 nodes_are berlin Unknown SiteNotLinked

# --- together again -----------------------------------------------------------------------------

tell "The network is restored after $((SECONDS - cut_at)) seconds."
healed=$(now_ms)
wire berlin up >/dev/null
check "the site and the hub are in sync" within 120 is_even berlin
tell "Catching up took $(($(now_ms) - healed)) ms."
check "the site completes the rollout that was started in the cloud" within 180 is_ready site web $((pods * 2 / 3 + 6))
check "the site and the cloud store identical objects" within 120 sides_are_equal berlin

tell "The merged result:"
check "web has the site's replica count and the cloud's image and label" bash -c "
	$(declare -f everywhere is_field field at_site at_cloud)
	work='$work' KUBE_BIN='$KUBE_BIN'
	everywhere deployment web .spec.replicas $((pods * 2 / 3 + 6)) &&
		everywhere deployment web '.spec.template.spec.containers[0].image' none.invalid/main:2 &&
		everywhere deployment web .metadata.labels.team cloud"
check "settings has both changes" bash -c "
	$(declare -f everywhere is_field field at_site at_cloud)
	work='$work' KUBE_BIN='$KUBE_BIN'
	everywhere configmap settings .data.colour blue && everywhere configmap settings .data.size large"
check "objects created during the partition exist in both clusters" bash -c "
	$(declare -f everywhere is_field field at_site at_cloud)
	work='$work' KUBE_BIN='$KUBE_BIN'
	everywhere configmap born-at-the-edge .data.a b && everywhere configmap born-in-the-cloud .data.a b"
check "an object deleted at the site is deleted in both clusters" is_gone configmap old
check "a deletion wins over a concurrent edit" is_gone configmap doomed
check "an object is deleted after each cluster removed one of its two finalizers" within 120 is_gone configmap leaving
check "the site's object wins when both clusters create the same name" everywhere configmap twice .data.by edge
check "the site's image for api wins, because the site created api" \
	everywhere deployment api '.spec.template.spec.containers[0].image' none.invalid/main:edge
check "controllers have seen the newest spec of each deployment" within 120 observed site
! shows_sites || check "kubectl get sites shows the site as InSync again" within 120 site_state InSync
restarted_pods() { steady_pods "$lost" | comm -23 "$work/steady.before" -; }
check "no unaffected pod was restarted" prints_nothing restarted_pods
check "no apiserver or controller exited unexpectedly" test ! -e "$work/berlin/unexpected"

if [ -n "$kills" ]; then
	kills_end
	tell "$(grep -c hub "$work/killed") hubs and $(grep -c member "$work/killed") etcd members were killed. No more processes are killed from here on."
	check "each hub was killed while it served the site" test "$(grep hub "$work/killed" | sort -u | wc -l)" -eq 2
	check "the site is in sync with the remaining hub" within 120 is_even berlin
fi

tell "An operator can list, explain and override each conflict:"
"$kedge" conflicts list --data-dir "$work/berlin/data" | sed 's/^/       /'
check "api is listed as a conflict" bash -c \
	"'$kedge' conflicts list --data-dir '$work/berlin/data' | grep deployments/default/api >/dev/null"
check "kubectl describe shows the conflict at the site" within 120 has_event site deployment api
if shows_sites; then
	check "kubectl describe shows the conflict in the cloud" within 120 has_event cloud deployment api
	at_cloud berlin describe deployment api | grep WrittenApart | fold -s -w 100 | sed 's/^ */       /'
fi
"$kedge" conflicts explain deployments/default/api --data-dir "$work/berlin/data" | sed 's/^/       /' | head -n 20
"$kedge" conflicts resolve deployments/default/api --take hub --data-dir "$work/berlin/data" | sed 's/^/       /'
check "the cloud's image is now effective in both clusters" within 120 everywhere deployment api \
	'.spec.template.spec.containers[0].image' none.invalid/main:cloud
is_resolved() {
	omits 'open.*deployments/default/api' "$kedge" conflicts list --data-dir "$work/berlin/data" &&
		omits 'open.*deployments/default/api' "$kedge" conflicts list --site berlin --data-dir "$work/hub/data"
}
check "the conflict is resolved at the site and in the cloud" within 120 is_resolved
# Who heard of the other first has it: one side, or both.
for where in "$work/berlin/data" "$work/hub/data --site berlin"; do
	# shellcheck disable=SC2086
	id=$("$kedge" conflicts list --all --output json --data-dir $where |
		jq -r '[.. | objects | select(((.key? // "") | test("doomed")) and .id?) | .id][0] // empty')
	[ -z "$id" ] || break
done
check "the conflict journal has the edit that lost to the deletion" test -n "$id"
# shellcheck disable=SC2086
[ -z "$id" ] || "$kedge" conflicts restore "$id" --data-dir $where | sed 's/^/       /'
check "restoring the journal entry recreates the object with that edit" within 120 everywhere configmap doomed .data.text "written at the edge"
check "the site and the cloud store identical objects" within 120 sides_are_equal berlin

check "no apiserver reports an inconsistent cache or a panic" caches_are_true

tell "Done."
story_end
