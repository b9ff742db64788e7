#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# run.sh [KEDGE] : clients with all kinds of certificates knock at etcd and at kedge, and the same ones are let in.
# Ends with "N passed, N failed"; 77: the programs cannot be built here.
set -u
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=tests/lib/lib.sh
. "$here/../../lib/lib.sh"
kedge=$(realpath "${1:-$here/../../../build/kedge}")
etcd=$("$here/../../kube/build-etcd.sh" | tail -n 1)/etcd || exit $?
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
(
	need_go
	go_env readonly
	cd "$here" && go build -o "$work/certificates" .
) || exit $?
if "$work/certificates" "$kedge" "$etcd"; then
	echo "1 passed, 0 failed"
else
	echo "0 passed, 1 failed"
	exit 1
fi
