#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# authentication.sh [KEDGE] : a lock-out by `auth enable` is reported until it is resolved, a server whose clients work
# reports none, and a lost root password can be reset offline.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
need_tool jq jq
chmod 755 "$work"
cd "$work" || exit 1
url=https://127.0.0.1:$port
metrics=http://127.0.0.1:$(free_port)
page=http://127.0.0.1:$(free_port)
flags=(--cert-dir "$work/tls" --listen-client-urls "$url,unix://$work/socket" --advertise-client-urls "$url"
	--listen-metrics-urls "$metrics" --listen-admin-urls "$page" --bcrypt-cost 4)
token=

not() { ! "$@"; }
ask() { # PATH JSON: through the unix socket
	curl -sf -m 20 --unix-socket socket ${token:+-H "Authorization: $token"} "http://localhost/v3/$1" -d "$2" >answer
}
login() { token= && ask auth/authenticate "{\"name\":\"root\",\"password\":\"$1\"}" && token=$(jq -r .token answer); }
login_fails() { # USER ERROR
	curl -s -m 20 --unix-socket socket http://localhost/v3/auth/authenticate -d "{\"name\":\"$1\"}" >said
	says "$2" said
}
read_with_certificate() { # a gRPC Range of the key "a", because a certificate names no user in JSON requests
	printf '\0\0\0\0\3\n\1a' | curl -s -m 20 --http2 --cacert tls/ca.crt --cert tls/client.crt --key tls/client.key \
		-H 'content-type: application/grpc' --data-binary @- -D headers -o answer "$url/etcdserverpb.KV/Range"
	grep -q '^grpc-status: 0' headers
}
state_is() { [ "$("$kedge" status --data-dir data --output json | jq -r .authentication.state)" = "$1" ]; }
doctor() { "$kedge" doctor --data-dir data "${flags[@]}" >said; }
doctor_finds() { doctor; says "^$1 *authentication: " said; }
page_says() { curl -s -m 20 "$1" >said && says "$2" said; }
reset() { printf %b "$1" | "$kedge" auth reset-root-password --data-dir "${2:-data}" >said 2>&1; }
refuses() { ! reset "${@:2}" && says "$1" said; }

# --- the lock-out
start data "${flags[@]}" || die "kedge does not start"
ask auth/user/add '{"name":"root","password":"lost"}'
ask auth/user/grant '{"user":"root","role":"root"}'
ok "status is silent while authentication is off" state_is null
ask auth/enable '{}'
ok "enabling it is a warning at once" state_is warning
ok "which is logged" until_true 10 grep 'warn.*locks out clients.*unix socket.*user add client' log
ok "and found by doctor" doctor_finds WARNING
stop
start data "${flags[@]}"
ok "and logged at each start" until_true 10 grep 'warn.*locks out clients' log
for _ in $(seq 10); do read_with_certificate; done
ok "repeated refusals are critical" state_is critical
ok "doctor fails" not doctor
ok "and names the remedy" says 'user grant-role client root' said
"$kedge" status --data-dir data >said
ok "so does status" says 'user grant-role client root' said
ok "so does the status page" page_says "$page/" 'user grant-role client root'
ok "a metric reports it" page_says "$metrics/metrics" '^kedge_auth_lockout 2'
ok "/readyz?verbose mentions it" page_says "$metrics/readyz?verbose" 'authentication warning'
ok "the server stays ready" [ "$(curl -sf "$metrics/readyz")" = ok ]
ok "a snapshot needs no user" "$kedge" snapshot save snapshot --data-dir data >said

login lost
ask auth/user/add '{"name":"client","options":{"no_password":true}}'
ok "a user without permissions resolves nothing" state_is critical
ok "it cannot log in with an empty password" login_fails client 'no password user'
ok "nor can an unknown user" login_fails nobody 'invalid user ID'
ask auth/user/grant '{"user":"client","role":"root"}'
ok "the remedy lets the certificate in" read_with_certificate
ok "and ends the report" state_is ok
ok "in doctor too" doctor_finds ok
stop
start data "${flags[@]}"
ok "a working setup has no warning after a start" until_true 10 state_is ok
ok "nor in its log" not grep 'locks out' log
token=
ok "the socket still needs a password" not ask kv/range '{"key":"YQ=="}'
ok "which is reported when a client tries it" state_is warning

login lost
ask auth/user/delete '{"name":"client"}'
stop
start data "${flags[@]}"
login wrong
login lost
ask kv/put '{"key":"YQ==","value":"Yg=="}'
ok "a server with only password clients has no warning" state_is ok

# --- the size limit
grant_mib() { # LETTER: a permission for a key of 1 MiB
	{ printf '{"name":"big","perm":{"key":"'; head -c 1048576 /dev/zero | tr '\0' "$1" | base64 -w0; printf '"}}'; } >request
	curl -s -m 20 --unix-socket socket -H "Authorization: $token" http://localhost/v3/auth/role/grant -d @request >answer
}
ask auth/role/add '{"name":"big"}'
for letter in a b c d; do grant_mib $letter; done
ok "the refusal at the size limit names it" says 'users and roles would exceed their size limit of 4 MiB' answer
ok "a deletion works at the limit" ask auth/role/delete '{"role":"big"}'

# --- a lost root password
ok "the reset refuses while the server runs" refuses 'in use' 'new\n'
stop
ok "an empty password is refused" refuses empty '\n'
ok "a long password is refused" refuses '72 bytes' "$(printf %073d 0)"
ok "UTF-16 is refused" refuses UTF-16 'n\0e\0w\0'
ok "a wrong directory is refused" refuses 'check --data-dir' 'new\n' missing
ok "and not created" [ ! -e missing ]
owner=$(id -u)
if [ "$owner" = 0 ]; then
	owner=65534
	rm -f data/kedge.lock data/kedge.seen
	chown -R "$owner" data
fi
ok "a password from a Windows editor is accepted" reset '\xef\xbb\xbfnew one\r\n'
ok "all files belong to the owner of the data" prints_nothing find data ! -uid "$owner"
start data "${flags[@]}"
ok "the reset is in the audit trail" until_true 10 grep "audit.*auth reset-root-password.*uid $(id -u)" log
ok "the old password is invalid" not login lost
ok "the new password works" login 'new one'
ask kv/range '{"key":"YQ=="}'
ok "the keys are unchanged" says Yg== answer
stop

"$kedge" pair create --data-dir data --address "127.0.0.1:$(free_port)" >said
ok "a member of a pair is refused with the steps" refuses 'kedge pair leave' 'other\n'
start fresh "${flags[@]}"
stop
ok "a database without root is refused" refuses 'no user root' 'new\n' fresh
count_end
