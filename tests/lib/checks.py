# SPDX-License-Identifier: Apache-2.0
"""Checks for the Python tests. machines.py starts servers.

A test either counts with check() and ends with finish(), or consists of scenarios for machines.run_all(), each of which
ends at its first failed require().
"""
import contextlib
import os
import sys
import time

PATIENCE_S = int(os.environ.get("PATIENCE_S", 120))  # for a busy machine
results = []


class Failed(Exception):
    pass


class Skipped(Exception):
    pass


def check(what, condition, detail=""):
    results.append(bool(condition))
    if not condition:
        print(f"FAILED: {what}" + (f": {detail}" if detail else ""), flush=True)


def finish():
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    sys.exit(not all(results))


def require(what, condition):
    if not condition:
        raise Failed(what)


def happens(condition, seconds=PATIENCE_S, pause_s=0.2):
    """Returns whether the condition becomes true in time. It is false while it raises OSError."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return True
        time.sleep(pause_s)
    return False


def soon(what, condition):
    require(what, happens(condition, 40))


def eventually(what, condition):
    require(what, happens(condition))
