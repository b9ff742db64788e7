#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# with-snapshots.sh KEEP COMMAND... : runs the hub, and saves one snapshot on each day (UTC) while it is ready.
# The loop ends with the container. A container of its own would need more resources than the release has requested.
# The directory is not the one that a user's own `kedge snapshot save --keep` is likely to rotate.
directory=/var/lib/kedge/daily-snapshots keep=$1
shift

# The name of the file decides, so a Pod that restarts in a loop does not displace the snapshots of earlier days.
while :; do
	until wget -q -Y off -O /dev/null http://127.0.0.1:2381/readyz 2>/dev/null; do sleep 5; done
	ls "$directory/kedge-$(date -u +%Y%m%d)"T*Z.db 2>/dev/null ||
		kedge snapshot save $directory --keep "$keep" --automatic
	sleep 3600
done >/dev/null &
exec "$@"
