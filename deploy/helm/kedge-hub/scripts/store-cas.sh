#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# store-cas.sh HUB_SECRET CLAIM : creates the Secrets in /tmp/secrets that do not exist yet.
set -eu
cd /tmp/secrets
ca=$(kubectl get secret "$1" --ignore-not-found -o name)
claim=$(kubectl get persistentvolumeclaim "$2" --ignore-not-found -o name)
if [ -z "$ca" ] && [ -n "$claim" ]; then
	echo "cannot create a CA for hubs on etcd: this release already has one on the volume $2." \
		"Remove etcd.endpoints, or use another release name." >&2
	exit 1
fi
for secret in *; do
	found=$(kubectl get secret "$secret" --ignore-not-found -o name)
	[ -n "$found" ] || kubectl create secret generic "$secret" --from-file="$secret"
done
