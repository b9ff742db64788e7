# SPDX-License-Identifier: Apache-2.0
"""What the tests of unattended operation share: faults of files and dates, and the steps of an operator."""
import contextlib
import json
import os
import pathlib
import struct
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests/lib"))
from checks import require  # noqa: E402


def doctor_errors(member):
    """The remedies for what `kedge doctor` finds wrong with the running server."""
    findings = json.loads(member.command("doctor", "--output", "json").stdout)["findings"]
    return [finding for finding in findings if finding["level"] == "wrong" and finding["subject"] in ("server", "pair")]


def flip(path, text):
    """Changes one byte of each occurrence of this text in a file, as a worn card does."""
    content = path.read_bytes()
    require(f"{path} contains {text}", text.encode() in content)
    with open(path, "r+b") as file:
        at = content.find(text.encode())
        while at >= 0:
            file.seek(at)
            file.write(b"#")
            at = content.find(text.encode(), at + 1)


def zero(path):
    with open(path, "r+b") as file:
        file.write(bytes(path.stat().st_size))


FAULTS = {"missing": pathlib.Path.unlink, "empty": lambda path: os.truncate(path, 0), "zeroed": zero,
          "read-only": lambda path: path.chmod(0o400)}


def without_override():
    """The words before a command that make it obey the mode of a file, which root would ignore."""
    return ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"] if os.geteuid() == 0 else []


class Date:
    """The date that programs see if they are started with `launcher`."""

    def __init__(self, directory):
        self.file, library = directory / "clocks", directory / "shift.so"
        self.file.write_bytes(bytes(24))
        subprocess.run([os.environ.get("CC", "cc"), "-O1", "-shared", "-fPIC", "-o", library,
                        ROOT / "tests/faults/clock/shift.c"], check=True)
        self.launcher = ["env", f"LD_PRELOAD={library}", f"KEDGE_TEST_CLOCKS={self.file}"]

    def shift(self, seconds):
        with open(self.file, "r+b") as file:
            file.write(struct.pack("q", int(seconds)))

    def set(self, unix_time):
        self.shift(unix_time - time.time())


def put_files_back(server):
    """The steps of "The database file is gone" in the manual. The server is stopped and started."""
    descriptors = pathlib.Path(f"/proc/{server.process.pid}/fd").iterdir()
    by_name = {}
    for descriptor in descriptors:
        with contextlib.suppress(FileNotFoundError):  # A connection may have closed.
            by_name[descriptor.readlink().name.removesuffix(" (deleted)")] = descriptor
    with by_name["kedge.db"].open("rb") as database, by_name["kedge.db-wal"].open("rb") as wal:
        server.stop()
        for name, file in ("kedge.db", database), ("kedge.db-wal", wal):
            content, path = file.read(), server.directory / name
            path.unlink(missing_ok=True)
            path.touch(0o600)
            path.write_bytes(content)
    server.start()
