#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the pages in docs/reference against the program, or regenerates those that are generated."""
import argparse
import difflib
import itertools
import os
import signal
import sys
import tempfile

sys.dont_write_bytecode = True
import generated  # noqa: E402
import json_fields  # noqa: E402
import written  # noqa: E402
from servers import Servers  # noqa: E402


def generated_pages(servers, writes):
    for name, text in generated.pages(servers).items():
        path = generated.PAGES / name
        if writes:
            path.write_text(text, encoding="utf-8")
        differences = difflib.unified_diff(path.read_text(encoding="utf-8").splitlines(), text.splitlines(),
                                           name, "generated", n=0, lineterm="")
        yield f"{name} is up to date (tests/docs/reference/run.py --write updates it)", list(differences)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge", nargs="?", default=generated.ROOT / "build/kedge", help="the program")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="change nothing (the default)")
    mode.add_argument("--write", action="store_true", help="first regenerate the generated pages")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    passed = failed = 0
    with tempfile.TemporaryDirectory(prefix="kedge-reference-") as work:
        servers = Servers(os.path.abspath(args.kedge), work)
        try:
            servers.start()
            for what, faults in itertools.chain(generated_pages(servers, args.write), written.ports(servers),
                                                json_fields.against_sources(), json_fields.against_output(servers),
                                                written.metric_names(), written.alerts(),
                                                written.serve_help(servers.kedge)):
                if faults:
                    print(f"FAILED: {what}", *faults, sep="\n    ", flush=True)
                passed, failed = passed + (not faults), failed + bool(faults)
        finally:
            servers.stop()
    print(f"{passed} passed, {failed} failed")
    return int(bool(failed))


sys.exit(main())
