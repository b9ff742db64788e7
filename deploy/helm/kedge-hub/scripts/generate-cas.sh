#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# generate-cas.sh HUB_SECRET API_SERVER_SECRET... : fills a directory in /tmp/secrets for each Secret.
set -eu
umask 077
mkdir -p /tmp/hub "/tmp/secrets/$1"
kedge site add placeholder --address localhost:2390 --data-dir /tmp/hub >/dev/null 2>/tmp/log ||
	{ cat /tmp/log >&2 && exit 1; }
cp /tmp/hub/sync/ca.pem "/tmp/secrets/$1/"
shift
for secret; do
	kedge fleet init --dir "/tmp/secrets/$secret" --address localhost:6443 >/dev/null
	# Each Pod creates these files for the current address.
	(cd "/tmp/secrets/$secret" && rm admin.conf server.crt server.key)
done
