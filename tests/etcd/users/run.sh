#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE [SEED [STEPS]]] : asks kedge and a real etcd the same random questions in the names of users whose
# rights change. What they answer must be the same, word for word. Ends with "N passed, N failed[, N skipped]"; exit
# 77 = nothing could be compared.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

kedge=${1:-$root/build/kedge}
seed=${2:-1}
steps=${3:-2000}
need_kedge
reference_etcd
data=$(memory_folder users)
trap 'rm -rf "$data"' EXIT
go_tool users

tell() { # who, command...
	local who=$1
	shift
	TMPDIR=$data "$tool" --seed="$seed" --steps="$steps" -- "$@" --data-dir="{dir}" --bcrypt-cost=4 \
		--listen-client-urls="{url}" --advertise-client-urls="{url}" >"$data/$who" 2>"$data/$who.log" ||
		tail -n 20 "$data/$who.log"
}

tell etcd "$bin/etcd" --listen-peer-urls="{peer}" --initial-advertise-peer-urls="{peer}" \
	--initial-cluster="default={peer}"
tell kedge "$kedge" serve
if [ "$(wc -l <"$data/etcd")" -ge "$steps" ] && diff "$data/etcd" "$data/kedge"; then
	passed=1
else
	say "seed $seed"
	failed=1
fi
finish
