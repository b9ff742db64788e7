#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# no_memory.sh [KEDGE]: a write that is committed, but whose response does not fit in memory, is answered with a
# timeout ("outcome unknown") and not with a refusal.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
kedge=$(realpath "${1:-$root/build/kedge}")
# shellcheck source=tests/lib/checks.sh
. "$root/tests/lib/checks.sh"
# shellcheck source=tests/faults/disk/server.sh
. "$here/server.sh"

ldd "$kedge" 2>/dev/null | grep -E 'lib[at]san' >/dev/null && finish "a sanitizer has replaced the allocator"
preload no_large_memory
value=$(head -c 750000 /dev/urandom | base64 -w 0)
range="{\"key\":\"$(b64 k)\",\"range_end\":\"$(b64 l)\",\"prev_kv\":true}"

times_out() { # PATH REQUEST
	for i in 1 2 3 4 5; do put "k$i" "$value" || return; done
	touch "$work/no-memory"
	ask "$1" <<<"$2" >"$work/answer"
	rm "$work/no-memory"
	head -c 300 "$work/answer"
	has k1 "" && grep -q 'request timed out' "$work/answer"
}

wrap=(env "LD_PRELOAD=$preloaded" "NO_MEMORY=$work/no-memory")
check "start" start
check "a delete" times_out kv/deleterange "$range"
check "a transaction" times_out kv/txn "{\"success\":[{\"request_delete_range\":$range}]}"
check "a response that fits, but not as JSON" times_out kv/deleterange "${range/$(b64 l)/$(b64 k5)}"
finish
