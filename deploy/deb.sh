#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# deb.sh VERSION : builds the Debian package from the committed files, in build/deb.
# deb.sh VERSION ARCH : packages the static program that dist.sh has built, in build/deb/static.
# DEB_VERSION names another version, for tests of upgrades.
# PREBUILT=DIRECTORY packages the program of that build directory instead of compiling one, for development.
set -eu
cd "$(dirname "$0")/.."
deploy/deps.sh deb
version=${DEB_VERSION:-$1}
arch=${2:-$(dpkg --print-architecture)}
out=build/deb${2:+/static}
tree=$out/kedge-$version
epoch=$(git log -1 --format=%ct)
rm -rf "$tree"
mkdir -p "$tree"
# dpkg gives every newer file the time of the commit, but would keep the times of older ones.
git ls-files -z | tar --null -T - -c | tar --touch -x -C "$tree"
cp -r deploy/debian "$tree/debian"
sed -i "s/@LIBRARIES@/$(deploy/deps.sh libraries | sed 's/,/, /g')/" "$tree/debian/control"
cp deploy/systemd/kedge.{service,socket,sysusers,tmpfiles} "$tree/debian/"
cat >"$tree/debian/changelog" <<TEXT
kedge ($version) unstable; urgency=medium

  * Built from commit $(git rev-parse --short=12 HEAD). See the history of the repository.

 -- kedge maintainers <maintainers@kedge.invalid>  $(date -uR -d "@$epoch")
TEXT
command -v ccache >/dev/null && CCACHE_DIR=${CCACHE_DIR:-$(ccache -k cache_dir)} && export CCACHE_DIR
KEDGE_BUILD=$(git describe --tags --always --dirty)
export KEDGE_BUILD SOURCE_DATE_EPOCH=$epoch
options=()
if [ $# = 2 ]; then
	options=(--no-pre-clean --no-check-builddeps --host-arch "$arch")
	install -D -t "$tree/build" "build/dist/$1/$arch"/{kedge,built-using}
	cp -r "build/dist/$1/common/pages" "$tree/build/"
	export KEDGE_STATIC=1 DEB_BUILD_OPTIONS=nostrip
elif [ -n "${PREBUILT:-}" ]; then
	options=(--no-pre-clean)
	install -D "$PREBUILT/kedge" "$tree/build/kedge"
	install -D "$PREBUILT/release/kedge.map" "$tree/build/release/kedge.map"
	export MAKE='make --old-file=all'
fi
log=$out/build.log
if ! (cd "$tree" && dpkg-buildpackage -b -us -uc "${options[@]}" -j"${JOBS:-$(nproc)}") >"$log" 2>&1; then
	tail -n 30 "$log" >&2
	echo "deb.sh: cannot build the package. The full log is in $log" >&2
	exit 1
fi
echo "built $out/kedge_${version}_$arch.deb"
