#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deleted_database.py KEDGE [SCENARIO...] : kedge.db is deleted or replaced while the server runs.

Each scenario follows the remedy of `kedge status`, or the steps of docs/how-to/repair-data.md that it names. No
acknowledged write may be lost, and the server must stay the same site, hub or member.
"""
import contextlib
import fcntl
import shutil
import sys

from lib import put_files_back
from checks import eventually, happens, require
from machines import (PREFIX, TWIN, Member, alerts, becomes_healthy, encode, hub_and_site, metric, run_all, single,
                      status, values)

BEFORE, AFTER = PREFIX + "before", PREFIX + "after"
LOCAL = "/local"  # does not replicate


def remedies(server):
    return [problem["do"] for problem in status(server).get("problems", []) if "`kedge.db`" in str(problem)]


def delete_database(server, names=("kedge.db",)):
    """Returns the remedy."""
    server.put(BEFORE)
    server.put(LOCAL)
    for name in names:
        (server.directory / name).unlink()
    server.put(AFTER)
    eventually("the status reports the file", lambda: remedies(server))
    advice = {problem["do"] for problem in status(server)["problems"] if "`kedge.db" in str(problem)}
    require(f"no other missing file has the advice to restart: {advice}", len(advice) == 1)
    return remedies(server)[0]


def in_an_outage(site, victim, lost="kedge.db"):
    """Both sides edit and delete while they are apart. The result must be the same as without the accident."""
    hub, shop = hub_and_site(site)
    for name in "site-edit", "hub-edit", "site-delete", "hub-delete":
        shop.put(PREFIX + name, "old")
    eventually("the twin has the keys", lambda: len(values(hub, TWIN + PREFIX)) == 4)
    hub.stop()
    shop.put(PREFIX + "site-edit", "new")
    shop.call("kv/deleterange", key=encode(PREFIX + "site-delete"))
    shop.stop()
    hub.start()
    hub.put(TWIN + PREFIX + "hub-edit", "new")
    hub.call("kv/deleterange", key=encode(TWIN + PREFIX + "hub-delete"))
    server, other = (shop, hub) if victim == "site" else (hub, shop)
    if server is shop:
        hub.stop()
        shop.start()
    require("the remedy names the manual", "repair-data.md" in delete_database(server, lost.split(",")))
    put_files_back(server)
    require("the server has its keys before the other returns", {BEFORE, AFTER, LOCAL} <= server.keys())
    other.start()
    expected = {"site-edit": "new", "hub-edit": "new", **({"before": "", "after": ""} if server is shop else {})}
    eventually("both sides have each edit and each deletion",
               lambda: values(shop, PREFIX) == values(hub, TWIN + PREFIX) == expected)
    becomes_healthy(hub, shop)


def commands_refuse(site, server):
    for words in ("snapshot", "save", site.directory / "later.db"), ("check",):
        done = server.command(*words)
        require(f"{words[0]} fails and names the cause: {done}",
                done.returncode and "was deleted or replaced" in done.stdout + done.stderr)


def replaced(site, old_file="deleted"):
    """A second database under the same name would share the WAL and its index, and reset them under the server."""
    _, shop = hub_and_site(site)
    shop.put(BEFORE)
    shop.must("snapshot", "save", site.directory / "backup.db")
    shop.put(LOCAL)
    if old_file == "moved":
        (shop.directory / "kedge.db").rename(site.directory / "kedge.db")
    (site.directory / "backup.db").rename(shop.directory / "kedge.db")
    index = (shop.directory / "kedge.db-shm").stat().st_size
    require("a request that needs a new connection fails", shop.command("conflicts", "list").returncode)
    require("the index of the WAL is intact", (shop.directory / "kedge.db-shm").stat().st_size == index)
    backup = (shop.directory / "kedge.db").read_bytes()
    commands_refuse(site, shop)
    shop.command("doctor")
    require("no command has folded the WAL into the backup", (shop.directory / "kedge.db").read_bytes() == backup)
    shop.put(AFTER)
    eventually("the status reports the file", lambda: remedies(shop))
    put_files_back(shop)
    require("the site has all keys", {BEFORE, AFTER, LOCAL} <= shop.keys())


def all_files_replaced(site):
    """No lock shows that the file is old, so a backup of it would look like a success."""
    _, shop = hub_and_site(site)
    shop.put(BEFORE)
    shop.must("snapshot", "save", site.directory / "backup.db")
    delete_database(shop, ("kedge.db", "kedge.db-wal", "kedge.db-shm"))
    commands_refuse(site, shop)
    (site.directory / "backup.db").rename(shop.directory / "kedge.db")
    commands_refuse(site, shop)
    put_files_back(shop)
    shop.must("snapshot", "save", site.directory / "later.db")
    require("the site has all keys", {BEFORE, AFTER, LOCAL} <= shop.keys())


def keeps_its_lock(site):
    """Commands tell by this lock whether the server has the file open, so its own check must not release it."""
    server = single(site)
    server.put(BEFORE)
    eventually("the server has checked itself", lambda: metric(server, "kedge_verified_timestamp_seconds"))
    with (server.directory / "kedge.db").open("r+b") as file, contextlib.suppress(BlockingIOError, PermissionError):
        fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        require("the database is still locked", False)


def with_another_problem(site):
    """The remedy for the hub's certificate is a restart, which has to wait for the rescue."""
    hub, _ = hub_and_site(site)

    def advice():
        return [problem["do"] for problem in status(hub)["problems"] if "hub.pem" in problem["says"]]

    (hub.directory / "sync/hub.pem").unlink()
    eventually("the status advises a restart", lambda: any(text.startswith("Run `systemctl") for text in advice()))
    delete_database(hub)
    require(f"that advice now begins with a warning: {advice()}", advice()[0].startswith("Do not stop or restart"))
    for command in "status", "doctor":
        text = hub.command(command).stdout
        require(f"{command} shows the rescue before the restart: {text}",
                0 <= text.find("Do not stop the server yet") < text.find("systemctl restart kedge"))


def stopped_anyway(site, lost, role="site"):
    """The operator does not follow the advice. No peer has the newest writes."""
    hub, shop = (None, single(site)) if role == "single" else hub_and_site(site)
    server, other = (hub, shop) if role == "hub" else (shop, hub)
    if other:
        shop.put(PREFIX + "synced")
        eventually("the site syncs", lambda: values(hub, TWIN + PREFIX))
        other.stop()
    delete_database(server, lost.split(","))
    server.stop()
    require("a repair names the better choice", "Start the server" in server.command("repair", "--accept-loss").stderr)
    server.start()
    require("the server has all keys", {BEFORE, AFTER, LOCAL} <= server.keys())
    if other:
        other.start()
        becomes_healthy(other)
        eventually("both sides agree", lambda: values(shop, PREFIX) == values(hub, TWIN + PREFIX))
        require("and keep all keys", {BEFORE, AFTER, LOCAL} <= server.keys())
    becomes_healthy(server)
    server.stop()
    require("no copy is left, and an ordinary stop saves none", not list(server.directory.glob("kedge.db.*")))


def stop_without_database(server):
    server.put(BEFORE)
    (server.directory / "kedge.db").unlink()
    server.put(AFTER)
    server.stop()


def copy_is_unwanted(site, why):
    server = single(site)
    server.put(LOCAL)
    if why == "restored":
        server.must("snapshot", "save", site.directory / "backup.db")
    stop_without_database(server)
    if why == "restored":
        server.must("snapshot", "restore", site.directory / "backup.db", "--replace")
        (site.directory / "backup.db").unlink()  # It would make the start wait for an operator.
    else:
        (server.directory / "kedge.seen").unlink()
    server.delete_database()
    server.start()
    require("the server does not use the copy", AFTER not in server.keys())
    require("but keeps it", (server.directory / "kedge.db.former-1/kedge.db").exists())


def reset_with_wal(site):
    """The operator removes only kedge.seen, so the WAL of the deleted database is still there."""
    server = single(site)
    server.put(LOCAL, "x" * 10_000)
    server.stop()  # The tables are then in the database, so the WAL alone is damaged.
    server.start()
    stop_without_database(server)
    require("the WAL is left", (server.directory / "kedge.db-wal").exists())
    (server.directory / "kedge.seen").unlink()
    server.start()
    server.put("new")
    require("the server starts empty", server.keys() == {"new"})
    require("the log names the unused copy", any("does not use the copy" in line and "kedge.db.former-1" in line
                                                 for line in server.log.read_text().splitlines()))
    require("the copy is kept", all((server.directory / "kedge.db.former-1" / name).exists()
                                    for name in ("kedge.db", "kedge.db-wal")))


def interrupted_repair(site):
    """The first start after a crash has only left its stub, and the WAL has every page of the database."""
    hub, shop = hub_and_site(site)
    shop.put(BEFORE)
    eventually("the site syncs", lambda: values(hub, TWIN + PREFIX))
    shop.kill()
    (shop.directory / "kedge.db").write_text("This file was missing or empty.\n")
    shop.start()
    eventually("the site recovers at its first start", lambda: BEFORE in shop.keys())
    require("the disk is not blamed", "Check the disk" not in shop.log.read_text())


def copy_counts_as_data(site):
    server = single(site)
    stop_without_database(server)
    token = Member(site, "first").ask("pair", "create", "--address", site.new_address())["token"]
    require("joining a pair needs --overwrite", "--overwrite" in server.command("pair", "join", token).stderr)
    server.flags = ["--initial-cluster-state", "existing"]
    server.start()
    require("a server that requires a database uses the copy", AFTER in server.keys())


def reset_while_running(site):
    server = single(site)
    server.put(BEFORE)
    (server.directory / "kedge.seen").unlink()
    stop_without_database(server)
    log = server.log.read_text()
    require("the log does not promise that the copy is used", "has saved it" in log and "next start uses" not in log)


def copy_is_moved_away(site):
    hub, shop = hub_and_site(site)
    shop.put(PREFIX + "synced")
    eventually("the site syncs", lambda: values(hub, TWIN + PREFIX))
    stop_without_database(shop)
    (shop.directory / "kedge.db.former-1").rename(site.directory / "away")
    shop.start()
    eventually("the site recovers from its hub", lambda: PREFIX + "synced" in shop.keys())
    require("the repair counts", (shop.directory / "kedge.repairs").exists())
    require("the disk is not blamed", not happens(lambda: "KedgeDiskFailing" in alerts(shop), 3))


def leader_whose_follower_is_lost(site):
    leader, follower = site.create(witness=True)
    follower.stop()
    leader.becomes("leads alone")
    delete_database(leader)
    advice = [condition["do"] for condition in leader.status()["conditions"]]
    require(f"the pair's advice has the warning: {advice}", advice[0].startswith("Do not stop or restart"))
    for flags in ["--dry-run"], []:
        require("a replacement, which restarts the server, is refused",
                "database file is gone" in leader.command("pair", "replace", *flags).stderr)
    put_files_back(leader)
    leader.becomes("leads alone")
    require("the leader serves all keys", {"old", BEFORE, AFTER, LOCAL} <= leader.keys())


def leader_is_restarted_anyway(site):
    leader, follower = site.create(witness=True)
    follower.stop()
    leader.becomes("leads alone")
    stop_without_database(leader)
    leader.start()
    leader.becomes("leads alone")
    follower.start()
    site.serves("old", BEFORE, AFTER)
    site.reports_nothing()


def follower_is_restarted_anyway(site):
    leader, follower = site.create(witness=True)
    stop_without_database(follower)
    leader.put(LOCAL)
    follower.start()
    site.lead(follower)
    site.serves("old", BEFORE, AFTER, LOCAL)
    site.reports_nothing()


def leader_ignores_its_copy(site):
    """Both starting the follower and a promotion would drop writes that the saved database has."""
    def advises(text):
        return any(condition["do"].startswith(text) for condition in leader.status().get("conditions", []))

    leader, follower = site.create(witness=True)
    follower.stop()
    leader.becomes("leads alone")
    stop_without_database(leader)
    (leader.directory / "kedge.saved").unlink()
    leader.start()
    eventually("the advice begins with the saved database", lambda: advises("First check whether `kedge.db.former-1`"))
    leader.stop()
    leader.delete_database()
    for path in (leader.directory / "kedge.db.former-1").iterdir():
        shutil.copy(path, leader.directory)
    leader.start()
    eventually("the advice is now the promotion", lambda: advises("If you have put back"))
    eventually("the member leads", lambda: not leader.command("pair", "promote", "--force").returncode
               or leader.role() == "leads alone")
    follower.start()
    site.in_sync()
    site.serves("old", BEFORE, AFTER)


def leader_whose_follower_returns(site):
    leader, follower = site.create(witness=True)
    follower.stop()
    leader.becomes("leads alone")
    remedy = delete_database(leader)
    require(f"the remedy relies on the other member: {remedy}", "`in sync`" in remedy)
    follower.start()
    site.in_sync()
    leader.stop()
    leader.start()
    site.serves("old", BEFORE, AFTER, LOCAL)
    becomes_healthy(leader, follower)


SCENARIOS = """in_an_outage:site in_an_outage:hub in_an_outage:site:kedge.db,kedge.db-wal,kedge.db-shm
    replaced replaced:moved all_files_replaced keeps_its_lock with_another_problem
    stopped_anyway:kedge.db stopped_anyway:kedge.db,kedge.db-wal,kedge.db-shm stopped_anyway:kedge.db:hub
    stopped_anyway:kedge.db:single copy_is_unwanted:reset copy_is_unwanted:restored copy_is_moved_away
    reset_with_wal interrupted_repair
    copy_counts_as_data reset_while_running follower_is_restarted_anyway leader_ignores_its_copy
    leader_whose_follower_is_lost leader_is_restarted_anyway leader_whose_follower_returns""".split()
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
