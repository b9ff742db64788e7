#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# image-etcd.sh VERSION ARCH : build/dist/VERSION/ARCH/kedge-image-etcd.tar, for `make dist` before it: the image of
# kedge with what scripts that start an etcd expect beside it: bash, the small Unix tools of busybox, and etcdctl.
set -eu
cd "$(dirname "$0")/.."
version=$1 arch=$2
out=$(realpath "build/dist/$version/$arch")
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir -p "$work/deb" "$work/more/bin" "$work/more/usr/local/bin"
(cd "$work/deb" && apt-get -q -o APT::Sandbox::User=root download "bash-static:$arch" "busybox-static:$arch" >/dev/null)
for deb in "$work"/deb/*.deb; do
	dpkg-deb -x "$deb" "$work/files"
done
cp "$work/files/bin/bash-static" "$work/more/bin/bash"
cp "$work/files/bin/busybox" "$work/more/bin/busybox"
for name in awk basename cat chmod chown cp cut date dirname env false find grep head hostname id ls mkdir mv nslookup \
	printf ps rm sed sh sleep sort tail test touch tr true uname wc wget xargs; do
	ln -s busybox "$work/more/bin/$name"
done
PATH=$(tests/lib/go.sh):$PATH
(cd tests/kube/modules/etcd && CGO_ENABLED=0 GOWORK=off GOARCH=$arch GOFLAGS="-mod=readonly -trimpath -buildvcs=false" \
	go build -ldflags '-s -w' -o "$work/more/usr/local/bin/etcdctl" go.etcd.io/etcd/etcdctl/v3)
deploy/image.py "$out/kedge" "$arch" "$version" "$out/kedge-image-etcd.tar" "$work/more"
ls -l "$out/kedge-image-etcd.tar"
