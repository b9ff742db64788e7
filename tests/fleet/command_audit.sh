#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# command_audit.sh : the fleet commands that connect to the store leave lines in the hub's audit trail. It starts no API
# server, so most commands are refused; remote.sh has one that succeeds. HUB=etcd selects a hub on etcd.
# Ends with "N passed, N failed"; exit 77 = the programs cannot be built here.
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tests/fleet/lib.sh
. "$root/tests/fleet/lib.sh"
keys=/sites.fleet/audit/

store() { "$ETCD_BIN/etcdctl" "$@"; }
count_keys() { store get --prefix $keys --keys-only | grep -c "^$keys" || true; }
lines() { jq -s "map(select($1)) | length" "$work/trail"; } # FILTER

is_recorded() { # VERB ARGUMENTS...
	"$kedge" fleet "$@" --password hidden
	within 30 prints 1 lines ".verb == \"fleet $1\" and .object == \"${*:2}\" and (.reported_user | test(\"^uid $UID \"))"
}

fleet_hub_start --audit-log-path "$work/trail"
check "a store without a fleet is refused" ends_with 1 'has never run' "$kedge" fleet approve shop
check "and is not written" prints 0 count_keys
store put /sites.fleet/rules 'profile: twin' >/dev/null
check "a query works" "$kedge" fleet status
check "a preview runs" ends_with 1 'no Placement' "$kedge" fleet recover
check "a client stores an entry with another verb" store txn <<<$'\n'"put ${keys}0 "'"audit 1\x00\x00join\x00rome\x00eve\x00\x00\x00"'$'\n\n'
check "approve" is_recorded approve shop --revision 0123456789 --now
check "reset" is_recorded reset shop --site rome --skip-hooks
check "remove" is_recorded remove shop --site rome
check "recover" is_recorded recover --yes
check "hold" is_recorded recover --hold
check "a refusal has its cause" prints 3 lines '.result | test("no such Placement")'
check "nothing else is recorded as a command" prints 5 lines .reported_user
check "an unproven name is not the user" prints 0 lines '.reported_user and .user'

seq 20 | xargs -P 20 -I {} "$kedge" fleet approve many-{} 2>/dev/null
check "concurrent commands have one line each" within 30 prints 20 lines '.object // "" | startswith("many-")'

[ "${HUB:-}" != etcd ] || kedge_stop "$work/hub"
for batch in {1..10}; do
	{ echo && seq -f "put $keys.$batch-%g x" 100 && echo && echo; } | store txn >/dev/null
done
"$kedge" fleet approve last 2>/dev/null
check "the stored entries are bounded" prints 1000 count_keys
[ "${HUB:-}" != etcd ] || fleet_hub_start --audit-log-path "$work/trail"
check "the newest entry is recorded" eventually prints 1 lines '.object == "last"'
check "no entry is recorded again" prints 26 lines .reported_user
finish
