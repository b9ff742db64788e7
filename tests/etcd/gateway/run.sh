#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE]: asks kedge and a real etcd the same in JSON, see cases.txt, and compares the answers.
# Ends with "N passed, N failed[, N skipped]".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/servers.sh
. "$here/../../lib/servers.sh"

kedge=${1:-$root/build/kedge}
servers_begin
etcd_start default "$etcd_bin" # the name of both members
serve kedge
for name in default kedge; do await $name "$(url_of $name)/readyz"; done

if "$here/compare.py" "$(url_of default)" "$(url_of kedge)"; then passed=1; else failed=1; fi
finish
