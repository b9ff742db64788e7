# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154,SC2016
# The upgrade agent on a single machine without a hub: trouble with apt and dpkg, a program that hangs, a full disk,
# and two minor versions in a row. The timer is delayed, so the scenario decides when the agent runs.

# shellcheck source=tests/shop/upgrades/lib.sh
. "$here/upgrades/lib.sh"
STATE=/var/lib/kedge-upgrade

set_up() {
	start_repository && create solo 10.0.0.1 && boot solo && on solo ln -sf /bin/true /opt/upgrades/checkpoint &&
		append solo /root/release.deb <"$work/release.deb" &&
		append solo /root/release.gpg <"$work/www/repository/release.gpg" &&
		printf '[Timer]\nOnActiveSec=\nOnActiveSec=1d\n' | append solo /etc/systemd/system/kedge-upgrade.timer.d/test.conf &&
		on solo DEBIAN_FRONTEND=noninteractive dpkg --install release.deb &&
		on solo kedge setup k3s --upgrades "${REPOSITORY/\/\////shop:secret@}" --upgrade-key release.gpg &&
		start_k3s solo
}
agent() { # REASON [PATTERN] : one run has this result
	on solo kedge upgrade run --settle "${SETTLE:-5s}" --deadline "${DEADLINE:-3m}" --output json |
		holds "debug | .reason == \"$1\" and (.text | test(\"${2:-}\") and (contains(\"secret\") | not))"
}
object() { # [CURL-OPTION...]
	on solo env -C /var/lib/rancher/k3s/server/tls curl --fail --silent --show-error --cacert server-ca.crt \
		--cert client-admin.crt --key client-admin.key "$@" \
		'https://127.0.0.1:6443/apis/kedge.dev/v1alpha1/namespaces/kedge-upgrade/upgrades/machines?fieldManager=test'
}
request() { # VERSION
	object --request PATCH --header 'Content-Type: application/apply-patch+yaml' --data "{apiVersion: kedge.dev/v1alpha1,
 kind: Upgrade, metadata: {name: machines}, spec: {kedge: $1, attempt: $((RANDOM + 1))}}"
}
refuses() { request "$1" && agent "${@:2}"; } # VERSION REASON [PATTERN]
set_apt() { on solo sh -c 'echo "$0" >/etc/apt/apt.conf.d/99test' "$1"; }
add_release() { # VERSION [COMMAND...] : the command changes the package's files
	make_release "$1" good && (cd "$work/release" && "${@:2}") &&
		dpkg-deb -Zgzip -z1 --build "$work/release" "$work/release.deb" && sign_repository operator "$work/release.deb"
}
hang() { printf '#!/bin/sh\nexec sleep infinity\n' | tee DEBIAN/postrm >usr/bin/kedge; }
condition() { object | holds "any(.status.conditions[]; .type == \"$1\" and .status == \"True\")"; }
fill_disk() { on solo sh -c 'fallocate --length $(($(stat -f -c "%a * %S" /srv) + 1048576)) /srv/filler'; }
traces() { on solo find $STATE -printf '%p %T@\n' && on solo journalctl --quiet --unit kedge-upgrade; }

verify "the machine is set up" set_up || return
old=$(newest_release)
IFS=. read -r major minor _ <<<"$old"
lacking=$major.$minor.1 hanging=$major.$minor.2 next=$major.$((minor + 1)).0 last=$major.$((minor + 2)).0
await "the agent finds no request" agent NotRequested && await "it has defined the resource" request "$old" || return
verify "the repository is usable" on solo kedge upgrade check

verify "a later minor version is published" add_release "$last"
verify "no minor version is skipped" refuses "$last" DownloadFailed 'minor version'
verify "a release needs another package" add_release "$lacking" sed -i 's/^Depends: /&absent, /' DEBIAN/control
verify "it is refused" refuses "$lacking" DownloadFailed dependencies
verify "a release that hangs is published" add_release "$hanging" hang

set_apt 'Acquire::http::Proxy "http://shop:secret@198.51.100.254:8080";'
verify "a wrong proxy of the system prevents the download" refuses "$hanging" DownloadFailed 'Check its proxy'
verify "that proxy has got the request" grep "GET $REPOSITORY/" "$work/www.log"
set_apt 'Acquire::AllowInsecureRepositories "1"; Acquire::AllowDowngradeToInsecureRepositories "1";
	APT::Get::AllowUnauthenticated "1";'
verify "a stranger signs the repository" sign_repository stranger
append solo /etc/apt/trusted.gpg.d/stranger.gpg <"$work/www/repository/release.gpg"
verify "the system's trust does not count" refuses "$hanging" DownloadFailed signature
verify "the operator signs it again" sign_repository operator

package=$(echo "$work/www/repository/kedge_${hanging}_"*.deb)
replace_text "$package" debian-binary debian-BINARY
verify "a changed package is refused" refuses "$hanging" DownloadFailed 'does not match'
replace_text "$package" debian-BINARY debian-binary

on solo mount -t tmpfs -o size=8m,mode=755 small $STATE
verify "a lack of space is reported" refuses "$hanging" DownloadFailed 'disk space'
on solo umount $STATE
on solo apt-mark -qq hold kedge
verify "a hold is respected" refuses "$hanging" Held
on solo apt-mark -qq unhold kedge
verify "so is the lock of dpkg" shows 'reason: +Busy' on solo apt-get -o 'DPkg::Pre-Invoke::=kedge upgrade run' \
	--yes install --reinstall --allow-downgrades ./release.deb

DEADLINE=30s await "the agent begins with the release that hangs" agent Upgrading || return
await "dpkg waits for its server" prints half-configured package_field solo db:Status-Status || return
on solo truncate --size 0 $STATE/state.json && flush solo
verify "the machine loses its power" cut_power solo && verify "it boots" boot solo && cable solo down || return
PATIENCE_S=600 await "the old version returns without a network" runs_release solo "$old" || return
cable solo up
await "the failure is remembered" agent Reverted dpkg
await "the object shows it" eval 'agent Reverted && condition Stalled'
for unit in kedge.socket k3s; do await "$unit runs" on solo systemctl is-active $unit; done
await "no alarm remains" on solo kedge status --check

verify "the missing minor version is published" add_release "$next" && verify "the last one is requested" request "$last"
DEADLINE=40s SETTLE=15s await "the agent begins" agent Upgrading &&
	await "the release is on trial" on solo grep '"step": "verify"' $STATE/state.json || return
server=$(invocation solo kedge)
verify "another program fills the disk" fill_disk
await "the agent names the disk" agent NotHealthy 'disk is full'
sleep 50 # beyond the deadline
verify "the server has not restarted" prints "$server" invocation solo kedge
verify "Kubernetes still serves reads" object
on solo rm /srv/filler
PATIENCE_S=600 await "the agent reaches the last version" agent Upgraded || return
await "the object is ready" condition Ready
verify "the package is intact" runs_release solo "$last"
verify "only the last two packages are kept" prints "$(printf 'kedge_%s_verified.deb\n' "$next" "$last")" \
	on solo ls $STATE/packages
verify "and one snapshot" prints "$next.db" on solo ls $STATE/snapshots
await "the supervisor is gone" is_unsupervised solo
before=$(traces)
verify "the service runs" on solo systemctl start kedge-upgrade
verify "an idle run writes nothing" prints "$before" traces
