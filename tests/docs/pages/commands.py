# SPDX-License-Identifier: Apache-2.0
"""The commands of a page, as typed and in its order."""
import re
from pathlib import Path
from typing import NamedTuple

INLINE = re.compile(r"`((?:kedge|make|etcdctl) [^`]+)`")


class Command(NamedTuple):
    page: str
    line: int
    text: str
    rest: str  # of its block, from there on: what a command printed, or the file that it is in truth
    is_inline: bool


def blocks_of(lines: list[str]) -> dict[int, list[str]]:
    """Code blocks by their first line, from 0: between fences, or indented after an empty line."""
    blocks: dict[int, list[str]] = {}
    start, is_fenced = -1, False
    for number, line in enumerate(lines):
        if line.lstrip().startswith("```"):
            is_fenced = not is_fenced
            start = number + 1 if is_fenced else -1
        elif is_fenced or (line.startswith("    ") and (start >= 0 or not lines[number - 1].strip())):
            start = number if start < 0 else start
            blocks.setdefault(start, []).append(line)
        elif line.strip():
            start = -1
    return {number: dedent(block) for number, block in blocks.items()}


def dedent(block: list[str]) -> list[str]:
    margin = min(len(line) - len(line.lstrip()) for line in block if line.strip())
    return [line[margin:] for line in block]


def commands_of_block(page: str, first: int, block: list[str]) -> list[Command]:
    """A block with "$ " in it has its commands there, and what they print; in another each line is one."""
    has_prompt = any(line.startswith("$ ") for line in block)
    found, text, begin = [], "", 0
    for number, line in enumerate(block):
        if not line.strip() or (has_prompt and not text and not line.startswith("$ ")):
            continue
        if not text:
            begin = number
            line = line.removeprefix("$ ")
        text += line
        if text.endswith("\\"):
            text += "\n"
            continue
        found.append(Command(page, first + begin + 1, text, "\n".join(block[begin:]), False))
        text = ""
    return found


def commands_of(page: str, text: str) -> list[Command]:
    """The commands in blocks and in sentences. A fenced block that is marked `text` contains none."""
    lines = text.split("\n")
    blocks = blocks_of(lines)
    inside = {first + i for first, block in blocks.items() for i in range(len(block))}
    found = [command for first, block in blocks.items() if lines[first - 1].strip() != "```text"
             for command in commands_of_block(page, first, block)]
    for number, line in enumerate(lines):
        if number not in inside:
            found += [Command(page, number + 1, match.replace("\\|", "|"), "", True) for match in INLINE.findall(line)]
    return sorted(found, key=lambda command: command.line)


def commands_at(place: str) -> list[Command]:
    """The commands of PAGE, or of the section PAGE#ANCHOR with its subsections."""
    page, _, anchor = place.partition("#")
    text = Path(page).read_text(encoding="utf-8")
    found = commands_of(page, text)
    if not anchor:
        return found
    lines = text.split("\n")
    inside = {first + i for first, block in blocks_of(lines).items() for i in range(len(block))}
    headings = [(number, len(match[1]), re.sub(r"[^\w -]", "", match[2].lower()).replace(" ", "-"))
                for number, line in enumerate(lines)
                if number not in inside and (match := re.fullmatch("(#+) (.*)", line))]
    for start, level, name in headings:
        if name == anchor:
            end = next((number for number, other, _ in headings if number > start and other <= level), len(lines))
            return [command for command in found if start < command.line <= end]
    raise ValueError(f"{page} has no section {anchor}")
