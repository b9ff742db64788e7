# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Shared by the test scripts: messages, the cache, ports, and the rules of a build from Go modules.
# Sourced, never run. Exit status 77 means "skipped": a tool or the network is missing here,
# and nothing was learned about the store.

SKIPPED=77
# The only pin of Kubernetes. tests/kube/README.md has the checklist for a new version.
KUBE_PINNED=v1.37.3
# shellcheck disable=SC2034 # The scripts that source this file use it.
KUBE_VERSION=${KUBE:-$KUBE_PINNED}
TESTS_FOLDER=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

say() {
	printf '%s %s\n' "$(date +%H:%M:%S)" "$*" >&2
}

die() {
	say "error: $*"
	exit 1
}

skip() {
	say "skipped: $*"
	exit "$SKIPPED"
}

need_tool() {
	command -v "$1" >/dev/null 2>&1 || skip "the program '$1' is not installed; try: apt-get install $2"
}

cache_root() {
	printf '%s\n' "${KEDGE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kedge}"
}

# Puts a Go that is new enough first in PATH.
need_go() {
	local bin
	bin=$("$TESTS_FOLDER/go.sh") ||
		skip "this test needs a newer Go to build its programs, and none can be fetched"
	PATH=$bin:$PATH
}

# go_env readonly|mod: every build is static and without machine paths; with readonly, it may not
# change the committed go.mod and go.sum either.
go_env() {
	export CGO_ENABLED=0 GOWORK=off
	export GOFLAGS="-mod=$1 -trimpath -buildvcs=false"
}

# Fetching and compiling are told apart, so that a missing network is a skip and a broken build a failure.
go_fetch() {
	local log
	log=$(mktemp)
	if ! go list -deps "$@" >/dev/null 2>"$log"; then
		tail -n 5 "$log" >&2
		rm -f "$log"
		skip "the Go modules for '$*' cannot be fetched (is a Go module proxy reachable?)"
	fi
	rm -f "$log"
}

# One builder at a time per cache folder: the differential tests and the cluster test share it.
lock_cache() {
	mkdir -p "$1" || die "the cache folder $1 cannot be made; set KEDGE_CACHE to one that can"
	exec 9>"$1/.lock"
	flock 9
}

# A process whose parent is gone may stay a zombie for ever where nobody collects it; that is dead, but not before
# its last thread is: until then its sockets and locks are held.
alive() {
	local pid=${1:-} tasks
	[ -n "$pid" ] && [ -r "/proc/$pid/status" ] || return 1
	grep -q '^State:[[:space:]]*[ZX]' "/proc/$pid/status" 2>/dev/null || return 0
	tasks=("/proc/$pid/task/"*)
	[ "${#tasks[@]}" -gt 1 ]
}

alive_file() {
	[ -f "$1" ] && alive "$(cat "$1")"
}

# "${bare[@]}" COMMAND... : without our environment, for etcd and kedge both read ETCD_* variables. What a sanitizer
# is told stays: without it, its reports go where nobody counts them.
# shellcheck disable=SC2034 # for who sources this
bare=(env -i "PATH=$PATH" ${ASAN_OPTIONS:+"ASAN_OPTIONS=$ASAN_OPTIONS"} ${TSAN_OPTIONS:+"TSAN_OPTIONS=$TSAN_OPTIONS"}
	${UBSAN_OPTIONS:+"UBSAN_OPTIONS=$UBSAN_OPTIONS"})

# end_process PIDFILE SIGNAL: signals, waits until it is gone, and removes the file. As a supervisor would, it
# sends SIGKILL after 10 s: kube-apiserver waits up to a minute for its watchers to go.
end_process() {
	local file=$1 pid tries=0
	[ -f "$file" ] || return 0
	pid=$(cat "$file")
	alive "$pid" && kill "-$2" "$pid" 2>/dev/null
	while alive "$pid"; do
		tries=$((tries + 1))
		[ "$tries" -ne 100 ] || kill -KILL "$pid" 2>/dev/null || true
		[ "$tries" -lt 200 ] || die "process $pid ($file) does not end"
		sleep 0.1
	done
	rm -f "$file"
}

# The counter does not follow TMPDIR, which tests change. ports.py and ports/ports.go use it too.
port_counter() {
	printf '%s\n' "/tmp/kedge-test-ports-$(id -u)"
}

# Below the range the kernel hands out by itself, so that a port stays ours while its server is down.
# Scripts that run side by side take turns at one counter: two that drew lots would meet now and then, and
# both talk to the server of whichever was first. Who has a port is read, not asked: it may be a stranger.
# shellcheck disable=SC2094 # it is read, then written, under its lock
free_port() {
	local counter port tries
	counter=$(port_counter)
	(
		flock 8
		port=$(cat "$counter")
		[ "${port:-0}" -ge 20000 ] || port=$((20000 + $$ % 10000))
		for ((tries = 0; tries < 10000; tries++)); do
			port=$((port + 1))
			[ "$port" -lt 30000 ] || port=20000
			grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$port") " /proc/net/tcp /proc/net/tcp6 && continue
			printf '%s\n' "$port" | tee "$counter"
			exit 0
		done
		die "no free port on 127.0.0.1"
	) 8>>"$counter"
}

now_ms() {
	date +%s%3N
}

# until_true SECONDS COMMAND...
until_true() {
	local deadline=$(($(now_ms) + $1 * 1000))
	shift
	until "$@" >/dev/null 2>&1; do
		[ "$(now_ms)" -lt "$deadline" ] || return 1
		sleep 0.2
	done
}

# Conditions on the output of a command. Unlike a negated grep or a test for an empty string, they are false if the
# command fails, so a server that is down does not pass for one that has deleted a key.

# prints TEXT COMMAND... : the output is exactly TEXT.
prints() {
	local found
	found=$("${@:2}") || return
	[ "$found" = "$1" ] || { echo "found '$found' instead of '$1'" && false; }
}

# prints_other TEXT COMMAND... : there is output, and it is not TEXT.
prints_other() {
	local found
	found=$(set -o pipefail && "${@:2}") && [ -n "$found" ] && [ "$found" != "$1" ]
}

# omits PATTERN COMMAND... : no line of the output matches the extended regular expression.
omits() {
	local found status=0
	found=$(set -o pipefail && "${@:2}") || return
	grep -aE -- "$1" <<<"$found" || status=$?
	[ "$status" = 1 ]
}

prints_nothing() { omits . "$@"; }

# ends_with STATUS TEXT COMMAND... : the command has this exit status, and its output or its errors contain TEXT.
ends_with() {
	local status=0 output
	output=$("${@:3}" 2>&1) || status=$?
	[[ $status == "$1" && $output == *"$2"* ]] || { echo "status $status: $output" && false; }
}

# fails COMMAND... : the command reports a failure. A command that does not exist or crashes does not count.
fails() {
	local status=0
	"$@" || status=$?
	[ "$status" -gt 0 ] && [ "$status" -lt 126 ]
}
