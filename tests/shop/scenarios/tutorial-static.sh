# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The tutorial with the static binary instead of the package, on machines whose /usr is read-only.
# STATIC=FILE names the binary. By default, the scenario builds it.

provide_binary() {
	[ -n "${STATIC:-}" ] || make -C "$root" build/release/kedge-static || return
	install --strip "${STATIC:-$root/build/release/kedge-static}" "$work/files/root/kedge"
}

verify "the machines get the static binary" provide_binary || return
# shellcheck source=tests/shop/scenarios/tutorial.sh
READ_ONLY_USR=1 ALTERNATIVES=1 . "$here/scenarios/tutorial.sh" || return
for name in hub first second; do
	verify "/usr/local is read-only on $name" fails on $name touch /usr/local/bin/probe
	verify "$name saves a snapshot" on $name systemctl start kedge-snapshot
	await "the doctor finds no error on $name" on $name kedge doctor
done
verify "the second machine loses power" cut_power second || return
verify "it boots again" boot second || return
await "the pair is in sync again" pair_in_sync second
await "k3s runs again" on second systemctl is-active k3s
verify "k3s has run the hooks of the installed program" on second test -e /run/kedge-k3s/inputs.json
