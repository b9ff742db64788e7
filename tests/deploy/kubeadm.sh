#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# kubeadm.sh : the real kubeadm and kedge: its certificates and the static pod that it writes for its own etcd,
# started as they are in kedge's image; and its preflight, with kedge as external etcd, which must also notice
# an etcd that is too old.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
need_engine
[ "$(id -u)" = 0 ] || skip "kubeadm wants root"
folders=$(MORE_PROGRAMS=kubeadm tests/kube/build.sh) || skip "kubeadm $KUBE_VERSION is not built and cannot be (see tests/kube/build.sh)"
kubeadm=$(sed -n 's/^KUBE_BIN=//p' <<<"$folders")/kubeadm
arch=$(dpkg --print-architecture)
deploy/dist.sh "$VERSION" "$arch" >/dev/null || die "make dist fails"
docker load -q -i "build/dist/$VERSION/$arch/kedge-image.tar" >/dev/null

container=kedge-test-kubeadm-$$
subnet=198.51.100.0/24 address=198.51.100.9 # of a range for documentation
root=$(mktemp -d)
cleanup() {
	docker rm -f "$container" >/dev/null 2>&1
	docker network rm "$container" >/dev/null 2>&1
	[ -z "${old:-}" ] || kill "$old" 2>/dev/null
	rm -rf "$root"
}
trap cleanup EXIT
mkdir -p "$root/etc" "$root/tmp" "$root/var/lib/etcd"
cp /etc/hosts /etc/passwd "$root/etc/"

cat >"$root/stacked.yaml" <<TEXT
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: $address}
nodeRegistration: {name: node, criSocket: "unix:///no-runtime.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $KUBE_VERSION
TEXT
for phase in "certs etcd-ca" "certs etcd-server" "certs etcd-peer" "certs apiserver-etcd-client" "etcd local"; do
	# shellcheck disable=SC2086
	"$kubeadm" init phase $phase --rootfs "$root" --config /stacked.yaml >"$root/out" 2>&1 || die "kubeadm init phase $phase: $(tail -n 1 "$root/out")"
done
manifest=$root/etc/kubernetes/manifests/etcd.yaml
mapfile -t command < <(sed -n '/^  - command:/,/^    image:/{s/^    - //p}' "$manifest")
ok "kubeadm's manifest runs etcd: ${#command[@]} words" [ "${command[0]:-}" = etcd ]

omits "^${subnet%.*}." ip route || skip "this machine has a network $subnet of its own"
docker network create --subnet "$subnet" "$container" >/dev/null || skip "the engine makes no network $subnet"
docker run -d --name "$container" --network "$container" --ip "$address" -v "$root/var/lib/etcd:/var/lib/etcd" \
	-v "$root/etc/kubernetes/pki/etcd:/etc/kubernetes/pki/etcd:ro" "kedge:$VERSION" "${command[@]}" >/dev/null
pki=$root/etc/kubernetes/pki
as_apiserver() { curl -s -m 5 --cacert "$pki/etcd/ca.crt" --cert "$pki/apiserver-etcd-client.crt" --key "$pki/apiserver-etcd-client.key" "$@"; }
for _ in $(seq 100); do
	[ "$(as_apiserver "https://$address:2379/livez")" = ok ] && break
	sleep 0.1
done
ok "with the apiserver's certificate it answers" [ "$(as_apiserver "https://$address:2379/health")" = '{"health":"true","reason":""}' ]
ok "without, it does not" eval '! curl -s -m 5 --cacert "$pki/etcd/ca.crt" "https://$address:2379/health"'
# The probes of the manifest go to 127.0.0.1 of the pod: its network has room for one who asks there.
probe() { # PATH
	nsenter -t "$(docker inspect -f '{{.State.Pid}}' "$container")" -n curl -s -m 5 -o /dev/null -w '%{http_code}' "http://127.0.0.1:2381/$1"
}
ok "the liveness probe is answered" [ "$(probe livez)" = 200 ]
ok "the readiness probe is answered" [ "$(probe readyz)" = 200 ]
ok "it runs still" [ "$(docker inspect -f '{{.State.Running}}' "$container")" = true ]

# --- preflight with external etcd -----------------------------------------------------------------------
# By default, the preflight would find this machine's container runtime and make it pull the control plane's images.
preflight() { # ENDPOINT [FILES]; prints what it says about etcd; all else is about this machine
	cat >"$root/external.yaml" <<-TEXT
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		nodeRegistration: {criSocket: "unix://$root/no-runtime.sock", imagePullPolicy: Never}
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: $KUBE_VERSION
		etcd:
		  external:
		    endpoints: ["$1"]
		$2
	TEXT
	timeout 120 "$kubeadm" init phase preflight --config "$root/external.yaml" --ignore-preflight-errors=all >"$root/out" 2>&1
	grep -q 'Running pre-flight checks' "$root/out" || echo "no preflight: $(tail -n 1 "$root/out")"
	grep ExternalEtcd "$root/out"
}
files="    caFile: $pki/etcd/ca.crt
    certFile: $pki/apiserver-etcd-client.crt
    keyFile: $pki/apiserver-etcd-client.key"
said=$(preflight "https://$address:2379" "$files")
ok "kubeadm's preflight accepts kedge as external etcd: $said" [ -z "$said" ]
port=$(free_port)
mkdir "$root/old"
printf '{"etcdserver":"3.4.0","etcdcluster":"3.4.0"}' >"$root/old/version"
python3 -m http.server --bind 127.0.0.1 --directory "$root/old" "$port" >/dev/null 2>&1 &
old=$!
for _ in $(seq 50); do curl -s "http://127.0.0.1:$port/version" >/dev/null && break; sleep 0.1; done
ok "and would have noticed an old etcd" grep -q 'Current version: 3.4.0' <(preflight "http://127.0.0.1:$port" "")

ok "it stops with status 0" eval 'docker stop -t 20 "$container" >/dev/null && [ "$(docker inspect -f "{{.State.ExitCode}}" "$container")" = 0 ]'
count_end
