# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# cross.sh : how to build for an architecture of Debian; sourced.  Another one than this machine's takes
# Debian's cross compiler and a root of its libraries, fetched once from the archive by mmdebstrap.
# Sets built (where objects are), sysroot (empty: this machine's) and, by make_for, builds a target.

built=build/release sysroot= prefix=
case $arch in
"$(dpkg --print-architecture)") ;;
arm64) prefix=aarch64-linux-gnu- ;;
amd64) prefix=x86_64-linux-gnu- ;;
*)
	echo "dist.sh: cannot build for ARCH=$arch: unsupported architecture. Use amd64 or arm64" >&2
	exit 2
	;;
esac

tool() { echo "$prefix$1"; } # strip, gcc, ar

fetch_sysroot() {
	sysroot=${KEDGE_SYSROOT:-$(pwd)/build/sysroot-$arch}
	local libraries suite
	# The cross compiler and the libraries must come from the same Debian release.
	suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
	libraries=libc6-dev,$(deploy/deps.sh libraries)
	[ "$(cat "$sysroot/kedge-libraries" 2>/dev/null)" = "$suite $libraries" ] && return
	rm -rf "$sysroot"
	mmdebstrap --quiet --arch="$arch" --variant=extract --components=main --include="$libraries" \
		--extract-hook='deploy/archives-of.sh "$1"' "$suite" "$sysroot"
	echo "$suite $libraries" >"$sysroot/kedge-libraries"
}

# make_for ARCH TARGET : the target under $built.
make_for() {
	local flags=()
	if [ -n "$prefix" ]; then
		built=build/$1
		deploy/deps.sh "$1"
		fetch_sysroot
		triplet=${prefix%-}
		export PKG_CONFIG_SYSROOT_DIR=$sysroot
		export PKG_CONFIG_LIBDIR=$sysroot/usr/lib/$triplet/pkgconfig:$sysroot/usr/share/pkgconfig
		flags=(VARIANT="$1" AR="$(tool ar)" SYSROOT="$sysroot" CC="${COMPILER_CACHE:-} $(tool gcc) --sysroot=$sysroot")
	fi
	make --no-print-directory -j"${JOBS:-$(nproc)}" "${flags[@]}" "$built/$2"
}
