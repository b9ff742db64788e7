#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""unit.py KEDGE : what a hub and its site ask of the kernel, held against what deploy/systemd/kedge.service allows.

systemd answers EPERM, kedge goes on without, and nobody hears of it: so each system call, family of sockets and file
of /proc is looked up here.  Needs strace and systemd-analyze, which knows the groups; no systemd has to run.
"""
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[2]
KEDGE = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else "build/kedge").resolve()
NOBODY = 65534
PATIENCE_S = 120


def skip(why):
    print(why)
    print("0 passed, 0 failed, 1 skipped")
    sys.exit(77)


# --- what the unit allows -------------------------------------------------------------------------------------------

def unit_values(name):
    text = (ROOT / "deploy/systemd/kedge.service").read_text()
    return re.findall(rf"^{name}=(.*)$", text, re.M)


def groups():
    found, members = {}, None
    for line in subprocess.check_output(["systemd-analyze", "--no-pager", "syscall-filter"], text=True).splitlines():
        if line.startswith("@"):
            members = found.setdefault(line.strip(), set())
        elif line.startswith("    ") and not line.strip().startswith("#"):
            members.add(line.strip())
    return found


def allowed_calls():
    known = groups()

    def calls(name):
        return set().union(*map(calls, known[name])) if name in known else {name}

    allowed = calls("@default")  # always
    for value in unit_values("SystemCallFilter"):
        named = set().union(*map(calls, value.lstrip("~").split()))
        allowed = allowed - named if value.startswith("~") else allowed | named
    return allowed


# --- what kedge does ------------------------------------------------------------------------------------------------

class Traced:
    """Programs under strace, as the unit's user would run them: not as root."""

    def __init__(self, folder):
        self.folder = folder
        self.program = folder / "kedge"
        shutil.copy(KEDGE, self.program)
        self.user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        if self.user:
            os.chown(folder, NOBODY, NOBODY)
        self.running = []

    def start(self, name, *words):
        command = ["strace", "-f", "-qq", "-s", "200", "-o", self.folder / f"{name}.trace", self.program, *words]
        with open(self.folder / f"{name}.log", "w") as log:
            process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, cwd=self.folder,
                                       start_new_session=True, **self.user)
        self.running.append(process)
        return process

    def run(self, name, *words):
        out = self.start(name, *words).communicate(timeout=PATIENCE_S)[0]
        return out.strip()

    def until(self, name, text):
        for _ in range(PATIENCE_S * 10):
            if text in (self.folder / f"{name}.log").read_text():
                return
            time.sleep(0.1)
        sys.exit(f"{name} never said {text}: {(self.folder / f'{name}.log').read_text()[-2000:]}")

    def signal_all(self, number):
        for process in self.running:
            if process.poll() is None:
                os.killpg(process.pid, number)

    def traces(self):
        return "\n".join(path.read_text(errors="replace") for path in self.folder.glob("*.trace"))


def serve(traced, name, *flags):
    url = f"https://127.0.0.1:{free_port()}"
    traced.start(name, "serve", "--data-dir", name, "--listen-client-urls", f"{url},unix://{traced.folder}/{name}.sock",
                 "--advertise-client-urls", url, "--cert-dir", f"{name}.tls", "--listen-admin-urls",
                 f"http://127.0.0.1:{free_port()}", *flags)
    traced.until(name, "ready to serve client requests")


def story(traced):
    port = f"127.0.0.1:{free_port()}"
    serve(traced, "hub", "--sync-listen", port)
    token = traced.run("add", "site", "add", "berlin", "--data-dir", "hub", "--address", port)
    traced.run("join", "join", token, "--data-dir", "berlin")
    serve(traced, "berlin")
    traced.until("berlin", "sync: connected")
    traced.signal_all(signal.SIGHUP)  # reads what may be read again
    traced.run("save", "snapshot", "save", "snapshots", "--keep", "2", "--data-dir", "berlin")
    traced.signal_all(signal.SIGTERM)
    for process in traced.running:
        process.wait(PATIENCE_S)


def judge(text):
    calls = set(re.findall(r"^\d+ +(?:<\.\.\. )?([a-z_0-9]+)(?:\(| resumed)", text, re.M))
    families = set(re.findall(r"socket\((AF_\w+)", text))
    proc_files = set(re.findall(r'open(?:at)?\((?:AT_FDCWD, )?"(/proc/[^"]*)"', text))
    files = {name for name in proc_files if not re.match(r"/proc/(self|\d)", name)}
    refused = {"system calls": calls - allowed_calls(),
               "families of sockets": families - set(" ".join(unit_values("RestrictAddressFamilies")).split()),
               "files": files if "pid" in unit_values("ProcSubset") else set()}
    seen = {"system calls": calls, "families of sockets": families, "files": proc_files}
    failed = 0
    for kind, names in refused.items():
        if names or not seen[kind]:
            failed += 1
            print(f"FAILED: {kind} that the unit refuses: {' '.join(sorted(names)) or 'none was seen at all'}")
    print(f"{len(calls)} system calls, {len(files)} files of /proc beside those of processes")
    print(f"{3 - failed} passed, {failed} failed")
    return failed


def main():
    for tool in ("strace", "systemd-analyze"):
        if not shutil.which(tool):
            skip(f"{tool} is not here")
    if subprocess.run(["strace", "-qq", "-o", "/dev/null", "true"], check=False, capture_output=True).returncode:
        skip("strace may trace nothing here")
    with tempfile.TemporaryDirectory() as name:
        traced = Traced(pathlib.Path(name))
        try:
            story(traced)
        finally:
            traced.signal_all(signal.SIGKILL)
        return judge(traced.traces())


sys.exit(1 if main() else 0)
