# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154
#
# The local-path provisioner, with the manifest that k3s bundles. run.sh calls prepare_local_path before the scenarios.

LOCAL_PATH_STORAGE=/var/lib/rancher/k3s/storage

prepare_local_path() (
	program=$("$root/tests/kube/provisioners/build.sh" local-path) || exit
	need_go
	source=$(go -C "$root/tests/kube/k3s/program" mod download -json github.com/k3s-io/k3s | jq -ern input.Dir) &&
		ln -s "$program" "$work/local-path" &&
		sed -e "s#%{DEFAULT_LOCAL_STORAGE_PATH}%#$LOCAL_PATH_STORAGE#" \
			-e 's#%{SYSTEM_DEFAULT_REGISTRY}%rancher/local-path-provisioner:[^"]*#kedge.invalid/local-path:1#' \
			-e 's#%{SYSTEM_DEFAULT_REGISTRY}%rancher/mirrored-library-busybox:[^"]*#kedge.invalid/box:1#' \
			"$source/manifests/local-storage.yaml" >"$work/local-storage.yaml"
)

add_local_path() { # NAME
	push_image kedge.invalid/local-path:1 local-path &&
		append "$1" /var/lib/rancher/k3s/server/manifests/local-storage.yaml <"$work/local-storage.yaml"
}
