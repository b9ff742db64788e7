#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Sites learn the addresses of their hub: addresses.py KEDGE [SCENARIO...]"""
import contextlib
import json
import pathlib
import select
import socket
import socketserver
import subprocess
import sys
import threading
import uuid

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machine_reports import Sender, hub_on_etcd, second_hub  # noqa: E402
from machines import (KEDGE, PREFIX, Hub, Member, becomes_healthy, hub_and_site, run_all,  # noqa: E402
                      start_hub, status, values)

BOOK = "sync/box._addresses"


def restart(member, program=None):
    member.stop()
    member.program = program or member.program
    member.start()
    eventually("the server restarts", lambda: status(member))


def configure(hub, *advertised, listen=None):
    hub.sync_address = listen or hub.sync_address
    hub.flags = ["--sync-listen", hub.sync_address, "--sync-advertise", ",".join(advertised)]
    restart(hub)


def add(site, hub, name, *addresses, join=()):
    member = Member(site, name)
    member.must("join", hub.ask("site", "add", name, *[f"--address={at}" for at in addresses])["token"], *join)
    member.start()
    syncs(member, hub, name)
    return member


def syncs(member, hub, name="shop"):
    key = uuid.uuid4().hex
    member.put(PREFIX + key)
    eventually(f"{name} syncs with {hub.directory.name}", lambda: key in values(hub, f"/sites/{name}{PREFIX}"))


def knows(member, *addresses):
    eventually(f"{member.directory.name} knows {addresses}",
               lambda: status(member).get("known-addresses") == ",".join(addresses))


def shows(hub, **states):
    eventually(f"the hub shows {states}",
               lambda: {row["name"]: row.get("hubAddresses") for row in hub.ask("site", "list")} == states)


def reports(hub, **names):
    """The keywords are severities."""
    eventually(f"the hub reports {names}", lambda: names == {
        problem["severity"]: problem["says"].split(": ")[-1].rstrip(".")
        for problem in status(hub).get("problems", []) if problem["alert"] == "KedgeSitesLackAddresses"})


def tokens(site):
    hub, other = Hub(site), site.new_address()
    hub.flags += ["--sync-advertise", f"{hub.sync_address},{other}"]
    hub.start()
    eventually("the hub runs", lambda: status(hub))
    hub.must("site", "add", "special", "--address", site.new_address())
    knows(add(site, hub, "shop"), hub.sync_address, other)
    shows(hub, shop="current", special=None)
    require("the table has the state", "current" in hub.must("site", "list"))
    require("the state is no problem", "hub-addresses" not in hub.must("status"))


def move(site):
    hub, shop = hub_and_site(site)
    old, new = hub.sync_address, site.new_address()
    syncs(shop, hub)
    pinned = add(site, hub, "pinned", join=["--hub", old])
    shows(hub, shop=None, pinned=None)
    configure(hub, new)
    shows(hub, shop="current", pinned="outdated")
    eventually("the Site object has the state", lambda: [
        json.loads(card)["status"].get("hubAddresses")
        for card in values(hub, "/sites/shop/registry/kedge.dev/sites/").values()] == ["current"])
    require("a pinned site learns nothing", "known-addresses" not in status(pinned))
    pinned.stop()
    hub.must("site", "remove", "pinned")
    shop.stop()
    configure(hub, new, listen=new)
    shows(hub, shop="current", pinned=None)
    Sender(shop).expect("sent")
    shop.start()
    knows(shop, new, old)
    for wrong in site.new_address(), site.new_address():
        configure(hub, wrong)
        knows(shop, new, old, wrong)
        shop.kill()
        shop.start()
        syncs(shop, hub)
    found = [line.split()[0] for line in shop.command("doctor").stdout.splitlines()
             if any(f"{at} is" in line for at in (new, old, wrong))]
    require(f"the doctor checks all addresses: {found}", found == ["ok", "note", "note"])
    identity = (shop.directory / "sync/site.pem").read_text()
    hub.must("site", "rotate-ca", "--begin")
    eventually("the site renews its certificate", lambda: (shop.directory / "sync/site.pem").read_text() != identity)


def silent_addresses(site):
    hub, shop = hub_and_site(site)
    silent = [socket.create_server(("127.0.0.1", 0)) for _ in range(8)]
    configure(hub, *["%s:%d" % listener.getsockname() for listener in silent])
    shows(hub, shop="current")
    hub.stop()
    eventually("the site tries two fallbacks", lambda: len(select.select(silent, [], [], 0)[0]) >= 2)
    require("the status names the address that worked", status(shop)["hub"].startswith(hub.sync_address))
    hub.start()
    syncs(shop, hub)
    require("the site returns before it has tried all fallbacks", len(select.select(silent, [], [], 0)[0]) < 8)


def unwritable(site):
    hub, shop = hub_and_site(site)
    (shop.directory / BOOK).mkdir()
    configure(hub, site.new_address())
    eventually("the write fails", lambda: "cannot store the hub's addresses" in shop.log.read_text())
    syncs(shop, hub)
    shows(hub, shop="outdated")
    (shop.directory / BOOK).rmdir()
    shows(hub, shop="current")


def idle(site):
    hub, shop = hub_and_site(site)
    configure(hub, site.new_address())
    shows(hub, shop="current")
    syncs(shop, hub)
    trace = site.directory / "trace"
    with trace.open("w") as out, subprocess.Popen([KEDGE, "trace", "--data-dir", hub.directory], stdout=out) as tracer:
        try:
            eventually("the trace shows health reports", lambda: trace.read_text().count("health") >= 3)
        finally:
            tracer.terminate()
    require("an idle link carries no hello", "hello" not in trace.read_text())


def pair_as_hub(site):
    one, two, special = (site.new_address() for _ in range(3))
    site.flags = {"a": ["--sync-listen", one], "b": ["--sync-listen", two]}
    a, b = site.create(witness=True)
    shop, offline = add(site, a, "shop", one), add(site, a, "offline", one)
    reports(a, unknown="offline, shop")
    becomes_healthy(a)
    a.must("site", "add", "new", "--address", special, "--address", two)
    require("the addresses of another site do not spread", not happens((shop.directory / BOOK).exists, 4))
    offline.stop()
    a.must("site", "add", "new", "--address", one, "--address", two)
    shows(a, shop="current", offline="outdated", new=None)
    reports(a, warning="offline")
    offline.start()
    reports(a)
    a.must("site", "add", "new", "--address", special, "--address", one)
    require("they displace nothing", not happens(lambda: special in (shop.directory / BOOK).read_text(), 4))
    offline.stop()
    configure(b, one, two, listen=two)
    eventually("the members report their difference", lambda: "sync-advertise" in json.dumps(a.status()))
    site.lead(a)
    a.kill()
    syncs(shop, b)
    shows(b, shop="current", offline="current", new=None)


def pair_at_site(site):
    """After its move, the hub is still the witness of the pair, and the other member finds it."""
    new = site.new_address()
    hub = start_hub(site, "--sync-advertise", new)
    a, b = site.a, site.b = Member(site, "a"), Member(site, "b")
    hub.invite(a)
    b.must("pair", "join", a.ask("pair", "create", "--address", site.new_address(), "--witness", "hub")["token"])
    site.start()
    eventually("both members have the list", lambda: all(new in (at.directory / BOOK).read_text() for at in (a, b)))
    becomes_healthy(a, b)
    leader, follower = site.in_sync()
    hub.stop()
    leader.kill()
    configure(hub, new, listen=new)
    follower.becomes("leads alone")
    syncs(follower, hub)


def shared_etcd(site):
    etcd, one = hub_on_etcd(site)
    two, shop = second_hub(site, one, etcd), Member(site, "shop")
    one.invite(shop)
    shop.start()
    for hub in one, two:
        hub.flags += ["--sync-advertise", f"{one.sync_address},{two.sync_address}"]
        restart(hub)
        eventually("the hubs compare their lists", lambda: ("addresses-differ" in status(one)) == (hub is one))
    shows(one, shop="current")
    shows(two, shop="current")
    one.stop()
    syncs(shop, etcd)


def proxy(site):
    class Tunnel(socketserver.BaseRequestHandler):
        def handle(self):
            client = self.request
            if reachable.encode() not in client.recv(4096):
                return client.sendall(b"HTTP/1.0 403 Forbidden\r\n\r\n")
            with contextlib.suppress(OSError), socket.create_connection(tuple(hub.sync_address.split(":"))) as server:
                client.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
                while data := (ready := select.select([client, server], [], [])[0][0]).recv(65536):
                    (server if ready is client else client).sendall(data)

    tunnels = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel)
    tunnels.daemon_threads = True
    threading.Thread(target=tunnels.serve_forever, daemon=True).start()
    site.flags["shop"] = ["--sync-proxy", "http://%s:%d" % tunnels.server_address]
    behind_proxy = site.new_address()  # Nothing listens there.
    hub = start_hub(site, "--sync-advertise", behind_proxy)
    reachable = hub.sync_address
    shop = add(site, hub, "shop", reachable)
    shows(hub, shop="current")
    reachable = behind_proxy
    restart(hub)
    syncs(shop, hub)


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "move", "pair_as_hub", "pair_at_site", "shared_etcd", "unwritable", "idle", "silent_addresses", "proxy",
        "tokens"], parallel=4))
