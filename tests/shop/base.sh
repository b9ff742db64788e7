#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# base.sh : builds the root file system that all machines share into the cache, once, and prints its directory.
# It has the host's Debian release and the libraries that kedge needs, but not kedge.
# base.sh --minimal : a root file system without those libraries, and with rpm, for the static packages.
# shellcheck disable=SC2016 # ${Depends} is for dpkg-query
set -euo pipefail
# shellcheck source=tests/lib/lib.sh
. "$(dirname "$0")/../lib/lib.sh"

packages=systemd,systemd-sysv,dbus,procps,iproute2,iptables,nftables,ipset,conntrack,mount,kmod,sudo,curl,jq,openssl
packages+=,containerd,runc,containernetworking-plugins,busybox-static,catatonit,keepalived,tzdata
# The router runs this program. Installed on the host, the package would start a registry there.
packages+=,docker-registry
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
	chroot "$new" systemctl --quiet disable containerd docker-registry
	chroot "$new" systemctl --quiet mask "${masked[@]}"
	mv "$new" "$1/root"
}

suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
packages+=,$(libraries)
[ "${1:-}" != --minimal ] || packages=systemd,systemd-sysv,dbus,iproute2,mount,keepalived,containerd,docker-registry,rpm
cache=$(cache_root)/shop-$suite-$({ echo "$packages ${masked[*]}" && declare -f build; } | sha256sum | cut -c1-12)
[ -d "$cache/root" ] || (build "$cache" >&2)
echo "$cache/root"
