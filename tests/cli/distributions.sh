#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# distributions.sh [KEDGE] : what kedge doctor and kedge import report about the files of k3s, kubeadm and k0s.
# The test writes these files in a mount namespace of its own, so it needs root. tests/kube/k3s runs k3s itself.
set -u
if [ -z "${IN_MOUNT_NAMESPACE:-}" ]; then
	unshare -m true 2>/dev/null || { echo "0 passed, 0 failed, 1 skipped"; exit 77; }
	IN_MOUNT_NAMESPACE=1 exec unshare -m "$0" "$@"
fi
# shellcheck source=tests/cli/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
cd "$work" || exit 1
cp -a /etc etc && rm -rf etc/{rancher,kubernetes,k0s} && mount --bind etc /etc && mount -t tmpfs none /var/lib || exit 1

write() { mkdir -p "$(dirname "$1")" && cat >"$1"; }
store() { # KEY, with the value on standard input
	curl -fsS "$url/v3/kv/put" -d "{\"key\":\"$(printf %s "$1" | base64 -w0)\",\"value\":\"$(base64 -w0)\"}" >/dev/null
}
doctor() {
	"$kedge" doctor --output json --data-dir="$work/$data" --listen-client-urls="$url" \
		--advertise-client-urls="$url" "$@" | jq -r '.findings[] | select(.subject == "distribution") |
		"\(.level): \(.text); \(.mend)"' >found
}
finds() { doctor && says "$1" found; }
is_quiet() { doctor "$@" && ! grep -v '^ok' found; }

# --- kubeadm and k0s --------------------------------------------------------------------------------------
data=kubeadm
secret=$(openssl rand -hex 32) iv=$(openssl rand -hex 16)
encrypted() { # PROVIDER NAME CIPHER STORED-IV IV
	printf 'k8s:enc:%s:v1:%s:' "$1" "$2"
	xxd -r -p <<<"$4"
	printf 'k8s\0\n\014\n\002v1\022\006Secret, and more than one block' | openssl enc "-$3" -K "$secret" -iv "$5"
}
encryption_config() { # NAME SECRET
	printf 'resources:\r\n- providers:\r\n  - aescbc:\r\n      keys:\r\n      - name: %s\r\n        secret: %s\r\n' \
		"$1" "$(xxd -r -p <<<"$2" | base64)" | write /etc/kubernetes/enc.yaml
}
ok "a server starts" start "$data"
ok "an empty server has no findings" is_quiet
printf '\0k8s\1data' | store /registry/minions/a
ok "compressed objects are reported" finds '^warning: .*compressed 1 stored object'
echo node | store /registry/minions/a
encrypted aescbc key1 aes-256-cbc "$iv" "$iv" | store /registry/secrets/shop/db
ok "a replacement without a distribution needs the keys" finds '^warning: .*kubeadm.*k0s.*: ca.crt, .*sa.pub;'
ok "and an encryption configuration" says '^warning: .*"key1" encrypts 1 stored object' found
for name in {ca,front-proxy-ca}.{crt,key} sa.pub; do write "/etc/kubernetes/pki/$name" </dev/null; done
ok "the missing file is named" finds '^warning: .*/etc/kubernetes/pki: sa.key;'
write /etc/kubernetes/pki/sa.key </dev/null
write /etc/kubernetes/manifests/kube-apiserver.yaml <<<'    - --encryption-provider-config=/etc/kubernetes/enc.yaml'
ok "an encryption configuration that does not exist" finds '^warning: /etc/kubernetes/enc.yaml is missing'
encryption_config key2 "$secret"
ok "one without the key" finds '^wrong: .* does not have the aescbc key "key1"'
encryption_config key1 "$(openssl rand -hex 32)"
ok "one with a new secret under the old name" finds '^wrong: .* different secret'
encryption_config key1 "$secret"
# GCM encrypts with a counter that begins at 2.
encrypted aesgcm key1 aes-256-ctr "${iv:0:24}" "${iv:0:24}00000002" | store /registry/secrets/shop/gcm
ok "the right files pass" is_quiet
ok "for both AES providers" [ "$(grep -c ' has the aes[a-z]* key "key1"' found)" = 2 ]
mkdir /var/lib/k0s && mv /etc/kubernetes/pki /var/lib/k0s && rm -r /etc/kubernetes/manifests /var/lib/k0s/pki/ca.key
write /etc/k0s/k0s.yaml <<<'    extraArgs: {encryption-provider-config: "/etc/kubernetes/enc.yaml"}'
ok "k0s has its own directory" finds '^warning: .*/var/lib/k0s/pki: ca.key;'
ok "and its own settings" says '^ok: .* has the aescbc key' found
echo schema | store /registry/flowschemas/exempt
ok "a running cluster may keep its CA key elsewhere" is_quiet
mv /etc/kubernetes/enc.yaml .
ok "but it needs its encryption configuration" finds '^wrong: /etc/kubernetes/enc.yaml is missing'
mv enc.yaml /etc/kubernetes/
"$kedge" snapshot save backup.db --data-dir "$data" >out 2>err
stop
data=restored
"$kedge" snapshot restore backup.db --data-dir "$data" >out 2>err
ok "a server starts from a snapshot" start "$data"
ok "a restored cluster needs its keys too" finds '^warning: .*/var/lib/k0s/pki: ca.key;'
echo renewed | store /registry/leases/kube-system/apiserver-a
ok "until an API server has started" is_quiet
stop
before=$(ls "$data")
doctor
ok "the directory of a stopped server gets no new files" [ "$(ls "$data")" = "$before" ]
rm -r /etc/k0s /etc/kubernetes /var/lib/k0s

# --- k3s --------------------------------------------------------------------------------------------------
data=k3s
config=/etc/rancher/k3s/config.yaml
ok "another server starts" start "$data"
echo node | store /registry/minions/a
encrypted aescbc key1 aes-256-cbc "$iv" "$iv" | store /registry/secrets/shop/db
write $config <<<"datastore-endpoint: $url"
ok "without bootstrap data, k3s needs its old keys" finds '^warning: .*k3s/server/tls: server-ca.crt, .*service.key;'
ok "and its old encryption configuration" says '^warning: .*/cred/encryption-config.json is missing' found
for name in {server,client,request-header}-ca.{crt,key} service.key; do
	write "/var/lib/rancher/k3s/server/tls/$name" </dev/null
done
encryption_config key1 "$secret"
write /var/lib/rancher/k3s/server/cred/encryption-config.json </etc/kubernetes/enc.yaml
ok "the restored files pass" is_quiet
rm -r $config /var/lib/rancher /etc/kubernetes
echo sealed | store "/bootstrap/$(printf 'right token' | sha256sum | cut -c1-12)"
ok "a replacement needs the k3s token" finds '^warning: .*no token was found'
printf '\xef\xbb\xbfdatastore-endpoint: %s\r\n# token: "right token"\r\nagent-token: "right token"\r\n' "$url" | write $config
ok "a comment or another setting is not the token" finds '^warning: .*no token was found'
write $config.d/token.yaml <<<'token: wrong'
ok "another token is an error" finds '^wrong: the k3s token does not match'
write $config.d/token.yaml <<<"token: 'K10$secret::server:right token'"
ok "the full token matches" finds '^ok: the k3s token matches'
ok "the token is not shown" eval '! grep "right token" found'
rm $config.d/token.yaml
printf "ExecStart=/usr/local/bin/k3s \\\\\n\t'--token' \\\\\n\t'right token' \\\\\n" | write /etc/systemd/system/k3s.service
ok "so does a flag in the unit" finds '^ok: the k3s token matches'
for name in key-2026-12-27T01:12:34{Z,+02:00}; do
	encrypted aescbc "$name" aes-256-cbc "$iv" "$iv" | store /registry/secrets/shop/db
	printf '{"keys":[{"name":"%s","secret":"%s"}]}' "$name" "$(xxd -r -p <<<"$secret" | base64)" |
		write /var/lib/rancher/k3s/server/cred/encryption-config.json
	ok "the name of a rotated key has colons" finds "^ok: .* has the aescbc key .$name.,"
done

node() { # NAME ADDRESS
	jq -nc --arg name "$1" --arg address "$2" '{apiVersion: "v1", kind: "Node",
		metadata: {$name, labels: {"node-role.kubernetes.io/control-plane": "true"}},
		status: {addresses: [{type: "ExternalIP", address: "203.0.113.1"}, {type: "InternalIP", $address}]}}' |
		store "/registry/minions/$1"
}
settings() { printf '%b' "$1" | write $config.d/node.yaml; }
own=${HOSTNAME,,}
node old-till 203.0.113.7
ok "a replacement with another name leaves a Node behind" finds "^warning: .*new Node $own, .*Node old-till "
node "$own" 127.0.0.1
ok "the address of another Node does not matter" is_quiet
settings 'node-name: Old-Till'
ok "node-name selects the Node" finds '^wrong: the Node old-till has the address 203.0.113.7.*cloud-provider='
node "$own" 2001:db8::7
for text in '# kubelet-arg: [cloud-provider=]' 'kubelet-arg: [cloud-provider=external]' 'disable-network-policy: false'; do
	settings "$text"
	ok "an old address stops k3s with $text" finds "^wrong: the Node $own has the address 2001:db8::7"
done
for text in 'disable-agent: true' 'disable-network-policy: true' 'kubelet-arg:\r\n- --cloud-provider=\r\n' \
	'kubelet-arg: cloud-provider=' 'kubelet-arg+: ["cloud-provider="]'; do
	settings "$text"
	ok "but not with $text" is_quiet
done
echo schema | store /registry/flowschemas/exempt
ok "a running k3s needs a restart for a new address" finds '^warning: .*2001:db8::7.*restart k3s'
node "$own" 127.0.0.1
settings 'kubelet-arg: [cloud-provider=]\nnode-external-ip:\n- 203.0.113.1'
ok "an external address needs the cloud controller" finds '^warning: .*node-external-ip'
settings 'node-ip: "203.0.113.7,2001:db8::7"'
ok "a restored configuration has the old address" finds '^wrong: the node-ip of k3s is 203.0.113.7, which'
settings 'flannel-iface: lost0'
ok "k3s needs its interface" finds '^wrong: the flannel-iface of k3s is lost0, which'
settings 'token-file: /etc/lost-token'
ok "a running k3s needs its token file" finds '^wrong: .*/etc/lost-token is missing or empty; .* to /etc/lost-token'
settings 'node-ip: 127.0.0.1'
ok "an address of this machine passes" is_quiet
password_event() { # NODE RESULT
	jq -nc --arg name "$1" --arg reason "NodePasswordValidation$2" \
		'{apiVersion: "v1", kind: "Event", involvedObject: {$name}, $reason}' | store "/registry/events/default/$1.$2"
}
password_event "$own" Failed && password_event old-till Complete
ok "the node password of the old machine is reported" finds "^warning: .*delete secret $own.node-password.k3s"
password_event "$own" Complete
ok "until k3s has stored the new one" is_quiet

mkdir -p /var/lib/rancher/k3s/server/db/etcd/member/wal
ok "an embedded etcd overrides the endpoint" finds '^wrong: k3s uses its embedded etcd.* mv /var/lib/rancher/k3s/server/db/etcd '
"$kedge" import --endpoints "$url" --data-dir imported --output json >out 2>err
ok "the import says so too" says '"notes".*/var/lib/rancher/k3s/server/db/etcd exists' <(jq -c . out)
: >$config
ok "without an endpoint, it is a warning" finds '^warning: k3s uses its embedded etcd'
ok "except on a hub" is_quiet --sync-listen "127.0.0.1:$(free_port)"
mv /var/lib/rancher/k3s /var/lib/elsewhere
ok "no directory, no note" omits NOTE "$kedge" import --endpoints "$url" --data-dir imported-again
echo 'data-dir: /var/lib/elsewhere' >$config
ok "another data-dir is followed" finds ' /var/lib/elsewhere/server/db/etcd exists'
stop
count_end
