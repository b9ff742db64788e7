#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# cover.sh : a hub over an etcd lets go of a namespace and takes it again, and is started anew in between. What it let go of
# is no delete. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
export HUB=etcd
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../partition/checks.sh" cover
key=/registry/configmaps/dev/a

takes() {
	"$kedge" site set berlin --namespaces "$1" --data-dir "$work/hub/data" >/dev/null
}
start_anew() {
	kedge_stop "$work/hub"
	kedge_start "$work/hub"
}

hub_start
site_invite berlin
site_start berlin
put "$work/berlin" $key 1
check "an object reaches the cloud" soon is_value "$work/hub" /sites/berlin$key 1
takes shop
check "the hub lets go of its namespace" soon is_value "$work/hub" /sites/berlin$key ""
check "and keeps nothing of it" is_value "$work/hub" /sites.sync/berlin/k$key ""
start_anew
takes '*'
check "the next hub takes it again" soon is_value "$work/hub" /sites/berlin$key 1
start_anew
check "both are even after one more start" soon is_even berlin
check "and the site has its object" is_value "$work/berlin" $key 1

checks_end
