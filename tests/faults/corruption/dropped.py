#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dropped.py KEDGE [--long | SCENARIO...]: drops each block of a checkpoint in turn, as a cheap card does.

drop:TOPOLOGY:SEED:PART:PARTS takes every PARTS-th block. The rules are those of run.py. In addition, no
deleted key may return where a hub or a peer knows of the deletion, and no operator may be needed there.
"""
import contextlib
import copy
import pathlib
import shutil
import sqlite3
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import Failed, eventually, happens, require  # noqa: E402
from machines import PREFIX, TWIN, Member, encode, hub_and_site, metric, run_all, values  # noqa: E402
from recovery import Recovery  # noqa: E402
from stage import Plan, Stage  # noqa: E402

BLOCK = 4096
PAGE = 2048
SUM_FINDING = "log: rows up to revision"
SETUPS = {"alone": "alone, current snapshot", "site": "site, hub in sync", "pair": "pair, peer in sync",
          "hub": "site, hub in sync"}


def plan_for(topology, seed):
    plan = Plan(seed)
    plan.setup, plan.topology, plan.when = SETUPS[topology], SETUPS[topology].split(",")[0], "stopped"
    plan.second, plan.has_users, plan.has_witness = None, False, False
    return plan


def stop(stage):
    stage.disconnect()
    for machine in *stage.members[::-1], *filter(None, [stage.hub]):
        machine.stop()


def prepare(stage, victim):
    """Returns the victim's database before the last checkpoint. All servers are stopped afterwards."""
    stage.client.call("lease/grant", ID=101, TTL=3600)
    stage.client.call("lease/grant", ID=102, TTL=3600)
    stage.work(60)
    stage.replicate() if stage.plan.topology != "alone" else stage.save_snapshot()
    if stage.plan.topology == "site":
        stage.save_snapshot()
    stage.checkpoint()
    if victim is stage.hub:
        stage.disconnect()
        victim.stop()
        victim.start()
    before = (victim.directory / "kedge.db").read_bytes()
    stage.work(25)
    if stage.plan.topology != "alone":
        stage.replicate()
    for machine in {stage.members[0], victim if victim is stage.hub else stage.members[0]}:
        machine.call("kv/compaction", revision=machine.revision(), physical=True)
    if stage.plan.topology == "alone":
        stage.save_snapshot()
    stop(stage)
    return before


def changed_blocks(before, after):
    return [at for at in range(0, len(after), BLOCK) if with_block(after, before, at) != after]


def with_block(after, before, at):
    """A block that the earlier file did not have reads as zeros."""
    return (after[:at] + before[at:at + BLOCK].ljust(BLOCK, b"\0") + after[at + BLOCK:])[:len(after)]


def restore(machine, image):
    """A repair replaces the database file, but a member's rights belong to the original inode."""
    database, original = machine.directory / "kedge.db", machine.directory.with_suffix(".inode")
    if not original.exists():
        original.hardlink_to(database)
    for kept in machine.directory.glob("kedge.db.*/"):
        shutil.rmtree(kept)
    for path in machine.directory.glob("kedge.db*"):
        path.unlink()
    database.hardlink_to(original)
    machine.restore(image)


def judge(stage):
    recovery = Recovery(stage)
    served = recovery.settle(is_last=True)
    history, has_replica = stage.history, stage.plan.topology != "alone"
    wrong = [key for key in history.older(served, history.newest()) if key.startswith(PREFIX) or not stage.hub]
    require(f"every object has its last value: {history.describe(wrong, served)}", not wrong or not has_replica)
    require(f"no operator is needed: {recovery.operator.commands}", not recovery.operator.commands or not has_replica)


def judge_hub(stage):
    """A write shows that both sides have met. The site must not have changed, and the hub must have every object."""
    def rows(client, prefix):
        return {key.removeprefix(prefix): row.value for key, row in client.read(prefix + PREFIX)[1].items()}
    expected = {key: versions[-1].value for key, versions in stage.history.rows.items()
                if key.startswith(PREFIX) and versions[-1].value}
    stage.members[0].put(PREFIX + "probe", "probe")
    expected[PREFIX + "probe"] = "probe"
    eventually("the hub has every object", lambda: rows(stage.clients[stage.hub], TWIN) == expected)
    require("the site has every object", rows(stage.client, "") == expected)


def drop(site, topology, seed, part, parts):
    stage = Stage(site, plan_for(topology, int(seed)))
    stage.start()
    victim = stage.hub if topology == "hub" else stage.members[int(seed) % len(stage.members)]
    before = prepare(stage, victim)
    path = victim.directory / "kedge.db"
    images = {machine: machine.image() for machine in site.machines}
    after, history, hub_revision = images[victim][path], stage.history, stage.hub_revision
    blocks = changed_blocks(before, after)
    require("the checkpoint has written blocks", len(blocks) > int(part))
    # The rows of an old snapshot would bring deleted keys back, so a repair does not use them by itself.
    stage.in_snapshot, stage.away, stage.torn, stage.intact_rows = {}, None, set(), dict
    stage.damages = {victim: None}
    for at in blocks[int(part)::int(parts)]:
        stage.history, stage.hub_revision = copy.deepcopy(history), hub_revision
        images[victim][path] = with_block(after, before, at)
        for machine, image in images.items():
            restore(machine, image)
        for machine in site.machines:
            machine.start()
        try:
            judge_hub(stage) if victim is stage.hub else judge(stage)
        except Failed as error:
            raise Failed(f"block {at // BLOCK}: {error}") from error
        stage.disconnect()
        for machine in site.machines:
            machine.kill()


def silent_block(site, before, after):
    """A block whose earlier content contradicts nothing but the sum."""
    trial = Member(site, "trial")
    trial.directory.mkdir()
    for at in changed_blocks(before, after):
        (trial.directory / "kedge.db").write_bytes(with_block(after, before, at))
        if trial.command("check").stdout.startswith(SUM_FINDING):
            return at
    raise Failed("set-up: no block changes only the sum")


def copied(site):
    """The leader does not know of its damage, and sends a full copy. The other member must not accept that."""
    a, b = site.create()
    images = []
    for keys in range(60), range(0, 60, 3):
        for key in keys:
            a.put(f"{PREFIX}{key}", "x" * 300)
        a.call("kv/compaction", revision=a.revision(), physical=True)
        site.stop()
        images.append((a.directory / "kedge.db").read_bytes())
        site.start()
    b.stop()
    at = silent_block(site, *images)
    eventually("the leader has scanned its database", lambda: metric(a, "kedge_verified_timestamp_seconds"))
    with open(a.directory / "kedge.db", "r+b") as file:
        file.seek(at)
        file.write(images[0][at:at + BLOCK])
    b.delete_database()
    b.start()
    eventually("the copy is found to be damaged", lambda: "or are back after their removal" in b.log.read_text())


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def remove_sum(server):
    """Leaves the database of a stopped server as release 0.6.0 did: no sum of the rows, and valid page checksums."""
    path = server.directory / "kedge.db"
    before = path.read_bytes()
    with contextlib.closing(sqlite3.connect(path)) as database, database:
        database.execute("DELETE FROM settings WHERE name IN ('live_revision', 'live_sum')")
    after = bytearray(path.read_bytes())
    for number, at in enumerate(range(0, len(after), PAGE), 1):
        end = at + PAGE - 4  # the place of the checksum (shim/store/vfs/page_sum.h)
        if after[at:end] != before[at:end]:
            after[end:end + 4] = crc32c(number.to_bytes(4, "little") + after[at:end]).to_bytes(4, "little")
    path.write_bytes(after)
    require("set-up: the database is intact", not server.command("check").returncode)


def old_tree(site):
    """A stale root leaves a valid tree without the newest rows. Without a sum, that looks like a rollback."""
    hub, shop = hub_and_site(site)
    expected = {name: "x" for name in ("kept", "lost-1", "lost-2", "lost-3")}
    for name in expected:
        eventually("the site writes", lambda: shop.call("kv/put", key=encode(PREFIX + name), value=encode("x")))
        if name == "lost-2":
            shop.call("kv/compaction", revision=shop.revision(), physical=True)
    eventually("the hub has every object", lambda: values(hub, TWIN + PREFIX) == expected)
    shop.stop()
    remove_sum(shop)
    with contextlib.closing(sqlite3.connect(shop.directory / "kedge.db")) as database, database:
        database.execute("DELETE FROM log WHERE rev > (SELECT rev FROM log WHERE key = ?)",
                         [(PREFIX + "kept").encode()])
    shop.start()
    eventually("both have every object", lambda: values(shop, PREFIX) == values(hub, TWIN + PREFIX) == expected)


def without_sum(site):
    """Without a sum, a damaged site compares with the hub, and also brings a new write."""
    hub, shop = hub_and_site(site)
    expected, files = {}, []
    for numbers in range(60), range(0, 60, 3):
        shop.stop()
        shop.start()
        for number in numbers:
            expected[str(number)] = f"{len(files)}" * 300
            eventually("the site writes", lambda: shop.call(
                "kv/put", key=encode(f"{PREFIX}{number}"), value=encode(expected[str(number)])))
        eventually("the hub has every object", lambda: values(hub, TWIN + PREFIX) == expected)
        shop.stop()  # Only the next start is sure to know that the hub needs no old rows.
        shop.start()
        eventually("the site compacts", lambda: shop.call("kv/compaction", revision=shop.revision(), physical=True))
        shop.stop()
        remove_sum(shop)
        files.append((shop.directory / "kedge.db").read_bytes())
    hub.stop()
    expected["new"] = "new"
    (shop.directory / "sync/witness").unlink()
    images, tried = {machine: machine.image() for machine in (hub, shop)}, 0
    for at in changed_blocks(*files):
        images[shop][shop.directory / "kedge.db"] = with_block(files[1], files[0], at)
        for machine, image in images.items():
            restore(machine, image)
        if not shop.command("check").returncode:
            continue  # Nothing in the file shows this damage; see storage.md.
        tried += 1
        shop.start()
        happens(lambda: shop.call("kv/put", key=encode(PREFIX + "new"), value=encode("new")), 1)
        hub.start()
        eventually("the site writes", lambda: shop.call("kv/put", key=encode(PREFIX + "new"), value=encode("new")))
        eventually(f"block {at // BLOCK}: both have every object",
                   lambda: values(shop, PREFIX) == values(hub, TWIN + PREFIX) == expected)
        shop.kill()
        hub.kill()
    require("set-up: some block damages the structure", tried)


def each_block(topologies, seeds, parts):
    return [f"drop:{topology}:{seed}:{part}:{parts}"
            for topology in topologies for seed in seeds for part in range(parts)]


SHORT = ["copied", "old_tree", "without_sum", "drop:alone:2:3:4", *each_block(["site", "pair"], [2], 3)]
LONG = ["copied", "old_tree", "without_sum", *each_block(SETUPS, range(1, 5), 4)]

sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SHORT))
