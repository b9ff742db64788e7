#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""source_tree.py PAGE : checks that the picture of the source tree in PAGE has exactly the product's directories."""
import re
import subprocess
import sys
from pathlib import Path

INDENT = 4
PRODUCT = "api", "shim", "sync", "deploy/machine"


def pictured(page):
    directories, parents = set(), []
    for indent, name in re.findall(r"^( *)([a-z_/]+)/  +\S", page, re.MULTILINE):
        parents[len(indent) // INDENT:] = [name]
        directories.add("/".join(parents))
    return directories


def main():
    page = sys.argv[1]
    files = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard", *PRODUCT], text=True)
    existing = {str(parent) for name in files.splitlines() for parent in Path(name).parents} - {".", "shim", "deploy"}
    shown = pictured(Path(page).read_text(encoding="utf-8"))
    for directory in sorted(existing - shown):
        print(f"{page}: the source tree lacks {directory}")
    for directory in sorted(shown - existing):
        print(f"{page}: {directory} does not exist")
    return int(existing != shown)


if __name__ == "__main__":
    sys.exit(main())
