#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""mismatch.py KEDGE [--long | SCENARIO...] : sync does not spread damage that a server's own check cannot see."""
import contextlib
import pathlib
import re
import sqlite3
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import (EVENT, PREFIX, TWIN, Etcd, Member, alerts, encode, metric, old_program, run_all,  # noqa: E402
                      start_hub, status)
from recovery import delete, destroy, objects, serve, start, write  # noqa: E402

COMPARE_OFTEN = ["--sync-compare-interval", "1s"]
COMPARE_NEVER = ["--sync-compare-interval", "0"]
INTACT = {"lost": "1", "outdated": "2", "later": "1"}
DAMAGED = {"outdated": "1", "revived": "1", "later": "1"}
NAMES = {"lost", "outdated", "revived"}


def row(server):
    answer = status(server)
    return next(iter(answer.get("sites") or answer.get("peers") or []), {})


def pending(server):
    """What an approval would do to each object."""
    listed = server.ask("pending", "list", "--site", "shop")["pending"]
    return {entry["key"].rpartition("/")[2]: entry["approve"] for entry in listed}


def connect(site, *hub_flags, old=None):
    hub, shop = start_hub(site, *hub_flags), Member(site, "shop")
    hub.prefix, shop.prefix = TWIN + PREFIX, PREFIX
    if old == "hub":
        hub.stop()
        hub.program = old_program()
        start(hub)
    if old == "site":
        shop.program = old_program()
    hub.invite(shop)
    start(shop)
    return hub, shop


@contextlib.contextmanager
def database(server):
    server.stop()
    with contextlib.closing(sqlite3.connect(server.directory / "kedge.db")) as connection, connection:
        yield connection


def is_swept(server):
    with contextlib.closing(sqlite3.connect(f"file:{server.directory}/kedge.db?mode=ro", uri=True)) as db:
        settings = dict(db.execute("SELECT name, value FROM settings"))
    return settings.get("swept_revision", 0) >= settings["compact_revision"]


def damage(hub, shop, victim):
    """Leaves the victim stopped. Its database has no sum of its rows, as after a compaction by release 0.6.0."""
    for name in NAMES:
        write(shop, name, "1")
    serve(dict.fromkeys(NAMES, "1"), hub)
    keys = {name: (victim.prefix + name).encode() for name in NAMES}
    with database(victim) as db:
        old_rows = db.execute("SELECT * FROM log WHERE key IN (?, ?)", (keys["outdated"], keys["revived"])).fetchall()
    start(victim)
    write(shop, "outdated", "2")
    delete(shop, "revived")
    serve({"lost": "1", "outdated": "2"}, hub)
    victim.call("kv/compaction", revision=victim.revision())
    shop.put(EVENT, "{}")  # The log keeps its rows until the peer has acknowledged later ones of each group.
    write(shop, "later", "1")
    serve(INTACT, hub)
    eventually("both are in sync", lambda: row(hub).get("status") == row(shop).get("status") == "in sync")
    eventually("the compaction is complete", lambda: is_swept(victim))
    with database(victim) as db:
        db.execute("DELETE FROM log WHERE key IN (?, ?, ?)", list(keys.values()))
        db.executemany("INSERT INTO log VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)", old_rows)
        db.execute("DELETE FROM settings WHERE name IN ('live_revision', 'live_sum')")


def reports(server, names=NAMES):
    eventually(f"{server.directory.name} names the keys in its status",
               lambda: {key.rpartition("/")[2] for key in row(server).get("mismatched-keys", [])} == names)
    eventually("the server is not in sync", lambda: row(server)["status"] == "mismatch")
    eventually("the server raises the alert", lambda: "KedgeSitesDiffer" in alerts(server))


def is_settled(server):
    return row(server).get("status") == "in sync" and "KedgeSitesDiffer" not in alerts(server)


def operator_decides(site, where):
    """Only the damaged side compares by itself."""
    hub, shop = connect(site)
    victim, intact = (hub, shop) if where == "hub" else (shop, hub)
    damage(hub, shop, victim)
    victim.flags = victim.flags + COMPARE_OFTEN
    start(victim)
    reports(victim)
    reports(intact)
    require("the text names the keys",
            re.search(r"warning: shop: The objects that differ include \S+/lost, ", hub.command("status").stdout))
    eventually("the hub offers to decide", lambda: "on either server" in hub.must("pending", "list", "--site", "shop"))
    eventually("the cached metrics show the mismatches", lambda: metric(hub, 'kedge_sync_held{site="shop"}'))
    require("the metric does not claim that they are in sync", metric(hub, 'kedge_sync_even{site="shop"}') == 0)
    write(shop, "up", "1")
    write(hub, "down", "1")
    others = {"up": "1", "down": "1"}
    serve(INTACT | others, intact)
    serve(DAMAGED | others, victim)
    intact.stop()
    start(intact)
    reports(intact)
    require("the list says what an approval does",
            pending(intact) == {"lost": "deletes it", "outdated": "changes it", "revived": "creates it"})
    for name in "outdated", "revived":
        difference = intact.ask("pending", "diff", f"configmaps/shop/{name}", "--site", "shop")
        require(f"the operator sees the peer's version: {difference}", difference["differences"])
    intact.must("pending", "reject", "--all", "--site", "shop")
    serve(DAMAGED | others | {"lost": "1"}, victim)
    require("--all has discarded nothing", set(pending(intact)) == {"outdated", "revived"})
    victim.must("pending", "approve", "configmaps/shop/outdated", "--site", "shop")
    delete(victim, "revived")
    serve(INTACT | others, victim, intact)
    eventually("the report ends", lambda: is_settled(hub) and is_settled(shop))


def newest_row_is_lost(site):
    """The hub remembers a row that the site lacks. That is no rollback, whose resync would bring a new write."""
    hub, shop = connect(site)
    shop.put(EVENT, "{}")
    eventually("the event arrives, whose acknowledgment holds back the sweep of later rows", hub.events)
    for name in "first", "lost":
        write(shop, name, "1")
        serve(objects(shop), hub)
    eventually("both are in sync", lambda: row(hub).get("status") == row(shop).get("status") == "in sync")
    shop.stop()
    hub.stop()
    start(shop)
    shop.call("kv/compaction", revision=shop.revision())
    with database(shop) as db:
        db.execute("DELETE FROM log WHERE key = ?", [(PREFIX + "lost").encode()])
        db.execute("DELETE FROM settings WHERE name IN ('live_revision', 'live_sum')")
    shop.flags = shop.flags + COMPARE_OFTEN
    start(shop)
    write(shop, "offline", "1")
    start(hub)
    # If the site had not stored the acknowledgment yet, the loss is a rollback, and the key returns.
    eventually("the key is held, or returns", lambda: row(hub).get("mismatched-keys") or "lost" in objects(shop))
    serve(dict.fromkeys(["first", "lost", "offline"], "1"), hub)


def both_check(site):
    """After its daily scan, each database gets a corrupt value that only a complete check reads."""
    site.flags["shop"] = COMPARE_NEVER
    hub, shop = connect(site, *COMPARE_NEVER)
    damage(hub, shop, hub)
    start(hub)
    for server in shop, hub:
        server.put("filler", "x" * 5000 + "DOOMED" + "x" * 5000)
        server.put("filler")
    write(shop, "up", "1")  # A comparison reads the log after the newest replicated row.
    eventually("the write arrives", lambda: "up" in objects(hub))
    shop.must("pause")
    shop.stop()
    hub.stop()
    shop.flags = COMPARE_OFTEN
    start(hub, shop)
    for server in shop, hub:
        eventually("the daily scan has passed", lambda: metric(server, "kedge_verified_timestamp_seconds"))
        destroy(server, "DOOMED", whole_page=False)
    shop.must("resume")
    for server in shop, hub:
        eventually(f"{server.directory.name} checks its database",
                   lambda: "the database is corrupt" in server.log.read_text())
        require("the mismatch has caused the check",
                "a key differs at the peer" in server.log.read_text().partition("the database is corrupt")[0])


def old_peer(site, old, where):
    """The new release changes nothing, and protects an old peer once it has found the damage."""
    hub, shop = connect(site, old=old)
    new, peer = (shop, hub) if old == "hub" else (hub, shop)
    victim = peer if where == "old" else new
    damage(hub, shop, victim)
    for server in new, peer:
        server.stop()
        server.flags = server.flags + (COMPARE_OFTEN if server is new else COMPARE_NEVER)
        start(server)
    reports(new)
    peer.stop()
    peer.flags = peer.flags[:-2] + COMPARE_OFTEN
    start(peer)
    eventually("the old release has compared", lambda: row(peer).get("roots"))
    serve(DAMAGED if victim is new else INTACT, new)
    require("the intact versions survive", INTACT.items() <= objects(peer if victim is new else new).items())
    for name in pending(new):
        new.must("pending", "approve" if victim is new else "reject", f"configmaps/shop/{name}", "--site", "shop")
    serve(INTACT, hub, shop)
    eventually("the report ends", lambda: is_settled(new))


def hub_on_etcd(site):
    """etcd loses an object together with its sync record."""
    etcd = Etcd(site, "etcd")
    etcd.start()
    etcd.prefix = TWIN + PREFIX
    hub, shop = connect(site, "--sync-etcd", "http://" + etcd.address, *COMPARE_OFTEN)
    write(shop, "lost", "1")
    serve({"lost": "1"}, etcd)
    eventually("the site is in sync", lambda: row(shop).get("status") == "in sync")
    hub.stop()
    for root in TWIN, "/sites.sync/shop/k":
        deleted = etcd.call("kv/deleterange", key=encode(root + PREFIX + "lost")).get("deleted")
        require(f"etcd had the key below {root}", deleted)
    start(hub)
    reports(shop, {"lost"})
    reports(hub, {"lost"})
    serve({"lost": "1"}, shop)
    hub.stop()
    start(hub)
    reports(hub, {"lost"})
    hub.must("pending", "approve", "--all", "--site", "shop")
    serve({"lost": "1"}, etcd, shop)
    eventually("the report ends", lambda: is_settled(hub) and is_settled(shop))


QUICK = "operator_decides:site operator_decides:hub newest_row_is_lost both_check".split()
LONG = "hub_on_etcd old_peer:site:old old_peer:site:new old_peer:hub:old old_peer:hub:new".split()

if __name__ == "__main__":
    sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
