#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# etcd's own tests (module go.etcd.io/etcd/tests/v3) with kedge in the place of etcd: those that start a program, and
# those of its client, whose members get a kedge each (member/kedge.go).
# Ends with "N passed, N failed[, N skipped]"; exit 77 = nothing could be tested.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
# shellcheck source=tests/lib/lib.sh
. "$root/tests/lib/lib.sh"
# shellcheck source=tests/lib/counted.sh
. "$root/tests/lib/counted.sh"

usage() {
	cat <<USAGE
usage: run.sh [--kedge PATH] [--etcd] [--only REGEX] [PACKAGE...]
  --kedge PATH  the server under test (default build/kedge)
  --etcd        test etcd itself: the control of this script
  --only REGEX  these tests alone, as go test -run has it
PACKAGE is common, clientv3, lease, watch, concurrency or recipes; all without one.
What may fail stands in the file accepted, with the reason; what stands there and passes is a failure, too.
USAGE
}

kedge=$root/build/kedge only=. packages=()
while [ $# -gt 0 ]; do
	case $1 in
	--kedge) kedge=$2; shift ;;
	--etcd) kedge='' ;;
	--only) only=$2; shift ;;
	-h | --help) usage; exit 0 ;;
	-*) usage >&2; exit 2 ;;
	*) packages+=("$1") ;;
	esac
	shift
done

[ -z "$kedge" ] || need_kedge
reference_etcd
[ ${#packages[@]} -gt 0 ] || packages=(common clientv3 lease watch concurrency recipes)
sources=$root/build/tools/upstream # a copy of the module

folder_of() { # PACKAGE
	case $1 in
	common) echo common ;;
	clientv3) echo integration/clientv3 ;;
	recipes) echo integration/clientv3/experimental/recipes ;;
	*) echo "integration/clientv3/$1" ;;
	esac
}

# Most clusters of three have the transport for their subject; of those, one member is tested. The seconds that a test
# may take are meant for a machine that does nothing else.
change_sources() {
	local cluster=$sources/framework/integration/cluster.go
	sed -i -E 's/(ClusterSize: +)3/\11/' "$sources/common/e2e_test.go" "$sources/framework/config/cluster.go" &&
		sed -i -E 's/(WithTimeout\(t\.Context\(\), )[0-9]+\*time\.Second/\13*time.Minute/' "$sources"/common/*_test.go &&
		sed -i -E '/^func testMaintenanceSnapshotTimeout/,/^}/{s/, time\.Second/, 10*time.Second/;s/Sleep\(2 /Sleep(11 /}' \
			"$sources/integration/clientv3/maintenance_test.go" &&
		grep -v '^//go:build' member/kedge.go >"$sources/framework/integration/kedge.go" &&
		sed -i -E -e 's/go m\.GRPCServer\.Serve\(m\.GRPCListener\)/if err := m.serve(); err != nil { return err }/' \
			-e 's/(ms := make\(\[\]\*Member, |for i := 0; i < )cfg\.Size/\11/' -e 's/^\treturn c$/\tc.addNames(t)\n&/' \
			-e 's/^func \(c \*Cluster\) Terminate\(.*/&\n\tc.dropNames()/' "$cluster" &&
		[ "$(grep -cE 'm\.serve\(\)|c\.(add|drop)Names\(' "$cluster")" -eq 3 ]
}

build_tests() {
	local package
	local -A e2e=([common]=1)
	need_go
	go_env readonly
	cd "$here" && go_fetch -tags e2e . || return
	rm -rf "$sources" && mkdir -p "$(dirname "$sources")" && cp -r "$(go list -m -f '{{.Dir}}' go.etcd.io/etcd/tests/v3)" "$sources" &&
		chmod -R u+w "$sources" && change_sources && cp go.mod "$sources.mod" && cp go.sum "$sources.sum" &&
		go mod edit -replace "go.etcd.io/etcd/tests/v3=$sources" "$sources.mod" || return
	for package in "${packages[@]}"; do
		go test -c -vet=off -modfile "$sources.mod" ${e2e[$package]:+-tags e2e} \
			-o "$root/build/tools/$package.test" "go.etcd.io/etcd/tests/v3/$(folder_of "$package")" || return
	done
}
(build_tests)
built $? "etcd's tests cannot be built here"

# Their ports are fixed: a network of its own keeps other servers out. What a failed test leaves running ends with it.
inside=(unshare --net --pid --kill-child)
[ "$(id -u)" -eq 0 ] || inside+=(--map-root-user)
"${inside[@]}" ip link set lo up 2>/dev/null || finish "no network namespace can be made here"

data=$(memory_folder upstream)
trap 'rm -rf "$data"' EXIT
mkdir "$data/bin" "$data/tmp"
ln -s "$bin/etcdctl" "$data/bin/etcdctl"
cp "${kedge:-$bin/etcd}" "$data/bin/etcd" # one that is built anew meanwhile breaks nothing

log=$root/build/upstream.log
: >"$log"
export KEDGE=${kedge:+$data/bin/etcd} # for member/kedge.go; none: the control
accepted=0

# run_test PACKAGE NAME : in a process of its own, for one that panics ends all others.
run_test() {
	local name=$2 code reason flags=() limit=4m
	reason=$(awk -F '\t' -v name="$1/$name" '$1 == name { print $2 }' "$here/accepted")
	[ -z "$reason" ] || limit=40s # Many of these tests wait forever for a member that does not exist.
	[ "$1" != common ] || flags=(-bin-dir "$data/bin")
	"${inside[@]}" sh -c 'ip link set lo up && exec "$@"' sh env TMPDIR="$data/tmp" "$root/build/tools/$1.test" -test.v \
		-test.timeout $limit -test.run "^$name\$" "${flags[@]}" >"$data/log" 2>&1 </dev/null
	code=$?
	cat "$data/log" >>"$log"
	if [ $code -eq 0 ] && grep -q "^--- SKIP: $name " "$data/log"; then
		echo "left out  $1/$name: it skips itself"
	elif [ $code -eq 0 ] && [ -n "$reason" ]; then
		echo "FAILED    $1/$name passes: take it out of tests/etcd/upstream/accepted"
		failed=$((failed + 1))
	elif [ $code -eq 0 ]; then
		passed=$((passed + 1))
	elif [ -n "$reason" ]; then
		echo "accepted  $1/$name: $reason"
		accepted=$((accepted + 1))
	else
		echo "FAILED    $1/$name"
		failed=$((failed + 1))
	fi
}

for package in "${packages[@]}"; do
	cd "$sources/$(folder_of "$package")" || exit 1
	while read -r name; do
		run_test "$package" "$name"
	done < <("$root/build/tools/$package.test" -test.list "$only" 2>/dev/null | grep '^Test')
done
echo "$accepted failed as accepted; what they all said is in build/upstream.log"
finish
