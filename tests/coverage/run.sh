#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh : runs the parts of tests/run.sh with the programs of `make COVERAGE=1`, and reports their branch coverage.
# ALL, TEST_PARTS and EXCEPT_PARTS select the parts. KEEP=1 adds to the counters of the previous run.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/lib.sh
need_tool llvm-cov llvm
out=$PWD/build/coverage

[ -n "${KEEP:-}" ] || rm -rf "$out/profiles"
mkdir -p "$out/profiles" "$out/test-logs"
# All processes of a program share one file of counters, and some tests run kedge as another user.
"$out/kedge" version >/dev/null || die "the instrumented kedge does not run"
chmod a+rw "$out"/profiles/*

# The parts look for their programs in build/release. They run in a copy of the tree, in which that is this build.
tree=$(mktemp -d) || exit 1
trap 'rm -rf "$tree"' EXIT
chmod 755 "$tree"
git clone -q --shared --no-checkout . "$tree" && git -C "$tree" read-tree HEAD || die "cannot clone the repository"
git ls-files -z -co --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$tree"
mkdir "$tree/build"
ln -s "$out" "$tree/build/release"
ln -s "$out/test-logs" "$tree/build/"
cp "$out/kedge" "$tree/build/"

# These parts build their own programs, run none, or measure the speed and memory of an optimized one.
EXCEPT_PARTS="lint style makefile fuzz limits overload ${EXCEPT_PARTS:-}" "$tree/tests/run.sh"
status=$?
tests/coverage/report.py && exit $status
