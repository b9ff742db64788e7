#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# refusals.sh [OLD_KEDGE] : a site distinguishes permanent from temporary refusals, also if the site or its hub runs
# an older release, by default the last.
# Exit status 77 means that a program cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"
patience=${PATIENCE_S:-$patience}

new=$kedge
old=${1:-$("$here/../../upgrade/build.sh")} || exit

is_in_sync() { ask "$1" '.peers[0].state == "even"' status; }
needs_token() { ask "$1" 'any(.problems[]; .condition == "refused")' status; }
only_waits() { ask "$1" '."failed-step" == "admission" and all(.problems[]; .condition != "refused")' status; }

try_refusals() { # NAME HUB_PROGRAM SITE_PROGRAM
	local hub=$1 kedge=$3 each
	kedge=$2 hub_start "$hub"
	for each in paused removed replaced original; do
		site_start "$hub-$each" "$hub"
		check "$hub: the site $each connects" is_in_sync "$hub-$each"
	done
	{
		"$2" pause --site "$hub-paused" --data-dir "$work/$hub" &&
			"$2" site remove "$hub-removed" --data-dir "$work/$hub" &&
			"$2" site replace "$hub-replaced" --data-dir "$work/$hub"
	} >"$work/commands.log" 2>&1 || die "cannot change the sites of $hub: $(tail -n 1 "$work/commands.log")"
	check "$hub: a paused site only waits" only_waits "$hub-paused"
	check "$hub: a removed site needs a token" needs_token "$hub-removed"
	check "$hub: a replaced site needs a token" needs_token "$hub-replaced"

	end_process "$work/$hub-original.pid" TERM
	cp -a "$work/$hub-original" "$work/$hub-copy"
	serve "$hub-original"
	check "$hub: the original reconnects" is_in_sync "$hub-original"
	serve "$hub-copy"
	check "$hub: a duplicate needs a token" needs_token "$hub-copy"
	end_process "$work/$hub-copy.pid" TERM
	serve "$hub-copy"
	check "$hub: a restarted duplicate needs a token" needs_token "$hub-copy"
	for each in "$work/$hub"*.pid; do end_process "$each" KILL; done
}

servers_begin
try_refusals current "$new" "$new"
try_refusals old-site "$new" "$old"
try_refusals old-hub "$old" "$new"
finish
