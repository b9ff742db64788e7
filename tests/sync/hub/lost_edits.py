#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""lost_edits.py KEDGE [SCENARIO...] : a site and its hub warn about a lost edit after an hour, until it is accepted.

The scenarios old_peer and old_data need release 0.7.0 in OLD_KEDGE."""
import json
import os
import pathlib
import struct
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import (KEDGE, PREFIX, ROOT, TWIN, Etcd, Hub, Member, alerts, get, old_program, run_all,  # noqa: E402
                      status, values)

ALERT, KEY = "KedgeEditLost", "configmaps/shop/app"


class Sides:
    """A hub and a site with a common date, which the test sets."""

    def __init__(self, site, kind="sqlite", old=()):
        self.clocks, library = site.directory / "clocks", site.directory / "shift.so"
        subprocess.run([os.environ.get("CC", "cc"), "-O1", "-shared", "-fPIC", "-o", library,
                        ROOT / "tests/faults/clock/shift.c"], check=True)
        self.clocks.write_bytes(bytes(24))
        self.etcd = Etcd(site, "etcd") if kind == "etcd" else None
        site.launcher = ["env", f"LD_PRELOAD={library}", f"KEDGE_TEST_CLOCKS={self.clocks}"]
        self.both = self.hub, self.shop = Hub(site), Member(site, "shop")
        for name in old:
            getattr(self, name).program = old_program()
        if self.etcd:
            self.etcd.start()
            self.hub.flags += ["--sync-etcd", self.etcd.address]
        self.twin = self.etcd or self.hub
        self.hub.start()
        eventually("the hub runs", lambda: status(self.hub).get("etcd", "good") == "good" and status(self.hub))
        self.hub.invite(self.shop)
        self.shop.start()

    def set_minutes(self, minutes):
        with open(self.clocks, "r+b") as file:
            file.write(struct.pack("=q", 60 * minutes))

    def put(self, server, color):
        server.put((TWIN if server is self.twin else "") + PREFIX + "app", json.dumps(
            {"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "app", "uid": "1"}, "data": {"x": color}},
            separators=(",", ":")))

    def show(self, color):
        eventually(f"both sides show {color}", lambda: color in values(self.shop, PREFIX).get("app", "")
                   and color in values(self.twin, TWIN + PREFIX).get("app", ""))

    def lose_edit(self):
        self.put(self.twin, "grey")
        self.show("grey")
        self.shop.must("pause")
        eventually("the site disconnects", lambda: status(self.shop)["peers"][0]["state"] == "not linked")
        self.put(self.twin, "red")
        self.put(self.shop, "blue")
        self.shop.must("resume")
        eventually("both sides list the conflict", lambda: all(map(conflicts, self.both)))

    def restart(self, program=None):
        for server in self.both:
            server.stop()
            server.program = program or server.program
            server.start()
        eventually("both servers answer", lambda: all(map(status, self.both)))

    def warn(self, is_expected=True):
        eventually(f"whether both sides warn is {is_expected}",
                   lambda: all(status(server) and (ALERT in alerts(server)) == is_expected for server in self.both))


def conflicts(server):
    return json.loads(server.command("conflicts", "list", "--output", "json").stdout or "{}").get("conflicts")


def warning(site, kind, acknowledger):
    sides = Sides(site, kind)
    sides.lose_edit()
    sides.set_minutes(55)
    require("no side warns early", not happens(lambda: any(ALERT in alerts(server) for server in sides.both), 12))
    sides.put(sides.shop, "green")
    sides.show("green")
    sides.set_minutes(61)
    sides.restart()
    sides.warn()
    for server, name in (sides.shop, "kedge_problem{"), (sides.hub, "kedge_site_problem{"):
        problem = next(row for row in status(server)["problems"] if row["alert"] == ALERT)
        require(f"the problem names the object and the remedy: {problem}",
                KEY in json.dumps(problem) and "conflicts acknowledge" in json.dumps(problem))
        eventually("a metric has the problem", lambda: any(
            line.startswith(name) and ALERT in line for line in get(server, "metrics").splitlines()))
    eventually("the Site object has the problem",
               lambda: ALERT in values(sides.hub, "/registry/kedge.dev/sites/").get("shop", ""))
    done = getattr(sides, acknowledger).ask("conflicts", "acknowledge", "--all", "--site", "shop")
    require(f"the command names the object: {done}", done["keys"] == [KEY])
    sides.warn(False)


def old_peer(site, old):
    sides = Sides(site, old=[old])
    new = sides.hub if old == "shop" else sides.shop
    sides.lose_edit()
    sides.put(new, "green")
    sides.show("green")
    sides.set_minutes(61)
    eventually("the newer side warns", lambda: ALERT in alerts(new))
    new.must("conflicts", "acknowledge", KEY)
    eventually("its warning ends", lambda: ALERT not in alerts(new))
    require("the older side gets no unknown message", "malformed" not in getattr(sides, old).log.read_text())


def old_data(site):
    sides = Sides(site, old=["hub", "shop"])
    sides.lose_edit()
    sides.restart(KEDGE)
    eventually("both sides find the lost edit", lambda: all('"lost-edits"' in json.dumps(status(server))
                                                            for server in sides.both))
    sides.set_minutes(61)
    sides.warn()
    sides.shop.must("conflicts", "acknowledge", KEY)
    sides.warn(False)
    sides.restart(old_program())
    eventually("the older release lists the conflict again", lambda: all(map(conflicts, sides.both)))
    sides.put(sides.shop, "green")
    sides.show("green")


SCENARIOS = ["warning:sqlite:hub", "warning:etcd:shop", "old_peer:hub", "old_peer:shop", "old_data"]
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
