#!/tools/sh
# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=dash
# supervise.sh COMMAND... : runs an API server again until the Pod stops or its command line is wrong (status 2).
# A container that exits would fail the release, although it only waits for the hub or for its site.
trap 'kill $! 2>/dev/null; wait; exit 0' TERM INT
while :; do
	"$@" &
	wait $!
	[ $? != 2 ] || exit 2
	sleep 5 &
	wait $!
done
