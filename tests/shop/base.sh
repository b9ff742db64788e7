#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# base.sh : builds the root file system that all machines share into the cache, once, and prints its directory.
# It has the host's Debian release, the libraries that kedge needs, and two container images, but not kedge.
# shellcheck disable=SC2016 # ${Depends} is for dpkg-query
set -euo pipefail
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh"

packages=systemd,systemd-sysv,dbus,procps,iproute2,iptables,nftables,ipset,conntrack,mount,kmod,sudo,curl,jq,openssl
packages+=,containerd,runc,containernetworking-plugins,busybox-static,catatonit,keepalived
# These units would act on the host's kernel or devices, or need the Internet.
masked=(systemd-binfmt systemd-logind systemd-remount-fs systemd-sysctl systemd-modules-load systemd-pstore
	systemd-random-seed getty.target console-getty apt-daily.timer apt-daily-upgrade.timer e2scrub_reap
	e2scrub_all.timer fstrim.timer proc-sys-fs-binfmt_misc.automount sys-kernel-config.mount
	sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount dev-hugepages.mount)

# The packages of the shared libraries that kedge is built with.
libraries() {
	"$(dirname "$0")/../../deploy/deps.sh" libraries | tr , ' ' | xargs dpkg-query --show --showformat '${Depends},' |
		tr , '\n' | awk '$1 ~ /^lib/ && $1 !~ /-dev$|grpc/ && $2 == "(=" { print $1 }' | sort -u | paste -sd,
}

# image NAME CONFIG DIRECTORY : prints a container image in the format of "docker save".
image() {
	local parts=$3.parts
	mkdir -p "$parts"
	tar -C "$3" --owner=0 --group=0 -cf "$parts/layer.tar" .
	jq -n --argjson config "$2" --arg layer "sha256:$(sha256sum <"$parts/layer.tar" | cut -d' ' -f1)" \
		--arg arch "$(dpkg --print-architecture)" '{architecture: $arch, os: "linux",
		config: ({Env: ["PATH=/bin"]} + $config), rootfs: {type: "layers", diff_ids: [$layer]}}' >"$parts/config.json"
	jq -n --arg name "$1" '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >"$parts/manifest.json"
	tar -C "$parts" -c manifest.json config.json layer.tar
	rm -r "$parts"
}

add_images() {
	local box=$1/opt/box serve='hostname >/tmp/index.html && exec httpd -f -p 80 -h /tmp'
	install -d "$1/opt/images" "$box"
	install -D "$1/usr/bin/catatonit" "$box/bin/catatonit"
	image kedge.invalid/pause:1 '{"Entrypoint": ["/bin/catatonit", "-P"]}' "$box" >"$1/opt/images/pause.tar"
	install "$1/bin/busybox" "$box/bin/busybox"
	install -d -m 1777 "$box/tmp"
	chroot "$box" /bin/busybox --install -s /bin
	image kedge.invalid/box:1 '{"Cmd": ["catatonit", "--", "sh", "-c", "'"$serve"'"]}' "$box" >"$1/opt/images/box.tar"
	rm -r "$box"
}

build() {
	local new=$1/new
	lock_cache "$1"
	[ ! -d "$1/root" ] || return 0
	say "building the machines' root file system (a few minutes)"
	rm -rf --one-file-system "$new"
	unshare --mount mmdebstrap --quiet --dpkgopt=force-unsafe-io --variant=minbase --components=main \
		--include="$packages" "$suite" "$new" || skip "Debian's archive cannot be reached"
	rm "$new/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
	: >"$new/etc/machine-id"
	rm -f "$new/var/lib/dbus/machine-id"
	chroot "$new" systemctl --quiet set-default multi-user.target
	chroot "$new" systemctl --quiet disable containerd
	chroot "$new" systemctl --quiet mask "${masked[@]}"
	add_images "$new"
	mv "$new" "$1/root"
}

suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
packages+=,$(libraries)
cache=$(cache_root)/shop-$suite-$({ echo "$packages ${masked[*]}" && declare -f image add_images build; } | sha256sum | cut -c1-12)
[ -d "$cache/root" ] || (build "$cache" >&2)
echo "$cache/root"
