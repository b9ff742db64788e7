#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [--short]: all tests of sites that are cut off and meet again. Ends with "N passed, N failed[, N skipped]".
# HUB=etcd: with a hub over an etcd (sites.sh).
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/parts.sh

if [ "${1:-}" = --short ]; then
	part twin tests/sync/partition/twin.sh
	part slow tests/sync/partition/slow.sh --short
else
	part twin tests/sync/partition/twin.sh --pods 300 --cut 120
	part slow tests/sync/partition/slow.sh
	[ "${HUB:-}" = etcd ] || part paired-hub tests/pair/paired_hub.sh # Hubs on etcd form no pair.
fi
if [ "${HUB:-}" = etcd ]; then # `make test` has them with a hub's own database
	part kills tests/sync/partition/twin.sh --kills
	part pair tests/sync/partition/pair.sh
	part gates tests/sync/partition/gates.sh
	part restore tests/sync/partition/restore.sh
	part small tests/sync/partition/small.sh
fi
part boxes tests/sync/partition/boxes.sh
part paired tests/pair/paired.sh
part apart tests/pair/apart.sh
[ ! -x tests/sync/partition/chaos.sh ] || part chaos tests/sync/partition/chaos.sh

parts_end
