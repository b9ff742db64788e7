#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`kedge setup kubeadm` and `kedge setup server` on the machines of setup_command.py, which have no kubeadm.

The shop scenarios kubeadm-pair and kubeadm-migrate run the real programs.
"""
import contextlib
import os

from setup_command import HUB, boot, check, finish, happens

CONFIG = "/etc/kedge/kubeadm.yaml"
MANIFESTS = "/etc/kubernetes/manifests"
TLS = "/var/lib/kedge/tls"
PAIR = "kubeadm --virtual-ip 10.0.0.10"
HOOK = f"{os.getcwd()}/deploy/package-hook.sh restart"
STOP = "systemctl stop kedge.socket kedge.service"


def is_enabled(host, unit):
    return host.attempt(f"systemctl is-enabled {unit}")[0] == 0


def beside_etcd(host):
    host.sh(f"{STOP}; systemd-run --unit etcd python3 -m http.server --bind 127.0.0.1 --directory /srv 2379")
    check("another program has the port", happens(lambda: host.attempt("curl -s http://127.0.0.1:2379")[0] == 0))
    host.sh(HOOK)
    check("the package disables kedge", not is_enabled(host, "kedge.socket") and not is_enabled(host, "kedge"))
    host.refuses("kubeadm", "port 2379")
    check("`setup server` names the migration", "migrate.md" in str(host.setup("server")["next-steps"]))
    check("and enables nothing", not is_enabled(host, "kedge") and not host.saves_nightly())
    host.sh("systemctl stop etcd")
    host.setup("server")
    check("a plain server has snapshots and checks", host.saves_nightly() and is_enabled(host, "kedge-check.timer"))
    host.sh(f"{STOP}; {HOOK}")
    check("without etcd, the package leaves a stopped kedge enabled", is_enabled(host, "kedge"))


def other_directories(host):
    def warns(command):
        return "warning" in host.sh(f"{command} 2>&1")

    save = "kedge snapshot save /root/backup.db"
    check("a backup of the service has no warning", not warns(save))
    host.sh(f"{STOP}; cp -a /var/lib/kedge/data /var/lib/kedge/imported; systemctl start kedge")
    check("the variable names another directory", warns(f"ETCD_DATA_DIR=/var/lib/kedge/imported {save}"))
    host.write("/etc/kedge/kedge.yaml.d/60-data.yaml", "data-dir: /var/lib/kedge/imported\n")
    check("the running service uses another directory", warns(save))
    host.sh("systemctl restart kedge")
    check("the usual directory is abandoned", warns(f"{save} --data-dir /var/lib/kedge/data"))
    check("the default follows the service", not warns(save))
    host.sh("rm /etc/kedge/kedge.yaml.d/60-data.yaml; systemctl restart kedge")


def refusals(host):
    for path, text in ((f"{MANIFESTS}/etcd.yaml", "kind: Pod\n"), ("/var/lib/etcd/member/snap/db", "data"),
                       (f"{MANIFESTS}/kube-apiserver.yaml", "    - --etcd-servers=https://10.0.0.7:2379\n")):
        host.write(path, text)
        host.refuses("kubeadm", "migrate.md")
        host.sh("rm -rf /etc/kubernetes /var/lib/etcd")
    host.refuses("kubeadm --upgrades https://example.com/apt", "need k3s")
    host.refuses("kubeadm --k3s-token-file token", "applies only to k3s")


def single_machine(host):
    with host.unchanged("a dry run"):
        host.setup("kubeadm --dry-run")
    host.setup("kubeadm")
    check("a single machine has no virtual IP", "controlPlaneEndpoint" not in host.sh(f"cat {CONFIG}"))
    check("a finished machine needs no change", host.setup("kubeadm")["changes"] == [])
    check("nothing of k3s is written", host.attempt("ls /etc/rancher /var/lib/rancher")[1].count("No such") == 2)
    host.refuses("k3s", "use `kedge setup kubeadm`")
    report = host.setup("kubeadm --hub-manages shop --pod-access logs --pod-access-namespaces shop")
    manifests = host.sh("ls /etc/kedge/manifests")
    check("the options get their objects", "namespace-shop" in manifests and "pod-access" in manifests, manifests)
    check("which the operator applies", "kubectl apply -f /etc/kedge/manifests" in str(report["next-steps"]))


def pair(first, second, hub):
    token = first.setup(f"{PAIR} -", hub.site_token("add", "berlin"))["token"]
    check("a pair has its virtual IP", "controlPlaneEndpoint: 10.0.0.10:6443" in first.sh(f"cat {CONFIG}"))
    second.refuses("k3s -", "not from `kedge setup k3s`", token)
    second.interrupt("kubeadm -", token)
    second.setup("kubeadm -", token)
    for name in "ca.crt", "client.crt", "client.key":
        second.write(f"/root/{name}", first.sh(f"cat {TLS}/{name}"))
    status, output = second.attempt("cd /root; curl -fsS --cacert ca.crt --cert client.crt --key client.key "
                                    "https://127.0.0.1:2379/version")
    check("the second member accepts the client certificate of the first", status == 0, output)
    check("its old CA is kept", "ca.key.replaced-1" in second.sh(f"ls {TLS}"))
    check("a finished member needs no change", second.setup("kubeadm -", token)["changes"] == [])


def main():
    with contextlib.ExitStack() as stack:
        hub = boot(stack, "hub", 9)
        hub.sh("ln -s /bin/true /usr/local/bin/kube-apiserver")
        hub.setup(f"hub --address {HUB}")
        first, second = boot(stack, "first", 1, hub), boot(stack, "second", 2, hub)
        for host in first, second:
            host.sh("rm -rf /etc/kubernetes /var/lib/etcd; install /bin/true /usr/sbin/keepalived")
        beside_etcd(first)
        other_directories(first)
        refusals(first)
        single_machine(first)
        pair(first, second, hub)
    finish()


if __name__ == "__main__":
    main()
