#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# troubles.sh : a hub whose etcd is away, too old, has no leader, is full, does not trust it, or belongs to others says so,
# writes nothing, and goes on by itself when that is mended. It names keys that are no site's. Ends with "N passed, N failed";
# exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/servers.sh
. "$here/../../lib/servers.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
patience=20
need_tool openssl openssl
servers_begin
reserve etcd

etcdctl() { ctl "$etcd_port" "$@"; }

hub_on_etcd() { # NAME FLAGS...: with a CA of its own
	local bare=("${bare[@]}" ${password:+"ETCD_SYNC_ETCD_USER=kedge" "ETCD_SYNC_ETCD_PASSWORD=$password"})
	serve "$1" --sync-listen "127.0.0.1:$(free_port)" --sync-etcd "$scheme://127.0.0.1:$etcd_port" "${@:2}"
}

status() { "$kedge" status --data-dir "$work/$1" 2>&1; }
says() { status "$1" | grep "$2" || { status "$1" && false; }; }
is_good() { says "$1" 'etcd: *healthy'; }
one_hub() { [ "$(etcdctl get --prefix /sites.hub/live/ --keys-only | grep -c .)" = 1 ]; }

scheme=http etcd_port=${ports[etcd]} password=""

# --- away, and somebody else's ----------------------------------------------------------------------------------------
hub_on_etcd hub
check "a hub without its etcd runs, and says why" says hub 'connection refused'
etcd_start etcd "$etcd_bin"
check "it goes on when the etcd is there" is_good hub
hub_on_etcd stranger
check "a hub with another CA is told" says stranger 'another CA'
check "and is not among the hubs" one_hub
stop stranger

# --- a wrong --etcd-prefix --------------------------------------------------------------------------------------------
"$kedge" site add berlin --data-dir "$work/hub" --address 127.0.0.1:1 >/dev/null 2>&1
is_silent() { omits stray-key status hub; }
for key in /sites/berln/registry/pods/a/b /sites/berlin/pods/a/b; do
	etcdctl put "$key" x >/dev/null
	check "that $key is no site's is said" says hub "stray-key: *$key"
	etcdctl del "$key" >/dev/null
	check "and no more when it is gone" is_silent
done
etcdctl put /sites/berlin/registry/pods/a/b x >/dev/null

# --- too old ----------------------------------------------------------------------------------------------------------
version=$(etcdctl endpoint status --write-out json | jq -r '.[0].Status.version')
old_port=$(free_port)
launch older python3 "$here/older.py" "$old_port" "$etcd_port" "$version" "3.4.${version##*.}"
before=$(etcdctl get --prefix /sites --keys-only)
etcd_port=$old_port hub_on_etcd late --sync-ca "$work/hub/sync/ca.pem"
check "an etcd that is too old is named" says late "version is 3.4.* needs 3.5 or newer"
check "and nothing is written there" prints "$before" etcdctl get --prefix /sites --keys-only
stop late
stop older

# --- full -------------------------------------------------------------------------------------------------------------
stop etcd
etcd_start etcd "$etcd_bin" --quota-backend-bytes 2000000
until_true 20 etcdctl endpoint health
head -c 600000 /dev/urandom | base64 -w0 >"$work/big"
for i in 1 2 3 4; do etcdctl put "other/$i" <"$work/big" >/dev/null 2>&1; done
check "a full etcd is named" says hub 'etcd: *full'
etcdctl del --prefix other/ >/dev/null 2>&1
revision=$(etcdctl endpoint status --write-out fields | sed -n 's/^"Revision" : //p')
etcdctl compact "$revision" >/dev/null && etcdctl defrag >/dev/null && etcdctl alarm disarm >/dev/null
check "it goes on when there is room" is_good hub
stop hub

# --- users ------------------------------------------------------------------------------------------------------------
etcdctl user add root:r >/dev/null && etcdctl user grant-role root root >/dev/null
etcdctl role add hub >/dev/null && etcdctl user add kedge:secret >/dev/null && etcdctl user grant-role kedge hub >/dev/null
etcdctl auth enable >/dev/null
hub_on_etcd hub
check "that it wants a user is said" says hub 'user and a password'
stop hub
password=wrong hub_on_etcd hub
check "a wrong password is named" says hub 'invalid user ID or password'
stop hub
password=secret hub_on_etcd hub
check "a role that is too small is named" says hub 'permission denied'
etcdctl --user root:r role grant-permission hub readwrite /sites /sitet >/dev/null
check "it goes on with the right one" is_good hub
stop hub
etcdctl --user root:r auth disable >/dev/null
stop etcd

# --- certificates -----------------------------------------------------------------------------------------------------
certificate() { # NAME FROM UNTIL EXTENSIONS
	openssl req -newkey rsa:2048 -nodes -keyout "$work/$1.key.new" -out "$work/$1.csr" -subj "/CN=$1" 2>/dev/null
	printf '%s\n' "$4" >"$work/$1.ext"
	openssl ca -batch -config "$work/ca.conf" -startdate "$2" -enddate "$3" -in "$work/$1.csr" -extfile "$work/$1.ext" \
		-out "$work/$1.crt.new" -notext 2>/dev/null || die "no certificate for $1"
	mv "$work/$1.key.new" "$work/$1.key" && mv "$work/$1.crt.new" "$work/$1.crt"
}
openssl req -x509 -newkey rsa:2048 -nodes -keyout "$work/ca.key" -out "$work/ca.crt" -subj /CN=ca -days 3650 2>/dev/null
touch "$work/index"
echo 01 >"$work/serial"
cat >"$work/ca.conf" <<END
[ca]
default_ca = it
[it]
database = $work/index
serial = $work/serial
new_certs_dir = $work
certificate = $work/ca.crt
private_key = $work/ca.key
default_md = sha256
policy = any
unique_subject = no
[any]
commonName = supplied
END
certificate etcd 20200101000000Z 20990101000000Z $'subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth'
certificate hub 20200101000000Z 20210101000000Z 'extendedKeyUsage=clientAuth'
scheme=https
etcd_launch etcd "$etcd_bin" --cert-file "$work/etcd.crt" --key-file "$work/etcd.key" --trusted-ca-file "$work/ca.crt" --client-cert-auth
hub_on_etcd hub --sync-etcd-cacert "$work/ca.crt" --sync-etcd-cert "$work/hub.crt" --sync-etcd-key "$work/hub.key"
check "a certificate that has ended is named" says hub 'expired at 2021-01-01'
certificate hub 20200101000000Z 20990101000000Z 'extendedKeyUsage=clientAuth'
check "the new one is read by itself" is_good hub
stop hub
stop etcd

# --- most members away ------------------------------------------------------------------------------------------------
members_start
scheme=http etcd_port=${members_ports[0]}
hub_on_etcd lone
check "a hub on three members is good" is_good lone
crash m1
crash m2
check "that the last one has no leader is said" says lone 'no leader'
member_start 1
check "it goes on when there is one" is_good lone

finish
