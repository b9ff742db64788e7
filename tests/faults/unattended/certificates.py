#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""certificates.py KEDGE [--long | SCENARIO...] : the property of health.py, for the certificates that kedge generates.

curl is the client. --long applies each fault to every file, both while the server runs and while it is stopped.
"""
import shutil
import subprocess
import sys

from lib import FAULTS, doctor_errors, without_override
from checks import eventually, happens, require
from machines import Member, becomes_healthy, is_healthy, run_all, status

CERT_DIR_FILES = "ca.crt", "ca.key", "server.crt", "server.key", "client.crt", "client.key"
AUTO_TLS_FILES = "cert.pem", "key.pem"
CHECKS_S = 12  # a fault is reported at the second check


class Server(Member):
    def __init__(self, site, is_auto_tls):
        super().__init__(site, "single")
        self.launcher = without_override()
        self.tls = self.directory if is_auto_tls else site.directory / "tls"
        self.flags = ["--listen-client-urls", f"https://{self.address}",
                      *(["--auto-tls"] if is_auto_tls else ["--cert-dir", self.tls])]
        self.client_files = ({"--cacert": "cert.pem"} if is_auto_tls else
                             {"--cacert": "ca.crt", "--cert": "client.crt", "--key": "client.key"})

    def admits(self, directory):
        """Whether a client that has its certificates in this directory is served."""
        flags = [word for flag, name in self.client_files.items() for word in (flag, directory / name)]
        return subprocess.run(["curl", "-fs", "--noproxy", "*", *flags, f"https://{self.address}/health"],
                              capture_output=True).returncode == 0

    def restart(self):
        self.stop()
        self.start()
        eventually("the server runs or has exited", lambda: not self.is_running() or status(self))

    def advice(self):
        if not self.is_running():
            return self.log.read_text().splitlines()[-1]
        return " ".join(problem["do"] for problem in status(self)["problems"] if problem["severity"] != "info")

    def follow_advice(self, name, backup):
        advice = self.advice()
        if "kedge.loss" in advice:
            shutil.copytree(backup, self.tls, dirs_exist_ok=True)
            (self.directory / "kedge.loss").unlink()
        elif "from a backup" in advice:
            shutil.copy(backup / name, self.tls)
        elif "Remove the file" in advice:
            (self.tls / name).unlink()
        else:
            require(f"the advice names a remedy: {advice}", "systemctl restart kedge" in advice)
        self.restart()


def file_fault(site, name, fault, when):
    server, copies = Server(site, name in AUTO_TLS_FILES), site.directory / "copies"
    server.start()
    becomes_healthy(server)
    shutil.copytree(server.tls, copies, ignore=shutil.ignore_patterns("kedge.*"))
    if when == "stopped":
        server.stop()
    FAULTS[fault](server.tls / name)
    if when == "stopped":
        server.restart()
    # The manual allows moving ca.key elsewhere, and a start replaces these other files without locking anyone out.
    is_replaced = name.startswith(("server", "client")) or (name in AUTO_TLS_FILES and fault == "missing")
    if fault == "read-only" or (name, fault) == ("ca.key", "missing") or (when == "stopped" and is_replaced):
        require("a harmless fault is not reported", not happens(lambda: not is_healthy(server), CHECKS_S))
        server.restart()
    else:
        eventually("the fault is reported", lambda: not is_healthy(server))
        require("doctor reports it too", not server.is_running() or doctor_errors(server))
        server.follow_advice(name, copies)
    require("the server is healthy, and stays so", not happens(lambda: not is_healthy(server), CHECKS_S))
    require("a client on this machine is served", server.admits(server.tls))
    require("so is a client with copies from before the fault", name in AUTO_TLS_FILES or server.admits(copies))


QUICK = """file_fault:ca.crt:zeroed:running file_fault:ca.crt:empty:stopped file_fault:ca.crt:missing:stopped
    file_fault:ca.key:missing:running file_fault:client.key:empty:running file_fault:server.crt:missing:running
    file_fault:key.pem:zeroed:running file_fault:cert.pem:empty:stopped""".split()
LONG = [f"file_fault:{name}:{fault}:{when}"
        for name in CERT_DIR_FILES + AUTO_TLS_FILES for fault in FAULTS for when in ("running", "stopped")]

sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK, parallel=16))
