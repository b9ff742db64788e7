#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# restore.sh : restores the archive of backup.sh from standard input, and holds fleet delivery.
set -eu
umask 077
cd /var/lib/kedge
if [ "${MAINTENANCE:-}" != true ]; then
	echo "cannot restore while the hub runs. Set the value maintenance=true first." >&2
	exit 1
fi
scratch=$(mktemp -d scratch.XXXXXX)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 1' HUP INT PIPE TERM
cat >"$scratch/archive.gz"
gzip -t "$scratch/archive.gz"
tar -C "$scratch" -xzf "$scratch/archive.gz"
kedge snapshot restore "$scratch/backup.db" --data-dir "$scratch/data" >/dev/null
mv "$scratch/sync" "$scratch/data/"

# Without this marker, the hub would create new CAs after an interruption.
touch restore-incomplete
sync -f .
previous=$(mktemp -d "$PWD/before-restore.XXXXXX")
for directory in data fleet twins; do
	[ ! -e $directory ] || mv $directory "$previous/"
	[ ! -e "$scratch/$directory" ] || mv "$scratch/$directory" .
done

kedge serve --config-file /etc/kedge/kedge.yaml >/tmp/restore.log 2>&1 &
trap 'rm -rf "$scratch"; kill $! 2>/dev/null; wait' EXIT
until wget -q -Y off -O /dev/null http://127.0.0.1:2381/readyz 2>/dev/null; do
	kill -0 $! 2>/dev/null || { cat /tmp/restore.log >&2 && exit 1; }
	sleep 1
done
[ ! -d fleet ] || kedge fleet recover --hold
sync -f .
rm restore-incomplete
echo "The backup is restored. The previous data is in $previous."
