#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [--build] : builds kedge with the newest libraries of Debian into build/newest, and runs the tests that depend
# on gRPC, OpenSSL and nghttp2. build/kedge, with this machine's libraries, is the other side of mixed links. Needs root.
#
# Only the compiler runs in root.sh's file system. The programs load their libraries from there, but run on this
# machine, with its test tools. A mount namespace shows them build/newest as build.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/lib.sh
[ "$(id -u)" = 0 ] || skip "only root can build with the newest libraries"
[ -n "${IN_LIBRARY_TEST:-}" ] || IN_LIBRARY_TEST=1 exec unshare --mount tests/libraries/run.sh "$@"

root=$(tests/libraries/root.sh) || exit
# Packaged headers have old timestamps, so make would not notice new libraries.
[ build/newest/created -nt "$root/packages" ] || rm -rf build/newest
mkdir -p build/newest && touch build/newest/created && cp -f build/kedge build/newest/kedge-system || exit 1
mount --bind build/newest build && mount --rbind . "$root/mnt" && mount -t proc proc "$root/proc" || exit 1

units=()
for source in tests/unit/{link,enrol,net}/test_*.c tests/unit/{auth/test_jwt,base/test_x509_name}.c; do
	units+=("build/release/${source%.c}")
done
libraries=$root/usr/lib/$(cc -print-multiarch)
# Debian may have compiled the archives of gRPC for an older OpenSSL, so the build uses the shared library.
chroot "$root" env -i PATH=/usr/bin make --no-print-directory -C /mnt -k -j"${JOBS:-$(nproc)}" \
	GRPC_LINK=shared CPPFLAGS=-DCMOCKA_DISABLE_DEPRECATION_WARNINGS \
	CFLAGS="-Werror=deprecated-declarations -Werror=discarded-qualifiers ${CFLAGS:-}" \
	LDFLAGS="-Wl,--dynamic-linker=$(echo "$libraries"/ld-linux*),--disable-new-dtags,-rpath=$libraries" \
	all build/release/tests/sync/hub/writers "${units[@]}" || die "kedge does not build with the newest libraries"
chroot "$root" dpkg-query --show gcc libgrpc-dev libssl-dev libnghttp2-dev libsqlite3-dev
[ "${1:-}" != --build ] || exit 0

. tests/lib/parts.sh
part_seconds=1800
part unit tests/run-unit.sh build/release "${units[@]}"
part grpc_client env OLD_KEDGE=build/kedge-system tests/libraries/grpc_client.py build/kedge --long
part site_proxies tests/sync/hub/routes.sh build/kedge build/kedge-system
part machine_reports tests/sync/hub/machine_reports.py build/kedge shared_etcd identities proxy
part hub_failover tests/sync/hub/hubs.sh 25 6 11
part pod_access tests/sync/access/run.py build/kedge
part migrate tests/cli/migrate/run.sh
part certificates tests/etcd/certificates/run.sh
part client_identity tests/etcd/identity/run.sh
part http2 tests/cli/http2.sh
part witness tests/pair/witness.py build/kedge
part bad_links tests/sync/partition/bad_links.py build/kedge saturated:up saturated:down silent:up
parts_end parts_table
