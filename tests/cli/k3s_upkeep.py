#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`kedge k3s prepare`, `save` and `renew` in their systemd units, with a k3s that only sleeps.

The test writes the files and keys of k3s itself. `make test-shop ONLY=k3s-life` runs the real program.
"""
import base64
import contextlib
import hashlib
import json
import os
import sys

sys.path.insert(0, "tests/lib")
from checks import check, finish  # noqa: E402
from setup_command import K3S, K3S_TOKEN, boot  # noqa: E402

SERVER = "/var/lib/rancher/k3s/server"
CONFIG = "/etc/rancher/k3s/config.yaml"
REGISTRIES = "/etc/rancher/k3s/registries.yaml"
ENVIRONMENT = "/etc/systemd/system/k3s.service.env"
PROGRAM = "/usr/local/bin/k3s"
UNINSTALL = "systemctl stop k3s; rm -rf /etc/rancher/k3s /var/lib/rancher/k3s"
LOCK = "/kedge/k3s-restart"
EXPIRES = "KedgeControlPlaneCertificateExpires"


def kv(host, call, **fields):
    request = {name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}
    return json.loads(host.sh("cd /var/lib/kedge/tls; curl -fsS --cacert ca.crt --cert client.crt --key client.key "
                              f"https://127.0.0.1:2379/v3/kv/{call} -d @-", json.dumps(request)))


def seal(host, token):
    kv(host, "deleterange", key="/bootstrap/", range_end="/bootstrap0")
    kv(host, "put", key=f"/bootstrap/{hashlib.sha256(token.encode()).hexdigest()[:12]}", value="keys")


def rotate(host, token):
    seal(host, token)
    host.sh(f"mkdir -p {SERVER}/cred; cd {SERVER}; echo K10ab::server:{token} >token; "
            f"printf '%s\\n' a,node,node,k3s:agent {token},server,server,k3s:server >cred/passwd")


def found(host, alert="KedgeKubernetesCannotRestart"):
    report = json.loads(host.sh("rm -f /run/kedge-check/memory.json; kedge doctor --record --output json"))
    return "".join(str(one) for one in report["findings"] if one.get("alert") == alert)


def starts(host, what, token=None):
    status, output = host.attempt("systemctl restart k3s")
    check(f"k3s starts {what}", status == 0, output)
    if token:
        given = host.attempt(f"grep -rq '^token-file: {K3S_TOKEN}' {CONFIG}.d && cat {K3S_TOKEN}")[1]
        check(f"it gets the token {token}", given.split(":")[-1] == f"{token}\n", given)


def refused(host, cause):
    """Returns the first command of the remedy."""
    status, output = host.attempt("! systemctl restart k3s 2>/dev/null && kedge k3s prepare")
    check(f"k3s is refused: {cause}", status == 78 and cause in output, output)
    return (output + "`true`").split("`")[1]


def reinstallation(host):
    host.write(CONFIG, "disable: [traefik, servicelb]\n")
    host.write(REGISTRIES, "mirrors: {}\n")
    rotate(host, "one")
    starts(host, "for the first time")
    drop_in = host.sh(f"cat {K3S}; {UNINSTALL}")
    check("the checks name the lost setting", "setting disable" in found(host))
    host.fails("kedge setup k3s --k3s-token-file <(echo one)", "setting disable")
    host.sh(refused(host, "setting disable"))
    host.sh(refused(host, REGISTRIES))
    starts(host, "after the remedies", "one")
    check("it has kedge's settings again", host.attempt(f"cat {K3S}")[1] == drop_in)
    host.sh(f"{UNINSTALL}; mkdir -p {SERVER}/db; touch {SERVER}/db/state.db; echo stray >{SERVER}/token")
    refused(host, "database of its own")
    host.sh(f"{UNINSTALL}; rm {K3S_TOKEN}; kedge setup k3s")
    starts(host, "without its old settings after a set-up", "one")
    check("they are kept", "traefik" in host.sh("cat /var/lib/kedge-setup/k3s-config.yaml.replaced-1"))
    host.sh(f"{UNINSTALL}; rm {K3S_TOKEN}*")
    refused(host, "lacks the token")


def tokens(host):
    rotate(host, "two")
    host.write(CONFIG, "token: one\n")
    check("a token that this machine knows is no problem", not found(host))
    starts(host, "after a rotation", "two")
    check("it keeps its passwords", host.attempt(f"test -e {SERVER}/cred/passwd")[0] == 0)
    for path, line in ((CONFIG, "token: three"), (ENVIRONMENT, "K3S_TOKEN=other")):
        seal(host, line[-5:])
        check("an unknown token is reported", "--k3s-token-file" in found(host))
        host.write(path, f"{line}\n")
        starts(host, f"with the new token in {path}", line[-5:])
    rotate(host, "four")
    host.setup("k3s")
    check("the set-up takes the current token", host.sh(f"cat {K3S_TOKEN}").endswith(":four\n"))
    seal(host, "three")
    starts(host, "on an old snapshot", "three")
    check("its newer passwords are gone", host.attempt(f"test -e {SERVER}/cred/passwd")[0] == 1)


def issue(host, days, name="client-scheduler", is_ca=False):
    host.sh(f"mkdir -p {SERVER}/tls; cd {SERVER}/tls; openssl req -x509 -newkey ed25519 -nodes -subj /CN=a "
            f"-keyout {name}.key -out {name}.crt -days {days} -addext basicConstraints=CA:{str(is_ca).lower()}; "
            f"touch -d yesterday {name}.crt")


def renews(host):
    show = "systemctl show -P InvocationID k3s"
    before, after = host.sh(f"{show}; systemctl start kedge-renew-k3s; {show}").split("\n")[:2]
    return before != after


def withheld(host, cause, fault="true", remedy="true"):
    host.sh(fault)
    check(f"no restart: {cause}", not renews(host))
    reported = found(host, EXPIRES)
    check(f"the checks report: {cause}", cause in reported, reported)
    host.sh(remedy)


def certificates(host):
    issue(host, 88)
    check("a certificate that awaits its renewal is no problem", not renews(host) and not found(host, EXPIRES))
    host.sh("systemctl stop kedge-renew-k3s.timer")
    check("without the timer, it is one", found(host, EXPIRES))
    host.sh("systemctl start kedge-renew-k3s.timer")
    issue(host, 5, "client-ca", True)
    check("a CA causes a warning and no restart", not renews(host) and "rotate-ca" in found(host, EXPIRES))
    issue(host, 30)
    withheld(host, "debug has changed", f"echo 'debug: true' >{CONFIG}", f"rm {CONFIG}")
    withheld(host, "program has changed", f"touch -d yesterday {PROGRAM}", "systemctl restart k3s")
    issue(host, 5)
    withheld(host, "not valid YAML", f"echo 'a: [' >{CONFIG}", f"rm {CONFIG}")
    withheld(host, "is missing", f"mv {PROGRAM} /root/", f"mv /root/k3s {PROGRAM}")
    withheld(host, "a write", "mv /var/lib/kedge/tls/client.key /root/", "mv /root/client.key /var/lib/kedge/tls/")
    withheld(host, "does not serve", "systemctl stop kedge", "systemctl start kedge")
    kv(host, "put", key=LOCK)
    withheld(host, "another restart")
    kv(host, "deleterange", key=LOCK)
    host.sh("systemctl disable k3s")
    check("k3s restarts, even if it is not enabled", renews(host))
    check("the lock is free", "kvs" not in kv(host, "range", key=LOCK))
    withheld(host, "did not renew")


def leaving(host):
    host.sh(f"sed -i /^datastore-/d {K3S}")
    refused(host, "empty or outdated")
    host.sh(f"mkdir -p {SERVER}/db; touch {SERVER}/db/state.db; mv {K3S} /root/")
    refused(host, "database of its own")
    host.sh(f"mv /root/50-kedge.yaml {K3S}")
    starts(host, "on an exported database")
    host.sh(f"rm {K3S}")
    starts(host, "there without kedge's drop-in file")
    check("it stays there", host.attempt(f"test -e {K3S}")[0] == 1)
    host.sh("systemctl stop kedge.socket kedge; rm /etc/systemd/system/kedge.s{ocket,ervice}; systemctl daemon-reload")
    for script in ("exit 2", "kill -KILL $$"):
        host.sh("install /dev/fd/0 /usr/bin/kedge", f"#!/bin/sh\n{script}\n")
        starts(host, f"if kedge ends with `{script}`")
    host.write("/usr/share/debconf/confmodule", "db_input() { :; }; db_go() { :; }; db_get() { RET=true; }\n")
    host.sh(f"rm -f /usr/bin/kedge; sh {os.getcwd()}/deploy/debian/kedge.postrm purge")
    starts(host, "after a purge")
    left = host.sh("ls /var/lib/kedge-setup").split()
    check("a purge of the data leaves just the tokens",
          "k3s-token" in left and all("k3s-token" in name for name in left), left)


def main():
    with contextlib.ExitStack() as stack:
        host = boot(stack, "upkeep", 1)
        host.sh(f"install /bin/sleep {PROGRAM}; cd /etc/systemd/system; sed -i 's|=sleep|={PROGRAM}|' k3s.service; "
                "printf '[Unit]\\nStartLimitIntervalSec=0\\n' >>k3s.service; systemctl enable k3s")
        host.setup("k3s")
        for step in (reinstallation, tokens, certificates, leaving):
            step(host)
    finish()


if __name__ == "__main__":
    main()
