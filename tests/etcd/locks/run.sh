#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Takes kedge and a real etcd through one story of locks and elections: what they answer must be the same, word
# for word. Ends with "N passed, N failed[, N skipped]"; exit 77 = nothing could be compared.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

kedge=${1:-$root/build/kedge}
need_kedge
reference_etcd
data=$(memory_folder locks)
trap 'rm -rf "$data"' EXIT
go_tool locks

tell() { # who, command...
	local who=$1
	shift
	TMPDIR=$data "$tool" "$@" --data-dir="{dir}" --listen-client-urls="{url}" --advertise-client-urls="{url}" \
		>"$data/$who" 2>"$data/$who.log" || tail -n 20 "$data/$who.log"
}

tell etcd "$bin/etcd" --listen-peer-urls="{peer}" --initial-advertise-peer-urls="{peer}" \
	--initial-cluster="default={peer}"
tell kedge "$kedge" serve
# A deliberate difference (tests/etcd/README.md): etcd tells the candidate whose lease has ended that it leads.
sed -i 's/^campaign 24: revision .*/campaign 24: Unknown "election: session is expired"/' "$data/etcd"
if [ "$(grep -c '^---' "$data/etcd")" -eq 8 ] && diff "$data/etcd" "$data/kedge"; then
	passed=1
else
	failed=1
fi
finish
