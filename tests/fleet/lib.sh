# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # root is the caller's
#
# A hub, `kedge fleet serve`, and any number of sites with real control planes, all below $work. Source this file with
# $root set to the repository; it makes $work and removes it at the exit, unless KEEP is set.
# With HUB=etcd, the hub keeps its twins in an etcd. tests/sync/partition/sites.sh has `wire NAME cut|up` and `at_site`,
# and tests/lib/checks.sh provides `check`, `eventually`, `prints`, `ends_with` and `finish`.

# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
need_tool jq jq
kedge=${KEDGE:-$root/build/kedge}
if [ -z "${KUBE_BIN:-}" ]; then
	paths=$("$root/tests/kube/build.sh") || exit $?
	while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
fi
: "${ETCD_BIN:=$("$root/tests/kube/build-etcd.sh" | tail -n 1)}"
export PATH=$KUBE_BIN:$PATH
work=$(mktemp -d)
export KUBECACHEDIR=$work/kubectl
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
# shellcheck source=tests/fleet/twin/checks.sh
. "$root/tests/fleet/twin/checks.sh"
trap 'sites_stop; if [ -n "${KEEP:-}" ]; then say "kept $work"; else rm -rf "$work"; fi' EXIT
trap 'exit 130' INT TERM HUP

fleet_kubeconfig=$work/fleet/pki/admin.conf

# kubectl at the fleet's API server.
fleet() { kubectl --kubeconfig "$fleet_kubeconfig" "$@"; }

fleet_hub_start() { # FLAGS... of the hub; afterwards `kedge fleet` finds it without flags
	hub_start "$@"
	ETCDCTL_ENDPOINTS=$(keys_endpoint "$work/hub")
	export ETCDCTL_ENDPOINTS
}

# NAME [FLAGS...]: starts a control plane with one simulated node on the store of that name. The node reports
# NODE_VERSION, or else the version of the API server.
simulated_cluster_start() {
	local name=$1
	control_plane_start "$@" || die "the control plane of $name does not start"
	at_site "$name" create -f - >/dev/null <<YAML || die "cannot create the node of $name"
apiVersion: v1
kind: Node
metadata: {name: till, annotations: {kwok.x-k8s.io/node: fake}}
status:
  nodeInfo: {kubeletVersion: ${NODE_VERSION:-$(kube-apiserver --version | cut -d " " -f 2)}}
  allocatable: {cpu: "8", memory: 16Gi, pods: "110"}
  capacity: {cpu: "8", memory: 16Gi, pods: "110"}
YAML
}

fleet_site_start() { # NAME FLAGS...: joins a site, and starts its control plane
	site_invite "$1"
	site_start "$@"
	simulated_cluster_start "$1"
}

fleet_sites_start() { # NAMES...: all at the same time
	local name pid pids=() status=0
	for name in "$@"; do
		fleet_site_start "$name" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || status=1; done
	[ "$status" = 0 ] || exit 1
}

# FLAGS...: starts `kedge fleet serve`, or starts it again. Its output is in $work/fleet/log.
fleet_serve_start() {
	: "${fleet_port:=$(free_port)}"
	background fleet "$kedge" fleet serve --dir "$work/fleet/pki" --address "127.0.0.1:$fleet_port" \
		--service-cluster-ip-range 10.0.0.128/25 --quiet-period 2s "$@"
	is_ready fleet >/dev/null || die "kedge fleet serve does not get ready: $(tail -n 5 "$work/fleet/log")"
	eventually fleet get placements >/dev/null 2>&1 || die "the fleet's API server does not serve Placements"
}

fleet_serve_stop() { end_process "$work/fleet/kedge.pid" "${1:-TERM}"; } # [SIGNAL]

fleet_label_site() { # NAME LABELS...: waits for the Site object first
	eventually fleet label --overwrite site "$@" >/dev/null 2>&1 || die "there is no Site object for $1"
}

placement_field() { "$kedge" fleet status "$1" --output json | jq -r "$2"; }                # PLACEMENT FILTER
placement_site_field() { "$kedge" fleet status "$1" --site "$2" --output json | jq -r "$3"; } # PLACEMENT SITE FILTER

placement_reaches() { # PLACEMENT PHASE
	eventually prints "$2" placement_field "$1" 'select(.upToDate).phase' || { "$kedge" fleet status "$1" && false; }
}

placement_site_reaches() { # PLACEMENT SITE STATE
	eventually prints "$3" placement_site_field "$1" "$2" 'select(.upToDate).state' ||
		{ "$kedge" fleet status "$1" --site "$2" && false; }
}

placement_completes() { "$kedge" fleet status "$1" --wait --timeout 120s; } # PLACEMENT
