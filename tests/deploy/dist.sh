#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# dist.sh : the static program: what it needs (nothing), how big it is, that it serves, and that a second
# build of the same commit in another folder gives the same bytes.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
arch=$(dpkg --print-architecture)
deploy/dist.sh "$VERSION" "$arch" >/dev/null || die "make dist fails"
kedge=build/dist/$VERSION/$arch/kedge

file_type=$(LC_ALL=C readelf -h -l "$kedge")
ok "it needs no loader" eval '! grep -q INTERP <<<"$file_type"'
ok "it is position independent" grep -q 'Type: *DYN' <<<"$file_type"
ok "it names no library" omits NEEDED readelf -d "$kedge"
ok "it is stripped" omits symtab readelf -S "$kedge"
ok "it has 20 MB at most: $(stat -c %s "$kedge")" [ "$(stat -c %s "$kedge")" -le 20000000 ]
ok "no folder of this machine is in it" eval '! grep -qF "$PWD" "$kedge"'
ok "all of the command line's tests pass with it" tests/cli/run.sh "$kedge"
ok "and those of a service" tests/cli/service.py "$kedge"
ok "it installs itself, and loads no module of the machine" tests/cli/self_install.py "$kedge"

sbom=build/dist/$VERSION/$arch/kedge.spdx.json
ok "the bill of materials has its checksum" \
	[ "$(jq -r '.packages[] | select(.name == "kedge") | .checksums[0].checksumValue' "$sbom")" = "$(sha256sum <"$kedge" | cut -d' ' -f1)" ]
for library in libssl-dev libsqlite3-dev libnghttp2-dev libuv1-dev libc6-dev; do
	ok "and names $library with its version" \
		[ "$(jq -r ".packages[] | select(.name == \"$library\") | .versionInfo" "$sbom")" = "$(dpkg-query -W -f '${source:Version}' "$library")" ]
done
ok "every licence in it is known" [ "$(jq '[.packages[] | select(.licenseDeclared == "NOASSERTION")] | length' "$sbom")" = 0 ]

if [ -n "$(git status --porcelain)" ]; then
	skipping reproducible "the working tree has changes that are not committed"
else
	other=$(mktemp -d)
	trap 'rm -rf "$other"' EXIT
	git clone -q . "$other/somewhere else" 2>/dev/null && mv "$other/somewhere else" "$other/elsewhere"
	(cd "$other/elsewhere" && umask 077 && CCACHE_DISABLE=1 CC=gcc COMPILER_CACHE='' nice deploy/dist.sh "$VERSION" "$arch") >"$other/log" 2>&1 ||
		tail -n 5 "$other/log"
	ok "all release files are the same, built elsewhere" diff {.,"$other/elsewhere"}/build/dist/SHA256SUMS
fi
count_end
