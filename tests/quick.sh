#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# quick.sh : the checks of `make quick`, for the edit loop. The linters see only the files that differ from the commit
# BASE (default: where this branch left its upstream branch, or else HEAD).
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/lib/parts.sh
part_seconds=900
part_jobs=${TEST_JOBS:-$(nproc)}
base=${BASE:-$(git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)}

part unit tests/run-unit.sh build/release
part style tests/tidy/tidy.sh
part lint tests/tidy/lint.sh --changed-since "$base"
part simulator tests/sim.sh 200
part reference tests/docs/reference/run.py --check

parts_end
