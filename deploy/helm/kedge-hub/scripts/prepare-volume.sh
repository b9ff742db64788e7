#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# prepare-volume.sh DIRECTORY... : creates the directories of the API servers, which the kubelet would give to root.
set -eu
umask 077
cd /var/lib/kedge
if [ -e /secrets/ca/ca.pem ] && [ ! -e data/sync/ca.pem ]; then
	echo "cannot create a CA on the volume: this release already has one for hubs on etcd." \
		"Set etcd.endpoints again, or use another release name." >&2
	exit 1
fi
if [ -e restore-incomplete ]; then
	echo "cannot start the hub: a restore has not finished. Set maintenance=true, and repeat it." >&2
	exit 1
fi
# A backup or a restore that ended with its Pod leaves such a directory.
rm -rf scratch.*
mkdir -p data "$@"
