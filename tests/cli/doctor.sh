#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# doctor.sh [KEDGE] : kedge doctor on machines that are well and on such that are not, and what its bundle
# must not hold.  Needs openssl; some cases need root.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cd "$work" || exit 1
doctor() { "$kedge" doctor --output json "$@" >out 2>err; }
flags=(--data-dir="$work/data" --listen-client-urls="$url" --advertise-client-urls="$url")
has_finding() { # LEVEL SUBJECT [TEXT [REMEDY]]: the last two are regular expressions
	jq -en --arg level "$1" --arg subject "$2" --arg text "${3:-}" --arg remedy "${4:-}" \
		'input | any(.findings[]; .level == $level and (.subject // .where) == $subject
			and (.text | test($text)) and (.mend // "" | test($remedy)))' out >/dev/null
}
passes() { ok "$1" has_finding ok "${@:2}"; } # NAME SUBJECT [TEXT [REMEDY]]
warns() { ok "$1" has_finding warning "${@:2}"; }
finds() { ok "$1" has_finding wrong "${@:2}"; }

# --- a machine that is well -------------------------------------------------------------------------------
doctor "${flags[@]}"
passes "a folder that is not there yet is well" 'data folder'
warns "no server runs" server
passes "that alone is no failure" disk '[0-9.]+ ms'
ok "and nothing is made" [ ! -e "$work/data" ]
secret=correct-horse-battery-staple
ok "a server starts" start "$work/data"
grpc etcdserverpb.KV/Put "0a0173121c$(printf %s "$secret" | xxd -p)" >/dev/null
doctor "${flags[@]}"
ok "a server that runs is well" [ $? = 0 ]
passes "and answers" server 'revision 2\b'
passes "the folder is its owner's alone" 'data folder'
ok "nothing is left of the measurement" prints_nothing find data -name '*doctor*'
ok "the summary agrees" [ "$(jq -r .well out)" = true ]

# --- what is wrong ------------------------------------------------------------------------------------------
chmod 755 data
doctor "${flags[@]}"
warns "a folder that others may enter" 'data folder' 755 '^chmod 700'
"$kedge" doctor "${flags[@]}" >out
ok "the text output has the warning" says '^WARNING  data directory: .*755' out
ok "and its remedy" says '  chmod 700' out
chmod 700 data
kill -STOP "$pid"
timeout 60 "$kedge" doctor --output json "${flags[@]}" >out
ok "a server that hangs is exit status 1" [ $? = 1 ]
finds "and is named" server "process $pid "
kill -CONT "$pid"
certificate() { # NAME DAYS SAN
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout "$1.key" -out "$1.crt" -subj "/CN=$1" \
		-days "$2" -addext "subjectAltName=$3" 2>/dev/null
}
certificate good 100 IP:127.0.0.1
certificate soon 3 IP:127.0.0.1
certificate other 100 DNS:example.com
secure=(--data-dir="$work/data" --listen-client-urls="https://127.0.0.1:1" --advertise-client-urls="https://127.0.0.1:1")
doctor "${secure[@]}" --cert-file=good.crt --key-file=good.key
passes "a certificate that is right" cert-file 'good.crt .* (99|100) '
doctor "${secure[@]}" --cert-file=soon.crt --key-file=good.key
warns "one that ends soon" cert-file 'soon.crt .* [23] '
finds "the key of another" key-file 'good.key .* soon.crt'
doctor "${secure[@]}" --cert-file=other.crt --key-file=other.key --trusted-ca-file=good.key
finds "one for another name" cert-file 127.0.0.1 subjectAltName
finds "a file that holds none" trusted-ca-file good.key
doctor "${secure[@]}" --cert-file=none.crt --key-file=good.key
finds "one that is not there" cert-file 'none.crt .*No such file'
if unshare -m true 2>/dev/null; then
	mkdir -p etc
	openssl req -new -key soon.key -subj /CN=apiserver 2>/dev/null |
		openssl x509 -req -CA soon.crt -CAkey soon.key -days 3 -out apiserver.crt 2>/dev/null
	# shellcheck disable=SC2016 # the inner shell's
	unshare -m sh -c 'cp -a /etc/. etc && mount --bind etc /etc && mkdir -p /etc/kubernetes/pki && cp "$1" \
		/etc/kubernetes/pki/apiserver.crt && shift && exec "$@"' sh apiserver.crt \
		"$kedge" doctor --output json "${flags[@]}" >out 2>err
	warns "a certificate of Kubernetes that ends soon" kubernetes '/etc/kubernetes/pki/apiserver.crt .* [23] days' \
		'kubeadm certs renew all'
	rm -rf etc
fi
doctor "${flags[@]}" --log-level=loud
finds "a mistake in the configuration" --log-level '"loud"'
head -c 4096 /dev/zero >data2-db && mkdir -p data2 && mv data2-db data2/kedge.db
doctor --data-dir=data2
finds "a database of somebody else" database data2/kedge.db
if [ "$(id -u)" = 0 ]; then
	chmod 700 "$work"
	chown 65534 data2 data2/kedge.db
	doctor --data-dir=data2 --listen-client-urls="https://127.0.0.1:1" --advertise-client-urls="https://127.0.0.1:1" \
		--cert-file=good.crt --key-file=good.key
	finds "a key that the server's user may not read" key-file 'good.key .* nobody'
	chown 0 data2
	doctor --data-dir=data2
	finds "a database that the server's user does not own" 'data folder' kedge.db '^chown'
fi

# --- the bundle -----------------------------------------------------------------------------------------------
"$kedge" site add berlin --data-dir data --address 127.0.0.1:1 >token 2>/dev/null
doctor "${flags[@]}" --cert-file=good.crt --key-file=good.key --bundle "$work/bundle.tar.gz"
ok "a bundle is written" tar -xzf bundle.tar.gz
for part in doctor.json config.txt version.txt status.json log.txt files.txt metrics.txt memory.txt; do
	ok "with $part" [ -s "kedge-doctor/$part" ]
done
ok "the server's status is in it" [ "$(jq .revision kedge-doctor/status.json)" = 2 ]
ok "and its metrics" says '^etcd_mvcc_db_total_size' kedge-doctor/metrics.txt
ok "only its owner reads it" [ "$(stat -c %a bundle.tar.gz)" = 600 ]
holds() { grep -rqF -- "$1" kedge-doctor; }
ok "what would be found if it were there is found" holds "$work/data"
ok "no stored value is in it" eval '! holds "$secret" && ! holds "$(printf %s "$secret" | base64)"'
ok "no private key" eval '! holds "PRIVATE KEY" && ! holds "$(sed -n 2p good.key)" && ! holds "$(sed -n "/PRIVATE/{n;p;q}" data/sync/ca.pem)"'
ok "no token" eval '! holds "$(cut -c 8-60 token)" && ! holds kedge1.'
doctor "${flags[@]}" --bundle "$work/bundle.tar.gz"
ok "another file is not written over" [ $? = 1 ]
ok "which is said" says 'a file that does not exist' err
stop
doctor "${flags[@]}"
passes "a database that was closed has its mark" database
ok "and nobody else wrote to it" eval '! grep "Another program" out >/dev/null'
sqlite3 data/kedge.db VACUUM
doctor "${flags[@]}"
passes "where somebody did, that is said" database 'Another program'
sqlite3 data/kedge.db .dump | sqlite3 copy.db && mv copy.db data/kedge.db
doctor "${flags[@]}"
passes "a copy by way of SQL is known by its tables" database 'application ID'
ok "and kedge check agrees" "$kedge" check --data-dir data >out
ok "as does the server" start "$work/data"
ok "which says so in one line" [ "$(grep -c 'another program' log)" = 1 ]
kill -9 "$pid"
wait "$pid" 2>/dev/null
ok "a look with sqlite3 after a kill" [ "$(sqlite3 data/kedge.db 'SELECT count(*) FROM log')" = 1 ]
ok "keeps no server from starting" start "$work/data"
mkdir -m 700 stale && cp data/kedge.lock stale/
doctor --data-dir "$work/stale"
ok "a reused process ID is not taken for the server" says 'no server is running' out
stop
count_end
