#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# install.sh [PAGE] : installs build/kedge with its systemd units and starts it. A journey that needs an installed kedge
# begins with "first $TREE/tests/docs/pages/install.sh". With PAGE, the files to copy are read from the table on that page
# whose rows look like those below. Run it only on the test machines of run.py: it writes to /usr and /etc.
set -eu
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
rows='| ARCH/kedge | /usr/bin/kedge |
| common/kedge.yaml | /etc/kedge/ |
| common/systemd/kedge*.service kedge*.path kedge.socket kedge-failed.target kedge*.timer | /etc/systemd/system/ |
| common/systemd/kedge.sysusers | /usr/lib/sysusers.d/kedge.conf |
| common/systemd/kedge.tmpfiles | /usr/lib/tmpfiles.d/kedge.conf |'
[ $# = 0 ] || rows=$(grep -E '^ *\| `(ARCH|common)/' "$1" | tr -d '`,')

# A directory with the layout of the unpacked bundle.
arch=$(dpkg --print-architecture)
bundle=$(mktemp -d)
mkdir "$bundle/$arch"
cp build/kedge "$bundle/$arch/"
ln -s "$PWD/deploy" "$bundle/common"
cd "$bundle"
while IFS='|' read -r _ from to _; do
	folder=
	for name in $from; do
		[[ $name == */* ]] && folder=${name%/*} || name=$folder/$name
		for file in ${name/#ARCH/$arch}; do
			to=${to// /}
			[ -x "$file" ] && mode=755 || mode=644
			[[ $to == */ ]] && install -D -m "$mode" -t "$to" "$file" || install -D -m "$mode" "$file" "$to"
		done
	done
done <<<"$rows"
# These machines have only stand-ins for k3s and keepalived, which the regular checks would rightly report after a minute.
# The tests start kedge-check.service themselves, and tests/shop runs the timer.
mkdir -p /etc/systemd/system/kedge-check.timer.d
printf '[Timer]\nOnActiveSec=\nOnActiveSec=1d\n' >/etc/systemd/system/kedge-check.timer.d/test.conf
systemd-sysusers
systemd-tmpfiles --create kedge.conf
systemctl daemon-reload
systemctl enable --now kedge.socket kedge.service
