#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""idle_links.py KEDGE [SCENARIO...]: the traffic of idle, metered and refused sites, and the pings of a saturated one.

Each scenario has its own network namespace, in which nftables counts the IP bytes of the hub's port. A client imitates
the writes of an idle k3s; tests/kube/k3s/traffic.py measures the real k3s.

  MINUTES=10        The length of a measurement, at least 2.
  HUB=etcd          The hub stores its sites in etcd. ETCD_BIN is a directory with that program.
  HUB_KEDGE=PATH    Another release for the hub. The limits on traffic do not apply then.

Needs root. Ends with "N passed, N failed".
"""
import base64
import contextlib
import ctypes
import datetime
import json
import os
import pathlib
import queue
import re
import shutil
import socket
import subprocess
import sys
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import Skipped, eventually, happens, require  # noqa: E402
from machines import PREFIX, TWIN, Hub, Member, alerts, encode, metric, run_all, status, values  # noqa: E402
from ports import free_address  # noqa: E402

SECONDS = 60 * float(os.environ.get("MINUTES", 10))
OTHER_HUB = os.environ.get("HUB_KEDGE")
CLONE_NEWNET = 0x40000000
HEARTBEAT = "/registry/leases/kube-node-lease/till"


def start_hub(site):
    """Also moves this thread, and the processes that it starts, into a new network namespace."""
    if not shutil.which("nft") or ctypes.CDLL(None).unshare(CLONE_NEWNET):
        raise Skipped("this test needs root and nftables")
    subprocess.run(["ip", "link", "set", "lo", "up", "mtu", "1500", "gso_max_segs", "1"], check=True)
    site.launcher = ["env", "-i"]  # kedge reads ETCD_* and proxy variables
    hub = Hub(site)
    hub.program, hub.store, port = OTHER_HUB or hub.program, hub, hub.sync_address.split(":")[1]
    subprocess.run(["nft", "table ip traffic { chain output { type filter hook output priority 0; "
                    f"tcp sport {port} counter; tcp dport {port} counter; }}; }}"], check=True)
    if os.environ.get("HUB") == "etcd":
        hub.store = Member(site, "etcd")
        hub.store.program, url = os.environ["ETCD_BIN"] + "/etcd", "http://" + hub.store.address
        hub.store.spawn("--listen-client-urls", url, "--advertise-client-urls", url, "--unsafe-no-fsync")
        eventually("etcd starts", hub.store.revision)
        hub.flags += ["--sync-etcd", url]
    hub.start()
    return hub


def carried():
    return sum(map(int, re.findall(r"bytes (\d+)", subprocess.check_output(["nft", "list ruleset"], text=True))))


def counted(server, name="kedge_sync_network_%s_bytes_total"):
    return sum(metric(server, name % way) or 0 for way in ("sent", "received"))


def is_in_sync(server):
    report = status(server)
    return [row["state"] for row in report.get("sites", report.get("peers", []))] == ["even"]


def start_shop(site, hub, mode="default"):
    shop = Member(site, "shop")
    shop.flags = ["--sync-metered"] * (mode == "metered")
    hub.invite(shop)
    shop.joining_bytes = carried()
    shop.start()
    eventually("the site is in sync", lambda: is_in_sync(shop))
    return shop


def renew(shop, key):
    namespace, name = key.split("/")[-2:]
    shop.put(key, json.dumps({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                              "metadata": {"name": name, "namespace": namespace, "uid": name},
                              "spec": {"renewTime": datetime.datetime.now().isoformat()}}, separators=(",", ":")))


def report_status(shop):
    conditions = [{"type": kind, "status": str(kind == "Ready"), "lastHeartbeatTime": time.strftime("%FT%TZ")}
                  for kind in ("MemoryPressure", "DiskPressure", "PIDPressure", "Ready")]
    shop.put("/registry/minions/till", json.dumps(
        {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "till", "uid": "till"},
         "status": {"conditions": conditions}}, separators=(",", ":")))


def measure(site, shop, check=lambda: None):
    """Returns megabytes per day."""
    report_status(shop)
    renew(shop, HEARTBEAT)
    time.sleep(20)
    before, began, ticks = carried(), time.monotonic(), 0
    while time.monotonic() < began + SECONDS:
        renew(shop, HEARTBEAT)
        if ticks % 600 == 300:  # A kubelet reports an unchanged status every five minutes.
            report_status(shop)
        for ticks in range(ticks + 1, ticks + 21):
            renew(shop, "/registry/leases/kube-system/kube-scheduler")
            time.sleep(max(0, began + ticks / 2 - time.monotonic()))
        check()
    daily = (carried() - before) / (time.monotonic() - began) * 86400 / 1e6
    print(f"{site.directory.name}: {daily:.2f} MB a day", flush=True)
    return daily


def check_counters(hub, shop):
    """The handshake of TCP has options that kedge does not count, and the last packets follow the last sample."""
    for server, unseen in [(shop, shop.joining_bytes)] + [(hub, 0)] * (not OTHER_HUB):
        share = counted(server) / (carried() - unseen)
        print(f"{server.directory.parent.name}: {server.directory.name} counts {share:.0%}", flush=True)
        require(f"the counters match the IP bytes: {share:.0%}", 0.85 < share < 1.05)


def idle(site, mode):
    hub = start_hub(site)
    shop, heartbeats, looks = start_shop(site, hub, mode), set(), []

    def check():
        heartbeats.update(values(hub.store, TWIN + HEARTBEAT).values())
        looks.append(is_in_sync(hub) and is_in_sync(shop))
        require("no stall is reported", not any("Stall" in alert for alert in alerts(hub) | alerts(shop)))
    daily = measure(site, shop, check)
    require("a metered site uses at most 2 MB a day", daily <= 2 or mode != "metered" or OTHER_HUB)
    require("heartbeats arrive", len(heartbeats) >= SECONDS // 150)
    require(f"both sides are in sync: {looks}", sum(looks) >= 0.8 * len(looks))
    require("the connection stays open", metric(shop, "kedge_sync_links_opened_total") == 1)
    check_counters(hub, shop)
    for _ in range(2):  # the second heartbeat has the whole interval ahead of it
        renew(shop, HEARTBEAT)
        hub.must("wait", shop.must("token").split()[-1], "--site", "shop", "--timeout", "50s")
    renew(shop, HEARTBEAT)
    hub.store.put(TWIN + PREFIX + "new")
    require("a heartbeat that an acknowledgment reveals is not delayed",
            happens(lambda: values(hub.store, TWIN + HEARTBEAT) == values(shop, HEARTBEAT), 60))
    shop.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE",
              memberID=shop.call("maintenance/status")["header"]["member_id"])
    require("an alarm is not delayed", happens(lambda: metric(hub, 'kedge_site_nospace_alarm{site="shop"}'), 60))


def refused(site, how):
    hub = start_hub(site)
    shop = start_shop(site, hub)
    hub.must(*{"removed": ("site", "remove", "shop"), "paused": ("pause", "--site", "shop")}[how])
    time.sleep(120)
    dials = metric(shop, "kedge_sync_dials_total")
    measure(site, shop)
    require("the site backs off", metric(shop, "kedge_sync_dials_total") - dials < SECONDS / 15)
    check_counters(hub, shop)
    print(f"{site.directory.name}: {carried() / metric(shop, 'kedge_sync_dials_total'):.0f} bytes per attempt")
    if how == "paused":
        hub.must("resume", "--site", "shop")
        require("the site notices the resume", happens(lambda: is_in_sync(shop), 400))
        eventually("the hub attributes refused connections to the site", lambda: OTHER_HUB or
                   counted(hub, 'kedge_site_network_%s_bytes_total{site="shop"}') > carried() / 2)


def pair(site, mode):
    """The hub is the witness. It then loses its votes, and failover must still work."""
    hub = start_hub(site)
    site.flags = dict.fromkeys("ab", ["--sync-metered"] * (mode == "metered"))
    a, b = site.create(hub=hub)
    eventually("the hub becomes the witness", lambda: a.command("pair", "set", "--witness", "hub").returncode == 0)
    time.sleep(65)
    totals = []  # one for every 10 s
    daily = measure(site, a, lambda: totals.append(carried()))
    require("a metered pair uses at most 3 MB a day", daily <= 3 or mode != "metered" or OTHER_HUB)
    # On a busy machine, polls time out and are repeated on new connections.
    quietest = min(after - before for before, after in zip(totals, totals[6:])) * 1440 / 1e6
    require(f"the quietest minute has no handshake: {quietest:.1f} MB a day",
            quietest <= (15 if hub.store is hub else 18) or OTHER_HUB)
    if hub.store is hub:
        hub.stop()
        shutil.rmtree(hub.directory / "witness")
        hub.start()
        eventually("the pair registers again", lambda: list(hub.directory.glob("witness/[0-9a-f]*")))
    site.fail_over()


def relay(source, target, line):
    """Forwards one direction of a connection, as a proxy with an unlimited buffer does."""
    waiting = queue.Queue()

    def read():
        with contextlib.suppress(OSError):
            while data := source.recv(1000):
                waiting.put((time.monotonic() + line["delay"], data))
        waiting.put(None)
    threading.Thread(target=read, daemon=True).start()
    with contextlib.suppress(OSError):
        for due, data in iter(waiting.get, None):
            time.sleep(max(0, due - time.monotonic()) + len(data) * 8 / line["rate"])
            target.sendall(data)
        target.shutdown(socket.SHUT_RDWR)


def buffered(site, way):
    """Pings wait in a proxy behind a minute of data, at 16 kbit/s with 800 ms of delay in each direction."""
    hub, line = start_hub(site), {"rate": 1e9, "delay": 0}
    target, hub.sync_address = tuple(hub.sync_address.split(":")), free_address()
    listener = socket.create_server(("127.0.0.1", int(hub.sync_address.split(":")[1])))

    def serve():
        while True:
            ends = listener.accept()[0], socket.create_connection(target)
            for direction in ends, ends[::-1]:
                threading.Thread(target=relay, args=(*direction, line), daemon=True).start()
    threading.Thread(target=serve, daemon=True).start()
    shop = start_shop(site, hub)
    line.update(rate=16000, delay=0.8)
    sides = (shop, PREFIX), (hub.store, TWIN + PREFIX)
    (sender, prefix), receiver = sides if way == "up" else sides[::-1]
    sender.call("kv/put", key=encode(prefix + "large"), value=base64.b64encode(os.urandom(120000)).decode())
    require("the transfer ends",
            happens(lambda: values(*receiver) or "sync: disconnected" in hub.log.read_text(), 400))
    require("the connection stays open", "sync: disconnected" not in hub.log.read_text() + shop.log.read_text())


ALL = "idle:default idle:metered refused:removed refused:paused pair:default pair:metered buffered:up buffered:down"
sys.exit(run_all(globals(), sys.argv[2:] or ALL.split()))
