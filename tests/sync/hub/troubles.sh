#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# troubles.sh : a hub whose etcd is away, too old, has no leader, is full, does not trust it, or belongs to others says so,
# writes nothing, and goes on by itself when that is mended. It names keys that are no site's. Ends with "N passed, N failed";
# exit 77 = there is no etcd to ask.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
# shellcheck source=tests/sync/hub/members.sh
. "$here/members.sh"
build=${BUILD:-$here/../../../build/release}
kedge=$build/kedge
passed=0 failed=0

etcd_bin=$("$here/../../kube/build-etcd.sh" | tail -n 1) || exit $?
[ -n "$etcd_bin" ] || exit "$SKIPPED"
need_tool openssl openssl
work=$(mktemp -d)

stop_all() {
	local file
	for file in "$work"/*.pid; do end_process "$file" KILL; done
	rm -rf "$work"
}
trap stop_all EXIT

check() { # NAME COMMAND...
	local name=$1
	shift
	if until_true 20 "$@"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		say "FAILED: $name; the hub says: $(status hub | head -n 12)"
	fi
}

etcd_start() { # FLAGS...
	"${bare[@]}" "$etcd_bin/etcd" --name m0 --data-dir "$work/m0" --log-level error \
		--listen-client-urls "$scheme://127.0.0.1:$etcd_port" --advertise-client-urls "$scheme://127.0.0.1:$etcd_port" \
		--listen-peer-urls "http://127.0.0.1:$peer" --initial-advertise-peer-urls "http://127.0.0.1:$peer" \
		--initial-cluster "m0=http://127.0.0.1:$peer" "$@" >>"$work/m0.log" 2>&1 &
	echo $! >"$work/etcd.pid"
	disown
}

etcdctl() { "${bare[@]}" "$etcd_bin/etcdctl" --endpoints "$scheme://127.0.0.1:$etcd_port" "$@"; }

hub_start() { # NAME FLAGS...
	local name=$1 client
	shift
	client=$(free_port)
	"${bare[@]}" ${password:+"ETCD_SYNC_ETCD_USER=kedge" "ETCD_SYNC_ETCD_PASSWORD=$password"} "$kedge" serve --data-dir "$work/$name" \
		--listen-client-urls "http://127.0.0.1:$client" --advertise-client-urls "http://127.0.0.1:$client" \
		--sync-listen "127.0.0.1:$(free_port)" --sync-etcd "$scheme://127.0.0.1:$etcd_port" "$@" >>"$work/$name.log" 2>&1 &
	echo $! >"$work/$name.pid"
	disown
}

status() { "$kedge" status --data-dir "$work/$1" 2>&1; }
says() { status "$1" | grep "$2" >/dev/null; }
is_good() { says "$1" 'etcd: *healthy'; }
one_hub() { [ "$(etcdctl get --prefix /sites.hub/live/ --keys-only | grep -c .)" = 1 ]; }

scheme=http etcd_port=$(free_port) peer=$(free_port) password=""

# --- away, and somebody else's ----------------------------------------------------------------------------------------
hub_start hub
check "a hub without its etcd runs, and says why" says hub 'connection refused'
etcd_start
check "it goes on when the etcd is there" is_good hub
hub_start stranger
check "a hub with another CA is told" says stranger 'another CA'
check "and is not among the hubs" one_hub
end_process "$work/stranger.pid" TERM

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
python3 "$here/older.py" "$old_port" "$etcd_port" "$version" "3.4.${version##*.}" &
echo $! >"$work/older.pid"
disown
before=$(etcdctl get --prefix /sites --keys-only)
etcd_port=$old_port hub_start late --sync-ca "$work/hub/sync/ca.pem"
check "an etcd that is too old is named" says late "version is 3.4.* needs 3.5 or newer"
check "and nothing is written there" prints "$before" etcdctl get --prefix /sites --keys-only
end_process "$work/late.pid" TERM
end_process "$work/older.pid" TERM

# --- full -------------------------------------------------------------------------------------------------------------
end_process "$work/etcd.pid" TERM
etcd_start --quota-backend-bytes 2000000
until_true 20 etcdctl endpoint health
head -c 600000 /dev/urandom | base64 -w0 >"$work/big"
for i in 1 2 3 4; do etcdctl put "other/$i" <"$work/big" >/dev/null 2>&1; done
check "a full etcd is named" says hub 'etcd: *full'
etcdctl del --prefix other/ >/dev/null 2>&1
revision=$(etcdctl endpoint status --write-out fields | sed -n 's/^"Revision" : //p')
etcdctl compact "$revision" >/dev/null && etcdctl defrag >/dev/null && etcdctl alarm disarm >/dev/null
check "it goes on when there is room" is_good hub
end_process "$work/hub.pid" TERM

# --- users ------------------------------------------------------------------------------------------------------------
etcdctl user add root:r >/dev/null && etcdctl user grant-role root root >/dev/null
etcdctl role add hub >/dev/null && etcdctl user add kedge:secret >/dev/null && etcdctl user grant-role kedge hub >/dev/null
etcdctl auth enable >/dev/null
hub_start hub
check "that it wants a user is said" says hub 'user and a password'
end_process "$work/hub.pid" TERM
password=wrong hub_start hub
check "a wrong password is named" says hub 'invalid user ID or password'
end_process "$work/hub.pid" TERM
password=secret hub_start hub
check "a role that is too small is named" says hub 'permission denied'
etcdctl --user root:r role grant-permission hub readwrite /sites /sitet >/dev/null
check "it goes on with the right one" is_good hub
end_process "$work/hub.pid" TERM
etcdctl --user root:r auth disable >/dev/null
end_process "$work/etcd.pid" TERM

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
etcd_start --cert-file "$work/etcd.crt" --key-file "$work/etcd.key" --trusted-ca-file "$work/ca.crt" --client-cert-auth
hub_start hub --sync-etcd-cacert "$work/ca.crt" --sync-etcd-cert "$work/hub.crt" --sync-etcd-key "$work/hub.key"
check "a certificate that has ended is named" says hub 'expired at 2021-01-01'
certificate hub 20200101000000Z 20990101000000Z 'extendedKeyUsage=clientAuth'
check "the new one is read by itself" is_good hub
end_process "$work/hub.pid" TERM
end_process "$work/etcd.pid" TERM

# --- most members away ------------------------------------------------------------------------------------------------
rm -rf "$work/m0"
members_start
scheme=http etcd_port=${members_ports[0]}
hub_start lone
check "a hub on three members is good" is_good lone
end_process "$work/m1.pid" KILL
end_process "$work/m2.pid" KILL
check "that the last one has no leader is said" says lone 'no leader'
member_start 1
check "it goes on when there is one" is_good lone

echo "$passed passed, $failed failed"
[ "$failed" = 0 ]
