# SPDX-License-Identifier: Apache-2.0
"""What matters at the edge, on the machine's disk and on one as slow as an SD card, for kedge and etcd alike."""
import contextlib
import os
import shutil
import sys
import tempfile
import time

import kube

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../faults/disk/slow"))
from slowdisk import SlowDisk, is_possible  # noqa: E402

CARD = ("sync=5ms", "rate=20M")
PUTS_BEFORE_CUT = 2  # seconds of them


@contextlib.contextmanager
def disks_of_machines(bench, count):
    """A folder for each: on the bench's disk, or where that is a slow one on another like it for all but the first."""
    settings = os.environ.get("DISK", "").split()
    with contextlib.ExitStack() as stack:
        folders = [bench.data] * count
        for number in range(1, count if settings else 1):
            folder = stack.enter_context(tempfile.TemporaryDirectory(dir=bench.own_data))
            folders[number] = stack.enter_context(contextlib.closing(SlowDisk(folder, *settings))).path
        yield folders


class Disk:
    """Where servers keep their data meanwhile: the bench's own disk, or with settings a slow one in a folder there."""

    def __init__(self, bench, settings):
        self.bench, self.own, self.slow = bench, bench.data, None
        self.folder = os.path.join(bench.data, "slow")
        if settings:
            os.makedirs(self.folder, exist_ok=True)
            self.slow = SlowDisk(self.folder, *settings)
            bench.data = self.slow.path

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.bench.data = self.own
        if self.slow:
            self.slow.close()
            shutil.rmtree(self.folder)

    def cut(self, server):
        """The power goes, and comes again."""
        self.slow.tell("cut")
        server.kill()
        self.slow.renew()


def put(bench, disk, server):
    del disk
    bench.fill(server.start())
    return bench.load(server, "put", conns=1)


def pod(bench, disk, server):
    """From the create of a pod until it runs, with scheduler, controllers and a fake node."""
    del disk
    programs = kube.find_programs(bench.root)
    if not programs:
        return {"skipped": "Kubernetes cannot be built here"}
    with kube.Cluster(bench, server.start(), programs, "start") as cluster:
        return cluster.client("pods", seconds=5 if bench.quick else 20)


def restart(bench, disk, server):
    """The first start after the power was cut under load."""
    bench.fill(server.start())
    bench.load(server, "put", conns=10, streams=10, seconds=PUTS_BEFORE_CUT)
    disk.cut(server)
    server.start()
    return {"ms": server.start_ms}


# name, title, figures of it, disks, servers
ROWS = [
    ("put", "puts per second, 1 client", ("rate",), ("own", "card"), put),
    ("pod", "time until a Pod runs, us (median; p99)", ("p50_us", "p99_us"), ("own", "card"), pod),
    ("restart", "start after a power failure, ms", ("ms",), ("card",), restart),
]
SERVERS = {"kedge": "kedge", "light": "with `light-writes`", "etcd": "etcd"}


def run_round(bench, round_number):
    chosen = [row for row in ROWS if bench.wants(f"card_{row[0]}")]
    if chosen and not is_possible():
        bench.say("skipped: no slow disk without /dev/fuse")
        return
    for name, _, _, disks, measure in chosen:
        for where in disks:
            with Disk(bench, CARD if where == "card" else None) as disk:
                run_row(bench, disk, f"{where}_{name}", measure, round_number)


def run_row(bench, disk, name, measure, round_number):
    for kind in SERVERS:
        if kind == "etcd" and kind not in bench.programs:
            continue
        server = bench.server(kind, "edge")
        bench.wait_for_gate()
        begun = time.monotonic()
        try:
            figures = measure(bench, disk, server)
        finally:
            server.remove()
        bench.record(name, kind, round_number, figures)
        said = ", ".join(f"{key} {value:.4g}" for key, value in figures.items() if isinstance(value, float))
        bench.say(f"round {round_number} {name} {kind}: {said} ({time.monotonic() - begun:.0f} s)")


def table(results, markdown, number):
    """A line for each row and disk; nothing where none was measured."""
    lines = []
    for name, title, metrics, disks, _ in ROWS:
        for where in disks:
            found = [[results.median(f"{where}_{name}", kind, metric) for metric in metrics] for kind in SERVERS]
            if found[0][0] is not None:
                lines.append([title, {"own": "virtual disk", "card": "card"}[where],
                              *("; ".join(map(number, figures)) for figures in found)])
    return markdown(["Measurement", "Disk", *SERVERS.values()], lines) if lines else ""
