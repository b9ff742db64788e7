# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# The hub of the tutorial's shop dies twice, and is replaced as docs/how-to/recover-a-machine.md describes: first from a
# backup that lacks the last delivery, and then without a backup.

# shellcheck source=tests/shop/pair.sh
. "$here/pair.sh"
# shellcheck source=tests/shop/scenarios/tutorial.sh
. "$here/scenarios/tutorial.sh" || return

# run_block PAGE PATTERN : runs a block of a how-to guide on the hub, from the line that matches to the end of the block.
run_block() {
	local commands
	commands=$(sed -n "/$2/,/\`\`\`/p" "$root/docs/how-to/$1" | grep -v '```') && on hub bash -ec "$commands"
}
back_up_hub() {
	run_block backup-and-restore.md '^systemctl start kedge-snapshot' &&
		on hub tar -c backup.db hub-files.tar >"$work/hub-backup.tar"
}
replace_hub_machine() {
	cut_power hub && rm -r --one-file-system "$work/machines/hub" && create hub 198.51.100.2 && boot hub && run_step 1 hub
}
restore_hub() { on hub tar -x <"$work/hub-backup.tar" && run_block recover-a-machine.md 'systemctl stop kedge.socket'; }
set_price() { fleet -n shop create configmap price --from-literal "tea=$1" --dry-run=client -o yaml | fleet apply -f -; }
has_price() { prints "$1" kube first -n shop get configmap price --output 'jsonpath={.data.tea}'; }
pod_uids() { kube first -n shop get pods --output 'jsonpath={.items[*].metadata.uid}' | grep .; }
delivery_shows() { shows "$1" on hub kedge fleet status shop --site berlin; }
join_again() { site_token add berlin | on "$1" kedge join --replace - && on "$1" systemctl restart kedge; } # NAME
repeat_delivery() { sed -i '/^kubectl wait/d' "$work/10.sh" && run_step 9 hub && run_step 10 hub; }

# The new hub has created objects again, so it has another fleet revision than the site.
resume_delivery() { # OLD-PRICE NEW-PRICE
	await "the recovery is decided" on hub kedge fleet recover --yes || return
	await "the site is ready" delivery_shows '^State: +Ready' || return
	verify "the site still has its price" has_price "$1"
	verify "the hub sets a new price" set_price "$2"
	await "the new price reaches the site" has_price "$2"
	verify "the application still has its first Pod" prints "$first_pod" pod_uids
	await "the application answers" serves "$VIRTUAL_IP:30080"
	for name in first second; do await "kedge on $name is healthy" on "$name" kedge status --check; done
}

first_pod=$(pod_uids)
verify "the hub is backed up" back_up_hub || return
verify "a ConfigMap is added after the backup" set_price 1
await "it reaches the site" has_price 1 || return

verify "a new machine replaces the hub" replace_hub_machine || return
verify "the backup is restored" restore_hub || return
await "the site is in sync with the restored hub" shows '^ *berlin +in sync' on hub kedge status || return
await "the lost change is repeated" set_price 1
resume_delivery 1 2 || return

verify "another machine replaces the hub" replace_hub_machine || return
verify "a new hub is set up" run_step 2 hub || return
verify "the leader joins it" join_again "$(leader)" || return
await "the site is in sync with the new hub" shows '^ *berlin +in sync' on hub kedge status || return
await "the fleet API server knows the site" fleet get site berlin || return
verify "the delivery is repeated" repeat_delivery || return
verify "the ConfigMap is created again" set_price 2
resume_delivery 2 3 || return

# Without a witness, the second member could not continue.
verify "the first machine fails" cut_power first || return
await "the new hub votes for the second" shows '^role: +leader .degraded' on second kedge pair status
await "the application answers without the first machine" serves "$VIRTUAL_IP:30080"
