#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# image.sh : the container image: one program in it, by both names; it serves those who have a certificate, as a user
# of its own, keeps its data in the volume, and runs with a read-only root and as the manifest of kubeadm starts it.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
need_engine
arch=$(dpkg --print-architecture)
deploy/dist.sh "$VERSION" "$arch" >/dev/null || die "make dist fails"
image=kedge:$VERSION
container=kedge-test-image-$$
trap 'docker rm -f "$container" >/dev/null 2>&1' EXIT

ok "the engine takes the archive" docker load -q -i "build/dist/$VERSION/$arch/kedge-image.tar"
ok "it has no user and no entry point" \
	[ "$(docker image inspect -f '{{.Config.User}}{{.Config.Entrypoint}}' "$image")" = "[]" ]
ok "kedge is there" docker run --rm "$image" kedge version
docker run --rm "$image" etcd --version >"/tmp/$container.out"
ok "and answers to the name etcd" grep -q '^etcd Version: 3\.' "/tmp/$container.out"
rm -f "/tmp/$container.out"

# begin [RUN-OPTION... --] [COMMAND...] : an address of the engine's network; nothing is published.
begin() {
	local options=()
	if [[ " $* " == *" -- "* ]]; then
		while [ "$1" != -- ]; do options+=("$1") && shift; done
		shift
	fi
	docker run -d --name "$container" -v "$container:/var/lib/kedge" --read-only --tmpfs /tmp "${options[@]}" "$image" "$@" >/dev/null
	address=$(docker inspect -f '{{.NetworkSettings.IPAddress}}' "$container")
	for _ in $(seq 100); do
		[ "$(curl -s -m 2 "http://$address:2381/livez")" = ok ] && return
		sleep 0.1
	done
	docker logs "$container" 2>&1 | tail -n 3
	return 1
}
end() {
	docker stop -t 20 "$container" >/dev/null
	code=$(docker inspect -f '{{.State.ExitCode}}' "$container")
	docker rm "$container" >/dev/null
	[ "$code" = 0 ]
}
tls=$(mktemp -d)
trap 'docker rm -f "$container" >/dev/null 2>&1; docker volume rm "$container" >/dev/null 2>&1; rm -rf "$tls"' EXIT
ask() {
	curl -s -m 5 --cacert "$tls/ca.crt" --cert "$tls/client.crt" --key "$tls/client.key" --connect-to "localhost:2379:$address:2379" "$@"
}
put() {
	for _ in 1 2 3 4 5; do
		printf '\0\0\0\0\6\x0a\1a\x12\1b' | ask --http2 -H 'content-type: application/grpc' -H 'te: trailers' \
			--data-binary @- -o /dev/null -D - https://localhost:2379/etcdserverpb.KV/Put | grep 'grpc-status: 0' >/dev/null && return
	done
	return 1
}
keys() { curl -s -m 5 "http://$address:2381/metrics" | awk '/^etcd_debugging_mvcc_keys_total/ { print $2 + 0 }'; }
user() { awk '/^Uid:/ { print $2 }' "/proc/$(docker inspect -f '{{.State.Pid}}' "$container")/status"; }

ok "it serves as it comes, on a read-only root" begin
ok "as a user of its own" [ "$(user)" = 65532 ]
ok "who has no capability" grep -q '^CapEff:\s*0*$' "/proc/$(docker inspect -f '{{.State.Pid}}' "$container")/status"
ok "it gives the files of a client" docker cp "$container:/var/lib/kedge/tls/." "$tls" >/dev/null
ok "with them it takes a write" put
ok "without, nobody gets in" eval '! curl -sk -m 5 "https://$address:2379/livez"'
ok "and not in the clear" eval 'fails curl -sf -m 5 "http://$address:2379/livez" && put'
ok "it stops with status 0" end
ok "it needs no capability to begin with" begin --user 65532 --cap-drop ALL --
ok "and has what was written before" [ "$(keys)" = 1 ]
ok "and stops" end
docker volume rm "$container" >/dev/null
ok "as a static pod says etcd, it serves, as root" begin etcd --name node --data-dir=/var/lib/kedge/data --feature-gates=InitialCorruptCheck=true \
	--listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://127.0.0.1:2379 --listen-peer-urls=http://127.0.0.1:2380 \
	--initial-advertise-peer-urls=http://127.0.0.1:2380 --initial-cluster=node=http://127.0.0.1:2380 --snapshot-count=10000 \
	--listen-metrics-urls=http://0.0.0.0:2381 --watch-progress-notify-interval=5s
ok "... in a folder of root's" [ "$(user)" = 0 ]
ok "and stops with status 0" end
ok "the image by itself goes on there as root, too" begin
ok "... for another could not read it" [ "$(user)" = 0 ]
ok "and stops again" end
count_end
