# SPDX-License-Identifier: Apache-2.0
"""Reads the product's table of the files in a data directory."""
import fnmatch
import os
import pathlib
import re
import sys

SOURCE = pathlib.Path(__file__).resolve().parents[2] / "shim/store/files/data_files.c"
# The reaction to damage, by the pattern of the name, in the order of the table.
TABLE = {name: damage.lower().replace("_", " ") for name, damage in
         re.findall(r'^\t\{"([^"]+)",\s+(?:\.damage = )?DAMAGE_(\w+)', SOURCE.read_text(), re.MULTILINE)}
assert len(TABLE) == SOURCE.read_text().count('\n\t{"'), "a row of the table has an unknown form"


def row_of(name):
    """The first pattern that matches a relative path, or None."""
    return next((pattern for pattern in TABLE
                 if pattern.count("/") == name.count("/") and fnmatch.fnmatchcase(name, pattern)), None)


def unlisted(directory):
    """The files that kedge has created and that have no row. The table describes only two subdirectories."""
    names = [str(path.relative_to(directory)) for pattern in ("*", "sync/*", "pair/*")
             for path in directory.glob(pattern)]
    return sorted(name for name in names if not row_of(name) and name.rpartition("/")[2] not in OWN_NAMES)


def note_own_files(event, arguments):
    if event == "open" and isinstance(arguments[2], int) and arguments[2] & os.O_CREAT:
        paths = arguments[:1]
    elif event in ("os.mkdir", "os.rename", "os.link", "os.symlink", "socket.bind"):
        paths = arguments[:2]
    elif event == "subprocess.Popen":
        paths = [word for words in arguments[1] for word in str(words).split()]
    else:
        return
    OWN_NAMES.update(str(path).rpartition("/")[2] for path in paths)


# The names of the files that the test has created itself, or has passed to a program.
OWN_NAMES = set()
sys.addaudithook(note_own_files)
