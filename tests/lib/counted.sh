# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# For the tests that hold kedge against programs built from Go modules: they count, need a reference etcd and a
# tool of their own folder, and end with "N passed, N failed[, N skipped]".
#
# Sourced after lib.sh, with root and here set to the source tree and the test's folder.

passed=0 failed=0

# finish [WHY]: ends the test; WHY is what kept the rest of it from running here.
finish() {
	if [ -n "${1:-}" ]; then
		say "skipped: $1"
		echo "$passed passed, $failed failed, 1 skipped"
		[ "$failed" -eq 0 ] && exit "$SKIPPED"
		exit 1
	fi
	echo "$passed passed, $failed failed"
	[ "$failed" -eq 0 ]
	exit
}

# built STATUS WHY: goes on after a build that went well; a module that cannot be fetched is no failure.
built() {
	case $1 in
	0) ;;
	"$SKIPPED") finish "$2" ;;
	*) failed=1; finish ;;
	esac
}

# reference_etcd: sets bin, the folder of etcd and etcdctl.
reference_etcd() {
	bin=$(bash "$root/tests/kube/build-etcd.sh" | tail -n 1; exit "${PIPESTATUS[0]}")
	built $? "the reference etcd cannot be built here"
}

# go_tool NAME: builds the program of this folder; sets tool. Another source tree has its own.
go_tool() {
	tool=$root/build/tools/$1
	(
		need_go
		go_env readonly
		cd "$here" && go_fetch . && go build -o "$tool" .
	)
	built $? "the test cannot be built here"
}

need_kedge() {
	[ -x "$kedge" ] && return
	say "error: $kedge is not there; build it with: make"
	failed=1
	finish
}

# Data in memory, where that is possible: a killed process loses nothing that it wrote either way.
memory_folder() { # NAME
	local shm=${TMPDIR:-/tmp}
	[ -d /dev/shm ] && [ -w /dev/shm ] && shm=/dev/shm
	mktemp -d "$shm/$1.XXXXXX"
}
