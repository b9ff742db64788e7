#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# stall.sh : a connected site whose changes are not stored for a minute is reported as stalled, at both kinds of hub and
# at the site, and the report ends with its cause. Takes about three minutes.
# Ends with "N passed, N failed"; exit 77 = etcd cannot be built, or there are no mount namespaces.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

if [ "${1:-}" != --in-namespace ]; then # a small disk needs a mount namespace
	unshare -rm true 2>/dev/null || skip "cannot create a mount namespace"
	exec unshare -rm "$0" --in-namespace
fi

stall_is() { ask "$1" "any((.sites // .peers)[]; .site == \"$2\" and .link and .stalled == $3)" status; } # SERVER SITE CAUSE
root() { ctl "${ports[etcd]}" --user root:secret "$@" >/dev/null 2>&1 || die "etcdctl $* failed"; }

servers_begin
etcd_start etcd "$etcd_bin" --bcrypt-cost 4
root user add root:secret
root user grant-role root root
root role add hub
root role grant-permission hub readwrite /sites /sitet
root user add kedge:secret
root user grant-role kedge hub
root auth enable
mkdir "$work/own"
mount -t tmpfs -o size=64m,mode=700 none "$work/own" || skip "cannot mount a tmpfs"
trap 'umount -l "$work/own"; servers_end' EXIT
hub_start own
with_password hub_start hub --sync-etcd "127.0.0.1:${ports[etcd]}"
site_start oslo own
site_start rome hub
site_start idle hub
for name in oslo rome idle; do check "$name is in sync" is_even "$name"; done

# One hub runs out of space. The other may still write its own records, but no objects.
root role grant-permission hub readwrite --prefix /sites.
root role grant-permission hub read /sites /sitet
head -c 64M /dev/zero >"$work/own/filler" 2>/dev/null
name=oslo site one a=@1000000
name=rome site one a=1
patience=240
check "a full hub reports the stall" stall_is own oslo '"store-full"'
check "a hub that etcd denies reports the stall" stall_is hub rome '"permission-denied"'
for name in oslo rome; do
	check "$name reports the stall" stall_is "$name" "$name" '"not-acknowledged"'
	check "$name has the metric" metric_is "$name" "kedge_sync_stalled{site=\"$name\"}" 1
done
patience=30
check "a site without changes is not stalled" stall_is hub idle null
check "the hub shows the site as stalled" ask hub 'any(.sites[]; .site == "rome" and .status == "stalled")' status
check "the hub has the metric" metric_is hub 'kedge_site_stalled{site="rome"}' 1
check "the hub's status page lists the stall" has_trouble hub KedgeSyncStalled
check "the site's status page lists the stall" has_trouble rome KedgeSyncStalled
check "the Site object reports the stall" site_state_is hub rome Stalled

root role grant-permission hub readwrite /sites /sitet
rm "$work/own/filler"
patience=90
for name in oslo rome; do check "$name recovers" eval "is_even $name && stall_is $name $name null"; done
check "the hub's report ends" metric_is hub 'kedge_sync_stalled{site="rome"}' 0
check "the Site object recovers" site_state_is hub rome InSync
finish
