#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""resyncs.py KEDGE [--long | SCENARIO...] : changes the release of a server in the middle of a full resync.

OLD_KEDGE is release 0.5.0, which merges a resync page by page. The argument of each scenario names the receiver.
"""
import contextlib
import pathlib
import random
import signal
import sqlite3
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import Failed, eventually, require  # noqa: E402
from freezing import freeze  # noqa: E402
from machines import KEDGE, PREFIX, TWIN, Member, Site, encode, old_program, run_all, start_hub, status  # noqa: E402

OLD = old_program()
ATTEMPTS = 5
STEPS_MAX = 30000
OBJECTS = 40


class Resync:
    """The first sync of a site, in which one side has all the objects."""

    def __init__(self, site, receiver, program, size):
        site.program = program
        self.hub, self.shop = start_hub(site), Member(site, "shop")
        self.hub.invite(self.shop)
        self.prefixes = {self.hub: TWIN + PREFIX, self.shop: PREFIX}
        self.receiver, self.sender = (self.shop, self.hub) if receiver == "site" else (self.hub, self.shop)
        if receiver == "twin":
            self.hub.stop()
            self.shop.start()
        self.expected = {}
        for number in range(OBJECTS):
            self.put(self.sender, str(number), random.randbytes(size // 2).hex())
        self.start(self.receiver, program)

    def start(self, server, program):
        server.program = program
        server.start()

    def put(self, server, name, value):
        server.put(self.prefixes[server] + name, value)
        self.expected[name] = value

    def delete(self, server, name):
        server.call("kv/deleterange", key=encode(self.prefixes[server] + name))
        del self.expected[name]

    def served(self, server=None):
        server = server or self.receiver
        prefix = self.prefixes[server]
        return sorted(key.removeprefix(prefix) for key in server.keys() if key.startswith(prefix))

    def is_complete(self, server):
        return self.served(server) == sorted(self.expected) and all(
            server.call("kv/range", key=encode(self.prefixes[server] + name))["kvs"][0]["value"] == encode(value)
            for name, value in self.expected.items())

    def progress(self):
        """The numbers of staged keys, merged keys and unfinished reveals in the receiver's database."""
        count = "(SELECT count(DISTINCT {1}) FROM {0} WHERE instr({1}, ?))".format
        path = f"file:{self.receiver.directory}/kedge.db?mode=ro"
        try:
            with contextlib.closing(sqlite3.connect(path, timeout=0, uri=True)) as db:
                return db.execute(f"SELECT {count('state', 'name')}, {count('log', 'key')}, {count('state', 'name')}",
                                  [PREFIX.encode(), PREFIX.encode(), b"peer/reveal"]).fetchone()
        except sqlite3.OperationalError:  # The database is locked, or does not exist yet.
            return 0, 0, 0

    def interrupt(self, is_wanted):
        """Runs the receiver in short steps, and kills both sides. Returns whether it has left the wanted state."""
        for _ in range(STEPS_MAX):
            freeze(self.receiver.process)
            progress = self.progress()
            if is_wanted(*progress) or progress[1] == OBJECTS:
                break
            self.receiver.process.send_signal(signal.SIGCONT)
            time.sleep(0.003)
        self.receiver.kill()
        self.sender.kill()
        return is_wanted(*self.progress())

    def converges(self):
        eventually("the site is in sync", lambda: any(
            row["state"] == "even" for row in status(self.shop).get("peers", [])))
        for server in self.prefixes:
            eventually(f"{server.directory.name} has every write", lambda: self.is_complete(server))
            require("there is no conflict", not server.ask("conflicts", "list")["conflicts"])
            server.must("check")


def interrupted(site, receiver, program, is_wanted, size=100000):
    """On a busy machine, one step can be long enough to pass the wanted state."""
    for attempt in range(ATTEMPTS):
        place = Site(site.directory / str(attempt))
        place.machines = site.machines
        resync = Resync(place, receiver, program, size)
        if resync.interrupt(is_wanted):
            return resync
    raise Failed("the resync is interrupted in the wanted state")


def half_merged(site, receiver):
    """This release finishes the resync, and keeps what clients did to the keys that had arrived."""
    resync = interrupted(site, receiver, OLD, lambda staged, merged, reveals: 3 <= merged < OBJECTS)
    resync.start(resync.receiver, KEDGE)
    deleted, edited, deleted_by_sender, *_ = resync.served()
    resync.delete(resync.receiver, deleted)
    resync.put(resync.receiver, edited, "edited")
    resync.receiver.stop()
    resync.start(resync.sender, OLD)
    resync.put(resync.sender, "new", "new")
    resync.delete(resync.sender, deleted_by_sender)
    resync.receiver.start()
    resync.converges()


def staged(site, receiver):
    """The old release ignores staged values. They are outdated when this release needs its next resync."""
    resync = interrupted(site, receiver, KEDGE, lambda staged, merged, reveals: staged >= 3 and not merged)
    resync.start(resync.receiver, OLD)
    require("no staged value is served", not resync.served())
    resync.sender.start()
    resync.converges()
    for number in range(OBJECTS):
        if number % 4:
            resync.put(resync.sender, str(number), "edited")
        else:
            resync.delete(resync.sender, str(number))
    resync.converges()
    resync.receiver.stop()
    resync.receiver.move_to_new_disk()
    resync.start(resync.receiver, KEDGE)
    resync.put(resync.sender, "new", "new")
    resync.converges()
    eventually("nothing stays staged", lambda: resync.progress()[:2] > (0, 0) and not resync.progress()[0])


def half_revealed(site, receiver):
    """The old release refuses the database of a site, or the sync of a twin. This one finishes without the peer."""
    resync = interrupted(site, receiver, KEDGE, lambda staged, merged, reveals: reveals,
                         900000 if receiver == "site" else 300000)
    server, before = resync.receiver, resync.progress()
    resync.start(server, OLD)
    if receiver == "site":
        eventually("the old release exits", lambda: not server.is_running())
        require("it reports a failure", server.process.returncode > 0)
    else:
        eventually("the old release does not sync the twin", lambda: any(
            row["site"] == "shop" and row["engine"] == "failed" for row in status(server).get("sites", [])))
        server.stop()
    require("it has left the merge as it was", resync.progress() == before)
    resync.start(server, KEDGE)
    if receiver == "site":
        require("the first response has all objects", len(resync.served()) == OBJECTS)
    eventually("the merge is finished", lambda: resync.progress() == (0, OBJECTS, 0))
    server.stop()
    resync.start(server, OLD)
    resync.sender.start()
    resync.converges()


SHORT = ["half_revealed:site", "half_revealed:twin", "staged:twin", "half_merged:site"]
LONG = [f"{name}:{side}" for name in ("half_revealed", "staged", "half_merged") for side in ("site", "twin")]
sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SHORT, parallel=4))
