#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# install.sh : installs build/kedge with its systemd units and starts it. A journey that needs an installed kedge
# begins with "first $TREE/tests/docs/pages/install.sh".
# Run it only on the test machines of run.py: it writes to /usr and /etc.
set -eu
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
install build/kedge /usr/bin/
install -D -m 644 -t /etc/kedge deploy/kedge.yaml
install -D -m 644 -t /etc/systemd/system deploy/systemd/kedge*.{service,socket,timer,path,target}
install -D -m 644 deploy/systemd/kedge.sysusers /usr/lib/sysusers.d/kedge.conf
install -D -m 644 deploy/systemd/kedge.tmpfiles /usr/lib/tmpfiles.d/kedge.conf
# These machines have only stand-ins for k3s and keepalived, which the regular checks would rightly report after a minute.
# The tests start kedge-check.service themselves, and tests/shop runs the timer.
mkdir -p /etc/systemd/system/kedge-check.timer.d
printf '[Timer]\nOnActiveSec=\nOnActiveSec=1d\n' >/etc/systemd/system/kedge-check.timer.d/test.conf
systemd-sysusers
systemd-tmpfiles --create kedge.conf
systemctl daemon-reload
systemctl enable --now kedge.socket kedge.service
