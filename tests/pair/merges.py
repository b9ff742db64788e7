#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""merges.py KEDGE [--long | SCENARIO...] : clients see all of a large resync or split-brain merge, or none of it.

tests/upgrade/run.sh runs the scenarios whose names begin with `old_`, with an earlier release in OLD_KEDGE.
"""
import contextlib
import http.client
import json
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
import types

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import eventually, happens, require  # noqa: E402
from freezing import freeze  # noqa: E402
from machines import (HTTP, PREFIX, TWIN, Member, alerts, encode, get, in_namespaces, old_program,  # noqa: E402
                      run_all, start_hub, status, values)
from ports import free_address  # noqa: E402

BULK = PREFIX + "bulk-"
LARGE = 70  # objects of half a MiB, which need three commits
SLOW = "--commit-delay=150ms"  # leaves time to interrupt a merge between two commits
WAITS = "clients wait until"


def bulk_range():
    return {"key": encode(BULK), "range_end": encode(BULK[:-1] + ".")}


def write_bulk(member, objects=LARGE, prefix=""):
    for number in range(objects):
        member.put(f"{prefix}{BULK}{number}", "x" * 2**19)


def count(member, **options):
    return int(member.call("kv/range", **bulk_range(), count_only=True, **options).get("count", 0))


def count_in_txn(member):
    answer = member.call("kv/txn", success=[{"request_range": {**bulk_range(), "count_only": True}}])
    return int(answer["responses"][0]["response_range"].get("count", 0))


def count_at_event(member):
    """Counts at the newest revision that a new watch is told about."""
    request = json.dumps({"create_request": bulk_range()}).encode()
    with HTTP.open(f"http://{member.address}/v3/watch", request, 10) as stream:
        return count(member, revision=json.loads(stream.readline())["result"]["header"]["revision"])


@contextlib.contextmanager
def repeating(actions, pause_s=0.03):
    """Repeats each action in a thread, and yields the set of their results."""
    results, stop = set(), threading.Event()

    def repeat(action):
        while not stop.wait(pause_s):
            with contextlib.suppress(OSError, http.client.HTTPException, ValueError, KeyError):
                results.add(action())
    threads = [threading.Thread(target=repeat, args=[action]) for action in actions]
    for thread in threads:
        thread.start()
    try:
        yield results
    finally:
        stop.set()
        for thread in threads:
            thread.join()


@contextlib.contextmanager
def all_or_nothing(*members, objects=LARGE):
    ways = count, count_in_txn, count_at_event, lambda member: count(member, serializable=True)
    with repeating([lambda way=way, member=member: way(member) for way in ways for member in members]) as seen:
        yield
        eventually("the clients see every object", lambda: objects in seen)
    require(f"no client sees a part of the objects: {sorted(seen)}", seen <= {0, objects})


def logs(member, text):
    require(f"the log has {text!r}", happens(lambda: text in member.log.read_text(), pause_s=0.005))


def kill_during_wait(member):
    logs(member, WAITS)
    member.kill()
    require("the merge is unfinished", member.command("snapshot", "save", f"{member.directory}.db").returncode)


def split(site):
    """Leaves b leading without a vote, and a stopped. When a starts, it remains the leader."""
    site.b.kill()
    site.a.becomes("leads alone")
    site.a.stop()
    site.b.start()
    site.b.becomes("waits")
    site.b.must("pair", "promote", "--force")
    site.b.becomes("leads alone")


def is_merged(site, objects=LARGE):
    eventually("the members are a pair", lambda: {site.a.role(), site.b.role()} == {"leads", "follows"})
    for member in site.in_sync():
        pairs = member.call("kv/range", **bulk_range(), keys_only=True).get("kvs", [])
        require("each object has its own revision", len({pair["mod_revision"] for pair in pairs}) == objects)
        require("no database was saved", not list(member.directory.glob("kedge.db.apart-*")))


def interrupt_merge(site, hub=None):
    a, b = site.create(hub=hub)
    if hub:
        site.lead(b)
        site.lead(a)
        hub.stop()
    split(site)
    write_bulk(b)
    a.flags = [SLOW]
    a.start()
    kill_during_wait(a)
    b.kill()
    a.flags = []
    return a, b


def small_merge(site, old=None):
    a, b = site.create()
    if old:
        getattr(site, old).program = old_program()
    split(site)
    write_bulk(b, 12)
    with all_or_nothing(a, objects=12):
        a.start()
        is_merged(site, 12)
    require("one commit is enough", WAITS not in a.log.read_text())


def crash_in_merge(site, syncs=False):
    """The leader finishes without its peer, which then sends its last batch again."""
    hub = start_hub(site) if syncs else None
    a, b = interrupt_merge(site, hub)
    a.flags = [SLOW]
    with all_or_nothing(a):
        a.start()
    b.start()
    is_merged(site)
    if hub:
        hub.start()
        eventually("the hub receives every object", lambda: sum(BULK in key for key in hub.keys()) == LARGE)


def pair_is_gone(site):
    a, _ = interrupt_merge(site)
    a.must("pair", "leave")
    a.start()
    eventually("the status reports the wait", lambda: "KedgeCannotCommit" in alerts(a))
    require("the server is alive", get(a, "livez"))
    require("the server is not ready", not happens(lambda: get(a, "readyz"), 0.1))
    a.stop()
    a.must("pair", "create", "--address", free_address())
    with all_or_nothing(a):
        a.start()


def busy_sender(site):
    """Clients rewrite the first keys of the sender's log faster than the leader stages them."""
    a, b = site.create()
    split(site)
    write_bulk(b, 4)
    writes = [lambda member=member, key=key: bool(member.call(
        "kv/put", key=encode(key), value=encode(f"{time.time()}" + "x" * 300000)))
        for member, key in ((b, "!1"), (b, "!2"), (a, "!3"))]
    a.flags = [SLOW]
    with repeating(writes, 0.05), all_or_nothing(a, objects=4):
        a.start()
    is_merged(site, 4)


@in_namespaces
def no_space(site):
    disk = site.directory / "a"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m,mode=700", "none", disk], check=True)
    a, b = site.create()
    split(site)
    write_bulk(b)
    with open(disk / "filler", "wb") as filler:  # leaves enough space to stage, but not to merge
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - 110 * 2**20)
    a.start()
    eventually("the leader reports the lack of space", lambda: "fault" in a.conditions())
    a.put("served")
    require("nothing is shown", count(a) == 0)
    (disk / "filler").unlink()
    is_merged(site)


def owner_from_hub(site, ending):
    """Only b has the owner, and the hub is down when the members reconnect."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    site.lead(b)  # The member has the site's identity once it has led.
    site.lead(a)
    split(site)
    hub.put(TWIN + PREFIX + "owner")
    eventually("b receives the owner", lambda: "owner" in values(b, PREFIX))
    hub.stop()
    b.put(PREFIX + "dependent")
    with repeating([lambda: frozenset(values(a, PREFIX))]) as seen:
        a.start()
        logs(a, "the merge waits")
        if ending == "hub":
            hub.start()
            is_merged(site, 0)
        else:
            eventually("the leader reports the wait", lambda: "fault" in a.conditions())
    require("the dependent does not appear before its owner", seen and {"dependent"} not in seen)
    if ending == "operator":
        a.must("pair", "acknowledge")
        is_merged(site, 0)
    require("the dependent is merged", "dependent" in values(a, PREFIX))


def both_reach_hub(site):
    """The revisions that b skips are those of a's writes, which b must not claim to have seen."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    site.lead(b)
    site.lead(a)
    b.kill()
    a.put(PREFIX + "a")
    eventually("the hub has the write of a", lambda: "a" in values(hub, TWIN + PREFIX))
    split(site)
    b.put(PREFIX + "b")
    eventually("the hub has the write of b", lambda: "b" in values(hub, TWIN + PREFIX))
    require("the hub keeps the write of a", "a" in values(hub, TWIN + PREFIX))
    a.start()
    site.serves("old", PREFIX + "a", PREFIX + "b")


def put_objects(member, **objects):
    """Each object is a UID and the values of the fields x and y, or None for a delete."""
    for name, fields in objects.items():
        if not fields:
            member.call("kv/deleterange", key=encode(PREFIX + name))
            continue
        uid, x, y = fields.split()
        member.put(PREFIX + name, json.dumps({"apiVersion": "v1", "data": {"x": x, "y": y}, "kind": "ConfigMap",
                                              "metadata": {"name": name, "uid": uid}}, separators=(",", ":")))


def get_objects(member, twin=""):
    objects = {name: json.loads(value) for name, value in values(member, twin + PREFIX).items()}
    return {name: " ".join([value["metadata"]["uid"], *value["data"].values()]) for name, value in objects.items()}


def delivered_by_hub(site):
    """The hub brings the first writes of b to a, and only the merge brings the later ones."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    site.lead(b)
    site.lead(a)
    old = dict.fromkeys(["changed", "reverted", "shared", "contested"], "u 0 0")
    put_objects(a, **old)
    eventually("the hub has the objects", lambda: get_objects(hub, TWIN) == old)
    split(site)
    first = dict.fromkeys([*old, "created", "deleted", "replaced"], "u 1 0")
    put_objects(b, **first)
    eventually("the hub has the first writes", lambda: get_objects(hub, TWIN) == first)
    hub.stop()
    later = {**dict.fromkeys(first, "u 2 0"), "reverted": "u 0 0", "deleted": None, "replaced": "v 2 0"}
    put_objects(b, **later)
    b.stop()
    hub.start()
    a.start()
    eventually("a has the first writes", lambda: get_objects(a) == first)
    hub.stop()
    put_objects(a, shared="u 1 a", contested="u a 0")
    b.start()
    is_merged(site, 0)
    wanted = {**later, "shared": "u 2 a", "contested": "u a 0"}
    del wanted["deleted"]
    require(f"the later writes are served: {get_objects(a)}", get_objects(a) == wanted)
    listed = a.must("conflicts", "list", "--all")
    require(f"only one object has a conflict: {listed}",
            [name for name in first if f"shop/{name}" in listed] == ["contested"])
    hub.start()
    eventually("the hub has the result", lambda: get_objects(hub, TWIN) == wanted)


def journal_of_sender(site):
    """A write of b loses against a deletion at the hub before the members reconnect."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    site.lead(b)
    site.lead(a)
    a.put(PREFIX + "x", "base")
    eventually("the hub has the object", lambda: values(hub, TWIN + PREFIX))
    b.kill()
    hub.call("kv/deleterange", key=encode(TWIN + PREFIX + "x"))
    eventually("a has the deletion", lambda: not values(a, PREFIX))
    hub.stop()
    split(site)
    b.put(PREFIX + "x", "superseded-value")
    hub.start()
    eventually("b has the deletion", lambda: not values(b, PREFIX))
    a.start()  # The merge may wait for the hub, whose restart can advance its vector.
    is_merged(site, 0)
    require("the leader has the value",
            "superseded-value" in a.must("conflicts", "show", "configmaps/shop/x", "--full"))


def prepare_resync(site, objects=LARGE):
    """A site's first connection is a full resync. It begins when the hub starts."""
    hub = start_hub(site)

    def invite(member):
        hub.invite(member)
        write_bulk(hub, objects, TWIN)
        hub.stop()
    site.flags = {"a": [SLOW], "b": [SLOW]}
    a, b = site.create(hub=types.SimpleNamespace(invite=invite), witness=True)
    site.lead(b)
    site.lead(a)
    return hub


def resync_interrupted(site, survivor):
    hub = prepare_resync(site)
    a, b = site.a, site.b
    with all_or_nothing(a, b):
        hub.start()
        logs(b, WAITS)
        if survivor == "a":
            b.kill()
        kill_during_wait(a)
        hub.kill()
        if survivor == "a":
            a.start()
    (b if survivor == "a" else a).start()
    is_merged(site)


def resync_is_no_hang(site):
    hub = prepare_resync(site)
    a, b = site.a, site.b
    epoch = a.status()["turn"]
    reports = [lambda: any(problem.get("condition") == "clients-wait" for problem in status(a)["problems"])]
    with all_or_nothing(a, b), repeating(reports) as reported:
        hub.start()
        logs(a, WAITS)
        require("the probes pass", get(a, "livez") and get(a, "health"))
    require("the status says why clients wait", True in reported)
    require("there is no failover", a.status()["turn"] == epoch)


def fill_disk(member):
    freeze(member.process)
    subprocess.run(["dd", "if=/dev/zero", f"of={member.directory}/filler", "bs=1M"], check=False, capture_output=True)
    member.process.send_signal(signal.SIGCONT)


@in_namespaces
def disk_fills_during_resync(site):
    disk = site.directory / "shop"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=600m,mode=700", "none", disk], check=True)
    hub, shop = start_hub(site), Member(site, "shop")
    hub.invite(shop)
    write_bulk(hub, 2 * LARGE, TWIN)
    shop.flags = [SLOW]
    shop.start()
    logs(shop, WAITS)
    fill_disk(shop)
    logs(shop, "cannot write the rest of a full resync")
    require("the site and the hub report the outage",
            happens(lambda: "KedgeCannotCommit" in alerts(shop) & alerts(hub), 180, pause_s=1))
    require("the remedy needs no client", "delete keys" not in shop.command("status").stdout)
    hub.kill()
    hub.start()
    eventually("a new connection reports the outage too", lambda: "KedgeCannotCommit" in alerts(hub))
    shop.kill()
    hub.kill()
    hub.start()
    eventually("the hub has forgotten the outage", lambda: status(hub) and "KedgeDatabaseFull" not in alerts(hub))
    (disk / "filler").unlink()  # A start needs space to empty the WAL.
    shop.start()
    require("the site starts", happens(lambda: shop.log.read_text().count("ready to serve") == 2, pause_s=0.005))
    fill_disk(shop)
    eventually("a restarted site reports its disk", lambda: "KedgeDatabaseFull" in alerts(hub))
    with all_or_nothing(shop, objects=2 * LARGE):
        (disk / "filler").unlink()
    eventually("the reports end", lambda: "KedgeCannotCommit" not in alerts(shop) | alerts(hub))


def peak_mib(member):
    with open(f"/proc/{member.process.pid}/status", encoding="ascii") as lines:
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) // 1024


@in_namespaces
def rejoin_while_staged(site, staged_mib=400):
    """The follower lacks a staged resync, then has it, and then the leader has no room for a temporary file."""
    disk = site.directory / "a"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1200m,mode=700", "none", disk], check=True)
    hub = prepare_resync(site, 2 * staged_mib + 100)
    a, b = site.a, site.b
    site.stop()
    a.flags = b.flags = []
    a.start()
    hub.start()
    require("the resync is staged",
            happens(lambda: (disk / "kedge.db").stat().st_size > staged_mib * 2**20, 300, pause_s=0.005))
    hub.kill()
    for is_full in False, True:
        if is_full:
            with open(disk / "filler", "wb") as filler:
                os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - 200 * 2**20)
        b.start()
        is_merged(site, 0)
        peaks = peak_mib(a), peak_mib(b)
        require(f"the records are not in memory: {peaks} MiB", max(peaks) < staged_mib / 2)
        require("the follower has the records", (b.directory / "kedge.db").stat().st_size > staged_mib * 2**20 * 0.9)
        b.stop()
    require("the watchdog does not take the copy for a hang", "stuck in a commit" not in b.log.read_text())


def old_peer(site, member):
    small_merge(site, member)


def old_member_takes_over(site):
    """The pair finishes the resync without the hub."""
    old = old_program()
    hub = prepare_resync(site)
    a, b = site.a, site.b
    b.stop()
    b.program = old
    b.start()
    site.lead(a)
    with all_or_nothing(a):
        hub.start()
        kill_during_wait(a)
        hub.kill()
        b.becomes("leads alone")
        a.start()
    is_merged(site)


def old_release_finishes(site):
    old = old_program()
    a, b = interrupt_merge(site)
    a.program = b.program = old
    site.start()
    is_merged(site)


QUICK = "small_merge owner_from_hub:hub both_reach_hub delivered_by_hub".split()
LONG = """crash_in_merge pair_is_gone busy_sender no_space owner_from_hub:operator resync_interrupted:a
          resync_interrupted:b resync_is_no_hang crash_in_merge:hub journal_of_sender rejoin_while_staged
          disk_fills_during_resync""".split()
sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK, parallel=3))
