#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# routes.sh [KEDGE [OLD_KEDGE]] : sites reach a hub through tinyproxy and haproxy, and a failure names its step.
# With OLD_KEDGE, the binary of an earlier release, it also connects the two versions in both directions.
# Ends with "N passed, N failed"; exit status 77 means that a tool is missing.
set -u
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../cli/lib.sh"
PATH=$PATH:/usr/sbin
need_tool haproxy haproxy
need_tool tinyproxy tinyproxy-bin
need_tool jq jq
need_tool python3 python3
old=${2:+$(realpath "$2")}
cd "$work" || exit 1
unset HTTPS_PROXY https_proxy http_proxy grpc_proxy NO_PROXY no_proxy
declare -A pid_of

spawn() { # NAME COMMAND...
	"${@:2}" >>"$1.log" 2>&1 &
	pid_of[$1]=$!
	pids+=($!)
	disown
}
end() { # NAME
	echo "${pid_of[$1]}" >pid
	end_process pid TERM
}
listens() { grep -qE "^ *[0-9]+: 0100007F:$(printf %04X "$1") 0+:0000 0A" /proc/net/tcp; }
status() { "$kedge" status --data-dir "$1" --output json; }
has() { status "$1" | jq -en "input | $2" >/dev/null; } # NAME FILTER
soon() { until_true 30 has "$@" || { status "$1" | jq -c '{hub, "failed-step", proxy}'; return 1; }; }
syncs() { soon "$1" '.peers[0].state == "even" and (has("failed-step") | not)'; }
fails_at() { soon "$1" ".\"failed-step\" == \"$2\""; } # NAME STEP
not() { ! "$@"; }
serve() { # NAME [FLAG...]; $program is the binary, and $wrap a command in front of it
	local url
	url=http://127.0.0.1:$(free_port)
	# shellcheck disable=SC2086 # $wrap is a list of words
	spawn "$1" ${wrap:-} "${program:-$kedge}" serve --data-dir "$1" --listen-client-urls "$url" \
		--advertise-client-urls "$url" --unsafe-no-fsync "${@:2}"
	until_true 30 status "$1" || die "$1 does not start: $(tail -n 1 "$1.log")"
}
invite() { # NAME ADDRESS [HUB]
	"${program:-$kedge}" site add "$1" --address "$2" --data-dir "${3:-hub}" --output json 2>/dev/null |
		jq -r .token >"$1.token"
}
join() { "${program:-$kedge}" join - --data-dir "$1" "${@:2}" <"$1.token" >>"$1.out" 2>&1; } # NAME [FLAG...]
move() { "$kedge" join --hub "$2" --data-dir "$1" >/dev/null; }                              # NAME ADDRESS
doctor_finds() { # LEVELS NAME [FLAG...]: the levels of the findings about the hub
	local found
	"$kedge" doctor --data-dir "$2" --output json "${@:3}" >"$2.doctor" 2>&1
	found=$(jq -r '[.findings[] | select(.subject == "hub") | .level] | join(" ")' "$2.doctor")
	[ "$found" = "$1" ] || { echo "  kedge doctor found: $found"; return 1; }
}
hub_sees() { # NAME IP
	jq -neR --arg name "$1" --arg from "$2:" \
		'any(inputs | fromjson?; .peer == $name and (.address // "" | startswith($from)))' hub.log >/dev/null
}

link=$(free_port) old_link=$(free_port) closed=$(free_port) proxy=$(free_port)
by_name=$(free_port) by_fixed_name=$(free_port) version1=$(free_port) untrusted=$(free_port) to_old=$(free_port)
password=correct-horse-battery
printf 'shop:%s\n' "$password" >credentials

cat >tinyproxy.conf <<EOF
Listen 127.0.0.1
Port $proxy
Timeout 60
BasicAuth shop $password
ConnectPort $by_name
ConnectPort $link
EOF
ingress() { # PORT SERVER_NAME HUB_PORT SERVER_OPTIONS
	cat <<EOF
listen port$1
	bind 127.0.0.1:$1
	tcp-request inspect-delay 10s
	tcp-request content set-src ipv4(192.0.2.7)
	tcp-request content accept if { req.ssl_sni -i $2 }
	tcp-request content reject
	server hub 127.0.0.1:$3 $4
EOF
}
{
	printf 'global\n\tmaxconn 100\ndefaults\n\tmode tcp\n\ttimeout connect 10s\n\ttimeout client 60s\n\ttimeout server 60s\n'
	ingress "$by_name" localhost "$link" "source 127.0.0.2 send-proxy-v2 proxy-v2-options crc32c"
	ingress "$version1" localhost "$link" "source 127.0.0.2 send-proxy"
	ingress "$untrusted" localhost "$link" "source 127.0.0.4 send-proxy-v2"
	ingress "$by_fixed_name" kedge-hub "$link" ""
	ingress "$to_old" localhost "$old_link" ""
} >haproxy.cfg
serve hub --sync-listen "127.0.0.1:$link" --sync-proxy-protocol-from 192.0.2.0/24,127.0.0.2/31
spawn tinyproxy tinyproxy -d -c tinyproxy.conf
spawn haproxy haproxy -db -f haproxy.cfg
until_true 30 listens "$proxy" || die "tinyproxy does not start: $(cat tinyproxy.log)"
until_true 30 listens "$to_old" || die "haproxy does not start: $(cat haproxy.log)"

# --- an ingress that routes by server name -----------------------------------------------------------------------

invite rome "localhost:$by_name"
ok "a site joins through an ingress that routes by name" join rome
serve rome
ok "the site syncs through the ingress" syncs rome
ok "the hub takes the address from a PROXY header of version 2" hub_sees rome 192.0.2.7
ok "kedge doctor accepts the route" doctor_finds ok rome
end rome

invite bari "localhost:$by_fixed_name"
ok "a site sends only the host name, so an ingress for kedge-hub refuses it" not join bari
invite oslo "127.0.0.1:$by_fixed_name"
ok "a site sends the name kedge-hub for an IP address" join oslo
serve oslo
ok "the site syncs through that ingress" syncs oslo
end oslo
move oslo "localhost:$version1"
serve oslo
ok "the hub takes the address from a PROXY header of version 1" until_true 30 hub_sees oslo 192.0.2.7
end oslo

split_header_works() {
	python3 - "$link" <<'EOF'
import socket, ssl, sys, time
plain = socket.create_connection(("127.0.0.1", int(sys.argv[1])), 30, ("127.0.0.3", 0))
plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
for part in (b"PRO", b"XY TCP4 192.0.2.1 192.0.2.2 1 2\r", b"\n"):
    plain.sendall(part)
    time.sleep(0.1)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
context.wrap_socket(plain).close()
EOF
}
ok "the hub accepts a PROXY header that arrives in parts" split_header_works

# --- an HTTP proxy that requires a password ----------------------------------------------------------------------

tunnels() { grep -c "CONNECT localhost:$by_name" tinyproxy.log; }
with_password=http://shop:$password@127.0.0.1:$proxy
options=(--sync-proxy "http://127.0.0.1:$proxy" --sync-proxy-credentials-file credentials)

invite bern "localhost:$by_name"
HTTPS_PROXY=http://shop:not-$password@127.0.0.1:$proxy ok "a join with the wrong password fails" not join bern
GRPC_VERBOSITY=debug HTTPS_PROXY=$with_password ok "a site joins with HTTPS_PROXY" join bern
before=$(tunnels)
GRPC_VERBOSITY=debug GRPC_TRACE=client_channel,subchannel HTTPS_PROXY=$with_password serve bern --log-level debug
ok "the site syncs with HTTPS_PROXY" syncs bern
ok "the link goes through the proxy" [ "$(tunnels)" -gt "$before" ]
ok "the status names the proxy" has bern ".proxy == \"127.0.0.1:$proxy\""
before=$(tunnels)
ok "kedge doctor accepts the route through the proxy" doctor_finds ok bern
ok "kedge doctor uses the server's environment" [ "$(tunnels)" -gt "$before" ]
status bern >bern.status
end bern

GRPC_VERBOSITY=debug HTTPS_PROXY=http://shop:$password@127.0.0.1:$closed serve bern --log-level debug
ok "a proxy that is down fails the proxy step" fails_at bern proxy
status bern >>bern.status
end bern
NO_PROXY=example.com,localhost HTTPS_PROXY=http://127.0.0.1:$closed serve bern
ok "NO_PROXY bypasses the proxy" syncs bern
end bern

invite riga "localhost:$by_name"
before=$(tunnels)
HTTPS_PROXY=http://127.0.0.1:$closed ok "a site joins with sync-proxy, which overrides HTTPS_PROXY" join riga "${options[@]}"
ok "the join goes through the proxy" [ "$(tunnels)" -gt "$before" ]
echo "shop:not-$password" >credentials
serve riga "${options[@]}"
ok "a wrong password fails the proxy step" fails_at riga proxy
ok "kedge doctor reports the wrong password" doctor_finds wrong riga "${options[@]}"
echo "shop:$password" >credentials
ok "a corrected password needs no restart" syncs riga
end riga

"$kedge" config show --sync-proxy "$with_password" >config.out 2>&1
ok "a password in sync-proxy is a configuration error" [ $? -ne 0 ]
"$kedge" doctor --data-dir riga --sync-proxy "$with_password" --bundle bundle.tar.gz >bundle.out 2>&1
ok "kedge doctor writes a bundle" eval 'tar -xOzf bundle.tar.gz >>bundle.out'
ok "no output contains the password" not grep -alF -e "$password" -e "$(printf shop:%s "$password" | base64)" \
	bern.* riga.* config.out bundle.out hub.log

# --- the other steps ---------------------------------------------------------------------------------------------

move rome "localhost:$closed"
serve rome
ok "a closed port fails the TCP step" fails_at rome tcp
ok "kedge doctor reports the closed port" doctor_finds wrong rome
end rome

move rome "localhost:$untrusted"
serve rome
ok "a PROXY header from an unlisted address fails the TLS step" fails_at rome tls
ok "the hub's log names the option that would allow the header" says sync-proxy-protocol-from hub.log
end rome

if unshare -rn true 2>/dev/null; then # In an empty network namespace, no query leaves the machine.
	move rome hub.invalid:443
	echo 'ip link set lo up && exec "$@"' >isolated.sh
	wrap="unshare -rn sh isolated.sh" serve rome
	ok "a name that does not resolve fails the DNS step" fails_at rome dns
	end rome
fi

move rome "127.0.0.1:$link"
"$kedge" site remove rome --data-dir hub >/dev/null
serve rome
ok "a removed site fails the admission step" fails_at rome admission
ok "kedge doctor finds a working route and reports the refusal" doctor_finds "ok wrong" rome
end rome

# --- an earlier release ------------------------------------------------------------------------------------------

if [ -n "$old" ]; then
	invite pisa "localhost:$link"
	program=$old ok "an old site joins a new hub" join pisa
	program=$old serve pisa
	ok "an old site syncs with a new hub" syncs pisa
	program=$old serve old_hub --sync-listen "127.0.0.1:$old_link"
	program=$old invite graz "localhost:$to_old" old_hub
	ok "a new site joins an old hub through the ingress" join graz
	serve graz
	ok "a new site syncs with an old hub" syncs graz
	ok "kedge doctor accepts an old hub" doctor_finds ok graz
fi
count_end
