#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""partial_twin.py KEDGE: a hub on etcd reports a twin with an unfinished window, and does not hand it out as complete.

Ends with "N passed, N failed".
"""
import json
import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import KEDGE, PREFIX, TWIN, Etcd, Member, encode, run_all, start_hub, status, values  # noqa: E402

PEERS = "/sites.sync/shop/r/peer"


def interrupted(site):
    etcd, shop = Etcd(site, "etcd"), Member(site, "shop")
    etcd.start()
    hub = start_hub(site, "--sync-etcd", "http://" + etcd.address)

    def row():
        return next(iter(status(hub).get("sites", [])), {})

    def replicate(name):
        shop.put(PREFIX + name, name)
        eventually(f"{name} arrives", lambda: name in values(etcd, TWIN + PREFIX) and row().get("state") == "even")

    def reports_partial():
        resource = json.loads(values(hub, "/registry/kedge.dev/sites/").get("shop", "{}"))
        return row().get("partial-twin"), resource.get("status", {}).get("partialTwin")

    hub.invite(shop)
    shop.start()
    replicate("first")
    record, = etcd.call("kv/range", key=encode(PEERS + "/"), range_end=encode(PEERS + "0"))["kvs"]
    replicate("second")
    shop.stop()
    hub.stop()
    # Only the last part of a window moves the cursor, so a crash before that part leaves the old record.
    etcd.call("kv/put", key=record["key"], value=record["value"])
    hub.start()
    eventually("the hub reports a partial twin", lambda: all(reports_partial()))
    query = [KEDGE, "get", "pods", "--endpoints", etcd.address]
    eventually("a query warns of it", lambda: b"unfinished" in subprocess.run(query, capture_output=True).stderr)
    require("a replacement is refused", hub.command("site", "replace", "shop").returncode == 1)
    hub.must("site", "replace", "shop", "--dry-run", "--accept-partial-twin")
    shop.start()
    eventually("the site completes the twin", lambda: row().get("state") == "even" and not any(reports_partial()))
    hub.must("site", "replace", "shop")


sys.exit(run_all({"interrupted": interrupted}, ["interrupted"]))
