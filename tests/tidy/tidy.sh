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

# without_exceptions FILE : drops the findings that FILE lists. An empty pattern would match every finding.
without_exceptions() {
	grep -v -F -f <(grep -v '^#' "$1" | cut -d'|' -f1 | sed 's/ *$//' | grep .)
}
if [ -n "$(without_exceptions <(printf '\n  \n| a reason\n') <<<'a finding')" ]; then
	passed=$((passed + 1))
else
	echo "a blank line in $exceptions suppresses findings"
	failed=$((failed + 1))
fi

seeded_findings=$(tests/tidy/newer_c.py tests/tidy/seeded/lint/newer.[ch])
for rule in own_header parameters duplicate_tag; do
	if [[ $seeded_findings == *" $rule:"* ]]; then
		passed=$((passed + 1))
	else
		echo "tidy no longer reports $rule in tests/tidy/seeded/lint/newer.c"
		failed=$((failed + 1))
	fi
done

mapfile -t product < <(git ls-files -co --exclude-standard 'api/*.[ch]' 'shim/*.[ch]' 'sync/*.[ch]' 'deploy/machine/*.[ch]')
found=$({
	git ls-files -co --exclude-standard '*.c' '*.h' | grep -v '^tests/tidy/' | xargs awk -f $rules ||
		echo "$rules could not run"
	tests/tidy/newer_c.py "${product[@]}" || echo "tests/tidy/newer_c.py could not run"
} | without_exceptions $exceptions)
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
seed=tests/tidy/seeded/blind_checks.sh
if diff <(grep -n 'blind$' $seed | cut -d: -f1) <(tests/tidy/blind_checks.py $seed | cut -d: -f2 | sort -n); then
	passed=$((passed + 1))
else
	echo "tidy no longer reports exactly the marked lines of $seed"
	failed=$((failed + 1))
fi
if git ls-files -co --exclude-standard 'tests/*.sh' 'tests/*.steps' .ci/run | grep -v '^tests/tidy/' |
	xargs tests/tidy/blind_checks.py; then
	passed=$((passed + 1))
else
	failed=$((failed + 1))
fi
if [ "$(tests/tidy/links.py tests/tidy/seeded/links.md | wc -l)" = 2 ]; then
	passed=$((passed + 1))
else
	echo "tidy no longer reports the dead links in tests/tidy/seeded/links.md"
	failed=$((failed + 1))
fi
if [ "$(tests/tidy/source_tree.py tests/tidy/seeded/links.md | wc -l)" -gt 50 ] &&
	tests/tidy/source_tree.py docs/internals/architecture.md; then
	passed=$((passed + 1))
else
	echo "the check of the source tree in docs/internals/architecture.md failed"
	failed=$((failed + 1))
fi
if tests/tidy/links.py README.md docs/*.md docs/*/*.md tests/bench/README.md; then
	passed=$((passed + 1))
else
	failed=$((failed + 1))
fi
pin=$(sed -n 's/^KUBE_PINNED=//p' tests/lib/lib.sh)
version=$(sed -n 's/^.define KEDGE_VERSION "\(.*\)"/\1/p' shim/base/version.h)
chart=deploy/helm/kedge-hub
if [ "$(grep -c ":$pin\$" $chart/values.yaml) $(grep -ci "version: $version\$" $chart/Chart.yaml)" = "2 2" ] &&
	! git grep -nE '[{]KUBE:[-=]v[0-9]'; then
	passed=$((passed + 1))
else
	echo "$chart must name kedge $version and Kubernetes $pin, and scripts must use KUBE_VERSION"
	failed=$((failed + 1))
fi
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
