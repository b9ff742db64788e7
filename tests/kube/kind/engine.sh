# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# engine.sh : lets kind start its nodes where the container engine cannot start privileged containers as it is.
#
# kind's nodes are privileged: they ask for every capability. An engine in a virtual machine may lack one itself,
# CAP_SYS_RESOURCE, and refuses. Then a runtime is added to its configuration which leaves this one away
# (runc-without), by a reload that no container notices, and `docker run` uses it for kind alone.
# engine_restore takes it out again. Sourced, after tests/lib/lib.sh.

ENGINE_CONFIG=/etc/docker/daemon.json
ENGINE_PID=/var/run/docker.pid
ENGINE_RUNTIME=kedge-kind

engine_has_runtime() {
	docker info --format '{{json .Runtimes}}' | jq -en --arg name $ENGINE_RUNTIME 'input | has($name)' >/dev/null
}

# engine_change FILTER... : the configuration through jq, and a reload.
engine_change() {
	local changed
	changed=$(jq "$@" $ENGINE_CONFIG) || die "$ENGINE_CONFIG is not JSON"
	printf '%s\n' "$changed" >$ENGINE_CONFIG
	kill -HUP "$(cat $ENGINE_PID)"
	sleep 1
}

# engine_prepare IMAGE FOLDER : IMAGE tells by a trial what is needed; a `docker` for kind may come into FOLDER.
engine_prepare() {
	local said here
	here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
	said=$(docker run --rm --privileged --network none --entrypoint true "$1" 2>&1) && return
	[[ $said == *"unable to apply caps"* ]] || skip "the container engine starts no privileged containers: $said"
	if [ "$(id -u)" != 0 ] || [ ! -s $ENGINE_PID ]; then
		skip "this engine lacks CAP_SYS_RESOURCE; only root on its machine can give it a runtime that does without"
	fi
	if ! engine_has_runtime; then
		say "the engine lacks CAP_SYS_RESOURCE: $ENGINE_CONFIG gets a runtime '$ENGINE_RUNTIME' until this is over"
		[ -e $ENGINE_CONFIG ] || echo '{}' >$ENGINE_CONFIG
		cp $ENGINE_CONFIG $ENGINE_CONFIG.kept
		# shellcheck disable=SC2016
		engine_change --arg name $ENGINE_RUNTIME --arg path "$here/runc-without" '.runtimes[$name] = {path: $path}'
		engine_has_runtime || die "the engine did not take the runtime '$ENGINE_RUNTIME' from $ENGINE_CONFIG"
	fi
	# shellcheck disable=SC2016
	printf '#!/bin/sh\n[ "$1" != run ] || { shift; set -- run --runtime %s "$@"; }\nexec %s "$@"\n' \
		$ENGINE_RUNTIME "$(command -v docker)" >"$2/docker"
	chmod +x "$2/docker"
}

# A reload forgets a runtime only when the file still has the list; afterwards the file is as it was, unless
# somebody else changed it meanwhile.
engine_restore() {
	engine_has_runtime || return 0
	# shellcheck disable=SC2016
	engine_change --arg name $ENGINE_RUNTIME 'del(.runtimes[$name])'
	if [ "$(jq -S '.runtimes //= {}' $ENGINE_CONFIG)" = "$(jq -S '.runtimes //= {}' $ENGINE_CONFIG.kept)" ]; then
		cat $ENGINE_CONFIG.kept >$ENGINE_CONFIG
	fi
	rm $ENGINE_CONFIG.kept
	say "$ENGINE_CONFIG is without the runtime '$ENGINE_RUNTIME' again"
}
