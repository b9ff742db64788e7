# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# lib.sh : what the tests of the command line share: counting, a server to start and stop, calls by hand.
# Sourced with the program as $1; leaves $kedge, $work, $port and $url.

# shellcheck source=tests/lib/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib/lib.sh"
kedge=$(realpath "${1:-build/kedge}")
work=$(mktemp -d)
passed=0 failed=0
pids=()
trap 'for p in "${pids[@]}"; do kill -9 "$p" 2>/dev/null; done; rm -rf "$work"' EXIT

ok() { # NAME CONDITION...
	local name=$1
	shift
	if "$@"; then
		passed=$((passed + 1))
	else
		failed=$((failed + 1))
		echo "FAILED: $name"
		[ -f "$work/log" ] && tail -n 5 "$work/log"
	fi
}
says() { grep -q -- "$1" "$2" || { echo "  no \"$1\" in: $(tail -n 3 "$2")"; return 1; }; }

port=$(free_port)
url=http://127.0.0.1:$port

start() { # DATA-DIR [flags...]; the log is $work/log
	local dir=$1
	shift
	rm -f "$work/log" # "ready" of the last start must not count for this one
	"$kedge" serve --data-dir "$dir" --listen-client-urls "$url" --advertise-client-urls "$url" \
		"$@" 2>"$work/log" &
	pid=$!
	pids+=("$pid")
	for _ in $(seq 100); do
		grep -q 'ready to serve client requests' "$work/log" && return 0
		kill -0 $pid 2>/dev/null || return 1
		sleep 0.05
	done
	return 1
}
stop() { kill -TERM "$pid"; wait "$pid"; }
# grpc METHOD HEX-OF-MESSAGE : sends one unary call, prints the response message in hex.
grpc() {
	local size=$((${#2} / 2))
	{ printf '00%08x%s' $size "$2" | xxd -r -p; } |
		curl -s -m 5 --http2-prior-knowledge -H 'content-type: application/grpc' -H 'te: trailers' \
			--data-binary @- -D "$work/headers" "$url/$1" | xxd -p -c 100000 >"$work/answer"
	tail -c +11 "$work/answer"
}
# call_early METHOD CONTENT-TYPE : calls what is answered before a message came.  None is sent: a server
# resets a stream that it has answered and that still sends, and curl 7.88 then loses the headers.
call_early() {
	curl -s -m 5 --http2-prior-knowledge -H "content-type: $2" -H 'te: trailers' -X POST -o /dev/null \
		-D "$work/headers" "$url/$1"
}
put() { grpc etcdserverpb.KV/Put "0a0161120162" | grep . >/dev/null; } # a=b
has_data() { grpc etcdserverpb.KV/Range "0a0161" | grep 2a0162 >/dev/null; } # the value field holds b

count_end() {
	echo "$passed passed, $failed failed"
	[ $failed -eq 0 ]
	exit
}
