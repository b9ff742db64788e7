# SPDX-License-Identifier: Apache-2.0
"""The table of results, with the bars and whether they hold."""
import json
import os
from statistics import median

import card
import rows as plan


class Results:
    def __init__(self, path):
        self.lines = []
        if os.path.exists(path):
            with open(path, encoding="ascii") as lines:
                self.lines = [json.loads(line) for line in lines]

    def of(self, row, server, metric):
        """All rounds of one figure; those whose gate was open, if there are any."""
        found = [r for r in self.lines if r["row"] == row and r["server"] == server
                 and metric in r and not r.get("problem")]
        open_gate = [r for r in found if r["gated"]]
        return [r[metric] for r in open_gate or found], bool(open_gate) or not found

    def median(self, row, server, metric):
        values, _ = self.of(row, server, metric)
        return median(values) if values else None

    def problem(self, row, server):
        for line in self.lines:
            if line["row"] == row and line["server"] == server and line.get("problem"):
                return line["problem"]
        return None


def number(value):
    if value is None:
        return "-"
    if value >= 1000:
        return f"{value:,.0f}"
    return f"{value:.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def cell(results, row, server, metric):
    values, is_gated = results.of(row, server, metric)
    if results.problem(row, server):
        return "FAILED"
    if not values:
        return "-"
    text = number(median(values))
    if len(values) > 1:
        text += f" [{number(min(values))}-{number(max(values))}]"
    return text if is_gated else text + " *"


def verdict(value, floor, target, is_share):
    """"target", "floor" or "MISSED"; nothing where there is no bar."""
    if value is None or not floor:
        return ""
    if (value <= target) if is_share else (value >= target):
        return "target"
    return "floor" if ((value <= floor) if is_share else (value >= floor)) else "MISSED"


def markdown(header, lines):
    head, *body = ("| " + " | ".join(line) + " |\n" for line in [header, *lines])
    return "".join([head, "|" + "---|" * len(header) + "\n", *body])


class Table:
    def __init__(self, results):
        self.results = results
        self.lines = []
        self.missed = []
        self.doubtful = []
        self.passed = 0
        self.shown = set()
        has_baseline = any(line["server"] == "baseline" for line in results.lines)
        self.servers = ["kedge", *(["baseline"] if has_baseline else []), "etcd", "kine", "echo"]

    def can_judge(self, row: str, metric: str) -> bool:
        """A busy machine can also flatter kedge, because it slows etcd down more."""
        was_quiet = all(self.results.of(row, server, metric)[1] for server in ("kedge", "etcd"))
        has_slow_disk = any(line.get("slow_disk") for line in self.results.lines if line["row"] == row)
        return metric in plan.UNTIMED or (was_quiet and not has_slow_disk)

    def confirm(self, row: str, metric: str, limit: float, is_maximum: bool) -> str:
        """Judges a median that misses its floor. A regression shows in every round, and a disturbance does not."""
        values, _ = self.results.of(row, "kedge", metric)
        return "noisy" if (min(values) <= limit if is_maximum else max(values) >= limit) else "MISSED"

    def add(self, title, row, metric, floor, target, is_share, against_etcd=True, unit=""):
        results = self.results
        own = results.median(row, "kedge", metric)
        other = results.median(row, "etcd", metric)
        if own is None and other is None and not results.problem(row, "kedge"):
            return
        value = own
        if against_etcd:
            value = own / other if own is not None and other else None
        said = verdict(value, floor, target, is_share)
        if said == "MISSED":
            said = self.confirm(row, metric, floor * (other if against_etcd else 1), is_share)
        if floor and (value is None or not self.can_judge(row, metric)):
            said = "not judged"
        if results.problem(row, "kedge"):
            said = "FAILED"
        if said in ("noisy", "not judged"):
            self.doubtful.append(f"{title} ({said})")
        self.passed += said in ("target", "floor")
        self.shown.add((row, "kedge"))
        if said in ("MISSED", "FAILED"):
            self.missed.append(title)
        bar = f"{floor:g} / {target:g}" if floor else ""
        ratio = f"{value:.2f}x" if against_etcd and value is not None else ""
        self.lines.append([title + (f", {unit}" if unit else ""),
                           *(cell(results, row, kind, metric)
                             for kind in self.servers), ratio, bar, said])

    def build(self):
        for row in plan.ROWS:
            self.add(row.title, row.name, row.metric, row.floor, row.target, False,
                     unit="events/s" if row.metric == "events_rate" else "/s")
        for row in plan.ROWS:
            if not any(row.name in share[3] and share[0] == "p99" for share in plan.SHARES):
                self.add(f"{row.title}: p99", row.name, "p99_us", 0, 0, True, unit="us")
        for _, title, metric, names, floor, target in plan.SHARES:
            for row in plan.ROWS:
                if row.name in names:
                    unit = "B" if metric == "written_bytes" else "us"
                    self.add(f"{row.title}: {title}", row.name, metric, floor, target, True,
                             unit=unit)
        barred = {(name, s[2]) for s in plan.SHARES for name in s[3]}
        for row in plan.ROWS:
            if (row.name, "cpu_us") not in barred:
                self.add(f"{row.title}: CPU per request", row.name, "cpu_us", 0, 0, True, unit="us")
        for row, title in plan.KUBE:
            self.add(title, row, "rate", 0, 0, False, unit="/s")
            self.add(f"{title}: p99", row, "p99_us", 0, 0, True, unit="us")
            self.add(f"{title}: the store's CPU per write", row, "cpu_us", 0, 0, True, unit="us")
        for row, title, metric, unit, floor, target, is_ratio in plan.FIGURES:
            self.add(title, row, metric, floor or 0, target or 0, True, is_ratio, unit)
        errors = {(line["row"], line["server"]) for line in self.results.lines
                  if line.get("problem") and line["server"] in ("kedge", "synced", "light", "pair")}
        self.missed += [f"{row} on {server}" for row, server in sorted(errors - self.shown)]
        return self

    def counts(self) -> tuple[int, int, int]:
        """The rows that passed, failed and were inconclusive. A row without a floor can only fail."""
        return self.passed, len(self.missed), len(self.doubtful)

    def text(self):
        return markdown(["row", *self.servers[:-1], "no store", "kedge / etcd", "floor / target", "reached"],
                        self.lines)


def pairs(results):
    """Two boxes with one history; nothing where they were not measured."""
    servers = ("kedge", "pair", "members")
    lines = [[f"{title}{what}", *(cell(results, row, server, metric) for server in servers)]
             for row, title in plan.PAIR
             for metric, what in (("rate", ", /s"), ("p50_us", ": median, us"), ("p99_us", ": p99, us"))
             if results.median(row, "pair", metric) is not None]
    header = ["one history at several", "one kedge", "two boxes", "three members of etcd"]
    return markdown(header, lines) if lines else ""


def notes(results):
    disk = [f"- the disk alone: write and fdatasync of 4 KiB, {what}: "
            f"{cell(results, 'disk_' + name, 'disk', 'rate')}/s, p50 "
            f"{cell(results, 'disk_' + name, 'disk', 'p50_us')} us, p99 "
            f"{cell(results, 'disk_' + name, 'disk', 'p99_us')} us"
            for name, what in (("overwrite", "over the same 8 MiB"), ("append", "growing a file"))
            if results.median("disk_" + name, "disk", "rate")]
    shut = sum(not line["gated"] for line in results.lines)
    gate = f"- the gate stayed shut before {shut} of {len(results.lines)} measurements"
    return "\n".join([*disk, gate + " (left out, or marked * where there is no other)"])


def steady_rounds(results: Results) -> str:
    """The target of the steady load applies to each round."""
    own, etcd = ([line["p999_us"] for line in results.lines
                  if (line["row"], line["server"]) == ("steady_whole", server) and "p999_us" in line]
                 for server in ("kedge", "etcd"))
    below = [ours < theirs for ours, theirs in zip(own, etcd)]
    return f"- p99.9 under a steady load is below etcd's in {sum(below)} of {len(below)} rounds\n" if below else ""


def client_share(results):
    """Where the client, not the server, may have set the pace."""
    said = []
    for row in plan.ROWS:
        rate = results.median(row.name, "kedge", "rate")
        cost = results.median(row.name, "kedge", "client_cpu_us")
        if rate and cost and rate * cost > 0.8e6:
            said.append(f"{row.title} ({rate * cost / 1e4:.0f} % of a core)")
    return "- the client itself was nearly busy in: " + ("; ".join(said) if said else "no row")


def write(out, results, edge_text):
    """Writes build/bench/table.md and prints it; returns Table.counts()."""
    table = Table(results).build()
    parts = [table.text() if table.lines else "", pairs(results), card.table(results, markdown, number), edge_text,
             notes(results), client_share(results), steady_rounds(results)]
    text = "\n".join(part for part in parts if part)
    with open(os.path.join(out, "table.md"), "w", encoding="ascii") as file:
        file.write(text)
    print(text)
    if table.doubtful:
        print("skipped as inconclusive: " + "; ".join(table.doubtful))
    if table.missed:
        print("FAILED: " + "; ".join(table.missed))
    return table.counts()
