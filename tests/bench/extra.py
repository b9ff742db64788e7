# SPDX-License-Identifier: Apache-2.0
"""Measurements that are not one run of the load client: disk, start, idle, growth, steady load."""
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import time

import card
from servers import Members, Pair

IDLE_SECONDS = 10  # a multiple of the period of the self-check, which is 5 s
SETTLE_SECONDS = 15  # until kedge has finished the first of its daily scans
GROWTH_KEYS = [1000, 10000, 100000, 1000000]
GROWTH_WATCHERS = [1, 10, 100, 1000, 10000]
GROWTH_VALUES = [100, 1000, 10000, 100000, 1000000]
STEADY_RATE = 1000
COMPARED_TURNS = 6  # of a second, for each of the servers
STEADY_INTERVAL_S = 10
STEADY_COMPACT_S = 60


def peak_rss_mib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        for line in status:
            if line.startswith("VmHWM:"):
                return int(line.split()[1]) / 1024
    return -1


# --- every round ---------------------------------------------------------------------------

def run_round(bench, round_number):
    if bench.wants("disk", True):
        run_disk(bench, round_number)
    if bench.wants("start_10000", True) or bench.wants("idle", True):
        run_start(bench, round_number, 10000)
    if bench.wants("start_1000000"):
        run_start(bench, round_number, 1000000)
    if bench.wants("sync", True):
        for version in bench.versions():
            run_synced(version, round_number)
    if bench.wants("pair", True):
        with card.disks_of_machines(bench, 3) as disks:
            for version in bench.versions():
                run_pair(version, disks, round_number)
    if bench.wants("steady"):
        steady(bench, round_number)


def run_disk(bench, round_number):
    bench.wait_for_gate()
    answer = subprocess.run([bench.machine_program, "disk", bench.data], stdout=subprocess.PIPE,
                            text=True, check=True)
    for line in answer.stdout.splitlines():
        figures = json.loads(line)
        bench.record("disk_" + figures.pop("disk"), "disk", round_number, figures)


def run_start(bench, round_number, keys):
    """Stopped and started again with its data; then left alone."""
    for kind in bench.kinds(round_number, with_echo=False):
        if kind == "kine" and keys > 10000:
            continue  # creating them takes it longer than all other rows together
        server = bench.server(kind, "start", keys=keys, value=256)
        try:
            bench.fill(server.start())
            server.stop()
            bench.wait_for_gate()
            server.start()
            bench.record(f"start_{keys}", kind, round_number,
                         {"start_ms": server.start_ms, "rss_mib": server.rss_kib() / 1024})
            bench.say(f"round {round_number} start_{keys} {kind}: {server.start_ms:.0f} ms")
            if keys == 10000 and bench.wants("idle", True):
                run_idle(bench, server, round_number)
        finally:
            server.remove()


def run_idle(bench, server, round_number):
    time.sleep(SETTLE_SECONDS)
    before = server.cpu_s()
    time.sleep(IDLE_SECONDS)
    bench.record("idle", server.kind, round_number,
                 {"rss_mib": server.rss_kib() / 1024,
                  "cpu_ms_per_s": (server.cpu_s() - before) * 1000 / IDLE_SECONDS})


def compare_in_turns(bench, servers, name, round_number, load):
    """The rates of servers whose difference is smaller than what disk and machine drift in a
    few seconds: so they take turns of a second, A B B A, and each turn weighs the same."""
    rates = {server.kind: [] for server in servers}
    for turn in range(COMPARED_TURNS):
        bench.wait_for_gate()
        for server in servers[::-1 if (turn + round_number) % 2 else 1]:
            figures = bench.load(server, seconds=1, warmup_ms=200, **load)
            rates[server.kind].append(figures.get("rate") or 1)
            bench.record(name, server.kind, round_number, figures)
    return (statistics.mean(rates[server.kind]) for server in servers)


def run_synced(bench, round_number):
    """What a write of a 1 KB object costs more in a store that syncs than in one that is alone."""
    options = {"keys": 10000, "value": 1000}
    servers = [bench.server(kind, "sync", **options) for kind in ("kedge", "synced")]
    loads = {"sync_1x1": {"conns": 1}, "sync_10x100": {"conns": 10, "streams": 100}}
    try:
        for server in servers:
            server.start()
            bench.load(server, "fill", objects=1, batch=100, warmup_ms=0, conns=4, streams=4)
        for name, load in loads.items():
            alone, synced = compare_in_turns(bench, servers, name, round_number,
                                             {"workload": "update", "objects": 1, **load})
            bench.record(f"{name}_share", "kedge", round_number,
                         {"slower_percent": 100 * (1 - synced / alone)})
            bench.say(f"round {round_number} {name}: {alone:.0f}/s alone, {synced:.0f}/s synced")
    finally:
        for server in servers:
            server.remove()


def keep_on(pid, core):
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), {core})


def compare_with_pair(bench, servers, prefix, round_number, core=None):
    for shape, load in (("1x1", {"conns": 1}), ("10x100", {"conns": 10, "streams": 100})):
        name = f"{prefix}_{shape}"
        alone, pair, *members = compare_in_turns(bench, servers, name, round_number,
                                                 {"workload": "put", "core": core, **load})
        bench.record(f"{name}_share", "kedge", round_number,
                     {"times": alone / pair, "slower_percent": 100 * (1 - pair / alone)})
        bench.say(f"round {round_number} {name}: {pair:.0f}/s at a pair, {alone:.0f}/s alone"
                  + "".join(f", {rate:.0f}/s at three members of etcd" for rate in members))


def run_pair(bench, disks, round_number):
    """Puts at two boxes with one history, next to one kedge and to three members of etcd."""
    options = {"keys": 10000, "value": 256}
    servers = [bench.server("kedge", "pair", **options), Pair(bench.programs, disks, **options)]
    if "etcd" in bench.programs:
        servers.append(Members(bench.programs, disks, **options))
    try:
        for server in servers:
            bench.fill(server.start())
        compare_with_pair(bench, servers, "pair", round_number)
        cores = sorted(os.sched_getaffinity(0))
        if len(cores) > 1:
            # Real boxes do not share a processor. The client is at the one that follows.
            alone, pair = servers[:2]
            for box in (alone, *pair.servers):
                keep_on(box.pid(), cores[box not in (alone, pair.leader)])
            compare_with_pair(bench, [alone, pair], "pair_apart", round_number, core=cores[1])
    finally:
        for server in servers:
            server.remove()


def steady(bench, round_number):
    """The same load for minutes, with a compaction each minute, or four in a shorter run: nothing may drift."""
    seconds = round(bench.minutes * 60)
    compact_s = min(STEADY_COMPACT_S, seconds // 4)
    for kind in bench.kinds(round_number, with_echo=False):
        if kind == "kine" and round_number > 1:
            continue  # No floor depends on kine.
        server = bench.server(kind, "steady", keys=10000, value=256)
        begun = time.monotonic()

        def note(figures, kind=kind, server=server, begun=begun):
            if figures["seconds"] != STEADY_INTERVAL_S:
                return  # the summary at the end
            figures["at_s"] = round(time.monotonic() - begun)
            figures["data_bytes"] = server.data_bytes()
            bench.record("steady", kind, round_number, figures)

        try:
            bench.fill(server.start())
            bench.wait_for_gate()
            figures = bench.load(server, "update", on_line=note, conns=10, streams=10,
                                 rate=STEADY_RATE, seconds=seconds,
                                 interval=STEADY_INTERVAL_S, compact=compact_s)
            bench.record("steady_whole", kind, round_number, figures)
            bench.say(f"round {round_number} steady {kind}: p99.9 {figures.get('p999_us', 0):.0f} us")
        finally:
            server.remove()


# --- once ----------------------------------------------------------------------------------

def run_once(bench):
    if bench.wants("sites", True):
        run_sites(bench)
    if bench.wants("grow_keys"):
        grow_keys(bench)
    if bench.wants("grow_watchers"):
        grow_watchers(bench)
    if bench.wants("grow_values"):
        grow_values(bench)


def run_sites(bench):
    """Two servers that heal, and two engines without a network: lines of NAME VALUE UNIT."""
    folder = os.path.join(bench.data, "sites")
    os.makedirs(folder, exist_ok=True)
    for command in ([os.path.join(bench.root, "tests/sync/partition/figures.sh")],
                    [os.path.join(bench.root, "build/release/tests/bench/sync"), folder, "2000"]):
        bench.wait_for_gate()
        answer = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
        if answer.returncode:
            bench.record("sites", "kedge", 1, {"problem": f"{command[0]} failed"})
        for line in answer.stdout.splitlines():
            name, value, _ = line.split(maxsplit=2)
            bench.record("sites", "kedge", 1, {name: float(value)})
    shutil.rmtree(folder)


def grow(bench, name, x, server, workload, **options):
    bench.wait_for_gate()
    figures = bench.load(server, workload, seconds=3, **options)
    bench.record(f"{name}:{x}", server.kind, 1, figures)
    bench.say(f"{name} {x} {server.kind}: {figures.get('rate', 0):.0f}/s, "
              f"{figures.get('cpu_us', 0):.1f} us CPU")


def grow_keys(bench):
    for keys in GROWTH_KEYS:
        for kind in bench.kinds(0, with_echo=False):
            if kind == "kine" and keys > 10000:
                continue
            server = bench.server(kind, "grow", keys=keys, value=256)
            try:
                bench.fill(server.start())
                if kind != "kine":
                    grow(bench, "grow_keys_put", keys, server, "put", conns=10, streams=10)
                grow(bench, "grow_keys_get", keys, server, "get", conns=10, streams=10)
                grow(bench, "grow_keys_list", keys, server, "list", limit=500)
                bench.record(f"grow_keys_rss:{keys}", kind, 1,
                             {"rss_mib": server.rss_kib() / 1024})
            finally:
                server.remove()


def grow_watchers(bench):
    for kind in bench.kinds(0, with_echo=False):
        server = bench.server(kind, "grow", keys=1000, value=256)
        try:
            bench.fill(server.start())
            for watchers in GROWTH_WATCHERS:
                grow(bench, "grow_watchers", watchers, server, "watch", conns=10, slots=1,
                     watchers=watchers)
        finally:
            server.remove()


def grow_values(bench):
    for value in GROWTH_VALUES:
        for kind in bench.kinds(0, with_echo=False):
            # 100 MB at most: what is compared is the cost of a value, not of a large database.
            server = bench.server(kind, "grow", keys=100, value=value)
            try:
                server.start()
                options = {"conns": 4, "streams": 4, "warmup_ms": 0, "seconds": 0}
                made = bench.load(server, "create", **options)
                if made["problem"]:
                    bench.record(f"grow_values_update:{value}", kind, 1, made)
                    continue
                grow(bench, "grow_values_update", value, server, "update", conns=10)
                grow(bench, "grow_values_get", value, server, "get", conns=10)
            finally:
                server.remove()
