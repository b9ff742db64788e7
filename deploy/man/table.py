# SPDX-License-Identifier: Apache-2.0
"""Reads the program's tables of commands and options for pages.py and reference.py."""
import json
import os
import re
import subprocess
from typing import Any

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
KINDS = ("STRING", "BOOL", "INT", "UINT", "DURATION")
ROWS = """#include "shim/app/config/options.h"
#define ROW(flag, field, kind, fallback, help) @ flag #kind fallback help
#define GROUP(title, options, X) @@ title options(X)
OPTION_GROUPS(GROUP, ROW)
"""

Command = dict[str, Any]
Option = tuple[str, str, str, str]  # flag, kind, default, help


def output(*command: str, stdin: str = "") -> str:
    return subprocess.run(command, input=stdin, check=True, capture_output=True, text=True).stdout


def version(kedge: str) -> str:
    return str(json.loads(output(kedge, "version", "--output", "json"))["version"])


def commands(kedge: str) -> list[Command]:
    return list(json.loads(output(kedge, "help", "--output", "json"))["commands"])


def option_groups() -> dict[str, list[Option]]:
    """Returns the options of `kedge serve` by the title of their group."""
    text = output(os.environ.get("CPP", "cpp"), "-P", "-I", TOP, "-", stdin=ROWS)
    return {group.split('"')[1]: parse_options(group) for group in text.split("@@")[1:]}


def serve_options() -> list[Option]:
    return [option for group in option_groups().values() for option in group]


def parse_options(text: str) -> list[Option]:
    found = []
    for row in text.split("@")[1:]:
        # Adjacent literals are one string, as in C. The kind separates the flag from the rest.
        parts = [part.replace('\\"', '"') for part in re.findall(r'"((?:[^"\\]|\\.)*)"', row)]
        kind = next(i for i, part in enumerate(parts) if part in KINDS)
        found.append(("".join(parts[:kind]), parts[kind], parts[kind + 1], "".join(parts[kind + 2:])))
    assert found, "no options in shim/app/config/options.h"
    return found


def other_options(macro: str) -> list[list[str]]:
    """Returns the string arguments of each row of IGNORED_OPTIONS or RENAMED_OPTIONS."""
    source = f'#include "shim/app/config/options.h"\n#define ROW(...) @ __VA_ARGS__\n{macro}(ROW)\n'
    text = output(os.environ.get("CPP", "cpp"), "-P", "-I", TOP, "-", stdin=source)
    return [re.findall(r'"([^"]*)"', row) for row in text.split("@")[1:]]
