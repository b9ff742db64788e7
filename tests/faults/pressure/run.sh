#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Rude clients, many clients and big requests on kedge and on a real etcd: what can be seen from outside
# is compared, kedge's memory is held to the bounds of docs/internals/bounds.md, and a probe shows that nobody else
# is held up. Ends with "N passed, N failed"; exit 77 = nothing could be tested.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

usage() {
	cat <<USAGE
usage: run.sh [--long] [--only NAME,NAME] [--kedge PATH] [--no-etcd] [-v]
  --long          ten times as much of everything
  --only NAMES    these cases
  --kedge PATH    the program under test (default build/kedge)
  --no-etcd       kedge alone: nothing is compared
  --heavy         kedge is built with a sanitizer: its memory is told, not held to a bound
  -v              tell all that was seen
USAGE
}

kedge=$root/build/kedge etcd=1 args=()
while [ $# -gt 0 ]; do
	case $1 in
	--long) args+=(-long) ;;
	--heavy) args+=(-heavy) ;;
	--only) args+=(-only "$2"); shift ;;
	--kedge) kedge=$2; shift ;;
	--no-etcd) etcd='' ;;
	-v) args+=(-v) ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done

need_kedge
if [ -n "$etcd" ]; then
	reference_etcd
	etcd=$bin/etcd
fi
go_tool pressuretest
data=$(memory_folder pressure)
trap 'rm -rf "$data"' EXIT
ulimit -n "$(ulimit -Hn)"
"$tool" -kedge "$kedge" -etcd "$etcd" -data "$data" "${args[@]}"
