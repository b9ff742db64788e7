#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# versions.sh : a hub works on etcd 3.5, an early 3.6 and 3.7: with TLS 1.2 only, with the documented role, with a learner
# as its first endpoint, and with an object above the request limit. It also notices that etcd is full.
# Ends with "N passed, N failed"; exit 77 = an etcd cannot be built.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/sync/hub/single.sh
. "$here/single.sh"

root() { "${bare[@]}" "$etcd_bin/etcdctl" --endpoints "$url" --cacert "$work/etcd.crt" ${login:+--user root:secret} "$@"; }
arrives() { root get "/sites/$name$prefix/$1" --keys-only | grep . >/dev/null; }
is_usable() { ask "$hub" '.etcd == "good"' status; }

replicates() { # WITH WHAT; uses `hub` and `name`
	check "$version: the hub starts $1" is_usable
	is_usable >/dev/null || return
	site_start "$name" "$hub" --max-request-bytes 3000000
	site up a=1
	check "$version: a write reaches etcd $1" arrives up
	root put "/sites/$name$prefix/down" '{"data":{"a":"2"}}' >/dev/null
	check "$version: a write reaches the site $1" eval '[ "$(site down)" = a=2 ]'
}

with_learner() {
	hub=learner-hub-$version name=learner
	local learner=learner-$version
	reserve "$learner" "$learner-peer"
	local peer=http://127.0.0.1:${ports[$learner-peer]}
	until_true 30 root member add "$learner" --learner --peer-urls "$peer" || die "cannot add a learner to etcd $version"
	etcd_start "$learner" "$bin" "${tls[@]}" --initial-cluster-state existing \
		--initial-cluster "$etcd=http://127.0.0.1:${ports[$etcd-peer]},$learner=$peer"
	hub_start "$hub" --sync-etcd "https://127.0.0.1:${ports[$learner]},$url" --sync-etcd-cacert "$work/etcd.crt"
	replicates "with TLS 1.2 and a learner as the first endpoint"
	for each in "$hub" "$name" "$learner"; do end_process "$work/$each.pid" KILL; done
}

with_role() {
	hub=role-hub-$version name=role
	{
		root user add root:secret && root user grant-role root root && root role add hub &&
			root role grant-permission hub readwrite /sites /sitet && root user add kedge:secret &&
			root user grant-role kedge hub && root auth enable
	} >/dev/null 2>&1 || die "cannot enable authentication in etcd $version"
	login=yes
	with_password hub_start "$hub" --sync-etcd "$url" --sync-etcd-cacert "$work/etcd.crt"
	replicates "with the documented role" || return
	site huge a=@1572800
	site huger a=@2500000
	root role add other >/dev/null # a change of permissions makes older tokens stale
	site after a=1
	check "$version: replication continues after objects above the limit" arrives after
	check "$version: they are set aside" metric_is "$hub" "kedge_sync_too_large_for_etcd{site=\"$name\"}" 2
	for _ in $(seq 60); do head -c 1000000 /dev/zero | root put /filler >/dev/null 2>&1 || break; done
	patience=90
	check "$version: the hub notices that etcd is full" metric_is "$hub" kedge_hub_etcd_full 1
	patience=40
}

servers_begin
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$work/etcd.key" -out "$work/etcd.crt" \
	-subj /CN=etcd -days 2 -addext subjectAltName=IP:127.0.0.1 2>/dev/null || die "cannot create a certificate"
scheme=https
# 3.5.7 supports nothing newer than TLS 1.2. 3.6.5 allows Maintenance.Status only for root.
for version in v3.5.7 v3.6.5 current; do
	bin=$etcd_bin
	[ $version = current ] || bin=$("$here/../../kube/build-old-etcd.sh" $version | tail -n 1)
	[ -n "$bin" ] || exit "$SKIPPED"
	tls=(--cert-file "$work/etcd.crt" --key-file "$work/etcd.key")
	[ $version = v3.5.7 ] || tls+=(--tls-max-version TLS1.2)
	etcd=etcd-$version login=
	etcd_start "$etcd" "$bin" "${tls[@]}" --quota-backend-bytes 33554432 --bcrypt-cost 4
	url=https://127.0.0.1:${ports[$etcd]}
	with_learner
	with_role
	for file in "$work"/*.pid; do end_process "$file" KILL; done
	rm -rf "$work"/learner "$work"/role "$work"/*.token
done
finish
