#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# backup.sh : writes a tar.gz archive with a snapshot, the list of sites and all CAs to standard output.
set -eu
umask 077
cd /var/lib/kedge
scratch=$(mktemp -d scratch.XXXXXX)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 1' HUP INT PIPE TERM
# The hub replaces its files atomically, but a temporary file can vanish during the copy.
for attempt in 1 2 3 4 5; do
	cp -a data/sync "$scratch/" && break
	[ "$attempt" != 5 ]
done
for directory in fleet twins/*; do
	[ -e "$directory/ca.crt" ] || continue
	mkdir -p "$scratch/$directory"
	cp -p "$directory"/*.crt "$directory"/*.key "$scratch/$directory/"
done
kedge snapshot save "$scratch/backup.db" >&2
tar -C "$scratch" -cz .
