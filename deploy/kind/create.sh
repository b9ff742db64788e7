#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# create.sh KEDGE NAME site|hub [KIND-FLAG...] : creates a kind cluster whose datastore is KEDGE, a static program.
# `make kind` runs this script. The files that the node mounts are copied to kind-NAME, next to KEDGE.
set -euo pipefail
fail() { echo "cannot create the cluster: $*" >&2 && exit 1; }

[[ ${3:-} == site || ${3:-} == hub ]] || fail "the role must be site or hub"
name=$2 role=$3
[[ $name =~ ^[a-z0-9][a-z0-9.-]*$ ]] || fail "its name may have only lowercase letters, digits, dots and hyphens"
command -v kind >/dev/null || fail "kind is not installed; see https://kind.sigs.k8s.io"
existing=$(docker ps --all --quiet --filter "name=^$name-control-plane\$") || fail "Docker is not available"
[ -z "$existing" ] || fail "$name exists already. To delete it, run: kind delete cluster --name $name"

sources=$(cd "$(dirname "$0")/.." && pwd)
files=$(dirname "$1")/kind-$name
mkdir -p "$files/common"
install -D "$1" "$files/amd64/kedge"
cp -r "$sources"/{kedge.yaml,kind,systemd} "$files/common/"
[ "$role" = site ] || echo 'sync-listen: ":2390"' >>"$files/common/kedge.yaml"
(cd "$files" && kind create cluster --name "$name" --config common/kind/cluster.yaml "${@:4}")

# `kedge twin` needs kube-apiserver, which a node has only inside a container image.
# shellcheck disable=SC2016 # the node's shell expands the command
[ "$role" = site ] ||
	docker exec "$name-control-plane" sh -c 'cp "/proc/$(pidof -s kube-apiserver)/exe" /usr/local/bin/kube-apiserver'
echo "The cluster $name stores its objects in kedge. Try: docker exec $name-control-plane kedge status"
