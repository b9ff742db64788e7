#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# package.sh : builds the package, calls it an older version as well, and lets tests/deploy/inside.sh try them on a Debian with systemd.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
need_engine

old=$VERSION~1 new=$VERSION
arch=$(dpkg --print-architecture)
deploy/deps.sh deploy || die "the tools for this test cannot be installed"
deploy/deb.sh "$new" || die "the package was not built"
deb_as "build/deb/kedge_${new}_$arch.deb" "$old" "build/deb/kedge_${old}_$arch.deb"
pages=build/deb/kedge-$new/build/pages
lint=$(lintian --allow-root --fail-on none "build/deb/kedge_${new}_$arch.changes" 2>&1)
ok "lintian has nothing to say: $lint" [ -z "$lint" ]
ok "the package names the sources that are linked statically" \
	grep -q 'grpc (= ' <(dpkg-deb -f "build/deb/kedge_${new}_$arch.deb" Static-Built-Using)
for page in "$pages"/man/*; do
	problems=$(mandoc -T lint -W warning "$page" 2>&1 | grep -v 'missing date')
	ok "$(basename "$page") is well formed: $problems" [ -z "$problems" ]
done

ok "the completion of bash is well formed" bash -n "$pages/bash/kedge"
ok "the completion of zsh is well formed" zsh -n "$pages/zsh/_kedge"

node=kedge-test-package-$$
trap 'docker rm -f "$node" >/dev/null 2>&1' EXIT
# A package from Debian 12 must keep working when the machine is upgraded to Debian 13.
for SUITE in $(printf '%s\n' "$HOST_SUITE" trixie | uniq); do
	echo "the package from $HOST_SUITE on $SUITE"
	need_node_image "build/deb/kedge_${new}_$arch.deb"
	node_start "$node" || skip "systemd does not start in a container here: $(docker logs "$node" 2>&1 | tail -n 3)"
	docker exec "$node" mkdir /packages
	docker cp "build/deb/kedge_${old}_$arch.deb" "$node:/packages/old.deb"
	docker cp "build/deb/kedge_${new}_$arch.deb" "$node:/packages/new.deb"
	docker cp tests/deploy/inside.sh "$node:/packages/inside.sh"
	log=$(mktemp)
	docker exec "$node" bash /packages/inside.sh 2>&1 | tee "$log"
	read -r p f <<<"$(sed -nE 's/^([0-9]+) passed, ([0-9]+) failed$/\1 \2/p' "$log" | tail -n 1)"
	rm -f "$log"
	passed=$((passed + ${p:-0})) failed=$((failed + ${f:-1}))
	docker rm -f "$node" >/dev/null
done
count_end
