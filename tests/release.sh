#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# release.sh : everything that must pass before a release, one suite at a time, and a table of the results.
# A skipped test counts as failed. TEST_PARTS="NAME..." runs only these suites; the table lists the others as not run.
# An interrupted run continues where it stopped (runner/gate.sh).
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/runner/gate.sh

suite ci .ci/run
suite bench env QUICK=1 AGAINST=etcd make bench
suite mistakes tests/mistakes/run.py --without fuzz
suite mistakes_fuzz tests/mistakes/run.py fuzz
suite deploy make test-deploy
suite libraries make test-libraries
suite grpc_client bash -c 'make -j"$(nproc)" && exec tests/libraries/grpc_client.py build/kedge'
suite migrate make test-migrate
suite kind make test-kind
for scenario in $(basename --suffix .sh tests/shop/scenarios/*.sh | grep -vx wear); do
	suite "shop_$scenario" make test-shop ONLY="$scenario"
done
suite partition make test-partition
suite partition_etcd make test-partition HUB=etcd
suite controllers make test-controllers
suite fleet make test-fleet
suite pair make test-pair
suite kube make test-kube
for modules in tests/kube/modules/kube-v*; do
	suite "kube_${modules##*kube-}" make test-kube SHORT=1 KUBE="${modules##*kube-}"
done
suite address_sanitizer make test-san SAN=address,undefined
suite thread_sanitizer make test-san SAN=thread
suite kube_upstream make test-kube-upstream
long_parts=$(LIST_PARTS=1 TEST_PARTS='' EXCEPT_PARTS=shop tests/long.sh) || exit 1
for name in $long_parts; do
	suite "long_$name" env TEST_PARTS="$name" make test-long
done

parts_end suites_table
