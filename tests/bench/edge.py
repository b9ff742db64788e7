#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures what local acknowledgement gains and costs: an etcd cluster that spans sites, beside kedge sites and a hub.

`ROWS=edge make bench` runs all of it, and edge_report.py judges the results. `edge.py KEDGE` runs only the partitions
of three nodes, and checks what does not depend on time.

Every node stands at another site, every link has the same one-way delay, and all servers fsync. With kedge, only
the hub replicates a node's keys.
"""
import asyncio
import os
import signal
import subprocess
import sys
import tempfile
from time import monotonic

import edge_report
import kube
from edge_pods import ControlPlane
from edge_systems import Etcd, Kedge, happens, require
from rows import EDGE_CUTS_S, EDGE_DELAYS_MS, EDGE_MAIN_SIZE, EDGE_PODS, EDGE_SIZES
from servers import ServerError

PUTS_S, PUTS_MIN = 2, 20  # for each row of latencies
PUT_PAUSE_S = 0.02  # so that the replication of one put does not compete with the next for the machine's cores
GETS = 9
SETTLE_S = 0.3  # so that no message of the previous row is still on its way
CUT_DELAY_MS = 10
CUT_PUT_PAUSE_S = 0.05
FOREIGN_SHARE_MAX = 0.2  # of a core; the kernel's own threads count too


def quantile_ms(samples, share):
    return sorted(samples)[int(share * len(samples))] * 1000


async def timed(call):
    """Returns the seconds that a successful call took, or None."""
    start = monotonic()
    return monotonic() - start if await call else None


async def latency(system, tag):
    """One client sends one request at a time. The lag lasts from the answer until the last other server has the put."""
    puts, answered, end = [], {}, monotonic() + PUTS_S
    while monotonic() < end or len(puts) < PUTS_MIN:
        name = f"{tag}-{len(puts)}".encode()
        puts.append(require(await timed(system.edge.put(name)), "a put failed without a partition"))
        answered[name] = monotonic()
        await asyncio.sleep(PUT_PAUSE_S)
    figures = {"put_ms": quantile_ms(puts, 0.5), "put_p95_ms": quantile_ms(puts, 0.95)}
    if system.others:
        arrived = require(await system.arrivals(answered, system.others), "an acknowledged put was not replicated")
        lags = [max(0, arrival - answer) for arrival, answer in zip(arrived, answered.values())]
        figures.update(lag_ms=quantile_ms(lags, 0.5), lag_p95_ms=quantile_ms(lags, 0.95))
    gets = [require(await timed(system.edge.get(name)), "a get failed without a partition")
            for name in list(answered)[:GETS]]
    return {**figures, "get_ms": quantile_ms(gets, 0.5)}


class Partition:
    """Cuts the edge off, while a client at the edge and one at a connected server put keys on a fixed schedule."""

    def __init__(self, system, tag):
        self.system, self.tag = system, tag.encode()
        self.clients = {"isolated": system.edge, "connected": system.others[-1]}
        self.puts = {side: {} for side in self.clients}

    def acknowledged(self, *sides):
        return {name: put.result() for side in sides for name, put in self.puts[side].items()
                if put.done() and put.result()}

    async def endure(self, seconds):
        """On a busy machine, the partition lasts until every side that can answer has answered."""
        end, far = monotonic() + seconds, self.clients["connected"]
        self.creates = [asyncio.create_task(self.system.edge.create(self.tag, b"isolated"))]
        while monotonic() < end - 1:  # The last put has a second for its answer.
            for side, client in self.clients.items():
                name = b"%s-%s-%d" % (self.tag, side.encode(), len(self.puts[side]))
                self.puts[side][name] = asyncio.create_task(timed(client.put(name)))
            await asyncio.sleep(CUT_PUT_PAUSE_S)
        last = self.tag + b"-last"
        require(await happens(lambda: far.put(last, patience_s=2)), "the connected side serves nothing")
        self.creates.append(asyncio.create_task(far.create(self.tag, b"connected")))
        await self.creates[1]
        if self.system.is_local:
            await asyncio.wait([self.creates[0], *self.puts["isolated"].values(), *self.puts["connected"].values()])
        await asyncio.sleep(end - monotonic())
        require(not self.system.edge.seen.keys() & {last, *self.puts["connected"]}
                and not far.seen.keys() & self.puts["isolated"].keys(), "a write crossed the partition")

    def service(self):
        figures = {f"{side}_percent": 100 * len(self.acknowledged(side)) / len(self.puts[side]) for side in self.puts}
        if times := self.acknowledged("isolated").values():
            figures["put_ms"] = quantile_ms(times, 0.5)
        return figures

    async def recover(self):
        clients, healed = [self.system.edge, *self.system.others], monotonic()

        async def equal_contents():
            names = self.acknowledged(*self.puts)  # etcd can still acknowledge the puts that were waiting.
            first, *rest = [await client.contents() for client in clients]
            return first and names.keys() <= first.keys() and all(contents == first for contents in rest)

        arrived = await self.system.arrivals(self.acknowledged(*self.puts), clients)
        figures = {"agree_s": max(arrived) - healed} if arrived else {}
        figures["is_equal"] = bool(arrived and await happens(equal_contents, 0.2))
        figures["creates"] = sum(create.done() and create.result() for create in self.creates)
        return figures

    async def run(self, seconds):
        conflicts = self.system.conflicts()
        self.system.set_cut(True)
        await self.endure(seconds)
        figures = self.service()
        self.system.set_cut(False)
        figures.update(await self.recover())
        return {**figures, "conflicts": self.system.conflicts() - conflicts}


async def latencies(system):
    for place in system.places:
        for delay in EDGE_DELAYS_MS:
            system.set_delay(0)
            await system.take_place(place)
            await asyncio.sleep(SETTLE_S)
            system.set_delay(delay)
            figures = await latency(system, f"{place}-{delay}")
            yield f"edge:{system.size}:{delay}", place, figures
    if system.size == EDGE_MAIN_SIZE:
        for delay in EDGE_DELAYS_MS:
            system.set_delay(delay)
            yield f"edge_relay:{delay}", "relay", {"round_trip_ms": await asyncio.to_thread(system.relay.round_trip_ms)}


async def partitions(system, cuts_s):
    system.set_delay(CUT_DELAY_MS)
    for seconds in cuts_s:
        for place in system.places:
            if seconds == EDGE_CUTS_S[0] or place in ("follower", "twin"):
                await system.take_place(place)
                yield f"edge_cut:{seconds}", place, await Partition(system, f"cut-{place}-{seconds}").run(seconds)


async def pods(system, plane):
    async def bind(count, patience_s):
        return await asyncio.to_thread(plane.bind, count, patience_s)

    async def warm_up():
        return len(await bind(3, 10)) == 3

    for place in system.places:
        system.set_delay(0)
        require(await happens(warm_up, 0.5), "the scheduler binds no Pod")
        await system.take_place(place)
        for delay in EDGE_DELAYS_MS:
            system.set_delay(delay)
            times = await bind(EDGE_PODS, 30)
            require(len(times) == EDGE_PODS, "a Pod was not bound without a partition")
            yield f"edge_pod:{system.size}:{delay}", place, {"bound_ms": quantile_ms(times, 0.5)}
        system.set_cut(True)
        times = await bind(EDGE_PODS, EDGE_CUTS_S[0])
        system.set_cut(False)
        figures = {"bound_ms": quantile_ms(times, 0.5)} if times else {}
        yield f"edge_pod:{system.size}:cut", place, {**figures, "pods": len(times)}


async def everything(system, bench, kubernetes):
    async for result in latencies(system):
        yield result
    if system.size == EDGE_MAIN_SIZE:
        async for result in partitions(system, EDGE_CUTS_S[:1] if bench.quick else EDGE_CUTS_S):
            yield result
    if kubernetes and (system.size, system.places[0]) in edge_report.WITH_PODS:
        system.set_delay(0)
        with ControlPlane(bench, system.servers[0], kubernetes) as plane:
            plane.start_scheduler()
            async for result in pods(system, plane):
                yield result
        system.detached_cpu_s = plane.apiserver_cpu_s


def measure(system, programs, folder, steps, *arguments):
    """Returns (row, place, figures) for each result of `steps`. A failure ends the list with a problem."""
    results = []

    async def run():
        await system.connect()
        async for result in steps(system, *arguments):
            results.append(result)
        system.disconnect()

    with tempfile.TemporaryDirectory(prefix="edge.", dir=folder) as own:
        try:
            system.start(programs, own)
            asyncio.run(run())
        except (ServerError, OSError, subprocess.SubprocessError) as problem:
            results.append((f"edge:{system.size}", system.places[0], {"problem": str(problem)}))
        finally:
            system.remove()
    return results


def systems(size, programs):
    return [*([Etcd(size)] if "etcd" in programs else []), Kedge(size)]


def foreign_cpu_s():
    """The machine's CPU time, less that of this process and of its children that have ended."""
    with open("/proc/stat", encoding="ascii") as stat:
        user, nice, system = map(int, stat.readline().split()[1:4])
    return (user + nice + system) / os.sysconf("SC_CLK_TCK") - sum(os.times()[:4])


def run_once(bench):
    """Idle members of etcd would keep the gate shut, so the CPU time of other programs counts after the start."""
    if not bench.wants("edge"):
        return
    kubernetes = kube.find_programs(bench.root)
    if not kubernetes:
        bench.say("skipped: Kubernetes cannot be built here")
    for size in [EDGE_MAIN_SIZE] if bench.quick else EDGE_SIZES:
        for system in systems(size, bench.programs):
            bench.wait_for_gate()
            begun, before_s = monotonic(), foreign_cpu_s()
            results = measure(system, bench.programs, bench.data, everything, bench, kubernetes)
            seconds = monotonic() - begun
            share = max(0, foreign_cpu_s() - before_s - system.detached_cpu_s) / seconds
            bench.say(f"edge, {size} nodes, {' and '.join(system.places)}: {seconds:.0f} s, "
                      f"while other programs used {share:.0%} of a core")
            for row, place, figures in results:
                bench.record(row, place, 1, {**figures, "gated": bench.gate[1] and share <= FOREIGN_SHARE_MAX})


def main():
    if len(sys.argv) != 2:
        sys.exit("usage: edge.py KEDGE")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    built = subprocess.run([os.path.join(os.path.dirname(__file__), "../kube/build-etcd.sh")], stdout=subprocess.PIPE,
                           text=True, check=False)
    if built.returncode:
        sys.exit(built.returncode)
    programs = {"kedge": os.path.abspath(sys.argv[1]), "etcd": built.stdout.splitlines()[-1] + "/etcd"}
    results = edge_report.Results("")
    for system in systems(EDGE_MAIN_SIZE, programs):
        results.lines += [{"row": row, "server": place, "gated": True, **figures}
                          for row, place, figures in measure(system, programs, None, partitions, EDGE_CUTS_S[:1])]
    edge = edge_report.Edge(results)
    print(edge.text())
    passed, failed, _ = edge.counts()
    print(f"{passed} passed, {failed} failed")
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
