#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# bad_sqlite.sh [KEDGE]: with an SQLite library that misbehaves, every command that opens a database refuses with
# status 1, names the library, reports no corruption and changes no file.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
kedge=$(realpath "${1:-$root/build/kedge}")
# shellcheck source=tests/lib/checks.sh
. "$root/tests/lib/checks.sh"
# shellcheck source=tests/faults/disk/server.sh
. "$here/server.sh"

ldd "$kedge" 2>/dev/null | grep libsqlite3 >/dev/null || finish "this kedge has SQLite linked statically"
preload bad_sqlite
value=$(seq 2000 | tr -d '\n')

files() { (cd "$work" && find . -type f ! -name check.out ! -name said ! -name kedge.lock -exec md5sum {} + | sort); }

refuses() { # FAULT ARGUMENT...
	local before status
	before=$(files)
	timeout 10 env "LD_PRELOAD=$preloaded" "BAD_SQLITE=$1" "$kedge" "${@:2}" >"$work/said" 2>&1
	status=$?
	cat "$work/said"
	echo "exit status $status"
	[ "$status" = 1 ] && grep -q 'SQLite library .* is incompatible' "$work/said" &&
		! grep -qiE 'damage|corrupt' "$work/said" && diff <(echo "$before") <(files)
}

wrap=(env "LD_PRELOAD=$preloaded")
check "the server starts while the library behaves" start
check "put" put /registry/pods/a "$value"
stop TERM
check "snapshot save" "$kedge" snapshot save "$work/snapshot" --data-dir "$work/data"
check "export" "$kedge" export "$work/kine.db" --data-dir "$work/data"

for fault in no-threads no-vfs no-reserve no-wal no-sync loses-unsynced wrong-bytes false-corruption hides-errors; do
	check "serve with $fault" refuses "$fault" serve "${serve_flags[@]}"
done
while read -r command; do
	# shellcheck disable=SC2086 # the words of the command
	check "$command" refuses false-corruption ${command//@/$work/}
done <<END
check --data-dir @data
repair --data-dir @data --from @snapshot
snapshot save @second --data-dir @data
snapshot status @snapshot
snapshot restore @snapshot --data-dir @restored
export @second.db --data-dir @data
import @kine.db --data-dir @imported
END
doctor_says() { # FAULT LEVEL
	env "LD_PRELOAD=$preloaded" "BAD_SQLITE=$1" "$kedge" doctor --output json --data-dir "$work/data" |
		jq -en --arg level "$2" 'input | .findings[] | select(.subject == "SQLite") | .level == $level'
}
check "doctor accepts a library that behaves" doctor_says none ok
check "doctor reports a library that misbehaves" doctor_says no-sync wrong
check "version needs no database" env "LD_PRELOAD=$preloaded" BAD_SQLITE=no-vfs "$kedge" version

check "the server starts again" start
check "the value is intact" has /registry/pods/a "$value"
finish
