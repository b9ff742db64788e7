#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# new_sqlite.sh [KEDGE]: the server, its commands and the storage tests with SQLite 3.45 or newer, which reads parts
# of pages. If the system's library is older, Debian 13's is fetched from apt's mirror and unpacked into the cache.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
kedge=$(realpath "${1:-$root/build/kedge}")
# shellcheck source=tests/lib/checks.sh
. "$root/tests/lib/checks.sh"
# shellcheck source=tests/faults/disk/server.sh
. "$here/server.sh"

out=$root/${OUT:-build/release}

sqlite_version() { "${wrap[@]}" "$kedge" version | grep -ioE 'sqlite[^0-9]*3\.[0-9.]+' | grep -oE '3\.[0-9]+\.[0-9]+'; }
is_new() { [ "$(sqlite_version | cut -d. -f2)" -ge 45 ]; }

# Debian 13's SQLite needs Debian 13's C library. apt gets lists of its own, so the system is not changed.
fetch() { # DIRECTORY
	local mirror package state=$work/apt
	# shellcheck disable=SC2016 # apt expands it
	mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -m 1 '/debian/$')}
	[ -n "$mirror" ] || return
	local apt=(timeout 180 apt-get -qq -o "Dir::Etc::sourcelist=$state/list" -o "Dir::Etc::sourceparts=$state/none"
		-o "Dir::State::lists=$state/lists" -o "Dir::Cache=$state/cache" -o Acquire::Languages=none
		-o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false)
	mkdir -p "$state"/{lists/partial,cache/archives/partial,none}
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >"$state/list"
	(cd "$state" && "${apt[@]}" update && "${apt[@]}" download libsqlite3-0/trixie libc6/trixie) || return
	rm -rf "$1.part"
	for package in "$state"/*.deb; do dpkg-deb -x "$package" "$1.part" || return; done
	mv "$1.part" "$1"
}

if ! is_new; then
	ldd "$kedge" 2>/dev/null | grep libsqlite3 >/dev/null || finish "this kedge has SQLite linked statically"
	cache=$(cache_root)/sqlite-debian-13
	lock_cache "$cache"
	[ -d "$cache/root" ] || fetch "$cache/root" >"$work/out" 2>&1 ||
		finish "Debian 13's SQLite cannot be fetched with apt: $(tail -n 1 "$work/out")"
	exec 9>&-
	libraries=$(echo "$cache"/root/usr/lib/*-linux-gnu*)
	wrap=("$(echo "$libraries"/ld-linux*.so.?)" --library-path "$libraries")
fi
say "SQLite $(sqlite_version)"
check "kedge runs with SQLite 3.45 or newer" is_new

# The values end early and late in their last overflow page.
sizes=(100 2100 2500 3000 4090 9000 100000)
value() { seq 100000 | tr -d '\n' | head -c "$1"; }
put_values() { for size in "${sizes[@]}"; do put "k$size" "$(value "$size")" || return; done; }
has_values() { for size in "${sizes[@]}"; do has "k$size" "$(value "$size")" || return; done; }

check "start" start
check "put" put_values
for signal in KILL TERM; do
	stop "$signal"
	check "start after SIG$signal" start
	check "read after SIG$signal" has_values
done
check "check" "${wrap[@]}" "$kedge" check --data-dir "$work/data"
check "snapshot save" "${wrap[@]}" "$kedge" snapshot save "$work/snapshot" --data-dir "$work/data"
stop TERM
rm -r "$work/data"
check "snapshot restore" "${wrap[@]}" "$kedge" snapshot restore "$work/snapshot" --data-dir "$work/data"
check "start after the restore" start
check "read after the restore" has_values
stop TERM

export TMPDIR=$work
for name in pages wal_undo wal_gather wal_lock adopt backup; do
	check "test_$name" "${wrap[@]}" "$out/tests/unit/store/test_$name"
done
check "power cuts" "${wrap[@]}" "$out/tests/faults/disk/power" --steps 2 --rounds 1
check "flipped bits" "${wrap[@]}" "$out/tests/faults/disk/flips" --flips 20 --wal-flips 4
finish
