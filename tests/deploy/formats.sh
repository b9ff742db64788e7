#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# formats.sh [ARCH...] : installs the tarball, the Debian package and the RPM, each on a new machine without the
# libraries of kedge. Those for amd64 serve a real kube-apiserver. Those for arm64 run under QEMU's user mode
# emulation, on a machine whose other programs are for amd64.
# shellcheck disable=SC2016,SC2317 # single quotes are for other shells; verify calls the functions
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/machines.sh
[ "$native" = amd64 ] || finish "this test needs an amd64 host"
[ $# -gt 0 ] || set -- amd64 arm64

# The machines share the host's kernel, so the unit names the emulator instead of registering it with binfmt_misc.
emulate() {
	printf '%s\n' '[Service]' ExecStart= "ExecStart=${emulator[*]} $program serve --config-file=/etc/kedge/kedge.yaml" \
		MemoryDenyWriteExecute=no | append "$name" /etc/systemd/system/kedge.service.d/emulator.conf &&
		on "$name" dpkg --add-architecture arm64
}

install_file() {
	local directory=kedge-$VERSION-linux-$arch
	if [ "$format" = tar ]; then
		on "$name" tar -xf "$directory.tar.gz" && on "$name" "${emulator[@]}" "$directory/kedge" setup server
	else
		install_package "$name" "$format" "$arch" "$VERSION"
	fi
}

# systemd and rpm themselves need OpenSSL, SQLite and the compression libraries.
lacks_libraries() { omits 'lib(grpc|uv|protobuf|yaml|jansson|http_parser)' on "$name" ldconfig --print-cache; }
runs_in_empty_root() {
	on "$name" install -D -t /srv/empty "$program" "${emulator[@]}" &&
		shows "$cpu" on "$name" chroot /srv/empty "${emulator[@]/#*\///}" /kedge version
}
has_all_units() {
	on "$name" systemctl list-unit-files --no-legend 'kedge*' | cut -d ' ' -f 1 | sort |
		diff - <(basename -a deploy/systemd/kedge*.{service,socket,timer,path,target} | sort)
}

cluster() { on "$name" KUBE_BIN=/opt/bin/kube KWOK_BIN=unused tests/kube/cluster.sh "$1" cluster "${@:2}"; }
kubectl() { on "$name" /opt/bin/kube/kubectl --kubeconfig cluster/pki/admin.conf --request-timeout=60s "$@"; }
prepare_kubernetes() {
	KUBE_BIN=${KUBE_BIN:-$(set -o pipefail && tests/kube/build.sh | sed -n 's/^KUBE_BIN=//p')}
	built $? "Kubernetes cannot be built here"
	cp -L "$KUBE_BIN"/{kube-apiserver,kubectl} "$work/kube/"
	cp --parents tests/kube/cluster.sh tests/lib/*.sh "$files/"
	tests/kube/pki.sh "$files/cluster/pki" 1
	sed -i "s,$files,/root,g" "$files/cluster/pki/admin.conf"
}

serves_kubernetes() {
	verify "kube-apiserver becomes ready" cluster apiserver unix:///run/kedge/kedge.sock || return
	verify "it creates an object" kubectl --namespace kube-system create configmap test --from-literal a=b
	verify "it reads the object" prints b kubectl --namespace kube-system get configmap test --output 'jsonpath={.data.a}'
	cluster apiserver-stop KILL
}

try_file() { # ADDRESS
	local name=$format-$arch program=/usr/bin/kedge emulator=() cpu=x86_64
	say "== $name"
	[ "$format" != tar ] || program=/usr/local/bin/kedge
	[ "$arch" = amd64 ] || emulator=(/opt/qemu-aarch64-static) cpu=aarch64
	verify "the machine boots" bare_machine "$name" "$1" || return
	verify "it lacks the libraries" lacks_libraries
	[ "$arch" = amd64 ] || verify "it has an emulator" emulate
	verify "kedge installs" install_file || return
	verify "all units are installed" has_all_units
	verify "the program is for $cpu, and needs no other file" runs_in_empty_root
	flush "$name"
	verify "the server accepts a write" write_key "$name"
	[ "$arch" != amd64 ] || serves_kubernetes
	verify "the power fails" cut_power "$name"
	verify "the machine boots again" boot "$name"
	await "the server starts by itself" on "$name" systemctl is-active kedge
	verify "it has kept the write" has_key "$name"
	cut_power "$name"
}

prepare_machines "$@"
[[ $* != *amd64* ]] || prepare_kubernetes
install -D -t "$work/files/opt" "$(command -v qemu-aarch64-static)"
octet=20
for arch; do
	for format in tar deb rpm; do try_file "10.0.0.$((++octet))"; done
done
finish
