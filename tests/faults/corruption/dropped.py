#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dropped.py KEDGE [SCENARIO...]: drops each block of a checkpoint in turn, so that it keeps its earlier content.

A scenario is TOPOLOGY:SEED:PART:PARTS, and takes every PARTS-th block. The rules are those of run.py. In addition, no
deleted key may return where a hub or a peer knows of the deletion, and no operator may be needed there.
"""
import copy
import pathlib
import shutil
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import Failed, require  # noqa: E402
from machines import PREFIX, run_all  # noqa: E402
from recovery import Recovery  # noqa: E402
from stage import Plan, Stage  # noqa: E402

BLOCK = 4096
SETUPS = {"alone": "alone, current snapshot", "site": "site, hub in sync", "pair": "pair, peer in sync"}


def plan_for(topology, seed):
    plan = Plan(seed)
    plan.setup, plan.topology, plan.when = SETUPS[topology], topology, "stopped"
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
    before = (victim.directory / "kedge.db").read_bytes()
    stage.work(25)
    if stage.plan.topology != "alone":
        stage.replicate()
    stage.client.call("kv/compaction", revision=stage.history.head, physical=True)
    if stage.plan.topology == "alone":
        stage.save_snapshot()
    stop(stage)
    return before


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


def drop(site, topology, seed, part, parts):
    stage = Stage(site, plan_for(topology, int(seed)))
    stage.start()
    victim = stage.members[int(seed) % len(stage.members)]
    before = prepare(stage, victim)
    path = victim.directory / "kedge.db"
    images = {machine: machine.image() for machine in site.machines}
    after, history, hub_revision = images[victim][path], stage.history, stage.hub_revision
    before = before.ljust(len(after), b"\0")
    blocks = [at for at in range(0, len(after), BLOCK) if before[at:at + BLOCK] != after[at:at + BLOCK]]
    require("the checkpoint has written blocks", len(blocks) > int(part))
    # The rows of an old snapshot would bring deleted keys back, so a repair does not use them by itself.
    stage.in_snapshot, stage.away, stage.torn, stage.intact_rows = {}, None, set(), dict
    stage.damages = {victim: None}
    for at in blocks[int(part)::int(parts)]:
        stage.history, stage.hub_revision = copy.deepcopy(history), hub_revision
        images[victim][path] = after[:at] + before[at:at + BLOCK][:len(after) - at] + after[at + BLOCK:]
        for machine, image in images.items():
            restore(machine, image)
        for machine in site.machines:
            machine.start()
        try:
            judge(stage)
        except Failed as error:
            raise Failed(f"block {at // BLOCK}: {error}") from error
        stage.disconnect()
        for machine in site.machines:
            machine.kill()


def each_block(topologies, seeds, parts):
    return [f"{topology}:{seed}:{part}:{parts}" for topology in topologies for seed in seeds for part in range(parts)]


if __name__ == "__main__":
    default = each_block(SETUPS, range(1, 5), 4) if sys.argv[2:] == ["--long"] else each_block(["site", "pair"], [2], 4)
    scenarios = [word for word in sys.argv[2:] if word != "--long"] or default
    sys.exit(run_all({name: lambda site, *words, name=name: drop(site, name, *words) for name in SETUPS}, scenarios))
