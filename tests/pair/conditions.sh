#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# pair.sh [--pictures DIRECTORY] : each state of a pair shows in status, pair status, doctor, the status page and the
# metrics, and the commands that resolve it work. With the flag, Chromium checks the page and saves screenshots.
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sync/partition/checks.sh" observe-pair
need_tool curl curl
pictures=${2:-}
witness=127.0.0.1:$(free_port)
declare -A pages=([a]=http://127.0.0.1:$(free_port) [b]=http://127.0.0.1:$(free_port))

at() { "$kedge" "${@:2}" --data-dir "$work/$1/data"; } # MEMBER COMMAND...
start() { kedge_start "$work/$1" --listen-admin-urls "${pages[$1]}"; }
gives() { # JQ-FILTER MEMBER COMMAND...
	at "${@:2}" --output json | tee "$work/answer" | jq -en "input | $1" >/dev/null || { jq -c . "$work/answer"; return 1; }
}
has_role() { gives ".role == \"$2\"" "$1" pair status; }
exits() { # STATUS MEMBER COMMAND...
	at "${@:2}"
	[ $? = "$1" ]
}
same() { [ "$2" = "$3" ] || { echo "$1 has '$2', not '$3'"; return 1; }; }
shows() { # MEMBER CONDITION... : all five places report exactly these conditions, in alphabetical order
	local names='map(select(.condition and .severity != "info").condition) | sort | join(" ")' wanted=${*:2} status=0
	[ -z "$wanted" ] || status=1
	same "pair status" "$(at "$1" pair status --output json | jq -r ".conditions | $names")" "$wanted" &&
		same status "$(at "$1" status --output json | jq -r ".problems | $names")" "$wanted" &&
		same "the page" "$(curl -s -m 10 "${pages[$1]}/status.json" | jq -r ".troubles | $names")" "$wanted" &&
		same "the metrics page" "$(curl -s -m 10 "$(endpoint_of "$work/$1")/metrics" |
			sed -n 's/^kedge_pair_condition{condition="\(.*\)"} 1$/\1/p' | sort | xargs)" "$wanted" || return 1
	at "$1" doctor --output json >"$work/doctor"
	[ $? = 1 ] || [ $status = 0 ] || { echo "doctor exits with 0"; return 1; }
	same doctor "$(jq '[.findings[] | select(.subject == "pair" and .level == "wrong")] | length' "$work/doctor")" $(($# - 1))
}
look() { # MEMBER NAME
	[ -z "$pictures" ] ||
		check "the page works in a browser ($2)" python3 "$root/tests/cli/observe/look.py" "${pages[$1]}/" "$pictures" "status-pair-$2"
}

mkdir "$work/a" "$work/b" "$work/witness"
"$kedge" witness --listen "$witness" --data-dir "$work/witness/data" 2>"$work/witness/log" &
echo $! >"$work/witness/kedge.pid"
disown
trap 'for name in a b witness; do kedge_kill "$work/$name"; done; rm -rf "$work"' EXIT
soon grep -q 'ready to witness' "$work/witness/log"
at a pair create --address "127.0.0.1:$(free_port)" --witness "$witness" --output json | jq -r .token | at b pair join - >/dev/null
start a
start b
soon has_role b follows >/dev/null || die "the pair does not form"

# --- healthy ----------------------------------------------------------------------------------------------------
check "a healthy leader has no condition" soon shows a
check "nor has its follower" soon shows b
check "a dry run of a switchover succeeds" gives '."dry-run"' a pair switchover --dry-run
check "a follower cannot be promoted, even by force" exits 1 b pair promote --force
check "neither changed the epoch or the roles" gives '.role == "leads" and .epoch == 1 and .replication == "in sync"' a pair status
look a healthy

# --- degraded, then behind --------------------------------------------------------------------------------------
put "$work/a" old 1
kedge_kill "$work/b"
check "a leader without its follower is degraded" soon shows a degraded
check "which sorts above the notice of a missing backup" \
	same "the page" "$(curl -s -m 10 "${pages[a]}/status.json" | jq -r '.troubles[-1].severity')" info
check "status --check fails" exits 1 a status --check
check "a dry run of a switchover fails" exits 1 a pair switchover --dry-run
look a degraded
put "$work/a" new 2
kedge_kill "$work/a"
start b
check "the witness tells the other member that it is behind" soon shows b behind
look b behind
check "promote refuses that member" exits 1 b pair promote
check "and so does its dry run" exits 1 b pair promote --dry-run
check "a forced dry run says what may be lost" gives '."dry-run" and .behind and ."may-lose"' b pair promote --force --dry-run
check "and so does that of go-on" gives '."dry-run" and ."may-lose"' b pair go-on --dry-run
check "none of them promoted the member" has_role b waits
check "a forced promotion says what may be lost" gives '(."dry-run" | not) and ."may-lose"' b pair promote --force
check "the member now leads without quorum" soon shows b degraded leading-without-quorum

# --- diverged ---------------------------------------------------------------------------------------------------
# A database that an operator restores wins, so the other member must keep its own in a file.
at b snapshot save "$work/backup" >/dev/null 2>&1
kedge_stop "$work/b"
rm -r "$work/b/data"/{kedge.db*,sync}
"$kedge" snapshot restore "$work/backup" --data-dir "$work/b/data" >/dev/null || die "cannot restore the backup"
start b
start a
check "the member whose writes are not served reports them" soon shows a diverged
check "and so does the other member" soon shows b diverged
check "the kept file is listed with its path" \
	gives ".\"kept-files\" | map(.path) == [\"$work/a/data/kedge.db.apart-1\"]" a pair status
check "also on the page" says "$work/a/data/kedge.db.apart-1" curl -s -m 10 "${pages[a]}/"
look a diverged
check "the other member can acknowledge the incident" gives '.acknowledged == 1' b pair acknowledge
check "which clears it on both" soon eval 'shows a && shows b'
check "the file remains as a notice" gives '[.conditions[].condition] == ["diverged-file"] and (."needs-operator" | not)' a pair status

# --- misconfigured, and without quorum --------------------------------------------------------------------------
kedge_stop "$work/a"
rm "$work/a/serve.env"
kedge_start "$work/a" --listen-admin-urls "${pages[a]}" --max-txn-ops 64
check "a setting that differs is reported" soon shows a setting-mismatch
soon has_role b leads >/dev/null
kedge_kill "$work/witness"
kedge_kill "$work/b"
check "a member without peer and witness reports both" soon shows a no-quorum setting-mismatch witness-unavailable
check "it is not behind, so a promotion needs no force" gives '(.behind | not) and ."may-lose"' a pair promote
check "it serves again" soon put "$work/a" last 3

checks_end
