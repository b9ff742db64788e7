#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# unedited.sh : a real kube-apiserver and the package as nobody edited it. The last package that let in every user of
# the machine is upgraded below its apiserver, which must go on; then a new installation lets the apiserver in by each
# way that the manual names, and no other user.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
need_engine
folders=$(tests/kube/build.sh) || skip "Kubernetes is not built and cannot be (see tests/kube/build.sh)"
kube=$(sed -n 's/^KUBE_BIN=//p' <<<"$folders")
arch=$(dpkg --print-architecture)

# Release 0.2.0: its configuration was one of those that dpkg replaces, and let in every user of the machine.
old=$(tests/upgrade/build.sh --package 0.2.0) || exit
deploy/deb.sh "$VERSION" >/dev/null || die "the package was not built"

work=$(mktemp -d)
node=kedge-test-unedited-$$
trap 'docker rm -f "$node" >/dev/null 2>&1; rm -rf "$work"' EXIT
deb_as "build/deb/kedge_${VERSION}_$arch.deb" "$VERSION+newer" "$work/new.deb"
cp "$old" "$work/old.deb"
need_node_image "$work/new.deb"
# The cluster's files name each other by their paths, so they are at the same place here and there.
node_start "$node" -v "$work:$work" -v "$PWD/tests:$PWD/tests:ro" -v "$kube:$kube:ro" ||
	skip "systemd does not start in a container here: $(docker logs "$node" 2>&1 | tail -n 3)"
tests/kube/pki.sh "$work/cluster/pki" 1

at_node() { docker exec -i "$node" "$@"; }
cluster() { docker exec -e "KUBE_BIN=$kube" -e "KWOK_BIN=$kube" "$node" "$PWD/tests/kube/cluster.sh" "$1" "$work/cluster" "${@:2}"; }
kubectl() { at_node "$kube/kubectl" --kubeconfig "$work/cluster/pki/admin.conf" --request-timeout=20s "$@"; }
install() { at_node env DEBIAN_FRONTEND=noninteractive dpkg -i "$work/$1.deb" </dev/null >"$work/dpkg.log" 2>&1; }
writes() { kubectl create configmap "$1" --from-literal=a=b >/dev/null; }
has() { [ "$(kubectl get configmap "$1" -o 'jsonpath={.data.a}')" = b ]; }
apiserver() { cat "$work/cluster/apiserver.pid"; }
settings() { at_node md5sum /etc/kedge/kedge.yaml; }

# --- an upgrade below it --------------------------------------------------------------------------------
ok "the package that was open installs" install old
ok "an apiserver starts on it" cluster apiserver http://127.0.0.1:2379
ok "and writes" writes before
before=$(settings) process=$(apiserver)
ok "an upgrade goes through, and asks nobody" install new
ok "it says who gets in" grep -q 'every user of this machine can read' "$work/dpkg.log"
ok "the configuration is what it was" [ "$(settings)" = "$before" ]
ok "the apiserver writes on" until_true 60 writes after
ok "with what it had" has before
ok "it is the same process" at_node kill -0 "$process"
at_node sh -c 'systemctl stop kedge.socket kedge.service && systemctl start kedge'
ok "and goes on when the units start anew" until_true 60 writes again
cluster stop
at_node dpkg -P kedge >"$work/dpkg.log" 2>&1

# --- a new installation ---------------------------------------------------------------------------------
ok "the package installs anew" install new
ok "with another configuration" prints_other "$before" settings
ok "an apiserver of root's gets in by the unix socket" cluster apiserver unix:///run/kedge/kedge.sock
ok "and writes" writes socket
cluster stop
tls=/var/lib/kedge/tls
with_certificate() { # FOLDER
	cluster apiserver https://127.0.0.1:2379 --etcd-cafile="$1/ca.crt" --etcd-certfile="$1/client.crt" --etcd-keyfile="$1/client.key"
}
ok "and with the certificate that kedge made" with_certificate $tls
ok "where it finds what it wrote" has socket
cluster stop

# k0s starts its apiserver as this user, in root's group and in no other.
at_node sh -ec '
	useradd --system kube-apiserver
	install -d -o kube-apiserver -m 0700 /etc/k0s/kedge
	install -o kube-apiserver -m 0400 /var/lib/kedge/tls/ca.crt /var/lib/kedge/tls/client.* /etc/k0s/kedge'
of_k0s() { # FOLDER
	at_node setpriv --reuid=kube-apiserver --regid=0 --clear-groups curl -s -m 5 --cacert "$1/ca.crt" --cert "$1/client.crt" \
		--key "$1/client.key" https://127.0.0.1:2379/health | grep '"health":"true"' >/dev/null
}
ok "the user of k0s gets in with the copies that he is given" of_k0s /etc/k0s/kedge
ok "and not without" eval '! of_k0s $tls'
count_end
