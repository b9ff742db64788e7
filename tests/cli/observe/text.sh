#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# text.sh : one nasty name, as a key, a folder, a host name and a word on the command line, through the output of every
# verb, every endpoint and the log. It must stay text: text.py says what that is.
# shellcheck disable=SC2154,SC2089,SC2090 # variables of checks.sh; the quotes in the name are meant
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../sync/partition/checks.sh" text
need_tool curl curl
need_tool openssl openssl

# A command, quotes, markup; ESC, DEL, C1, a mark that turns the direction, a lone byte, a newline; letters.
nasty=$'a;touch HACKED $(id)\'"<b>&\e[31m\x7f\xc2\x9b\xe2\x80\xae\xff\nz\xc3\xbc'
seen=$work/seen
mkdir -p "$seen"
count=0
# see TITLE COMMAND...: keeps what it prints, whatever its status; twice, where it speaks JSON too.
see() {
	local title=$1
	shift
	count=$((count + 1))
	"$@" >"$seen/$count ${title//\//:}.text" 2>&1 </dev/null
}
see_both() {
	see "$@"
	see_json "$@"
}
see_json() {
	local title=$1
	shift
	"$@" --output json >"$seen/$count $title.json" 2>&1 </dev/null
}

# --- a hub and its site, and what they wrote apart ---------------------------------------------------------------
page=http://127.0.0.1:$(free_port)
printf 'gates:\n  others-may-not-write:\n    - namespaces: [closed]\n' >"$work/rules.yaml"
hub_start --listen-admin-urls "$page" --log-level debug
site_invite berlin
site_start berlin --sync-rules "$work/rules.yaml" --log-level debug --log-format console
soon is_even berlin || die "the site does not link"
key=configmaps/shop/$nasty held=configmaps/closed/$nasty
object() { # VALUE: with a nasty name inside, too
	python3 -c '
import json, sys
name = sys.argv[2].encode(errors="surrogateescape").decode("utf-8", "ignore")
print(json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "namespace": "shop", "uid": "u-1",
    "creationTimestamp": "2026-01-01T00:00:00Z", "annotations": {name: name}}, "data": {name: sys.argv[1] + name},
    "spec": {"text": sys.argv[1] + name, "rows": [{name: 1}], "short": {"text": 1}}}))' "$1" "$nasty"
}
"$kedge" trace --data-dir "$work/hub/data" >"$seen/trace.text" 2>&1 &
echo $! >"$work/trace.wire.pid"
is_traced() { put "$work/berlin" "/registry/${key}3" "$RANDOM" && grep -qa HACKED "$seen/trace.text"; }
check "the trace shows the site's key" soon is_traced
end_process "$work/trace.wire.pid" TERM
put "$work/berlin" /registry/pods/shop/a "$(object site | jq '(.kind, .metadata.name, .status.phase) = .spec.text')"
"$kedge" pause --data-dir "$work/hub/data" >/dev/null
put "$work/hub" "/sites/berlin/registry/$key" "$(object hub)"
put "$work/hub" "/sites/berlin/registry/${key}2" "$nasty"
put "$work/hub" "/sites/berlin/registry/$held" "$(object hub)"
put "$work/berlin" "/registry/$key" "$(object site)"
put "$work/berlin" "/registry/${key}2" "other"
put "$work/hub" /sites/berlin/registry/configmaps/shop/z "$(object hub)"
put "$work/berlin" /registry/configmaps/shop/z "$(object site)"
"$kedge" resume --data-dir "$work/hub/data" >/dev/null
site() { "$kedge" "$@" --data-dir "$work/berlin/data"; }
hub() { "$kedge" "$@" --data-dir "$work/hub/data"; }
has_all() { [ "$(site status --output json | jq '.peers[0] | .conflicts + .held')" -ge 4 ]; }
soon has_all || say "what was written apart is not there yet: $(site status)"

# --- every verb --------------------------------------------------------------------------------------------------
for verb in status peers token "conflicts list" "conflicts list --all" "conflicts list --limit 1" "pending list"; do
	# shellcheck disable=SC2086
	see_both "$verb" hub $verb
	# shellcheck disable=SC2086
	see_both "$verb" site $verb
done
for verb in "conflicts show" "conflicts show --full" "conflicts explain" "pending diff" "pending diff --full"; do
	for name in "$key" "${key}2" "$held" "$nasty"; do
		# shellcheck disable=SC2086
		see_both "$verb" site $verb "$name"
		# shellcheck disable=SC2086
		see_both "$verb" hub $verb "$name" --site berlin
	done
done
for format in wide name json yaml custom-columns=A:.data,B:.spec.text; do
	see "get -o $format" "$kedge" get configmaps,pods -A -o "$format" --endpoints "$(keys_endpoint "$work/hub")"
done
see_both "rules explain" "$kedge" rules explain "$key"
see_both "site list" hub site list
see_both "diff --peer" site diff --peer
see_both "wait" site wait "$key" --timeout 1s
see_both "wait for what is held" hub wait "$held" --for visible --timeout 1s --site berlin
see_both "a site that is not there" hub status --site "$nasty"
for verb in status serve "site add" "site remove" "site set" join "conflicts restore" "conflicts resolve" "snapshot status" \
	"snapshot restore" "snapshot save" "rules check" "config check" "config show" doctor check repair import export version "$nasty"; do
	# shellcheck disable=SC2086
	see "$verb with a nasty word" timeout 20 "$kedge" $verb "$nasty"
	# shellcheck disable=SC2086
	see "$verb with a nasty flag" timeout 20 "$kedge" $verb "--$nasty=$nasty"
	# shellcheck disable=SC2086
	see "$verb in a nasty folder" timeout 20 "$kedge" $verb x --data-dir "$work/none/$nasty"
done

# --- every endpoint ----------------------------------------------------------------------------------------------
for from in "$work/hub" "$work/berlin"; do
	for path in metrics health readyz livez version debug/vars "$(printf %s "$nasty" | jq -sRr @uri)"; do
		see "GET /$path" curl -s -m 10 -A "$nasty" "$(endpoint_of "$from")/$path"
	done
done
see "the status page" curl -s -m 10 "$page/"
curl -s -m 10 "$page/status.json" >"$seen/status page.json"

# --- a client that is refused, with a nasty host name; a nasty folder ----------------------------------------------
odd=$work/odd$nasty
mkdir -p "$odd"
port=$(free_port)
"$kedge" serve --data-dir "$odd/data" --auto-tls --client-cert-auth --listen-client-urls "https://127.0.0.1:$port" \
	--advertise-client-urls "https://127.0.0.1:$port" 2>"$seen/a nasty folder.log" &
echo $! >"$work/odd.wire.pid"
soon grep -q 'ready to serve' "$seen/a nasty folder.log"
timeout 10 openssl s_client -connect "127.0.0.1:$port" -servername "${nasty//[$'\xff']/}" </dev/null >/dev/null 2>&1
check "the refusal is logged" soon grep -q rejected "$seen/a nasty folder.log"
see_both "status of a nasty folder" "$kedge" status --data-dir "$odd/data"
see_both "doctor of a nasty folder" "$kedge" doctor --data-dir "$odd/data" --cert-file "$odd/crt" --key-file "$odd/key"
see "save into a nasty folder" "$kedge" snapshot save "$odd/saved" --data-dir "$work/hub/data"
end_process "$work/odd.wire.pid" TERM
see "check of a nasty folder" "$kedge" check --data-dir "$odd/data"
see "restore into a nasty folder" "$kedge" snapshot restore "$odd/saved" --data-dir "$odd/restored"

# --- the commands that are proposed --------------------------------------------------------------------------------
site conflicts explain "$key" >"$work/explained"
mine() { # COMMAND: in the shell of who copies it
	(cd "$work" && ETCD_DATA_DIR=$work/berlin/data PATH=$work/bin:$PATH bash -c "$1")
}
mkdir -p "$work/bin"
ln -s "$kedge" "$work/bin/kedge"
site_invite other
page_suggests() {
	curl -s -m 10 "$page/status.json" |
		jq -ern 'input | select(.sites[1]) | first(.conflicts[].explained.changes[0] | values) | .[index("kedge"):]' >"$work/at-hub"
}
soon page_suggests
check "the status page's command works at a hub with several sites" \
	says '"taken"' mine "$(cat "$work/at-hub") --dry-run --output json --data-dir '$work/hub/data'"
resolve=$(sed -n 's/.*for this conflict only: //p' "$work/explained")
check "the command that ends a conflict can be copied" says '"taken"' mine "$resolve --output json"
more=$(site conflicts list --limit 1 --output json | jq -r .more)
check "what goes on with a list can be copied" says '"state"' mine "kedge conflicts list $more --all --output json"
restart=$(sed -n 's/^Start it with: kedge serve //p' "$seen"/*restore\ into*.text)
check "the folder of a restored store can be copied" says "rows and found no corruption" mine "kedge check $restart"
python3 - "$odd/restored/kedge.db" <<'END'
import pathlib, sys
path = pathlib.Path(sys.argv[1])
path.write_bytes(path.read_bytes().replace(b'"huba', b'"huxa'))
END
see "check of damaged rows" "$kedge" check --data-dir "$odd/restored"
check "damaged rows are named" grep -q 'key .*touch HACKED' "$seen"/*check\ of\ damaged*.text
check "nothing else was run" prints_nothing find "$work" -name 'HACKED*'

# --- all of it is text ---------------------------------------------------------------------------------------------
cp "$work/hub/kedge.0.log" "$seen/hub.log"
cp "$work/berlin/kedge.0.log" "$seen/site.console"
check "$(find "$seen" -type f | wc -l) outputs are text, and JSON is JSON" python3 "$root/tests/cli/observe/text.py" "$seen"
checks_end
