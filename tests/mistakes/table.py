# SPDX-License-Identifier: Apache-2.0
"""Reads a table of mistakes. The header of table.txt describes the format."""
import dataclasses
import pathlib
import re

ROW = re.compile(r"([a-z0-9_/-]+): (.+)\n  file (\S+)\n  from (.+)\n  to(?:   (.+))?\n"
                 r"  (unit|fuzz|run |api |sim ) (.+)")


class Failed(Exception):
    pass


@dataclasses.dataclass
class Mistake:
    name: str
    effect: str
    file: str
    old: str
    new: str
    kind: str
    test: tuple

    def changed_source(self):
        source = read(self.file)
        pattern = r"\s+".join(map(re.escape, self.old.split()))
        changed, count = re.subn(pattern, lambda _: self.new, source)
        if count != 1:
            raise Failed(f"does not apply: {self.file} has `{self.old}` {count} times")
        return changed


def read(path):
    try:
        return pathlib.Path(path).read_text()
    except OSError as error:
        raise Failed(f"cannot read {path}: {error.strerror}") from error


def load(path):
    mistakes = {}
    for paragraph in re.split(r"\n\n+", re.sub(r"(?m)^#.*\n", "", read(path)).strip()):
        row = ROW.fullmatch(paragraph)
        if not row or row[1] in mistakes:
            raise Failed(f"this row of {path} is malformed, or repeats a name:\n{paragraph}")
        *fields, kind, test = row.groups("")
        mistakes[row[1]] = Mistake(*fields, kind.strip(), tuple(test.split()))
    return list(mistakes.values())
