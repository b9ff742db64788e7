# SPDX-License-Identifier: Apache-2.0
"""A journey file: which pages a reader follows, and what is special about their commands, in the order of each page.

A command without an entry runs as it is printed, and must exit with status 0 within 20 s.

    = PAGE                the entries that follow belong to this page
    = PAGE#ANCHOR         the journey follows only this section of the page, with its subsections
    BEGIN                 a command that begins with this text; an entry without such a command fails
        on hub            run it on the second machine; the default is the machine "site"
        first COMMAND     set up what the page takes for granted; "@hub COMMAND" runs on the second machine
        then COMMAND      must succeed afterwards, within 20 s
        says TEXT         a regular expression for the output
        as shown          the output must equal what the page's block shows before its next command
        until so          repeat the command for up to 20 s, until its output matches
        within N          allow N seconds instead of 20, also for each "first" and "then"
        status N          the expected exit status
        typed COMMAND     the output of COMMAND is the standard input
        into FILE         write the output to FILE
        with A = B        replace the page's placeholder A by B
        serves COMMAND    the command keeps running in the background; COMMAND succeeds once it is ready
        file NAME         the block is no command: write it to this file; "added to NAME" appends it
        text WHY          the block is only text
        long              run it only with --long; otherwise "short COMMAND" takes its place
        not here WHY      never run it, because these machines lack something that it needs
"""
from pathlib import Path

WORDS = ("on", "first", "then", "says", "as shown", "until so", "status", "typed", "into", "serves", "file", "added to",
         "text", "not here", "long", "short", "with", "within")


class Step:
    """One entry: a command that begins so, and what is to be done about it."""

    def __init__(self, page: str, begins: str) -> None:
        self.page = page
        self.begins = begins
        self.orders: list[tuple[str, str]] = []
        self.is_used = False

    def has(self, word: str) -> bool:
        return any(order[0] == word for order in self.orders)

    def all(self, word: str) -> list[str]:
        return [order[1] for order in self.orders if order[0] == word]

    def get(self, word: str) -> str:
        return next(iter(self.all(word)), "")

    def replaced(self) -> list[tuple[str, str]]:
        """with ... = --flags: what the page leaves out."""
        pairs = [order.split(" = ", 1) for order in self.all("with")]
        return [(pair[0], pair[1]) for pair in pairs]


def read_pages(path: Path) -> list[str]:
    return [line[2:] for line in path.read_text(encoding="utf-8").splitlines() if line.startswith("= ")]


def read_steps(path: Path) -> list[Step]:
    page, steps = "", []
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        if line.startswith("= "):
            page = line[2:]
        elif not line[0].isspace():
            steps.append(Step(page, line))
        else:
            order = line.strip()
            word = next((word for word in WORDS if order == word or order.startswith(word + " ")), None)
            if not word or not steps:
                raise ValueError(f"{path}:{number}: {order}: the order is none of {', '.join(WORDS)}")
            steps[-1].orders.append((word, order[len(word):].strip()))
    return steps
