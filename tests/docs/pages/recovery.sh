#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# recovery.sh ACTION [ARGUMENT] : the preparations of journeys/recovery.steps. Run it only on the test machines of
# run.py: it deletes files in /etc and /var. The hub has a fleet API server only with `run.py --long`.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# The machine dies, and one with a fresh installation takes its place. The backups in /root survive.
new_machine() {
	"$here/pair.sh" crash
	systemctl disable --now keepalived kedge-fleet
	rm -rf /var/lib/kedge{,-setup} /etc/{kedge,rancher} /etc/systemd/system/{kedge,k3s,keepalived}*.d
	rm -f /etc/keepalived/{keepalived.conf,api.curl}
	"$here/install.sh"
}

restore() {
	systemctl stop kedge.socket kedge.service
	kedge snapshot restore backup.db --replace
	kedge pair leave
	systemctl start kedge
}

start_hub() {
	if command -v kube-apiserver; then
		[ -x /usr/local/bin/kube-apiserver ] || install "$(command -v kube-apiserver)" /usr/local/bin/
		kedge setup hub --address hub.example.com:2390
	else
		echo 'sync-listen: 0.0.0.0:2390' >>/etc/kedge/kedge.yaml
		systemctl restart kedge
	fi
}

# The backup is made by the nightly unit, with the commands that the manual prints.
back_up_hub() {
	if command -v kube-apiserver; then
		cp /var/lib/kedge/fleet/admin.conf old-admin.conf
		kubectl --kubeconfig old-admin.conf label site berlin type=shop
	fi
	sed -n '/^systemctl start kedge-snapshot/,/^tar -tf/p' "$here/../../../docs/how-to/backup-and-restore.md" | bash -e
}

# There is no third machine, so the second member runs next to the first.
start_second_member() {
	kedge pair join - --data-dir /srv/second </var/lib/kedge-setup/pair-token
	systemd-run --unit second kedge serve --data-dir /srv/second --listen-client-urls http://127.0.0.1:2401 \
		--advertise-client-urls http://127.0.0.1:2401
}

# Lets the other machine fetch a token.
offer() {
	install -D "$1" /srv/offer/token
	systemd-run --unit offer python3 -m http.server --directory /srv/offer 8000
}

case $1 in
new-machine) new_machine ;;
restore) restore ;;
start-hub) start_hub ;;
back-up-hub) back_up_hub ;;
start-second-member) start_second_member ;;
offer) offer "$2" ;;
fetch) curl -fsS "http://$2:8000/token" ;;
*) echo "recovery.sh: unknown action $1" >&2 && exit 2 ;;
esac
