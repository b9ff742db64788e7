#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""year.py KEDGE [DAYS] : a hub, a pair and two single sites run for an accelerated year with nobody on site.

The servers have the packaged configuration, with other paths and ports. The date of all of them advances by one day at
each step. On each day, every site writes as many replicated bytes as an idle k3s does, though in fewer and larger
writes. It also creates and deletes the objects of a CronJob, compacts as its API server would, and saves a backup as
the packaged timer does. No API server compacts the hub. Each week, `kedge fleet serve` rolls out a new revision of a
Placement, and a Deployment is changed in every twin.

The calendar below adds outages, power cuts and corruption. Certificates are renewed every 30 days. After the set-up, no
command changes anything. At the end, every server must be healthy, both sides must have every acknowledged value, and
disk and memory use must have levelled off.

Monotonic timers are not accelerated, so only the size of its history makes the hub compact.
"""
import concurrent.futures
import http.client
import json
import os
import pathlib
import re
import socket
import sys
import time

from fleet import Fleet
from lib import ROOT, Date, flip
from checks import PATIENCE_S, eventually, happens, require, soon
from machines import Member, Witness, becomes_healthy, encode, metric, run_all, status, values
from ports import free_address

DAY_S = 86400
MIB = 1 << 20
IDLE_BYTES = 8_500_000  # that an idle k3s site adds to its hub in a day
HEARTBEAT_BYTES = 64_000
JOBS = 40  # a day
PODS = 10
WRITTEN = "configmaps/shop/heartbeat", "jobs/", "pods/", "deployments/"
NAMES = "shop", "kiosk", "depot"


class Server(Member):
    """Clients use the Unix socket of the packaged configuration, and `address` is that of the metrics."""

    def __init__(self, site, name, *more):
        super().__init__(site, name)
        self.socket, self.config = site.directory / f"{name}.sock", site.directory / f"{name}.yaml"
        text = (ROOT / "deploy/kedge.yaml").read_text()
        for packaged, own in (("/var/lib/kedge/data", self.directory), ("/run/kedge/kedge.sock", self.socket),
                              ("/var/lib/kedge/tls", site.directory / f"{name}.tls"), ("127.0.0.1:2381", self.address),
                              ("127.0.0.1:2379", free_address()), ("127.0.0.1:2391", free_address())):
            require(f"the packaged configuration has {packaged}", packaged in text)
            text = text.replace(packaged, str(own))
        self.config.write_text("\n".join([text, *more, ""]))

    def start(self):
        self.spawn("serve", "--config-file", self.config)

    def call(self, path, **message):
        connection = http.client.HTTPConnection("localhost")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.settimeout(30)
            connection.sock.connect(str(self.socket))
            connection.request("POST", "/v3/" + path, json.dumps(message))
            response = connection.getresponse()
            body = response.read()
        if response.status != 200:
            raise OSError(body.decode())
        return json.loads(body)

    def delete(self, prefix):
        soon(f"{prefix} is deleted",
             lambda: self.call("kv/deleterange", key=encode(prefix), range_end=encode(prefix + "\x7f")))


def usage(machine):
    resident_kib = re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{machine.process.pid}/status").read_text())[1]
    files = [path for path in machine.files() if not path.parent.name.startswith("kedge.db.")]
    return {"disk": sum(path.stat().st_size for path in files), "memory": int(resident_kib) * 1024,
            "descriptors": len(os.listdir(f"/proc/{machine.process.pid}/fd"))}


def manifest(kind, name, **fields):
    return json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "uid": name}, **fields})


class Shop:
    """What Kubernetes does at one site, and the values that it has had acknowledged."""

    def __init__(self, name, server):
        self.name, self.server, self.written, self.yesterday = name, server, {}, 0

    def write(self, key, value):
        self.server.put("/registry/" + key, value)
        self.written[key] = value

    def delete(self, prefix):
        self.server.delete("/registry/" + prefix)
        self.written = {key: value for key, value in self.written.items() if not key.startswith(prefix)}

    def live_one_day(self, day):
        for _ in range(IDLE_BYTES // HEARTBEAT_BYTES):
            self.write("configmaps/shop/heartbeat", os.urandom(HEARTBEAT_BYTES // 2).hex())
        # The mass-deletion breaker counts by namespace and in real minutes, so the namespaces change.
        for kind in "jobs", "pods":
            for number in range(JOBS):
                self.write(f"{kind}/cron-{day}/job-{number}", manifest("Job", f"job-{day}-{number}"))
            self.delete(f"{kind}/cron-{day - 1}/")
        if day % 7 == 1:
            for number in range(PODS):
                self.write(f"pods/web-{day}/pod-{number}", manifest("Pod", f"pod-{day}-{number}", spec="x" * 2000))
            self.delete(f"pods/web-{day - 7}/")
        if self.yesterday:
            soon("the site is compacted", lambda: self.server.call("kv/compaction", revision=self.yesterday))
        self.yesterday = self.server.revision()

    def differences(self, server, twin=""):
        found = values(server, twin + "/registry/")
        ours = {key: value for key, value in found.items() if key.startswith(WRITTEN)}
        return sorted(key for key in ours.keys() | self.written.keys() if ours.get(key) != self.written.get(key))


class World:
    def __init__(self, site):
        self.site, self.date, sync_address = site, Date(site.directory), free_address()
        site.launcher = self.date.launcher
        self.hub = Server(site, "hub", f"sync-listen: {sync_address}")
        self.hub.start()
        soon("the hub runs", lambda: status(self.hub))
        self.shops = [Shop(name, Server(site, name)) for name in NAMES]
        for shop in self.shops:
            added = self.hub.must("site", "add", shop.name, "--address", sync_address, "--output", "json")
            shop.server.must("join", json.loads(added)["token"])
        site.witness, site.a, site.b = Witness(site, "witness"), self.shops[0].server, Server(site, "shop-2")
        site.witness.start()
        created = site.a.must("pair", "create", "--address", free_address(), "--witness", site.witness.address,
                              "--output", "json")
        site.b.must("pair", "join", json.loads(created)["token"])
        self.servers = [self.hub, site.b, *(shop.server for shop in self.shops)]
        for server in self.servers[1:]:
            server.start()
        site.in_sync()
        self.fleet = Fleet(site, self.hub, f"unix://{self.hub.socket}")
        self.fleet.start()

    def follow_calendar(self, day):
        site, kiosk, depot = self.site, self.shops[1].server, self.shops[2].server
        if day % 60 == 20:  # the hub is unreachable for three days
            self.hub.kill()
        elif day % 60 == 23:
            self.hub.start()
        if day % 30 == 10:
            site.fail_over()
        if day % 90 == 45:  # a power cut in two shops
            for machine in site.a, site.b, site.witness, kiosk:
                machine.kill()
            for machine in site.witness, site.a, site.b, kiosk:
                machine.start()
            site.in_sync()
        if day == 15:
            site.b.stop()
            flip(site.b.directory / "kedge.db", f"pod-{day - 7}-3")
            site.b.start()
            eventually("the pair repairs itself", lambda: (site.b.directory / "kedge.repairs").exists())
            site.in_sync()
        if day == 100:  # the depot is closed until its certificate has expired
            depot.stop()
        elif day == 200:
            depot.start()

    def roll_out(self, day):
        self.fleet.roll_out(day)
        for shop in self.shops:
            key, value = "deployments/shop/web", manifest("Deployment", "web", spec={"image": f"web:{day}"})
            self.hub.put(f"/sites/{shop.name}/registry/{key}", value)
            shop.written[key] = value

    def back_up(self, server):
        server.must("snapshot", "save", server.directory.with_suffix(".backups"), "--keep", "7")

    def is_in_sync(self, shop):
        return not shop.differences(shop.server) and not shop.differences(self.hub, f"/sites/{shop.name}")

    def live_one_day(self, day, pool):
        self.date.shift(day * DAY_S)
        self.follow_calendar(day)
        shops = [shop for shop in self.shops if shop.server.is_running()]
        if day % 7 == 1 and self.hub.is_running():
            self.roll_out(day)
        list(pool.map(lambda shop: shop.live_one_day(day), shops))
        for shop in shops if self.hub.is_running() else []:
            eventually(f"{shop.name} is in sync on day {day}", lambda: self.is_in_sync(shop))
        if self.hub.is_running():
            is_complete = happens(lambda: self.fleet.has_reached([shop.server for shop in shops]), PATIENCE_S)
            require(f"the rollout is complete on day {day}: {self.fleet.status()}", is_complete)
        list(pool.map(self.back_up, [shop.server for shop in shops]))


def check_level(server, samples):
    """The highest use in the last third of the year may not exceed that of the time before by much."""
    third = len(samples) * 2 // 3
    for what, slack in ("disk", MIB), ("memory", 4 * MIB), ("descriptors", 4):
        before, late = (max(sample[what] for sample in part) for part in (samples[:third], samples[third:]))
        print(f"{server.directory.name:8} {what:12} highest before {before:>11,}, in the last third {late:>11,}")
        require(f"the {what} use of {server.directory.name} levels off", late <= before * 1.1 + slack)


def year(site, days):
    world, began = World(site), time.monotonic()
    samples = {server: [] for server in (*world.servers, world.fleet)}
    with concurrent.futures.ThreadPoolExecutor(len(NAMES)) as pool:
        for day in range(1, int(days) + 1):
            world.live_one_day(day, pool)
            for server in filter(Server.is_running, samples):
                samples[server].append(usage(server))
            if day % 30 == 0:
                disks = ", ".join(f"{server.directory.name} {samples[server][-1]['disk'] // MIB}" for server in samples)
                print(f"day {day} after {time.monotonic() - began:.0f} s; MiB on disk: {disks}", flush=True)
    becomes_healthy(*world.servers)
    for shop in world.shops:
        expires = metric(world.hub, f'kedge_site_sync_certificate_expiry_timestamp_seconds{{site="{shop.name}"}}')
        require(f"the certificate of {shop.name} was renewed", expires > time.time() + (int(days) + 50) * DAY_S)
        saved = shop.server.directory.with_suffix(".backups")
        require(f"{shop.name} has seven backups", len(list(saved.glob("*.db"))) == 7)
        newest = max(saved.glob("*.db"), key=lambda path: path.stat().st_mtime_ns)
        # A site keeps up to 8,192 revisions for its hub, which are five weeks of these large writes.
        rows = newest.read_bytes().count(b"/cron-")
        print(f"{shop.name} has {rows} rows of the {2 * JOBS * int(days)} CronJob objects that it has had")
        require(f"{shop.name} has forgotten deleted keys", rows < 2 * JOBS * 80)
    require("the follower has every value", not world.shops[0].differences(site.b))
    revisions = len(world.fleet.stored_revisions())
    print(f"the hub has {revisions} revisions of the Placement")
    require("the hub has deleted old revisions", 0 < revisions <= 12)  # ten earlier ones are kept for restores
    for server in samples:
        check_level(server, samples[server])


sys.exit(run_all(globals(), ["year:" + (sys.argv[2] if sys.argv[2:] else "365")]))
