#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck disable=SC2016 # the commands that kedge runs expand their own variables
#
# launcher.sh [KEDGE] : how `kedge twin` and `kedge fleet serve` choose their flags, refuse, and clean up, with a stub in
# place of kube-apiserver. apiservers.sh uses the real one. Ends with "N passed, N failed".
set -u
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
need_tool jq jq
need_tool curl curl
kedge=$(realpath "${1:-$root/build/kedge}")
work=$(mktemp -d)
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
# shellcheck source=tests/fleet/twin/checks.sh
. "$root/tests/fleet/twin/checks.sh"
trap 'sites_stop; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM HUP

secure=https://127.0.0.1:$(free_port) plain=http://127.0.0.1:$(free_port)
cat >"$work/hub.yaml" <<YAML
data-dir: $work/data
cert-dir: $work/tls
listen-client-urls: $secure,$plain
advertise-client-urls: $secure
YAML
background hub "$kedge" serve --config-file "$work/hub.yaml"
until_true 60 curl -fs "$plain/version" || die "the hub does not start: $(cat "$work/hub/log")"
mkdir "$work/tmp" "$work/empty"
export ETCDCTL_ENDPOINTS=$plain STUB_DIR=$work KEDGE_KUBE_APISERVER=$root/tests/fleet/twin/stub_apiserver.py

b64() { printf %s "$1" | base64 -w0; }
put() { curl -fs "$plain/v3/kv/put" -d "{\"key\": \"$(b64 "$1")\", \"value\": \"$(b64 "$2")\"}" >/dev/null; }
range() { curl -fs "$plain/v3/kv/range" -d "{\"key\": \"$(b64 "$1")\", \"range_end\": \"$(b64 "$1~")\"}"; }
count() { range "$1" | jq -r 'select(.header) | .count // 0'; }
value() { range "$1" | jq -r ".kvs[0].value | @base64d | fromjson | $2"; }
object() { put "/sites/$1/registry/$2" "{\"apiVersion\": \"v1\", \"kind\": \"$3\", $4}"; }
node() { object "$1" "minions/$2" Node "\"status\": {\"nodeInfo\": {\"kubeletVersion\": \"$3\"}}"; }
service() { object "$1" "services/specs/$2" Service "\"spec\": {\"clusterIP\": \"$3\"}"; }
twin() { TMPDIR=$work/tmp "$kedge" twin "$@"; }
start_twin() { rm -f "$work/pid" "$work/runs" && background "$1" env TMPDIR="$work/tmp" "$kedge" twin "${@:2}"; }
has_flag() { grep -Fx -- "$1" "$work/flags"; }
passes() { twin "${@:2}" -- true && has_flag "$1"; } # FLAG ARGUMENTS...
is_clean() { prints_nothing ls -A "$work/tmp" && ! alive_file "$work/pid"; }
signal() { kill "-$1" "$(cat "$work/$2/kedge.pid")"; }

# --- flags ---------------------------------------------------------------------------------------------------------------
node berlin a v1.34.1+k3s1
node berlin b v1.35.0
node berlin c kwok-v0.8.0
service berlin default/web 10.43.77.5
check "the newest node sets the version" passes --emulated-version=1.35 berlin
check "without DNS, the range is a guess" ends_with 0 10.43.0.0/25 twin berlin -- true
service berlin kube-system/kube-dns 10.43.64.10
check "the DNS Service corrects the guess" passes --service-cluster-ip-range=10.43.64.0/25 berlin
check "a given range is used" passes --service-cluster-ip-range=10.43.9.0/24,fd00::/120 berlin \
	--service-cluster-ip-range 10.43.9.1/24,fd00::/120
check "and is remembered" passes --service-cluster-ip-range=10.43.9.0/24,fd00::/120 berlin
check "further flags are passed on" passes --v=2 berlin --kube-apiserver-arg --v=2 --kube-apiserver-arg audit-log-path=- \
	--audit-log-path "$work/audit.log"
check "also without dashes" has_flag --audit-log-path=-
check "an audit flag replaces kedge's policy" omits audit-policy-file cat "$work/flags"
check "with a warning if nothing is audited" ends_with 0 'nothing is audited' twin berlin --kube-apiserver-arg audit_log_maxage=1 -- true
# The units hide the data directory. Without capabilities, the mode does that too.
mkdir -m 0 "$work/hidden" && sed "s|^data-dir: .*|data-dir: $work/hidden|" "$work/hub.yaml" >"$work/hidden.yaml"
with_hidden_data() { TMPDIR=$work/tmp unshare --user "$kedge" twin berlin --config-file "$work/hidden.yaml" -- true 2>&1; }
check "a hidden data directory is no error" omits 'cannot use' with_hidden_data
printf '\xef\xbb\xbfkind: AuthenticationConfiguration\r\n"anonymous":\r\n  enabled: false\r\n' >"$work/authentication"
with_file=(berlin --kube-apiserver-arg "authentication-config=$work/authentication")
check "a file may decide about anonymous requests" twin "${with_file[@]}" -- true
check "the flag is then left out" omits anonymous-auth cat "$work/flags"
for text in '# anonymous: {}' 'anonymous:' 'jwt: [{anonymous: {}}]'; do
	echo "$text" >"$work/authentication"
	check "it stays for the file '$text'" passes --anonymous-auth=false "${with_file[@]}"
done
sign_on=(--oidc-issuer-url https://127.0.0.1:1 --oidc-client-id kedge)
check "single sign-on has a prefix" passes --oidc-groups-prefix=oidc: berlin "${sign_on[@]}" --oidc-username-claim sub
check "and takes another claim" has_flag --oidc-username-claim=sub
check "the hub's configuration provides its certificates" passes "--etcd-certfile=$work/tls/client.crt" berlin \
	--config-file "$work/hub.yaml"
check "and its address" has_flag "--etcd-servers=$secure"

# --- refusals ------------------------------------------------------------------------------------------------------------
check "an unknown site" ends_with 1 'kedge site list' twin nowhere -- true
check "gets no keys" prints 0 count /sites/nowhere/
put /sites/invited/registry/kedge.dev/sites/invited '{}'
check "a site without objects" ends_with 1 'has joined' twin invited -- true
check "a name that is a path" ends_with 2 '' twin ../berlin -- true
node old a v1.33.0
node new a v1.38.0
check "a site that is too old for the binary" ends_with 1 kube-apiserver-1.33 twin old -- true
check "a site that is newer than the binary" ends_with 1 kube-apiserver-1.38 twin new -- true
check "no kube-apiserver" ends_with 1 stable-1.35 env -u KEDGE_KUBE_APISERVER PATH="$work/empty" "$kedge" twin berlin -- /bin/true
check "compressed storage" ends_with 2 compressed twin berlin --kube-apiserver-arg storage_compression-config=x -- true
check "another prefix" ends_with 2 etcd-prefix twin berlin --kube-apiserver-arg etcd-prefix=/x -- true
check "groups without the prefix" ends_with 2 prefix twin berlin "${sign_on[@]}" --kube-apiserver-arg oidc_groups_prefix= -- true
check "a provider without a client" ends_with 2 --oidc-client-id twin berlin "${sign_on[@]:0:2}" -- true
check "a provider without TLS" ends_with 2 https twin berlin "${sign_on[@]/https/http}" -- true
check "a provider's CA that is missing" ends_with 1 no.crt twin berlin "${sign_on[@]}" --oidc-ca-file "$work/no.crt" -- true
check "an audit log that cannot be written" ends_with 1 'audit log' twin berlin --audit-log-path "$work/empty" -- true
check "a bad range" ends_with 2 10.0.0.0/31 twin berlin --service-cluster-ip-range 10.0.0.0/31 -- true
check "a port in use" ends_with 1 'in use' twin berlin --address "${plain#http://}" -- true
check "a command without --" ends_with 2 'Put --' twin berlin kubectl
check "a command that does not exist" ends_with 127 no-such-command twin berlin -- no-such-command
check "an API server that fails shows its log" ends_with 1 'unknown flag' twin berlin --kube-apiserver-arg fail -- true
check "nothing is left after refusals" is_clean

# --- the command ---------------------------------------------------------------------------------------------------------
check "the command gets its words and variables, and sets the status" ends_with 7 'berlin --help' \
	twin berlin -- sh -c 'grep client-key-data "$KUBECONFIG" >/dev/null && echo "$KEDGE_SITE" "$0" && exit 7' --help
check "a signal of the command is reported" ends_with 137 '' twin berlin -- sh -c 'kill -KILL $$'
SHELL=/bin/sh check "without a command, a shell runs" ends_with 3 berlin twin berlin <<<'echo $KEDGE_SITE; exit 3'
check "nothing is left after commands" is_clean
sleeper=(sh -c 'echo $$ >"$STUB_DIR/runs"; exec sleep 600')
for name in TERM HUP; do
	start_twin signalled berlin -- "${sleeper[@]}"
	until_true 60 test -s "$work/runs"
	signal "$name" signalled
	check "SIG$name reaches the command" exits_with $((128 + $(kill -l "$name"))) signalled
	check "nothing is left after SIG$name" is_clean
done
press_ctrl_c() { # PROGRAM...: on a terminal, once it prints "running"
	python3 -c '
import os, pty, signal, sys
pid, terminal = pty.fork()
if not pid:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    os.execvp(sys.argv[1], sys.argv[1:])
text = b""
while b"running" not in text:
    text += os.read(terminal, 4096)
os.write(terminal, b"\x03")
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))' "$@"
}
check "Ctrl-C reaches the command, but not the API server" ends_with 9 '' press_ctrl_c env TMPDIR="$work/tmp" \
	"$kedge" twin berlin -- sh -c 'trap "sleep 1; kill -0 $(cat "$STUB_DIR/pid") && exit 9; exit 1" INT; echo running
		while :; do sleep 0.1; done'
start_twin waiting berlin --kube-apiserver-arg never-ready -- true
until_true 60 test -s "$work/pid"
signal TERM waiting
check "a signal ends the wait for the API server" exits_with 143 waiting
check "nothing is left after that" is_clean
start_twin killed berlin -- "${sleeper[@]}"
until_true 60 test -s "$work/runs"
stub=$(cat "$work/pid")
twin berlin -- true
check "a second run leaves the first alone" ls "$work"/tmp/*/admin.conf
{ signal KILL killed && wait "$(cat "$work/killed/kedge.pid")"; } 2>/dev/null
kill "$(cat "$work/runs")"
check "the API server does not survive SIGKILL" eventually is_gone "$stub"
twin berlin -- true
check "the next run removes the abandoned directory" is_clean

# --- services ------------------------------------------------------------------------------------------------------------
serve=(berlin --serve --dir "$work/pki" --address "127.0.0.1:$(free_port)")
start_twin service "${serve[@]}"
check "a service gets ready" is_ready service
check "its directory is locked" ends_with 1 'another API server' twin berlin --dir "$work/pki" -- true
cp "$work/pki/admin.conf" "$work/first.conf"
signal TERM service
check "it stops with status 0" exits_with 0 service
start_twin service "${serve[@]}"
check "it gets ready again" is_ready service
check "with the same kubeconfig" cmp "$work/pki/admin.conf" "$work/first.conf"
kill -KILL "$(cat "$work/pid")"
check "it fails with its API server" exits_with 1 service

report() { put "/registry/kedge.dev/sites/$1" "{\"kind\": \"Site\", \"status\": {\"state\": \"$2\"}}"; }
sites=/sites.fleet/registry/kedge.dev/sites
report berlin InSync
report gone Removed
put "$sites/berlin" '{"metadata": {"uid": "1", "labels": {"ring": "canary"}},
	"status": {"conditions": [{}, {"status": "Unknown", "lastTransitionTime": "2026-01-01T00:00:00Z"}]}}'
put "$sites/purged" '{"metadata": {"uid": "2", "labels": {"ring": "last"}}, "status": {"state": "Away"}}'
put "$sites/planned" '{"metadata": {"uid": "3"}}'
fleet=(--dir "$work/fleet-pki" --address "127.0.0.1:$(free_port)")
check "fleet init prepares the directory" "$kedge" fleet init "${fleet[@]}"
rm "$work/fleet-pki/ca.key"
files=$(stat -c '%n %i' "$work"/fleet-pki/*)
background fleet "$kedge" fleet serve "${fleet[@]}" --service-cluster-ip-range 10.43.0.128/25 --audit-log-path -
check "the fleet gets ready without the CA's key" is_ready fleet
check "and writes no file" prints "$files" stat -c '%n %i' "$work"/fleet-pki/*
check "the oldest node sets its version" has_flag --emulated-version=1.34
check "a Site keeps its labels, and is not in sync without a hub" \
	prints 'Unknown canary' value "$sites/berlin" '"\(.status.state) \(.metadata.labels.ring)"'
check "an unchanged condition keeps its time" \
	prints 2026-01-01T00:00:00Z value "$sites/berlin" '.status.conditions[1].lastTransitionTime'
check "a purged Site keeps its labels" prints 'Removed last' value "$sites/purged" '"\(.status.state) \(.metadata.labels.ring)"'
check "a Site that a user created is left alone" prints null value "$sites/planned" .status
check "a removed site gets no object" prints 0 count "$sites/gone"
report berlin Away
check "a Site follows the hub" eventually prints Away value "$sites/berlin" .status.state
finish
