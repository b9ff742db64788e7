#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pages.py KEDGE OUT : writes the manual pages and shell completions for the program KEDGE.

Commands come from `KEDGE help --output json`, and the options of `kedge serve` from shim/app/config/options.h.
"""
import os
import re
import sys

sys.dont_write_bytecode = True
import table  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
COMPLETIONS = {"bash": "bash/kedge", "zsh": "zsh/_kedge", "fish": "fish/kedge.fish"}


def roff(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-")
    text = re.sub(r"`([^`]*)`", r"\\fB\1\\fR", text)
    return re.sub(r"^([.'])", r"\\&\1", text, flags=re.M)


def write(path: str, text: str) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def filled(name: str, **values: str) -> str:
    with open(os.path.join(HERE, name), encoding="utf-8") as file:
        text = file.read()
    for key, value in values.items():
        text = text.replace(f"@{key}@", value)
    assert not re.search("@[A-Z_]+@", text), name
    return text


def item(label: str, text: str) -> str:
    return f".TP\n\\fB{roff(label)}\\fR\n{roff(text)}"


def option_list(dashes: str) -> str:
    lines = []
    for title, options in table.option_groups().items():
        lines.append(f".SS {title}")
        lines += [item(dashes + flag, text + (f" (default {default})" if default and kind != "BOOL" else ""))
                  for flag, kind, default, text in options]
    return "\n".join(lines)


def description(command: table.Command) -> list[str]:
    paragraphs = [command["summary"] + "."] + command["details"].splitlines()
    paragraphs += [f"Alias: `kedge {alias}`" for alias in command["aliases"]]
    return ["\n.PP\n".join(roff(paragraph) for paragraph in paragraphs)]


def flags(command: table.Command) -> list[str]:
    if command["name"] == "serve":
        return [option_list("--")]
    return [item(flag["label"], flag["help"]) for flag in command["flags"]]


def examples(command: table.Command) -> list[str]:
    return [f".RS\n.nf\n{roff(command['examples'])}\n.fi\n.RE"] if command["examples"] else []


def page(command: table.Command, members: list[table.Command], version: str) -> str:
    name, summary = command["name"], command["summary"]
    lines = ['.\\" SPDX-License-Identifier: Apache-2.0', f'.TH KEDGE-{name.upper()} 8 "" "kedge {version}" "kedge"',
             ".SH NAME", f"kedge\\-{name} \\- {roff(summary[0].lower() + summary[1:])}", ".SH SYNOPSIS", ".nf"]
    lines += [roff(one["usage"]) for one in members or [command]]
    lines += [".fi", ".SH DESCRIPTION"] + description(command)
    for title, part in (("OPTIONS", flags(command)), ("EXAMPLES", examples(command))):
        lines += [".SH " + title] + part if part else []
    lines += [".SH COMMANDS"] if members else []
    for member in members:
        lines += [f".SS kedge {roff(member['name'])}"] + description(member) + flags(member)
        lines += [".PP", "Examples:"] + examples(member)
    lines += [".SH EXIT STATUS", "See", ".BR kedge (8).", ".SH SEE ALSO", ".BR kedge (8),", ".BR kedge.yaml (5)"]
    return "\n".join(lines) + "\n"


def overview(commands: list[table.Command]) -> str:
    lines = []
    for area in dict.fromkeys(command["area"] for command in commands):
        lines.append(".SS " + area)
        lines += [item(command["name"], command["summary"] + ".") for command in commands if command["area"] == area]
    return "\n".join(lines)


def man(kedge: str, out: str) -> None:
    version = table.version(kedge)
    commands = table.commands(kedge)
    top = [command for command in commands if " " not in command["name"]]
    see_also = [f".BR kedge\\-{command['name']} (8)" for command in top] + [".BR kedge.yaml (5)"]
    write(f"{out}/man/kedge.8",
          filled("kedge.8.in", VERSION=version, COMMANDS=overview(top), SEE_ALSO=",\n".join(see_also)))
    write(f"{out}/man/kedge.yaml.5", filled("kedge.yaml.5.in", VERSION=version, OPTIONS=option_list("")))
    for command in top:
        members = [member for member in commands if member["name"].startswith(command["name"] + " ")]
        for name in [command["name"]] + [alias for alias in command["aliases"] if alias.isalpha()]:
            write(f"{out}/man/kedge-{name}.8", page(command, members, version))


def main() -> None:
    kedge, out = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
    man(kedge, out)
    for shell, path in COMPLETIONS.items():
        write(f"{out}/{path}", table.output(kedge, "completion", shell))


main()
