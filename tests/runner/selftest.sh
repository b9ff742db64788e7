#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# selftest.sh : checks tests/parts.txt, and then tests the runner on small tables in a scratch repository.
# shellcheck disable=SC2016 # The parts expand the variables in their commands.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/deploy/lib.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# The runner sees none of the caller's settings, and two cores.
clean=(env -i "PATH=$PATH" OMP_NUM_THREADS=2 MINUTE_SECONDS=1)

# --- The real table ---

listed() { "${clean[@]}" LIST_PARTS=1 "$@"; }
has_line() { "${@:2}" | grep -xF "$1" >/dev/null; } # LINE COMMAND...
ok "make test leaves the slow parts out" omits '^manual$' listed tests/run.sh
ok "ALL=1 includes them" has_line manual listed ALL=1 tests/run.sh
ok "CI includes make test, and the upgrade" has_line upgrade listed tests/run.sh ci
ok "the gate checks the soak table" has_line soak_results listed tests/run.sh gate
ok "the soak table has one row for each soak part" \
	prints "$(listed tests/run.sh soak | sort)" sort <(awk '!/^#/ { print $1 }' tests/soak.txt)
for scenario in $(basename --suffix .sh tests/shop/scenarios/*.sh | grep -vx wear); do
	ok "the shop's scenario $scenario has a part" grep -q "tests/shop/run.sh $scenario\$" tests/parts.txt
done
for modules in tests/kube/modules/kube-v*; do
	version=${modules##*kube-}
	[ "$version" = "$KUBE_PINNED" ] || ok "Kubernetes $version has a part" grep -qF "KUBE=$version " tests/parts.txt
done
for program in $(grep -v '^#' tests/parts.txt | grep -oE '(tests|deploy)/[a-z0-9_/-]+\.(sh|py)' | sort -u); do
	[ -f "$program" ] || ok "$program exists" false
done

# --- A scratch repository, with the real make targets and nothing to compile ---

cp --parents .ci/run tests/{run.sh,long.sh,targets.mk,lib/parts.sh} tests/runner/*.sh "$work"
cd "$work" || exit 1
echo build >.gitignore
printf '%s\n' 'JOBS := 1' 'include tests/targets.mk' 'deps all test-programs: ; @[ -z "$$BROKEN_BUILD" ]' >Makefile
echo '# results' >tests/soak.txt
mkdir build
# part NAME [COMMAND] : records that it ran and which parts ran beside it, and passes unless the command exits.
cat >part <<'SCRIPT'
#!/bin/bash
echo "$1" >>build/ran
mkdir -p "build/running/$1"
trap 'rmdir "build/running/$1"' EXIT
look() { sleep 0.4 && (cd build/running && echo *) >>build/together; }
meet() { for other in "$@"; do until grep -qx "$other" build/ran; do sleep 0.1; done; done; }
eval "${2:-}"
echo "2 passed, 0 failed"
eval "${THEN:-}"
SCRIPT
chmod +x part
commit() { git add . && git -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign --allow-empty -m test; }
git init -q . || exit 1

table() { # "NAME TIER SETS KIND SECONDS NEEDS [COMMAND]"...
	local row name tier sets kind seconds needs command
	for row in "$@"; do
		read -r name tier sets kind seconds needs command <<<"$row"
		echo "$name $tier $sets $kind $seconds $needs ./part $name '$command'"
	done >tests/parts.txt
	commit
}

ends() { # STATUS [VARIABLE=VALUE...] COMMAND...
	: >build/ran
	: >build/together
	"${clean[@]}" HANG_SECONDS=60 "${@:2}" >build/out 2>&1
	[ $? = "$1" ] || { tail -n 20 build/out | sed 's/^/  | /' && false; }
}
runs() { ends "$1" "${@:3}" && prints "$2" xargs -a <(sort build/ran); }        # STATUS "SORTED PARTS" COMMAND...
runs_in_order() { ends "$1" TEST_JOBS=1 "${@:3}" && prints "$2" xargs -a build/ran; } # STATUS "PARTS" COMMAND...
said() { grep -qE "$1" build/out; }
closes_with() { prints "$1" tail -n 1 build/out; }

# --- The four commands ---

table 'a test - waits 1 -' 'b ci all waits 1 -' 'c gate:one - waits 1 -' 'd soak - waits 1 -'
ok "make test runs its tier" runs 0 a make test
ok ".ci/run runs two tiers" runs 0 'a b' TEST_PARTS=a .ci/run
ok "it ends with the totals" closes_with '4 passed, 0 failed'
ok "make test-release runs the gate" runs 0 c make test-release RESULTS=build/first
ok "make soak runs the rest" runs 0 d make soak MINUTES=600
broken='THEN=echo FAILED: on purpose; exit 1'
ok "a broken part fails make test" ends 2 "$broken" make test
ok "the report has the command that repeats it" said '^a failed.* make test TEST_PARTS=a SEED=1$'
ok "a broken part fails .ci/run" ends 1 "$broken" .ci/run
ok "which still ends with the totals" closes_with '4 passed, 2 failed'
ok "a broken part fails make test-release" ends 2 "$broken" make test-release
ok "a broken part fails make soak" ends 2 "$broken" make soak MINUTES=600
ok "a skipped part fails .ci/run" ends 1 'THEN=exit 77' .ci/run
ok "but not make test" ends 0 'THEN=exit 77' make test
ok "a broken build fails .ci/run" ends 1 BROKEN_BUILD=1 .ci/run
ok "which counts it" closes_with '0 passed, 1 failed'
ok "a part that hangs fails" ends 1 HANG_SECONDS=1 'THEN=exec sleep 600' tests/run.sh
ok "so does one with a background job" ends 1 HANG_SECONDS=1 'THEN=sleep 600 & echo $! >build/pid; exec sleep 600' tests/run.sh
ok "which is ended too" timeout 60 tail -n 0 --pid "$(<build/pid)" -f build/pid
ok "so does one that is stopped" ends 1 PART_MINUTES=1 'THEN=exec sleep 600' tests/run.sh
ok "a part that counts nothing fails" ends 1 'THEN=echo 0 passed, 0 failed' tests/run.sh
ok "binary output does not hide the closing line" ends 0 'THEN=printf "\0\n"' tests/run.sh

table 'a test - alone 2 - echo FAILED: early; exit 1' 'b test - alone 1 - echo $$ >build/pid; kill "$RUNNER"; sleep 600'
ok "an interrupted run fails" ends 130 bash -c 'RUNNER=$$ exec tests/run.sh'
ok "it reports the earlier failure" said '^== a failed'
ok "and ends its parts" fails alive "$(<build/pid)"

# --- Selection ---

table 'pair_a test - waits 1 -' 'pair_b ci all waits 1 -' 'pair_c soak long waits 1 -' 'long_pair_a soak long waits 1 -'
ok "a pattern stays within the set" runs 0 'pair_a pair_b' 'TEST_PARTS=pair_*' tests/run.sh
ok "EXCEPT_PARTS leaves parts out" runs 0 pair_a ALL=1 'EXCEPT_PARTS=*_b' tests/run.sh
ok "a name selects a part of any tier" runs 0 pair_c TEST_PARTS=pair_c tests/run.sh
ok "a name that matches nothing fails" runs 1 '' 'TEST_PARTS=pair_a kind*' tests/run.sh
ok "so does an empty selection" runs 1 '' 'EXCEPT_PARTS=*' tests/run.sh
ok "make test-long needs no prefix" runs 0 long_pair_a make test-long TEST_PARTS=pair_a
ok "the other commands accept it" runs 0 pair_c TEST_PARTS=long_pair_c tests/run.sh soak
ok "a part does not inherit the selection" \
	ends 0 'THEN=[ -z "$TEST_PARTS$SHORT$MAKEFLAGS" ]' make test TEST_PARTS=pair_a SHORT=1
ok "a setting must be a number" runs 1 '' MINUTES=soon tests/run.sh soak
for row in 'x cl - waits 1 -' 'x ci al waits 1 -' 'x ci - wait 1 -' 'x ci - waits 1s -' 'x ci - waits 1 a' \
	'a test - waits 1 -'; do
	table 'a test - waits 1 -' "$row"
	ok "the row '$row' is refused" runs 1 '' tests/run.sh
done

ok "the message names the column" eval "table 'x ci - wait 1 -'; ends 1 tests/run.sh && said 'KIND of the row x'"
ok "a table can have CRLF" eval "table 'a test - waits 1 -'; sed -i 's/\$/\r/' tests/parts.txt; runs 0 a tests/run.sh"

# --- The schedule ---

table 'a test - waits 1 - meet b c d e' 'b test - waits 1 - meet a c d e' 'c test - waits 1 - meet a b d e' \
	'd test - waits 1 - meet a b c e' 'e test - background 1 - meet a b c d; [ "$(nice)" = 19 ] || exit'
ok "four waiting parts and a background part run side by side" ends 0 tests/run.sh
table 'c1 test - computes 2 - look' 'c2 test - computes 2 - look' 'w test - waits 1 - look' \
	'b1 test - background 1 - look' 'b2 test - background 1 - look' 't test - timed 1 - look' 'x test - alone 1 - look'
ok "all kinds run" runs 0 'b1 b2 c1 c2 t w x' tests/run.sh
ok "two computing parts fill two cores" omits 'c1 c2.* w' cat build/together
ok "one background part runs at a time" omits 'b1 b2' cat build/together
ok "only that runs beside a timed part" omits 'c. t|t [wx]' cat build/together
ok "a part that is alone runs too" runs 0 'b1 w x' 'TEST_PARTS=b1 w x' tests/run.sh
ok "but nothing beside it" omits ' x' cat build/together
ok "TEST_JOBS=1 runs one part at a time" ends 0 TEST_JOBS=1 'TEST_PARTS=c1 w b1' tests/run.sh
ok "and no other beside it" omits ' ' cat build/together

table 'tool build - background 1 - look; touch build/tool; [ -z "$BREAK" ] || exit 1' 'unused build - alone 1 -' \
	'a test - waits 1 tool [ -e build/tool ] || exit' 'b test - waits 1 -'
ok "a part waits for its build, and only needed builds run" runs 0 'a b tool' tests/run.sh
ok "a part does not run after its build has failed" runs 1 'b tool' BREAK=1 tests/run.sh

# --- Seeds and rounds ---

seeds() { for _ in 1 2 3; do ends 0 'THEN=echo $SEED >build/seed' "$@" && cat build/seed; done | sort -u | wc -l; }
table 'a test - waits 1 -' 'b gate:one - waits 1 -' 'c soak - waits 1 -'
touch uncommitted
ok "CI uses a fixed seed" prints 1 seeds SEED=7 .ci/run
ok "which is 1" prints 1 cat build/seed
ok "the gate uses fresh seeds" prints_other 1 seeds tests/run.sh gate
ok "so does the soak" prints_other 1 seeds tests/run.sh soak
ok "SEED repeats a run" prints 1 seeds SEED=7 tests/run.sh gate
echo "a test long waits 600 - rounds './part \$SEED \"[ \$SEED -lt 200000 ] || exit\"'" >tests/parts.txt
ok "rounds get new seeds until one fails" runs_in_order 1 '5 100005 200005' SEED=5 tests/run.sh
ok "the report names the seed of that round" said '^FAILED: the round with SEED=200005'
ok "make test-long runs one round" runs 0 5 make test-long SEED=5
ok "rounds end when their time is up" ends 0 DURATION=1 tests/runner/rounds.sh './part a "sleep 0.2"'
ok "a round that counts a failure fails" ends 1 tests/runner/rounds.sh 'echo 1 passed, 1 failed'

# --- The gate ---

gate=(tests/run.sh gate)
table 'shop_a gate:shop - waits 1 -' 'shop_b gate:shop - waits 1 -' 'other gate:data - waits 1 -'
ok "an unknown group fails" runs 1 '' GROUP=shops "${gate[@]}"
ok "a group runs by itself" runs 0 shop_a GROUP=shop 'EXCEPT_PARTS=*_b' "${gate[@]}"
ok "the table says what is missing" said '^1 of 3 parts'
ok "a skipped part fails" runs 1 shop_b TEST_PARTS=shop_b 'THEN=exit 77' "${gate[@]}"
ok "the next run repeats what has not passed" runs 0 'other shop_b' "${gate[@]}"
ok "it counts the earlier checks" closes_with '6 passed, 0 failed'
ok "it does not hide the earlier failure" said '^shop_b failed in an earlier attempt'
ok "a gate that has passed runs nothing" runs 0 '' "${gate[@]}"
touch changed
ok "a changed checkout uses no record" runs 0 'other shop_a shop_b' "${gate[@]}"
commit
ok "neither does another commit" runs 0 'other shop_a shop_b' 'THEN=touch edited' "${gate[@]}"
ok "a part that starts in a changed checkout leaves no record" runs 0 other GROUP=data 'THEN=rm edited' "${gate[@]}"
ok "nor does a change during a part" runs 0 'other shop_a shop_b' "${gate[@]}"

# --- The soak ---

soak=(tests/run.sh soak)
results() { awk '!/^#/ { print $2 }' tests/soak.txt | xargs; }
table 'tool build - background 1 -' 'a soak - waits 1 -' 'b soak - waits 1 tool' 'c soak - waits 1 -'
printf '%s\n' 'a passed 2020-02-01T00:00:00Z 0 1 1' 'b FAILED 2020-01-01T00:00:00Z 0 1 1' >tests/soak.txt
ok "a known failure blocks a release" ends 1 tests/runner/soak_check.sh
ok "the check names it" said '^FAILED: the result of b .* is FAILED'
ok "and a missing row" said '^FAILED: the result of c .* is missing'
ok "the part that has waited longest is first" runs_in_order 0 'c tool b a' MINUTES=600 "${soak[@]}"
ok "the table has the results and the commit" prints 3 grep -c " passed .* $(git rev-parse --short=12 HEAD) " tests/soak.txt
ok "a release is possible again" ends 0 tests/runner/soak_check.sh

table 'a soak - alone 1 -' 'b soak - alone 1 -' 'c soak - alone 1 -'
: >tests/soak.txt
hangs='THEN=exec sleep 600'
ok "the soak stops a part after PART_MINUTES, and all at its end" ends 0 MINUTES=6 PART_MINUTES=4 "$hangs" "${soak[@]}"
ok "the first is partly run, and the others keep their turn" prints 'partly-run not-run not-run' results
ok "such parts do not block a release" ends 0 tests/runner/soak_check.sh
ok "and do not count as passed" said '^0 passed, 0 failed'
ok "a failure before the stop counts" ends 1 TEST_PARTS=b MINUTES=4 'THEN=echo FAILED; exec sleep 600' "${soak[@]}"
ok "a partial run does not clear it" ends 0 TEST_PARTS=b MINUTES=2 "$hangs" "${soak[@]}"
ok "nor does a skipped one" ends 0 'TEST_PARTS=b c' 'THEN=exit 77' "${soak[@]}"
ok "so the table still has it" prints 'partly-run FAILED skipped' results
ok "nor does another seed" ends 0 TEST_PARTS=b SEED=0 "${soak[@]}"
echo 'b passed 2020-01-01T00:00:00Z 0 1 1' >>tests/soak.txt
ok "nor does a second row" ends 0 TEST_PARTS=a "${soak[@]}"
ok "so the failure is still there" prints 'passed FAILED skipped' results
ok "a failed part runs with its seed again" ends 0 TEST_PARTS=b "${soak[@]}"
ok "which clears it" prints 'passed passed skipped' results
ok "an interrupted soak fails" \
	ends 130 TEST_PARTS=c 'THEN=echo FAILED; kill -HUP "$RUNNER"; exec sleep 600' bash -c 'RUNNER=$$ exec tests/run.sh soak'
ok "it records a failure that was printed" prints 'passed passed FAILED' results
ok "and says how to repeat it" said '^c failed.* make soak TEST_PARTS=c SEED='
table 'tool build - alone 1 - exit 1' 'a soak - alone 1 tool' 'b soak - alone 1 -'
ok "a failed build fails the soak" ends 1 TEST_PARTS=a "${soak[@]}"
ok "but changes no row, and the failure of a removed part stays" prints 'passed passed FAILED' results
count_end
