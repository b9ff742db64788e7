#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# claimed.sh : a site that writes nothing moves to another hub while its first one is frozen. That one wakes up, and both
# must soon agree where the site is. Ends with "N passed, N failed"; exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
# shellcheck source=tests/sync/hub/sites.sh
. "$here/sites.sh"

hubs_begin
for i in 0 1; do
	hub_start "$i"
	is_up "${client_ports[$i]}"
done
site_add berlin
site_start berlin

is_even_at() {
	"$kedge" status --data-dir "$work/hub$1" --output json | jq -en 'input | .sites[] | select(.state == "even")' >/dev/null
}
is_even() { is_even_at 0 || is_even_at 1; }
until_true 20 is_even
sleep 3 # it links anew with its first certificate
until_true 20 is_even || die "the site is even at no hub"
first=1
is_even_at 0 && first=0

end_process "$work/berlin.pid" KILL
sleep 2
kill -STOP "$(cat "$work/hub$first.pid")"
site_start berlin
until_true 60 is_even_at $((1 - first)) || die "the site did not move"
kill -CONT "$(cat "$work/hub$first.pid")"
sleep 4 # the site's first call may still come through there

if until_true 45 both_tell berlin; then
	echo "1 passed, 0 failed"
else
	say "not both hubs tell of the site: $(cat "$work"/told?)"
	echo "0 passed, 1 failed"
	exit 1
fi
