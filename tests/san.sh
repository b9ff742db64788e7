#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# san.sh thread | address,undefined : every test with a kedge that a sanitizer watches (make test-san SAN=...).
# A sanitizer's report fails the last part, whatever the test that caused it made of it: reports go to files, for
# the tests start kedge in ways that hide what it says and how it ends.
#   KUBE_TOO=1  also a short control plane (six minutes more, and the Kubernetes programs)
set -u
cd "$(dirname "$0")/.." || exit 1
. tests/lib/parts.sh
case ${1:-} in
thread | address,undefined) ;;
*)
	echo "usage: san.sh thread | address,undefined" >&2
	exit 2
	;;
esac
out=build/${1//,/-}
kedge=$PWD/$out/kedge
reports=$PWD/build/test-logs/san-${1//,/-}
rm -rf "$reports"
mkdir -p "$reports"
# A race does not end the program, so that one does not hide the next; bad memory does.
tsan="halt_on_error=0 second_deadlock_stack=1"
asan="detect_stack_use_after_return=1 verify_asan_link_order=0" # the clocks' library comes before it
export TSAN_OPTIONS="log_path=$reports/report $tsan"
export ASAN_OPTIONS="log_path=$reports/report $asan"
export UBSAN_OPTIONS="log_path=$reports/report print_stacktrace=1"

# own_part NAME COMMAND... : of programs that take calls of libc for themselves; the sanitizer would make its file
# by them before they can run.  What it finds is in their output and makes them fail.
own_part() {
	TSAN_OPTIONS=$tsan ASAN_OPTIONS=$asan UBSAN_OPTIONS='print_stacktrace=1 halt_on_error=1' part "$@"
}

# no_reports : the files that the sanitizers wrote.
no_reports() {
	local found
	found=$(find "$reports" -type f | wc -l)
	[ "$found" -eq 0 ] || head -n 60 "$(find "$reports" -type f | head -n 1)"
	echo "$((found == 0)) passed, $found failed"
	[ "$found" -eq 0 ]
}

# What a part takes as an argument it gets so; the others look here.
export KEDGE=$kedge OUT=$out SIM=$out/tests/sim/sim

part config tests/cli/config.sh "$kedge"
part launchers tests/cli/launchers.py "$kedge"
part etcdctl tests/etcd/etcdctl/run.sh --kedge "$kedge"
part conformance tests/etcd/conformance/run.sh --kedge "$kedge" --interop-server "$PWD/$out/tests/interop_server"
part differential tests/etcd/differential/run.sh --kedge "$kedge" --no-control --requests "${DIFFERENTIAL_REQUESTS:-10000}"
part histories tests/etcd/histories/run.sh --kedge "$kedge"
part crash tests/faults/crash/run.sh --kedge "$kedge" --no-control --rounds "${CRASH_ROUNDS:-5}"
own_part power_loss tests/faults/disk/power.sh
own_part bit_flips tests/faults/disk/flips.sh
own_part io_errors tests/faults/disk/faults.sh
# A server that crashes in the simulator leaves its memory behind.
asan="$asan detect_leaks=0" own_part simulator tests/sim.sh 200
part overload tests/faults/pressure/run.sh --kedge "$kedge" --no-etcd --heavy

# gRPC-core links sites and calls other servers, and is not built with a sanitizer.
TSAN_OPTIONS+=" suppressions=$PWD/tests/san.supp"
# With a date that is faked into the past, the wait for the log's thread times out at once.
TSAN_OPTIONS="$TSAN_OPTIONS report_thread_leaks=0" part clock tests/faults/clock/run.sh
part disk_full tests/faults/disk/full.sh "$kedge"
part commandline tests/cli/run.sh "$kedge"
part migrate tests/cli/migrate/run.sh "$kedge"
part doctor tests/cli/doctor.sh "$kedge"
part systemd_service tests/cli/service.py "$kedge"
part site_and_hub tests/sync/partition/pair.sh
part monitoring tests/cli/observe/run.sh
part site_approvals tests/sync/partition/gates.sh
part site_restore tests/sync/partition/restore.sh
# The thread sanitizer would spend minutes on the suppressed reports about gRPC's large buffers.
TSAN_OPTIONS="$TSAN_OPTIONS ignore_noninstrumented_modules=1" part site_small_disk tests/sync/partition/small.sh
part chaos tests/sync/partition/chaos.sh --kedge "$kedge" --heavy
# A soak may stop this script early. The unit tests are last, because CI and the gate run them with sanitizers too.
own_part unit tests/run-unit.sh "$out"
[ -z "${KUBE_TOO:-}" ] || part kube tests/kube/run.sh --short --kedge "$kedge"
TEST_PARTS=${TEST_PARTS:+$TEST_PARTS reports}
export -f no_reports
export reports
part reports bash -c no_reports

parts_end
