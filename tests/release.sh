#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# release.sh : everything that must pass before a release, one suite at a time, and a table of the results.
# A skipped test counts as failed. TEST_PARTS="NAME..." runs only these suites; the table lists the others as not run.
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/lib/parts.sh
export REQUIRE_ALL=1
logs=build/release-logs
mkdir -p $logs

# suite NAME COMMAND... : a suite does not inherit the variables that would select among its own tests.
suite() { part "$1" env -u TEST_PARTS -u EXCEPT_PARTS -u SHORT -u ONLY -u MAKEFLAGS -u MAKELEVEL "${@:2}"; }

suite ci .ci/run
suite deploy make test-deploy
suite libraries make test-libraries
suite grpc_client tests/libraries/grpc_client.py build/kedge
suite migrate make test-migrate
suite kind make test-kind
suite shop make test-shop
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
suite long make test-long EXCEPT_PARTS=shop

parts_end parts_table
