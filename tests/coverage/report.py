#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Reports the branch coverage that the programs of `make COVERAGE=1` have recorded.

Prints a table by directory, and writes the unreached branches of the files in critical.txt to
build/coverage/unreached.txt. Each condition has two branches. Conditions inside macros, such as assertions, are not
counted. LLVM derives some counts from others, so a process that is killed inside a function can add a false count.
The simulators compile a few functions differently; llvm-cov ignores those counts and warns of "mismatched data".
"""
import collections
import json
import os
import subprocess
import sys
from pathlib import Path

OUT = Path("build/coverage")


def critical_files():
    files = set()
    for pattern in Path("tests/coverage/critical.txt").read_text().splitlines():
        if pattern and not pattern.startswith("#"):
            files.update(list(Path().glob(pattern)) or sys.exit(f"no file matches {pattern} in critical.txt"))
    return files


def read_branches():
    """Returns {file: {(region, outcome): count}}. The test programs add to the counts of the functions of kedge."""
    merged = OUT / "kedge.profdata"
    subprocess.run(["llvm-profdata", "merge", "--sparse", "-o", merged, OUT / "profiles"], check=True)
    export = subprocess.check_output(
        ["llvm-cov", "export", "--skip-expansions", "--skip-functions", "--instr-profile", merged, OUT / "kedge"])
    files = collections.defaultdict(collections.Counter)
    for file in json.loads(export)["data"][0]["files"]:
        path = Path(os.path.relpath(file["filename"]))
        if path.parts[0] in ("api", "shim", "sync", "deploy"):
            for branch in file["branches"]:
                files[path][tuple(branch[:4]), "true"] += branch[4]
                files[path][tuple(branch[:4]), "false"] += branch[5]
    return files


def unreached(path, branches):
    lines = path.read_text().split("\n")
    for region in sorted({region for region, _ in branches}):
        missing = [outcome for outcome in ("true", "false") if not branches[region, outcome]]
        if missing:
            line, column, end_line, end_column = region
            condition = lines[line - 1][column - 1:end_column - 1 if end_line == line else None]
            yield f"{path}:{line}:{column}: never {missing[0] if len(missing) == 1 else 'evaluated'}: {condition}\n"


def print_row(name, files):
    counts = [count for branches in files for count in branches.values()]
    missing = counts.count(0)
    print(f"{name:20} {len(counts):9} {missing:10} {1 - missing / len(counts):8.1%}")


def main():
    os.chdir(Path(__file__).resolve().parents[2])
    critical = sorted(critical_files())
    files = read_branches()
    directories = collections.defaultdict(list)
    for path, branches in files.items():
        directories["/".join(path.parent.parts[:2])].append(branches)
    print(f"{'DIRECTORY':20} {'BRANCHES':>9} {'UNREACHED':>10} {'REACHED':>8}")
    for name in sorted(directories):
        print_row(name, directories[name])
    print_row("all files", files.values())
    print_row("critical files", [files[path] for path in critical])
    listing = OUT / "unreached.txt"
    listing.write_text("".join(line for path in critical for line in unreached(path, files[path])))
    print(f"The unreached branches of the critical files are in {listing}.")


if __name__ == "__main__":
    main()
