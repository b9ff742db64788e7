# SPDX-License-Identifier: Apache-2.0
"""What is measured, and the bars: a floor must hold, a target is wanted (ratios to etcd).

A floor detects a regression. Derive it from measured results, with a margin for noise, and never from a target.

What limits kedge in each row:

lists of 1 KB values     sending: 89 % of the CPU is also spent without any store, and the echo server itself
                         is only 4.5 times as fast as etcd, so that one client cannot reach the target of 7
lists of 5 KB objects    half is sending; the rest is copying and checking pages and rows, and SQLite's search
100 connections, more    half of the CPU goes to the kernel's sockets, as each connection is woken by itself
puts, 10 x 100           half is the kernel's work for sockets and the write-ahead log
put, 1 client            the disk's sync, 113 of 255 us, then waking the writer thread and the loop in turn
bytes written, 1 client  a put of 1 KB changes 3.2 pages of 2 KiB: a new one, its parent, and the first page,
                         which has the file's size
p99 of puts              the disk, while the log is folded into the database: a commit's sync waits behind that
watch fan-out            sending: one connection's events leave in few writes, but each connection is woken
peak memory              18 MiB for a thousand connections, 8 for two million old versions that were never
                         compacted, 6 for the program's code, 4.5 for the cache of values, 3 for SQLite's caches
idle memory              the index, stacks, and pages of the program and its libraries
"""
from dataclasses import dataclass, field


@dataclass
class Row:
    name: str
    title: str
    args: dict  # of the load client
    workload: str
    group: str = "small"
    floor: float = 0.0  # of the rate
    target: float = 0.0
    skip: dict = field(default_factory=dict)  # server -> why it has no figure
    quick: bool = False
    metric: str = "rate"


NO_PUT = {"kine": "kine has no Put: kube-apiserver does not need it"}
NO_STREAM = {"kine": "kine has no RangeStream", "echo": "one message only"}
NO_KEEPALIVE = {"kine": "kine has no keepalive of leases"}
NO_WATCH = {"echo": "no watches"}

# The objects of each group, made before its rows run; the order of rows is fixed, because a
# thousand connections leave etcd with a larger heap.
GROUPS = {"small": {"keys": 10000, "value": 256}, "large": {"keys": 10000, "value": 1024},
          "objects": {"keys": 10000, "value": 5000}, "watch": {"keys": 1000, "value": 256},
          "megabyte": {"keys": 100, "value": 1000000}}

ROWS = [
    # The first 3,000 puts also fill the new WAL with zeros, so even a quick run needs a long warm-up.
    Row("put_1x1", "put, 1 client", {"conns": 1, "warmup_ms": 3000}, "put", floor=1.4, target=2.5, skip=NO_PUT,
        quick=True),
    Row("put_10x1", "put, 10 connections", {"conns": 10}, "put", skip=NO_PUT),
    Row("put_100x1", "put, 100 connections", {"conns": 100}, "put", floor=2, target=3.5,
        skip=NO_PUT, quick=True),
    Row("put_10x100", "put, 10 connections x 100 streams", {"conns": 10, "streams": 100}, "put",
        floor=3, target=6, skip=NO_PUT, quick=True),
    Row("update_10x10", "compare-and-swap update as kube-apiserver sends it, 10 x 10",
        {"conns": 10, "streams": 10}, "update", floor=2, target=4, quick=True),
    Row("get_1x1", "get, 1 client", {"conns": 1}, "get", floor=1.4, target=1.8, quick=True),
    Row("get_10x10", "get, 10 x 10", {"conns": 10, "streams": 10}, "get", floor=2.5, target=4,
        quick=True),
    Row("get_100x1", "get, 100 connections", {"conns": 100}, "get", floor=1.8, target=3,
        quick=True),
    Row("keepalive_10x10", "lease keepalive, 10 x 10 streams", {"conns": 10, "streams": 10},
        "keepalive", floor=2, target=4, skip=NO_KEEPALIVE, quick=True),
    Row("mix_10x10", "80% updates, 15% gets, 5% lists of 500, with 64 watches",
        {"conns": 10, "streams": 10, "limit": 500, "watchers": 4, "idle_watchers": 60}, "mix",
        skip=NO_WATCH),
    Row("put_1000x1", "put, 1,000 connections", {"conns": 1000}, "put", floor=2, target=3.5,
        skip=NO_PUT, quick=True),
    Row("list_500", "list of 500 x 1 KB, 1 client", {"limit": 500}, "list", group="large", floor=3,
        target=7, quick=True),
    Row("list_10000", "list of 10,000 x 1 KB, 1 client", {"limit": 0}, "list", group="large",
        floor=1.5, target=3, quick=True),
    Row("stream_10000", "RangeStream of 10,000 x 1 KB", {"limit": 0}, "stream", group="large",
        skip=NO_STREAM),
    # As pods are: more of them than any cache of ours holds.
    Row("objects_500", "list of 500 x 5 KB, 1 client", {"limit": 500}, "list", group="objects",
        floor=1, target=2, quick=True),
    Row("get_1mb", "get of 1 MB out of 100 MB, 10 connections", {"conns": 10}, "get", group="megabyte",
        floor=0.8, target=1.5, quick=True),
    Row("watch_1000", "watch fan-out, 1 update to 1,000 watchers",
        {"conns": 10, "slots": 1, "watchers": 1000}, "watch", group="watch", floor=2, target=5,
        skip=NO_WATCH, quick=True, metric="events_rate"),
]

# Bars that are not rates: (name, title, metric, rows, floor, target); kedge may need at most
# floor times what etcd needs.
SHARES = [
    ("p99", "p99", "p99_us", ["put_1x1", "put_10x1", "put_100x1", "put_10x100", "put_1000x1"],
     0.7, 0.4),
    ("cpu", "CPU per request", "cpu_us", ["put_1x1", "put_10x1", "put_100x1", "put_10x100",
                                          "put_1000x1"], 0.4, 0.15),
    ("cpu", "CPU per request", "cpu_us", ["get_1x1", "get_10x10", "get_100x1"], 0.4, 0.2),
    ("written", "bytes written per put", "written_bytes", ["put_1x1"], 1.6, 1),
    ("written", "bytes written per put", "written_bytes", ["put_10x100"], 1.05, 0.85),
]

# Bars of single figures: (row, title, metric, unit, floor, target, is a share of etcd's figure)
FIGURES = [
    ("start_10000", "start with 10,000 keys", "start_ms", "ms", 50, 50, False),
    ("start_1000000", "start with 1,000,000 keys", "start_ms", "ms", None, None, False),
    ("idle", "idle RSS, 10,000 keys", "rss_mib", "MiB", 8, 5, False),
    ("idle", "idle CPU", "cpu_ms_per_s", "ms/s", 0.5, 0.5, False),
    ("peak_small", "peak RSS after the loads on 10,000 x 256 B", "rss_peak_mib", "MiB", 0.35, 0.2,
     True),
    ("peak_large", "peak RSS after the lists of 1 KB values", "rss_peak_mib", "MiB", 0.35, 0.2,
     True),
    ("steady_whole", "p99.9 under a steady load", "p999_us", "us", 1.5, 1, True),
    ("sync_1x1_share", "slowdown of writes with sync enabled, 1 client", "slower_percent", "%", 10,
     5, False),
    ("sync_10x100_share", "slowdown of writes with sync enabled, 10 x 100", "slower_percent", "%", 18, 10, False),
    ("pair_1x1_share", "a put takes longer at a pair than at one kedge, 1 client", "times", "x", 2.7, 2.2,
     False),
    ("pair_10x100_share", "puts at a pair are slower, 10 x 100", "slower_percent", "%", 45, 25, False),
    ("pair_apart_1x1_share", "with a core for each box: a put takes longer, 1 client", "times", "x", 2.2, 2.2,
     False),
    ("pair_apart_10x100_share", "with a core for each box: puts are slower, 10 x 100", "slower_percent", "%",
     40, 25, False),
    ("sites", "catch-up after a partition: time per 1 KB key", "heal_us", "us", 50, 50, False),
    ("sites", "catch-up: hub CPU per key", "heal_cpu_hub_us", "us", None, None, False),
    ("sites", "catch-up: site CPU per key", "heal_cpu_site_us", "us", None, None, False),
    ("sites", "time until a change reaches a watcher at the peer, p99", "delay_p99_ms", "ms", 20, 20,
     False),
    ("sites", "p99 of site puts during a 200,000-key catch-up, relative to normal", "put_beside_heal",
     "x", 2, 2, False),
    ("sites", "traffic for a status change of a 5 kB object", "status_change_bytes", "B", 500,
     500, False),
    ("sites", "traffic to find 1 difference among 100,000 keys", "find_1_bytes", "B", 4000, 4000, False),
    ("sites", "traffic to find 100 differences", "find_100_bytes", "B", 100000, 100000, False),
    ("sites", "sync metadata per key, median", "meta_bytes", "B", 60, 60, False),
]

# These figures depend neither on the speed of the disk nor on other work on the machine.
UNTIMED = {"rss_mib", "status_change_bytes", "find_1_bytes", "find_100_bytes", "meta_bytes"}

# Two boxes with one history, next to one, and to three members of etcd; all on this machine.
PAIR = [("pair_1x1", "put, 1 client"), ("pair_10x100", "put, 10 connections x 100 streams"),
        ("pair_apart_1x1", "a core each: put, 1 client"), ("pair_apart_10x100", "a core each: put, 10 x 100")]

# Through kube-apiserver: (row, title); its own cost is most of it, so there is no bar.
KUBE = [("kube_8", "object writes through kube-apiserver, 8 workers"),
        ("kube_64", "object writes through kube-apiserver, 64 workers"),
        ("kube_lists", "lists of 100 objects through kube-apiserver, during writes")]

# The row `edge` (edge.py). Partitions and Pods are measured with the main size.
EDGE_SIZES, EDGE_MAIN_SIZE = [1, 3, 5, 9], 3
EDGE_DELAYS_MS = [0, 10, 50]  # one way
EDGE_CUTS_S = [5, 30]  # Only the longer partition makes kedge reconnect.
EDGE_PODS = 15
