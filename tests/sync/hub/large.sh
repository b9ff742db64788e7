#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# large.sh : long objects at a hub over an etcd. What the cloud writes while no hub runs is merged with what the site wrote,
# and many of them at once come one after the other, also where one write of the site has them all.
# Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/checks.sh
. "$here/../../lib/checks.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"
patience=60

cloud() { python3 "$here/large.py" "${members_ports[0]}" "/sites/berlin/registry/configmaps/shop/$1" "${@:2}"; }
site() { python3 "$here/large.py" "${site_ports[berlin]}" "/registry/configmaps/shop/$1" "${@:2}"; }
both_have() { # NAME ENTRIES
	prints "$2" cloud "$1" && prints "$2" site "$1"
}
all_there() { for i in 1 2 3 4 5 6 7 8; do both_have "many$i" a=400000 || return 1; done; }

hubs_begin
hub_start 0
is_up "${client_ports[0]}"
site_add berlin
site_start berlin
site one a=@700000 b=1 c=1
check "a long object reaches the cloud" both_have one "a=700000 b=1 c=1"
end_process "$work/hub0.pid" TERM
cloud one b=cloud
site one c=site
for i in 1 2 3 4 5 6 7 8; do cloud "many$i" a=@400000; done
hub_start 0
check "of a long object both writes stay" both_have one "a=700000 b=cloud c=site"
check "many that do not fit into one transaction come" all_there
cloud one a=short
check "one that becomes short does" both_have one "a=short b=cloud c=site"
check "and leaves no copy" prints_nothing "${etcdctl[@]}" get --prefix /sites.sync/berlin/v --keys-only

# Two objects of one name, at both ends. The one that is not shown goes into the journal, entry by entry.
end_process "$work/hub0.pid" TERM
mapfile -t entries < <(seq -f 'e%03g=1' 300)
cloud twice "${entries[@]}" long=@700000
site twice "${entries[@]}" long=@700000
hub_start 0
has_conflict() { "$kedge" conflicts list --data-dir "$work/hub0" --site berlin 2>&1 | grep twice >/dev/null; }
check "two long objects of one name meet" has_conflict
"${etcdctl[@]}" del /sites/berlin/registry/configmaps/shop/twice >/dev/null
cloud after a=1
check "a write of the cloud that closes 300 siblings holds nothing up" both_have after a=1

at_site=("${bare[@]}" "$etcd_bin/etcdctl" --endpoints "127.0.0.1:${site_ports[berlin]}")
together() { # FOLDER COUNT BYTES [OPTION]: in one transaction
	local i
	{
		echo
		for i in $(seq "$2"); do
			echo "put ${4:-} /registry/configmaps/$1/$i $(head -c $(($3 * 3 / 4)) /dev/urandom | base64 -w 0)"
		done
		printf '\n\n'
	} | "${at_site[@]}" txn >/dev/null
}
cloud_has() { # FOLDER COUNT
	[ "$("${etcdctl[@]}" get --prefix "/sites/berlin/registry/configmaps/$1" --keys-only | grep -c .)" = "$2" ]
}
lease=$("${at_site[@]}" lease grant 600 | cut -d ' ' -f 2)
together leased-a 100 8 "--lease=$lease"
together leased-b 100 8 "--lease=$lease"
check "a write of more keys than the etcd takes at once comes" cloud_has leased 200
"${at_site[@]}" lease revoke "$lease" >/dev/null
check "so does the end of their lease" cloud_has leased 0
together heavy 30 40000
check "and a write of more bytes" cloud_has heavy 30
site one c=later
check "and what is written after them" both_have one "a=short b=cloud c=later"

finish
