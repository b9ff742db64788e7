#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""restore.py KEDGE [SCENARIO...] : restores and imports in place, and servers that have lost their identity."""
import base64
import itertools
import json
import pathlib
import shutil
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import Skipped, eventually, require  # noqa: E402
from machines import (HTTP, PREFIX, TWIN, Etcd, Member, becomes_healthy, encode, hub_and_site, run_all,  # noqa: E402
                      single, start_hub, status, values)

CONTROLLER_KEY = "/registry/serviceaccounts/kube-system/default"
ROLLOUTS = "/sites.fleet/rollouts/"
STOPPED = "--peer-is-stopped"
TOO_OLD = "before this server's first sync"


def save(member, name="backup.db"):
    path = member.directory.parent / name
    member.must("snapshot", "save", path)
    return path


def restore(member, snapshot, *flags):
    return member.ask("snapshot", "restore", snapshot, "--replace", *flags)


def refuses(member, cause, *words):
    database = member.directory / "kedge.db"
    before = database.exists() and database.stat().st_ino
    done = member.command(*words)
    require(f"{words} is refused, because {cause}: {done.stderr}", done.returncode in (1, 2) and cause in done.stderr)
    require("the database stays", before == (database.exists() and database.stat().st_ino))


def refuses_restore(member, snapshot, cause, *flags):
    refuses(member, cause, "snapshot", "restore", snapshot, "--replace", *flags)


def configmap(name):
    return json.dumps({"apiVersion": "v1", "kind": "ConfigMap",
                       "metadata": {"name": name, "namespace": "shop", "uid": name}})


def replicate(shop, hub, name):
    shop.put(PREFIX + name, "x")
    eventually(f"the twin has {name}", lambda: TWIN + PREFIX + name in hub.keys())


def lacks_identity(member):
    eventually("the server runs", lambda: status(member))
    return any(problem.get("condition") == "identity-missing" for problem in status(member)["problems"])


def watch_for_restarts(member):
    """Returns the file with which the server asks systemd to restart the controllers."""
    runtime = member.directory.with_suffix(".run")
    runtime.mkdir()
    member.launcher = ["env", f"RUNTIME_DIRECTORY={runtime}"]
    return runtime / "restart-controllers"


def server(site):
    member = single(site)
    member.put("old")
    snapshot = save(member)
    member.put("new")
    refuses_restore(member, snapshot, "a server is using")
    require("a dry run works beside the server", restore(member, snapshot, "--dry-run")["dry-run"])
    require("and changes nothing", member.keys() == {"old", "new"})
    member.kill()
    refuses(member, "not empty", "snapshot", "restore", snapshot)
    refuses_restore(Member(site, "mistyped"), snapshot, "No such file")
    refuses_restore(member, snapshot, "reuse revisions", "--keep-history")
    refuses_restore(member, member.log, "not a snapshot")
    kept = restore(member, snapshot)["kept"]
    member.start()
    require("the server has the snapshot's keys", member.keys() == {"old"})
    becomes_healthy(member)

    member.put("newer")
    seen = member.revision()
    member.stop()
    restore(member, snapshot)
    member.start()
    require("a second restore reuses no revision", member.keys() == {"old"} and member.revision() > seen)
    becomes_healthy(member)

    member.stop()
    undo = site.directory / "undo.db"
    subprocess.run([site.program, "snapshot", "save", undo, "--data-dir", kept], check=True, capture_output=True)
    restore(member, undo)
    member.start()
    require("the kept database has the writes in its WAL", member.keys() == {"old", "new"})


def damaged(site, damage):
    hub, member = hub_and_site(site)
    replicate(member, hub, "old")
    snapshot = save(member)
    member.kill()
    database = member.directory / "kedge.db"
    database.unlink()
    if damage != "missing":
        database.write_bytes(b"x" * int(damage))
    wal = (member.directory / "kedge.db-wal").read_bytes()
    kept = restore(member, snapshot).get("kept")
    require("the WAL is kept", kept and (pathlib.Path(kept) / "kedge.db-wal").read_bytes() == wal)
    member.start()
    require("the server has the snapshot's keys", PREFIX + "old" in member.keys())
    becomes_healthy(member)


def controllers(site):
    member = Member(site, "single")
    request = watch_for_restarts(member)
    member.start()
    member.put(CONTROLLER_KEY)
    snapshot = save(member)
    member.stop()
    restore(member, snapshot)
    member.start()
    eventually("the restart is requested", request.exists)
    require("before clients are served", not status(member))
    eventually("the server runs", lambda: status(member))
    request.unlink()
    member.stop()
    member.start()
    require("the next start requests none", member.keys() == {CONTROLLER_KEY} and not request.exists())


def site_or_hub(site, role):
    hub, shop = hub_and_site(site)
    member = hub if role == "hub" else shop
    replicate(shop, hub, "old")
    snapshot = save(member)
    replicate(shop, hub, "new")
    member.stop()
    restore(member, snapshot)
    member.start()
    replicate(shop, hub, "newer")
    eventually("the later write returns", lambda: PREFIX + "new" in shop.keys() and TWIN + PREFIX + "new" in hub.keys())
    becomes_healthy(hub, shop)


def hub_with_placement(site, flag):
    hub, shop = hub_and_site(site)
    hub.put("/sites.fleet/registry/kedge.dev/placements/shop", '{"metadata":{},"spec":{"siteSelector":{}}}')
    for name in ("shop", "deleted"):
        hub.put(ROLLOUTS + name, json.dumps({"current": "0" * 10, "sequence": 7, "stages": []}))
    replicate(shop, hub, "old")
    snapshot = save(hub)
    files = site.directory / "hub-files"
    shutil.copytree(hub.directory / "sync", files)
    late = Member(site, "late")
    hub.invite(late, "late")
    late.start()
    becomes_healthy(hub)
    hub.stop()
    shutil.rmtree(hub.directory / "sync" if flag == "--replace" else hub.directory)
    notes = hub.ask("snapshot", "restore", snapshot, flag)["notes"]
    require("the restore says that delivery is on hold", any("kedge fleet recover" in note for note in notes))
    shutil.copytree(files, hub.directory / "sync", dirs_exist_ok=True)
    hub.start()

    def says(alert):
        return " ".join(problem["says"] for problem in status(hub).get("problems", []) if problem["alert"] == alert)
    eventually("the hub reports the hold", lambda: "1 Placement " in says("KedgeFleetOnHold"))
    require("the record has it", json.loads(values(hub, ROLLOUTS)["shop"])["held"] == 7)
    eventually("the hub names the site that joined later", lambda: "site late " in says("KedgeSiteUnknown"))
    replicate(shop, hub, "new")
    becomes_healthy(shop)
    hub.put(ROLLOUTS + "shop", json.dumps({"current": "0" * 10, "sequence": 7, "stages": []}))
    late.stop()
    late.must("join", "--replace", hub.ask("site", "add", "late", "--address", hub.sync_address)["token"])
    late.start()
    becomes_healthy(hub, late)


def foreign(site):
    hub, shop = hub_and_site(site)
    other = Member(site, "other")
    hub.invite(other, "other")
    other.start()
    other.put(PREFIX + "theirs", "x")
    replicate(shop, hub, "ours")
    eventually("the other site syncs", lambda: f"/sites/other{PREFIX}theirs" in hub.keys())
    own, of_other, of_hub = save(shop), save(other, "other.db"), save(hub, "hub.db")
    plain = single(site)
    plain.put(PREFIX + "unrelated")
    of_plain = save(plain, "plain.db")
    shop.stop()
    hub.stop()
    for member, snapshot in (shop, of_other), (shop, of_hub), (hub, own), (shop, of_plain), (hub, of_plain):
        refuses_restore(member, snapshot, "another server")
        refuses_restore(member, snapshot, "another server", "--dry-run")
    shop.delete_database()
    refuses_restore(shop, of_other, "another server")
    restore(shop, own)


def before_the_join(site, how):
    """The snapshot would bring back an object that was deleted after the join."""
    hub, shop = start_hub(site), single(site)
    shop.put(PREFIX + "deleted", configmap("deleted"))
    snapshot = save(shop)
    shop.stop()
    shutil.copy(shop.directory / "kedge.db", site.directory / "copy.db")
    hub.invite(shop)
    restore(shop, snapshot, "--dry-run")  # Nothing has replicated yet.
    shop.start()
    replicate(shop, hub, "old")
    shop.call("kv/deleterange", key=encode(PREFIX + "deleted"))
    replicate(shop, hub, "new")
    for member in hub, shop:
        member.call("kv/compaction", revision=member.revision(), physical=True)
    shop.stop()
    if how == "by_hand":
        shop.delete_database()
        shutil.copy(site.directory / "copy.db", shop.directory / "kedge.db")
        shop.start()
        eventually("the server refuses the database", lambda: not shop.is_running())
        require("and says why", shop.process.returncode == 1 and TOO_OLD in shop.log.read_text())
    for flags in [], ["--dry-run"], ["--policy", "rollback"]:
        refuses_restore(shop, snapshot, "kedge leave" if how == "by_hand" else TOO_OLD, *flags)
    shop.delete_database()
    refuses_restore(shop, snapshot, "kedge leave")
    if how == "anyway":
        shop.must("leave")
        restore(shop, snapshot)
        shop.start()
        require("the server has the snapshot's keys", shop.keys() == {PREFIX + "deleted"})
        return
    if how == "no_watermark":
        (shop.directory / "sync/witness").unlink()
    shop.start()  # The automatic repair finds the same snapshot on the machine.
    eventually("the site recovers", lambda: PREFIX + "new" in shop.keys())
    replicate(shop, hub, "newer")
    require("the object stays deleted",
            values(shop, PREFIX).keys() == values(hub, TWIN + PREFIX).keys() == {"old", "new", "newer"})


def pair_before_the_join(site):
    hub = start_hub(site)
    a, b = site.create()
    snapshot = save(a)
    hub.invite(a)
    site.stop()
    site.start()
    replicate(a, hub, "new")
    eventually("both members are the site", (b.directory / "sync/site.pem").exists)
    site.stop()
    for member in a, b:
        refuses_restore(member, snapshot, TOO_OLD, STOPPED)


def member_before_the_join(site, how):
    """A member must not lead with such a database, but may replace it with its peer's."""
    hub = start_hub(site)
    a, b = site.create()
    a.put(PREFIX + "deleted", configmap("deleted"))
    by_hand = Member(site, "by-hand")
    by_hand.must("snapshot", "restore", save(a))
    site.stop()
    if how != "restored":
        shutil.copy(a.directory / "kedge.db", by_hand.directory)
    hub.invite(a)
    site.start()
    replicate(a, hub, "old")
    a.call("kv/deleterange", key=encode(PREFIX + "deleted"))
    replicate(a, hub, "new")
    eventually("both members are the site", (b.directory / "sync/hub.seen").exists)
    site.lead(a)
    site.stop()
    members = [a, b] if how == "both" else [a]
    for member in members:
        member.delete_database()
        shutil.copy(by_hand.directory / "kedge.db", member.directory)
        member.start()
    if how == "promoted":
        a.becomes("waits")
        refuses(a, TOO_OLD, "pair", "promote", "--force")
        b.start()
    else:
        eventually("the member refuses the database", lambda: not all(member.is_running() for member in members))
        require("and says why", TOO_OLD in a.log.read_text() + b.log.read_text())
        site.crash()
        for member in members:
            member.delete_database()
        site.start()
    replicate(site.in_sync()[0], hub, "newer")
    require("the object stays deleted", values(hub, TWIN + PREFIX).keys() == {"old", "new", "newer"})


def save_in_etcd_format(member, path):
    with HTTP.open(f"http://{member.address}/v3/maintenance/snapshot", b"{}", 10) as stream:
        path.write_bytes(b"".join(base64.b64decode(json.loads(line)["result"]["blob"]) for line in stream))


def repair_before_the_join(site, watermark):
    hub, shop = start_hub(site), single(site)
    shop.put(PREFIX + "deleted", configmap("deleted"))
    before, after = site.directory / "before", site.directory / "after"
    save_in_etcd_format(shop, before)
    shop.stop()
    hub.invite(shop)
    shop.start()
    replicate(shop, hub, "old")
    shop.call("kv/deleterange", key=encode(PREFIX + "deleted"))
    replicate(shop, hub, "new")
    save_in_etcd_format(shop, after)
    for member in hub, shop:
        member.call("kv/compaction", revision=member.revision(), physical=True)
    shop.stop()
    database = shop.directory / "kedge.db"
    database.write_bytes(bytes(database.stat().st_size))
    if watermark == "missing":
        (shop.directory / "sync/witness").unlink()
        refuses(shop, "no record of this site's sync", "repair", "--from", before, "--accept-loss")
    shop.must("repair", "--from", after if watermark == "missing" else before, "--accept-loss")
    shop.start()
    eventually("the site recovers", lambda: PREFIX + "new" in shop.keys())
    replicate(shop, hub, "newer")
    require("the object stays deleted",
            values(shop, PREFIX).keys() == values(hub, TWIN + PREFIX).keys() == {"old", "new", "newer"})


def replacement_before_the_join(site):
    """The new machine has never connected, but the twin has the history of the site."""
    hub, shop = hub_and_site(site)
    replicate(shop, hub, "old")
    shop.stop()
    new = Member(site, "new")
    new.must("join", hub.ask("site", "replace", "shop", "--address", hub.sync_address)["token"])
    refuses_restore(new, save(single(site)), TOO_OLD)


def replaced_machine(site):
    hub, shop = hub_and_site(site)
    replicate(shop, hub, "old")
    snapshot = save(shop)
    shop.stop()
    new = Member(site, "new")
    new.must("join", hub.ask("site", "replace", "shop", "--address", hub.sync_address)["token"])
    new.start()
    replicate(new, hub, "new")
    becomes_healthy(new)
    new.stop()
    restore(new, snapshot)
    new.start()
    eventually("the site has both objects", lambda: {PREFIX + "old", PREFIX + "new"} <= new.keys())


def pair(site, which):
    a, b = site.create(witness=True)
    a.put(CONTROLLER_KEY)
    snapshot = save(a)
    a.put("new")
    member, peer = (a, b) if which == "first" else (b, a)
    requests = [watch_for_restarts(a), watch_for_restarts(b)]
    member.stop()
    refuses_restore(member, snapshot, "is running", STOPPED)
    peer.stop()
    refuses_restore(member, snapshot, STOPPED)
    shutil.copy(peer.directory / "kedge.db", member.directory / "kedge.db.copy")
    restore(member, snapshot, STOPPED)
    member.start()
    eventually("the restored member leads", lambda: member.role() == "leads alone")
    peer.start()
    eventually("the other member serves the restored data", lambda: peer.role() == "follows")
    require("each member has requested a restart", all(request.exists() for request in requests))
    site.serves("old", CONTROLLER_KEY)
    require("the later write is kept", "new" in site.kept_keys(peer))


def paired(site, role, which):
    """The pair is a site or a hub. Its own writes after the snapshot must return from the other side."""
    if role == "site":
        other, prefix, other_prefix = start_hub(site), PREFIX, TWIN + PREFIX
        a, b = site.create(hub=other)
        eventually("both members are the site", (b.directory / "sync/site.pem").exists)
    else:
        address = site.new_address()
        site.flags = {name: ["--sync-listen", address] for name in "ab"}
        other, prefix, other_prefix = Member(site, "shop"), TWIN + PREFIX, PREFIX
        a, b = site.create()
        other.must("join", a.ask("site", "add", "shop", "--address", address)["token"])
        other.start()

    def write(member, name):
        member.put(prefix + name, configmap(name))
        eventually(f"{name} replicates", lambda: other_prefix + name in other.keys())

    write(a, "before")
    site.lead(a)
    snapshot = save(a)
    write(a, "later")
    site.stop()
    member, peer = (a, b) if which == "leader" else (b, a)
    restore(member, snapshot, STOPPED)
    member.start()
    write(member, "restored")
    eventually("the later write returns", lambda: prefix + "later" in member.keys())
    peer.start()
    site.in_sync()
    require("the other side keeps it", other_prefix + "later" in other.keys())


def kill_at(call, number, member, *words):
    """Runs a command, and kills it before a system call, unless it makes fewer of that kind."""
    if subprocess.run(["strace", "true"], capture_output=True).returncode:
        raise Skipped("strace does not work here")
    done = subprocess.run(["strace", "-f", "-o", member.directory.parent / "trace", "-e", f"trace=/^{call}", "-e",
                           f"inject=/^{call}:signal=KILL:when={number}", member.program, *words,
                           "--data-dir", member.directory], capture_output=True)
    require(f"the command succeeds or is killed: {done.stderr}", done.returncode in (0, -9))
    return done


def interrupted_leave(site, call):
    """A follower that leaves has lost nothing, also if the command has to be repeated."""
    follower = site.create()[1]
    site.stop()
    for number in itertools.count(1):
        copy = Member(site, f"copy-{number}")
        shutil.copytree(follower.directory, copy.directory)
        if not kill_at(call, number, copy, "pair", "leave").returncode:
            break
        copy.must("pair", "leave")
        copy.start()
        require(f"kill {number} leaves an empty server", not copy.keys())
        require("that records no loss", not (copy.directory / "kedge.loss").exists())
        becomes_healthy(copy)
        copy.stop()
    require("the command was interrupted", number > 1)


def interrupted(site, kind, call):
    """Kills the restore before each of its system calls of one kind."""
    member = Member(site, "member")
    flags = [STOPPED] if kind == "pair" else []
    if flags:
        member.must("pair", "create", "--address", site.new_address(), "--witness", "none")
    member.start()
    member.put("old")
    snapshot = save(member)
    for number in itertools.count(1):
        member.put("new")
        seen = member.revision()
        member.kill()
        done = kill_at(call, number, member, "snapshot", "restore", snapshot, "--replace", *flags)
        member.start()
        state = member.keys(), member.revision() > seen + 1000
        require(f"kill {number} leaves the old state or the new one, not {state}",
                state[0] == {"old", "new"} or state == ({"old"}, True))
        if done.returncode == 0:
            break
    require("the restore was interrupted, and then ended", number > 1 and state[0] == {"old"})
    inodes = [path.stat().st_ino for path in member.directory.glob("**/kedge.db")]
    require("no kept database is a link to another", len(inodes) == len(set(inodes)))


def lost_identity(site, role):
    if role == "pair":
        old = site.create()[0]
    else:
        hub, shop = hub_and_site(site)
        replicate(shop, hub, "old")
        old = hub if role == "hub" else shop
    require("the old server has its identity", not lacks_identity(old))
    new = Member(site, "new")
    new.flags = ["--sync-listen", site.new_address()] if role == "hub" else []
    notes = new.ask("snapshot", "restore", save(old))["notes"]
    require(f"the restore names the directory: {notes}",
            ("`pair`" if role == "pair" else "`sync`") in json.dumps(notes))
    for _ in range(2):
        new.start()
        require("the server reports it", lacks_identity(new) and new.command("status", "--check").returncode == 1)
        new.stop()
    if role == "hub":
        shutil.rmtree(new.directory / "sync")
        shutil.copytree(old.directory / "sync", new.directory / "sync")
    else:
        new.must(*(["pair"] if role == "pair" else []), "leave")
    new.start()
    require("the remedy works", not lacks_identity(new))


def emptied_identity(site):
    """The files of a member are deleted, but their directory is not."""
    member = site.create()[1]
    member.stop()
    for path in (member.directory / "pair").iterdir():
        path.unlink()
    member.start()
    require("the server reports it", lacks_identity(member))
    member.stop()
    require("a dry run agrees", member.ask("pair", "leave", "--dry-run")["would-keep-data"])
    member.must("pair", "leave")
    member.start()
    require("the remedy works", not lacks_identity(member))


def left_with_a_snapshot(site):
    """A follower that has left has lost nothing, so it must not repair itself from its snapshot."""
    leader, follower = site.create(witness=True)
    save(follower)
    leader.put("new")
    seen = follower.revision()
    follower.stop()
    follower.must("pair", "leave")
    follower.start()
    require("the server is empty, and reuses no revision", not follower.keys() and follower.revision() > seen)
    becomes_healthy(follower)
    require("it records no loss", not (follower.directory / "kedge.loss").exists())


def left_without_running(site):
    """The snapshot of a pair is restored for a new pair, which is given up before its first start."""
    new = Member(site, "new")
    new.must("snapshot", "restore", save(site.create()[0]))
    new.must("pair", "create", "--address", site.new_address(), "--witness", "none")
    new.must("pair", "leave")
    new.start()
    require("the server is meant to run alone", not lacks_identity(new) and "old" in new.keys())


def import_in_place(site):
    etcd = Etcd(site, "etcd")
    etcd.start()
    etcd.put("old")
    words = "import", "--endpoints", "http://" + etcd.address
    member = single(site)
    refuses(member, "a server is using", *words)
    member.stop()
    member.must(*words)
    member.start()
    require("the server has the imported keys", member.keys() == {"old"})
    becomes_healthy(member)
    member.stop()
    refuses(member, "not empty", *words)
    joined = single(site, "joined")
    joined.stop()
    start_hub(site).invite(joined)
    refuses(joined, "not empty", *words)


if __name__ == "__main__":
    SCENARIOS = ["pair:first", "pair:second", "controllers", "server", "damaged:missing", "damaged:0",
                 "damaged:8192", "site_or_hub:site", "site_or_hub:hub", "foreign", "replaced_machine",
                 *(f"before_the_join:{how}" for how in ("restore", "by_hand", "anyway", "no_watermark")),
                 *(f"member_before_the_join:{how}" for how in ("promoted", "restored", "both")),
                 "repair_before_the_join:kept", "repair_before_the_join:missing",
                 "pair_before_the_join", "replacement_before_the_join",
                 "import_in_place", "hub_with_placement:--replace",
                 "hub_with_placement:--keep-history",
                 *(f"paired:{role}:{which}" for role in ("site", "hub") for which in ("leader", "follower")),
                 *(f"lost_identity:{role}" for role in ("site", "hub", "pair")),
                 "emptied_identity", "left_with_a_snapshot", "left_without_running",
                 *(f"interrupted_leave:{call}" for call in ("rename", "unlink", "pwrite")),
                 *(f"interrupted:{kind}:{call}" for kind in ("single", "pair")
                   for call in ("link", "rename", "unlink", "symlink"))]
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
