# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2154 # the caller sets image, kind, root and work
#
# Creates a kind cluster whose datastore is kedge. Its kubeconfig is $work/NAME.conf.

TWIN_PORT=7443

# cluster NAME SERVICES ROLE [KEDGE.YAML] : runs `make kind`, with the settings that the tests' node image needs.
cluster() {
	sed -e "s#common/kedge.yaml#${4:-&}#" \
		-e "/^- role: control-plane/a\\  extraPortMappings: [{containerPort: $TWIN_PORT, listenAddress: 127.0.0.1}]" \
		"$root/deploy/kind/cluster.yaml" >"$work/$1.yaml"
	cat >>"$work/$1.yaml" <<-YAML
		- |
		  kind: InitConfiguration
		  skipPhases: [preflight, addon/coredns]
		networking: {disableDefaultCNI: true, kubeProxyMode: nftables, serviceSubnet: $2}
	YAML
	PATH=${kind%/*}:$PATH make -C "$root" kind "CLUSTER=$1" "ROLE=$3" \
		"KIND_FLAGS=--config $work/$1.yaml --image $image --kubeconfig $work/$1.conf --retain --wait 5m" \
		>"$work/$1.log" 2>&1 || {
		tail -n 20 "$work/$1.log"
		return 1
	}
}
