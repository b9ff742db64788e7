# SPDX-License-Identifier: Apache-2.0
"""Starts and stops the servers that are compared, each fresh, on the same disk, with fsync on."""
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import time
import urllib.request

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402

QUOTA_BYTES = 16 << 30  # the same for all: no row may end at a quota
START_TIMEOUT_S = 120
STOP_TIMEOUT_S = 60


class ServerError(Exception):
    pass


class Server:
    """One server process: kedge, synced (it syncs), light (with light-writes), etcd, kine or echo (no store)."""

    def __init__(self, kind, programs, folder, keys=10000, value=256):
        self.kind = kind
        self.programs = programs
        self.folder = folder
        self.keys = keys
        self.value = value
        self.port = free_port()
        self.peer_port = free_port()
        self.dialed_port = self.peer_port  # by etcd's other members
        self.cluster = f"default=http://127.0.0.1:{self.peer_port}"  # etcd's, as NAME=URL,...
        self.flags = []  # more of them, for kedge
        self.process = None
        self.start_ms = None
        self.starts = 0
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)

    def url(self):
        return f"http://127.0.0.1:{self.port}"

    def data_folder(self):
        return os.path.join(self.folder, "data")

    def command(self):
        program = self.programs["kedge" if self.kind in ("synced", "light") else self.kind]
        common = ["--data-dir", self.data_folder(), "--listen-client-urls", self.url(),
                  "--advertise-client-urls", self.url(), "--quota-backend-bytes", str(QUOTA_BYTES)]
        if self.kind in ("kedge", "baseline"):
            return [program, "serve", *common, *self.flags]
        if self.kind == "light":
            return [program, "serve", *common, "--light-writes"]
        if self.kind == "synced":
            if not os.path.exists(self.data_folder()):
                self.join_hub(program)
            return [program, "serve", *common]
        if self.kind == "etcd":
            peer = f"http://127.0.0.1:{self.dialed_port}"
            name = re.search(rf"(\w+)={peer}", self.cluster)[1]
            return [program, *common, "--name", name, "--listen-peer-urls", f"http://127.0.0.1:{self.peer_port}",
                    "--initial-advertise-peer-urls", peer, "--initial-cluster", self.cluster]
        if self.kind == "kine":
            os.makedirs(self.data_folder(), exist_ok=True)
            # kine's own parameters but for synchronous, which it sets to NORMAL: no sync per commit.
            store = (f"sqlite://{self.data_folder()}/state.db?_journal_mode=WAL&_busy_timeout=30000"
                     "&_synchronous=FULL&_txlock=immediate&_stmt_cache_size=20&cache=shared")
            return [program, "--endpoint", store, "--listen-address", f"127.0.0.1:{self.port}",
                    "--metrics-bind-address", "0"]
        return [program, "echo", str(self.port), str(self.keys), str(self.value)]

    def join_hub(self, program):
        """Makes this server a site, which stamps each write.  Its hub runs only for the join."""
        hub = Server("kedge", self.programs, os.path.join(self.folder, "hub"))
        address = f"127.0.0.1:{hub.peer_port}"
        hub.flags = ["--sync-listen", address]
        hub.start()
        try:
            token = subprocess.run([program, "site", "add", "edge", "--address", address, "--data-dir",
                                    hub.data_folder()], capture_output=True, check=True).stdout
            subprocess.run([program, "join", "-", "--data-dir", self.data_folder()], input=token,
                           capture_output=True, check=True)
        finally:
            hub.stop()

    def launch(self):
        self.starts += 1
        self.log = os.path.join(self.folder, f"log.{self.starts}")
        command = self.command()
        self.begun = time.monotonic()
        with open(self.log, "wb") as log:
            # The environment goes: etcd and kedge read ETCD_* variables.
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log, env={"PATH": os.environ["PATH"]})

    def start(self):
        self.launch()
        return self.wait()

    def wait(self):
        """Until it serves."""
        while not self._serves():
            if self.process.poll() is not None:
                raise ServerError(f"{self.kind} ended at its start; see {self.log}")
            if time.monotonic() - self.begun > START_TIMEOUT_S:
                raise ServerError(f"{self.kind} does not serve; see {self.log}")
            time.sleep(0.0005)
        self.start_ms = (time.monotonic() - self.begun) * 1000
        return self

    def leads(self):
        """Its cluster, as etcd's clients are told.  A box that got its first data begins anew."""
        asked = urllib.request.Request(self.url() + "/v3/maintenance/status", b"{}")
        try:
            with urllib.request.urlopen(asked, timeout=START_TIMEOUT_S) as answer:
                status = json.load(answer)
        except OSError:
            return False
        return status.get("leader") == status["header"]["member_id"]

    def _serves(self):
        if self.kind == "echo":
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0
        mark = b"Kine available at" if self.kind == "kine" else b"ready to serve client requests"
        with open(self.log, "rb") as log:
            return mark in log.read()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        if self.process and self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(STOP_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
        self.process = None

    def remove(self):
        self.stop()
        shutil.rmtree(self.folder, ignore_errors=True)

    def pid(self):
        return self.process.pid

    def rss_kib(self):
        with open(f"/proc/{self.pid()}/status", encoding="ascii") as status:
            for line in status:
                if line.startswith("VmRSS:"):
                    return int(line.split()[1])
        return -1

    def cpu_s(self):
        """User and system time of all threads; the kernel's accounting of run time, not ticks."""
        return time.clock_gettime(process_clock(self.pid()))

    def data_bytes(self):
        total = 0
        for folder, _, names in os.walk(self.data_folder()):
            for name in names:
                try:
                    total += os.stat(os.path.join(folder, name)).st_size
                except FileNotFoundError:
                    pass
        return total


class Several:
    """Servers with one history, all on this machine; clients ask the one that leads."""

    def __init__(self, kind, servers):
        self.kind = kind
        self.servers = servers
        self.leader = servers[0]
        self.keys, self.value = self.leader.keys, self.leader.value

    @property
    def port(self):
        return self.leader.port

    def pid(self):
        return self.leader.pid()

    def start(self):
        for server in self.servers:
            server.launch()
        for server in self.servers:
            server.wait()
        end = time.monotonic() + START_TIMEOUT_S
        while time.monotonic() < end:
            leaders = [server for server in self.servers if server.leads()]
            if len(leaders) == 1 and self.is_whole():
                self.leader = leaders[0]
                return self
            time.sleep(0.1)
        raise ServerError(f"nobody leads: {self.kind}")

    def is_whole(self):
        return True

    def remove(self):
        for server in self.servers:
            server.remove()


class Pair(Several):
    """Two boxes; the second has no data yet."""

    def __init__(self, programs, disks, **size):
        super().__init__("pair", [Server("kedge", programs, f"{disks[n]}/box-{n}", **size) for n in range(2)])
        first, second = self.servers
        self.program = programs["kedge"]
        made = self.verb(first, "create", "--address", f"127.0.0.1:{first.peer_port}")
        self.verb(second, "join", "-", input=re.search(r"kedgepair1\.\S+", made)[0])

    def verb(self, box, *words, **options):
        return subprocess.run([self.program, "pair", *words, "--data-dir", box.data_folder()], check=False,
                              capture_output=True, text=True, **options).stdout

    def is_whole(self):
        """Else the first leads alone, and waits for nobody."""
        said = [self.verb(box, "status", "--output", "json") for box in self.servers]
        return sorted(json.loads(text)["role"] for text in said if text) == ["follows", "leads"]


class Members(Several):
    """A member of etcd on each disk. With `relay_ports`, the members reach each other through those."""

    def __init__(self, programs, disks, relay_ports=(), **size):
        super().__init__("members", [Server("etcd", programs, f"{disk}/member-{n}", **size)
                                     for n, disk in enumerate(disks)])
        for server, port in zip(self.servers, relay_ports):
            server.dialed_port = port
        cluster = ",".join(f"m{n}=http://127.0.0.1:{s.dialed_port}" for n, s in enumerate(self.servers))
        for server in self.servers:
            server.cluster = cluster


def process_clock(pid):
    # What clock_getcpuclockid() computes: CPUCLOCK_SCHED of a process.
    return (~pid << 3) | 2
