# SPDX-License-Identifier: Apache-2.0
"""One outage with the faults of a variant. Each case has an object of its own."""
import dataclasses
import itertools
import time

from checks import check, eventually, happens, require
from pair_client import Handle, send
from pair_cluster import SIDES
from pair_edits import EDITS, history
from pair_fields import changes, describe, fields
from pair_kinds import type_of
from pair_oracle import Pair

INTERRUPTIONS = "kedge-killed", "api-server-killed", "api-server-down"
PROMPT_RESTART_S = 30  # After a longer one, kedge may have stopped waiting for the API server.


@dataclasses.dataclass
class Case:
    pair: Pair
    edits: dict  # by side
    creator: str
    preparer: str  # the side that makes the earlier edit

    def __post_init__(self):
        self.kind, self.mode = self.pair.kind, self.pair.mode

    def __str__(self):
        return (f"{self.kind}: {self.edits['site']} at the site, {self.edits['twin']} in the twin "
                f"({self.mode} at the {self.creator}, prepared at the {self.preparer})")


class Run:
    def __init__(self, cluster, variant, namespace, cases):
        self.cluster, self.variant, self.namespace = cluster, variant, namespace
        self.cases = {f"{namespace}-{number}": case for number, case in enumerate(cases)}
        self.edited, self.revision = {}, 0  # each side's objects, and the site's revision, at the end of the outage
        self.may_flicker = variant in ("api-server-down", "gate", "restored-hub", "old-site")

    def handle(self, side, name):
        case = self.cases[name]
        return Handle(self.cluster.apis[side], case.kind, case.mode, self.namespace, name)

    def read(self, side):
        handles, paths = {name: self.handle(side, name) for name in self.cases}, {}
        for path in {each.collection for each in handles.values()}:
            items = send(self.cluster.apis[side], "GET", path)["items"]
            paths |= {f"{path}/{item['metadata']['name']}": item for item in items}
        for each in handles.values():
            require(f"the {side} has {each.path}", each.path in paths)
            each.value = type_of(each.kind) | paths[each.path]
        return handles

    def conflicts(self, store):
        """Returns the states of the entries of `kedge conflicts list`, by case."""
        found = self.cluster.conflicts(store)
        return {name: found[self.handle("site", name).name] for name in self.cases}

    def prepare(self):
        self.cluster.apis["site"].create("Namespace", self.namespace)
        self.cluster.synchronize()
        histories = {name: history(case.kind, case.edits.values()) for name, case in self.cases.items()}
        for name, case in self.cases.items():
            self.handle(case.creator, name).create(histories[name][0])
        self.cluster.synchronize()
        for name, case in self.cases.items():
            if earlier := histories[name][1]:
                target = self.handle(case.preparer, name)
                target.read()
                earlier(target)
        # An entry of managedFields shows only by its time, in whole seconds, that its manager has applied again.
        time.sleep(1)
        self.cluster.synchronize()

    def edit_apart(self):
        self.edited = {side: self.read(side) for side in SIDES}
        self.cluster.link.cut()
        for side, (name, case) in itertools.product(SIDES, self.cases.items()):
            EDITS[case.kind][case.edits[side]](self.edited[side][name])
        self.revision = self.cluster.site.server.revision()

    def reconnect(self, combined):
        """`combined` names the cases whose edits kedge must combine."""
        cluster = self.cluster
        if self.variant == "restart":
            cluster.site.crash()
        elif self.variant == "resync":
            cluster.overflow_log()
        elif self.variant == "restored-hub":
            cluster.hub.forget_log()
        comparisons = cluster.site.comparisons()
        if self.variant in INTERRUPTIONS and combined:
            self.interrupt(combined)
        cluster.link.open()
        cluster.synchronize()
        if self.variant in ("resync", "restored-hub"):
            eventually("the site counts a full resync", lambda: cluster.site.comparisons() > comparisons)
        elif self.variant == "gate":
            self.approve()

    def open_conflicts(self):
        return {name for name, states in self.conflicts(self.cluster.site).items() if "open" in states}

    def interrupt(self, combined):
        cluster = self.cluster
        if self.variant == "api-server-down":
            cluster.api_server.kill()
            cluster.link.open()
            happens(lambda: combined <= self.open_conflicts(), pause_s=1)
            for name in sorted(combined - self.open_conflicts()):
                check(f"{self.variant}: {self.cases[name]}", False, "there is no conflict without the API server")
        else:
            cluster.await_combinations((len(combined) + 1) // 2)
        began = time.monotonic()
        if self.variant == "kedge-killed":
            cluster.site.crash()
        else:
            cluster.api_server.kill()
            cluster.restart_api_server()
        if time.monotonic() - began > PROMPT_RESTART_S and not self.may_flicker:
            print(f"{self.variant}: the restart was slow, so the site may undo its edits for a while", flush=True)
            self.may_flicker = True
        # A site that has stopped waiting for its API server is in sync. The judge reports the remaining conflicts.
        happens(lambda: not combined & self.open_conflicts())

    def approve(self):
        shown = self.read("site")
        for name, case in self.cases.items():
            passed = changes(fields(self.edited["site"][name].value), fields(shown[name].value))
            check(f"gate: {case}: the site shows its own version", not passed, describe(passed))
        self.cluster.site.server.must("pending", "approve", "--all")
        self.cluster.synchronize()

    def versions(self, handles):
        """Returns the versions that a watch at the site has shown since the end of the outage, by case."""
        names = {each.value["metadata"]["uid"]: name for name, each in handles.items()}
        found = {name: [] for name in handles}
        for path in {each.collection for each in handles.values()}:
            last = [each.value["metadata"]["resourceVersion"] for each in handles.values() if each.collection == path]
            for value in self.cluster.versions(path, self.revision, last):
                if value["metadata"]["uid"] in names:
                    found[names[value["metadata"]["uid"]]].append(value)
        return found
