#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# runners.sh : the test runners select the right parts, and use a recorded result only for the commit that earned it.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset RESULTS

ok "make test leaves the slow parts out" omits '^manual$' env ALL= LIST_PARTS=1 tests/run.sh
ok "ALL=1 includes them" ends_with 0 manual env ALL=1 LIST_PARTS=1 tests/run.sh
ok "a release includes the long parts" ends_with 0 long_year env RESULTS="$work" LIST_PARTS=1 tests/release.sh

cp --parents tests/lib/parts.sh tests/runner/gate.sh "$work"
cd "$work" || exit 1
echo build >.gitignore
cat >release.sh <<'SCRIPT'
. tests/runner/gate.sh
for name in shop_a shop_b other; do
	suite $name bash -c 'echo "$0$TEST_PARTS" >>build/ran; echo "2 passed, 0 failed"; eval "${THEN:-}"' $name
done
parts_end suites_table
SCRIPT
commit() { git add . && git -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign -m test; }
git init -q . && commit && mkdir build || exit 1

runs() { # STATUS "SUITE..." [VARIABLE=VALUE...]
	: >build/ran
	env "${@:3}" bash release.sh >build/out
	[ "$? $(xargs <build/ran)" = "$1 $2" ]
}

ok "a name that matches nothing fails" runs 1 '' 'TEST_PARTS=kind*'
ok "patterns select suites, which do not inherit them" runs 0 shop_a 'TEST_PARTS=shop_*' 'EXCEPT_PARTS=*_b'
ok "the table says what is missing" grep -q '^1 of 3 suites' build/out
ok "a skipped suite fails" runs 1 shop_b TEST_PARTS=shop_b 'THEN=exit 77'
ok "the next run repeats what has not passed" runs 0 'shop_b other'
ok "it counts the earlier checks" grep -qx '6 passed, 0 failed' build/out
ok "it does not hide the earlier failure" grep -q '^shop_b failed in an earlier attempt' build/out
touch changed
ok "a changed checkout uses no record" runs 0 'shop_a shop_b other'
commit
ok "neither does another commit" runs 0 'shop_a shop_b other' 'THEN=touch edited'
rm edited
ok "a change during a suite leaves no record" runs 0 'shop_a shop_b other'
ok "binary output does not hide the closing line" runs 0 other TEST_PARTS=other RESULTS=build/more 'THEN=printf "\0\n"'
count_end
