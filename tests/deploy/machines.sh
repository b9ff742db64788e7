# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The machines of tests/shop on a minimal Debian that has systemd, dpkg and rpm, but not the libraries of kedge.
# DIST=DIRECTORY tests the release files in that directory instead of building them.

umask 022
work=$(mktemp -d -t kedge-shop-XXXXXX)
. tests/shop/lib.sh
trap 'exit 130' INT TERM QUIT HUP
trap end_run EXIT
VERSION=$(sed -n 's/^.define KEDGE_VERSION "\(.*\)"/\1/p' shim/base/version.h)
native=$(dpkg --print-architecture)
files=$work/files/root # appears as /root on each machine

# shellcheck disable=SC2317 # start_network calls it
create_registry() { :; } # These machines run no containers.

prepare_machines() { # ARCH...
	local base
	[ "$(id -u)" = 0 ] || finish "this test needs root"
	losetup --find >/dev/null || finish "this host has no free loop device"
	deploy/deps.sh deploy || finish "Debian packages are missing"
	base=$(tests/shop/base.sh --minimal)
	built $? "the machines' root file system cannot be built here"
	[ -n "${DIST:-}" ] || verify "the release files are built" deploy/dist.sh "$VERSION" "$@" || finish
	ln -s "$base" "$work/base" && mkdir -p "$files" "$work/k3s" "$work/kube"
	cp "${DIST:-build/dist}"/kedge[-_]*.{tar.gz,deb,rpm} "$files/"
	verify "the network starts" start_network || finish
}

bare_machine() { create "$@" && boot "$1"; } # NAME ADDRESS

# install_package NAME deb|rpm ARCH VERSION [VARIABLE=VALUE...]
# On Debian, rpm does not know the installed packages, so it cannot check dependencies.
install_package() {
	local command=(dpkg --install "kedge_$4_$3.deb") machine=${3/amd64/x86_64}
	if [ "$2" = rpm ]; then
		command=(rpm --upgrade --nodeps --oldpackage --replacepkgs "kedge-$4-1.${machine/arm64/aarch64}.rpm")
		[ "$3" = "$native" ] || command+=(--ignorearch)
	fi
	on "$1" DEBIAN_FRONTEND=noninteractive "${@:5}" timeout 300 "${command[@]}"
}

# etcd NAME PATH JSON : a request to the Unix socket of the machine's server.
etcd() {
	curl --fail --silent --show-error --max-time 60 --noproxy '*' --data "$3" \
		--unix-socket "/proc/$(cat "$work/machines/$1/pid")/root/run/kedge/kedge.sock" "http://localhost/v3/$2"
}
write_key() { etcd "$1" kv/put '{"key": "YQ==", "value": "Yg=="}'; }
has_key() { etcd "$1" kv/range '{"key": "YQ=="}' | holds '.kvs[0].value == "Yg=="'; }
