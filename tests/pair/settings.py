#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""settings.py KEDGE [SCENARIO...] : new addresses and a new policy for a pair. OLD_KEDGE is the last release."""
import os
import shutil
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import happens, require, soon  # noqa: E402
from freezing import freeze  # noqa: E402
from interrupter import Interrupter  # noqa: E402
from machines import KEDGE, Member, Witness, in_namespaces, old_program, run_all  # noqa: E402

UNFENCED_S = 9  # Under the policy `available`, a member leads without a vote after about 6 s.
OTHER = {"safe": "available", "available": "safe"}


def refuses(member, cause, *flags):
    done = member.command("pair", "set", *flags)
    require(f"{flags} is refused with '{cause}': {done.stderr}", done.returncode == 1 and cause in done.stderr)


def both_show(site, field, value):
    require(f"both members show {value}", [member.status()[field] for member in site.in_sync()] == [value] * 2)


def restart(*members):
    for member in members:
        member.start()
    soon("the members answer", lambda: all(member.status() for member in members))


# --- addresses ---

def peer_address(site):
    a, b = site.create()
    address = site.new_address()
    refuses(b, "is connected", "--peer-address", address)
    b.kill()
    a.becomes("leads alone")
    a.put("alone")
    a.must("pair", "set", "--address", address)
    restart(b)
    b.must("pair", "set", "--peer-address", address)
    site.serves("old", "alone")
    site.crash()
    site.start()


def witness_moves(site):
    """The second member moves the witness, because the first one's settings win a tie."""
    a, b = site.create(witness=True)
    moved, stranger = Witness(site, "moved"), Witness(site, "stranger")
    early = site.witness.image()
    a.kill()
    b.becomes("leads alone")
    b.put("alone")
    latest = site.witness.image()

    def start_moved(image):
        moved.kill()
        moved.restore({moved.directory / path.name: content for path, content in image.items()})
        moved.start()

    start_moved(latest)
    refuses(b, "is a copy", "--witness", moved.address)
    site.witness.kill()
    shutil.copytree(site.witness.directory, stranger.directory, ignore=shutil.ignore_patterns("key"))
    stranger.start()
    refuses(b, "another key", "--witness", stranger.address)
    for image in early, {path: content for path, content in latest.items() if path.name == "key"}:
        start_moved(image)
        refuses(b, "latest vote", "--witness", moved.address)
    for flags in ("--witness", "none"), ("--witness", "hub"), ("--policy", "available"):
        refuses(b, "in sync", *flags)
    start_moved(latest)
    b.must("pair", "set", "--witness", moved.address)
    b.kill()
    site.start()
    both_show(site, "witness-address", moved.address)
    b.kill()
    a.becomes("leads alone")
    require("no write is lost", a.keys() == {"old", "alone"})


def ip(member, *commands):
    subprocess.run([*member.launcher, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def assign(member, host):
    ip(member, "address flush dev wire", f"address add {host}/24 dev wire")


def wired_pair(site, *flags):
    """A pair at 10.0.0.1 and 10.0.0.2 that has lost its power. The second member has its own network namespace."""
    site.flags = {"a": flags, "b": flags}
    site.a, site.b = a, b = Member(site, "a"), Member(site, "b")
    network = site.directory / "network"
    network.touch()
    subprocess.run(["unshare", f"--net={network}", "true"], check=True)
    b.launcher = ["nsenter", f"--net={network}"]
    ip(a, f"link add wire up type veth peer name wire netns {network}")
    ip(b, "link set lo up", "link set wire up")
    assign(a, "10.0.0.1")
    assign(b, "10.0.0.2")
    b.must("pair", "join", a.ask("pair", "create", "--address", "10.0.0.1:2392")["token"], "--address", "10.0.0.2:2392")
    site.start()
    site.crash()
    return a, b


def move(member, host):
    assign(member, host)
    restart(member)
    require("the status reports the missing address", "address-missing" in member.conditions())
    member.must("pair", "set", "--address", host + ":2392")
    require("that report ends", "address-missing" not in member.conditions())


@in_namespaces
def first_moves(site):
    """The first member knows its peer's address only from the peer."""
    a, b = wired_pair(site)
    move(a, "10.0.0.7")
    b.start()
    site.in_sync()


@in_namespaces
def swapped(site):
    a, b = wired_pair(site)
    move(b, "10.0.0.1")
    require("a member does not connect to itself", not happens(lambda: "certificate" in b.log.read_text(), 2))
    move(a, "10.0.0.2")
    a.must("pair", "set", "--peer-address", "10.0.0.1:2392")
    site.in_sync()


@in_namespaces
def virtual_ip(site, holder):
    a, b = wired_pair(site, "--pair-virtual-ip", "10.1.0.10")
    move(a, "10.1.0.1")
    move(b, "10.1.0.2")
    ip(getattr(site, holder), "address add 10.1.0.10/32 dev wire")
    site.in_sync()
    soon("the session leaves the virtual IP", lambda: [
        member.status().get("other-address", "").split(":")[0] for member in (b, a)] == ["10.1.0.1", "10.1.0.2"])
    site.crash()
    ip(getattr(site, holder), "address delete 10.1.0.10/32 dev wire")
    site.start()


# --- the policy ---

def policy(site, new, coordinator):
    a, b = site.create(policy=OTHER[new])
    getattr(site, coordinator).must("pair", "set", "--policy", new)
    both_show(site, "policy", new)
    a.kill()
    if new == "safe":
        b.keeps_waiting(UNFENCED_S)
    else:
        b.becomes("leads alone")


def interrupt(site, new, action):
    done = site.a.command("pair", "set", "--policy", new, "--witness", Interrupter(site.witness, action).address)
    require("the interrupted command fails", done.returncode != 0)


def coordinator_dies(site, new):
    """The participant cannot know that the change was not committed."""
    a, b = site.create(witness=True, policy=OTHER[new])
    interrupt(site, new, a.kill)
    b.keeps_waiting(UNFENCED_S)
    require("the participant does not promise `safe`", b.status()["policy"] == "available")
    a.start()
    both_show(site, "policy", OTHER[new])


def participant_misses_commit(site, new, release="current"):
    program = old_program() if release == "old" else KEDGE
    a, b = site.create(witness=True, policy=OTHER[new])
    interrupt(site, new, lambda: freeze(b.process))
    site.crash()
    a.program = program
    restart(b)
    require("the participant does not promise `safe`", b.status()["policy"] == "available")
    a.start()
    both_show(site, "policy", new)


def restored_and_replaced(site):
    a, b = site.create()
    image = b.image()
    a.must("pair", "set", "--policy", "available")
    b.kill()
    b.restore(image)
    b.start()
    both_show(site, "policy", "available")
    for expected, flags in ("available", []), ("safe", ["--policy", "safe"]):
        site.b.stop()
        soon("the peer is gone", lambda: a.command("pair", "replace", "--dry-run").returncode == 0)
        site.b = Member(site, expected)
        site.b.must("pair", "join", a.ask("pair", "replace", *flags)["token"])
        site.b.start()
        both_show(site, "policy", expected)


SCENARIOS = ["coordinator_dies:safe", "coordinator_dies:available", "policy:safe:a", "policy:available:b",
             "virtual_ip:a", "virtual_ip:b", "swapped", "first_moves", "witness_moves", "peer_address",
             "participant_misses_commit:safe", "participant_misses_commit:available:old", "restored_and_replaced"]
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS, len(SCENARIOS)))
