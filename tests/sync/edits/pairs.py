#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes pairs of ordinary edits at a site and in its twin during an outage, with a real kube-apiserver as the oracle.

If two edits give the same object in either order on one API server, both sides must end with that object and without
a conflict, unless refusals.txt lists the pair. For every pair, the sides must be equal, the object must be valid, and
an edit may be missing only if kedge lists a conflict.

The variants restart the site, overflow the hub's log (only with --all), restore the hub, hold the twin's changes at a
gate, and run the release in OLD_KEDGE on either side. KUBE_BIN names another build of Kubernetes."""
import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile
import uuid

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / "lib"), str(HERE.parent / "controllers")]
if len(sys.argv) < 2:  # machines.py reads the first argument.
    sys.exit("usage: pairs.py KEDGE [--all] [--seed N] [--variants NAME...] [--kinds KIND...]")
import stores  # noqa: E402
from checks import Failed, Skipped, check, eventually, finish, require  # noqa: E402
from machines import KEDGE, Site, encode, old_program  # noqa: E402
from pair_edits import CLAIM, EDITS, LAST_APPLIED, STORAGE_CLASS, WORKLOADS, history, template_of  # noqa: E402
from pair_objects import (KINDS, TEMPLATE_GENERATION, Handle, Rejected, changes, collection, describe,  # noqa: E402
                          fields, send)
from programs import Proxy, SiteApiServer, TwinApiServer, kube_bin  # noqa: E402

SIDES = "site", "twin"
VARIANTS = "outage", "restart", "resync", "restored-hub", "gate", "old-hub", "old-site"
EXACT = {"outage", "restart", "resync", "old-hub"}  # In the other variants, any pair may stay a conflict.
SAMPLE, SMALL_SAMPLE = 16, 4  # unordered pairs of each kind
LOG_REVISIONS = 65536  # that a server keeps for a disconnected peer


def read_refusals():
    refusals = set()
    for line in (HERE / "refusals.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            kinds, left, right = (part.split() for part in line.replace("+", ":").split(":"))
            for kind, *names in itertools.product(WORKLOADS if kinds == ["workloads"] else kinds, left, right):
                require(f"refusals.txt names edits of a {kind}: {names}", set(names) <= EDITS[kind].keys())
                refusals.add((kind, *sorted(names)))
    return refusals


class Oracle:
    """What one API server makes of two edits."""

    def __init__(self, api, kind, names):
        manifest, earlier = history(kind, names)
        self.effects, results = {}, []
        for first, second in dict.fromkeys([names, names[::-1]]):
            target = Handle(api, kind, "oracle", f"oracle-{first}--{second}")
            target.create(manifest)
            if earlier:
                earlier(target)
            self.base = fields(target.value)
            EDITS[kind][first](target)
            self.effects[first] = changes(self.base, fields(target.value))
            try:
                EDITS[kind][second](target)
                results.append(fields(target.value))
            except Rejected:
                results.append(None)
        self.result = results[0] if results[0] == results[-1] else None  # None if the edits do not commute

    def lost(self, found):
        """The changes of either edit that an object lacks."""
        return {path: value for effect in self.effects.values() for path, value in effect.items()
                if found.get(path) != value}

    def invented(self, found):
        """The changes that neither edit has made. If an applied manifest loses, kedge hides its annotation."""
        made = {change for effect in self.effects.values() for change in effect.items()}
        made |= {(path, None) for path, _ in made if path[-1] == LAST_APPLIED}
        return dict(changes(self.base, found).items() - made)


def may_return(variant, case, path, value):
    """Release 0.6.0 writes a Node or a claim as a whole, which restores a concurrently removed label or taint."""
    return (variant.startswith("old") and case.kind in ("Node", CLAIM) and value is None
            and path[1] in ("labels", "taints"))


@dataclasses.dataclass
class Case:
    kind: str
    edits: dict  # by side
    creator: str
    preparer: str  # the side that makes the earlier edit

    def __post_init__(self):
        self.pair = (self.kind, *sorted(self.edits.values()))

    def __str__(self):
        return (f"{self.kind}: {self.edits['site']} at the site, {self.edits['twin']} in the twin "
                f"(created at the {self.creator}, prepared at the {self.preparer})")


def choose_cases(options, variant):
    """The smaller samples are prefixes of the larger ones, so the variants share the oracle's results."""
    is_complete = options.all and variant == "outage"
    size = None if is_complete else SAMPLE if options.all or variant == "outage" else SMALL_SAMPLE
    for kind in options.kinds:
        pairs = list(itertools.combinations_with_replacement(sorted(EDITS[kind]), 2))
        random.Random(f"{options.seed} {kind}").shuffle(pairs)
        generator = random.Random(f"{options.seed} {kind} {variant}")
        for names in pairs[:None if options.all and kind not in WORKLOADS else size]:
            for at_site, in_twin in dict.fromkeys([names, names[::-1]]):
                for creator in SIDES if is_complete else [generator.choice(SIDES)]:
                    preparer = generator.choice(SIDES) if kind in WORKLOADS and history(kind, names)[1] else None
                    if not in_twin.startswith("status"):
                        yield Case(kind, {"site": at_site, "twin": in_twin}, creator, preparer or "site")


class Cluster:
    """A site and its hub, with an API server each. The API servers keep running when kedge restarts."""

    def __init__(self, machines):
        self.site, self.hub = stores.SingleSite(machines), stores.SqliteHub(machines)
        self.link, self.gate_rules = Proxy(machines, "link"), machines.directory / "rules.yaml"
        self.gate_rules.write_text("profile: twin\ngates:\n  on-reconnect: hold\n")
        self.hub.start()
        self.link.start(self.hub.server.sync_address)
        self.site.join(self.hub.server.ask("site", "add", "shop", "--address", self.link.address)["token"])
        site = SiteApiServer(machines, "apiserver").start(self.site.server.address)
        send(site, "POST", "/apis/storage.k8s.io/v1/storageclasses", STORAGE_CLASS)
        for name in "shop", "oracle", *VARIANTS:
            site.create("Namespace", name)
        for side in SIDES:
            site.create("ConfigMap", side)
        eventually("the site is in sync", self.site.is_in_sync)
        self.apis = {"site": site, "twin": TwinApiServer(machines, "twin").start(self.hub.server.address)}

    def synchronize(self):
        """The site writes during a merge, so its marker follows that of the twin. The first one awaits the link."""
        for side, other in SIDES, SIDES[::-1], SIDES, SIDES[::-1]:
            data = {"value": str(uuid.uuid4())}
            self.apis[side].patch("ConfigMap", side, data=data)
            eventually(f"a write at the {side} reaches the {other}",
                       lambda: self.apis[other].get("ConfigMap", side).get("data") == data)
        eventually("both sides are in sync", lambda: self.site.is_in_sync() and self.hub.is_in_sync())

    def configure(self, variant):
        """Restarts each server whose release or rules differ from those of the variant."""
        self.link.cut()
        for store, name in (self.hub, "old-hub"), (self.site, "old-site"):
            server, program = store.server, old_program() if variant == name else KEDGE
            flags = ["--sync-rules", self.gate_rules] if variant == "gate" else []
            if server.program != program or (store is self.site and server.flags != flags):
                server.stop()
                server.program, server.flags = program, flags if store is self.site else server.flags
                stores.start(server)
        self.link.open()
        self.synchronize()

    def overflow_log(self):
        """Makes the hub discard the log that the site has not read, as it does in a long outage."""
        def write(count):
            with contextlib.closing(http.client.HTTPConnection(self.hub.server.address, timeout=120)) as connection:
                for _ in range(count):
                    connection.request("POST", "/v3/kv/put", body)
                    connection.getresponse().read()
        body = json.dumps({"key": encode("/filler")}).encode()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(write, [LOG_REVISIONS // 32 + 64] * 32))
        self.hub.server.call("kv/compaction", revision=self.hub.server.revision(), physical=True)

    def conflicts(self, store):
        """Returns the states of the entries of `kedge conflicts list`, by the names of their objects."""
        found, words = collections.defaultdict(set), []
        while True:
            flags = ["--site", "shop"] if store is self.hub else []
            page = store.server.ask("conflicts", "list", "--limit", "1000", *flags, *words)
            for entry in page["conflicts"]:
                found[entry["key"].split("/")[-1]].add(entry["state"])
            if "more" not in page:
                return found
            words = [word.strip("'") for word in page["more"].split()]


class Run:
    """One variant. Each case has an object of its own, and all of them share one outage."""

    def __init__(self, cluster, variant, cases):
        self.cluster, self.variant = cluster, variant
        self.cases = {f"{variant}-{number}": case for number, case in enumerate(cases)}

    def read(self, side):
        api, handles = self.cluster.apis[side], {}
        for kind in {case.kind for case in self.cases.values()}:
            for value in send(api, "GET", collection(kind, self.variant))["items"]:
                name = value["metadata"]["name"]
                handles[name] = Handle(api, kind, self.variant, name, value)
        require(f"the {side} has every object", self.cases.keys() <= handles.keys())
        return handles

    def prepare(self):
        histories = {name: history(case.kind, case.edits.values()) for name, case in self.cases.items()}
        for step in "create", "edit":
            for name, case in self.cases.items():
                manifest, earlier = histories[name]
                if step == "create":
                    Handle(self.cluster.apis[case.creator], case.kind, self.variant, name).create(manifest)
                elif earlier:
                    earlier(Handle(self.cluster.apis[case.preparer], case.kind, self.variant, name))
            self.cluster.synchronize()

    def edit_apart(self):
        cluster = self.cluster
        handles = {side: self.read(side) for side in SIDES}
        cluster.link.cut()
        for side, (name, case) in itertools.product(SIDES, self.cases.items()):
            EDITS[case.kind][case.edits[side]](handles[side][name])
        self.before = {name: handles["site"][name].value for name in self.cases}
        if self.variant == "restart":
            cluster.site.crash()
        elif self.variant == "resync":
            cluster.overflow_log()
        elif self.variant == "restored-hub":
            cluster.hub.forget_log()
        comparisons = cluster.site.comparisons()
        cluster.link.open()
        cluster.synchronize()
        if self.variant in ("resync", "restored-hub"):
            eventually("the site counts a full resync", lambda: cluster.site.comparisons() > comparisons)

    def approve(self):
        site, shown = self.cluster.site, self.read("site")
        for name, case in self.cases.items():
            passed = changes(fields(self.before[name]), fields(shown[name].value))
            check(f"gate: {case}: the site shows its own version", not passed, describe(passed))
        site.server.must("pending", "approve", "--all")
        self.cluster.synchronize()


class Judge:
    def __init__(self, api):
        self.api, self.refusals, self.oracles, self.valid = api, read_refusals(), {}, set()

    def oracle(self, pair):
        if pair not in self.oracles:
            self.oracles[pair] = Oracle(self.api, pair[0], pair[1:])
        return self.oracles[pair]

    def object_faults(self, run, name, site, twin):
        values = [each.value | {"metadata": each.value["metadata"] | {"resourceVersion": ""}} for each in (site, twin)]
        if values[0] != values[1]:
            yield "the sides differ: " + (describe(changes(*map(fields, values))) or "in their metadata")
        content = site.kind, frozenset(fields(site.value).items())
        try:
            if content not in self.valid:
                site.validate()
                self.valid.add(content)
        except Rejected as error:
            yield f"a dry run fails: {error}"
        if site.kind == "DaemonSet" and run.variant != "old-site":
            versions = run.before[name], site.value
            old, new = (int(each["metadata"]["annotations"][TEMPLATE_GENERATION]) for each in versions)
            if template_of(site.kind, versions[0]) != template_of(site.kind, versions[1]) and new <= old:
                yield f"the template has changed, but its generation went from {old} to {new}"

    def merge_faults(self, variant, case, found, states):
        """`states` has those of the object's conflicts, at the site and at the hub."""
        oracle, is_open = self.oracle(case.pair), ["open" in each for each in states]
        is_listed = any(states) if variant.startswith("old") else all(is_open)
        if is_open[0] != is_open[1]:
            yield "only one side lists an open conflict"
        if any("held" in each for each in states):
            yield "a change is held"
        lost = {path: value for path, value in oracle.lost(found).items() if not may_return(variant, case, path, value)}
        if lost and not is_listed:
            yield "an edit is undone without a conflict: " + describe(lost)
        if invented := oracle.invented(found):
            yield "neither side has written " + describe(invented)
        if oracle.result is None:
            if case.pair in self.refusals:
                yield "refusals.txt lists the pair, but its edits do not commute"
        elif case.pair in self.refusals:
            if not is_listed:
                yield "refusals.txt lists the pair, but there is no conflict"
        elif variant in EXACT and (variant != "old-hub" or case.kind in WORKLOADS):
            if any(is_open) or found != oracle.result:
                yield (f"the edits commute, but do not merge: conflicts {sorted(states[0])}, "
                       f"missing: {describe(changes(found, oracle.result)) or 'nothing'}")
        specs = [{path: value for path, value in effect.items() if path[0] == "spec" and path[1] != "replicas"}
                 for effect in oracle.effects.values()]
        if variant == "gate" and case.kind in WORKLOADS and all(specs) and specs[0] != specs[-1] and not is_listed:
            yield "the specs were combined although the gate held the change"

    def judge(self, run):
        objects = [run.read(side) for side in SIDES]
        conflicts = [run.cluster.conflicts(store) for store in (run.cluster.site, run.cluster.hub)]
        commuting = merged = unlisted = 0
        for name, case in run.cases.items():
            found, states = fields(objects[0][name].value), [each[name] for each in conflicts]
            faults = [*self.object_faults(run, name, objects[0][name], objects[1][name]),
                      *self.merge_faults(run.variant, case, found, states)]
            check(f"{run.variant}: {case}", not faults, "; ".join(faults))
            unlisted += bool(self.oracle(case.pair).lost(found)) and not any(states)
            expected = self.oracle(case.pair).result
            if expected and case.edits["site"] != case.edits["twin"]:
                commuting += 1
                merged += found == expected and "open" not in states[0] | states[1]
        print(f"{run.variant}: {len(run.cases)} cases; {merged} of {commuting} with two commuting edits merge "
              f"({merged / max(commuting, 1):.1%}); {unlisted} lose an edit without a conflict", flush=True)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge")
    parser.add_argument("--all", action="store_true", help="run every pair, and a larger sample in every variant")
    parser.add_argument("--seed", type=int, default=1, help="selects the samples")
    parser.add_argument("--variants", nargs="+", choices=VARIANTS)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=list(KINDS))
    options = parser.parse_args()
    options.variants = options.variants or [
        name for name in VARIANTS
        if options.all or (name != "resync" and (os.environ.get("OLD_KEDGE") or not name.startswith("old")))]
    return options


def run_variants(machines, options):
    kube_bin()
    if any(name.startswith("old") for name in options.variants):
        old_program()
    cluster = Cluster(machines)
    judge = Judge(cluster.apis["site"])
    for variant in dict.fromkeys(options.variants):
        run = Run(cluster, variant, choose_cases(options, variant))
        cluster.configure(variant)
        run.prepare()
        run.edit_apart()
        if variant == "gate":
            run.approve()
        judge.judge(run)
    for machine in machines.machines:
        machine.require_no_assertion()
        machine.require_listed_files()


def main():
    options = parse_options()
    print(f"seed {options.seed}", flush=True)
    with tempfile.TemporaryDirectory() as work:
        machines = Site(pathlib.Path(work, "pairs"))
        try:
            run_variants(machines, options)
        except Skipped as reason:
            print(f"skipped: {reason}")
            sys.exit(77)
        except (Failed, OSError, subprocess.SubprocessError) as error:
            logs = [f"  {each.log.stem}: {line[:300]}" for each in machines.machines if each.log.exists()
                    for line in each.log.read_text().splitlines()[-15:]]
            check("the run completes", False, "\n".join([str(error), *logs]))
        finally:
            for machine in machines.machines:
                machine.kill()
    finish()


if __name__ == "__main__":
    main()
