#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# gates.sh [VERSION...] : a stage must not pass while its site holds a delivered object for approval. Each VERSION adds
# a site of that release. Stubs replace the API server and the controller managers.
# HUB=sqlite (the default) or HUB=etcd. Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
need_tool jq jq
need_tool curl curl
kedge=${KEDGE:-$root/build/kedge}
declare -A programs=([current]=$kedge)
for version; do
	programs[r${version//./}]=$("$root/tests/upgrade/build.sh" "$version") || exit
done
work=$(mktemp -d)
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
# shellcheck source=tests/fleet/twin/checks.sh
. "$root/tests/fleet/twin/checks.sh"
trap 'sites_stop; if [ -n "${KEEP:-}" ]; then say "kept $work"; else rm -rf "$work"; fi' EXIT
trap 'exit 130' INT TERM HUP

b64() { printf %s "$1" | base64 -w0; }

put_key() { # KEY JSON
	curl -fs "$ETCDCTL_ENDPOINTS/v3/kv/put" >/dev/null -d "{\"key\": \"$(b64 "$1")\", \"value\": \"$(b64 "$(jq -c . <<<"$2")")\"}"
}

# Each site has a Placement and a namespace of its own name.
put_object() { put_key "/sites.fleet/registry/$1" "$2"; } # KEY JSON

put_secret() { # SITE VALUE
	put_object "secrets/$1/pin" "{\"kind\": \"Secret\", \"apiVersion\": \"v1\", \"metadata\": {\"name\": \"pin\",
		\"namespace\": \"$1\", \"uid\": \"00000000-0000-4000-8000-000000000001\"}, \"data\": {\"pin\": \"$(b64 "$2")\"}}"
}

start_site() { # SITE
	site_invite "$1"
	kedge=${programs[$1]} site_start "$1" --sync-rules "$work/rules.yaml"
	background "$1-manager" python3 "$root/tests/fleet/answer_receipts.py" "$(endpoint_of "$work/$1")"
	put_object "kedge.dev/sites/$1" "{\"metadata\": {\"name\": \"$1\", \"uid\": \"$1\", \"labels\": {\"name\": \"$1\"}}}"
	put_object "kedge.dev/placements/$1" "{\"metadata\": {\"name\": \"$1\", \"generation\": 1},
		\"spec\": {\"siteSelector\": {\"matchLabels\": {\"name\": \"$1\"}}}}"
}

status() { "$kedge" fleet status "$1" --output json | jq -r "select(.upToDate) | $2"; } # SITE FILTER
has_passed() { status "$1" '.stages[0].passedRevision == .revision'; }
conflicts() { status_of "$work/$1" | jq '[.. | .conflicts? | numbers] | add'; }

hub_start
ETCDCTL_ENDPOINTS=$(keys_endpoint "$work/hub")
export ETCDCTL_ENDPOINTS STUB_DIR=$work KEDGE_KUBE_APISERVER=$root/tests/fleet/twin/stub_apiserver.py
echo 'gates: {secrets: hold}' >"$work/rules.yaml"
for site in "${!programs[@]}"; do start_site "$site"; done
background fleet "$kedge" fleet serve --dir "$work/fleet/pki" --address "127.0.0.1:$(free_port)" \
	--service-cluster-ip-range 10.0.0.128/25 --quiet-period 1s

for pin in 1234 5678; do
	for site in "${!programs[@]}"; do put_secret "$site" $pin; done
	for site in "${!programs[@]}"; do
		check "$site holds the Secret $pin" eventually prints 'NeedsSites 1' status "$site" '"\(.phase) \(.sites.held)"'
		check "the stage of $site has not passed" prints false has_passed "$site"
		check "$site approves" "${programs[$site]}" pending approve --all --data-dir "$work/$site/data"
	done
	for site in "${!programs[@]}"; do
		check "the rollout to $site completes" eventually prints Complete status "$site" .phase
	done
done

put_object kedge.dev/placements/other '{"metadata": {"name": "other", "generation": 1},
	"spec": {"siteSelector": {"matchLabels": {"name": "current"}}}}'
put_secret current 9012
check "the site holds a change of one Placement" eventually prints 1 status current .sites.held
put_object configmaps/other/a '{"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "a", "namespace": "other",
	"uid": "00000000-0000-4000-8000-000000000002"}}'
check "another Placement completes there" eventually prints Complete status other .phase
put_key /sites/current/registry/secrets/unplaced/a '{"kind": "Secret", "apiVersion": "v1", "metadata": {"name": "a",
	"namespace": "unplaced", "uid": "00000000-0000-4000-8000-000000000003"}}'
check "a change of no Placement holds it too" eventually prints 1 status other .sites.held
check "the site approves both" "$kedge" pending approve --all --data-dir "$work/current/data"
for name in current other; do check "$name is complete again" eventually prints Complete status $name .phase; done
for server in hub "${!programs[@]}"; do check "$server has no conflicts" prints 0 conflicts "$server"; done
finish
