# SPDX-License-Identifier: Apache-2.0
"""Writes the results of a run into the marked tables of the manual and of the two README files."""
import re
import sys
from pathlib import Path

import card
import extra
import rows as plan
import svg
from edge_report import Edge
from report import Results, markdown, number

SERVERS = ("kedge", "etcd", "kine")
MIB = 1024 * 1024
CHARTS = {"kube": "Requests per second (more is better; each group has its own scale)",
          "memory": "Resident memory (less is better; each group has its own scale)"}


class Page:
    """Each table has the medians of the rounds."""

    def __init__(self, results):
        self.results = results

    def of(self, row, metric, servers=SERVERS, divided_by=1):
        found = [self.results.median(row, server, metric) for server in servers]
        return [number(value if value is None else value / divided_by) for value in found]

    def rates(self, rows: list[tuple[str, str, str]]) -> str:
        lines = []
        for name, title, metric in rows:
            own, other = (self.results.median(name, server, metric) for server in ("kedge", "etcd"))
            if own is None:
                continue
            lines.append([title, *self.of(name, metric),
                          f"{own / other:.1f}" if other else "-",
                          "; ".join(self.of(name, "p99_us", divided_by=1000))])
        return markdown(["Requests per second", "kedge", "etcd", "kine", "kedge / etcd", "p99, ms (kedge; etcd; kine)"],
                        lines)

    def process(self, is_memory: bool) -> str:
        written = [(name, f"{title}: {row.title}", metric, "B")
                   for _, title, metric, names, _, _ in plan.SHARES if metric == "written_bytes"
                   for name in names for row in plan.ROWS if row.name == name]
        single = [figure[:4] for figure in plan.FIGURES if figure[0].startswith(("start", "idle", "peak"))]
        return markdown(["Measurement", "kedge", "etcd", "kine"],
                        [[f"{title}, {unit}", *self.of(row, metric)]
                         for row, title, metric, unit in [*single, *written]
                         if (unit == "MiB") == is_memory and self.results.median(row, "kedge", metric) is not None])

    def sites(self):
        lines = [[f"{title}, {unit}", *self.of(row, metric, ("kedge",))]
                 for row, title, metric, unit, *_ in plan.FIGURES
                 if row.startswith(("sync", "sites")) and self.results.median(row, "kedge", metric) is not None]
        return markdown(["Measurement", "Result"], lines)

    def growth(self):
        sizes = extra.GROWTH_KEYS[1:]
        lines = [[f"{title}, {server}", *(self.of(f"{row}:{keys}", "cpu_us", (server,))[0] for keys in sizes)]
                 for row, title in (("grow_keys_get", "One get"), ("grow_keys_list", "List of 500"))
                 for server in ("kedge", "etcd")]
        return markdown(["Server CPU time, us", *(f"{keys:,} keys" for keys in sizes)], lines)

    def last_sample(self, server, metric, divided_by):
        values = [line[metric] for line in self.results.lines if line["row"] == "steady" and line["server"] == server]
        return number(values[-1] / divided_by if values else None)

    def steady(self):
        whole = (("Median latency, ms", "p50_us", 1000), ("p99, ms", "p99_us", 1000), ("p99.9, ms", "p999_us", 1000),
                 ("Server CPU per update, us", "cpu_us", 1), ("Disk writes per update, kB", "written_bytes", 1000))
        last = (("Memory at the end, MiB", "rss_kib", 1024), ("Files at the end, MiB", "data_bytes", MIB))
        lines = [[title, *self.of("steady_whole", metric, divided_by=unit)] for title, metric, unit in whole]
        rounds = ([number(line["p999_us"] / 1000) for line in self.results.lines
                   if line["row"] == "steady_whole" and line["server"] == server and "p999_us" in line]
                  for server in SERVERS)
        lines.append(["p99.9 of each round, ms", *("; ".join(figures) or "-" for figures in rounds)])
        lines += [[title, *(self.last_sample(server, metric, unit) for server in SERVERS)]
                  for title, metric, unit in last]
        return markdown(["Measurement", *SERVERS], lines)

    def pair(self):
        lines = []
        for prefix, title in (("pair", "All processes share two cores"),
                              ("pair_apart", "One core for each server, client at the follower")):
            for shape, load in (("1x1", "1 client"), ("10x100", "10 x 100")):
                times = self.results.median(f"{prefix}_{shape}_share", "kedge", "times")
                lines.append([title, load, *self.of(f"{prefix}_{shape}", "rate", ("kedge", "pair", "members")),
                              number(times and 1 / times)])
        return markdown(["Puts per second", "Load", "Single server", "Pair", "etcd, 3 members", "Pair / single"], lines)


def cells(line: str) -> list[str]:
    return line[2:-2].split(" | ")


def label(line: str, columns: int) -> tuple[str, ...]:
    return tuple(cells(line)[:columns])


def merge(old: list[str], new: list[str], label_columns: int) -> list[str]:
    """Replaces the rows that a run has measured, and keeps the others."""
    measured = [line for line in new[2:] if set(cells(line)[label_columns:]) != {"-"}]
    rows = {label(line, label_columns): line for line in old[2:] + measured}
    return (new or old)[:2] + list(rows.values())


def draw(path: Path, title: str, table: list[str]) -> None:
    """Draws a chart from the published table, so that the two always agree."""
    bars = [(name, {server: (float(text.replace(",", "")),) * 3 for server, text in zip(SERVERS, rest) if text != "-"})
            for name, *rest in map(cells, table[2:])]
    svg.bars(path, title, bars, SERVERS)


def find_table(path: Path, text: str, name: str) -> re.Match[str]:
    place = re.search(f"<!-- {name} -->\n(.*)<!-- end of {name} -->", text, re.DOTALL)
    if not place:
        raise ValueError(f"{path} has no place for the table {name}")
    return place


def update(path: Path, tables: dict[str, str], images: Path) -> None:
    text = path.read_text(encoding="utf-8")
    for name, table in tables.items():
        place = find_table(path, text, name)
        lines = merge(place[1].splitlines(), table.splitlines(), 2 if name in ("pair", "card") else 1)
        text = text[:place.start(1)] + "\n".join(lines) + "\n" + text[place.end(1):]
        if name in CHARTS:
            draw(images / f"{name}.svg", CHARTS[name], lines)
    path.write_text(text, encoding="utf-8")


def publish(root: str, results: Results) -> None:
    page, images = Page(results), Path(root, "docs/img")
    update(Path(root, "docs/reference/performance.md"),
           {"kube": page.rates([(row, title, "rate") for row, title in plan.KUBE]),
            "memory": page.process(is_memory=True)}, images)
    update(Path(root, "tests/bench/README.md"),
           {"loads": page.rates([(row.name, row.title, row.metric) for row in plan.ROWS]),
            "process": page.process(is_memory=False), "growth": page.growth(), "steady": page.steady(),
            "card": card.table(results, markdown, number), "pair": page.pair(), "sites": page.sites()}, images)


def replace(path: Path, tables: dict[str, str]) -> None:
    text = path.read_text(encoding="utf-8")
    for name, table in tables.items():
        place = find_table(path, text, name)
        text = text[:place.start(1)] + table + text[place.end(1):]
    path.write_text(text, encoding="utf-8")


def publish_edge(root: str, edge: Edge) -> None:
    """The rows are compared with each other, so they are replaced together."""
    if objection := edge.objection():
        sys.exit(f"cannot publish the edge benchmark: {objection}")
    edge.draw(Path(root, "docs/img/edge.svg"))
    chart = "![Line chart of the time of a put, and of kedge's lag, by the delay of the links](../img/edge.svg)\n"
    replace(Path(root, "docs/reference/performance.md"),
            {"edge-chart": chart, "edge-pods": edge.pods(), "edge-partition": edge.partitions()})
    replace(Path(root, "tests/bench/README.md"), {"edge-latency": edge.latencies()})
    replace(Path(root, "README.md"), {"edge": edge.headline()})
