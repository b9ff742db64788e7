#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""blind_checks.py FILE... : reports shell conditions that are also true if the command under test fails."""
import re
import sys
from pathlib import Path

WORDS = r"""(?:"[^"\n]*"|'[^'\n]*'|\\\n|>&|[^"'\n;&|])*"""  # the rest of a simple command
# `if ! COMMAND | grep` leads to the handling of a failure, and `! -name` is an argument of find.
NOT = r"""(?<![^\s({;'"])(?<!if )(?<!while )! (?!-)"""
RULES = {
    NOT + WORDS + r"\|(?!\|)": "use `omits PATTERN COMMAND`",
    r"(?:!|\bnot|\bfails) grep " + WORDS + r"<\(": "use `omits PATTERN COMMAND`",
    r"\| *grep " + WORDS + r"&& (?:return|exit) 1": "use `omits PATTERN COMMAND`",
    r"""(?:grep -c|wc -l)[^$\n]*\)"? (?:==?|-eq) 0""": "use `omits PATTERN COMMAND`",
    r"""-z "?\$\(|\)"? ==? (?:""|'')""": "use `prints_nothing COMMAND`",
    r"""(?:\[|test) "?\$\((?!\(|id |stat ).*\)"? != """: "use `prints_other TEXT COMMAND`",
    r"\bjq(?: -[cr]+)* -[cr]*e[cr]* (?!-[ns])": "jq 1.6 accepts empty input; use `jq -en 'input | FILTER'`",
}


def findings(name):
    text = re.sub(r"(?m)^[ \t]*#.*", "", Path(name).read_text(encoding="utf-8"))
    for pattern, remedy in RULES.items():
        for match in re.finditer(pattern, text):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{name}:{line}: this condition is also true if its command fails: {remedy}\n"


if __name__ == "__main__":
    found = [finding for name in sys.argv[1:] for finding in findings(name)]
    sys.stdout.writelines(found)
    sys.exit(bool(found))
