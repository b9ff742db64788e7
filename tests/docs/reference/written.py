# SPDX-License-Identifier: Apache-2.0
"""Compares the reference pages that are written by hand with the program. Each check yields (what, faults)."""
import json
import re
import stat
from collections.abc import Iterator
from pathlib import Path

from generated import PAGES, ROOT, table
from servers import get

KEY = "/registry/configmaps/shop/prices"
# The server, the command as the page names it, and further arguments.
COMMANDS = [
    *((name, "status") for name in ("single", "first", "hub", "site", "etcd-hub")),
    ("first", "pair status"), ("second", "pair status"), ("first", "pair acknowledge"),
    ("hub", "peers"), ("hub", "site list"), ("hub", "site rotate-ca"),
    ("hub", "site add", "rome", "--address", "127.0.0.1:2390"),
    ("site", "conflicts list"), ("site", "conflicts show", KEY), ("site", "conflicts explain", KEY),
    ("site", "conflicts resolve", KEY, "--take", "hub", "--dry-run"),
    ("site", "pending list"), ("site", "pending approve", "--all", "--dry-run"),
    ("site", "diff"), ("site", "position"), ("site", "wait", KEY),
    ("single", "doctor"), ("single", "check"), ("single", "snapshot save", "backup"),
    ("", "snapshot status", "backup"), ("", "version"), ("", "config check"),
]
DESCRIBED_ELSEWHERE = {"pair-status", "explained", "slowest-requests"}


def field_names(value):
    if isinstance(value, list):
        return set().union(*map(field_names, value))
    if isinstance(value, dict):
        return set(value).union(*(field_names(item) for name, item in value.items() if name not in DESCRIBED_ELSEWHERE))
    return set()


def quoted(text):
    return set(re.findall(r"`([^`]+)`", text))


def described(page, title):
    """Returns the quoted words in the section, or else in the table row, that has this title."""
    if section := re.search(rf"^## {re.escape(title)}\n(.*?)(?=^## |\Z)", page, re.M | re.S):
        return quoted(section[1])
    return quoted("".join(re.findall(rf"^\| `{re.escape(title)}` \|.*", page, re.M))) | {"dry-run", "text"}


def json_output(servers):
    page = (PAGES / "json-output.md").read_text(encoding="utf-8")
    servers.make_conflict(KEY)
    for name, command, *arguments in COMMANDS:
        printed = field_names(servers.run(name, *command.split(), *arguments))
        yield (f"json-output.md has every field of `kedge {command}` ({name or 'no server'})",
               printed - described(page, "kedge " + command))
    served = field_names(json.loads(get(servers.url("hub", "listen-admin-urls") + "/status.json")))
    yield ("json-output.md has every field of /status.json",
           served - described(page, "/status.json") - described(page, "kedge conflicts list"))
    # Many fields appear only after a fault, so this check looks for their names in the sources.
    files = [path for top in ("shim", "sync") for path in (ROOT / top).rglob("*.c")]
    sources = "".join(path.read_text(encoding="utf-8") for path in files)
    literals = set(re.findall(r'(?<=")[\w ()-]+(?=\\?")', sources))
    cells = re.findall(r"^\| `kedge [^|]*\|(.*)|^\| (`[^|]*)\|", page, re.M)
    listed = {word for cell in cells for word in quoted("".join(cell)) if not word.startswith("--")}
    yield "every field in json-output.md is in the sources", listed - literals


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


def alerts():
    rules = "".join(path.read_text() for path in (ROOT / "deploy/prometheus").glob("*.rules.yaml"))
    named = set(re.findall(r"\bKedge[A-Z]\w+", (ROOT / "docs/alerts.md").read_text(encoding="utf-8")))
    yield "alerts.md names exactly the alerts of deploy/prometheus", named ^ set(re.findall(r"alert: (\w+)", rules))
