#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# locks.sh [KEDGE] : a Lock or Campaign call that fails leaves no key, with authentication, at shutdown and in an HA
# pair. tests/unit/rpc/test_lock.c has the cases that need no real connection.
# shellcheck disable=SC2317 # until_true and ok call some functions
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cd "$work" || exit 1
token='' root=''

b64() { printf %s "$1" | base64 -w0; }
ask() { curl -s -m 20 ${token:+-H "Authorization: $token"} "$url/v3/$1" -d "$2"; } # PATH JSON
login() { token='' ask auth/authenticate "{\"name\":\"$1\",\"password\":\"pw\"}" | jq -r .token; }
grant() { for id; do token=$root ask lease/grant "{\"TTL\":600,\"ID\":$id}" >/dev/null; done; }
key_field() { token=$root ask kv/range "{\"key\":\"$(b64 "$1")\"}" | jq -ern "input | select(.header) | .kvs[0].$2 // 0"; }
has_version() { [ "$(key_field "$1" version)" = "$2" ]; } # KEY VERSION; a missing key has version 0
unlock() { token=$root ask lock/unlock "{\"key\":\"$(b64 "$1")\"}" >/dev/null; }
begin() { # lock/lock|election/campaign NAME LEASE : leaves the process in $client, and its answer in NAME-LEASE
	curl -s -m 60 ${token:+-H "Authorization: $token"} "$url/v3/$1" -d "{\"name\":\"$(b64 "$2")\",\"lease\":$3}" >"$2-$3" &
	client=$!
	pids+=("$client")
}
disconnect() { kill "$1" && wait "$1"; } 2>/dev/null
queue() { # PATH NAME : lease 1 holds the lock, and lease 2 waits for it
	begin "$1" "$2" 1
	wait "$client"
	begin "$1" "$2" 2
	until_true 10 has_version "$2/2" 1 || die "the second client does not wait for $2: $(cat "$2-2")"
}
add_user() { # NAME : a user with a role of the same name
	token=$root ask auth/user/add "{\"name\":\"$1\",\"password\":\"pw\"}"
	token=$root ask auth/role/add "{\"name\":\"$1\"}"
	token=$root ask auth/user/grant "{\"user\":\"$1\",\"role\":\"$1\"}"
} >/dev/null
enable_auth() {
	add_user root
	ask auth/enable '{}' >/dev/null
	root=$(login root)
	token=$root
}

check_failed_waiters() { # PLACE
	local path name
	for path in lock/lock election/campaign; do
		name=$1-${path#*/}
		add_user "$name"
		token=$root ask auth/role/grant "{\"name\":\"$name\",\"perm\":{\"permType\":\"READWRITE\",
			\"key\":\"AA==\",\"range_end\":\"AA==\"}}" >/dev/null
		token=$(login "$name")
		queue "$path" "$name"
		token=$root
		ask auth/role/delete "{\"role\":\"$name\"}" >/dev/null
		unlock "$name/1"
		wait "$client"
		ok "$name: a waiter without permission gets an error" says 'permission denied' "$name-2"
		ok "$name: its key is removed" until_true 10 has_version "$name/2" 0
	done
	queue lock/lock "$1-gone"
	disconnect "$client"
	ok "$1: the key of a disconnected waiter is removed" until_true 10 has_version "$1-gone/2" 0
}

# --- one server ---------------------------------------------------------------------------------
start single --bcrypt-cost 4
grant 1 2
enable_auth
check_failed_waiters single
queue election/campaign stop
stop
wait "$client"
ok "a shutdown ends a wait with an error" says 'server stopped' stop-2
start single
root=$(login root)
ok "a shutdown removes the waiter's key" has_version stop/2 0
ok "a shutdown keeps the leader's key" has_version stop/1 1
stop

# --- an HA pair ---------------------------------------------------------------------------------
leader=$url follower=http://127.0.0.1:$(free_port) token='' root=''
member() { # DIRECTORY URL
	"$kedge" serve --data-dir "$1" --listen-client-urls "$2" --advertise-client-urls "$2" --bcrypt-cost 4 2>>log &
	pid=$!
	pids+=("$pid")
}
has_role() { "$kedge" pair status --data-dir "$1" --output json | grep -E "\"role\": *\"$2\"" >/dev/null; }
"$kedge" pair create --data-dir a --address "127.0.0.1:$(free_port)" --output json | grep -o 'kedgepair1[^"]*' |
	"$kedge" pair join - --data-dir b >/dev/null
member a "$leader"
leader_pid=$pid
member b "$follower"
until_true 20 has_role b follows && until_true 20 curl -sf "$follower/readyz" || die "the pair does not start"
grant 1 2
enable_auth
url=$follower
check_failed_waiters follower

# The client repeats its call through the leader before the follower notices the end of the first call.
queue lock/lock repeated
first=$client
url=$leader begin lock/lock repeated 2
ok "the other member takes the key over" until_true 10 has_version repeated/2 2
disconnect "$first"
queue lock/lock barrier # When this key is gone, the follower has also handled the disconnection above.
disconnect "$client"
until_true 10 has_version barrier/2 0
unlock repeated/1
ok "the repeated call gets the lock" until_true 10 grep -q '"key"' repeated-2
ok "the end of the first call does not remove its key" has_version repeated/2 2

# Both calls wait until the end. The member that did not write the key last must rewrite it.
queue lock/lock both
url=$leader begin lock/lock both 2
until_true 10 has_version both/2 2
unlock both/1
ok "a member rewrites a key before it reports success" until_true 10 has_version both/2 3

queue lock/lock follower-stop
stop
url=$leader
ok "a follower that shuts down removes its waiter's key" until_true 20 has_version follower-stop/2 0
pid=$leader_pid
stop
count_end
