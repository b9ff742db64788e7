# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
# Runs the commands of docs/tutorials/shop.md, once each and without pauses, on the machines hub, first and second.
# Only the two downloads (files/opt/offline/curl) and the application's image are replaced.

bare_machines() {
	create hub 198.51.100.2 && create first 10.0.0.1 && create second 10.0.0.2 && boot hub && boot first && boot second
}
read_steps() { "$here/tutorial_steps.py" "$root/docs/tutorials/shop.md" "$work" >"$work/steps"; }

# run_step NUMBER MACHINE : variables last from step to step, and the input is the token that was printed last.
run_step() {
	local status=0 copied
	on "$2" timeout 900 bash -e -o pipefail -c "
		curl() { /opt/offline/curl \"\$@\"; }
		[ ! -f /run/variables ] || . /run/variables
		$(sed -E 's#(--image[ =])[^ ]+#\1kedge.invalid/box:1#' "$work/$1.sh")
		export -p >/run/variables" <<<"${clipboard:-}" >"$work/$1-$2.out" 2>&1 || status=$?
	last_output=$(cat "$work/$1-$2.out")
	copied=$(grep -oE 'kedge(setup)?1\.[^ ]{40,}' <<<"$last_output" | tail -n 1)
	clipboard=${copied:-${clipboard:-}}
	echo "$last_output"
	return $status
}

verify "the page has numbered steps" read_steps || return
verify "three bare machines boot" bare_machines || return
while read -r number name; do
	verify "step $number on $name" run_step "$number" "$name" || return
done <"$work/steps"
verify "the last step printed the page of the application" shows 'web-[a-z0-9]+-' echo "$last_output"
for name in first second; do
	await "the node $name is ready" node_ready "$name" || return
	await "the application answers on $name" serves "$(address_of $name):30080"
done
for name in hub first second; do await "kedge on $name is healthy" on "$name" kedge status --check; done
