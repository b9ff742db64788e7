#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# boxed.sh KEDGE DIR URL LINE : a server for the crash test that is one box of a pair.  The first time it makes the pair,
# with a witness, and starts the other box, which stays and takes over at each kill that lasts; after each start the lead
# comes back here, under load, three times in four.
kedge=$1 dir=$2 url=$3 line=${4#http://}
port=${line##*:}
mkdir -p "$dir" # the test looks into it; what is asked for is beside it
if [ ! -e "$dir.a/pair" ]; then
	others=$(dirname "$dir")/../others
	other=http://127.0.0.2:$port witness=127.0.0.3:$port
	setsid "$kedge" witness --listen "$witness" --data-dir "$dir.w" >"$dir.w.log" 2>&1 &
	echo $! >>"$others"
	until token=$("$kedge" pair create --data-dir "$dir.a" --address "$line" --witness "$witness" --output json); do
		sleep 0.1
	done
	sed 's/.*:"//; s/".*//' <<<"$token" | "$kedge" pair join - --data-dir "$dir.b" || exit
	setsid "$kedge" serve --data-dir "$dir.b" --listen-client-urls "$other" --advertise-client-urls "$other" \
		--log-level info >"$dir.b.log" 2>&1 &
	echo $! >>"$others"
fi
if [ $((RANDOM % 4)) -gt 0 ]; then
	(
		for _ in {1..100}; do
			sleep 0.0$((RANDOM % 9 + 1))
			"$kedge" pair status --data-dir "$dir.a" --output json 2>/dev/null | grep -E '"role": *"follows"' >/dev/null &&
				"$kedge" pair switch --data-dir "$dir.a" && break
		done
	) >/dev/null 2>&1 &
fi
exec "$kedge" serve --data-dir "$dir.a" --listen-client-urls "$url" --advertise-client-urls "$url" --log-level info
