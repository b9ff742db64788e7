# SPDX-License-Identifier: Apache-2.0
"""Builds the generated reference pages. Outside its `<!-- generated: NAME -->` blocks, a page is written by hand."""
import re
import sys
import textwrap
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[3]
PAGES = ROOT / "docs/reference"
sys.path.insert(0, str(ROOT / "deploy/man"))
import reference  # noqa: E402
import table  # noqa: E402

JSON_FIELDS = yaml.safe_load((ROOT / "api/json-fields.yaml").read_text(encoding="utf-8"))
KINDS = {"STRING": "string", "BOOL": "boolean", "INT": "integer", "UINT": "integer", "DURATION": "duration"}
# A name belongs to the first group that matches it.
METRIC_GROUPS = [("pair", "kedge_pair_"), ("witness", "kedge_witness_"), ("sync", "kedge_sync_"),
                 ("hub", "kedge_(site|hub)_"), ("fleet", "kedge_fleet_"), ("server", "kedge_"), ("etcd", "")]


def c_sources() -> dict[str, str]:
    return {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
            for top in ("shim", "sync", "deploy/machine") for path in (ROOT / top).rglob("*.c")}


def grouped(groups, rows):
    """Sorts the rows into the groups by their first cell, which is a name in backticks."""
    found = {title: [] for title, _ in groups}
    for row in rows:
        found[next(title for title, pattern in groups if re.match(pattern, row[0].strip("`")))].append(row)
    return found


def filled(name, blocks):
    text = (PAGES / name).read_text(encoding="utf-8")
    for block, content in blocks.items():
        begin, end = f"<!-- generated: {block} -->\n", f"<!-- end of {block} -->\n"
        text = text[:text.index(begin)] + begin + "\n" + content + "\n\n" + text[text.index(end):]
    return text


def configuration():
    tables = []
    for title, options in table.option_groups().items():
        rows = [[f"`{flag}`", KINDS[kind], f"`{default}`" if default else "", reference.escaped(text)]
                for flag, kind, default, text in options]
        tables.append(f"### {title}\n\n" + reference.rows(["Option", "Type", "Default", "Description"], rows))
    renamed = [[f"`{old}`", f"`{': '.join(new)}`"] for old, *new in table.other_options("RENAMED_OPTIONS")]
    ignored = ", ".join(f"`{flag}`" for flag, in sorted(table.other_options("IGNORED_OPTIONS")))
    return filled("configuration.md", {"options": "\n\n".join(tables),
                                       "renamed": reference.rows(["Older name", "Equivalent"], renamed),
                                       "ignored": textwrap.fill(ignored, 120, break_on_hyphens=False)})


def metrics(exported):
    """`exported` is the concatenated output of /metrics from servers in every role."""
    helps = dict(re.findall(r"^# HELP (\S+) (.*)", exported, re.M))
    kinds = dict(re.findall(r"^# TYPE (\S+) (.*)", exported, re.M))
    labels = {name: set() for name in kinds}
    for sample, pairs in re.findall(r"^(\w+)\{(.*)\}", exported, re.M):
        name = sample if sample in kinds else sample.rpartition("_")[0]
        labels[name] |= set(re.findall(r'(\w+)="', pairs)) - {"le"}
    # These have samples only on machines that have the certificates.
    for name in ("kedge_certificate_expiry_timestamp_seconds",
                 "kedge_control_plane_certificate_expiry_timestamp_seconds"):
        labels[name].add("file")
    labels["kedge_problem"] |= {"problem", "severity"}  # It has samples only while a server has a problem.
    rows = [[f"`{name}`", kind, ", ".join(f"`{label}`" for label in sorted(labels[name])),
             reference.escaped(helps[name])] for name, kind in sorted(kinds.items())]
    return filled("metrics.md", {title: reference.rows(["Metric", "Type", "Labels", "Description"], group)
                                 for title, group in grouped(METRIC_GROUPS, rows).items()})


def json_output() -> str:
    blocks = {}
    for output in JSON_FIELDS["outputs"].values():
        for name, rows in output["tables"].items():
            head = ["Command", "Fields"] if name == "other commands" else ["Field", "Meaning"]
            blocks[name] = reference.rows(head, [[f"`{key.replace(', ', '`, `')}`", rows[key]] for key in rows])
    return filled("json-output.md", blocks)


def pages(servers):
    """Returns the text that each generated page should have."""
    exported = "".join(servers.metrics(name) for name in servers.processes)
    return {"commands.md": reference.reference(servers.kedge), "configuration.md": configuration(),
            "metrics.md": metrics(exported), "json-output.md": json_output()}
