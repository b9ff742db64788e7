#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deleted_database.py KEDGE [SCENARIO...] : kedge.db is deleted while the server runs.

Each scenario follows the remedy of `kedge status`, or the steps of docs/how-to/repair-data.md that it names. No
acknowledged write may be lost, and the server must stay the same site, hub or member.
"""
import shutil
import subprocess
import sys

import lib  # noqa: F401 (sets the path of the modules below)
from checks import eventually, require
from machines import KEDGE, PREFIX, TWIN, becomes_healthy, hub_and_site, run_all, status

EARLIER, BEFORE, AFTER = PREFIX + "earlier", PREFIX + "before", PREFIX + "after"
LOCAL = "/local"  # does not replicate


def remedies(server):
    return [problem["do"] for problem in status(server).get("problems", []) if "`kedge.db`" in str(problem)]


def delete_database(server):
    """Returns the remedy."""
    server.put(BEFORE)
    server.put(LOCAL)
    (server.directory / "kedge.db").unlink()
    server.put(AFTER)
    eventually("the status reports the file", lambda: remedies(server))
    return remedies(server)[0]


def replace_by_import(site, server):
    """The steps of the manual. Only the database is replaced, so the server keeps its identity."""
    rescued, old_files = site.directory / "rescued", site.directory / "old-files"
    subprocess.run([KEDGE, "import", "--endpoints", server.address, "--data-dir", rescued], check=True,
                   capture_output=True)
    server.stop()
    old_files.mkdir()
    for name in "kedge.db-wal", "kedge.db-shm":
        if (server.directory / name).exists():
            shutil.move(server.directory / name, old_files)
    shutil.copy(rescued / "kedge.db", server.directory)
    server.start()


def disconnected_site(site):
    hub, shop = hub_and_site(site)
    shop.put(EARLIER)
    eventually("the twin has the key", lambda: TWIN + EARLIER in hub.keys())
    hub.stop()
    require("the remedy names the manual", "repair-data.md" in delete_database(shop))
    replace_by_import(site, shop)
    require("the site serves all keys without its hub", {EARLIER, BEFORE, AFTER, LOCAL} <= shop.keys())
    hub.start()
    eventually("the twin gets them", lambda: {TWIN + EARLIER, TWIN + BEFORE, TWIN + AFTER} <= hub.keys())
    require("the site keeps them", {EARLIER, BEFORE, AFTER, LOCAL} <= shop.keys())
    becomes_healthy(hub, shop)


def hub_without_its_site(site):
    hub, shop = hub_and_site(site)
    shop.put(EARLIER)
    eventually("the twin has the key", lambda: TWIN + EARLIER in hub.keys())
    shop.stop()
    require("the remedy names the manual", "repair-data.md" in delete_database(hub))
    hub.put(TWIN + AFTER)
    replace_by_import(site, hub)
    shop.start()
    eventually("the site gets the cloud's write", lambda: {EARLIER, AFTER} <= shop.keys())
    require("the hub keeps its keys", {TWIN + EARLIER, TWIN + AFTER, BEFORE, AFTER, LOCAL} <= hub.keys())
    becomes_healthy(hub, shop)


def leader_whose_follower_is_lost(site):
    leader, follower = site.create(witness=True)
    follower.stop()
    leader.becomes("leads alone")
    delete_database(leader)
    replace_by_import(site, leader)
    leader.becomes("waits")
    leader.must("pair", "promote", "--force")
    require("the leader serves all keys", {"old", BEFORE, AFTER, LOCAL} <= leader.keys())


def leader_whose_follower_returns(site):
    leader, follower = site.create(witness=True)
    follower.stop()
    leader.becomes("leads alone")
    remedy = delete_database(leader)
    require(f"the remedy relies on the other member: {remedy}", "`in sync`" in remedy and "import" not in remedy)
    follower.start()
    site.in_sync()
    leader.stop()
    leader.start()
    eventually("the member has a database again", lambda: leader.role() == "follows")
    site.serves("old", BEFORE, AFTER, LOCAL)
    follower.must("pair", "acknowledge")
    becomes_healthy(leader, follower)


SCENARIOS = "disconnected_site hub_without_its_site leader_whose_follower_is_lost leader_whose_follower_returns".split()
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
