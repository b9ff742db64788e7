#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""quota.py KEDGE [SCENARIO...] : after a burst of writes has filled the quota, a server accepts writes again by itself.

tests/unit/store/test_quota.c has the rules. These scenarios add what holds history back: sync and the pair.
"""
import os
import pathlib
import sys
import urllib.error

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / "lib")]
from checks import eventually, happens, require  # noqa: E402
from machines import (PREFIX, TWIN, Ledger, Member, alerts, becomes_healthy, encode, hub_and_site,  # noqa: E402
                      metric, old_program, run_all, single, start_hub, status, values)

QUOTA_BYTES = 4 << 20
QUOTA = ["--quota-backend-bytes", str(QUOTA_BYTES)]
KUBERNETES = "/registry/namespaces/kube-system"
FULL = "KedgeDatabaseFull"


def accepts(server, key, size=0):
    try:
        return bool(server.call("kv/put", key=encode(key), value=encode(os.urandom(size // 2).hex())))
    except urllib.error.HTTPError as error:
        if b"database space exceeded" not in error.read():
            raise
        return False


def fill(server, key_count=1, size=100000):
    """Rewrites large objects until the quota refuses."""
    for number in range(2000):
        if not accepts(server, f"{PREFIX}large-{number % key_count}", size):
            return
    require("the quota refuses a write", False)


def recovers(server, ledger):
    eventually("writes resume", lambda: accepts(server, "probe"))
    ledger.write(server, 2)
    ledger.check(server)


def kubernetes(site, first):
    """With "old", the previous release stores the alarm."""
    site.flags["single"] = QUOTA
    program = site.program
    site.program = old_program() if first == "old" else program
    server, ledger = single(site), Ledger()
    server.put(KUBERNETES)
    ledger.write(server, 2)
    fill(server)
    server.stop()
    server.program = program
    server.start()
    recovers(server, ledger)
    becomes_healthy(server)
    require("the file has not shrunk", metric(server, "etcd_mvcc_db_total_size_in_bytes") > 0.95 * QUOTA_BYTES)
    require("its free pages do not count", metric(server, "kedge_quota_used_bytes") < 0.8 * QUOTA_BYTES)


def chosen_retention(site):
    site.flags["single"] = [*QUOTA, "--auto-compaction-retention", "1h"]
    server = single(site)
    server.put(KUBERNETES)
    fill(server)
    require("the history stays", not happens(lambda: status(server)["compacted"] > 0, 14))
    server.call("kv/compaction", revision=server.revision())
    recovers(server, Ledger())


def offline_site(site, how):
    """The site holds its log for the hub, and later sends its changes without that log."""
    site.flags["shop"] = QUOTA
    (hub, shop), ledger = hub_and_site(site), Ledger()
    shop.put(PREFIX + "deleted")
    ledger.write(shop, 2)
    ledger.check(hub, TWIN)
    hub.stop() if how == "down" else shop.must("pause")
    shop.call("kv/deleterange", key=encode(PREFIX + "deleted"))
    ledger.write(shop, 2)
    fill(shop)
    recovers(shop, ledger)
    hub.start() if how == "down" else shop.must("resume")
    eventually("the hub has the site's data", lambda: values(hub, TWIN + PREFIX) == values(shop, PREFIX))
    require("the deleted key stays deleted", "deleted" not in values(shop, PREFIX))
    ledger.check(hub, TWIN)
    eventually("the hub knows what counts", lambda: metric(hub, 'kedge_site_quota_used_bytes{site="shop"}'))
    becomes_healthy(shop, hub)


def hub_with_absent_site(site):
    hub, shop, ledger = start_hub(site, *QUOTA), Member(site, "shop"), Ledger()
    hub.invite(shop)
    shop.start()
    ledger.write(shop, 2)
    ledger.check(hub, TWIN)
    shop.stop()
    hub.put(TWIN + PREFIX + "from-hub")
    fill(hub, size=500000)  # The writes must outrun the periodic compaction of a hub.
    eventually("writes resume", lambda: accepts(hub, "probe"))
    shop.start()
    eventually("the site has the hub's change", lambda: "from-hub" in values(shop, PREFIX))
    ledger.check(shop)


def resync_needs_room(site):
    """The site's history leaves too little room for a full resync, and no client's write is refused."""
    site.flags["shop"] = ["--quota-backend-bytes", str(4 * QUOTA_BYTES)]
    hub, shop = hub_and_site(site)
    shop.put(PREFIX + "synced")
    eventually("the site syncs", lambda: values(hub, TWIN + PREFIX))
    shop.must("pause")
    while metric(shop, "kedge_quota_used_bytes") < 0.97 * 4 * QUOTA_BYTES:
        require("the site accepts writes", accepts(shop, PREFIX + "large", 100000))
    for number in range(30):
        require("the hub accepts writes", accepts(hub, f"{TWIN}{PREFIX}from-hub-{number}", 100000))
    hub.call("kv/compaction", revision=hub.revision())
    hub.call("maintenance/defragment")  # The hub would otherwise keep compacted rows for the site.
    shop.must("resume")
    eventually("the site has the hub's changes", lambda: len(values(shop, PREFIX + "from-hub-")) == 30)
    becomes_healthy(shop, hub)


def create_pair(site):
    site.flags["a"] = site.flags["b"] = QUOTA
    a, b = site.create(witness=True)
    a.put(KUBERNETES)
    return a, b


def pair(site, event):
    """A member holds its log for an absent peer."""
    (a, b), ledger = create_pair(site), Ledger()
    ledger.write(a, 2)
    if event == "alone":
        b.stop()
        a.becomes("leads alone")
    fill(a)
    if event == "failover":
        a.kill()
        b.becomes("leads alone")
        fill(b)  # The alarm may not have been replicated.
    recovers(b if event == "failover" else a, ledger)
    for member in a, b:
        if not member.is_running():
            member.start()
    for member in site.in_sync():
        ledger.check(member)
        eventually("the member has room", lambda: metric(member, "kedge_quota_used_bytes") < 0.85 * QUOTA_BYTES)
    becomes_healthy(a, b)


def follower(site):
    """A follower keeps compacted rows in case that it must lead, but not beyond its quota."""
    a, b = create_pair(site)
    for _ in range(8):
        for _ in range(10):
            require("the leader accepts writes", accepts(a, PREFIX + "large", 100000))
        a.call("kv/compaction", revision=a.revision(), physical=True)
    eventually("the follower has room", lambda: metric(b, "kedge_quota_used_bytes") < 0.85 * QUOTA_BYTES)


def full_pair(site):
    """The current data fills the quota, so a switchover must not clear the alarm."""
    a, b = create_pair(site)
    fill(a, key_count=2000)
    eventually("the follower has the alarm", lambda: FULL in alerts(b))
    site.lead(b)
    require("the alarm stays", not happens(lambda: FULL not in alerts(b), 3))
    b.call("kv/deleterange", key=encode(PREFIX + "large-"), range_end=encode(PREFIX + "large."))
    recovers(b, Ledger())


SCENARIOS = """kubernetes:new chosen_retention offline_site:down offline_site:paused hub_with_absent_site pair:together
pair:alone pair:failover follower full_pair resync_needs_room""".split()

if __name__ == "__main__":
    old = ["kubernetes:old"] if os.environ.get("OLD_KEDGE") else []
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS + old, parallel=10))
