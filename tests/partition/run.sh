#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [--short]: all tests of sites that are cut off and meet again. Ends with "N passed, N failed[, N skipped]".
# HUB=etcd: with a hub over an etcd (sites.sh).
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/parts.sh

if [ "${1:-}" = --short ]; then
	part twin tests/partition/twin.sh
	part slow tests/partition/slow.sh --short
else
	part twin tests/partition/twin.sh --pods 300 --cut 120
	part slow tests/partition/slow.sh
	part paired-hub tests/pair/paired_hub.sh
fi
if [ "${HUB:-}" = etcd ]; then # `make test` has them with a hub's own database
	part kills tests/partition/twin.sh --kills
	part pair tests/partition/pair.sh
	part gates tests/partition/gates.sh
	part restore tests/partition/restore.sh
	part small tests/partition/small.sh
fi
part boxes tests/partition/boxes.sh
part paired tests/pair/paired.sh
part apart tests/pair/apart.sh
[ ! -x tests/partition/chaos.sh ] || part chaos tests/partition/chaos.sh

parts_end
