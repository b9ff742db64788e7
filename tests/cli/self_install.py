#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""self_install.py [PROGRAM] : `kedge setup` installs, upgrades and removes itself on a machine without a package.

With the static binary as PROGRAM, this also tests that it loads no module of the machine.
"""
import contextlib
import json
import os
import sys
from collections.abc import Iterator

sys.path[:0] = ["tests/lib"]
from checks import check, finish  # noqa: E402
from setup_command import Host  # noqa: E402

PROGRAM = os.path.abspath(sys.argv[1] if sys.argv[1:] else "build/kedge")
UNITS = "/etc/systemd/system.attached"
FILES = r"find /etc /opt/bin /var/opt /usr/local/bin /var/lib/kedge* -path '*kedge*' -printf '%p %i\n' 2>&1 || true"


@contextlib.contextmanager
def bare_machine() -> Iterator[Host]:
    """/root has two builds of kedge, which only root can run."""
    host = Host("bare")
    try:
        if problem := host.wait():
            print(f"skipped: {problem}")
            sys.exit(77)
        host.sh(f"cd /root; install -s -m 700 {PROGRAM} old; cp old new; echo >>new; rm -rf /opt/bin /etc/rancher;"
                "chmod 755 /opt /usr/local/bin; mount --bind -o ro /usr /usr")
        yield host
    finally:
        host.stop()


def holds(host: Host, what: str, command: str) -> None:
    status, output = host.attempt(f"set -e; {command}")
    check(what, status == 0, output)


def runs(host: Host, unit: str, program: str) -> None:
    holds(host, f"{unit} runs {program}", f"cmp /proc/$(systemctl show --value -p MainPID {unit})/exe {program}")


def refusals(host: Host) -> None:
    before = host.sh(FILES)
    host.fails("PATH=/nowhere /root/old setup k3s", "kedge serve --config-file")
    host.fails("/root/old setup k3s --vrrp-id 3", "applies only")
    host.fails("/root/old setup remove", "has not installed itself")
    host.fails("unshare -m sh -c 'mount -t tmpfs -o noexec,mode=755 none /opt; "
               "mount -t tmpfs -o mode=775,gid=50 none /var/opt; /root/old setup server'",
               "no directory for the program")
    host.sh("systemctl mask kedge")
    host.fails("/root/old setup server", "unmask")
    host.sh("systemctl unmask kedge; /root/old setup show kedge.service >/etc/systemd/system/kedge.service")
    host.fails("/root/old setup server", "another copy")
    host.sh("rm /etc/systemd/system/kedge.service")
    check("a dry run plans the timers", "Enable kedge-check.timer" in host.sh("/root/old setup k3s --dry-run"))
    check("refusals and dry runs install nothing", host.sh(FILES) == before, host.sh(FILES))


def install(host: Host) -> None:
    host.sh(f"mkdir -p {UNITS}/kedge.socket.kedge.part")
    host.fails("umask 077; /root/old setup k3s", "incomplete")
    host.sh(f"rmdir {UNITS}/*.part; umask 077; /root/old setup k3s --pod-access logs --pod-access-namespaces shop")
    runs(host, "kedge", "/root/old")
    holds(host, "a login shell finds kedge", "bash -lc 'kedge status'")
    holds(host, "no unit names the packaged program", "! grep -r /usr/bin/kedge /etc/systemd")
    holds(host, "the units are those of the packages", f"cd {os.getcwd()}/deploy/systemd;"
          "for unit in *.{service,socket,timer,path,target}; do "
          f"sed '1d; s,/opt/bin/kedge,/usr/bin/kedge,g' {UNITS}/$unit | cmp - $unit; done")
    check("a repeated run changes nothing", json.loads(host.sh("/root/old setup k3s -o json"))["changes"] == [])
    host.sh("/root/old setup witness; test -s /var/lib/kedge-witness/token")


def foreign_modules(host: Host) -> None:
    """This getent stands in for a source of users such as sssd."""
    host.write("/run/sss/getent",
               '#!/bin/sh\ncase $1 in passwd) echo remote:x:4711:4711::/:;; *) echo remote 4712;; esac\n')
    host.write("/run/openssl.cnf",
               "config_diagnostics=1\nopenssl_conf=a\n[a]\nproviders=b\n[b]\nfips=c\n[c]\nactivate=1\n")
    host.sh("chmod +x /run/sss/getent; install -d -m 700 -o 4711 /srv/data; cp /etc/nsswitch.conf /run;"
            "install -m 640 -g 4712 /var/lib/kedge/tls/server.{crt,key} /srv;"
            r"printf 'passwd: compat\ngroup: compat\n' >/etc/nsswitch.conf")
    doctor = ("PATH=/run/sss:$PATH /opt/bin/kedge doctor --data-dir /srv/data --cert-file /srv/server.crt "
              "--key-file /srv/server.key --{listen,advertise}-client-urls=https://127.0.0.1:3379")
    output = host.attempt(doctor)[1]
    check("the doctor finds a user of another source, with its groups",
          "only to remote" in output and "cannot be read" not in output, output)
    host.fails(f"chgrp 0 /srv/server.key; {doctor}", "cannot be read by remote")
    holds(host, "the providers of openssl.cnf are ignored", "cp /run/nsswitch.conf /etc; mkdir /srv/hub;"
          "OPENSSL_CONF=/run/openssl.cnf /root/old site add shop --address 127.0.0.1:2390 --data-dir /srv/hub")


def upgrade(host: Host) -> None:
    host.sh(f"systemctl mask --now kedge-check.timer; echo '# mine' >>/etc/kedge/kedge.yaml; cd {UNITS};"
            "cp kedge-check.timer kedge-obsolete.timer; echo '# mine' >>kedge.socket")
    host.fails("/root/new setup server", "edited")
    holds(host, "a refused upgrade keeps the program", f"cmp /root/old /opt/bin/kedge; rm {UNITS}/kedge.socket")
    broken = "/etc/systemd/system/kedge-witness.service.d/broken.conf"
    host.write(broken, "[Service]\nEnvironment=WITNESS_LISTEN=127.0.0.1:2379\nRestart=no\n")
    host.fails("/root/new setup server", "kedge-witness does not start")
    host.write(broken, "[Service]\nRuntimeMaxSec=2\n")
    host.fails("echo >>/root/new; /root/new setup server", "kedge-witness does not")
    holds(host, "failed upgrades keep the last good program", "cmp /root/old /opt/bin/kedge.previous")
    host.sh(f"rm {broken}; systemctl daemon-reload; systemctl restart kedge-witness; /root/new setup k3s")
    for unit in ("kedge", "kedge-witness"):
        runs(host, unit, "/root/new")
    holds(host, "an upgrade keeps masks and settings, and removes old units", "grep mine /etc/kedge/kedge.yaml;"
          f"test ! -e {UNITS}/kedge-obsolete.timer; systemctl is-enabled kedge-check.timer | grep masked")
    host.sh("systemctl unmask kedge-check.timer; install /root/old /opt/bin/kedge; /opt/bin/kedge setup server")
    runs(host, "kedge", "/root/old")


def remove(host: Host) -> None:
    host.sh("/opt/bin/kedge setup remove")
    left = host.sh("find /etc/{systemd,*.d} /opt/bin -name 'kedge*' ! -type d;"
                   "systemctl list-units --no-legend --state=active 'kedge*'")
    check("the removal leaves no unit or program", not left, left)
    holds(host, "the removal keeps the data", "ls /var/lib/kedge/data/kedge.db /etc/kedge/kedge.yaml")


def move_to_package(host: Host) -> None:
    holds(host, "the set-up notices that k3s names an earlier path",
          "umount -l /usr; /root/old setup server | grep 'kedge setup k3s'")
    host.sh(f"/root/old setup k3s; cd {os.getcwd()}/deploy/systemd;"
            "cp *.{service,socket,timer,path,target} /usr/lib/systemd/system; install /root/new /usr/bin/kedge;"
            "/usr/bin/kedge setup remove")
    runs(host, "kedge", "/root/new")
    holds(host, "the package takes over", f"rmdir {UNITS}; test /usr/local/bin/kedge -ef /usr/bin/kedge;"
          "test -e /etc/systemd/system/timers.target.wants/kedge-snapshot.timer")
    holds(host, "another binary does not shadow the package", f"/root/old setup k3s; test ! -e {UNITS}")
    host.fails("install /root/old /usr/bin/kedge; /usr/bin/kedge setup server", "instead of /usr/bin/kedge")


def old_image(host: Host) -> None:
    """The chroot has no /proc and no systemd-sysusers, and its systemctl reports version 239."""
    host.write("/run/old/systemctl",
               '#!/bin/sh\n[ "$1" != --version ] || exec /bin/echo systemd 239\nexec /bin/systemctl "$@"\n')
    setup = ("unshare -m sh -ec 'mount --bind -o ro /opt /opt; mount -t tmpfs none /run/systemd;"
             "mount -t tmpfs none /proc; PATH=/run/old /root/old setup k3s'")
    host.sh(f"chmod +x /run/old/systemctl; {setup}; rm /etc/systemd/system/kedge-check.timer;"
            f"systemctl mask kedge-check.timer; {setup}; systemd-tmpfiles --create kedge.conf; systemctl daemon-reload;"
            "systemctl is-enabled kedge; systemctl start kedge")
    runs(host, "kedge", "/var/opt/bin/kedge")


def main() -> None:
    with bare_machine() as host:
        refusals(host)
        install(host)
        if "libc.so" not in host.attempt("ldd /root/old")[1]:
            foreign_modules(host)
        upgrade(host)
        remove(host)
        move_to_package(host)
    with bare_machine() as host:
        old_image(host)
    finish()


if __name__ == "__main__":
    main()
