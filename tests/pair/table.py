#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""table.py BOOK : for how long nobody could write through the address, by fault."""
import collections
import json
import sys


def outcomes(lines):
    """For restores.py, which measures no times."""
    rows = collections.defaultdict(list)
    for line in lines:
        rows[f"{line['fault']} of {line['target']}"].append(line)
    print(f"{'':30}{'times':>6}{'promotions':>12}  incidents")
    for fault, runs in sorted(rows.items()):
        incidents = collections.Counter(kind for run in runs for kind in run["incidents"])
        print(f"{fault:30}{len(runs):6}{sum(run['promotions'] for run in runs):12} ",
              ", ".join(f"{count} {kind}" for kind, count in sorted(incidents.items())))


def main():
    rows = collections.defaultdict(list)
    with open(sys.argv[1], encoding="utf-8") as book:
        lines = list(map(json.loads, book))
    if any("incidents" in line for line in lines):
        outcomes(line for line in lines if "incidents" in line)
    for line in lines:
        if "pause_ms" in line:
            row = f"{line['fault']} of {line['target']}", line["witness"], line.get("policy", "safe")
            rows[row].append(line["pause_ms"])
    if not rows:
        return
    print(f"{'':22}{'witness':10}{'policy':10}{'times':>6}{'median':>9}{'longest':>9}  ms without an answer")
    for (fault, witness, policy), pauses in sorted(rows.items()):
        pauses.sort()
        print(f"{fault:22}{witness:10}{policy:10}{len(pauses):6}{pauses[len(pauses) // 2]:9}{pauses[-1]:9}")


main()
