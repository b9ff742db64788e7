#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Shows that a test catches each deliberate mistake in tests/mistakes/table.txt.

The test must pass without the mistake, and fail with it. Changed files and faulty programs exist only in a private
temporary directory.
"""
import argparse
import os
import pathlib
import re
import signal
import sys
import tempfile
import time

from kinds import test_of
from programs import Variant
from table import Failed, load


class Runner:
    def __init__(self, mistakes, scratch, options):
        self.scratch, self.fuzz_s, self.passing, self.variants = scratch, options.seconds, set(), {}
        tests = [test_of(mistake) for mistake in mistakes]
        for name in sorted({test.variant for test in tests}):
            print(f"building the programs in build/{name}", flush=True)
            programs = sorted({test.program for test in tests if test.variant == name})
            self.variants[name] = Variant(name, programs, {mistake.file for mistake in mistakes}, options.jobs)

    def require_pass(self, test):
        program = self.scratch / test.program.replace("/", "-")
        if not program.exists():
            self.variants[test.variant].link(test.program, program, {})
        has_passed, output = test.run(program)
        if not has_passed:
            raise Failed(f"has no result: the test fails without the mistake\n{output[-2000:]}")

    def catch(self, mistake):
        """Returns the line with which the test reports the mistake."""
        test = test_of(mistake)
        if mistake.test not in self.passing:
            self.require_pass(test)
            self.passing.add(mistake.test)
        with tempfile.TemporaryDirectory(dir=self.scratch) as directory:
            program = self.variants[test.variant].link_with(mistake, test.program, pathlib.Path(directory))
            has_passed, output = test.run(program, self.fuzz_s)
        if has_passed:
            raise Failed(f"survives: {mistake.effect}")
        return re.sub(r"^\W*FAILED\W*", "", re.search(test.failure, output, re.MULTILINE)[0])

    def refuse(self, mistake):
        try:
            self.catch(mistake)
        except Failed as error:
            if str(error).startswith(mistake.effect):
                return mistake.effect
            raise
        raise Failed("counts as caught, although the row is faulty")


def check(mistake):
    mistake.changed_source()
    test_of(mistake).check()


def passes(step, mistake):
    start = time.monotonic()
    try:
        evidence = step(mistake)
    except Failed as error:
        print(f"FAILED: {mistake.name} {error}", flush=True)
        return False
    if evidence:
        print(f"ok {time.monotonic() - start:3.0f} s  {mistake.name}: {evidence[:100]}", flush=True)
    return True


def select(mistakes, options):
    def has_name(mistake, names):
        return mistake.name in names or mistake.name.split("/")[0] in names

    for name in options.names + options.without:
        if not any(has_name(mistake, [name]) for mistake in mistakes):
            raise Failed(f"there is no row or area named {name}")
    return [mistake for mistake in mistakes
            if (not options.names or has_name(mistake, options.names)) and not has_name(mistake, options.without)]


def run(options):
    seeded = [] if options.check else load("tests/mistakes/seeded.txt")
    mistakes = select(seeded + load("tests/mistakes/table.txt"), options)
    passed = [mistake for mistake in mistakes if mistake in seeded or passes(check, mistake)]
    if not options.check:
        with tempfile.TemporaryDirectory(prefix="kedge-mistakes-") as scratch:
            runner = Runner(passed, pathlib.Path(scratch), options)
            passed = [row for row in passed if passes(runner.refuse if row in seeded else runner.catch, row)]
    return len(passed), len(mistakes) - len(passed)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="a row or an area (default: all)")
    parser.add_argument("--without", action="append", default=[], metavar="NAME", help="leave out a row or an area")
    parser.add_argument("--check", action="store_true", help="only check that each row applies once and names a test")
    parser.add_argument("--seconds", type=int, default=60, help="how long a fuzz target may search (default: 60)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="the number of jobs of make")
    options = parser.parse_args()
    os.chdir(pathlib.Path(__file__).resolve().parents[2])
    # An exit ends the running test, and removes the faulty program.
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    try:
        passed, failed = run(options)
    except Failed as error:
        print(f"FAILED: {error}")
        passed, failed = 0, 1
    print(f"{passed} passed, {failed} failed")
    sys.exit(failed > 0 or passed == 0)


if __name__ == "__main__":
    main()
