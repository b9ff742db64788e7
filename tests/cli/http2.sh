#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# http2.sh [KEDGE] : every HTTPS listener answers over HTTP/2, which browsers choose, as well as over HTTP/1.1.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
url=https://127.0.0.1:$port
admin=https://127.0.0.1:$(free_port) metrics=https://127.0.0.1:$(free_port) http=https://127.0.0.1:$(free_port)

answers() { # STATUS VERSION CURL-ARGUMENTS...
	local wanted="$1 $2" version=$2
	shift 2
	[ "$(curl -sk -m 20 "--http$version" -o "$work/body" -w '%{http_code} %{http_version}' "$@")" = "$wanted" ]
}

# A limit of 0 means no limit, as in etcd.
for limit in 4294967295 0; do
	ok "the server starts" start "$work/data" --auto-tls --max-concurrent-streams $limit \
		--listen-admin-urls "$admin" --listen-metrics-urls "$metrics" --listen-client-http-urls "$http"
	for version in 1.1 2; do
		for page in "$admin"/{,status.json} "$metrics"/{metrics,health} {"$url","$http"}/{metrics,health,version}; do
			ok "$page answers over HTTP/$version (limit $limit)" answers 200 $version "$page"
		done
		ok "HEAD of the status page works over HTTP/$version" answers 200 $version -I "$admin/"
		ok "and has the page's security policy" grep -qi '^content-security-policy:' "$work/body"
		ok "a foreign host name is refused over HTTP/$version" answers 403 $version -H 'host: other.example' "$admin/"
		ok "POST is refused over HTTP/$version" answers 405 $version -d text "$admin/"
	done
	stop
done
openssl x509 -in "$work/data/cert.pem" -noout -text >"$work/certificate"
ok "the certificate of --auto-tls has a key that Chromium supports" says 'NIST CURVE: P-256' "$work/certificate"
count_end
