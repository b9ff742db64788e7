#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# bad_sector.sh [KEDGE]: a server repairs itself if the disk reports an I/O error for a part of its files.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
kedge=$(realpath "${1:-$root/build/kedge}")
# shellcheck source=tests/lib/checks.sh
. "$root/tests/lib/checks.sh"
# shellcheck source=tests/faults/disk/server.sh
. "$here/server.sh"

ldd "$kedge" >/dev/null 2>&1 || finish "this kedge is linked statically"
preload bad_sector
value=$(seq 400 | tr -d '\n')

each() { for key in $(seq 12); do "$1" "k$key" "$value" || return; done; }

repairs() { # FILE OFFSET
	rm -f "$work/data/kedge.repairs"
	wrap=(env "LD_PRELOAD=$preloaded" "BAD_INODE=$(stat -c %i "$work/data/$1")" "BAD_OFFSET=$2")
	start && each has && test -s "$work/data/kedge.repairs" && test ! -e "$work/data/kedge.loss"
}

check "the server starts" start
check "put" each put
check "snapshot save" "$kedge" snapshot save "$work/snapshot" --data-dir "$work/data"
stop KILL
truncate -s 4M "$work/data/kedge.db-wal"
check "an unused part of the WAL" repairs kedge.db-wal $((3 << 20))
stop TERM
check "the header and the root of the log" repairs kedge.db 0
stop TERM
check "rows that the snapshot has" repairs kedge.db 16384

# A restored database has no sum of its rows, so the start checks its structure.
check "a large value" put large "$(seq 8000 | tr -d '\n')"
check "a second snapshot" "$kedge" snapshot save "$work/second" --data-dir "$work/data"
stop TERM
rm -r "$work/data"
check "snapshot restore" "$kedge" snapshot restore "$work/second" --data-dir "$work/data"
offset=$(grep -aob 40004001 "$work/data/kedge.db" | cut -d : -f 1)
wrap=(env "LD_PRELOAD=$preloaded" "BAD_INODE=$(stat -c %i "$work/data/kedge.db")" "BAD_OFFSET=$((offset / 4096 * 4096))")
check "the server starts with an unreadable value" start
check "that is not taken for a dropped write" test "$(grep -c 'dropped a write' "$work/log")" = 0
finish
