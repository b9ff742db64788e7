#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# image.sh : the image of a kind node, from Debian packages and programs built from their Go modules; prints its name.
# No registry is asked.  It is kept, so the next run has it at once; `docker rmi` removes it.
#
# node/ has what is ours in it, laid out as in the node.  Inside are the container images of a control plane, made of
# one program each, and box, a busybox for workloads.  There is no CoreDNS: it would take longer to build than all else.
set -euo pipefail
cd "$(dirname "$0")/../../.."
. tests/deploy/lib.sh
version=$KUBE_VERSION
NODE_BASE=systemd,systemd-sysv,dbus,procps,iproute2,iptables,nftables,conntrack,mount,kmod,ethtool,socat
NODE_BASE=$NODE_BASE,containerd,runc,containernetworking-plugins,busybox-static,catatonit
FOREIGN=kedge-kind.invalid # where images are on their way into the node, so that none of this engine's is replaced

need_engine
folders=$(MORE_PROGRAMS="kubeadm kubelet kube-proxy" tests/kube/build.sh) || exit $?
kube=$(sed -n 's/^KUBE_BIN=//p' <<<"$folders")
lock_cache "$(cache_root)/kind-node"
debian_image kedge-kind-base "$NODE_BASE"
key=$({
	echo "$IMAGE"
	find tests/kube/kind/node tests/kube/kind/image.sh -type f -print0 | sort -z | xargs -0 md5sum
} | md5sum)
image=kedge-kind-node:$version-${key:0:12}
if docker image inspect "$image" >/dev/null 2>&1; then
	echo "$image"
	exit
fi

say "making $image"
container=$(docker run -d --network none --security-opt seccomp=unconfined --stop-signal SIGRTMIN+3 \
	--entrypoint sleep "$IMAGE" infinity)
made=()
cleanup() {
	docker rm -f -v "$container" >/dev/null
	[ ${#made[@]} -eq 0 ] || docker rmi "${made[@]}" >/dev/null
}
trap cleanup EXIT
inside() { docker exec -i "$container" "$@"; }

# --- the node -------------------------------------------------------------------------------------------
tar -C tests/kube/kind/node --owner=0 --group=0 --mode=go=rX -c . | inside tar -C / -x
tar -C "$kube" --owner=0 --group=0 -c kubeadm kubelet kubectl | inside tar -C /usr/bin -x
inside sh -eu >/dev/null 2>&1 <<TEXT
mkdir -p /kind /etc/kubernetes/manifests
echo $version >/kind/version
systemctl set-default multi-user.target
systemctl enable containerd kubelet pod-network
systemctl mask systemd-binfmt systemd-logind systemd-remount-fs getty.target apt-daily.timer apt-daily-upgrade.timer e2scrub_reap
TEXT

# --- the images in it -----------------------------------------------------------------------------------
# image_from_tar NAME CHANGE... : a container image of the files on standard input.
image_from_tar() {
	local name=$FOREIGN/$1 changes=()
	shift
	for change in "$@"; do changes+=(--change "$change"); done
	docker import --change 'ENV PATH=/usr/local/bin:/usr/bin:/usr/sbin:/bin:/sbin' "${changes[@]}" - "$name" >/dev/null
	made+=("$name")
}
program() { # FOLDER NAME : as a tar
	tar -C "$1" --transform 's,^,usr/local/bin/,' --owner=0 --group=0 -c "$2"
}
wanted=$("$kube/kubeadm" config images list --kubernetes-version "$version")
wanted() { grep "/$1:" <<<"$wanted"; }
for name in kube-apiserver kube-controller-manager kube-scheduler; do
	image_from_tar "$(wanted $name)" < <(program "$kube" $name)
done
# kube-proxy calls nft, which brings its libraries.
proxy=$(mktemp -d)
# shellcheck disable=SC2016
inside sh -c 'tar -h -c $(ldd /usr/sbin/nft | grep -o "/[^ ]*") /usr/sbin/nft 2>/dev/null' | tar -C "$proxy" -x
install -D "$kube/kube-proxy" "$proxy/usr/local/bin/kube-proxy"
image_from_tar "$(wanted kube-proxy)" < <(tar -C "$proxy" --owner=0 --group=0 -c .)
rm -rf "$proxy"
# What holds a pod's namespaces, under the name that containerd knows.
pause=$(inside containerd config default | sed -n 's/^ *sandbox_image = "\(.*\)"/\1/p')
image_from_tar "$pause" 'ENTRYPOINT ["/usr/bin/catatonit", "-P"]' 'USER 65535:65535' \
	< <(inside tar -C / -c usr/bin/catatonit)
image_from_tar kedge/box:1 'CMD ["sh"]' < <(inside sh -eu -c 'mkdir -p /tmp/box/bin /tmp/box/tmp
	cp /bin/busybox /tmp/box/bin/ && chroot /tmp/box /bin/busybox --install -s /bin && tar -C /tmp/box -c . && rm -r /tmp/box')

docker exec -d "$container" sh -c 'exec containerd >/tmp/containerd.log 2>&1'
for _ in $(seq 100); do
	inside ctr version >/dev/null 2>&1 && break
	sleep 0.1
done
docker save "${made[@]}" | inside ctr -n k8s.io images import --all-platforms --no-unpack - >/dev/null
for name in "${made[@]}"; do
	known=${name#"$FOREIGN"/}
	[[ $known == *.*/* ]] || known=docker.io/$known
	inside ctr -n k8s.io images tag "$name" "$known" >/dev/null
	inside ctr -n k8s.io images rm "$name" >/dev/null
done
inside sh -c 'pkill -x containerd; while pgrep -x containerd; do sleep 0.1; done; rm -rf /run/containerd /tmp/*' >/dev/null
docker commit --change 'ENTRYPOINT ["/usr/local/bin/entrypoint", "/sbin/init"]' --change 'CMD []' \
	"$container" "$image" >/dev/null
echo "$image"
