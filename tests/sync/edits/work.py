#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Ordinary work with kubectl and Helm at a site with real controllers, and in its twin, with and without an outage.

The test fails on any hold or open conflict that its table does not expect, and runs the remedies that kedge prints.
All cases run at once, each in its own namespace, and share one outage."""
import argparse
import collections
import fnmatch
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import traceback

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / "lib"), str(TESTS / "sync/controllers")]
import work_scenarios as scenarios  # noqa: E402
from checks import Failed, Skipped, check, eventually, finish, happens, require, results  # noqa: E402
from machines import Site  # noqa: E402
from work_cluster import Case, Cluster  # noqa: E402
from work_objects import DRIVER, SHARED_POOL, add_node, write_chart  # noqa: E402

SITE, TWIN, EITHER = ["site"], ["twin"], ["site", "twin"]
OUTAGE, ALWAYS = ["outage"], ["outage", "connected"]
# A row yields one case for each side and state of the link. Its patterns match the keys that must be in conflict on
# both servers, or held at the site, after the outage. NAME is the name of the case. At the end, nothing may be left.
Row = collections.namedtuple("Row", "scenario sides links conflicts holds", defaults=[(), ()])
TABLE = [
    Row(scenarios.helm_upgrade, EITHER, ALWAYS),
    Row(scenarios.helm_at_both_sides, EITHER, OUTAGE,
        conflicts=["deployments/NAME/web", "secrets/NAME/sh.helm.release.v1.NAME"]),
    Row(scenarios.helm_uninstall, SITE, OUTAGE),
    Row(scenarios.helm_uninstall, TWIN, OUTAGE, holds=["namespaces/NAME", "*/NAME/*"]),
    Row(scenarios.restart_and_image, EITHER, OUTAGE),
    Row(scenarios.daemon_set_merge, EITHER, OUTAGE),
    Row(scenarios.daemon_set_conflict, SITE, OUTAGE, conflicts=["daemonsets/NAME/web"]),
    Row(scenarios.image_conflict, EITHER, OUTAGE, conflicts=["deployments/NAME/web"]),
    Row(scenarios.lifted_taint, SITE, OUTAGE),
    Row(scenarios.drain, EITHER, ALWAYS),
    Row(scenarios.deleted_node, TWIN, OUTAGE, holds=["minions/NAME"]),
    Row(scenarios.resize, EITHER, ALWAYS),
    Row(scenarios.replaced_config_maps, TWIN, OUTAGE),
    Row(scenarios.emptied_namespace, TWIN, OUTAGE, holds=["namespaces/NAME"]),
    Row(scenarios.deleted_namespace, SITE, OUTAGE),
    Row(scenarios.same_claim, EITHER, OUTAGE, conflicts=["persistentvolumeclaims/NAME/data"]),
    Row(scenarios.crossed_binding, SITE, OUTAGE,
        conflicts=["persistentvolumeclaims/NAME/data", "persistentvolumes/NAME"]),
    Row(scenarios.same_deployment, EITHER, OUTAGE, conflicts=["deployments/NAME/web"]),
]
CASES = {f"{row.scenario.__name__.replace('_', '-')}-{side}-{link}": (row, side, link)
         for row in TABLE for side in row.sides for link in row.links}


class Run:
    def __init__(self, cluster, names):
        self.cluster, self.common = cluster, Case(cluster, "default", "site")
        self.cases = {name: Case(cluster, name, CASES[name][1]) for name in names}  # those that have not failed
        self.steps = {name: CASES[name][0].scenario(case) for name, case in self.cases.items()}
        self.reported = set()

    def prepare(self):
        """All namespaces exist in every run, because the breaker judges the share of them that the twin deletes."""
        write_chart(self.cluster.machines.directory / "chart")
        add_node(self.common.site, SHARED_POOL, SHARED_POOL)
        self.common.site.create("storageclasses", "disk", provisioner=DRIVER, allowVolumeExpansion=True)
        for name, (_, side, _) in CASES.items():
            getattr(self.common, side).create("namespaces", name)
        self.common.synchronize()

    def fail(self, name, reason):
        if name not in CASES or self.cases.pop(name, None):
            check(name, False, reason)

    def in_each_case(self, function, selects=lambda row: True):
        def guarded(case):
            try:
                function(case)
            except Exception as error:
                self.fail(case.name, error if isinstance(error, Failed) else traceback.format_exc())
        threads = [threading.Thread(target=guarded, args=[case], daemon=True)
                   for name, case in self.cases.items() if selects(CASES[name][0])]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def advance(self, case):
        """A case without an outage runs to its end in the first step."""
        for _ in self.steps[case.name]:
            if CASES[case.name][2] == "outage":
                return
            case.synchronize()

    def surprises(self, uses_table):
        """Yields the case and a description for each difference from the expected holds and conflicts."""
        for user in self.common.users:
            entries = user.conflicts("open", "held")
            for state in "open", "held":
                keys = {entry["key"]: entry for entry in entries if entry["state"] == state}
                patterns = [(name, pattern.replace("NAME", name)) for name in self.cases if uses_table
                            for pattern in (CASES[name][0].conflicts if state == "open" else
                                            CASES[name][0].holds if user.side == "site" else ())]
                for name, pattern in patterns:
                    if not fnmatch.filter(keys, pattern):
                        yield name, f"the {user.side} does not list {pattern} as {state}"
                for key, entry in keys.items():
                    name = next((part for part in re.split("[/.]", key) if part in CASES), key)
                    is_judged = name in self.cases or (name == key and key not in self.reported)
                    if is_judged and not any(fnmatch.fnmatch(key, pattern) for _, pattern in patterns):
                        yield name, f"the {user.side} unexpectedly lists {entry}"

    def audit(self, uses_table=False):
        self.common.synchronize()
        if not happens(lambda: not list(self.surprises(uses_table)), pause_s=1):
            for name, text in list(self.surprises(uses_table)):
                self.reported.add(name)
                self.fail(name, text)

    def check_lost_edits(self):
        """No controller's write counts as a lost edit, and the remedies have ended all other warnings."""
        def lost():
            return {key for user in self.common.users for key in user.lost_edits()}
        check("no lost edit is left", happens(lambda: not lost(), pause_s=1), lost())

    def collect_garbage(self):
        """Proves that the garbage collector has seen all earlier changes, by giving it a Pod without a valid owner."""
        site, owner = self.common.site, {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "none", "uid": "none"}
        site.create("pods", "probe", {"ownerReferences": [owner]}, spec={"containers": [{"name": "c", "image": "c"}]})
        eventually("the garbage collector works", lambda: not site.get("pods", "probe"))

    def run(self):
        self.prepare()
        self.in_each_case(self.advance)
        self.audit()
        self.cluster.link.cut()
        # A namespace's deletion arrives together with those of its objects only if they are in one window of sync.
        self.in_each_case(self.advance, lambda row: row.holds)
        self.in_each_case(self.advance, lambda row: not row.holds)
        self.cluster.link.open()
        self.audit(uses_table=True)
        self.in_each_case(self.advance)
        self.collect_garbage()
        self.audit()
        self.check_lost_edits()
        self.in_each_case(Case.require_kept)
        require("the watches last until the end", all(watch.is_alive() for watch in self.cluster.watches))
        for name in self.cases:
            check(name, True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge")
    parser.add_argument("--only", nargs="+", default=[""], metavar="NAME",
                        help="run only the cases whose names begin like this: " + ", ".join(CASES))
    prefixes = tuple(parser.parse_args().only)
    if not all(any(name.startswith(prefix) for name in CASES) for prefix in prefixes):
        parser.error("--only names an unknown case")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory() as work:
        machines = Site(pathlib.Path(work, "work"))
        try:
            cluster = Cluster(machines)
            cluster.start()
            Run(cluster, [name for name in CASES if name.startswith(prefixes)]).run()
            for store in cluster.site, cluster.hub:
                store.server.require_no_assertion()
                store.server.require_listed_files()
        except Skipped as reason:
            print(f"skipped: {reason}")
            sys.exit(77)
        except (Failed, OSError, subprocess.SubprocessError) as error:
            check("the cluster works", False, error)
        finally:
            for machine in reversed(machines.machines):
                machine.kill()
        for log in [] if all(results) else sorted(machines.directory.glob("*.log")):
            lines = [line for line in log.read_text().splitlines() if '"audit"' not in line]
            for line in lines[-20 if log.stem in ("site", "hub") else -3:]:
                print(f"  {log.stem}: {line[:300]}")
    finish()


if __name__ == "__main__":
    main()
