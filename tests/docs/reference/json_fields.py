# SPDX-License-Identifier: Apache-2.0
"""Compares api/json-fields.yaml with the sources and with real output. Each check yields (what, faults)."""
import fnmatch
import json
import re
from collections.abc import Iterator

from generated import JSON_FIELDS, c_sources
from servers import Servers, get

Checks = Iterator[tuple[str, set[str]]]

OUTPUTS = JSON_FIELDS["outputs"]
COMMON = {"dry-run", "text"}
# A call such as out_number(out, "NAME", ...), or of a function that wraps such a call.
WRITTEN = re.compile(r'\b(?:(?:reply_)?out_\w+\([^,()]+|put_\w+\(&?out),\s*"([a-z][\w-]*)"')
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
    ("", "snapshot status", "backup"), ("", "version"), ("", "config check"), ("", "help"), ("", "rules show"),
]
DESCRIBED_ELSEWHERE = {"pair-status", "explained", "slowest-requests"}


def rows_of(title: str) -> list[tuple[str, str]]:
    if title not in OUTPUTS:
        return [row for row in rows_of("Other commands") if row[0] == title]
    return [row for rows in OUTPUTS[title]["tables"].values() for row in rows.items()]


def quoted(text: str) -> list[str]:
    return re.findall(r"`(\w[\w-]*)`", text)


def listed(title: str) -> set[str]:
    return {name for key, text in rows_of(title)
            for name in (quoted(text) if key.startswith("kedge ") else key.split(", "))}


def described(title: str) -> set[str]:
    return COMMON.union(listed(title), *(quoted(text) for _, text in rows_of(title)))


def against_sources() -> Checks:
    """Many fields appear only after a fault, so real output is not enough."""
    sources = c_sources()
    undescribed = {path: set(WRITTEN.findall(text)) - COMMON - set(JSON_FIELDS["not-in-output"].get(path, []))
                   for path, text in sources.items() if re.search(r"\bout_\w+\(", text)}
    for title, output in OUTPUTS.items():
        paths = [path for pattern in output["sources"] for path in fnmatch.filter(sources, pattern)]
        code = "".join(sources[path] for path in paths).replace('\\"', '"')
        yield f"the sources of {title} have its fields", {name for name in listed(title) if f'"{name}"' not in code}
        for path in undescribed.keys() & paths:
            undescribed[path] -= described(title)
    yield "api/json-fields.yaml has every field that the sources write", {
        f"{path}: {' '.join(sorted(names))}" for path, names in undescribed.items() if names}


def field_names(value: object) -> set[str]:
    if isinstance(value, list):
        return set().union(*map(field_names, value))
    if isinstance(value, dict):
        return set(value).union(*(field_names(item) for name, item in value.items() if name not in DESCRIBED_ELSEWHERE))
    return set()


def against_output(servers: Servers) -> Checks:
    servers.make_conflict(KEY)
    for name, command, *arguments in COMMANDS:
        printed = field_names(servers.run(name, *command.split(), *arguments))
        yield (f"api/json-fields.yaml has every field of `kedge {command}` ({name or 'no server'})",
               printed - described("kedge " + command))
    served = field_names(json.loads(get(servers.url("hub", "listen-admin-urls") + "/status.json")))
    yield ("api/json-fields.yaml has every field of /status.json",
           served - described("/status.json") - described("kedge conflicts list"))
