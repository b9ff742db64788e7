# SPDX-License-Identifier: Apache-2.0
"""Machines for the commands of the pages: each a copy of this one with a systemd of its own (machine.sh)."""
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

BOOT_S = 30.0


class Machine:
    """One of them, from start to stop; every process that was started on it ends with it."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.folder = Path(tempfile.mkdtemp(prefix="kedge-pages-"))
        command = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--net", "--uts", "--ipc",
                   "tests/docs/pages/machine.sh", str(self.folder)]
        self.log = open(self.folder / "log", "w+b")
        self.holder = subprocess.Popen(command, stdout=self.log, stderr=self.log, stdin=subprocess.DEVNULL)
        self.init = 0

    def wait(self) -> str:
        """Until it takes commands; what is wrong where it never does."""
        end = time.monotonic() + BOOT_S
        while time.monotonic() < end and self.holder.poll() is None:
            children = Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children").read_text().split()
            if children and Path(f"/proc/{children[0]}/comm").read_text() == "systemd\n":
                self.init = int(children[0])
                if self.run("systemctl is-active basic.target", 5).returncode == 0:
                    return ""
            time.sleep(0.05)
        self.log.seek(0)
        return self.log.read().decode(errors="replace").strip() or "systemd does not start"

    def enter(self, command: str) -> list[str]:
        return ["nsenter", "--target", str(self.init), "--all", "--root", "--wd", "--", "env", "-i", "HOME=/root",
                "LANG=C.UTF-8", "TERM=dumb", f"PATH={os.environ['PATH']}", "bash", "-c", command]

    def run(self, command: str, patience_s: float, given: bytes = b"") -> "subprocess.CompletedProcess[bytes]":
        """Its output and its errors are one text; status 124: it took longer."""
        end = ["timeout", "--kill-after=5", str(patience_s)]
        return subprocess.run(end + self.enter(command), input=given, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False)

    def stop(self) -> None:
        self.holder.kill()
        self.holder.wait()
        self.log.close()
        remove_group(self.folder.name)
        shutil.rmtree(self.folder, ignore_errors=True)


def shell_word(text: str) -> str:
    return "'" + text.replace("'", "'\\''") + "'"


def remove_group(name: str) -> None:
    """The control groups that its systemd made, from the inside out, once its last process is gone."""
    script = """
        folder=$(mktemp -d) && mount -t cgroup2 cgroup2 "$folder" && cd "$folder/$1" || exit
        for _ in $(seq 50); do
            find . -depth -type d -exec rmdir {} + 2>/dev/null
            rmdir "$folder/$1" 2>/dev/null
            [ -d "$folder/$1" ] || break
            sleep 0.1
        done
        cd / && umount "$folder" && rmdir "$folder" """
    subprocess.run(["unshare", "--mount", "bash", "-c", script, "groups", name], check=False)
