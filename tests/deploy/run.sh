#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# run.sh [PART...] : what is given to others, tried as they would: the package on a machine with systemd (in a
# container), the static program, its image, the other architecture, the status page in a browser.  Needs root
# or a container engine; what cannot run here says so and counts as skipped.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/parts.sh

wanted=${*:-package unedited restart formats dist image image_etcd kubeadm arm64 bundle page}
for name in $wanted; do
	part "deploy-$name" "tests/deploy/$name.sh"
done

parts_end
