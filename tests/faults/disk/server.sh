# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# For tests that run one server in a scratch directory and talk JSON to it.
# Sourced after tests/lib/checks.sh, with kedge and here set.
# shellcheck disable=SC2154

need_kedge
need_tool curl curl
need_tool jq jq
work=$(memory_folder kedge-disk)
trap 'stop KILL; rm -rf "$work"' EXIT
url=http://127.0.0.1:$(free_port)
serve_flags=(--data-dir "$work/data" --listen-client-urls "$url" --advertise-client-urls "$url")
wrap=() # the command that starts kedge, such as `env NAME=VALUE`

start() {
	"${wrap[@]}" "$kedge" serve "${serve_flags[@]}" 2>>"$work/log" &
	echo $! >"$work/pid"
	disown
	until_true 20 curl -fs "$url/readyz" || { tail -n 3 "$work/log"; return 1; }
}

stop() { end_process "$work/pid" "$1"; }
b64() { printf %s "$1" | base64 -w 0; }
ask() { curl -s -m 20 "$url/v3/$1" -d @-; } # PATH; the request comes from standard input
put() { echo "{\"key\":\"$(b64 "$1")\",\"value\":\"$(b64 "$2")\"}" | ask kv/put | jq -en input.header; }
get() { echo "{\"key\":\"$(b64 "$1")\"}" | ask kv/range | jq -ern 'input | select(.header) | .kvs[0].value // "" | @base64d'; }
has() { prints "$2" get "$1"; }

# preload NAME: compiles preload/NAME.c; sets preloaded, the path of the library.
preload() {
	preloaded=$root/build/preload/$1.so
	mkdir -p "${preloaded%/*}"
	"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$preloaded" "$here/preload/$1.c" -ldl || die "$1.c does not compile"
}
