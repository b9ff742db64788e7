#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bad_links.py KEDGE [SCENARIO...]: a hub and a site replicate over links that are slow, lossy and often cut.

Each scenario has two network namespaces of its own, joined by line.py, and all scenarios run at once. WAY is "up", from
the site to the hub, or "down". The round trip takes 800 ms, and a cut resets a connection when it is 20 s old.

  backlog:WAY   Objects of 8 kB, at 64 kbit/s with cuts.
  first:WAY     The same as the site's first sync, which is a full resync. The objects appear only at its end.
  busy:WAY      A first sync of a third as many objects, while both sides keep writing.
  large:WAY     An incompressible object of 1.4 MB, at 256 kbit/s with cuts. Small objects written later wait for it.
  loss:WAY      A third as many objects of 8 kB, at 256 kbit/s with 5% packet loss in each direction.
  saturated:WAY 40 objects of 8 kB, at 16 kbit/s. Pings that wait behind them must not end the connection.
  silent:WAY    A third as many objects of 8 kB, at 64 kbit/s. After 20 s, each connection goes silent.
  stalled:WAY   Each connection loses its full-sized packets after the TLS handshake. Both sides report a stall and its
                lag, also between connections, until the fault ends.

"Progress" is the random content of the objects, which no compression can shrink, as a share of the IP bytes that the
link carried in both directions.

  OBJECTS=300                       The size of the backlog.
  HUB=etcd                          The hub stores its sites in etcd.
  HUB_KEDGE=PATH, SITE_KEDGE=PATH   Another release for one side. Only arrival and equality are required then.

Needs root, and takes about 15 minutes. Ends with "N passed, N failed".
"""
import base64
import ctypes
import json
import os
import pathlib
import shutil
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import happens, require  # noqa: E402
from machines import (HTTP, PREFIX, ROOT, TWIN, Etcd, Hub, Machine, Member, alerts, encode, is_healthy,  # noqa: E402
                      metric, run_all, status, values)
from ports import free_address  # noqa: E402

OBJECTS = int(os.environ.get("OBJECTS", 300))
IS_MIXED = bool(os.environ.get("HUB_KEDGE") or os.environ.get("SITE_KEDGE"))
SYNC_PORT = 2381
DELAY_MS = 400  # in each direction
QUEUE_BYTES = 16000
CUT_S = 20
PATIENCE_S = 240
RESYNC_S = PATIENCE_S + 4 * OBJECTS
RULES = """table ip faults {
    set cut { type inet_service; }
    set silent { type inet_service; }
    set used { type inet_service . inet_service; flags dynamic; }
    chain input {
        type filter hook input priority 0
        iifname "line*" tcp sport @silent drop
        iifname "line*" tcp dport @silent drop
    }
    chain output {
        type filter hook output priority 0
        tcp flags & rst == rst accept
        oifname "line*" tcp sport @cut reject with tcp reset
        oifname "line*" tcp dport @cut reject with tcp reset
    }
}"""


def field(number, content):
    size, head = len(content), [number << 3 | 2]
    while size > 127:
        head.append(size & 127 | 128)
        size >>= 7
    return bytes([*head, size]) + content


def config_map(name, content):
    """A ConfigMap with binaryData, as the API server stores it."""
    metadata = field(1, name.encode()) + field(3, b"shop") + field(5, b"uid-" + name.encode())
    body = field(1, metadata) + field(3, field(1, b"content") + field(2, content))
    kind = field(1, b"v1") + field(2, b"ConfigMap")
    return b"k8s\0" + field(1, kind) + field(2, body) + field(3, b"") + field(4, b"")


def launch(machine, *command):
    with open(machine.log, "a") as log:
        machine.process = subprocess.Popen([str(word) for word in command], stderr=log)


class Side:
    """A network namespace with a kedge server, and the store in which clients find the site's objects."""

    def __init__(self, server, variable, prefix):
        self.server, self.store, self.prefix = server, server, prefix
        self.name = f"{server.directory.parent.name}-{server.directory.name}"
        server.program = os.path.abspath(os.environ.get(variable) or server.program)
        server.launcher = ["env", "-i"]  # kedge reads ETCD_* and proxy variables
        self.is_other_release, self.page = bool(os.environ.get(variable)), "http://" + free_address()
        server.flags += ["--listen-admin-urls", self.page]
        subprocess.run(["ip", "netns", "add", self.name], check=True)
        self.run("ip", "link", "set", "lo", "up")
        self.run("nft", RULES)

    def enter(self):
        """Moves this thread, and the processes that it starts from now on, into the namespace."""
        with open("/run/netns/" + self.name) as file:
            require("the namespace can be entered", ctypes.CDLL(None).setns(file.fileno(), 0) == 0)
        return self

    def run(self, *command):
        self.enter()
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout

    def start(self):
        self.enter().server.start()
        require("the server starts", happens(lambda: "ready to serve" in self.server.log.read_text(), PATIENCE_S))

    def start_etcd(self, site):
        self.enter().store = Etcd(site, "etcd")
        self.store.launcher = self.server.launcher
        self.store.start()
        self.server.flags += ["--sync-etcd", "http://" + self.store.address]

    def names(self):
        found = self.enter().store.call("kv/range", key=encode(self.prefix), range_end=encode(self.prefix + "~"),
                                        keys_only=True)
        return {base64.b64decode(pair["key"]).decode().removeprefix(self.prefix) for pair in found.get("kvs", [])}

    def row(self):
        """What `kedge status` says about the other side."""
        report = status(self.server)
        return next((row for row in report.get("sites", report.get("peers", [])) if row["site"] == "shop"), {})

    def exports_stall(self):
        return metric(self.enter().server, 'kedge_sync_stalled{site="shop"}') == 1

    def page_shows_stall(self):
        with HTTP.open(self.enter().page + "/status.json", timeout=60) as response:
            return [row["status"] for row in json.load(response)["sites"]] == ["stalled"]

    def stall_reports(self):
        """Whether each of the places at which an operator looks reports a stall."""
        reports = [self.row().get("status") == "stalled", "KedgeSyncStalled" in alerts(self.server),
                   not is_healthy(self.server), self.exports_stall(), self.page_shows_stall()]
        if isinstance(self.server, Hub):
            resource = json.loads(values(self.server, "/registry/kedge.dev/sites/")["shop"])
            reports += [resource["status"]["state"] == "Stalled",
                        metric(self.server, 'kedge_site_stalled{site="shop"}')]
        return reports


class Link:
    """A hub and a site that has joined it. They are disconnected until connect()."""

    def __init__(self, site, way, is_first=False):
        self.name, self.figures, self.line = site.directory.name, site.directory / "bytes", Machine(site, "line")
        hub = Hub(site)
        hub.sync_address = f"10.77.0.1:{SYNC_PORT}"
        hub.flags = ["--sync-listen", hub.sync_address]
        self.hub, self.site = Side(hub, "HUB_KEDGE", TWIN + PREFIX), Side(Member(site, "shop"), "SITE_KEDGE", PREFIX)
        self.sides = self.sender, self.receiver = {"up": (self.site, self.hub), "down": (self.hub, self.site)}[way]
        self.written, self.random_bytes, self.fault, self.opened, self.broken = {}, 0, None, {}, set()
        self.connect(100000, delay_ms=0)
        if os.environ.get("HUB") == "etcd":
            self.hub.start_etcd(site)
        self.hub.start()
        hub.invite(self.site.enter().server)
        if is_first:
            self.line.kill()
        self.site.start()
        if not is_first:
            self.write("early", b"", 0)
            self.until("a good link replicates", lambda: self.receiver.names() and self.is_in_sync())
            self.line.kill()
            self.until("both sides notice the outage", lambda: not any("link" in side.row() for side in self.sides))

    def connect(self, kbit, fault=None, delay_ms=DELAY_MS):
        """fault: the set of RULES to which each connection is added after CUT_S."""
        self.line.kill()
        self.figures.unlink(missing_ok=True)
        # At normal priority, the line would lose most packets on a busy machine.
        launch(self.line, "nice", "-n", "-15", sys.executable, ROOT / "tests/sync/partition/line.py", self.hub.name,
               self.site.name, kbit * 1000, delay_ms, QUEUE_BYTES, self.figures)
        require("the line starts", happens(self.figures.exists, PATIENCE_S))
        self.fault, self.opened, self.began = fault, {}, time.monotonic()

    def carried(self):
        return sum(map(int, self.figures.read_text().split()))

    def ports(self):
        """The site's ports of its established connections to the hub."""
        rows = map(str.split, pathlib.Path(f"/proc/{self.site.server.process.pid}/net/tcp").read_text().splitlines() +
                   pathlib.Path(f"/proc/{self.site.server.process.pid}/net/tcp6").read_text().splitlines())
        return {int(row[1][-4:], 16) for row in rows if row[2].endswith(f":{SYNC_PORT:04X}") and row[3] == "01"}

    def disturb(self):
        for port in self.ports() - self.broken:
            if time.monotonic() - self.opened.setdefault(port, time.monotonic()) >= CUT_S and self.fault:
                self.broken.add(port)
                for side in self.sides:
                    side.run("nft", f"add element ip faults {self.fault} {{ {port} }}")

    def until(self, what, condition, seconds=PATIENCE_S):
        deadline = time.monotonic() + seconds
        while not condition():
            require(f"{what} ({self.carried()} bytes carried)", time.monotonic() < deadline)
            for _ in range(4):
                self.disturb()
                time.sleep(0.5)

    def is_in_sync(self):
        return all(side.row().get("state") == "even" for side in self.sides)

    def write(self, name, content, random_bytes, side=None):
        value, side = config_map(name, content), side or self.sender
        side.enter().store.call("kv/put", key=encode(side.prefix + name), value=base64.b64encode(value).decode())
        self.written[name] = value.decode("latin-1")
        self.random_bytes += random_bytes

    def write_small(self, count):
        for number in range(count):
            self.write(f"small-{number}", os.urandom(4000).hex().encode(), 4000)

    def missing(self):
        missing = set(self.written) - self.receiver.names()
        require(f"the link is not wasted: {len(missing)} objects are missing after {self.carried()} bytes",
                self.carried() < 5 * self.random_bytes + 500000)
        return missing

    def has_advanced(self, missing):
        for side in self.sides:
            require(f"{side.name} reports no stall ({len(missing)} objects are missing)",
                    IS_MIXED or not side.exports_stall())
        return self.missing() < missing

    def deliver(self, share_min=0, seconds=PATIENCE_S):
        while missing := self.missing():
            self.until(f"one of {len(missing)} missing objects arrives", lambda: self.has_advanced(missing), seconds)
        share = self.random_bytes / self.carried()
        print(f"{self.name}: {time.monotonic() - self.began:.0f} s, {len(self.opened)} connections, "
              f"{self.carried()} bytes carried for {self.random_bytes}: {share:.0%} progress", flush=True)
        self.until("both sides are in sync", self.is_in_sync)
        for side in self.sides:
            require(f"{side.name} has what was written", values(side.enter().store, side.prefix) == self.written)
        if self.random_bytes >= 400000 and not IS_MIXED:  # a smaller backlog may fit into one connection
            require("a connection was broken", self.broken or not self.fault)
            require(f"at least {share_min:.0%} of the bytes are progress", share >= share_min)


def backlog(site, way):
    link = Link(site, way)
    link.write_small(OBJECTS)
    link.connect(64, "cut")
    link.deliver(0.5)


def first(site, way):
    link = Link(site, way, True)
    link.write_small(OBJECTS)
    link.connect(64, "cut")
    link.until("the resync ends", lambda: link.has_advanced(set(link.written)), RESYNC_S)
    require("a site shows all objects at once", way == "up" or IS_MIXED or not link.missing())
    link.deliver(0.5)


def busy(site, way):
    link = Link(site, way, True)
    link.write_small(OBJECTS // 3)
    backlog_names = set(link.written)

    def writes_until_done():
        link.write("small-0", os.urandom(100), 100)
        for side in link.sides:
            link.write(f"new-{len(link.written)}", os.urandom(100), 100, side)
        states = [side.row().get("state") for side in link.sides]
        is_done = not backlog_names & link.missing()
        require(f"no side is in sync during the resync: {states}", is_done or IS_MIXED or "even" not in states)
        return is_done

    link.connect(64, "cut")
    link.until("the resync ends", writes_until_done, RESYNC_S)
    link.deliver()


def large(site, way):
    link = Link(site, way)
    link.write("large", os.urandom(1400000), 1400000)
    link.write_small(5)
    link.connect(256, "cut")
    link.until("an object arrives", lambda: link.has_advanced(set(link.written) - {"early"}), 3 * PATIENCE_S)
    require("the large object arrives first", "large" not in link.missing())
    link.deliver(0.5)


def loss(site, way):
    link = Link(site, way)
    link.write_small(OBJECTS // 3)
    for side in link.sides:
        side.run("nft", 'add rule ip faults input iifname "line*" numgen random mod 100 < 5 counter drop')
    link.connect(256)
    link.deliver()
    require("packets were lost",
            any("counter packets 0 " not in side.run("nft", "list ruleset") for side in link.sides))


def saturated(site, way):
    link = Link(site, way)
    link.write_small(40)
    link.connect(16)
    link.deliver()
    require(f"one connection carries everything, not {len(link.opened)}", len(link.opened) == 1 or IS_MIXED)


def silent(site, way):
    link = Link(site, way)
    link.write_small(OBJECTS // 3)
    link.connect(64, "silent")
    link.deliver()


def stalled(site, way):
    link = Link(site, way)
    sides = [side for side in link.sides if not side.is_other_release]
    link.write_small(10)
    written = time.monotonic()
    link.receiver.run("nft", 'add rule ip faults input iifname "line*" '
                      "add @used { tcp sport . tcp dport quota over 3000 bytes } ip length 1500 drop")
    link.connect(64, "cut")
    link.until("both sides report the stall", lambda: all(all(side.stall_reports()) for side in sides), 3 * PATIENCE_S)
    print(f"{link.name}: reported after {time.monotonic() - written:.0f} s, with lags of "
          f"{[side.row()['lag-ms'] // 1000 for side in sides]} s", flush=True)
    link.line.kill()
    link.until("the connection ends", lambda: not any("link" in side.row() for side in sides))
    time.sleep(10)  # longer than any report takes to follow
    for side in sides:
        row, reports = side.row(), side.stall_reports()
        require(f"{side.name} reports the stall between connections: {reports}", all(reports))
        require(f"the lag spans the connections: {row}", row["stalled"] == "reconnecting" and row["lag-ms"] >= 60000)
    link.receiver.run("nft", "flush chain ip faults input")
    link.connect(256)
    link.until("the reports end", lambda: not any(any(side.stall_reports()) for side in sides))
    link.deliver()
    link.until("the lag ends", lambda: all(side.row().get("lag-ms") == 0 for side in sides))


def isolate():
    """Runs this program again without the machine's network. The names of its namespaces end with it."""
    unshare = ["unshare", "--mount", "--net"]
    if not (shutil.which("nft") and shutil.which("ip") and os.path.exists("/dev/net/tun") and
            subprocess.run([*unshare, "true"]).returncode == 0):
        print("skipped: this test needs root, /dev/net/tun, and the packages nftables and iproute2")
        sys.exit(77)
    if os.environ.get("HUB") == "etcd":  # the build needs the network
        if exit_status := subprocess.call([ROOT / "tests/kube/build-etcd.sh"], stdout=subprocess.DEVNULL):
            sys.exit(exit_status)
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, "BAD_LINKS_ISOLATED": "1"})


def main():
    if "BAD_LINKS_ISOLATED" not in os.environ:
        isolate()
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "none", "/run/netns"], check=True)
    functions = {function.__name__: function
                 for function in (backlog, first, busy, large, loss, saturated, silent, stalled)}
    scenarios = sys.argv[2:] or [f"{name}:{way}" for name in functions for way in ("up", "down")]
    sys.exit(run_all(functions, scenarios, len(scenarios)))


main()
