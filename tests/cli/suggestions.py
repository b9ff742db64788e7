#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""suggestions.py : checks the commands, flags and options that messages, the status page and alerts suggest.

It compares the string literals of the product, and the shipped alerts, with the program's tables. A command must have
its required arguments; write a placeholder in capitals, such as FILE. The words in MENTION allow a bare command name.
"""
import os
import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(TOP / "deploy/man"))
import table  # noqa: E402

LITERAL = r'"((?:\\.|[^"\\\n])*)"'
TOKEN = re.compile(rf"/\*.*?\*/|'(?:\\.|[^'\\])+'|((?:{LITERAL}(?:\s|\\\n)*)+)", re.S)
# Without backticks, a command extends over its flags and placeholders.
VALUE = r"(?:[A-Z][A-Z_:]*|'[^']*'|[\d.]+X?|-)(?![\w-])"
MENTION = re.compile(r"\b(from|that|another|during|before|by|because|as|which|to|hung)( `[^`]*` or)? $")
# Requirements that the commands check themselves: an argument (""), or one of these flags.
NEEDS_ONE_OF = {"join": ("", "--hub"), "pending approve": ("", "--all"), "pending reject": ("", "--all"),
                "pair set": ("--witness", "--policy", "--address", "--peer-address"),
                "import": ("", "--endpoints"), "export": ("", "--endpoints")}
# Flags of etcd, etcdctl, kube-apiserver, kubectl, kubeadm, systemctl and unzstd.
FOREIGN_FLAGS = {"--etcd-prefix", "--etcd-servers", "--no-password", "--keys-only", "--cascade", "--long", "--now",
                 "--reuse-values", "--root-ca-file",
                 "--control-plane", "--apiserver-advertise-address", "--config", "--upload-certs"}
# Each of these must be reported.
PLANTED = ["Run `kedge snapshot restore`.", "then run kedge fleet reset", "`kedge pending approve`",
           "`kedge status --sight X`",
           "`kedge pair set --address`", "Run `kedge site invite X`.", "`kedge pause X`", "Raise --quota-bytes.",
           "Set sync-proxi to none", "run etcdctl compact and", "<code>kedge status --output xml</code>"]

COMMANDS = {name: command for command in table.commands(f"{os.environ.get('BUILD', TOP / 'build/release')}/kedge")
            for name in [command["name"], *command["aliases"]]}
OPTIONS = {row[0] for row in [*table.serve_options(), *table.other_options("IGNORED_OPTIONS")]}
NAMES = "|".join(sorted(map(re.escape, COMMANDS), key=len, reverse=True))


def flags_of(command):
    flags = {name: flag for flag in command["flags"] for name in [flag["name"], *flag["aliases"]]}
    if command["name"] == "serve":
        flags.update({f"--{name}": {"name": name, "value": "X", "choices": []} for name in OPTIONS})
    return flags


FLAGS = {name for command in COMMANDS.values() for name in flags_of(command)} | set(COMMANDS) | FOREIGN_FLAGS


def check_command(line, is_mention):
    """Returns what is wrong with the words after "kedge", or None."""
    name = re.match(rf"({NAMES})(?= |$)", line)
    if not name:
        return None if line[0].isupper() else "unknown command"
    command, words = COMMANDS[name[1]], line[name.end():].split()
    if "--help" in words or name[1] == "help" or (not words and is_mention):
        return None
    if command["group"]:
        return None if words == ["X"] else "unknown or missing subcommand"
    given = set()
    while words:
        word = words.pop(0)
        flag = flags_of(command).get(word)
        if not flag and (word.startswith("--") or not command["argument"]):
            return f"unexpected {word}"
        given.add(flag["name"] if flag else "")
        if flag and flag["value"]:
            value = words.pop(0) if words else "--"
            if value.startswith("--") or (flag["choices"] and value not in [*flag["choices"], "X"]):
                return f"{word} needs {flag['value']}"
    needed = [(flag["name"],) for flag in command["flags"] if flag["required"]]
    needed += [("",)] * (command["argument"][:1] not in ("", "["))
    for choices in needed + [NEEDS_ONE_OF.get(command["name"], ())]:
        if choices and not given & set(choices):
            return "needs " + " or ".join(choice or command["argument"] for choice in choices)
    return None


def check_text(text, is_help=False):
    """Yields each suggestion in the text, with its problem or None."""
    text = re.sub(r"</?code>", "`", text).replace("\\n", "\n")
    text = re.sub(r"(?<=[a-z'])(%s)+(?=`|$)", "", text)  # optional flags
    text = re.sub(r"%[-.*\d]*l*[sdux]|\{\{.*?\}\}", "X", text) + "X" * text.endswith(" ")
    for found in re.finditer(r"`kedge ([^`]+)`", text):
        is_subject = not found.start() and re.match(r" (requires|does not)", text[found.end():])
        yield found[0], check_command(found[1], is_help or is_subject or MENTION.search(text[:found.start()]))
    bare = rf"(?:\b(?:[Rr]un|then|[Ss]ee|with|sudo)|:) kedge ((?:{NAMES})\b(?: sites| --[a-z-]+| {VALUE})*)"
    for found in re.finditer(bare, text):
        yield found[0], check_command(found[1], False)
    for found in re.finditer(r"(?:[Rr]un|Use|with) `?etcdctl (?:compact|snapshot save)( [A-Z])?", text):
        yield found[0], None if found[1] else "needs an argument"
    for flag in re.findall(r"(?<![\w-])--[a-z][a-z\d-]*\b", text):
        yield flag, None if flag in FLAGS else "unknown flag"
    option = r"(?:\b(?:[Ss]et|[Rr]aise|[Ll]ower|Check) |[ (`](?=(?:sync|listen)-))([a-z]+(?:-[a-z]+)+)"
    for name in re.findall(option, text):
        yield name, None if name in OPTIONS else "unknown option"


def texts():
    for path in sorted(path for top in ("shim", "sync", "deploy/machine") for path in TOP.glob(f"{top}/**/*.[ch]")):
        for found in TOKEN.finditer(path.read_text()):
            text = "".join(re.findall(LITERAL, found[1] or ""))
            if " " in text and path.name != "completion.c" and not text.startswith("# "):  # not a file's comment
                yield path, text
    for path in sorted(TOP.glob("deploy/prometheus/*.rules.yaml")):
        for text in re.findall(r'(?:summary|description): "(.*)"', path.read_text()):
            yield path, text


def main():
    results = [(f"planted: {text}", None if any(problem for _, problem in check_text(text)) else "not reported")
               for text in PLANTED]
    for path, text in texts():
        is_help = path.name.startswith("table_") or path.name == "options.h"  # these only name commands
        results += [(f"{path.relative_to(TOP)}: {what}", problem) for what, problem in check_text(text, is_help)]
    failures = [f"FAILED: {what}: {problem}" for what, problem in results if problem]
    print(*failures, f"{len(results) - len(failures)} passed, {len(failures)} failed", sep="\n")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
