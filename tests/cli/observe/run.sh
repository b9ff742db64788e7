#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [--browser | --pictures FOLDER] : what people see of a running hub and its site: the status page, metrics,
# alerts and dashboards, each name in them held against what is exported. Chromium looks at the page where it is
# installed; with a flag it must be (make test-deploy).
set -uo pipefail
# shellcheck source=tests/sync/partition/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../sync/partition/checks.sh" observe
need_tool curl curl
pictures='' browser=${1:-}
[ "$browser" != --pictures ] || pictures=$2
skipped=0

hub_page=http://127.0.0.1:$(free_port) site_page=http://127.0.0.1:$(free_port)
mkdir -p "$work/hub"
free_port >"$work/hub/sync.port"
kedge_start "$work/hub" --sync-listen "127.0.0.1:$(cat "$work/hub/sync.port")" --listen-admin-urls "$hub_page"
site_invite berlin
site_start berlin --listen-admin-urls "$site_page" --auto-tls --listen-metrics-urls "https://127.0.0.1:$(free_port)"
soon is_even berlin || die "the site does not link"

# --- the port ---------------------------------------------------------------------------------------------------
code() { curl -s -m 10 -o "$work/body" -w '%{http_code}' "$@"; }
answers() { # CODE CURL-ARGUMENTS...
	local wanted=$1 found
	shift
	found=$(code "$@")
	[ "$found" = "$wanted" ] || { echo "$found: $(head -c 300 "$work/body")"; return 1; }
}
check "the page is there" answers 200 "$hub_page/"
check "it says that this is a hub" grep -q '<title>kedge: hub on' "$work/body"
check "the site has one, too" answers 200 "$site_page/"
check "another path has no page" answers 404 "$hub_page/etc/passwd"
for method in POST PUT DELETE PATCH OPTIONS; do
	check "$method is refused" answers 405 -X "$method" "$hub_page/"
done
check "another name for this address is refused" answers 403 -H 'host: evil.example.com' "$hub_page/status.json"
check "localhost is none" answers 200 -H 'host: localhost:1' "$hub_page/status.json"
check "no client's request is served there" answers 404 "$hub_page/version"
curl -s -m 10 -D "$work/headers" -o /dev/null "$hub_page/"
check "only the page's own style and script count" \
	grep -qi "^content-security-policy: default-src 'none'; style-src 'sha256-.*script-src 'sha256-" "$work/headers"

taken=$work/taken
kedge_start "$taken" --listen-admin-urls "$hub_page"
check "a page whose port is taken keeps nobody from serving" grep -q 'status page.*address already in use' "$taken/kedge.0.log"
kedge_stop "$taken"

# --- what it says -----------------------------------------------------------------------------------------------
status() { curl -s -m 10 "$1/status.json"; }
is() { # URL JQ-FILTER
	status "$1" | jq -en "input | $2" >/dev/null || { echo "not so: $2"; status "$1" | jq -c 'del(.history)' | head -c 2000; return 1; }
}
key=/registry/secrets/shop
put "$work/berlin" $key/first 1
soon is_even berlin
"$kedge" pause --data-dir "$work/berlin/data" >/dev/null
put "$work/berlin" "$key/<img src=x onerror=a()>" the-value-of-the-edge
put "$work/hub" "/sites/berlin$key/<img src=x onerror=a()>" the-value-of-the-cloud
"$kedge" resume --data-dir "$work/berlin/data" >/dev/null
check "a conflict is there, and explained" soon is "$hub_page" \
	'."conflicts-open" == 1 and (.conflicts[0].explained.columns[0].because | length) > 0'
check "the hub knows how its site is" soon is "$hub_page" \
	'.sites[] | select(.site == "berlin") | .state == "even" and ."disk-free-bytes" > 0 and .keys >= 2'
check "the site sees its hub" is "$site_page" '.role == "site" and .sites[0].site == "hub" and .sites[0].state == "even"'
for url in "$hub_page/" "$hub_page/status.json" "$site_page/" "$site_page/status.json"; do
	check "values are not on $url" omits 'the-value-of' curl -sf -m 10 "$url"
done
check "what is in a name is no markup" omits '<img' curl -sf "$hub_page/"
check "no backup is a trouble" is "$hub_page" '.troubles[] | select(.alert == "KedgeBackupTooOld")'
"$kedge" snapshot save "$work/backup" --data-dir "$work/hub/data" >/dev/null
check "a backup is seen" soon is "$hub_page" '.backup and ([.troubles[].alert] | index("KedgeBackupTooOld") | not)'

# --- metrics, alerts, dashboards --------------------------------------------------------------------------------
curl -s "$(endpoint_of "$work/hub")/metrics" >"$work/hub.metrics"
curl -s "$(endpoint_of "$work/berlin")/metrics" >"$work/site.metrics"
mkdir "$work/pair"
"$kedge" pair create --data-dir "$work/pair/data" --address "127.0.0.1:$(free_port)" >/dev/null
pair_page=http://127.0.0.1:$(free_port)
kedge_start "$work/pair" --listen-admin-urls "$pair_page"
check "a box of a pair says on its page what it does" soon is "$pair_page" '.pair == "leads the pair alone"'
curl -s "$(endpoint_of "$work/pair")/metrics" >"$work/pair.metrics"
witness_url=http://127.0.0.1:$(free_port)
mkdir "$work/witness"
"$kedge" witness --listen "127.0.0.1:$(free_port)" --data-dir "$work/witness/data" --listen-metrics-urls "$witness_url" 2>/dev/null &
echo $! >"$work/witness/kedge.pid"
disown
soon curl -sf -m 10 -o "$work/witness.metrics" "$witness_url/metrics"
kedge_stop "$work/witness"
fleet_url=http://127.0.0.1:$(free_port)
mkdir "$work/fleet"
"$kedge" fleet serve --endpoints "$(endpoint_of "$work/hub")" --dir "$work/fleet/pki" --address "127.0.0.1:$(free_port)" \
	--service-cluster-ip-range 10.96.0.128/25 --kube-apiserver "$root/tests/cli/observe/idle-apiserver.sh" \
	--listen-metrics-urls "$fleet_url" 2>/dev/null &
echo $! >"$work/fleet/kedge.pid"
disown
soon curl -sf -m 10 -o "$work/fleet.metrics" "$fleet_url/metrics"
kedge_stop "$work/fleet"
check "the hub exports the health of its site" grep -q '^kedge_site_disk_free_bytes{site="berlin"} [1-9]' "$work/hub.metrics"
check "every name in rules and dashboards is exported, every runbook is there" \
	python3 "$root/tests/cli/observe/names.py" "$root" "$work"/{hub,site,pair,witness,fleet}.metrics
check "the dashboards are what their program writes" python3 "$root/deploy/grafana/make.py" --check

# The package would start a Prometheus here: its promtool is used from where it is unpacked.
find_promtool() {
	local bin package=prometheus
	command -v promtool && return
	if apt-cache show promtool 2>/dev/null | grep '^Package:' >/dev/null; then package=promtool; fi # Debian 13
	bin=$(cache_root)/promtool
	[ -x "$bin/usr/bin/promtool" ] || {
		mkdir -p "$bin" && (cd "$bin" && timeout 120 apt-get download "$package" && dpkg-deb -x "$package"_*.deb . &&
			rm -f "$package"_*.deb) >/dev/null 2>&1
	}
	[ -x "$bin/usr/bin/promtool" ] && printf '%s\n' "$bin/usr/bin/promtool"
}
if promtool=$(find_promtool); then
	# Status 3 means that promtool has read the metrics, and has remarks on their style.
	remarks() { { "$promtool" check metrics <"$1" 2>&1 || [ $? = 3 ]; } | sed -E '/^(etcd_|os_|process_|grpc_)/d'; }
	metrics_are_sound() { [ -s "$1" ] && omits 'error|parse' remarks "$1"; }
	for name in hub site pair fleet; do
		check "promtool reads the metrics of the $name" metrics_are_sound "$work/$name.metrics"
	done
	for name in site fleet; do
		check "the rules for a $name are sound" "$promtool" check rules "$root/deploy/prometheus/$name.rules.yaml"
		check "each alert for a $name fires when it should" "$promtool" test rules "$root/deploy/prometheus/$name.test.yaml"
		python3 "$root/tests/cli/observe/names.py" --as-rules "$root/deploy/grafana/$name.json" >"$work/$name.yaml"
		check "every query of the $name's dashboard is PromQL" "$promtool" check rules "$work/$name.yaml"
	done
else
	skipped=$((skipped + 1))
	say "skipped: promtool is not here, and its Debian package cannot be fetched"
fi

# --- many sites, one of them disconnected -----------------------------------------------------------------------
site_invite zurich
site_start zurich
soon is "$hub_page" '.sites[] | select(.site == "zurich") | .status == "in sync"'
kedge_kill "$work/zurich"
for name in athens dublin lisbon madrid oslo paris rome vienna; do
	"$kedge" site add "$name" --data-dir "$work/hub/data" --address "127.0.0.1:$(cat "$work/hub/sync.port")" >/dev/null 2>&1
done
check "a disconnected site keeps its released state" soon is "$hub_page" \
	'."sites-count" == 10 and (.sites[] | select(.site == "zurich") | .status == "disconnected" and .state == "away")'
curl -s -m 10 "$hub_page/" | sed 's/<tr>/\n/g' | grep '^<th scope=row>' >"$work/rows"
check "it comes first on the page" says '>zurich<' head -n 1 "$work/rows"
check "it shows no lag, while a connected site does" \
	[ "$(grep revisions "$work/rows" | cut -d '>' -f 3)" = 'berlin</a' ]

# --- in a browser -----------------------------------------------------------------------------------------------
if python3 -c 'import sys; sys.path.insert(0, sys.argv[1]); import browser; sys.exit(not browser.program())' "$root/tests/cli/observe"; then
	check "the page works in a browser, on a phone and on a desk" \
		python3 "$root/tests/cli/observe/look.py" "$hub_page/" ${pictures:+"$pictures"}
elif [ -n "$browser" ]; then
	skipped=$((skipped + 1))
	say "skipped: no Chromium is here; try: apt-get install chromium"
else
	say "no Chromium is here, so nobody looks at the page: make test-deploy does"
fi

if [ $skipped -gt 0 ]; then
	echo "$passed passed, $failed failed, $skipped skipped"
else
	echo "$passed passed, $failed failed"
fi
[ "$failed" -eq 0 ]
