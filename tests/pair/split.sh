#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Two boxes of a pair with the policy `available` write apart, again and again, while either is killed, and every
# write that was answered is looked for: split.py. Ends with "N passed, N failed[, N skipped]", N the times apart.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

usage() {
	cat <<USAGE
usage: split.sh [--hub | --deferred] [--rounds N] [--seed N] [--kedge PATH]
  --hub          the pair is a site of a hub, which writes, too
  --deferred     instead, a site with pair-light-writes is killed and loses power (deferred.py)
  --rounds N     so often they are parted (default 5), half a minute each
  --seed N       of what is written, and who is killed
  --kedge PATH   the program under test (default build/kedge)
USAGE
}

program=split.py hub='' rounds=5 seed=$RANDOM kedge=$root/build/kedge
while [ $# -gt 0 ]; do
	case $1 in
	--hub) hub=--hub ;;
	--deferred) program=deferred.py; export PAIR_LIGHT_WRITES=1 ;;
	--rounds) rounds=$2; shift ;;
	--seed) seed=$2; shift ;;
	--kedge) kedge=$2; shift ;;
	-h | --help) usage; exit 0 ;;
	*) usage >&2; exit 2 ;;
	esac
	shift
done
kedge=$(realpath "$kedge")
need_kedge
if [ "$(id -u)" != 0 ] || [ ! -w /dev/fuse ] || ! unshare --mount --pid --net --fork true 2>/dev/null; then
	finish "hosts and disks need root, namespaces and /dev/fuse"
fi
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-split.XXXXXX")
unshare --mount --pid --net --fork --kill-child --mount-proc python3 "$here/$program" $hub "$kedge" "$work" "$rounds" \
	"$seed" || die "seed $seed; data and logs are in $work"
rm -rf "$work"
