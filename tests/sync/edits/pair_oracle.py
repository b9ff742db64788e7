# SPDX-License-Identifier: Apache-2.0
"""What one API server makes of two edits."""
import collections
import itertools

from pair_changes import Rejected
from pair_client import Handle
from pair_edits import EDITS, history, shrink
from pair_fields import LAST_APPLIED, ORDER, changes, fields, owners, unordered
from pair_kinds import WORKLOADS

NAMESPACE = "oracle"
# The object after both edits in one order, and after the smaller manifests.
Outcome = collections.namedtuple("Outcome", "fields owners refused shrunk")
Pair = collections.namedtuple("Pair", "kind mode first second")


def sync_field(kind, path):
    """Returns the part of an object that sync merges as one value, as in the reference of the sync rules."""
    if path[0] == "metadata" or (kind == "Node" and path[1] in ("taints", "conditions")):
        return path[:3]
    if path[0] == "data" or kind == "Node" or (kind in WORKLOADS and path == ("spec", "replicas")):
        return path[:2]
    return path[:1]


def workload_part(path):
    """Returns the part of a workload's spec that kedge combines without managedFields, as release 0.7.0 does."""
    for index, name in enumerate(path):
        if name in ("containers", "initContainers") and path[index + 2] in ("image", "env"):
            return path[index:index + 3]
    if path[-2] == "annotations":
        return path[-2:]
    return {"paused": "paused", "suspend": "suspend", "schedule": "time", "timeZone": "time"}.get(path[1], "rest")


class Oracle:
    numbers = itertools.count()

    def __init__(self, api, pair):
        self.kind, names = pair.kind, pair[2:]
        manifest, earlier = history(pair.kind, names)
        self.effects, self.appliers, self.outcomes = {}, {}, []
        orders = list(dict.fromkeys([names, names[::-1]]))
        for first, second in orders:
            target = Handle(api, pair.kind, pair.mode, NAMESPACE, f"oracle-{next(self.numbers)}")
            target.create(manifest)
            if earlier:
                earlier(target)
            self.base, target.manifests = fields(target.value), []
            EDITS[pair.kind][first](target)
            self.effects[first], self.appliers[first] = changes(self.base, fields(target.value)), {*target.manifests}
            try:
                EDITS[pair.kind][second](target)
            except Rejected:
                continue
            result = fields(target.value), owners(target.value)
            self.outcomes.append(Outcome(*result, shrink(target, set(target.manifests)), fields(target.value)))
        self.managers = set().union(*self.appliers.values())
        # If both edits append to a list, either order of the new elements is right.
        self.commutes = len(self.outcomes) == len(orders) and not unordered(
            changes(self.outcomes[0].fields, self.outcomes[-1].fields))

    def matching(self, found):
        return [outcome for outcome in self.outcomes if outcome.fields == found]

    def comparable(self, found):
        """The outcomes that say what smaller manifests make of an object with both edits.

        The second of two manifests replaces the first, so no outcome has both. Smaller ones remove both, though."""
        has_two_manifests = set.intersection(*self.appliers.values())
        return self.matching(found) or (self.outcomes if has_two_manifests and not self.lost(found) else [])

    def lost(self, found):
        """The changes of either edit that an object lacks."""
        return {path: value for effect in self.effects.values() for path, value in effect.items()
                if found.get(path) != value and (ORDER not in path or path in found)}

    def invented(self, found):
        """The changes that neither edit has made. If an applied manifest loses, kedge hides its annotation."""
        made = {change for effect in self.effects.values() for change in effect.items()}
        made |= {(path, None) for path, _ in made if path[-1] == LAST_APPLIED}
        return {path: value for path, value in changes(self.base, found).items() - made
                if ORDER not in path or path in self.base}

    def contested(self, part_of):
        """The parts of the object that the two edits change in different ways."""
        parts = [collections.defaultdict(dict) for _ in self.effects]
        for by_part, effect in zip(parts, self.effects.values()):
            for path, value in effect.items():
                by_part[part_of(path)][path] = value
        return {part for part in parts[0].keys() & parts[-1].keys() if part and parts[0][part] != parts[-1][part]}

    def contested_fields(self):
        return self.contested(lambda path: sync_field(self.kind, path))

    def removed_fields(self):
        """The fields of sync that one edit removes, while the other changes them."""
        results = [self.base | effect for effect in self.effects.values()]
        return {field for field in self.contested_fields() for result in results
                if all(value in (None, "null") for path, value in result.items() if path[:len(field)] == field)}

    def needs_combination(self):
        return bool(self.contested_fields())

    def changes_separate_parts(self):
        """Whether the edits of a workload can be combined without managedFields."""
        return self.kind in WORKLOADS and not self.contested(
            lambda path: sync_field(self.kind, path) == ("spec",) and workload_part(path))

    def has_rival_manifests(self):
        """Whether one manager has applied two manifests that change the same top-level field."""
        return bool(set.intersection(*self.appliers.values())) and self.needs_combination()
