# SPDX-License-Identifier: Apache-2.0
"""Judges the results of edge.py, and makes its tables and its chart."""
from collections import Counter
from pathlib import Path

import svg
from report import Results, markdown, number
from rows import EDGE_CUTS_S, EDGE_DELAYS_MS, EDGE_MAIN_SIZE, EDGE_PODS, EDGE_SIZES

PLACES = {"leader": "etcd, at the leader", "follower": "etcd, at a follower", "twin": "kedge with twins"}
WITH_PODS = [(1, "leader"), (EDGE_MAIN_SIZE, "leader"), (EDGE_MAIN_SIZE, "follower"), (EDGE_MAIN_SIZE, "twin")]
FAR_MS = EDGE_DELAYS_MS[-1]
CUT = f"edge_cut:{EDGE_CUTS_S[0]}"


def name(size, place):
    return "etcd, one for each site" if (size, place) == (1, "leader") else PLACES[place]


class Edge:
    def __init__(self, results: Results):
        self.results = results
        self.lines = [line for line in results.lines if line["row"].startswith("edge")]

    def has(self, row, place):
        return any((line["row"], line["server"]) == (row, place) for line in self.lines)

    def cell(self, row, place, *metrics, unit=""):
        values = [self.results.median(row, place, metric) for metric in metrics]
        if values[0] is None:
            return "-"
        mark = "" if self.results.of(row, place, metrics[0])[1] else " *"
        return "; ".join(f"{value:.0f}%" if unit == "%" else number(value) + unit for value in values) + mark

    # --- checks: (title, verdict) -----------------------------------------------------------------------------------

    def relay_checks(self):
        """A put takes one round trip at the leader, and two at a follower. A faster one has bypassed the relay."""
        for place, least_ms in ("leader", 2 * FAR_MS), ("follower", 4 * FAR_MS):
            if times := self.results.of(f"edge:{EDGE_MAIN_SIZE}:{FAR_MS}", place, "put_ms")[0]:
                yield (f"{PLACES[place]}: a put on links of {FAR_MS} ms takes at least {least_ms} ms",
                       "passed" if min(times) >= least_ms else "FAILED")

    def target(self, title, place, metric, row, limit):
        if (value := self.results.median(f"{row}:{FAR_MS}", place, metric)) is None:
            return []
        limit_ms = limit(self.results.median(f"{row}:0", place, metric))
        verdict = "target" if value <= limit_ms else "target missed"
        return [(f"{PLACES[place]}: {title} ({number(value)} ms, at most {number(limit_ms)})",
                 verdict if self.results.of(f"{row}:{FAR_MS}", place, metric)[1] else "not judged")]

    def targets(self):
        row = f"edge:{EDGE_MAIN_SIZE}"
        yield from self.target("the delay adds at most 1 ms to a put", "twin", "put_ms", row, lambda near: near + 1)
        yield from self.target("the median lag is within 10 ms of the delay", "twin", "lag_ms", row,
                               lambda _: FAR_MS + 10)
        yield from self.target("the p95 of the lag is within 10 ms of the delay", "twin", "lag_p95_ms", row,
                               lambda _: FAR_MS + 10)
        yield from self.target("the delay adds at most 25% to binding a Pod", "twin", "bound_ms",
                               f"edge_pod:{EDGE_MAIN_SIZE}", lambda near: near * 1.25)

    def partition_checks(self):
        """These follow from the protocols, so they hold in every run and on a busy machine."""
        for line in self.lines:
            if not line["row"].startswith("edge_cut:"):
                continue
            is_kedge = line["server"] == "twin"
            checks = {"the isolated node serves " + ("every put" if is_kedge else "no put"):
                      line["isolated_percent"] == (100 if is_kedge else 0),
                      "all servers have equal data, with every acknowledged put": line["is_equal"]}
            if is_kedge:
                checks["both sides create one key, with one conflict"] = (line["creates"], line["conflicts"]) == (2, 1)
            else:
                checks["at most one side creates a key"] = line["creates"] <= 1
            for title, holds in checks.items():
                yield (f"{PLACES[line['server']]}, partition of {line['row'].split(':')[1]} s: {title}",
                       "passed" if holds else "FAILED")

    def checks(self):
        problems = [(f"{line['row']}, {line['server']}: {line['problem']}", "FAILED")
                    for line in self.lines if line.get("problem")]
        return [*self.relay_checks(), *self.targets(), *self.partition_checks(), *problems]

    def counts(self) -> tuple[int, int, int]:
        """The checks that passed, failed and were inconclusive. A missed target is none of these."""
        count = Counter(verdict for _, verdict in self.checks())
        return count["passed"] + count["target"], count["FAILED"], count["not judged"]

    # --- tables -----------------------------------------------------------------------------------------------------

    def latencies(self):
        columns = (("put_ms", "put_p95_ms"), ("get_ms",), ("lag_ms", "lag_p95_ms"))
        lines = [[f"{delay} ms", str(size), name(size, place),
                  *(self.cell(f"edge:{size}:{delay}", place, *metrics) for metrics in columns)]
                 for delay in EDGE_DELAYS_MS for size in EDGE_SIZES for place in PLACES
                 if self.has(f"edge:{size}:{delay}", place)]
        trips = ", ".join(self.cell(f"edge_relay:{delay}", "relay", "round_trip_ms", unit=" ms")
                          + f" for a delay of {delay} ms" for delay in EDGE_DELAYS_MS)
        header = ["Delay", "Nodes", "System", "Put, ms (median; p95)", "Get, ms", "Lag, ms (median; p95)"]
        return markdown(header, lines) + f"\nThe relay's measured round trip was\n{trips}.\n" if lines else ""

    def served(self, row, place):
        return self.cell(row, place, "isolated_percent", "connected_percent", unit="%")

    def both_create(self, row, place):
        creates, conflicts = (self.results.median(row, place, metric) for metric in ("creates", "conflicts"))
        return f"Yes, with {conflicts:.0f} conflict{'s' * (conflicts != 1)}" if creates == 2 else "No"

    def partitions(self):
        lines = [[f"{seconds} s", PLACES[place], self.served(row, place), self.cell(row, place, "put_ms"),
                  self.cell(row, place, "agree_s"), self.both_create(row, place)]
                 for seconds in EDGE_CUTS_S for place in PLACES if self.has(row := f"edge_cut:{seconds}", place)]
        return markdown(["Partition", "Isolated node", "Puts served (isolated; connected side)", "Isolated put, ms",
                         "All servers agree after at least, s", "Both sides create one key"], lines) if lines else ""

    def pods_while_cut(self, size, place, unit=""):
        row = f"edge_pod:{size}:cut"
        count = self.results.median(row, place, "pods")
        if count in (None, EDGE_PODS):
            return self.cell(row, place, "bound_ms", unit=unit)
        return f"Only {count:.0f} of {EDGE_PODS} are bound" if count else "None is bound"

    def pods(self):
        lines = [[name(size, place), str(size),
                  *(self.cell(f"edge_pod:{size}:{delay}", place, "bound_ms") for delay in EDGE_DELAYS_MS),
                  self.pods_while_cut(size, place)]
                 for size, place in WITH_PODS if self.has(f"edge_pod:{size}:0", place)]
        delays = [f"Delay of {delay} ms" for delay in EDGE_DELAYS_MS]
        return markdown(["Time until a Pod is bound, ms", "Nodes", *delays, "Cut off"], lines) if lines else ""

    def headline(self):
        def column(size, place):
            row = f"edge:{size}:{FAR_MS}"
            gains = [self.cell(row, place, "put_ms", unit=" ms"),
                     self.cell(f"edge_pod:{size}:{FAR_MS}", place, "bound_ms", unit=" ms"),
                     self.pods_while_cut(size, place, " ms")]
            if size == 1:
                return [*gains, "Not affected", "Never", "Nothing is shared", "Its own site"]
            return [*gains, self.served(CUT, place), self.cell(row, place, "lag_ms", unit=" ms"),
                    self.both_create(CUT, place), "Its own site" if place == "twin" else "All sites"]

        titles = ["Put", "Pod bound", "Pod bound while the site is cut off",
                  "Puts served in a partition (isolated; connected side)",
                  "Lag from the answer until the hub, or the last member, has a put",
                  "Both sides of a partition create one key", "A read is linearizable with the writes of"]
        systems = [(EDGE_MAIN_SIZE, place) for place in ("twin", "leader", "follower")] + [(1, "leader")]
        return markdown([f"{EDGE_MAIN_SIZE} sites, links of {FAR_MS} ms", "kedge", *(name(*s) for s in systems[1:])],
                        zip(titles, *(column(*system) for system in systems)))

    def text(self):
        tables = [self.latencies(), self.partitions(), self.pods(), markdown(["Check", "Verdict"], self.checks())]
        return "\n".join(table for table in tables if table) if self.lines else ""

    def draw(self, path: Path) -> None:
        curves = {"follower": ("follower", "put_ms"), "leader": ("leader", "put_ms"), "lag": ("twin", "lag_ms"),
                  "kedge": ("twin", "put_ms")}
        series = {kind: [(delay, value) for delay in EDGE_DELAYS_MS
                         if (value := self.results.median(f"edge:{EDGE_MAIN_SIZE}:{delay}", *figure)) is not None]
                  for kind, figure in curves.items()}
        svg.lines(path, f"Median time of a put with {EDGE_MAIN_SIZE} nodes, and kedge's lag (less is better)",
                  "one-way delay of each link, ms", "ms", series, (False, False))

    def objection(self) -> str:
        """Returns why the results must not be published, or nothing."""
        if self.counts()[1]:
            return "a check failed"
        if any(line["quick"] or line["slow_disk"] for line in self.lines):
            return "QUICK or DISK was set"
        if not all(self.has(f"edge_pod:{size}:cut", place) for size, place in WITH_PODS):
            return "etcd or Kubernetes is missing"
        quiet = {(line["row"], line["server"]) for line in self.lines if line["gated"]}
        if any((line["row"], line["server"]) not in quiet for line in self.lines):
            return "the machine was busy. Add a run with KEEP=1"
        return ""
