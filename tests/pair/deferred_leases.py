#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deferred_leases.py KEDGE [SCENARIO...] : which short leases a pair with `light-leases` keeps.

tests/upgrade/run.sh runs `peer_without_option:old`, with kedge 0.4.0 in OLD_KEDGE.
"""
import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import require  # noqa: E402
from machines import old_program, run_all  # noqa: E402

FLAGS = ["--pair-light-writes", "--light-leases"]


def create(site, b_flags=FLAGS):
    site.flags = {"a": FLAGS, "b": b_flags}
    return site.create(witness=True)


def leases(member):
    member.keys()  # waits until the member serves
    return {int(lease["ID"]) for lease in member.call("lease/leases").get("leases", [])}


def leases_on_disk(site, survivor):
    site.crash()
    survivor.start()
    survivor.becomes("leads alone")
    return leases(survivor)


def both_crash(site, survivor):
    """A renewal at the follower puts the lease on both disks."""
    _, b = create(site)
    b.call("lease/grant", ID=1, TTL=15)
    require("the lease is renewed", b.call("lease/keepalive", ID=1)["result"]["TTL"] == "15")
    b.call("lease/grant", ID=2, TTL=15)
    found = leases_on_disk(site, getattr(site, survivor))
    require(f"only the renewed lease survives: {found}", found == {1})


def leader_crashes(site):
    a, b = create(site)
    a.call("lease/grant", ID=1, TTL=15)
    a.kill()
    b.becomes("leads alone")
    require("the follower had the lease in memory", leases(b) == {1})


def switchover(site):
    """The former leader catches up while the grant is only in its memory."""
    a, b = create(site)
    a.call("lease/grant", ID=1, TTL=15)
    site.lead(b)
    require("the lease survives", leases(b) == {1})
    require("the member does not restart", "restarting kedge" not in a.log.read_text())
    site.reports_nothing()


def peer_without_option(site, release="new"):
    a, b = create(site, FLAGS[:1])
    if release == "old":
        b.stop()
        b.program = old_program()
        b.start()
        site.lead(a)
        a.put("old")  # The pair defers nothing before its first commit.
    a.call("lease/grant", ID=1, TTL=15)
    require("the peer has committed the lease", leases_on_disk(site, b) == {1})
    a.start()
    site.serves("old")
    require("there is no incident", not a.incidents() and not b.incidents())


SCENARIOS = "both_crash:a both_crash:b leader_crashes switchover peer_without_option".split()
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
