#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""newer_c.py FILE... : style rules that need more than one file, for the C files that are not listed in `before-c`.

Prints "file:line rule: message" for each violation.
"""
import re
import sys
from collections import defaultdict
from pathlib import Path

OLDER = set(Path(__file__).with_name("before-c").read_text(encoding="utf-8").split())
PARAMETERS_MAX = 5


def report(name: str, text: str, offset: int, rule: str, message: str) -> None:
    line = text.count("\n", 0, offset) + 1
    print(f"{name}:{line} {rule}: {message}")


def check_own_header(name: str, text: str) -> None:
    header = name.removesuffix(".c") + ".h"
    first = re.search(r'^#include [<"](.*)[>"]', text, re.MULTILINE)
    if name.endswith(".c") and Path(header).exists() and first and first[1] != header:
        report(name, text, first.start(), "own_header", f"include {header} first")


def check_parameters(name: str, text: str) -> None:
    for function in re.finditer(r"^(?:\w[\w *]*?)?\b([a-z]\w*)\(((?:[^;{}\n]|\n[\t ])*)\)\n\{", text, re.MULTILINE):
        count = re.sub(r"\([^()]*\)", "", function[2]).count(",") + 1
        if count > PARAMETERS_MAX:
            message = f"{function[1]}() has {count} parameters, {PARAMETERS_MAX} at most"
            report(name, text, function.start(), "parameters", message)


def check_tags(texts: dict[str, str]) -> None:
    definitions: dict[str, list[tuple[str, int]]] = defaultdict(list)
    for name, text in texts.items():
        for tag in re.finditer(r"^(?:static |const )*struct (\w+) \{", text, re.MULTILINE):
            definitions[tag[1]].append((name, tag.start()))
    for tag_name, places in definitions.items():
        for name, offset in places:
            others = [other for other, _ in places if other != name]
            if others and name not in OLDER:
                report(name, texts[name], offset, "duplicate_tag", f"{others[0]} also defines struct {tag_name}")


def main() -> None:
    texts = {name: Path(name).read_text(encoding="utf-8") for name in sys.argv[1:]}
    for name, text in texts.items():
        if name not in OLDER:
            check_own_header(name, text)
            check_parameters(name, text)
    check_tags(texts)


main()
