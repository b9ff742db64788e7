#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# bundle.sh : what is carried to a place without a network: complete, checked, signed.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
arch=$(dpkg --print-architecture)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
openssl genpkey -algorithm ed25519 -out "$work/key" 2>/dev/null
openssl pkey -in "$work/key" -pubout -out "$work/public"
DIST_KEY=$work/key deploy/dist.sh "$VERSION" "$arch" >/dev/null || die "make dist fails"
tar -xf "build/dist/kedge-$VERSION-linux-$arch.tar.gz" -C "$work"
mkdir "$work/release"
cp build/dist/{kedge[-_]*,SHA256SUMS*} "$work/release/"
cd "$work/kedge-$VERSION-linux-$arch" || exit 1
for name in kedge kedge.spdx.json common/kedge.yaml common/README.md common/LICENSE \
	common/systemd/kedge.service common/systemd/kedge.socket common/pages/man/kedge.8 common/pages/bash/kedge; do
	ok "$name is there" [ -s "$name" ]
done
# Each link of a page leads to what was carried along.
dead_links() {
	local page
	for page in common/README.md common/docs/*.md common/docs/*/*.md; do
		grep -oE '\]\([^):#]+[)#]' "$page" | sed -E 's/^..(.*).$/\1/' | while read -r link; do
			[ -s "$(dirname "$page")/$link" ] || echo "$page $link"
		done
	done
}
ok "the README has pages to lead to" [ "$(grep -c 'docs/' common/README.md)" -gt 5 ]
ok "and all of them are there" prints '' dead_links
ok "the program runs" ./kedge version
cd ../release || exit 1
ok "the Helm chart is there" [ -s "kedge-hub-$VERSION.tgz" ]
ok "every checksum is right" sha256sum --quiet -c SHA256SUMS
ok "every file has one" [ "$(find . -type f ! -name 'SHA256SUMS*' | wc -l)" = "$(wc -l <SHA256SUMS)" ]
verify() { openssl pkeyutl -verify -pubin -inkey ../public -rawin -in SHA256SUMS -sigfile SHA256SUMS.sig >/dev/null 2>&1; }
ok "the signature is right" verify
echo >>SHA256SUMS
ok "and notices a change" eval '! verify'
count_end
