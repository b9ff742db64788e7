#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tables.py KEDGE : the tables of `kedge site list` and `kedge fleet status`, with long lists and unusual names."""
import json
import pathlib
import re
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import require  # noqa: E402
from machines import Member, run_all, single, start_hub  # noqa: E402

SITES_MAX = 16384


def is_aligned(lines):
    return len({tuple(gap.end() for gap in re.finditer("  +", line)) for line in lines}) == 1


def long_site_name(site):
    hub = start_hub(site)
    for name in "a", "b" * 63:
        hub.must("site", "add", name, "--address", hub.sync_address)
    lines = hub.must("site", "list").splitlines()
    require(f"the columns are aligned: {lines}", len(lines) == 3 and is_aligned(lines))


def full_site_list(site):
    hub = start_hub(site)
    hub.invite(Member(site, "shop"))
    hub.must("site", "set", "shop", "--namespaces", ",".join(letter * 61 for letter in "abcdefgh"))
    hub.must("site", "remove", "shop")  # a removed site has every field
    hub.stop()
    first, = hub.ask("site", "list")
    path, names = hub.directory / "sync/sites.txt", [f"{number:063}" for number in range(SITES_MAX)]
    head, entry = path.read_text().split("site: shop")
    path.write_text(head + "\n".join(f"site: {name}{entry}" for name in names))
    require("JSON has every site", hub.ask("site", "list") == [first | {"name": name} for name in names])
    require("so does the table", [line.split()[0] for line in hub.must("site", "list").splitlines()[1:]] == names)


def unusual_stage_names(site):
    hub = single(site)
    stages = [{"name": name, "phase": "Passed", "sites": {"ready": 1234567}} for name in ("größe", "a\tb\n\x1b[2J")]
    hub.put("/sites.fleet/rules", "profile: twin")
    hub.put("/sites.fleet/registry/kedge.dev/placements/shop", json.dumps({
        "apiVersion": "kedge.dev/v1alpha1", "kind": "Placement", "metadata": {"name": "shop"}, "spec": {},
        "status": {"stages": stages}}))
    text = subprocess.check_output([hub.program, "fleet", "status", "shop", "--endpoints", hub.address], text=True)
    lines = text.split("\n\n")[1].splitlines()
    require(f"each stage has one aligned line: {lines}", len(lines) == 3 and is_aligned(lines) and "\x1b" not in text)
    require("missing values have defaults", lines[1].split() == ["größe", "Passed", "-", "1234567"] + ["0"] * 7)


if __name__ == "__main__":
    sys.exit(run_all(globals(), ["long_site_name", "full_site_list", "unusual_stage_names"]))
