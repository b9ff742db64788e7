# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # the caller sets arch, bundle, image, kind and work
#
# Creates a kind cluster whose datastore is kedge. Its kubeconfig is $work/NAME.conf.

TWIN_PORT=7443

# cluster NAME SERVICES KEDGE.YAML : from the configuration that is in the bundle; what this image lacks is added.
cluster() {
	sed -e "s#amd64/kedge#$arch/kedge#; s#common/kedge.yaml#$3#" \
		-e "/^- role: control-plane/a\\  extraPortMappings: [{containerPort: $TWIN_PORT, listenAddress: 127.0.0.1}]" \
		"$bundle/common/kind/cluster.yaml" >"$work/$1.yaml"
	cat >>"$work/$1.yaml" <<-YAML
		- |
		  kind: InitConfiguration
		  skipPhases: [preflight, addon/coredns]
		networking: {disableDefaultCNI: true, kubeProxyMode: nftables, serviceSubnet: $2}
	YAML
	(cd "$bundle" && "$kind" create cluster --name "$1" --config "$work/$1.yaml" --image "$image" \
		--kubeconfig "$work/$1.conf" --retain --wait 5m) >"$work/$1.log" 2>&1 || {
		tail -n 20 "$work/$1.log"
		return 1
	}
}
