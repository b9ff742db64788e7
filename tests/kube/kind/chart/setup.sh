# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # run.sh sets the variables
#
# What a user of the chart already has: a cluster with images and storage, an etcd, an OIDC provider and a site.
# The cluster has no DNS, so all addresses are ports of its node.

CLUSTER=kedge-chart
NODE=$CLUSTER-control-plane

on_node() { docker exec -i "$NODE" "$@"; }
node_images() { on_node ctr -n k8s.io images "$@" >/dev/null; }
default_image() { sed -n "s/^  $1: //p" "$root/deploy/helm/kedge-hub/values.yaml"; }

load_image() { # NAME: of the tar archive on standard input
	local temporary=kedge-kind.invalid/chart:1
	docker import - $temporary >/dev/null && docker save $temporary | node_images import - &&
		docker rmi $temporary >/dev/null && node_images tag --force $temporary "$1"
}

# The node has no registry, so these images have the paths of the official ones. The provider's CA is a public root.
load_tool_images() {
	node_images tag --force docker.io/kedge/box:1 "$(default_image busybox)" &&
		tar -C "$KUBE_BIN" --transform 's,^,bin/,' -c kubectl | load_image "$(default_image kubectl)" &&
		tar -c --mode=755 --transform 's,^kube,usr/local/bin/kube,;s,^ca.crt,etc/ssl/certs/ca-certificates.crt,' \
			-C "$KUBE_BIN" kube-apiserver -C "$work/pki" ca.crt | load_image kedge-kind.invalid/with-roots:1
}

start_provider() {
	"$kedge" fleet init --dir "$work/pki" --address "$node_ip:5556" >/dev/null &&
		tar -c -C "$work" pki -C "${provider%/*}" provider -C "$ETCD_BIN" etcd | on_node tar -C /opt -x &&
		on_node systemd-run -q /opt/provider -issuer "$issuer" -listen :5556 -cert /opt/pki/server.crt \
			-key /opt/pki/server.key viewer=support deployer=developers approver=managers
}

prepare_cluster() {
	if [ ! -e "$KUBECONFIG" ]; then
		docker network inspect kind >/dev/null 2>&1 || touch "$work/owns-network"
		engine_prepare "$image" "$work/bin"
		{ cat "$bundle/common/kedge.yaml" && printf 'pod-access: all\npod-access-namespaces: default\n'; } >"$work/berlin.yaml"
		cluster $CLUSTER 10.96.0.0/16 site "$work/berlin.yaml" || die "kind cannot create the cluster"
	fi
	node_ip=$(docker inspect -f '{{.NetworkSettings.Networks.kind.IPAddress}}' $NODE) || die "the node is missing"
	issuer=https://$node_ip:5556
	export NO_PROXY=$node_ip,127.0.0.1
	[ -e "$work/pki" ] || { start_provider && load_tool_images; } || die "cannot prepare the node"
	node_images import - <"$bundle/$arch/kedge-image.tar" || die "cannot load the image of kedge"
	"$root/deploy/helm/package.sh" >"$work/chart.tgz" || die "cannot package the chart"
	kubectl config set-context --current --namespace kedge >/dev/null
}

stop_oslo() {
	local file
	for file in "$work"/oslo/api/*.pid "$work/oslo/pid"; do end_process "$file" KILL; done
}

remove_cluster() {
	stop_oslo
	docker rm -f -v $NODE >/dev/null 2>&1
	[ ! -e "$work/owns-network" ] || docker network rm kind >/dev/null
	engine_restore
	rm -rf "$work/$CLUSTER.conf" "$work/pki" "$work/owns-network" "$work/bin/docker"
}

start_oslo() { # with the token on standard input
	local url
	url=http://127.0.0.1:$(free_port)
	mkdir -p "$work/oslo" && "$kedge" join - --data-dir "$work/oslo/data" || return
	"${bare[@]}" "$kedge" serve --data-dir "$work/oslo/data" --listen-client-urls "$url" --advertise-client-urls "$url" \
		>"$work/oslo/log" 2>&1 &
	echo $! >"$work/oslo/pid"
	disown
	"$root/tests/kube/cluster.sh" start "$work/oslo/api" "$url"
}

# Like a new disk, a local volume belongs to root until the kubelet applies fsGroup.
new_volume() {
	kubectl delete persistentvolume hub --ignore-not-found &&
		on_node sh -c 'rm -rf /var/hub && mkdir /var/hub' && kubectl create -f - <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: hub}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: standard
  local: {path: /var/hub}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}
YAML
}

new_etcd() {
	on_node sh -c 'systemctl stop hub-etcd; rm -rf /var/etcd' &&
		on_node systemd-run -q --collect --unit hub-etcd /opt/etcd --data-dir /var/etcd --client-cert-auth \
			--listen-client-urls "https://$node_ip:12379" --advertise-client-urls "https://$node_ip:12379" \
			--trusted-ca-file /opt/pki/ca.crt --cert-file /opt/pki/server.crt --key-file /opt/pki/server.key \
			--enable-grpc-gateway=false &&
		kubectl create secret generic kedge-etcd --from-file="$work/pki/ca.crt" \
			--from-file=tls.crt="$work/pki/client.crt" --from-file=tls.key="$work/pki/client.key"
}

new_namespace() {
	stop_oslo
	rm -rf "$work/oslo"
	kubectl delete namespace kedge --ignore-not-found && kubectl create namespace kedge &&
		kubectl label namespace kedge pod-security.kubernetes.io/enforce=restricted && new_volume && new_etcd
}

write_values() {
	cat >"$work/common.yaml" <<YAML
image: {repository: kedge}
hub:
  advertise: ["$node_ip:30390"]
  service: {type: NodePort, nodePort: 30390}
fleet:
  host: $node_ip
  port: 30443
  service: {type: NodePort, nodePort: 30443}
  twins: 2
  extraArgs: [--quiet-period=2s]
twins:
- {site: berlin, port: 443, service: {type: NodePort, nodePort: 30444}}
oidc: {issuerURL: "$issuer", clientID: kedge}
YAML
	jq -Rs '{oidc: {ca: .}}' "$work/pki/ca.crt" >"$work/volume.yaml"
	cat >"$work/etcd.yaml" <<YAML
etcd: {endpoints: ["https://$node_ip:12379"], tlsSecret: kedge-etcd}
toolImages: {kubeApiserver: "kedge-kind.invalid/with-roots:1"}
YAML
}
