#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# threads.sh : the tests of `make test-threads`, which runs the store, the pair and the mirror with the thread sanitizer.
set -u
shopt -s extglob
cd "$(dirname "$0")/.." || exit 1
. tests/lib/parts.sh
part_seconds=900
out=build/thread
reports=$PWD/$logs/thread-reports
rm -rf "$reports"
mkdir -p "$reports"

part threads_unit tests/run-unit.sh $out $out/tests/unit/{store,pair}/test_!(*.*) \
	$out/tests/unit/mirror/test_{pipeline,key_layout}
# This test kills its hubs, so their exit status says nothing, and the sanitizer writes its reports to files.
part threads_mirror env BUILD=$out TSAN_OPTIONS="log_path=$reports/report suppressions=$PWD/tests/san.supp" \
	tests/sync/hub/mirrors.sh 4
if [ -n "$(ls -A "$reports")" ]; then
	head -n 60 "$reports"/*
	failed=$((failed + 1))
fi

parts_end
