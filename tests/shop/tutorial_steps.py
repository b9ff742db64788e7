#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tutorial_steps.py PAGE DIRECTORY : writes the commands of each numbered step to DIRECTORY/NUMBER.sh.

Prints "NUMBER MACHINE" for each machine on which a step runs. Fails if the page has commands outside these steps.
The commands of an item "Instead of step NUMBER," go to DIRECTORY/NUMBER-alternative.sh.
"""
import re
import sys
import textwrap
from pathlib import Path

MACHINES = {"the hub": ["hub"], "the first machine": ["first"], "the second machine": ["second"],
            "both shop machines": ["first", "second"], "the worker": ["worker"]}
STEP = re.compile(r"^(\d+)\. On ([^,]+),.*\n((?: .*\n|\n)*)", re.MULTILINE)
ALTERNATIVE = re.compile(r"^- Instead of step (\d+),.*\n((?: .*\n|\n)*)", re.MULTILINE)
BLOCK = re.compile(r"^ *```(\w*)\n(.*?)^ *```$", re.MULTILINE | re.DOTALL)


def commands(text: str) -> str:
    return "".join(textwrap.dedent(block) for language, block in BLOCK.findall(text) if language != "text")


def main() -> None:
    page = Path(sys.argv[1]).read_text(encoding="utf-8")
    if outside := commands(ALTERNATIVE.sub("", STEP.sub("", page))):
        sys.exit(f'these commands are in no step that begins with "On MACHINE,":\n{outside}')
    for number, text in ALTERNATIVE.findall(page):
        Path(sys.argv[2], f"{number}-alternative.sh").write_text(commands(text), encoding="utf-8")
    for number, where, text in STEP.findall(page):
        Path(sys.argv[2], f"{number}.sh").write_text(commands(text), encoding="utf-8")
        for machine in MACHINES[where]:
            print(number, machine)


if __name__ == "__main__":
    main()
