#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# build.sh [--package | --optimized] [VERSION] : builds a release from the Git history into the cache, once, and prints
# the path of its program, or of its Debian package. The default is the last release. By default the program is not
# optimized, which shortens the build. Exit status 77 means that the release cannot be built here.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
. tests/lib/lib.sh

# Add each new release here. The generator of the frozen data (frozen/) needs all of them.
declare -A commits=(
	[0.2.0]=7f456f35b4aab3ce5339807c0eb74c748d09d70b
	[0.3.0]=f869080f526408c3471ce4f07819825f64133fff
	[0.4.0]=59c0cc44c0d2d72aa58611397385eb9fbd8bae12
	[0.5.0]=5404dbf4544ef9dce34de5dab2ac0c7d4a1a7c0a
	[0.6.0]=5de5b2d49e4eccf2289d00e0630d8c0d8e0d273f
	[0.7.0]=0d25546bec35d0f00a23d829e5b590ddb5566607
)

build_program() {
	make -s -j"${JOBS:-$(nproc)}" WERROR=0 CFLAGS='-std=c17 -O0 -g0 -U_FORTIFY_SOURCE' all && cp build/kedge "$1"
}

build_optimized() {
	make -s -j"${JOBS:-$(nproc)}" WERROR=0 all && cp build/kedge "$1"
}

build_package() {
	deploy/deb.sh "$version" && cp "build/deb/kedge_${version}_$(dpkg --print-architecture).deb" "$1"
}

build=build_program name=kedge
if [ "${1:-}" = --package ]; then
	build=build_package name=kedge.deb
	shift
elif [ "${1:-}" = --optimized ]; then
	build=build_optimized name=kedge-optimized
	unset CFLAGS
	shift
fi
version=${1:-$(printf '%s\n' "${!commits[@]}" | sort -V | tail -n 1)}
commit=${commits[$version]:-}
[ -n "$commit" ] || die "$version is not a release. The releases are: ${!commits[*]}"
[[ $version != 0.[23].0 ]] || grep -qx VERSION_CODENAME=bookworm /etc/os-release ||
	skip "release $version builds and runs on Debian 12 only"

result=$(cache_root)/releases/$commit/$name
[ -s "$result" ] || lock_cache "${result%/*}"
if [ ! -s "$result" ]; then
	git cat-file -e "$commit" 2>/dev/null || skip "the Git history does not contain release $version"
	say "building release $version, once"
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	git clone -q --shared --no-checkout . "$work/tree" && git -C "$work/tree" checkout -q "$commit" ||
		die "cannot check out release $version"
	unset MAKEFLAGS SAN DEBUG FUZZ COVERAGE # a calling make exports them
	(cd "$work/tree" && "$build" "$result.new") >"$work/log" 2>&1 ||
		die "cannot build release $version: $(tail -n 10 "$work/log")"
	mv "$result.new" "$result" || exit 1
fi
printf '%s\n' "$result"
