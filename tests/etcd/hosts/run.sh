#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE]: what k3s, vcluster and Kamaji ask of their store, call for call, is answered by a kedge, and by the box
# of a pair that follows, as by an etcd.  Ends with "N passed, N failed[, N skipped]".
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/servers.sh
. "$here/../../lib/servers.sh"

kedge=${1:-$root/build/kedge}
servers_begin
go_tool hosts
etcd_start etcd "$etcd_bin"
pair_create first second
for name in kedge first second; do serve $name; done
for name in etcd kedge first second; do await $name "$(url_of $name)/readyz"; done
within 60 ask second '.role == "follows"' pair status || die "the pair does not form"

for host in k3s vcluster kamaji; do
	"$tool" "$(url_of etcd)" $host >"$work/expected" && [ -s "$work/expected" ] || die "etcd does not answer $host"
	for store in kedge second; do
		check "$host at $store" diff "$work/expected" <("$tool" "$(url_of $store)" $host)
	done
done
finish
