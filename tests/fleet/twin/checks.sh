# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # work and kedge are the caller's
#
# Helpers for the tests of `kedge twin` and `kedge fleet serve`. Sourced after tests/sync/partition/sites.sh.

# shellcheck source=tests/lib/checks.sh
. "$root/tests/lib/checks.sh"

background() { # NAME COMMAND...: the output goes to $work/NAME/log
	mkdir -p "$work/$1"
	"${@:2}" </dev/null >"$work/$1/log" 2>&1 &
	echo $! >"$work/$1/kedge.pid" # so that sites_stop ends it
}

exits_with() { # STATUS NAME: of a background command
	local pid status=0
	pid=$(cat "$work/$2/kedge.pid")
	until_true 60 is_gone "$pid" || return
	wait "$pid" || status=$?
	echo "status $status: $(tail -n 5 "$work/$2/log")"
	[ "$status" = "$1" ]
}

is_gone() { ! alive "$1"; }

is_ready() { # NAME: of a background service
	until_true 240 grep -s 'the API server is ready\|^kedge: cannot\|has exited' "$work/$1/log"
	grep 'the API server is ready' "$work/$1/log" || { tail -n 8 "$work/$1/log" && false; }
}
