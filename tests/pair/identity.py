#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""identity.py KEDGE [--long | SCENARIO...] : a running pair joins a hub, and its members restart in turn."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import happens, require, soon  # noqa: E402
from machines import TWIN, Ledger, Member, run_all, start_hub, status  # noqa: E402

IDENTITY = "site.pem"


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


def nobody_restarts(site):
    _, follower, leader = join(site, "follower")
    require("the follower restarts first", happens(lambda: restarts(follower), 180) and not restarts(leader))
    soon("the site connects", lambda: is_connected(site))


def leader_cannot_store(site, then):
    leader, follower = site.create()
    hub = start_hub(site)
    ours, theirs = (member.directory / "sync" / IDENTITY for member in (leader, follower))
    ours.parent.mkdir(mode=0o700, exist_ok=True)
    obstacle = ours.with_name(IDENTITY + ".new")
    obstacle.mkdir()
    hub.invite(follower)
    joined = theirs.read_text()
    soon("the follower reports the leader's error", lambda: "identity-error" in follower.conditions())
    if then == "restart":
        ours.with_name("paused").touch()  # The files of a leader count only if it has some.
        follower.stop()
        follower.start()
        site.in_sync()
        require("the follower keeps the only copy", not happens(lambda: not theirs.exists(), 5))
    if then == "newer":
        other = Member(site, "other")
        hub.invite(other, "other")
        joined = (other.directory / "sync" / IDENTITY).rename(ours).read_text()
    obstacle.rmdir()
    soon("both have the identity", lambda: ours.exists() and ours.read_text() == theirs.read_text() == joined)
    soon("the report ends", lambda: "identity-error" not in follower.conditions())


SHORT = ["operator_restarts:leader", "operator_restarts:follower"]
LONG = ["nobody_restarts", "leader_cannot_store:repair", "leader_cannot_store:restart", "leader_cannot_store:newer"]
sys.exit(run_all(globals(), LONG + SHORT if "--long" in sys.argv else sys.argv[2:] or SHORT))
