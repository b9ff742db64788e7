# SPDX-License-Identifier: Apache-2.0
"""The ledger of acknowledged writes, and the comparison of served rows with it."""
import collections

from checks import require
from client import Row

ABSENT = Row(None, 0, 0)


class History:
    """A version is an index into the rows of a key. Version 0 precedes the first put, and no value is used twice."""

    def __init__(self):
        self.rows = collections.defaultdict(lambda: [ABSENT])
        self.unacknowledged = {}  # values by key; each of these keys is written only once
        self.head = 0

    def add(self, key, row):
        self.rows[key].append(row)
        self.head = max(self.head, row.revision)

    def newest(self):
        return {key: len(rows) - 1 for key, rows in self.rows.items()}

    def versions_at(self, revision):
        return {key: max(version for version, row in enumerate(rows) if row.revision <= revision)
                for key, rows in self.rows.items()}

    def matches(self, key, served):
        """The versions that explain what is served for a key."""
        value = served.get(key, ABSENT).value
        return [version for version, row in enumerate(self.rows.get(key, [])) if row.value == value]

    def older(self, served, versions):
        """The keys that are served in a state from before these versions."""
        return sorted(key for key, version in versions.items() if self.matches(key, served)[-1] < version)

    def describe(self, keys, served):
        return f"{len(keys)} keys, such as " + "; ".join(
            f"{key} is {f'version {self.matches(key, served)[0]}' if key in served else 'absent'} after "
            + ", ".join(f"{'put' if row.value else 'delete'}@{row.revision}" for row in self.rows[key][1:])
            for key in keys[:3])

    def check_values(self, served):
        for key, row in served.items():
            require(f"wrong value: {key} is {row.value[:200]!r}",
                    self.matches(key, served) or self.unacknowledged.get(key) == row.value)

    def check_metadata(self, served, used_revision):
        """A row that has come back from another copy may have a new revision."""
        for key in served.keys() & self.rows.keys():
            row, written = served[key], self.rows[key][self.matches(key, served)[0]]
            require(f"wrong lease: {key} has {row.lease} instead of {written.lease}", row.lease == written.lease)
            require(f"reused revision: {key} has {row.revision} instead of {written.revision}",
                    row.revision == written.revision or row.revision > used_revision)

    def check_past(self, served, revision):
        expected = {key: self.rows[key][version] for key, version in self.versions_at(revision).items()}
        wrong = [key for key in expected.keys() | served.keys()
                 if served.get(key, ABSENT).value != expected.get(key, ABSENT).value]
        require(f"wrong history: {sorted(wrong)[:3]} at revision {revision}", not wrong)

    def advance_hub(self, versions, served):
        """Only the writes of clients may change the hub, so each of its keys moves forward in the ledger."""
        self.check_values(served)
        older = self.older(served, versions)
        require(f"the hub lost or regained an object: {self.describe(older, served)}", not older)
        for key, before in versions.items():
            versions[key] = min(version for version in self.matches(key, served) if version >= before)
