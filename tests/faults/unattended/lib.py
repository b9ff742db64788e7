# SPDX-License-Identifier: Apache-2.0
"""What the tests of unattended operation share: a ledger of writes, and the questions that an operator asks."""
import base64
import json
import os
import pathlib
import struct
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests/lib"))
from machines import HTTP, Hub, Member, encode, happens, require, soon  # noqa: E402

PREFIX = "/registry/configmaps/shop/"
PATIENCE_S = 120  # for a busy machine


def eventually(what, condition):
    require(what, happens(condition, PATIENCE_S))


def status(member):
    """The output of `kedge status`, or {} if the server does not answer."""
    return json.loads(member.command("status", "--output", "json").stdout or "{}")


def alerts(member):
    return {problem["alert"] for problem in status(member).get("problems", []) if problem["severity"] != "info"}


def is_healthy(member):
    return member.command("status", "--check").returncode == 0


def becomes_healthy(*members):
    happens(lambda: all(map(is_healthy, members)), PATIENCE_S)
    for member in members:
        require(f"{member.directory.name} becomes healthy: {status(member).get('problems')}", is_healthy(member))


def doctor_errors(member):
    """The remedies for what `kedge doctor` finds wrong with the running server."""
    findings = json.loads(member.command("doctor", "--output", "json").stdout)["findings"]
    return [finding for finding in findings if finding["level"] == "wrong" and finding["subject"] in ("server", "pair")]


def get(member, path):
    with HTTP.open(f"http://{member.address}/{path}", timeout=10) as response:
        return response.read().decode()


def metric(member, name):
    """The value of a metric, whose name includes its labels; None if it is absent."""
    lines = [line for line in get(member, "metrics").splitlines() if line.startswith(name + " ")]
    return float(lines[0].split()[-1]) if lines else None


def values(member, prefix):
    end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
    pairs = member.call("kv/range", key=encode(prefix), range_end=encode(end)).get("kvs", [])
    return {base64.b64decode(pair["key"]).decode().removeprefix(prefix):
            base64.b64decode(pair.get("value", "")).decode("latin-1") for pair in pairs}


class Ledger:
    """The writes that a server has acknowledged."""

    def __init__(self):
        self.entries = {}

    def write(self, member, count=20):
        """Each value fills more than a page, and can be found in the file by its first word."""
        for _ in range(count):
            name = f"key-{len(self.entries)}"
            value = f"value-{len(self.entries)}-" + "x" * 3000 + f"-end-{len(self.entries)}-" + "x" * 1500
            member.put(PREFIX + name, value)
            self.entries[name] = value

    def is_served_by(self, member, twin=""):
        return self.entries.items() <= values(member, twin + PREFIX).items()

    def check(self, member, twin=""):
        eventually(f"{member.directory.name} serves every acknowledged write", lambda: self.is_served_by(member, twin))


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


def single(site, name="single"):
    member = Member(site, name)
    member.start()
    soon("the server runs", lambda: status(member))
    return member


def replacement_token(member, *flags):
    """The command is refused until the member has noticed that its peer is gone, and has told the witness."""
    words = "pair", "replace", *flags
    eventually("the peer can be replaced", lambda: member.command(*words, "--dry-run").returncode == 0)
    return json.loads(member.must(*words, "--output", "json"))["token"]


def start_hub(site, *flags):
    hub = Hub(site)
    hub.flags += flags
    hub.start()
    soon("the hub runs", lambda: status(hub))
    return hub


def hub_and_site(site, *hub_flags):
    hub, shop = start_hub(site, *hub_flags), Member(site, "shop")
    hub.invite(shop)
    shop.start()
    return hub, shop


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
