#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [SCENARIO...] : the real k3s server on kedge, without an agent and with kwok for nodes. Needs root.
# The scenarios are single, pair, site, keys, sqlite and etcd; see scenarios.py. KEDGE names the program under test.
# The scenario idle measures traffic for 20 minutes, needs nftables, and runs only if it is named.
# Ends with "N passed, N failed".
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"

need_tool ip iproute2
unshare --net --mount --pid --fork true 2>/dev/null || skip "this test needs root, to create namespaces"
KEDGE=$(realpath "${KEDGE:-$here/../../../build/kedge}")
K3S_BIN=$("$here/build.sh")
paths=$("$here/../build.sh")
while IFS='=' read -r name value; do
	export "$name=$value"
done <<<"$paths"
export KEDGE K3S_BIN
# Nothing in these namespaces can reach another network, and all their processes end with the test.
exec unshare --net --pid --kill-child --mount-proc python3 -B "$here/scenarios.py" "$@"
