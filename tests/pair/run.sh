#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# What clients see at the two boxes of a pair: etcd's own client asks both, while nothing happens and while the
# leader changes, dies, or is missed. Ends with "N passed, N failed[, N skipped]".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

usage() {
	cat <<USAGE
usage: run.sh [--short] [--only TEXT] [--kedge PATH]
  --short       some seconds: without the times in which nobody leads
  --only TEXT   scenarios whose name has this
  --kedge PATH  the program under test (default build/kedge)
USAGE
}

kedge=$root/build/kedge extra=()
while [ $# -gt 0 ]; do
	case $1 in
	--short) extra+=(-short) ;;
	--only) extra+=(-only "$2"); shift ;;
	--kedge) kedge=$2; shift ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done
need_kedge

here=$here/judge
go_tool judge
data=$(memory_folder pair)
trap 'rm -rf "$data"' EXIT
"$tool" -kedge "$kedge" -data "$data" "${extra[@]}"
