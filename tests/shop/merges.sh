# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Concurrent edits of the Deployment `web` at a pair and in its twin. It needs pair.sh and the twin's API server.

has_credential() { on "$(leader)" kedge status --output json | holds '."api-credential" == "ready"'; }
has_variables() { # SUFFIX KUBECTL...
	"${@:2}" get deployment web --output json |
		holds "[.spec.template.spec.containers[0].env[].name] | contains([\"SITE_$1\", \"TWIN_$1\"])"
}

# combine_edits SUFFIX : each side adds a variable during an outage, and the leader combines them.
combine_edits() {
	local name
	await "the leader has a credential for its API server" has_credential &&
		await "the site is in sync" site_in_sync && await "the twin has the application" twin berlin get deployment web || return
	name=$(leader)
	uplink down
	verify "the site adds a variable" kube "$name" set env deployment/web "SITE_$1=1"
	verify "the twin adds another one" twin berlin set env deployment/web "TWIN_$1=1"
	uplink up
	await "the site has both variables" has_variables "$1" kube "$name"
	await "the twin has both variables" has_variables "$1" twin berlin
	await "an Event reports the combination" shows Combined kube "$name" get events
	await "the application rolls out" kube "$name" rollout status deployment/web --timeout=10s
	verify "no conflict is listed" omits deployments/default/web on "$name" kedge conflicts list
}
