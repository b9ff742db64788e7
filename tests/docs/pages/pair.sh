#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# pair.sh ACTION [ARGUMENT...] : the preparations and checks of journeys/pair.steps. Run it only on the test machines of
# run.py: it writes to /usr, /etc and /var.
# If build/pair-packages has new.deb and old.deb (release 0.7.0), the machines install those packages. Otherwise they
# install the files of the package.
set -euo pipefail
tree=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
packages=$tree/build/pair-packages
data=/var/lib/kedge/data
k3s=/var/lib/rancher/k3s/server/tls

ctl() { etcdctl --endpoints=unix:///run/kedge/kedge.sock "$@"; }
stop() { systemctl stop kedge.socket kedge.service; }
install_package() { DEBIAN_FRONTEND=noninteractive dpkg -i "$packages/$1"; }

# Stops the server without a handover, as a power failure does.
crash() {
	systemctl stop kedge.socket
	systemctl kill --signal=SIGKILL kedge || true
	systemctl stop kedge.service
}

# Makes this a new machine with an installed kedge that no client has used.
renew() {
	stop
	rm -rf /var/lib/kedge/*
	systemctl start kedge
}

install_new() {
	if [ -f "$packages/new.deb" ]; then
		install_package new.deb
	else
		"$tree/tests/docs/pages/install.sh"
		systemctl restart kedge
	fi
}

install_old_program() {
	install "$("$tree/tests/upgrade/build.sh" 0.7.0)" /usr/bin/kedge
}

# Starts over with release 0.7.0, stopped and without data.
install_old() {
	stop
	rm -rf $data
	if [ -f "$packages/old.deb" ]; then install_package old.deb; else install_old_program; fi
	kedge version | grep 'Version: 0.7.0'
	stop
	rm -rf $data
}

# Prints the join token. The pair gets a witness of its own release.
create_old_pair() {
	install_old
	systemd-run --unit=old-witness kedge witness --listen 10.0.0.6:2395 --data-dir /srv/old-witness
	timeout 20 bash -c 'until : </dev/tcp/10.0.0.6/2395; do sleep 0.1; done' 2>/dev/null
	runuser -u kedge -- kedge pair create --data-dir $data --address 10.0.0.6:2392 --witness 10.0.0.6:2395
	systemctl start kedge
}

# Reads the join token.
join_old_pair() {
	install_old </dev/null
	runuser -u kedge -- kedge pair join - --data-dir $data
	systemctl start kedge
}

# Certificates of a control plane, with the client certificate where k3s keeps its own.
make_pki() {
	"$tree/tests/kube/pki.sh" /srv/pki 6443 10.0.0.10
	install -D /srv/pki/admin.crt $k3s/client-admin.crt
	install -D /srv/pki/admin.key $k3s/client-admin.key
}

# Stands in for a kube-apiserver that refuses anonymous requests.
mock_api() {
	systemd-run --unit=api openssl s_server -www -accept 127.0.0.1:6443 -cert /srv/pki/apiserver.crt \
		-key /srv/pki/apiserver.key -CAfile /srv/pki/ca.crt -Verify 1 -verify_return_error
}

# status_has FIELD=VALUE... : `kedge pair status` has these JSON values. A condition is a field with the value True.
status_has() {
	kedge pair status --data-dir $data --output json | python3 -c '
import json, sys
status = json.load(sys.stdin)
status.update({entry["condition"]: True for entry in status.get("conditions", [])})
print(status)
sys.exit(any(str(status.get(field)) != value for field, value in (word.split("=") for word in sys.argv[1:])))' "$@"
}

action=$1
shift
case $action in
install) install_new ;;
old-first) create_old_pair ;;
old-second) join_old_pair ;;
crash) crash ;;
renew) renew ;;
pki) make_pki ;;
mock-api) mock_api ;;
is) status_has "$@" ;;
put) ctl put "$1" "$2" ;;
has) value=$(ctl get "$1" --print-value-only) && [ "$value" = "${2:-}" ] ;;
*) echo "pair.sh: unknown action $action" >&2 && exit 2 ;;
esac
