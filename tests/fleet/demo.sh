#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# demo.sh : a staged rollout to three real control planes, of which one is disconnected, told as a story with a check
# behind each sentence. `make demo-fleet` runs it. HUB=sqlite (the default) or HUB=etcd.
# Ends with "N passed, N failed"; exit 77 = Kubernetes cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
[ -x "${KEDGE:-$root/build/kedge}" ] || { echo "cannot find ${KEDGE:-build/kedge}; run 'make' first" >&2 && exit 1; }
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
# shellcheck source=tests/lib/story.sh
. "$root/tests/lib/story.sh" # replaces `check` with one that prints its sentence

patience=300 # seconds, for a slow machine

# --- what is declared ---------------------------------------------------------------------------

release() { # VERSION MEMORY DEADLINE_SECONDS
	fleet apply -n shop -f - >/dev/null <<YAML || die "the fleet's API server rejects release $1"
apiVersion: v1
kind: ConfigMap
metadata: {name: prices}
data: {version: "$1"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  progressDeadlineSeconds: $3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: none.invalid/web:$1
          resources: {requests: {memory: $2}}
YAML
}

placement='apiVersion: kedge.dev/v1alpha1
kind: Placement
metadata: {name: shop}
spec:
  siteSelector: {matchLabels: {type: shop}}
  stages:
    - {name: canary, siteSelector: {matchLabels: {ring: canary}}, soak: 3s}
    - {name: rest}'

# --- what is checked ----------------------------------------------------------------------------

indent() { sed 's/^./       &/'; }

show() { # kubectl|kedge ARGUMENTS...: prints the command and its output
	printf '\n       $ %s\n' "$*"
	if [ "$1" = kubectl ]; then fleet "${@:2}"; else "$kedge" "${@:2}"; fi 2>&1 | indent
}

# SITE: the version of each running pod, as the site's own API server reports it.
running() {
	at_site "$1" get pods -n shop --field-selector status.phase=Running -o json |
		jq -r '[.items[].spec.containers[0].image | sub(".*:"; "")] | sort | join(" ")'
}

# SITE: a Deployment keeps a ReplicaSet for each version that it has ever had.
ever_had() {
	at_site "$1" get replicasets -n shop -o json |
		jq -r '[.items[].spec.template.spec.containers[0].image | sub(".*:"; "")] | sort | join(" ")'
}

prices() { at_site "$1" get configmap prices -n shop -o 'jsonpath={.data.version}'; }
runs() { within "$patience" prints "$2" running "$1" && prints "${2%% *}" prices "$1"; } # SITE VERSIONS
link_state() { fleet get site "$1" -o 'jsonpath={.status.state}'; }
is_linked_as() { within "$patience" prints "$2" link_state "$1"; }
is_in_state() { within "$patience" prints "$2" placement_site_field shop "$1" 'select(.upToDate).state'; }
rollout() { "$kedge" fleet status shop --wait --timeout "${patience}s"; }
rollout_status() { fleet rollout status -n shop deployment/web --timeout "${patience}s"; }

chapter() { # each chapter builds on the one before
	[ "$failed" = 0 ] || { story_end; exit; }
	tell "$@"
}

# --- the story ----------------------------------------------------------------------------------

chapter "A hub starts in the cloud. Three sites join it, and each starts its own control plane."
fleet_hub_start
fleet_sites_start berlin oslo rome
for site in berlin oslo rome; do
	check "$site is connected and in sync" within "$patience" is_even "$site"
done

chapter "kedge fleet serve starts one API server for the whole fleet. berlin is labeled as the canary."
fleet_serve_start
fleet_label_site berlin type=shop ring=canary
fleet_label_site oslo type=shop
fleet_label_site rome type=shop
check "kubectl selects sites by label" prints 'berlin oslo rome' fleet get sites -l type=shop -o 'jsonpath={..metadata.name}'
show kubectl get sites -L ring

chapter "Release 1.0 is applied once, with kubectl. A Placement delivers it to the canary, and then to the rest."
printf '%s\n\n' "$placement" | indent
fleet create namespace shop >/dev/null
release 1.0 1Gi 600
fleet apply -f - <<<"$placement" >/dev/null
check "the rollout completes" rollout
for site in berlin oslo rome; do
	check "$site runs 1.0" runs "$site" '1.0 1.0'
done

chapter "rome loses its network. An operator there scales web to three pods."
wire rome cut >/dev/null
at_site rome scale -n shop deployment/web --replicas 3 >/dev/null
check "the hub reports rome as Away" is_linked_as rome Away
check "rome starts the third pod without the hub" runs rome '1.0 1.0 1.0'

chapter "Release 2.0 is bad: it requests more memory than a node has."
release 2.0 1Ti 10
check "the rollout halts at the canary" ends_with 1 'Stage canary is halted' rollout
check "kubectl rollout status reports the failure" ends_with 1 'exceeded its progress deadline' rollout_status
check "berlin has received 2.0" prints '1.0 2.0' ever_had berlin
check "berlin's old pods are still running" prints '1.0 1.0' running berlin
check "oslo still runs 1.0" runs oslo '1.0 1.0'
show kedge fleet status shop

chapter "Release 2.1 corrects the mistake. The rollout does not wait for rome."
release 2.1 1Gi 600
check "the rollout completes" rollout
check "kubectl rollout status reports success" rollout_status
check "berlin runs 2.1" runs berlin '2.1 2.1'
check "oslo runs 2.1" runs oslo '2.1 2.1'
check "oslo has never received 2.0" prints '1.0 2.1' ever_had oslo
check "rome still runs 1.0" runs rome '1.0 1.0 1.0'
check "the Placement lists rome as Away" is_in_state rome Away
show kedge fleet status shop

chapter "rome reconnects, and catches up without any command."
wire rome up >/dev/null
check "rome runs 2.1, and keeps its third pod" runs rome '2.1 2.1 2.1'
check "rome has never received 2.0" prints '1.0 2.1' ever_had rome
check "the Placement lists rome as Modified" is_in_state rome Modified
check "the status names the local change" ends_with 0 'changed at the site: spec.replicas' \
	"$kedge" fleet status shop --site rome
show kedge fleet status shop --site rome
show kedge get deployments -n shop -o wide

tell "Done."
story_end
