# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # root is the caller's
#
# Adds to lib.sh: Helm with the chart restore_chart, a backup and a restore of the hub, and a record of each write to a
# site's store. HELM names the program; otherwise it is built.

# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
HELM=${HELM:-$("$root/tests/fleet/clients/build.sh" helm)/helm} || exit $?
export HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm HELM_DATA_HOME=$work/helm

must() { # like check, but ends the test after a failure
	check "$@"
	[ "$failed" = 0 ] || { "$kedge" fleet status; finish; exit; }
}

release() { # NAMESPACE VERSION [FLAGS...]
	"$HELM" --kubeconfig "$fleet_kubeconfig" upgrade --install app "$root/tests/fleet/restore_chart" -n "$1" \
		--create-namespace --set "version=$2" --wait --timeout 300s "${@:3}"
}

place() { # NAME STAGES
	fleet apply -f - <<<"{apiVersion: kedge.dev/v1alpha1, kind: Placement, metadata: {name: $1},
  spec: {siteSelector: {}, stages: [$2]}}"
}

has_ready_sites() { # PLACEMENT COUNT
	within 240 prints "Complete $2" placement_field "$1" 'select(.upToDate) | "\(.phase) \(.sites.ready)"' ||
		{ "$kedge" fleet status "$1" && false; }
}

back_up_hub() {
	if [ "${HUB:-}" = etcd ]; then
		"$ETCD_BIN/etcdctl" snapshot save "$work/backup.db"
	else
		"$kedge" snapshot save "$work/backup.db" --data-dir "$work/hub/data" &&
			tar -C "$work/hub/data" -cf "$work/hub-files.tar" sync
	fi
}

restore_hub() {
	fleet_serve_stop
	kedge_kill "$work/hub"
	if [ "${HUB:-}" = etcd ]; then
		kedge_stop "$work/etcd"
		rm -rf "$work/etcd/data"
		"$("$root/tests/kube/build-etcdutl.sh")" snapshot restore "$work/backup.db" --data-dir "$work/etcd/data" \
			--name m0 --initial-cluster m0=http://localhost:2380 --bump-revision 1000000000 --mark-compacted || return
	else
		rm -rf "$work/hub/data"
		"$kedge" snapshot restore "$work/backup.db" --data-dir "$work/hub/data" &&
			tar -C "$work/hub/data" -xf "$work/hub-files.tar" || return
	fi
	fleet_hub_start
	fleet_serve_start
}

record_writes() { # SITE
	background "$1-writes" "${bare[@]}" "$ETCD_BIN/etcdctl" --endpoints "$(endpoint_of "$work/$1")" \
		watch --prefix /registry/ -w json
}

writes() { # SITE KEY FILTER: the filter gets each value of the key
	jq -r --arg key "/registry/$2" \
		".Events[].kv | select((.key | @base64d) == \$key and .value) | $3" "$work/$1-writes/log"
}

versions() { # SITE KEY: the tag of the object's image, each time that it changed or the object was created
	writes "$1" "$2" '"\(.create_revision) \(.value | @base64d | capture("invalid/[a-z]+:(?<tag>[0-9])").tag)"' |
		uniq | cut -d ' ' -f 2 | xargs
}

history_of() { # SITE NAMESPACE
	echo "web $(versions "$1" "deployments/$2/web"), migrate $(versions "$1" "jobs/$2/migrate")"
}
