# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # work, kedge and the folders of programs are the caller's
#
# A hub, sites, and the wires between them, each in a folder below $work:
#
#   $work/hub        kedge as a hub; serves etcd's API too, where the cloud's apiservers read the twins
#   $work/NAME       kedge as a site, and its control plane (tests/kube/cluster.sh)
#   $work/NAME.wire  the wire between NAME and the hub (proxy.py)
#   $work/NAME.cloud the cloud's apiserver for NAME's twin
#
# With HUB=etcd the hub keeps its twins in an etcd below $work/etcd, where the cloud's apiservers read them. So whoever
# reads or writes keys asks keys_endpoint() where; a test of what such a hub does not have begins with needs_own_database().
#
# Sourced, after tests/lib/lib.sh. $kedge is the program.

# kedge_start DIR FLAGS...: serves from DIR/data; DIR/serve.env remembers how.
kedge_start() {
	local dir=$1 begun pid log
	shift
	mkdir -p "$dir"
	[ -f "$dir/serve.env" ] || {
		printf 'client_port=%s\n' "$(free_port)"
		printf 'serve_flags=('
		[ $# -eq 0 ] || printf ' %q' "$@"
		printf ')\n'
	} >"$dir/serve.env"
	local client_port serve_flags
	# shellcheck source=/dev/null
	. "$dir/serve.env"
	log=$dir/kedge.$(find "$dir" -name 'kedge.*.log' | wc -l).log
	begun=$(now_ms)
	"${bare[@]}" "$kedge" serve --data-dir "$dir/data" \
		--listen-client-urls "http://127.0.0.1:$client_port" \
		--advertise-client-urls "http://127.0.0.1:$client_port" "${serve_flags[@]}" \
		</dev/null >"$log" 2>&1 &
	pid=$!
	echo "$pid" >"$dir/kedge.pid"
	disown # so that the shell does not tell of its end
	until grep -qs 'ready to serve client requests' "$log"; do
		alive "$pid" || {
			tail -n 5 "$log" >&2
			die "kedge ended at its start; see $log"
		}
		[ $(($(now_ms) - begun)) -lt 60000 ] || die "kedge does not get ready; see $log"
		sleep 0.05
	done
}

kedge_kill() {
	end_process "$1/kedge.pid" KILL
}

kedge_stop() {
	end_process "$1/kedge.pid" TERM
}

endpoint_of() {
	local client_port
	# shellcheck source=/dev/null
	. "$1/serve.env"
	printf 'http://127.0.0.1:%s\n' "$client_port"
}

# --- the hub ------------------------------------------------------------------------------------

needs_own_database() { # WHY
	[ "${HUB:-}" != etcd ] || skip "not with HUB=etcd: $*"
}

twins_etcd_start() {
	local url peer
	: "${ETCD_BIN:=$("$root/tests/kube/build-etcd.sh" | tail -n 1)}"
	mkdir -p "$work/etcd"
	[ -f "$work/etcd/url" ] || printf 'http://127.0.0.1:%s\n' "$(free_port)" >"$work/etcd/url"
	url=$(cat "$work/etcd/url") peer=http://127.0.0.1:$(free_port)
	"${bare[@]}" "$ETCD_BIN/etcd" --name m0 --data-dir "$work/etcd/data" --log-level warn --listen-client-urls "$url" \
		--advertise-client-urls "$url" --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" \
		--initial-cluster "m0=$peer" </dev/null >>"$work/etcd/log" 2>&1 &
	echo $! >"$work/etcd/kedge.pid" # so that it ends with the others
	until_true 60 "${bare[@]}" "$ETCD_BIN/etcdctl" --endpoints "$url" endpoint health ||
		die "the etcd of the twins does not get ready; see $work/etcd/log"
}

# DIR: where clients read and write its keys.
keys_endpoint() {
	if [ "${HUB:-}" = etcd ] && [ "$1" = "$work/hub" ]; then cat "$work/etcd/url"; else endpoint_of "$1"; fi
}

hub_host=127.0.0.1 # where sites find it
hub_start() { # FLAGS...
	if [ "${HUB:-}" = etcd ]; then
		[ -f "$work/etcd/kedge.pid" ] || twins_etcd_start
		set -- "$@" --sync-etcd "$(cat "$work/etcd/url")"
	fi
	[ -f "$work/hub/sync.port" ] || {
		mkdir -p "$work/hub"
		free_port >"$work/hub/sync.port"
	}
	kedge_start "$work/hub" --sync-listen "$hub_host:$(cat "$work/hub/sync.port")" "$@"
}

# Its machine is gone, with all that it had.
hub_lose() {
	kedge_stop "$work/hub"
	rm -rf "$work/hub/data"
	[ "${HUB:-}" != etcd ] || {
		kedge_stop "$work/etcd"
		rm -rf "$work/etcd/data"
	}
}

# --- sites and their wires ----------------------------------------------------------------------

# site_invite NAME [ADDRESS]: the wire, and a token for who comes over it, in $work/NAME.token; who has
# it tries ADDRESS first.
site_invite() {
	local name=$1 wire first=(${2:+--address "$2"})
	wire=$(free_port)
	python3 "$root/tests/sync/partition/proxy.py" "$wire" "$(cat "$work/hub/sync.port")" \
		"$work/$name.wire" </dev/null >"$work/$name.wire.log" 2>&1 &
	echo $! >"$work/$name.wire.pid"
	until_true 60 test -S "$work/$name.wire" || die "the wire of $name does not come up"
	"$kedge" site add "$name" --data-dir "$work/hub/data" "${first[@]}" --address "127.0.0.1:$wire" \
		--output json >"$work/$name.invitation" ||
		die "the hub does not invite $name"
	jq -r .token <"$work/$name.invitation" >"$work/$name.token"
}

# site_start NAME FLAGS...: joins at its first start.
site_start() {
	local name=$1 dir=$work/$1
	shift
	[ -d "$dir/data" ] || "$kedge" join "$(cat "$work/$name.token")" --data-dir "$dir/data" >"$work/$name.join" ||
		die "$name does not join"
	kedge_start "$dir" "$@"
}

# wire NAME COMMAND...: see proxy.py
wire() {
	local name=$1
	shift
	printf '%s\n' "$*" | python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
s.sendall(sys.stdin.buffer.read())
s.shutdown(socket.SHUT_WR)
print(s.makefile().read(), end="")' "$work/$name.wire"
}

status_of() { # DIR: of its server, as JSON
	"$kedge" status --data-dir "$1/data" --output json
}

# Both sides know all that the other knows, by their own word.
is_even() {
	local name=$1
	status_of "$work/$name" | jq -en 'input | all(.peers[]; .state == "even")' >/dev/null &&
		status_of "$work/hub" | jq -en --arg name "$name" \
			'input | any(.sites[]; .site == $name and .state == "even")' >/dev/null
}

# --- control planes -----------------------------------------------------------------------------

control_plane_start() {
	"$root/tests/kube/cluster.sh" start "$work/$1" "$(endpoint_of "$work/$1")" "${@:2}"
}

# The cloud's apiserver for the twin of NAME.
cloud_start() {
	local dir=$work/$1.cloud
	mkdir -p "$dir"
	KUBE_WATCHCACHE_CONSISTENCY_CHECKER=true \
		"$kedge" twin "$1" --serve --dir "$dir/pki" --address "127.0.0.1:$(free_port)" \
		--endpoints "$(keys_endpoint "$work/hub")" --kube-apiserver "$KUBE_BIN/kube-apiserver" \
		--service-cluster-ip-range 10.0.0.0/25 "${@:2}" </dev/null >"$dir/apiserver.log" 2>&1 &
	echo $! >"$dir/kedge.pid"
	disown
	until grep -qs 'the API server is ready' "$dir/apiserver.log"; do
		alive_file "$dir/kedge.pid" || die "kedge twin has ended: $(tail -n 5 "$dir/apiserver.log")"
		sleep 0.3
	done
}

at_site() { # NAME kubectl arguments
	"$KUBE_BIN/kubectl" --kubeconfig "$work/$1/pki/admin.conf" --cache-dir "$work/kubectl" \
		--request-timeout=20s "${@:2}"
}

at_cloud() { # the lock: kills.sh
	flock --shared "$work/cloud.lock" "$KUBE_BIN/kubectl" --kubeconfig "$work/$1.cloud/pki/admin.conf" --cache-dir "$work/kubectl" \
		--request-timeout=20s "${@:2}"
}

# The keys and values that travel, of both sides, in the site's names; each into a file, sorted.
dump_sides() {
	local name=$1 sides=$work/sides
	mkdir -p "$sides"
	"$ETCD_BIN/etcdctl" --endpoints "$(endpoint_of "$work/$name")" get --prefix /registry/ -w json |
		jq -r '.kvs[] | "\(.key | @base64d) \(.value)"' | travelling >"$sides/$name"
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$work/hub")" \
		get --prefix "/sites/$name/registry/" -w json |
		jq -r '.kvs[] | "\(.key | @base64d) \(.value)"' | sed "s#^/sites/$name##" | travelling >"$sides/$name.cloud"
}

# What never travels by the table of twin (`kedge rules show`), and node leases, which travel every 10 s.
travelling() {
	grep -vE '^/registry/(leases|leasecandidates|masterleases|peerserverleases|ranges|ipaddresses|servicecidrs|apiregistration.k8s.io|flowschemas|prioritylevelconfigurations|storageversions|storageversionmigrations|certificatesigningrequests|podcertificaterequests)/' |
		grep -vE '^/registry/(services/specs/default/kubernetes|services/endpoints/default/kubernetes|endpointslices/default/kubernetes) ' |
		grep -vE '^/registry/configmaps/[^ ]*/(kube-root-ca.crt|extension-apiserver-authentication|cluster-info|kube-apiserver-legacy-service-account-token-tracking) ' |
		grep -vE '^/registry/(kedge.dev/sites/|apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev )' |
		grep -vE '^/registry/(events|health|compact_rev_key)' | sort
}

sides_are_equal() {
	dump_sides "$1"
	cmp -s "$work/sides/$1" "$work/sides/$1.cloud"
}

# --- the end ------------------------------------------------------------------------------------

sites_stop() {
	local file
	for file in "$work"/*/apiserver.pid; do
		[ -f "$file" ] && "$root/tests/kube/cluster.sh" stop "$(dirname "$file")"
	done
	for file in "$work"/*/kedge.pid "$work"/*.wire.pid; do
		end_process "$file" TERM
	done
}
