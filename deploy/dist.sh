#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# dist.sh VERSION ARCH : build/dist/VERSION/ARCH gets a static stripped kedge, its bill of materials and a
# container image; build/dist/kedge-VERSION.tar bundles them for all architectures built so far, with units,
# pages and checksums.  Two builds of one commit give the same bytes, wherever they are made.
# DIST_KEY=FILE (a private key, PEM) also signs the checksums.
set -eu
cd "$(dirname "$0")/.."
version=$1 arch=$2
. deploy/cross.sh
out=build/dist/$version/$arch
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH DIST_VERSION=$version
export LC_ALL=C TZ=UTC

deploy/deps.sh dist
make_for "$arch" kedge-static
mkdir -p "$out"
"$(tool strip)" --strip-all -o "$out/kedge" "$built/kedge-static"
SYSROOT=$sysroot deploy/sbom.py "$out/kedge" "$built/kedge-static.map" >"$out/kedge.spdx.json"
deploy/image.py "$out/kedge" "$arch" "$version" "$out/kedge-image.tar"

# What is the same on every machine comes from the program that runs here.
if [ "$arch" = "$(dpkg --print-architecture)" ]; then
	common=build/dist/$version/common
	rm -rf "$common"
	mkdir -p "$common"
	deploy/man/pages.py "$out/kedge" "$common/pages"
	cp -r deploy/systemd deploy/kind deploy/kedge.yaml deploy/pod-access.yaml README.md docs LICENSE "$common/"
	mkdir -p "$common"/deploy/{prometheus,grafana,kind} # as the pages name them
	cp deploy/kind/README.md "$common/deploy/kind/"
	cp deploy/distributions.md deploy/hub.yaml deploy/fleet.yaml "$common/deploy/"
	cp --parents tests/bench/README.md tests/etcd/README.md "$common/"
	cp deploy/prometheus/*.rules.yaml "$common/deploy/prometheus/"
	cp deploy/grafana/*.json "$common/deploy/grafana/"
fi
for deb in build/deb/kedge_"${version}"_*.deb; do
	[ ! -e "$deb" ] || cp "$deb" "build/dist/$version/"
done
cd build/dist
rm -f "$version"/SHA256SUMS*
(cd "$version" && find . -type f ! -name 'SHA256SUMS*' -printf '%P\n' | sort | xargs sha256sum) >SHA256SUMS
mv SHA256SUMS "$version/"
[ -z "${DIST_KEY:-}" ] || openssl pkeyutl -sign -rawin -inkey "$DIST_KEY" -in "$version/SHA256SUMS" -out "$version/SHA256SUMS.sig"
tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --mode=go=rX,u+rw,a-s \
	--transform="s,^$version,kedge-$version," -cf "kedge-$version.tar" "$version"
ls -l "$version/$arch" "kedge-$version.tar"
