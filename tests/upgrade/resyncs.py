#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""resyncs.py KEDGE [--long | SCENARIO...] : changes the release of a server in the middle of a full resync.

The arguments of each scenario name the receiver, and the release that it has first: `old` is the one in OLD_KEDGE.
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

RELEASES = {"old": (old_program(), KEDGE), "new": (KEDGE, old_program())}  # before and after the change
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


def staged(site, receiver, first):
    """The other release serves no staged value, and finishes the resync with what the sender has changed since."""
    before, after = RELEASES[first]
    resync = interrupted(site, receiver, before, lambda staged, merged, reveals: staged >= 3 and not merged)
    resync.start(resync.receiver, after)
    require("no staged value is served", not resync.served())
    resync.receiver.stop()
    resync.sender.start()
    require("the sender has all objects", len(resync.served(resync.sender)) == OBJECTS)
    for number in range(OBJECTS):
        if number % 4:
            resync.put(resync.sender, str(number), "edited")
        else:
            resync.delete(resync.sender, str(number))
    resync.receiver.start()
    resync.converges()
    eventually("nothing stays staged", lambda: resync.progress()[:2] > (0, 0) and not resync.progress()[0])


def half_revealed(site, receiver, first):
    """The other release finishes the merge without the peer."""
    before, after = RELEASES[first]
    resync = interrupted(site, receiver, before, lambda staged, merged, reveals: reveals,
                         900000 if receiver == "site" else 300000)
    resync.start(resync.receiver, after)
    if receiver == "site":
        require("the first response has all objects", len(resync.served()) == OBJECTS)
    eventually("the merge is finished", lambda: resync.progress() == (0, OBJECTS, 0))
    resync.receiver.stop()
    resync.start(resync.receiver, before)
    resync.sender.start()
    resync.converges()


SHORT = ["half_revealed:site:new", "half_revealed:twin:old", "staged:twin:new", "staged:site:old"]
LONG = [f"{name}:{side}:{first}" for name in ("half_revealed", "staged") for side in ("site", "twin")
        for first in RELEASES]
sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SHORT, parallel=4))
