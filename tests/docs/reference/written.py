# SPDX-License-Identifier: Apache-2.0
"""Compares the reference pages that are written by hand with the program. Each check yields (what, faults)."""
import re
import stat
from collections.abc import Iterator
from pathlib import Path

from generated import PAGES, ROOT, c_sources, table


def ports(servers):
    page = (PAGES / "ports.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| \d+ \|[^|]*\| `kedge ([a-z ]+) --([a-z-]+)` \| `?(.*?)`? \| `?(.*?)`? \|$", page, re.M)
    for name in servers.processes:
        given = {int(address.split(":")[1]) for address in servers.addresses[name].values()}
        yield f"{name} listens on exactly the ports that it was given", servers.listening(name) ^ given
        yield f"ports.md has the options of {name}", set(servers.addresses[name]) - {row[1] for row in rows}
    defaults = {flag: default or "Off" for flag, _, default, _ in table.serve_options() if "listen" in flag}
    yield "ports.md names every listening option", {flag for flag in defaults if f"--{flag}`" not in page}
    packaged = dict(re.findall(r"^([a-z-]+): ([^,\n]*)", (ROOT / "deploy/kedge.yaml").read_text(), re.M))
    yield "ports.md has the defaults of the server", {
        flag for command, flag, *shown in rows
        if command == "serve" and shown != [defaults.get(flag), packaged.get(flag, "Off")]}
    unit = (ROOT / "deploy/systemd/kedge-witness.service").read_text()
    yield "ports.md has the addresses of the witness unit", (
        set(re.findall(r"^Environment=\w+=(.*)", unit, re.M)) ^ {row[3] for row in rows if row[0] == "witness"})
    mode = stat.S_IMODE(Path(servers.work, "single/kedge.sock").stat().st_mode)
    yield "ports.md has the mode of the control socket", (
        {f"{mode:04o}"} ^ set(re.findall(r"`--control-socket` \| (\d+)", page)))


def serve_help(kedge: str) -> Iterator[tuple[str, list[str]]]:
    sections = re.findall(r"^(\w.*):\n((?:  .*\n)+)", table.output(kedge, "serve", "--help"), re.M)
    printed = {title: flags for title, text in sections if (flags := re.findall(r"^  --(\S+) '", text, re.M))}
    yield "`kedge serve --help` has the groups of configuration.md", [
        title for title, options in table.option_groups().items() if printed.get(title) != [row[0] for row in options]]
    yield "`kedge serve --help` begins with at most ten options", next(iter(printed.values()))[10:]


def metric_names() -> Iterator[tuple[str, set[str]]]:
    """metrics.md is generated from running servers, which would miss a metric that only a fault brings out."""
    page = (PAGES / "metrics.md").read_text(encoding="utf-8")
    named = re.findall(r'(?:"|# HELP )((?:kedge|etcd|grpc_server|process)_[a-z_]+)', "".join(c_sources().values()))
    yield "metrics.md has the metrics that the sources name", {
        name for name in named if "| `" + name.removesuffix("_sum") not in page}


def alerts():
    rules = "".join(path.read_text() for path in (ROOT / "deploy/prometheus").glob("*.rules.yaml"))
    named = set(re.findall(r"\bKedge[A-Z]\w+", (ROOT / "docs/alerts.md").read_text(encoding="utf-8")))
    problems = re.findall(r'"(Kedge\w+)"', (ROOT / "shim/base/problem_table.h").read_text())
    yield "alerts.md names exactly the alerts and problems", named ^ {*re.findall(r"alert: (\w+)", rules), *problems}
