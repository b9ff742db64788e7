#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [KEDGE] : certificate names, read-only clients, the audit trail of users and roles, and the end of open access,
# with etcdctl and the JSON gateway, on one server and on both members of a pair. Exit 77: etcdctl cannot be built.
# shellcheck disable=SC2317 # ok and until_true call the functions
set -u
root=$(realpath "$(dirname "$0")/../../..")
# shellcheck source=tests/cli/lib.sh
. "$root/tests/cli/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"
need_tool openssl openssl
need_tool jq jq
reference_etcd
cd "$work" || exit 1
patience=${PATIENCE:-20}

new_certificate() { # FILE SUBJECT [FLAG...]
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -keyout "$1.key" -out "$1.crt" \
		-subj "$2" "${@:3}" 2>/dev/null
}
sign() { new_certificate "$@" -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false -addext subjectAltName=IP:127.0.0.1; }
new_certificate ca /CN=ca
sign server /CN=server
sign root /O=admins/CN=root
sign app /CN=app
sign monitor /DC=example/CN=Users/CN=monitor
sign comma "/CN=Doe, Jane"
sign two /CN=root/CN=app
flags=(--cert-file server.crt --key-file server.key --client-cert-auth --trusted-ca-file ca.crt --bcrypt-cost 4
	--client-cert-read-only-cn "monitor, Doe, Jane" --audit-writes)

# The clients connect to $url. The first argument is the certificate.
ctl_command() { command=("$bin/etcdctl" --endpoints "$url" --cacert ca.crt --cert "$1.crt" --key "$1.key" "${@:2}"); }
curl_command() { command=(curl -sN --cacert ca.crt --cert "$1.crt" --key "$1.key" "$url$2" "${@:3}"); }
ctl() { ctl_command "$@" && "${command[@]}" >out 2>&1; }
http() { curl_command "$@" -m 10 && "${command[@]}" >out 2>&1; }
denied() { ! ctl "$@" && says 'permission denied' out; }
b64() { printf %s "$1" | base64 -w0; }
login() { http app /v3/auth/authenticate -d "{\"name\":\"$1\",\"password\":\"secret-$1\"}" && jq -r .token out; }
not() { ! "$@"; }
soon() { until_true "$patience" "$@"; }

declare -A clients
background() { # NAME : runs $command, with its output in the file NAME
	"${command[@]}" >"$1" 2>&1 </dev/null &
	clients[$1]=$!
	pids+=($!)
	disown
}
open_ctl() { ctl_command "${@:2}" && background "$1"; }
open_json() { curl_command app "/v3/$2" -d "$3" -H "Authorization: $token" && background "$1"; } # NAME PATH BODY
has_ended() { ! alive "${clients[$1]}"; }
ends_with() { soon has_ended "$1" && says "$2" "$1"; }
count_is() { ctl root get --prefix --count-only -w fields "$1" && grep -q "\"Count\" : $2\$" out; }
is_watching() { ctl root put "$2" "$3" && grep -q -e "$3" -e "$(b64 "$3")" "$1"; } # NAME KEY VALUE

has_entry() { jq -se "any($1)" "$trail" >/dev/null; }
audited() { ok "$setup: the audit trail has $1" soon has_entry "$1"; }

read_only_clients() {
	local words path
	for words in "endpoint health" "endpoint status" "alarm list" "member list" "get health"; do
		# shellcheck disable=SC2086 # several words
		ok "$setup: a read-only client runs $words" ctl monitor $words
	done
	for path in /health /readyz /livez /version /metrics; do
		ok "$setup: a read-only client gets $path" http monitor $path -f
	done
	ok "$setup: it lists alarms as JSON" http monitor /v3/maintenance/alarm -f -d '{"action":"GET"}'
	for words in ACTIVATE DEACTIVATE; do
		http monitor /v3/maintenance/alarm -d "{\"action\":\"$words\",\"alarm\":\"NOSPACE\"}"
		ok "$setup: it cannot $words an alarm" says 'permission denied' out
	done
	for words in "put k v" "del k" "lease grant 5" "compact 1" "defrag" "lock k true" "user add mallory:secret-m"; do
		# shellcheck disable=SC2086
		ok "$setup: it cannot run $words" denied monitor $words
	done
	ok "$setup: a read-only name may contain a comma" denied comma put k v
}

add_tenant() { # NAME : a user and role for the keys below NAME/
	ctl root user add "$1:secret-$1" && ctl root role add "$1" && ctl root user grant-role "$1" "$1" &&
		ctl root role grant-permission "$1" --prefix readwrite "$1/"
}

enabling_authentication() {
	local name
	ctl root user add root:secret-root && ctl root user grant-role root root
	for name in app amy bob; do add_tenant $name; done
	token=
	open_json anonymous watch "{\"create_request\":{\"key\":\"$(b64 bob/k)\"}}"
	open_ctl unknown monitor watch bob/k
	open_ctl certified app watch app/k
	open_ctl prepared app --user bob:secret-bob watch bob/k
	for name in anonymous unknown prepared; do soon is_watching $name bob/k before; done
	soon is_watching certified app/k before
	ctl root auth enable
	ctl root put bob/k protected
	ok "$setup: auth enable ends an anonymous watch" ends_with anonymous 'authentication was enabled'
	ok "$setup: ... before its next event" not grep -q "$(b64 protected)" anonymous
	ok "$setup: ... and the watch of a certificate that is no user" ends_with unknown 'permission denied'
	ok "$setup: a watch whose client has a password misses nothing" soon grep -q protected prepared
	ok "$setup: the last common name is the user" denied two user list
	ok "$setup: root's token does not let a read-only client write" denied monitor --user root:secret-root put k v
}

removing_access() {
	local name lease
	token=$(login amy)
	open_ctl holder root elect amy/e first
	open_ctl lock_holder root lock amy/l
	soon count_is amy/ 2
	open_ctl watch app --user amy:secret-amy watch amy/k
	open_json json_watch watch "{\"create_request\":{\"key\":\"$(b64 amy/k)\"}}"
	open_json observe election/observe "{\"name\":\"$(b64 amy/e)\"}"
	open_json campaign election/campaign "{\"name\":\"$(b64 amy/e)\"}"
	open_json lock lock/lock "{\"name\":\"$(b64 amy/l)\"}"
	ok "$setup: two clients wait" soon count_is amy/ 4
	ctl root role add unrelated
	for name in watch json_watch; do
		ok "$setup: $name survives an unrelated change" soon is_watching $name amy/k before
	done
	sleep 1 # The periodic check runs, and must end nothing.
	for name in observe campaign lock; do ok "$setup: $name survives it too" not has_ended $name; done
	ctl root role revoke-permission amy --prefix amy/
	ctl root put amy/k revoked
	for name in watch json_watch observe campaign lock; do
		ok "$setup: $name ends with its permission" ends_with $name 'permission denied'
	done
	ok "$setup: no event follows the change" not grep -q -e revoked -e "$(b64 revoked)" watch json_watch
	ok "$setup: the waiters leave no keys" soon count_is amy/ 3

	ctl root lease grant 600
	lease=$(cut -d ' ' -f 2 out)
	open_ctl renewal app lease keep-alive "$lease"
	soon grep -q keepalived renewal
	ok "$setup: a certificate's watch has survived all this" soon is_watching certified app/k later
	ctl root user delete app
	ok "$setup: it ends with its user" ends_with certified 'permission denied'
	ok "$setup: so does the keep-alive stream" soon grep -q '"user":"app","method":"LeaseKeepAlive"' "$log"
	ok "$setup: the other user's watch continues" soon is_watching prepared bob/k last
	ctl root role delete bob
	ok "$setup: ... until its role is deleted" ends_with prepared 'permission denied'
}

changing_a_password() {
	add_tenant eve
	token=$(login eve)
	open_json stolen watch "{\"create_request\":{\"key\":\"$(b64 eve/k)\"}}"
	soon is_watching stolen eve/k before
	ctl root user passwd eve --interactive=false <<<secret-other
	http app /v3/kv/range -H "Authorization: $token" -d "{\"key\":\"$(b64 eve/k)\"}"
	ok "$setup: a new password invalidates the token" says 'invalid auth token' out
	ok "$setup: its watch outlasts the password" soon is_watching stolen eve/k later
	ctl root user revoke-role eve eve
	ok "$setup: it ends when the role is revoked" ends_with stolen 'permission denied'
}

audit_trail() {
	local by_root='.user == "root" and .result == "done"'
	token=$(login root)
	http app /v3/auth/user/changepw -H "Authorization: $token" -d '{"name":"amy","password":"secret-new"}'
	ctl app --user root:secret-root put by-token v
	ctl app --user bob:secret-bob user grant-role bob root
	http app /v3/auth/disable -d '{}'
	ctl root user revoke-role amy amy
	ctl root user delete nobody
	ctl root auth disable
	audited ".verb == \"user add\" and .object == \"amy\" and $by_root and .authenticated_by == \"certificate\""
	audited ".verb == \"user grant-role\" and .object == \"root\" and .detail == \"role root\" and $by_root"
	audited '.verb == "role grant-permission" and .detail == "readwrite, key amy/, range end amy0"'
	for verb in "auth enable" "auth disable" "role add" "role delete" "role revoke-permission" "user revoke-role"; do
		audited ".verb == \"$verb\" and $by_root"
	done
	audited ".verb == \"user passwd\" and $by_root and .authenticated_by == \"token\" and .certificate == \"app\""
	audited ".verb == \"put\" and .object == \"by-token\" and $by_root and .certificate == \"app\""
	audited '.verb == "user grant-role" and .user == "bob" and .result == "etcdserver: permission denied"'
	audited '.verb == "auth disable" and .user == null and .certificate == "app" and .level == "warn"'
	audited '.verb == "lease revoke" and .user == "kedge" and .authenticated_by == "server"'
	audited '.verb == "user delete" and .result == "etcdserver: user name not found"'
	ok "$setup: a read-only client's attempt is recorded" grep -q '"object":"mallory","user":"monitor".*denied' ./*.trail
	ok "$setup: each change has one entry" [ "$(cat ./*.trail | grep -c '"verb":"auth enable"')" = 1 ]
	ok "$setup: no password, hash or token is recorded" not grep -F -e secret- -e '$2a$' -e "$token" ./*.trail "$log"
}

scenarios() { # SETUP TRAIL LOG
	setup=$1 trail=$2 log=$3
	read_only_clients
	enabling_authentication
	removing_access
	changing_a_password
	audit_trail
	kill -9 "${clients[@]}" 2>/dev/null
	rm ./*.trail
}

url=https://127.0.0.1:$port
start single "${flags[@]}" --audit-log-path single.trail
scenarios "one server" single.trail log
ok "the server stops cleanly" stop
start allowed "${flags[@]}" --client-cert-allowed-cn root,monitor
ok "the last common name is the allowed one" http monitor /health -f
ok "an earlier one is not" not http two /health -f
stop

# A JWT expires, and every change of the users outdates it. Neither ends a watch that is still permitted.
start jwt "${flags[@]}" --auth-token "jwt,sign-method=ES256,priv-key=server.key,ttl=3s"
ctl root user add root:secret-root && ctl root user grant-role root root && add_tenant amy && ctl root auth enable
token=$(login amy)
open_json jwt_watch watch "{\"create_request\":{\"key\":\"$(b64 amy/k)\"}}"
soon is_watching jwt_watch amy/k before
is_expired() { http app /v3/kv/range -H "Authorization: $token" -d '{"key":"eA=="}' && grep -q 'invalid auth token' out; }
ok "the JWT expires" soon is_expired
ctl root role add unrelated
ok "its watch continues" soon is_watching jwt_watch amy/k later
ctl root user delete amy
ok "and ends with its user" ends_with jwt_watch 'permission denied'
stop

"$kedge" pair create --data-dir a --address "127.0.0.1:$(free_port)" --output json >out
"$kedge" pair join "$(grep -o 'kedgepair1[^"]*' out)" --data-dir b >out
for member in a b; do
	url=https://127.0.0.1:$(free_port)
	command=("$kedge" serve --data-dir "$member" --listen-client-urls "$url" --advertise-client-urls "$url" "${flags[@]}"
		--audit-log-path "$member.trail")
	background "$member.log"
done
clients=()
follows() { "$kedge" pair status --data-dir b --output json | grep -E '"role": *"follows"' >/dev/null; }
ok "the pair is formed" until_true 30 follows
scenarios "a follower" a.trail b.log
count_end
