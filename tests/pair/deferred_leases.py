#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deferred_leases.py KEDGE [SCENARIO...] : which short leases a pair with `light-leases` keeps, and when it
protects the holder of a Kubernetes Lease.
"""
import json
import os
import sys
import urllib.error

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import require  # noqa: E402
from machines import encode, run_all  # noqa: E402

FLAGS = ["--pair-light-writes", "--light-leases"]
LEASE = "/registry/leases/shop/operator"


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


def peer_without_option(site):
    a, b = create(site, FLAGS[:1])
    a.call("lease/grant", ID=1, TTL=15)
    require("the peer has committed the lease", leases_on_disk(site, b) == {1})
    a.start()
    site.serves("old")
    require("there is no incident", not a.incidents() and not b.incidents())


def lease(holder, time):
    spec = {"holderIdentity": holder, "leaseDurationSeconds": 3600, "renewTime": str(time)}
    return json.dumps({"kind": "Lease", "apiVersion": "coordination.k8s.io/v1", "metadata": {"name": "operator"},
                       "spec": spec}, separators=(",", ":"))


def can_take_over(member):
    member.put("probe")  # waits until the member accepts writes
    try:
        return bool(member.call("kv/put", key=encode(LEASE), value=encode(lease("two", 9))))
    except urllib.error.HTTPError as error:
        require("the error is retryable", json.load(error)["code"] == 14)
        return False


def create_with_renewal(site):
    a, _ = create(site)
    a.put(LEASE, lease("one", 1))
    a.put(LEASE, lease("one", 2))


def takeover_after_both_crash(site):
    create_with_renewal(site)
    site.crash()
    site.start()
    leader, follower = site.in_sync()
    require("both members refuse a takeover", not can_take_over(leader) and not can_take_over(follower))
    site.lead(follower)
    require("the next leader refuses it too", not can_take_over(follower))
    leader.put(LEASE, lease("one", 3))
    require("a renewal ends the protection", can_take_over(leader))


def takeover_after_failovers(site):
    """The second failover goes to the member that has crashed and caught up."""
    create_with_renewal(site)
    site.fail_over()
    site.fail_over()
    require("nothing was lost, so a takeover does not wait", can_take_over(site.a))


SCENARIOS = """both_crash:a both_crash:b leader_crashes switchover peer_without_option takeover_after_both_crash
    takeover_after_failovers""".split()
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
