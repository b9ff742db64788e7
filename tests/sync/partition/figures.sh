#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# figures.sh: how fast two servers heal and how late a change arrives, over loopback. Prints lines of NAME VALUE UNIT;
# judges nothing.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"
kedge=${KEDGE:-$root/build/kedge} keys=${KEYS:-100000}
need_tool python3 python3
ETCD_BIN=$("$root/tests/kube/build-etcd.sh" | tail -n 1) || exit $?
work=$(mktemp -d "${TMPDIR:-/tmp}/kedge-figures.XXXXXX")
# shellcheck source=tests/sync/partition/sites.sh
. "$root/tests/sync/partition/sites.sh"
hub_disk=$(memory_folder figures)
trap 'sites_stop; rm -rf "$work" "$hub_disk"' EXIT
trap 'exit 130' INT TERM HUP

cpu_ms() {
	awk '{ print ($14 + $15) * 10 }' "/proc/$(cat "$1/kedge.pid")/stat"
}
peak_kib() {
	sed -n 's/^VmHWM:[^0-9]*\([0-9]*\).*/\1/p' "/proc/$(cat "$1/kedge.pid")/status"
}

# A watcher at the hub; each put is a process of its own at the site, so its start is not counted: what is told
# is from the end of that process on, a little less than from the acknowledgement.
delays() {
	python3 - "$ETCD_BIN/etcdctl" "$(endpoint_of "$work/hub")" "$(endpoint_of "$work/berlin")" <<'PYTHON'
import subprocess, sys, threading, time
etcdctl, hub, site = sys.argv[1:]
watch = subprocess.Popen([etcdctl, "--endpoints", hub, "watch", "--prefix", "/sites/"], stdout=subprocess.PIPE, text=True)
seen = {}
def read():
    for line in watch.stdout:
        seen.setdefault(line.strip(), time.monotonic())
threading.Thread(target=read, daemon=True).start()
time.sleep(1)
delays = []
for i in range(200):
    subprocess.run([etcdctl, "--endpoints", site, "put", "/registry/configmaps/default/a", f"put {i}"],
                   stdout=subprocess.DEVNULL, check=True)
    done = time.monotonic()
    time.sleep(0.05)
    delays.append((seen.get(f"put {i}", done + 1) - done) * 1000)
watch.kill()
delays.sort()
print(f"delay_p50_ms {delays[100]:.1f} ms\ndelay_p99_ms {delays[198]:.1f} ms")
PYTHON
}

# linked: the hub sees the site, so that a heal begins.
linked() {
	until "$kedge" status --data-dir "$work/hub/data" --output json |
		jq -en 'input | .sites[0].linked_since // .sites[0].link' >/dev/null; do
		sleep 0.01
	done
}

load() {
	"${client[@]}" "$root/build/release/tests/bench/load" "$@" port="$(endpoint_of "$work/berlin" | sed 's/.*://')"
}

fill() { # KEYS
	load fill keys="$1" batch=100 value=1000 conns=1 >/dev/null
}

puts_p99() {
	load put keys=1000 value=300 conns=1 seconds=3 warmup_ms="$1" | jq .p99_us
}

median() {
	sort -n | sed -n 2p
}

# What a client at the site notices of a heal. In life the hub is another machine, so here it has a core and a disk
# (memory) of its own; and the client goes first on its core, for it is the site that is measured.
puts_beside() {
	local quiet=() heal=()
	taskset -acp 0 "$(cat "$work/hub/kedge.pid")" >/dev/null
	taskset -acp 1 "$(cat "$work/berlin/kedge.pid")" >/dev/null
	client=(taskset -c 0)
	! chrt -f 10 true 2>/dev/null || client+=(chrt -f 10)
	for _ in 1 2 3; do
		wire berlin cut >/dev/null
		fill 200000
		sync -f "$work/berlin" # what the kernel has yet to write would come in between
		quiet+=("$(puts_p99 300)")
		wire berlin up >/dev/null
		linked
		heal+=("$(puts_p99 0)")
		! is_even berlin || echo "put_beside: the heal was over before the puts were" >&2
		until is_even berlin; do sleep 0.1; done
	done
	printf '%s\n' "${quiet[@]}" | median >"$work/quiet"
	printf '%s\n' "${heal[@]}" | median | paste "$work/quiet" - |
		awk '{ printf "put_quiet_p99_us %s us\nput_beside_heal_p99_us %s us\nput_beside_heal %.2f x\n", $1, $2, $2 / $1 }'
}

client=()
mkdir -p "$hub_disk"
ln -s "$hub_disk" "$work/hub"
hub_start
site_invite berlin
site_start berlin
until_true 15 is_even berlin
delays
wire berlin cut >/dev/null
fill "$keys"
hub_before=$(cpu_ms "$work/hub") site_before=$(cpu_ms "$work/berlin") bytes_before=$(wire berlin bytes | cut -d' ' -f1)
wire berlin up >/dev/null
linked
begun=$(now_ms)
until is_even berlin; do sleep 0.2; done # asking takes CPU, too
took=$(($(now_ms) - begun))
echo "heal_us $((took * 1000 / keys)) us/key"
echo "heal_cpu_hub_us $((($(cpu_ms "$work/hub") - hub_before) * 1000 / keys)) us/key"
echo "heal_cpu_site_us $((($(cpu_ms "$work/berlin") - site_before) * 1000 / keys)) us/key"
# The values are much alike, which makes this look better than it is.
echo "heal_wire_bytes $((($(wire berlin bytes | cut -d' ' -f1) - bytes_before) / keys)) B/key"
echo "peak_hub_kib $(peak_kib "$work/hub") KiB"
echo "peak_site_kib $(peak_kib "$work/berlin") KiB"
[ "$(nproc)" -lt 2 ] || puts_beside
