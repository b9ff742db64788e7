#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""check.py : table.txt accounts for all of the security model, and its quotations and tests exist. It runs no test."""
import functools
import os
import pathlib
import re
import sys

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(TESTS / "lib"))
from checks import check, finish  # noqa: E402

PAGES = [TESTS.parent / "docs/concepts/security.md", TESTS.parent / "docs/reference/security-details.md"]
TABLE = TESTS / "docs/promises/table.txt"
FUNCTION = re.compile(r"^(?:def |static void |(?=\w+\(\) [{(]))(\w+)\(.*\n(?:[\t {].*\n|\n)*", re.M)


def passages():
    """The paragraphs, list items and table rows of the pages, without markup."""
    text = re.sub(r"^#.*|^\|.*\n\|---.*", "", "\n".join(page.read_text() for page in PAGES), flags=re.M)
    text = re.sub(r"\]\([^)]*\)|[\[`*]", "", text)
    return [" ".join(part.split()) for part in re.split(r"\n(?=\n|- |\d+\. |\|)", text) if part.strip()]


@functools.cache
def without_comments(path):
    return re.sub(r"^[\t ]*(#|//).*\n", "", path.read_text(), flags=re.M) if path.is_file() else ""


@functools.cache
def script_lines():
    paths = [*TESTS.rglob("*.sh"), *TESTS.glob("*.mk"), TESTS / "parts.txt"]
    return [line for path in paths for line in without_comments(path).splitlines()]


def is_called(function, path, callers):
    name, lines = function[1], without_comments(path).splitlines() + callers
    for runner in map(without_comments, (path, path.with_name("run.sh"))):
        if name.startswith("test_") and '"test_$' in runner:  # It lists its cases without the prefix.
            name, lines = name.removeprefix("test_"), runner.splitlines()
    return any(re.search(rf"\b{name}\b", line) for line in set(lines) - set(function[0].splitlines()) if name in line)


def check_test(name, case):
    path = TESTS / name
    code = without_comments(path)
    check(f"tests/{name} has the case: {case}", case and case in code)
    callers = script_lines() if path.suffix == ".sh" else []
    if os.access(path, os.X_OK):
        callers = [line for line in script_lines() if name in line]
        check(f"a suite runs tests/{name}", callers)
    for function in FUNCTION.finditer(code):
        if case in function[0]:
            check(f"{function[1]} of tests/{name} is called", is_called(function, path, callers))


def main():
    page, quoted = passages(), set()
    for entry in re.split(r"\n+(?=\S)", without_comments(TABLE).strip()):
        quotation, *tests = map(str.strip, entry.splitlines())
        found = [passage for passage in page if quotation in passage]
        check(f"one passage says: {quotation}", len(found) == 1, f"{len(found)} do")
        check(f"a test or a reason follows: {quotation}", tests)
        quoted.update(found)
        for name, _, case in (test.partition(": ") for test in tests):
            if name != "no promise":
                check_test(name, case)
    for passage in page:
        check(f"{TABLE.relative_to(TESTS.parent)} accounts for: {passage}", passage in quoted)
    finish()


main()
