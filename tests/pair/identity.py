#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""identity.py KEDGE [--long | SCENARIO...] : a running pair joins a hub, and its members restart in turn."""
import pathlib
import re
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import happens, require, soon  # noqa: E402
from freezing import freeze  # noqa: E402
from machines import TWIN, Ledger, run_all, start_hub, status  # noqa: E402


def restarts(member):
    return member.log.read_text().count('"the sync identity has changed"')


def is_connected(site):
    return any(peer["status"] == "in sync" for member in (site.a, site.b) for peer in status(member).get("peers", []))


def join(site, role):
    """Returns the hub, the member that has joined, and its peer."""
    leader, follower = site.create()
    joined, peer = (leader, follower) if role == "leader" else (follower, leader)
    hub = start_hub(site)
    require("a pair without a hub does not restart", not happens(lambda: restarts(joined) + restarts(peer), 5))
    hub.invite(joined)
    soon("the peer receives the identity", lambda: "will restart to use it" in peer.log.read_text())
    return hub, joined, peer


def operator_restarts(site, role):
    hub, joined, peer = join(site, role)
    require("both wait for the operator's restart", not happens(lambda: restarts(joined) + restarts(peer), 10))
    joined.stop()
    ledger = Ledger()
    ledger.write(peer)
    joined.start()
    soon("the peer restarts", lambda: restarts(peer))
    soon("the site connects", lambda: is_connected(site))
    ledger.check(hub, TWIN)
    require("there is no further restart", (restarts(joined), restarts(peer)) == (0, 1))


def joined_member_dies(site):
    _, leader, follower = join(site, "leader")
    leader.kill()
    soon("the follower waits", lambda: "the peer is unreachable" in follower.log.read_text())
    follower.must("pair", "promote")
    require("the new leader restarts", happens(lambda: restarts(follower), 90))
    soon("the site connects", lambda: any(peer["status"] == "in sync" for peer in status(follower).get("peers", [])))


def nobody_restarts(site):
    _, follower, leader = join(site, "follower")
    require("the follower restarts first", happens(lambda: restarts(follower), 180) and not restarts(leader))
    soon("the site connects", lambda: is_connected(site))


def identity(member):
    path = member.directory / "sync/site.pem"
    return path.read_text() if path.exists() else ""


def site_name(member):
    return re.search(r"^site: (\S+)", identity(member), re.MULTILINE)[1]


def joined_pair(site):
    hub = start_hub(site)
    leader, follower = site.create(witness=True)
    hub.invite(leader)
    soon("both have the first identity", lambda: identity(leader) == identity(follower))
    return hub, leader, follower


def rename(hub, member, name):
    time.sleep(1)  # Certificates have whole seconds.
    member.must("join", "--replace", hub.ask("site", "add", name)["token"])


def both_become(site, name):
    members = site.a, site.b
    soon(f"both members are {name}", lambda: all(site_name(member) == name for member in members))
    soon("the exchange ends", lambda: not any((member.directory / "sync/pair-joined").exists() for member in members))


def leader_cannot_store(site, then):
    hub, leader, follower = joined_pair(site)
    obstacle = leader.directory / "sync/site.pem.new"
    obstacle.mkdir()
    rename(hub, follower, "new")
    soon("the follower reports the leader's error", lambda: "identity-error" in follower.conditions())
    if then == "switchover":
        site.lead(follower)
    follower.stop()
    follower.start()
    require("the only copy remains", not happens(lambda: site_name(follower) != "new", 8))
    obstacle.rmdir()
    both_become(site, "new")


def stopped_member_joins(site, last):
    hub, leader, follower = joined_pair(site)
    follower.stop()
    rename(hub, follower, "follower")
    if last == "leader":
        rename(hub, leader, "leader")
    follower.start()
    both_become(site, last)
    require("a join that is replaced causes a warning, and no other does",
            ("has replaced the result" in follower.log.read_text()) == (last == "leader"))


def hub_moves(site, where):
    _, leader, follower = joined_pair(site)
    both_become(site, site_name(leader))
    follower.stop()
    for member in [follower, leader] if where == "both" else [follower]:
        address = site.new_address()
        member.must("join", "--hub", address)
    follower.start()
    soon("both have the last address", lambda: address in identity(leader) and address in identity(follower))


def leader_became_a_hub(site):
    leader, follower = site.create()
    follower.stop()
    start_hub(site).invite(follower)
    leader.must("site", "add", "other", "--address", site.new_address())
    follower.start()
    soon("both have the CA", (follower.directory / "sync/ca.pem").exists)


def new_leader_dials(site):
    hub = start_hub(site)
    _, follower = site.create(hub=hub)
    soon("the site is in sync", lambda: is_connected(site))
    freeze(hub.process)
    site.lead(follower)
    soon("the new leader reports its link", lambda: "hub" in status(follower))
    state = status(follower)["hub"]
    hub.process.send_signal(signal.SIGCONT)
    require(f"the new leader does not deny that it leads: {state}", "not the leader" not in state)


SHORT = ["operator_restarts:leader", "operator_restarts:follower", "joined_member_dies"]
LONG = ["nobody_restarts", "leader_cannot_store:restart", "leader_cannot_store:switchover",
        "stopped_member_joins:follower", "stopped_member_joins:leader", "hub_moves:follower", "hub_moves:both",
        "leader_became_a_hub", "new_leader_dials"]
sys.exit(run_all(globals(), LONG + SHORT if "--long" in sys.argv else sys.argv[2:] or SHORT))
