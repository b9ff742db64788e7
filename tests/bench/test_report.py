#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks which results make the benchmark fail."""
import unittest
from pathlib import Path

import edge_report
import page
import report
import rows as plan


def counts(row: str, metric: str, rounds: list[float], etcd: float = 1, **conditions: object) -> tuple[int, int, int]:
    results = report.Results("")
    results.lines = [{"row": row, "server": server, "gated": True, metric: value, **conditions}
                     for server, values in (("kedge", rounds), ("etcd", [etcd])) for value in values]
    return report.Table(results).build().counts()


def fails(row: str, metric: str, rounds: list[float], etcd: float = 1, **conditions: object) -> bool:
    return counts(row, metric, rounds, etcd, **conditions)[1] > 0


class Verdicts(unittest.TestCase):
    def test_a_regression_in_every_round_fails(self) -> None:
        self.assertTrue(fails("put_1x1", "rate", [900, 1000, 1100], etcd=1000))
        self.assertTrue(fails("sync_1x1_share", "slower_percent", [30, 31, 32]))

    def test_disturbed_rounds_do_not_fail(self) -> None:
        self.assertFalse(fails("put_1x1", "rate", [900, 1000, 2000], etcd=1000))
        self.assertFalse(fails("sync_1x1_share", "slower_percent", [30, 31, 5]))

    def test_other_conditions_excuse_only_timed_figures(self) -> None:
        for conditions in ({"gated": False}, {"slow_disk": True}):
            self.assertFalse(fails("put_1x1", "rate", [1], **conditions))
            self.assertTrue(fails("sites", "meta_bytes", [1000], **conditions))
            self.assertTrue(fails("put_1x1", "rate", [9], problem="a wrong response", **conditions))

    def test_only_a_median_that_reaches_its_floor_counts_as_passed(self) -> None:
        self.assertEqual(counts("put_1x1", "rate", [2]), (1, 0, 0))
        self.assertEqual(counts("put_1x1", "rate", [1]), (0, 1, 0))
        self.assertEqual(counts("put_1x1", "rate", [1, 1, 2]), (0, 0, 1))
        self.assertEqual(counts("put_1x1", "rate", [1], gated=False), (0, 0, 1))
        self.assertEqual(counts("put_1x1", "rate", [9], gated=False), (0, 0, 1))
        self.assertEqual(counts("put_1x1", "rate", [2], server="kedge"), (0, 0, 1))  # etcd is missing
        self.assertEqual(counts("stream_10000", "rate", [2]), (0, 0, 0))

    def test_an_error_of_any_server_under_test_fails(self) -> None:
        for server in ("kedge", "synced", "light", "pair"):
            self.assertTrue(fails("pair_1x1", "rate", [9], server=server, problem="a wrong response"))
        self.assertFalse(fails("pair_1x1", "rate", [9], server="baseline", problem="a wrong response"))

    def test_the_published_results_pass_with_a_margin(self) -> None:
        lines = Path(__file__).with_name("README.md").read_text(encoding="utf-8").splitlines()
        published = {name: [text.replace(",", "") for text in rest] for name, *rest in map(page.cells, lines)}
        for row in plan.ROWS:
            own, etcd = map(float, published[row.title][:2])
            self.assertFalse(fails(row.name, row.metric, [own / 1.1], etcd), row.title)
        for name, title, metric, unit, *_ in plan.FIGURES:
            if name.startswith(("sync", "sites", "start")):
                self.assertFalse(fails(name, metric, [float(published[f"{title}, {unit}"][0]) * 1.1]), title)


def edge(row: str = "", server: str = "", **changes: object) -> edge_report.Edge:
    """Returns a complete and correct run, in which one line has these changes."""
    kedge = {"isolated_percent": 100, "connected_percent": 100, "is_equal": True, "creates": 2, "conflicts": 1}
    lines = {("edge_cut:5", "twin"): kedge, ("edge_cut:5", "leader"): {**kedge, "isolated_percent": 0, "creates": 1},
             ("edge:3:50", "leader"): {"put_ms": 104}, ("edge:3:50", "follower"): {"put_ms": 205},
             **{(f"edge:3:{delay}", "twin"): {"put_ms": 1, "lag_ms": delay + 1} for delay in (0, 50)},
             **{(f"edge_pod:{size}:cut", place): {"pods": 0} for size, place in edge_report.WITH_PODS}}
    lines[row, server] = {**lines.get((row, server), {}), **changes}
    results = report.Results("")
    results.lines = [{"row": name, "server": place, "gated": True, "quick": False, "slow_disk": False, **figures}
                     for (name, place), figures in lines.items()]
    return edge_report.Edge(results)


class EdgeVerdicts(unittest.TestCase):
    def test_a_correct_run_passes_and_may_be_published(self) -> None:
        self.assertEqual(edge().counts(), (10, 0, 0))
        self.assertFalse(edge().objection())

    def test_what_the_protocols_rule_out_fails_even_on_a_busy_machine(self) -> None:
        for row, server, metric, value in (
                ("edge:3:50", "leader", "put_ms", 99), ("edge:3:50", "follower", "put_ms", 199),
                ("edge_cut:5", "twin", "isolated_percent", 99), ("edge_cut:5", "leader", "isolated_percent", 1),
                ("edge_cut:5", "twin", "is_equal", False), ("edge_cut:5", "leader", "is_equal", False),
                ("edge_cut:5", "twin", "conflicts", 0), ("edge_cut:5", "twin", "conflicts", 2),
                ("edge_cut:5", "twin", "creates", 1), ("edge_cut:5", "leader", "creates", 2),
                ("edge:3", "leader", "problem", "a write crossed the partition")):
            self.assertEqual(edge(row, server, gated=False, **{metric: value}).counts()[1], 1, (server, metric))
            self.assertTrue(edge(row, server, **{metric: value}).objection(), (server, metric))

    def test_a_missed_target_neither_passes_nor_fails(self) -> None:
        self.assertEqual(edge("edge:3:50", "twin", lag_ms=61, put_ms=2.1).counts(), (8, 0, 0))

    def test_only_a_full_run_on_a_quiet_machine_may_be_published(self) -> None:
        for conditions in ({"gated": False}, {"quick": True}, {"slow_disk": True}):
            self.assertTrue(edge("edge:3:0", "twin", **conditions).objection(), conditions)


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    failed = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - failed} passed, {failed} failed")
    raise SystemExit(1 if failed else 0)
