# SPDX-License-Identifier: Apache-2.0
"""What generate.py and run.py share: the servers of a data set, their date, and the form of the record."""
import base64
import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "lib"))
sys.path.append(str(HERE.parents[1] / "faults/unattended"))
from checks import PATIENCE_S, Failed, require  # noqa: E402
from machines import PREFIX, ROOT, TWIN, Member, Witness, etcd_programs  # noqa: E402

MADE_AT = 1788220800  # 2026-09-01, the date at which the generator runs each release
# The data contains these addresses, so each case has its own network namespace.
HUB, UNKNOWN_HUB, WITNESS, ETCD_PEER = (f"127.0.0.1:{port}" for port in (2390, 2391, 2393, 2380))
MEMBERS = {"a": "127.0.0.1:2392", "b": "127.0.0.1:2394"}
BOOTSTRAP, TWIN_EVENT = "/bootstrap/d0ef8ffea6c8", "/registry/events/shop/from-twin"


@contextlib.contextmanager
def preload_library():
    """Builds the library for Rig, once for all cases."""
    if os.environ.get("IN_NAMESPACES"):
        yield
        return
    with tempfile.TemporaryDirectory() as directory:
        os.environ["FROZEN_PRELOAD"] = directory + "/preload.so"
        subprocess.run([os.environ.get("CC", "cc"), "-O1", "-shared", "-fPIC", "-o", os.environ["FROZEN_PRELOAD"],
                        ROOT / "tests/faults/clock/shift.c", HERE / "same_machine.c"], check=True)
        yield


def wait(what, condition, detail=lambda: ""):
    """Like checks.eventually(), but the pauses begin short and grow, because the test waits thousands of times."""
    deadline, pause_s = time.monotonic() + PATIENCE_S, 0.02
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(pause_s)
        pause_s = min(1.5 * pause_s, 0.5)
    raise Failed(f"{what} {detail()}")


def answers(server):
    """The control socket accepts connections. This costs less than a command."""
    with socket.socket(socket.AF_UNIX) as connection:
        return connection.connect_ex(server.directory.name + "/kedge.sock") == 0


def text(encoded):
    return base64.b64decode(encoded).decode("latin-1")


def config_map(name, **data):
    return json.dumps({"kind": "ConfigMap", "apiVersion": "v1",
                       "metadata": {"name": name, "namespace": "shop", "uid": name}, "data": data},
                      separators=(",", ":"))


def abridged(value):
    return value if len(value) <= 40 else "sha256:" + hashlib.sha256(value.encode()).hexdigest()[:16]


def rows(response):
    """For each key of a range response: its two revisions, its version, its lease and its value."""
    return {text(pair["key"]): [*(int(pair.get(field, 0)) for field in ("create_revision", "mod_revision", "version",
                                                                        "lease")),
                                abridged(text(pair.get("value", "")))] for pair in response.get("kvs", [])}


def data_of(response, prefix):
    """The data of the ConfigMaps in a range response, by name."""
    return {text(pair["key"]).removeprefix(prefix):
            {name: abridged(value) for name, value in json.loads(text(pair["value"]))["data"].items()}
            for pair in response.get("kvs", []) if text(pair["key"]).startswith(prefix)}


class Rig:
    """The servers of one data set: "single", or a "hub" with the site "shop" or with the pair "a" and "b".

    A hub may have an "etcd", and a pair has a "witness". A rig needs a process of its own."""

    def __init__(self, place, names, date, twin=TWIN):
        self.place, self.twin = place, twin
        os.chdir(place.directory)  # The full path of a control socket may be too long for connect().
        addresses = (f"127.0.0.1:{port}" for port in itertools.count(20000))
        place.new_address = lambda: next(addresses)
        (place.directory / "clocks").write_bytes(struct.pack("=3q", date - int(time.time()), 0, 0))
        self.servers = {name: Member(place, name) for name in sorted(names) if name not in ("etcd", "witness")}
        self.etcd = Member(place, "etcd") if "etcd" in names else None
        self.witness = Witness(place, "witness") if "witness" in names else None
        self.hub = self.servers.get("hub")
        self.store = self.etcd or self.hub  # has the twin
        self.members = [server for name, server in self.servers.items() if name in MEMBERS]
        self.site = self.servers.get("shop") or self.servers.get("a")  # of a pair, the leader
        if self.etcd:
            self.etcd.program = etcd_programs() / "etcd"
        if self.witness:
            self.witness.address = WITNESS
        os.environ.update(LD_PRELOAD=os.environ["FROZEN_PRELOAD"], KEDGE_TEST_CLOCKS=str(place.directory / "clocks"))

    def machines(self):
        """The processes of kedge, in the order in which they stop."""
        return [*reversed(self.servers.values()), *filter(None, [self.witness])]

    def sides(self):
        """The site and the store of its twin, each with its prefix."""
        return {"site": (self.site, ""), "hub": (self.store, self.twin)}

    def start_etcd(self):
        url, peer = "http://" + self.etcd.address, "http://" + ETCD_PEER
        self.etcd.spawn("--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer,
                        "--log-level", "error", "--unsafe-no-fsync",
                        "--heartbeat-interval=10", "--election-timeout=100")  # for a quick start
        wait("etcd starts", self.etcd.revision)

    def start(self, *servers, linked=False):
        """Starts these servers, or else all. Unless `linked` is true, the hub listens where no site looks for it."""
        if self.hub:
            self.hub.flags = ["--sync-listen", HUB if linked else UNKNOWN_HUB]
            self.hub.flags += ["--sync-etcd", self.etcd.address] if self.etcd else []
        for machine in servers or sorted(self.machines(), key=lambda one: one not in (self.witness, self.hub)):
            machine.start()
            if machine is not self.witness:
                wait(f"{machine.directory.name} starts", lambda: not machine.is_running() or answers(machine))
                require(f"{machine.directory.name} runs", machine.is_running())
        if self.members and not servers:
            self.find_leader()

    def find_leader(self):
        wait("the members are in sync", lambda: {member.role() for member in self.members} == {"leads", "follows"},
             lambda: [member.status() for member in self.members])
        self.site = next(member for member in self.members if member.role() == "leads")

    def stop(self):
        """Stops the follower of a pair before its leader, so that no failover begins."""
        for machine in sorted(self.machines(), key=lambda one: one is self.site or one is self.witness):
            if machine.process and machine.is_running():
                machine.stop()
                require(f"{machine.directory.name} stops cleanly",
                        machine is self.witness or machine.process.returncode == 0)

    def status(self, server):
        return json.loads(server.command("status", "--output", "json").stdout or "{}")

    def is_even(self):
        return [peer["state"] for peer in self.status(self.site).get("peers", [])] == ["even"]

    def listed(self, server, kind):
        """The entries of `kedge conflicts list` or `kedge pending list`. Raises OSError if the command fails."""
        flags = ["--site", "shop"] if server is self.hub else []
        done = server.command(kind, "list", "--output", "json", *flags)
        if done.returncode:
            raise OSError(f"kedge {kind} list fails at {server.directory.name}: {done.stderr}")
        return json.loads(done.stdout)[kind]

    def conflicts(self, server):
        return sorted([entry["key"], entry["state"]] for entry in self.listed(server, "conflicts"))

    def pending(self, server):
        return sorted(entry["key"] for entry in self.listed(server, "pending"))

    def config_maps(self, read):
        """The ConfigMaps of both sides. `read` returns the range response for a server and a prefix."""
        return {side: data_of(read(server, prefix + PREFIX), prefix + PREFIX)
                for side, (server, prefix) in self.sides().items()}
