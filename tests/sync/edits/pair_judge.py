# SPDX-License-Identifier: Apache-2.0
"""Compares the objects, conflicts and Events after an outage with what the oracle calls for."""
import collections
import itertools
import pathlib

from checks import PATIENCE_S, check, happens, require
from pair_changes import Rejected, changed, drop, locate
from pair_cluster import SIDES
from pair_edits import EDITS, shrink
from pair_fields import TEMPLATE_GENERATION, allocations, changes, describe, fields, owners
from pair_kinds import KINDS, WORKLOADS
from pair_oracle import Oracle, sync_field

MERGE, CONFLICT, EITHER = "merge", "conflict", "either"


def read_refusals():
    refusals = set()
    for line in pathlib.Path(__file__).with_name("refusals.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            kinds, left, right = (part.split() for part in line.replace("+", ":").split(":"))
            for kind, *names in itertools.product(WORKLOADS if kinds == ["workloads"] else kinds, left, right):
                require(f"refusals.txt names edits of a {kind}: {names}", set(names) <= EDITS[kind].keys())
                refusals.add((kind, *sorted(names)))
    return refusals


def may_return(variant, oracle, path):
    """A label or taint stays if one side changes it while the other removes it. In release 0.7.0, any field does."""
    field = sync_field(oracle.kind, path)
    return field in oracle.removed_fields() and (
        variant.startswith("old") or field[:2] in (("metadata", "labels"), ("spec", "taints")))


def template_of(value):
    parent, key = locate(value, "POD")
    return parent[key]


def side_faults(site, twin):
    values = [changed(each.value, drop("metadata resourceVersion")) for each in (site, twin)]
    if values[0] != values[1]:
        yield "the sides differ: " + (describe(changes(*map(fields, values)) | changes(*map(owners, values)))
                                      or "in their metadata or status")


def kind_faults(run, name, site):
    """Checks what the comparison with the oracle leaves out."""
    value, edited = site.value, [run.edited[side][name].value for side in SIDES]
    if site.kind == "DaemonSet":
        old, new = (int(each["metadata"]["annotations"][TEMPLATE_GENERATION]) for each in (edited[0], value))
        if template_of(edited[0]) != template_of(value) and new <= old:
            yield f"the template has changed, but its generation went from {old} to {new}"
    if value["kind"] == "Service":
        if new := allocations(value).items() - allocations(edited[0]).items() - allocations(edited[1]).items():
            yield f"neither side has allocated {new}"
    if (tied := KINDS[site.kind].tied) and not run.variant.startswith("old"):
        entries = [[each["data"].get(key) for key in tied] for each in (value, *edited)]
        if entries[0] not in entries[1:]:
            yield f"the entries {tied} come from different writes"


def flicker_faults(effect, found, versions):
    for version in map(fields, versions):
        if undone := {path: version.get(path) for path, value in effect.items()
                      if found.get(path) == value != version.get(path)}:
            yield "a watch at the site shows its edit undone for a while: " + describe(undone)
            return


class Judge:
    def __init__(self, api):
        self.api, self.refusals, self.oracles, self.valid = api, read_refusals(), {}, set()
        self.counts = collections.Counter()

    def oracle(self, case):
        if case.pair not in self.oracles:
            self.oracles[case.pair] = Oracle(self.api, case.pair)
        return self.oracles[case.pair]

    def is_refused(self, case):
        return (case.kind, *case.pair[2:]) in self.refusals

    def expectation(self, variant, case):
        """Whatever this returns, an edit may be missing only if there is a conflict."""
        oracle = self.oracle(case)
        if variant == "old-site":
            is_known = case.mode != "server-side" and not oracle.managers and oracle.changes_separate_parts()
            if self.is_refused(case) and not KINDS[case.kind].tied:
                return CONFLICT
            return MERGE if oracle.commutes and is_known else EITHER
        if variant == "old-hub" and KINDS[case.kind].tied:
            return EITHER
        if self.is_refused(case) or oracle.has_rival_manifests():
            return CONFLICT
        if variant in ("no-credential", "gate") and oracle.needs_combination():
            return CONFLICT
        if variant == "no-credential" and "image-and-back" in case.edits.values():
            return EITHER  # It writes the spec, although it has no effect.
        if not oracle.commutes or variant in ("gate", "restored-hub"):
            return EITHER
        if case.mode == "cleared" and not oracle.changes_separate_parts():
            return EITHER
        return MERGE

    def must_combine(self, variant, case):
        return self.expectation(variant, case) == MERGE and self.oracle(case).needs_combination()

    def validity_faults(self, site):
        content = site.kind, frozenset(fields(site.value).items())
        try:
            if content not in self.valid:
                site.validate()
                self.valid.add(content)
        except Rejected as error:
            yield f"a dry run fails: {error}"

    def merge_faults(self, variant, case, found, states):
        """`states` has those of the object's conflicts, at the site and at the hub."""
        oracle, is_open = self.oracle(case), ["open" in each for each in states]
        is_listed = any(states) if variant.startswith("old") else all(is_open)
        # Release 0.7.0 does not list the removal of a field.
        if is_open[0] != is_open[1] and not (variant.startswith("old") and oracle.removed_fields()):
            yield f"only the {'site' if is_open[0] else 'hub'} lists an open conflict"
        if any("held" in each for each in states):
            yield "a change is held"
        if not (oracle.commutes and oracle.matching(found)):
            lost = {path: value for path, value in oracle.lost(found).items() if not may_return(variant, oracle, path)}
            if lost and not is_listed:
                yield "an edit is undone without a conflict: " + describe(lost)
            if invented := oracle.invented(found):
                yield "neither side has written " + describe(invented)
        if self.is_refused(case) and not oracle.commutes:
            yield "refusals.txt lists the pair, but its edits do not commute"
        expected = self.expectation(variant, case)
        if expected == CONFLICT and not is_listed and not any(
                may_return(variant, oracle, path) for path in oracle.lost(found)):
            yield "the pair must stay a conflict, but none is listed"
        elif expected == MERGE and (any(is_open) or not oracle.matching(found)):
            yield (f"the edits commute, but do not merge: conflicts {sorted(states[0])}, "
                   f"missing: {describe(changes(found, oracle.outcomes[0].fields)) or 'nothing'}")

    def owner_faults(self, case, value, is_combined):
        if managers := [entry["manager"] for entry in value["metadata"].get("managedFields", [])
                        if "kedge" in entry["manager"]]:
            yield f"managedFields has an entry of {managers[0]}"
        differences = [changes(each.owners, owners(value)) for each in self.oracle(case).matching(fields(value))]
        # An API server records no manager for an update of an object without managedFields.
        if is_combined and case.mode != "cleared" and differences and all(differences):
            yield "the owners differ from those on one API server: " + describe(min(differences, key=len))

    def judge(self, run, combined):
        """`combined` names the cases whose edits kedge must have combined."""
        variant, cluster = run.variant, run.cluster
        site, twin = (run.read(side) for side in SIDES)
        conflicts = [run.conflicts(store) for store in (cluster.site, cluster.hub)]
        versions = run.versions(site) if not run.may_flicker else collections.defaultdict(list)
        faults, merged = {}, []
        for name, case in run.cases.items():
            oracle, found, states = self.oracle(case), fields(site[name].value), [each[name] for each in conflicts]
            is_merged = "open" not in states[0] | states[1]
            merged += [name] if is_merged else []
            faults[name] = [*side_faults(site[name], twin[name]), *self.validity_faults(site[name]),
                            *kind_faults(run, name, site[name]), *self.merge_faults(variant, case, found, states),
                            *flicker_faults(oracle.effects[case.edits["site"]], found, versions[name])]
            if name in combined and not is_merged:
                faults[name].append(cluster.explain(site[name].name))
            if variant != "old-site" and not (variant == "old-hub" and oracle.removed_fields()):
                faults[name] += self.owner_faults(case, site[name].value, is_merged and oracle.needs_combination())
            if oracle.commutes and case.pair.first != case.pair.second:
                for group in ["all", "contested"] if oracle.needs_combination() else ["all"]:
                    self.counts.update({group: 1, group + " merged": is_merged and bool(oracle.matching(found))})
        if variant != "old-site":
            for name, text in itertools.chain(self.event_faults(run, site, combined.intersection(merged)),
                                              self.pruning_faults(run, {"site": site, "twin": twin}, merged)):
                faults[name].append(text)
        for name, case in run.cases.items():
            check(f"{variant}: {case}", not faults[name], "; ".join(faults[name]))
        self.counts["cases"] += len(run.cases)

    def event_faults(self, run, site, combined):
        """A kill can fall between a combination and its Event."""
        uids = {name: each.value["metadata"]["uid"] for name, each in site.items()}
        expected = {uids[name] for name in combined if not run.variant.endswith("killed")}
        happens(lambda: expected <= run.cluster.combined_objects(), PATIENCE_S / 4)
        announced = run.cluster.combined_objects()
        for name, uid in uids.items():
            if uid in expected - announced:
                yield name, "there is no Event for the combination"
            elif uid in announced and self.expectation(run.variant, run.cases[name]) == CONFLICT:
                yield name, "an Event reports a combination"

    def pruning_faults(self, run, handles, merged):
        """Applies smaller manifests to the objects without a conflict. That shows who owns each field."""
        expected, refused = {}, {}
        for name in merged:
            case = run.cases[name]
            oracle, target = self.oracle(case), handles[case.creator][name]
            if outcomes := oracle.comparable(fields(target.value)):
                expected[name], refused[name] = outcomes, shrink(target, oracle.managers)
        run.cluster.synchronize()
        site, twin = (run.read(side) for side in SIDES)
        for name, outcomes in expected.items():
            yield from ((name, "after smaller manifests, " + text) for text in side_faults(site[name], twin[name]))
            differences = [changes(each.shrunk, fields(site[name].value)) for each in outcomes]
            if all(differences):
                yield name, "after smaller manifests, the object is wrong: " + describe(min(differences, key=len))
            elif refused[name] not in [each.refused for each in outcomes]:
                yield name, f"the API server refuses the smaller manifests of {refused[name]}"

    def summarize(self, variant):
        def share(group):
            merged, total = counts[group + " merged"], counts[group]
            return f"{merged} of {total} ({merged / max(total, 1):.1%})"
        counts, self.counts = self.counts, collections.Counter()
        print(f"{variant}: {counts['cases']} cases; {share('all')} with two commuting edits merge, and "
              f"{share('contested')} of those that need a combination", flush=True)
