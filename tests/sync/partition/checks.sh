# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# The opening of a test of a hub and its sites without Kubernetes: programs, a folder that goes away at the end,
# checks that are sentences, and keys by etcdctl.
#
# Sourced with the name of the test; gives root, kedge, ETCD_BIN, work and all of sites.sh.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
kedge=${KEDGE:-$root/build/kedge}
need_tool jq jq
need_tool python3 python3
ETCD_BIN=$("$root/tests/kube/build-etcd.sh" | tail -n 1) || exit $?
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-$1.XXXXXX")
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
trap 'sites_stop; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP

passed=0 failed=0
check() { # SENTENCE COMMAND...
	local sentence=$1
	shift
	if "$@" >"$work/check.log" 2>&1; then
		passed=$((passed + 1))
		echo "ok    $sentence"
	else
		failed=$((failed + 1))
		echo "FAIL  $sentence"
		head -n 10 "$work/check.log" | sed 's/^/      /'
	fi
}
check_own() { # of what only a hub with a database of its own has
	[ "${HUB:-}" = etcd ] || check "$@"
}
says() { # TEXT COMMAND...: its output has the text, whatever its status
	local text=$1 out
	shift
	out=$("$@" 2>&1)
	grep -qF -- "$text" <<<"$out" || {
		echo "no '$text' in: $out"
		return 1
	}
}
put() { # DIR KEY VALUE
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$1")" put "$2" "$3" >/dev/null
}
value() { # DIR KEY
	"$ETCD_BIN/etcdctl" --endpoints "$(keys_endpoint "$1")" get --print-value-only "$2"
}
is_value() { # DIR KEY VALUE
	local found
	found=$(value "$1" "$2") || return 1
	[ "$found" = "$3" ] || {
		echo "$2 is '$found', not '$3'"
		return 1
	}
}
soon() { # COMMAND...: as soon as it is true; only a failure takes the whole minute
	until_true 60 "$@" || "$@"
}

checks_end() {
	echo "$passed passed, $failed failed"
	[ "$failed" -eq 0 ]
}
