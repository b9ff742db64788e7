#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""kedge-check.service on a machine that runs systemd: the causes that it records for a server that is down.

The test starts each run itself, and skips the grace periods. `make test-shop ONLY=checks` runs the timer with k3s.
"""
import contextlib
import json
import sys

sys.path.insert(0, "tests/lib")
from checks import check, finish, happens  # noqa: E402
from setup_command import boot  # noqa: E402

RECORD = "/run/kedge-check/findings.json"
MEMORY = "/run/kedge-check/memory.json"
DROP_IN = "/etc/kedge/kedge.yaml.d/90-local.yaml"
DATA = "/var/lib/kedge/data"


def run(host):
    return json.loads(host.sh(f"systemctl start kedge-check; cat {RECORD}"))


def problems(record):
    return [found for found in record["report"]["findings"] if found["severity"] != "info"]


def lasting(host):
    run(host)
    host.sh(f"older=$(jq '.since[][0] -= 200' {MEMORY}); echo \"$older\" >{MEMORY}")
    return problems(run(host))


def records(host, alert, cause):
    found = lasting(host)
    check(f"{alert} names: {cause}", any(one["alert"] == alert and cause in one["says"] for one in found), found)


def recovers(host, remedy):
    host.sh(f"{remedy}; systemctl restart kedge")
    found = [one for one in lasting(host) if one["source"] == "machine"]
    check(f"no finding is left after `{remedy}`", not found, found)


def levels(host, subject="checks"):
    findings = json.loads(host.attempt("kedge doctor --output json")[1])["findings"]
    return [found["level"] for found in findings if found.get("subject") == subject]


def set_up(host):
    found = lasting(host)
    check("a server without Kubernetes has no problem", not found, found)
    check("it needs no timer", levels(host) == [])
    host.sh("rm /etc/systemd/system/k3s.service")
    host.setup("k3s")
    check("the set-up enables the timer", levels(host) == ["ok"])
    check("a fresh set-up lacks nothing", levels(host, "set-up") == [])
    unit = "/etc/systemd/system/k3s.service.d/50-kedge.conf"
    host.sh(f"sed -i.whole '/kedge k3s/d' {unit}; systemctl disable --now kedge-check.timer kedge-renew-k3s.timer")
    check("the doctor names what an older set-up lacks", levels(host, "set-up") == ["warning"] * 3)
    host.sh(f"mv {unit}.whole {unit}")
    check("the doctor names a missing timer", levels(host) == ["warning"])
    host.sh("rm /etc/systemd/system/kedge-check.timer")
    check("the set-up names a timer that is not installed", "not installed" in str(host.setup("k3s")))
    host.sh("systemctl mask kedge-check.timer")
    host.setup("k3s")
    check("a masked timer stays off", levels(host) == ["note"])
    found = lasting(host)
    check("a machine that waits for k3s has no problem", not found, found)
    check("only root and kedge read the record", host.sh(f"stat -c '%U %G %a' {RECORD}") == "root kedge 640\n")


def stopped(host):
    host.sh("systemctl stop kedge")
    check("a short stop is no problem", not problems(run(host)))
    records(host, "KedgeServerDown", "stopped")
    check("the checks do not activate the socket",
          host.attempt("systemctl is-active kedge.socket kedge.service")[1].split() == ["active", "inactive"])
    host.sh(f"mv {DATA}/kedge.db /srv/; install -m 600 /srv/kedge.db /srv/root.db; ln -s /srv/root.db {DATA}/kedge.db")
    records(host, "KedgeMachineCheck", "Permission denied")
    recovers(host, f"mv /srv/kedge.db {DATA}/")


def configuration(host):
    host.write("/etc/rancher/k3s/config.yaml", "node-label:\n\t- a=b\n")
    records(host, "KedgeKubernetesCannotRestart", "config.yaml, line 2")
    host.sh("rm /etc/rancher/k3s/config.yaml")
    host.write(DROP_IN, "log-level: warn\n")
    host.sh(f"chmod 600 {DROP_IN}")
    records(host, "KedgeConfigurationInvalid", DROP_IN)
    check("`kedge config check` finds the file too", host.attempt("kedge config check")[0] == 2)
    host.attempt("systemctl restart kedge")
    records(host, "KedgeServerDown", f"cannot read {DROP_IN}")
    recovers(host, f"rm {DROP_IN}")
    host.sh(f"sed -i '1i hunter2: [' /etc/kedge/kedge.yaml; rm {RECORD} {MEMORY}")
    host.attempt("systemctl restart kedge")
    records(host, "KedgeServerDown", "kedge.yaml, line")
    record = run(host)
    check("the cause is reported once", str(record).count("kedge.yaml, line") == 1, record)
    check("the record does not quote the file", "hunter2" not in str(record), record)
    check("it still leads the sender to the site's identity", record["data-dir"] == DATA, record)
    recovers(host, "sed -i 1d /etc/kedge/kedge.yaml")


def failed_start(host, fault):
    host.sh(f"systemctl stop kedge; {fault}; systemctl --no-block start kedge")
    check("the start fails", happens(lambda: not host.attempt("test -s /run/kedge/last-failure")[0]))


def disk(host):
    failed_start(host, f"mount --bind -o ro {DATA} {DATA}")
    records(host, "KedgeServerDown", "read-only")
    recovers(host, f"systemctl stop kedge; umount {DATA}")
    failed_start(host, f"mount -t tmpfs -o size=4k,mode=700,uid=$(id -u kedge) none {DATA}")
    records(host, "KedgeServerDown", "full")
    recovers(host, f"systemctl stop kedge; umount {DATA}")
    failed_start(host, "systemd-run --unit rival --socket-property ListenStream=127.0.0.1:2381 true")
    records(host, "KedgeServerDown", "address already in use")
    recovers(host, "systemctl stop rival.socket")
    check("root owns no file in the data directory", not host.sh(f"find {DATA} -user root"))
    failed_start(host, f"head -c 64k /dev/urandom >{DATA}/kedge.db")
    records(host, "KedgeServerDown", "corrupt")


def proxy(host):
    host.write("/etc/default/proxy", 'NO_PROXY="a.invalid, b.invalid"\n')
    host.write("/etc/systemd/system/kedge.service.d/proxy.conf",
               "[Service]\nEnvironment=HTTPS_PROXY=http://127.0.0.1:3128\nEnvironmentFile=/etc/default/proxy\n")
    host.sh("systemctl daemon-reload")
    record = run(host)
    check("the record has the service's proxy",
          (record.get("https-proxy"), record.get("no-proxy")) == ("http://127.0.0.1:3128", "a.invalid, b.invalid"))


def main():
    with contextlib.ExitStack() as stack:
        host = boot(stack, "checks", 1)
        for step in (set_up, stopped, configuration, disk, proxy):
            step(host)
        host.fails("KEDGE_CHECK_DIR=/run/kedge kedge doctor --record", "cannot record")
    finish()


if __name__ == "__main__":
    main()
