#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""text.py FOLDER: whether what programs printed into files is text alone: UTF-8 without characters that act on a
terminal or turn the direction of writing. A .json file is one JSON value, each line of a .log file too."""
import json
import pathlib
import re
import sys

ACTING = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]")


def complaints(path):
    data = path.read_bytes()
    try:
        text = data.decode()
    except UnicodeDecodeError as error:
        yield f"no UTF-8: {data[max(0, error.start - 40):error.start + 20]!r}"
        return
    for found in ACTING.finditer(text):
        yield f"acts: {text[max(0, found.start() - 60):found.start() + 20]!r}"
        break
    if re.search("^[^ \n]*[ \t]*z\u00fc", text.replace("\\nz", ""), re.M | re.I):  # the end of the name in text.sh
        yield "a newline of the name begins a line"
    documents = {".json": [text], ".log": text.splitlines()}.get(path.suffix, [])
    for document in documents:
        try:
            json.loads(document)
        except ValueError as error:
            yield f"no JSON: {error}: {document[:100]!r}"


def main():
    wrong = 0
    for path in sorted(pathlib.Path(sys.argv[1]).iterdir()):
        for complaint in complaints(path):
            print(f"{path.name}: {complaint}")
            wrong += 1
    return wrong > 0


if __name__ == "__main__":
    sys.exit(main())
