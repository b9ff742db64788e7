#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# config.sh [KEDGE] : the configuration as people get it wrong: every mistake at once, with line, key and mend.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
top=$(realpath "$(dirname "$0")/../..")
cd "$work" || exit 1
check() { "$kedge" config check "$@" >out 2>&1; }
names() { ok "$1" says "^conf.yaml, line $2: $3" out; } # NAME LINE REST

# --- check ----------------------------------------------------------------------------------------------
cat >conf.yaml <<'YAML'
data-dri: /var/lib/kedge
listen-client-urls: http://127.0.0.1:2379,unix:///run/k.sock
advertise-client-urls: http://127.0.0.1:2379
listen-metrics-urls: http://0.0.0.0:2379
max-txn-ops: many
max-txn-ops: 5
log-level: loud
auto-compaction-retention: soon
client-transport-securty:
  cert-file: /x
client-transport-security:
  key-file: /y
  client-cert-auth: perhaps
grpc-keepalive-timeout: [1s, {a: b}]
YAML
check conf.yaml
ok "a file with mistakes is exit status 2" [ $? = 2 ]
names "a slip in a name, with the right one" 1 'data-dri: unknown option; did you mean data-dir?'
names "an address that is taken twice" 4 'listen-metrics-urls: .* listen-client-urls;'
names "a wrong type" 5 'max-txn-ops: .*"many"; .*integer'
ok "an option that is there twice" says "^warning: conf.yaml, line 6: max-txn-ops: .*line 5" out
names "a word that is none" 7 'log-level: .*"loud"; .*debug, info'
names "a time that is none" 8 'auto-compaction-retention: .*"soon".*; .*30m'
names "a slip in the name of a section" 9 'unknown section .*; .*client-transport-security'
names "half of a pair" 12 'key-file: .*--cert-file'
names "a yes that is none" 13 'client-cert-auth: .*"perhaps"; .*true or false'
names "a list that is none" 14 '.*scalar values'
ok "and all of them at once" [ "$(wc -l <out)" = 10 ]
"$kedge" config check conf.yaml --output json >out
ok "for programs, too" [ "$(jq '.findings | length' out)" = 10 ]
timeout 10 "$kedge" serve --config-file conf.yaml 2>out
ok "a server refuses it with exit status 2" [ $? = 2 ]
ok "and names them all" [ "$(grep -c "^kedge: conf.yaml, line " out)" = 9 ]

printf 'data-dir: /d\nname: [a\n' >conf.yaml
check conf.yaml
ok "half of a file is exit status 2" [ $? = 2 ]
names "and the line where it breaks off" 3 'not valid YAML: .*; .*missing colon'
printf 'name:\xc2\xa0a\n\n# a comment\nlog-level: warn\n' >conf.yaml
check conf.yaml
names "a no-break space above a comment is named" 4 'not valid YAML: .*U+00A0'
check none.yaml
ok "a file that is not there is exit status 2" [ $? = 2 ]
ok "and named" says '^none.yaml: .*No such file.*; check' out
printf 'listen-client-urls: https://127.0.0.1:1\nadvertise-client-urls: https://127.0.0.1:1\n' >conf.yaml
check conf.yaml
names "https without a certificate" 1 'listen-client-urls: https needs a certificate .*; set cert-file'
printf 'listen-client-urls: 127.0.0.1:2379\nadvertise-client-urls: http://127.0.0.1:1\nsync-listen: 2390\n' >conf.yaml
check conf.yaml
names "an address without a scheme" 1 'listen-client-urls: URL scheme must be'
names "a port without a host" 3 'sync-listen: .*"2390".*HOST:PORT'
check --data-dir=/d --lgo-level=info
ok "flags are checked, too" says 'defined: -lgo-level; did you mean log-level?' out
check "$top/deploy/kedge.yaml"
ok "what the package brings is right" [ $? = 0 ]
: >conf.yaml
check conf.yaml
ok "an empty file is right" [ $? = 0 ]

# --- show -----------------------------------------------------------------------------------------------
printf 'name: "a: b"\ndata-dir: d\nadvertise-client-urls: http://127.0.0.1:1\n' >conf.yaml
"$kedge" config show conf.yaml >shown.yaml
ok "show says who said it" says '^data-dir: d  *# conf.yaml, line 2$' shown.yaml
check shown.yaml
ok "and is a configuration itself" [ $? = 0 ]
ok "that says the same" cmp <("$kedge" config show conf.yaml | sed 's/ *#.*//') <("$kedge" config show shown.yaml | sed 's/ *#.*//')
ETCD_NAME=x ETCD_LOG_LEVEL=warn "$kedge" config show --name=y --output json >out
ok "a flag wins over its variable" [ "$(jq -r '.name.value + .name.from' out)" = y--name ]
ok "and a variable over the default" [ "$(jq -r '."log-level".from' out)" = ETCD_LOG_LEVEL ]
"$kedge" config show --all conf.yaml >out
ok "--all shows defaults" says '^max-txn-ops: 128  *# default$' out
cat >etcd <<'END'
ETCD_NAME=null
ETCD_HEARTBEAT_INTERVAL=100
ETCD_OPTS="--max-txn-ops 5"
DAEMON_ARGS="--client-cert-auth --trusted-ca-file '/etc/etcd/the ca.crt' --peer-auto-tls"
END
echo "ETCD_CORS=$(printf 'http://page%d.example,' $(seq 400))last" >>etcd
"$kedge" config show etcd >shown.yaml 2>out
ok "show converts an environment file without reading the files that it names" [ $? = 0 ]
ok "with the flags of DAEMON_ARGS" says "^trusted-ca-file: '/etc/etcd/the ca.crt'  *# etcd, line 4$" shown.yaml
ok "and with a long value in full" says ',last  *#' shown.yaml
ok "show prints warnings" says 'warning: etcd, line 3: ETCD_OPTS: these flags are ignored' out
ok "and names the options that it leaves out" says 'left out: peer-auto-tls,heartbeat-interval' out
values() { "$kedge" config show "$@" --output json 2>/dev/null | jq -cn 'input | map_values(.value)'; }
ok "the converted file has the same values" prints "$(values etcd)" values shown.yaml
own=(--cert-dir tls --cert-file c --key-file k --trusted-ca-file ca)
"$kedge" config show "${own[@]}" >shown.yaml 2>out
ok "and keeps the client-cert-auth that cert-dir implies" prints "$(values "${own[@]}")" values shown.yaml
refuses() { "$kedge" config show bad >out 2>&1; [ $? = 2 ] && says "$1" out; }
iconv -t UTF-16 etcd >bad
ok "an environment file in UTF-16 is refused as such" refuses 'is UTF-16.*save the file as UTF-8'
{ echo ETCD_NAME=a && yes '# comment' | head -n 30000 && echo ETCD_CLIENT_CERT_AUTH=true; } >bad
ok "an oversized environment file is refused, not truncated" refuses 'larger than'
echo 'DAEMON_ARGS="--client-cert-auth false --help"' >bad
ok "a stray word in DAEMON_ARGS is refused" refuses 'line 1: "false" in DAEMON_ARGS is not a valid flag'
"$kedge" config 2>out
ok "config alone is exit status 2" [ $? = 2 ]
# --- what a server says and does with it ------------------------------------------------------------------
export ETCD_DATADIR=/nowhere ETCD_LOG_OUTPUTS='"stderr"'
ok "a server starts" start "$work/data" --name one --initial-advertise-peer-urls http://b:2380,http://a:2380
ok "and names a variable with a slip" says '"where":"ETCD_DATADIR".*did you mean ETCD_DATA_DIR?' "$work/log"
ok "and one in quotes" says 'literal quotes.*"where":"ETCD_LOG_OUTPUTS"' "$work/log"
unset ETCD_DATADIR ETCD_LOG_OUTPUTS
members() { grpc etcdserverpb.Cluster/MemberList "" | xxd -r -p | tr -cs '[:graph:]' ' '; }
ok "the member list has the peer URLs it was given" eval 'members | grep "one .*http://a:2380 .*http://b:2380" >/dev/null'
stop
start "$work/data" --name one
ok "also after a start that says none" eval 'members | grep "one .*http://a:2380 .*http://b:2380" >/dev/null'
json() { curl -s -m 5 "$url/v3/$1" -d "$2" >out; }
json cluster/member/list '{}'
json cluster/member/update "{\"ID\":$(jq '.members[0].ID' out),\"peerURLs\":[\"http://c:2380\"]}"
json maintenance/downgrade '{"action":"ENABLE","version":"3.6"}'
{ kill -9 "$pid" && wait "$pid"; } 2>/dev/null
start "$work/data" --name one --initial-advertise-peer-urls http://a:2380,http://b:2380
ok "a member's update outlasts kill -9 and the same flag" eval 'members | grep "one .*http://c:2380" >/dev/null'
curl -s -m 5 "$url/version" >out
ok "and so does a downgrade" says '"etcdserver":"3.7.3","etcdcluster":"3.6.0","storage":"3.6.0"' out
json maintenance/downgrade '{"action":"CANCEL"}'
stop
start "$work/data" --name one
ok "the update outlasts a start that says none" eval 'members | grep "one .*http://c:2380" >/dev/null'
curl -s -m 5 "$url/version" >out
ok "a downgrade that was cancelled stays so" says '"etcdcluster":"3.7.0"' out
stop
start "$work/data" --name one --initial-advertise-peer-urls http://d:2380
ok "other peer URLs at a start count" eval 'members | grep "one .*http://d:2380" >/dev/null'
stop

# what etcd 3.7.3 answers to the same requests
http=127.0.0.1:$(free_port)
start "$work/data" --host-whitelist good.example --cors http://page.example --listen-client-http-urls "http://$http"
code() { curl -s -m 5 -o out -D headers -w '%{http_code}' "$@"; }
for at in "$url" "http://$http"; do
	ok "a name that is not listed gets status 421" [ "$(code "$at/health")" = 421 ]
	ok "and is told the option" says 'host-whitelist "127.0.0.1"' out
	ok "one that is listed is served" [ "$(code -H 'Host: good.example' -H 'Origin: http://page.example' "$at/health")" = 200 ]
	ok "and a listed page may read it" says '^Access-Control-Allow-Origin: http://page.example' headers
	code -H 'Host: good.example' -H 'Origin: http://other.example' "$at/health" >/dev/null
	ok "but no other" eval 'grep -q ^HTTP headers && ! grep -i access-control headers'
done
put
ok "gRPC has no such names" has_data
stop

# Files that were meant as drop-ins are named, and backups are not.
mkdir -p near/kedge{,.yaml,.yml}.d
printf '%s\n' "data-dir: $work/near/data" {listen,advertise}"-client-urls: $url" >near/kedge.yaml
missed=(near/kedge.yaml.d/{a.yml,b.YAML,c.yaml.txt,'d.yaml ',e.conf,90-local} near/kedge{,.yml}.d/f.yaml)
for file in "${missed[@]}" near/kedge.yaml.d/{README,ca.crt,90-a~,.a.yaml.swp,'#a.yaml#',.#a.yml} \
	near/kedge.yaml.d/50-a.y{a,}ml{'~',.bak,.orig,.dpkg-old,.ucf-dist,.rpmnew,.disabled}; do
	echo 'log-level: invalid' >"$file"
done
echo 'name: linked' >near/kedge.yaml.d/linked.yml
ln -s linked.yml near/kedge.yaml.d/linked.yaml
warns_of_missed() { diff <(jq -r '(.findings[]? // .).where // empty | select(startswith("near/"))' "$1" | sort) \
	<(printf '%s\n' "${missed[@]}" | sort); }
"$kedge" config check near/kedge.yaml --output json >near/check
ok "misnamed drop-ins are not read" [ $? = 0 ]
ok "the check names them" warns_of_missed near/check
"$kedge" doctor near/kedge.yaml --output json >near/doctor
ok "the doctor names them" warns_of_missed near/doctor
start "$work/near/data" --config-file near/kedge.yaml
ok "the server names them" warns_of_missed log
touch near/kedge.yaml.d/later.yml
kill -HUP "$pid"
ok "a reload names a new one" until_true 60 grep -q later.yml log
stop

# allowed-cn is in etcd's file alone
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.crt -subj /CN=ca -days 9 2>/dev/null
for name in server apiserver stranger; do
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $name.key -out $name.csr -subj /CN=$name 2>/dev/null
	openssl x509 -req -in $name.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 9 -out $name.crt 2>/dev/null \
		-extfile <(echo 'subjectAltName=IP:127.0.0.1')
done
secure=https://127.0.0.1:$port
cat >tls.yaml <<YAML
data-dir: $work/data
listen-client-urls: $secure
advertise-client-urls: $secure
client-transport-security:
  cert-file: $work/server.crt
  key-file: $work/server.key
  trusted-ca-file: $work/ca.crt
  client-cert-auth: true
  allowed-cn: [somebody else, apiserver]
YAML
"$kedge" serve --config-file tls.yaml 2>log & pid=$!
pids+=("$pid")
get() { curl -s -m 5 --cacert ca.crt --cert "$1.crt" --key "$1.key" "$secure/livez"; }
for _ in $(seq 100); do [ "$(get apiserver)" = ok ] && break; sleep 0.1; done
ok "allowed-cn lets a client in by its name" [ "$(get apiserver)" = ok ]
ok "and no other" eval 'fails get stranger && prints ok get apiserver'
stop
count_end
