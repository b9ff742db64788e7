# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # root is the caller's
#
# Builds Kubernetes, and restarts the script that sources this file in a network namespace of its own. An API server
# does not proxy to loopback addresses, so the namespace also has $address.
address=192.0.2.7
if [ -z "${HAS_OWN_NETWORK:-}" ]; then
	# shellcheck source=tests/lib/lib.sh
	. "$root/tests/lib/lib.sh"
	need_tool ip iproute2
	unshare -rn true || skip "cannot create a network namespace"
	if [ -z "${KUBE_BIN:-}" ]; then
		paths=$("$root/tests/kube/build.sh") || exit $?
		while IFS='=' read -r name value; do export "$name=$value"; done <<<"$paths"
	fi
	HAS_OWN_NETWORK=1 exec unshare -rn "$0" "$@"
fi
{ ip link set lo up && ip address add $address dev lo; } || exit 1
