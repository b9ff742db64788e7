#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# tidy.sh : the house style as a test (docs/internals/style.md).  First proves on seeded/ that it still bites:
# every file there breaks the rule it is named after and must be reported for it.
set -u
cd "$(dirname "$0")/../.." || exit 1
rules=tests/tidy/rules.awk
exceptions=tests/tidy/exceptions
failed=0 passed=0

for seed in $(cd tests/tidy/seeded && find . -path ./lint -prune -o -name '*.[ch]' -print | sort); do
	rule=$(basename "$seed")
	rule=${rule%.*}
	if (cd tests/tidy/seeded && awk -f ../rules.awk "${seed#./}") | grep " $rule:" >/dev/null; then
		passed=$((passed + 1))
	else
		echo "tidy no longer reports $rule in tests/tidy/seeded/${seed#./}"
		failed=$((failed + 1))
	fi
done

found=$(git ls-files -co --exclude-standard '*.c' '*.h' | grep -v '^tests/tidy/' |
	xargs awk -f $rules | grep -v -F -f <(grep -v '^#' $exceptions | cut -d'|' -f1 | sed 's/ *$//') )
if [ -n "$found" ]; then
	echo "$found"
	failed=$((failed + $(wc -l <<<"$found")))
else
	passed=$((passed + 1))
fi
# `grep -q` ends at the first hit; the program before it then dies of SIGPIPE, and with it the pipe.
piped=$(git ls-files -co --exclude-standard '*.sh' .ci/run | grep -v '^tests/tidy/' |
	xargs grep -nE '[^|]\| *grep -[a-zA-Z]*q')
if [ -n "$piped" ]; then
	printf '%s\n' "$piped" 'write `grep ... >/dev/null` behind a pipe'
	failed=$((failed + 1))
else
	passed=$((passed + 1))
fi
if [ "$(tests/tidy/links.py tests/tidy/seeded/links.md | wc -l)" = 2 ]; then
	passed=$((passed + 1))
else
	echo "tidy no longer reports the dead links in tests/tidy/seeded/links.md"
	failed=$((failed + 1))
fi
if tests/tidy/links.py README.md docs/*.md docs/*/*.md; then
	passed=$((passed + 1))
else
	failed=$((failed + 1))
fi
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
