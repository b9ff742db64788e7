# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# A public and a private container registry behind the uplink. files/etc/containerd sends all image names to them.
# shellcheck disable=SC2154,SC2016 # lib.sh sets here and work; single quotes are for Perl

REGISTRY_LOGIN=shop:test-password

start_registry() { # NAME PORT [SETTING]
	cat >"$work/$1.yaml" <<-EOT
		version: 0.1
		log: {level: error}
		storage: {filesystem: {rootdirectory: "$work/images/$1"}}
		http: {addr: "198.51.100.254:$2"}
		${3:-}
	EOT
	start_daemon "$1" "$work/base/usr/bin/docker-registry" serve "$work/$1.yaml" && until_true 60 router_listens "$2"
}

registry() { # up|down
	case $1 in
	up)
		start_registry registry 5000 &&
			start_registry private-registry 5001 "auth: {htpasswd: {realm: test, path: \"$work/htpasswd\"}}"
		;;
	down) end_process "$work/registry.pid" TERM && end_process "$work/private-registry.pid" TERM ;;
	*) return 2 ;;
	esac
}

push_images() { router "$here/images.py" "$work" --push "http://198.51.100.254:$1" --login $REGISTRY_LOGIN "${@:2}"; }

# push_image NAME:TAG [KIND] : images.py lists the kinds.
push_image() {
	local port=5000
	[[ $1 != private.kedge.invalid/* ]] || port=5001
	push_images $port "$1=${2:-box}"
}

# Starts the registries with the standard images, and writes the archives that machines can import.
create_registry() {
	local archives=$work/files/opt/images system=(kedge.invalid/pause:1=pause)
	[ ! -f "$work/k3s/coredns" ] || system+=(kedge.invalid/coredns:1=coredns)
	rm -rf "$work/images"
	perl -le 'print "$ARGV[0]:", crypt($ARGV[1], q($2b$04$) . "." x 22)' "${REGISTRY_LOGIN%:*}" "${REGISTRY_LOGIN#*:}" \
		>"$work/htpasswd" && registry up || return
	push_images 5000 "${system[@]}" kedge.invalid/box:1=box busybox:1.37-musl=box || return
	mkdir -p "$archives" && "$here/images.py" "$work" "${system[@]}" >"$archives/airgap.tar" &&
		"$here/images.py" "$work" kedge.invalid/box:1=box >"$archives/box.tar"
}

# pull_secret NAME : prints a Secret for private.kedge.invalid.
pull_secret() {
	jq -n --arg name "$1" --arg login $REGISTRY_LOGIN '{apiVersion: "v1", kind: "Secret", metadata: {name: $name},
		type: "kubernetes.io/dockerconfigjson",
		data: {".dockerconfigjson": ({auths: {"private.kedge.invalid": {auth: ($login | @base64)}}} | tojson | @base64)}}'
}

has_image() { on "$1" ctr --namespace k8s.io images list --quiet | grep -Fx -e "$2" -e "docker.io/library/$2"; } # NAME IMAGE
