#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""restarts.py : the shipped units under this machine's version of systemd, as the manual describes them.

A crash must leave the socket open. Only a failure that a restart cannot fix may reach kedge-failed.target.
"""
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

from machine import Machine, shell_word

ROOT = Path(__file__).resolve().parents[3]
PATIENCE_S = 60
HEALTHY = "curl -s -m 30 --unix-socket /run/kedge/kedge.sock http://x/health | grep true"


class Story:
    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self.passed = self.failed = 0

    def succeeds(self, command: str) -> bool:
        return self.machine.run(command, PATIENCE_S).returncode == 0

    def show(self, unit: str, name: str) -> str:
        return self.machine.run(f"systemctl show -P {name} {unit}", PATIENCE_S).stdout.decode().strip()

    def check(self, name: str, condition: Callable[[], bool], patience_s: float = 0) -> None:
        end = time.monotonic() + patience_s
        while not condition():
            if time.monotonic() >= end:
                print(f"FAILED: {name}")
                self.failed += 1
                return
            time.sleep(0.1)
        self.passed += 1

    def crash(self, signal: str) -> None:
        socket, process = self.show("kedge.socket", "InvocationID"), self.show("kedge", "MainPID")
        self.succeeds(f"systemctl kill -s {signal} kedge")
        self.check(f"kedge restarts after SIG{signal}",
                   lambda: self.show("kedge", "MainPID") not in (process, "0") and self.succeeds(HEALTHY), PATIENCE_S)
        self.check(f"the socket stays open after SIG{signal}",
                   lambda: self.show("kedge.socket", "InvocationID") == socket)

    def wrong_configuration(self) -> None:
        self.succeeds("echo 'no-such-option: 1' >>/etc/kedge/kedge.yaml; systemctl kill -s KILL kedge")
        self.check("a wrong configuration reaches kedge-failed.target",
                   lambda: self.show("kedge-failed.target", "ActiveState") == "active", PATIENCE_S)
        self.check("the target closes the socket",
                   lambda: self.show("kedge.socket", "ActiveState") == "inactive", PATIENCE_S)
        self.succeeds("sed -i /no-such-option/d /etc/kedge/kedge.yaml; systemctl start kedge")
        self.check("kedge serves with the corrected configuration", lambda: self.succeeds(HEALTHY))
        self.check("the start leaves the target", lambda: self.show("kedge-failed.target", "ActiveState") == "inactive")

    def run(self) -> None:
        print(self.machine.run("systemctl --version", PATIENCE_S).stdout.decode().splitlines()[0])
        self.check("kedge is installed and serves",
                   lambda: self.succeeds(f"cd {shell_word(str(ROOT))} && tests/docs/pages/install.sh && {HEALTHY}"))
        if self.failed:
            return
        # An operator attaches an alarm like this. The file records even a brief visit to the target.
        self.succeeds("""cd /etc/systemd/system
            printf '[Service]\\nType=oneshot\\nExecStart=/usr/bin/touch /run/alarm\\n' >alarm.service
            systemctl add-wants kedge-failed.target alarm.service""")
        for signal in ("KILL", "ABRT", "TERM"):
            self.crash(signal)
        self.check("no crash raises the alarm", lambda: self.succeeds("test ! -e /run/alarm"))
        self.wrong_configuration()
        self.check("the wrong configuration raised the alarm", lambda: self.succeeds("test -e /run/alarm"), PATIENCE_S)


def main() -> int:
    os.chdir(ROOT)
    if os.geteuid() != 0:
        print("skipped: only root can start a systemd for this test")
        return 77
    machine = Machine("restarts")
    try:
        problem = machine.wait()
        if problem:
            print(f"skipped: systemd does not start here: {problem}")
            return 77
        story = Story(machine)
        story.run()
    finally:
        machine.stop()
    print(f"{story.passed} passed, {story.failed} failed")
    return 1 if story.failed else 0


sys.exit(main())
