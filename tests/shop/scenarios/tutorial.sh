# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Runs the commands of docs/tutorials/shop.md on the machines hub, first and second.

# shellcheck source=tests/shop/steps.sh
. "$here/steps.sh"

bare_machines() {
	create hub 198.51.100.2 && create first 10.0.0.1 && create second 10.0.0.2 && boot hub && boot first && boot second
}

verify "the registry has a web server under the tutorial's name" push_image nginx:1.27 no-shell || return
verify "three bare machines boot" bare_machines || return
run_page tutorials/shop.md || return
for name in first second; do
	verify "the images on $name are on its disk" omits delalloc filefrag -v \
		"/proc/$(<"$work/machines/$name/pid")"/root/var/lib/containerd/*.overlayfs/snapshots/*/fs/bin/catatonit
done
verify "the last step printed the page of the application" shows 'web-[a-z0-9]+-' echo "$last_output"
for name in first second; do
	await "the node $name is ready" node_ready "$name" || return
	await "the application answers on $name" serves "$(address_of $name):30080"
	for image in nginx:1.27 kedge.invalid/coredns:1; do await "$name has $image" has_image $name $image; done
done
for name in hub first second; do await "kedge on $name is healthy" on "$name" kedge status --check; done
