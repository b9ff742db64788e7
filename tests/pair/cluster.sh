#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# cluster.sh [KEDGE] : a pair looks like one etcd cluster, compares its settings, and merges leases and rules correctly.
# shellcheck disable=SC2317 # ok and until_true call the functions
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../cli/lib.sh"
cd "$work" || exit 1
address=127.0.0.1:$(free_port) token=
declare -A urls=([a]=http://127.0.0.1:$(free_port) [b]=http://127.0.0.1:$(free_port) [c]=http://127.0.0.1:$(free_port))
declare -A members

member() { # NAME [FLAG...] : starts it, with the same name and advertised URL as the other member
	"$kedge" serve --data-dir "$1" --listen-client-urls "${urls[$1]}" --advertise-client-urls http://127.0.0.1:2379 \
		--auth-token-ttl 3 --bcrypt-cost 4 --sync-rules "$1.yaml" "${@:2}" 2>>"$1.log" &
	members[$1]=$!
	pids+=($!)
}
end() { { kill "-$2" "${members[$1]}" && wait "${members[$1]}"; } 2>/dev/null; } # NAME SIGNAL
pair() { "$kedge" pair "${@:2}" --data-dir "$1" --output json; } # NAME COMMAND...
is() { [ "$(pair "$1" status | jq -r .role)" = "$2" ]; }
ask() { curl -s -m 10 ${token:+-H "Authorization: $token"} "${urls[$1]}/v3/$2" -d "${3:-{\}}"; } # NAME PATH [JSON]
holds() { ask "$1" "$2" "$3" | jq -en "input | $4" >/dev/null; } # NAME PATH JSON FILTER
key() { printf '"key":"%s"' "$(printf %s "$1" | base64 -w0)"; }
write() { holds "$1" kv/put "{$(key "$2"),\"value\":\"$(printf %s "$3" | base64 -w0)\",\"lease\":${4:-0}}" .header; }
has() { holds "$1" kv/range "{$(key "$2")}" '.kvs'; }
lacks() { holds "$1" kv/range "{$(key "$2")}" '.header and (.kvs | not)'; }
term() { ask "$1" maintenance/status | jq -ern input.header.raft_term; }
metric() { curl -s -m 10 "${urls[$1]}/metrics" | awk -v name="$2" '$1 == name { print $2 }'; }
leader_metrics() { [ "$(metric "$1" etcd_server_has_leader) $(metric "$1" etcd_server_is_leader)" = "$2" ]; }
mismatches() { # NAME SETTING... : exactly these differ
	[ "$(curl -s -m 10 "${urls[$1]}/metrics" | sed -n 's/^kedge_pair_setting_mismatch{setting="\(.*\)"} 1$/\1/p' | xargs)" = "${*:2}" ]
}
backup_warnings() { # NAME COUNT : the backup succeeds, with so many lines on standard error
	"$kedge" snapshot save backup --data-dir "$1" >/dev/null 2>warnings && [ "$(wc -l <warnings)" = "$2" ]
}
config_map() { printf '{"apiVersion":"v1","data":{"x":"%s"},"kind":"ConfigMap","metadata":{"name":"m","namespace":"n","uid":"u"}}' "$1"; }

printf 'profile: twin\nrules:\n  - key: configmaps\n    existence: delete-wins\n' >a.yaml
printf 'profile: twin\nrules:\n  - key: configmaps\n    existence: update-wins\n' | tee b.yaml >c.yaml
pair a create --address "$address" | jq -r .token | "$kedge" pair join - --data-dir b >/dev/null
member a --quota-backend-bytes 2147483648 # the default, which is no mismatch
member b --max-txn-ops 64
ok "members with different settings form a pair" until_true 30 is b follows
until_true 10 is a leads

# --- settings -----------------------------------------------------------------------------------
for name in a b; do
	ok "$name reports the settings that differ" until_true 10 mismatches $name max-txn-ops sync-rules
	ok "$name logs them" says '"setting":"max-txn-ops"' $name.log
done
cp b.yaml a.yaml
kill -HUP "${members[a]}"
ok "a reload of the rules clears their mismatch at the other member" until_true 10 mismatches b max-txn-ops

# --- one cluster --------------------------------------------------------------------------------
ok "the process keeps its name after restarting itself" [ "$(cat "/proc/${members[b]}/comm")" = "$(cat "/proc/${members[a]}/comm")" ]
ok "both members report the same term" prints "$(term a)" term b
ok "the leader's metrics say that it leads" leader_metrics a '1 1'
ok "the follower's metrics say that it has a leader" leader_metrics b '1 0'
for name in a b; do
	ok "$name lists two names and two peer URLs" holds $name cluster/member/list '{}' \
		'(.members | map(.name) | unique | length) == 2 and (.members | map(.peerURLs[]) | unique | length) == 2'
	ok "$name lists the shared loopback URL only for itself" holds $name cluster/member/list '{}' \
		'[.members[] | select(.clientURLs) | .ID] == [.header.member_id]'
	ok "a backup at $name has no warning" backup_warnings $name 0
done

curl -s -N -m 60 "${urls[b]}/v3/watch" -d "{\"create_request\":{$(key watched)}}" >watch &
pids+=($!)
until_true 10 test -s watch
before=$(term a) changes=$(metric a etcd_server_leader_changes_seen_total)
pair a switch >/dev/null
until_true 10 is a follows
ok "a switchover raises the term" [ "$(term a)" -gt "$before" ]
ok "a switchover counts as a leader change" [ "$(metric a etcd_server_leader_changes_seen_total)" -gt "$changes" ]
write a watched 1
ok "an open watch reports the new term" until_true 10 jq -es --arg term "$(term b)" '.[1].result.header.raft_term == $term' watch
pair b switch >/dev/null
until_true 10 is b follows

# --- tokens -------------------------------------------------------------------------------------
ask a auth/user/add '{"name":"root","password":"pw"}' >/dev/null
ask a auth/user/grant '{"user":"root","role":"root"}' >/dev/null
ask a auth/enable >/dev/null
log_in() { token=$(token='' ask a auth/authenticate '{"name":"root","password":"pw"}' | jq -r .token); }
log_in
idle=$token
log_in
for _ in $(seq 9); do
	sleep 0.5
	has b watched
done
ok "a token that was used only at the follower is valid at the leader" write a watched 2
token=$idle ok "an unused token expires" holds b kv/range "{$(key watched)}" '.code == 16'
log_in
ask a auth/disable >/dev/null
token=

# --- a split brain ------------------------------------------------------------------------------
map=/registry/configmaps/n/m
write a $map "$(config_map old)"
ask a lease/grant '{"ID":16,"TTL":3}' >/dev/null
while :; do ask a lease/keepalive '{"ID":16}'; sleep 0.3; done >/dev/null 2>&1 &
pids+=($!)
disown
ok "a client holds a lock" write a lock 1 16
before=$(term a)
end a KILL
until_true 10 is b waits
ok "a waiting member has no leader" leader_metrics b '0 0'
ok "its health check gives etcd's reason" [ "$(curl -s -m 10 "${urls[b]}/health" | jq -r .reason)" = 'RAFT NO LEADER' ]
ok "a backup of a waiting member has a warning" backup_warnings b 1
ok "a backup of a stopped member has a warning" backup_warnings a 1
until_true 10 pair b go-on
ok "the lease expires at the isolated member" until_true 20 lacks b lock
ok "a failover raises the term" [ "$(term b)" -gt "$before" ]
holds b kv/deleterange "{$(key $map)}" .deleted
end b KILL
cp a.yaml update-wins.yaml
echo 'profile: twin' >a.yaml
member a
until_true 20 is a 'leads alone' || until_true 10 pair a go-on
cp update-wins.yaml a.yaml
kill -HUP "${members[a]}"
ok "the other member updates the deleted object" until_true 10 write a $map "$(config_map new)"
member b
ok "the members merge" until_true 30 is b follows
ok "the lock is still held" has b lock
ok "the merge follows the reloaded --sync-rules" has b $map
ok "equal settings clear the mismatch" mismatches a

# --- the term after leaving, and in the next pair -----------------------------------------------
end b TERM
until_true 10 is a 'leads alone'
before=$(term a)
end a TERM
pair a leave >/dev/null
member a
until_true 10 has a $map
ok "the term does not fall when a member leaves its pair" [ "$(term a)" -gt "$before" ]
before=$(term a)
end a TERM
pair a create --address "$address" | jq -r .token | "$kedge" pair join - --data-dir c >/dev/null
for name in a c; do
	openssl genpkey -algorithm ed25519 -out $name.key
	member $name --auth-token "jwt,sign-method=EdDSA,priv-key=$name.key"
done
until_true 30 is c follows
ok "nor in its next pair" [ "$(term a)" -gt "$before" ]
ok "whose new member reports the same term" prints "$(term a)" term c
ok "different JWT keys are a mismatch" until_true 10 mismatches c auth-token-key
end c TERM
openssl pkey -in a.key -pubout -out a.pub
member c --auth-token jwt,sign-method=EdDSA,pub-key=a.pub
ok "the public half of the same key is none" until_true 20 mismatches a
end c TERM
end a TERM
echo 'rules: [' >c.yaml
timeout 10 "$kedge" serve --data-dir c --listen-client-urls "${urls[c]}" --advertise-client-urls "${urls[c]}" --sync-rules c.yaml 2>>c.log
ok "a member refuses to start with an invalid rule file" [ $? = 1 ]
count_end
