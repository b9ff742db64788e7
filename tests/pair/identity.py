#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""identity.py KEDGE [--long] : a running pair joins a hub, and its members restart one after the other."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import happens, require, soon  # noqa: E402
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


def nobody_restarts(site):
    _, follower, leader = join(site, "follower")
    require("the follower restarts first", happens(lambda: restarts(follower), 180) and not restarts(leader))
    soon("the site connects", lambda: is_connected(site))


SCENARIOS = ["operator_restarts:leader", "operator_restarts:follower"] + ["nobody_restarts"] * ("--long" in sys.argv)
sys.exit(run_all(globals(), SCENARIOS))
