# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# lib.sh : counting and containers for the tests of this folder.  Sourced.

. tests/lib/lib.sh
passed=0 failed=0 skipped=0
VERSION=$(sed -n 's/^.define KEDGE_VERSION "\(.*\)"/\1/p' shim/base/version.h)
HOST_SUITE=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# The Debian release in the containers. A package needs the release that it was built on, or a newer one.
SUITE=${SUITE:-$HOST_SUITE}
NODE_PACKAGES=systemd,systemd-sysv,dbus,curl,procps,debconf-utils,man-db,bash-completion

ok() { # NAME CONDITION...
	local name=$1
	shift
	if "$@"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "FAILED: $name"
	fi
}

skipping() { # NAME WHY
	skipped=$((skipped + 1))
	echo "skipped: $1: $2"
}

count_end() {
	echo "$passed passed, $failed failed, $skipped skipped"
	[ "$failed" -eq 0 ]
	exit
}

need_engine() {
	docker info >/dev/null 2>&1 || skip "no container engine answers here (docker info)"
}

need_mmdebstrap() {
	command -v mmdebstrap >/dev/null || deploy/deps.sh shop >&2 || skip "mmdebstrap cannot be installed here"
}

# deb_as DEB VERSION NEW-DEB : the same package under another version.
deb_as() {
	local tree
	tree=$(mktemp -d)
	dpkg-deb -R "$1" "$tree/deb" && sed -i "s/^Version: .*/Version: $2/" "$tree/deb/DEBIAN/control" &&
		dpkg-deb --root-owner-group -b "$tree/deb" "$3" >/dev/null || die "$1 cannot be packed again"
	rm -rf "$tree"
}

# debian_image NAME PACKAGES : sets IMAGE to a Debian with systemd and these packages (a comma between them), made
# from the archive once for each set of them; the engine pulls nothing.
debian_image() {
	IMAGE=$1:$(md5sum <<<"$SUITE $2" | cut -c1-12)
	docker image inspect "$IMAGE" >/dev/null 2>&1 && return
	need_mmdebstrap
	[ "$(id -u)" = 0 ] || skip "only root makes the image of a Debian with systemd"
	say "making $IMAGE from Debian's archive"
	mmdebstrap --quiet --dpkgopt=force-unsafe-io --variant=minbase --components=main --include="$2" "$SUITE" - |
		docker import --change 'ENV container=docker' --change 'CMD ["/sbin/init"]' - "$IMAGE" >/dev/null &&
		[ "${PIPESTATUS[0]}" = 0 ] && return
	docker rmi "$IMAGE" >/dev/null 2>&1
	skip "Debian's archive gives no root to make $IMAGE from"
}

# need_node_image DEB : a Debian with systemd and what the package depends on.
need_node_image() {
	debian_image kedge-test-node \
		"$NODE_PACKAGES,$(dpkg-deb -f "$1" Depends | sed -E 's/ \([^)]*\)| *\|[^,]*//g; s/, /,/g')"
	NODE_IMAGE=$IMAGE
}

# node_start NAME [OPTION of docker run...] : systemd in a container, without privileges beyond what it needs to make namespaces.
node_start() {
	local hierarchy groups=(-v /sys/fs/cgroup:/sys/fs/cgroup:rw)
	# With cgroup v1, systemd makes the parent of the hierarchies read-only, so that must not be the host's.
	if [ ! -f /sys/fs/cgroup/cgroup.controllers ]; then
		groups=(--tmpfs /sys/fs/cgroup:mode=755)
		for hierarchy in /sys/fs/cgroup/*; do
			[ -L "$hierarchy" ] || [ ! -f "$hierarchy/cgroup.procs" ] || groups+=(-v "$hierarchy:$hierarchy:rw")
		done
	fi
	docker run -d --name "$1" --hostname node --cap-add SYS_ADMIN --cap-add SYS_PTRACE --cap-add SYS_NICE --cgroupns=host \
		"${groups[@]}" --tmpfs /run --tmpfs /run/lock --tmpfs /tmp:exec \
		--security-opt seccomp=unconfined --security-opt systempaths=unconfined \
		--network none "${@:2}" "$NODE_IMAGE" >/dev/null || return 1
	for _ in $(seq 60); do
		case $(docker exec "$1" systemctl is-system-running 2>/dev/null) in
		running | degraded) return 0 ;;
		esac
		sleep 0.5
	done
	return 1
}
