#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# pair.sh [KEDGE] : two boxes and a witness, as people set them up, with the mistakes that they make.
# shellcheck disable=SC2317 # until_true and at call some
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../cli/lib.sh"
cd "$work" || exit 1
line=127.0.0.1:$(free_port) witness=127.0.0.1:$(free_port)
declare -A urls=([a]=http://127.0.0.1:$(free_port) [b]=http://127.0.0.1:$(free_port) [c]=http://127.0.0.1:$(free_port))
declare -A boxes

pair() { "$kedge" pair "$@" >out 2>&1; }
refused() { # NAME WORD VERB...
	local name=$1 word=$2
	shift 2
	pair "$@"
	ok "$name is refused" [ $? = 1 ]
	ok "... with a word" says "$word" out
}
box() { # NAME [FLAG...] : starts it
	"$kedge" serve --data-dir "$1" --listen-client-urls "${urls[$1]}" --advertise-client-urls "${urls[$1]}" "${@:2}" 2>>"$1.log" &
	boxes[$1]=$!
	pids+=($!)
}
kill_box() { # and the shell says nothing of it
	{ kill -9 "${boxes[$1]}" && wait "${boxes[$1]}"; } 2>/dev/null
}
is() { # NAME ROLE
	pair status --data-dir "$1" --output json && grep -qE "\"role\": *\"$2\"" out
}
put_apart() { grpc etcdserverpb.KV/Put "0a0163120164" | grep . >/dev/null; } # c=d
has_apart() { grpc etcdserverpb.KV/Range "0a0163" | grep 2a0164 >/dev/null; }
put_first() { grpc etcdserverpb.KV/Put "0a0165120166" | grep . >/dev/null; } # e=f
put_second() { grpc etcdserverpb.KV/Put "0a0165120167" | grep . >/dev/null; } # e=g
shows_first() { grpc etcdserverpb.KV/Range "0a0165" | grep 2a0166 >/dev/null; }
shows_second() { grpc etcdserverpb.KV/Range "0a0165" | grep 2a0167 >/dev/null; }
json() { # NAME PATH BODY WORD : whether the answer has it
	curl -s -m 5 "${urls[$1]}/v3/$2" -d "$3" >out && grep -q "$4" out
}
at() { # NAME put|has_data
	url=${urls[$1]}
	"$2"
}

# --- made ---------------------------------------------------------------------------------------
refused "a witness that is not there" 'cannot query the witness' create --data-dir a --address "$line" --witness "$witness"
"$kedge" witness --listen "$witness" --data-dir w 2>w.log &
pids+=($!)
until_true 10 grep -q 'ready to witness' w.log
refused "an address that nobody reaches" 'as --address' create --data-dir a --address 0.0.0.0:2392
refused "a policy that nobody knows" 'safe or available' create --data-dir a --address "$line" --policy brave
pair create --data-dir a --address "$line" --witness "$witness" --output json
ok "a pair is made" [ $? = 0 ]
token=$(grep -o 'kedgepair1[^"]*' out)
refused "a second pair in the folder" 'already' create --data-dir a --address "$line"
refused "the box that made the token" 'already' join "$token" --data-dir a
refused "a torn token" 'missing or changed' join "${token%????}" --data-dir b
refused "the token of a site" 'kedge join' join kedge1.AAAA --data-dir b
mkdir full && touch full/kedge.db
refused "a folder with data" 'has data' join "$token" --data-dir full
"$kedge" pair join - --data-dir b <<<"$token" >out
ok "the second box joins" [ $? = 0 ]

# --- at work ------------------------------------------------------------------------------------
box a
box b
ok "the first leads" until_true 20 is a leads
ok "the second follows" until_true 20 is b follows
at b put
ok "what is written at the one is at the other" at a has_data
json b cluster/member/list '{}' members
id=$(jq .header.member_id out)
ok "the box that follows takes a member's update" json b cluster/member/update "{\"ID\":$id,\"peerURLs\":[\"http://b:1\"]}" http://b:1
ok "and a downgrade" json b maintenance/downgrade '{"action":"ENABLE","version":"3.6"}' '"version":"3.7"'
for name in b a; do
	ok "$name lists the update" until_true 10 json $name cluster/member/list '{}' "\"ID\":$id,[^}]*http://b:1"
	ok "$name tells of the downgrade" until_true 10 json $name maintenance/status '{}' '"targetVersion":"3.6.0"'
done
refused "to go on while the other is here" 'cannot promote' go-on --data-dir b
refused "to replace a box that is here" 'still connected' replace --data-dir a
refused "a dry run of that" 'still connected' replace --dry-run --data-dir a
refused "to leave while the server runs" 'stop the server' leave --data-dir a
pair switch --data-dir a
ok "the lead can be handed over" until_true 10 is b leads
ok "and the other follows" until_true 10 is a follows
ok "the audit trail has the switch" until_true 10 grep -q '"verb":"pair","object":"switch' a.log
ok "and no look at the status" omits '"verb":"pair","object":"status' cat a.log

pair join "$token" --data-dir c
box c
ok "a token counts once" until_true 20 grep -q 'joined with the same token' c.log
ok "the pair goes on" until_true 10 is a follows
kill_box c

kill_box b
ok "who is left leads" until_true 20 is a 'leads alone'
ok "and has everything" at a has_data
ok "a dry run of replace succeeds" until_true 20 pair replace --dry-run --data-dir a --output json
ok "and prints no token" [ "$(cat out)" = '{"dry-run":true}' ]
ok "a new box is invited" until_true 20 pair replace --data-dir a --output json
token=$(grep -o 'kedgepair1[^"]*' out)
box b
sleep 1
ok "the old one is kept out" is b waits
ok "... and told why" until_true 10 grep -q 'does not know this member' b.log
kill_box b
ok "... and can be taken out" pair leave --data-dir b
ok "... with its data set aside" [ -s b/kedge.db.left-1 ]
"$kedge" pair join - --data-dir d <<<"$token" >out 2>&1
urls[d]=${urls[c]}
box d
ok "the new one follows" until_true 20 is d follows
ok "and has everything" at d has_data

# --- both went on -------------------------------------------------------------------------------
kill "${pids[0]}" # the witness
kill_box a
ok "without a witness the other waits" until_true 10 is d waits
refused "a new box for one that waits" 'pair promote' replace --data-dir d
ok "a person lets it go on" until_true 10 pair go-on --data-dir d
at d put_apart
at d put_second
kill_box d
box a
until_true 10 is a waits
ok "and the other, too" until_true 10 pair go-on --data-dir a
at a put_first
box d
ok "they are a pair again" until_true 20 is a 'leads'
ok "and what one of them wrote apart is there" at a has_apart
ok "of what both wrote the first box's is shown" at a shows_first
conflicts() { "$kedge" conflicts "$@" >out 2>&1; }
conflicts list --data-dir a --output json
lost=$(grep -o '"id": *"[^"]*"' out | head -n 1 | cut -d '"' -f 4)
ok "the other's is in the journal" [ -n "$lost" ]
until_true 20 is d follows
conflicts restore "$lost" --data-dir d
ok "the box that follows decides nothing" says 'not the leader' out
ok "the one that leads puts it back" conflicts restore "$lost" --data-dir a
ok "... as a write for both" until_true 10 at d shows_second
conflicts list --data-dir a --output json
ok "... and what it replaced is in the journal" [ "$(grep -c '"state": "closed"' out)" = 2 ]

# --- a release that knows no pairs ----------------------------------------------------------------
stop_box() { kill "${boxes[$1]}" && wait "${boxes[$1]}"; } 2>/dev/null
until_true 20 is d follows
stop_box d
mv d/pair pair-of-d
box d
ok "it serves a box's folder by itself" until_true 10 at d put
stop_box d
mv pair-of-d d/pair
box d
ok "then the box is in its pair again" until_true 20 is d follows
ok "... and what was written there is kept" [ -n "$(compgen -G 'd/kedge.db.apart-*')" ]

# --- new rules while a box waits for a person -----------------------------------------------------
new_rules() { # FLOW
	printf 'rules:\n  - {key: secrets, flow: %s, why: a test}\n' "$1" >rules.yaml
	[ -z "${boxes[f]:-}" ] || kill -HUP "${boxes[f]}"
}
has_taken() { [ "$(grep -c 'new rules are in effect' f.log)" = "$1" ]; }
go_on() { timeout 20 "$kedge" pair go-on --data-dir "$1" >out 2>&1; }
urls[e]=http://127.0.0.1:$(free_port) urls[f]=http://127.0.0.1:$(free_port)
new_rules never
pair create --data-dir e --address "127.0.0.1:$(free_port)" --output json
token=$(grep -o 'kedgepair1[^"]*' out)
pair join "$token" --data-dir f
for name in e f; do
	box $name --sync-listen "127.0.0.1:$(free_port)" --sync-rules rules.yaml
done
ok "a hub is a pair" until_true 20 is f follows
kill_box e
until_true 10 is f waits
new_rules up
ok "a box that waits takes new rules" until_true 10 has_taken 1
new_rules never
ok "... or puts them off while its store is held up" until_true 10 grep -q 'will be reloaded when' f.log
ok "a person lets it go on all the same" go_on f
ok "... and then they are in effect" until_true 10 has_taken 2
count_end
