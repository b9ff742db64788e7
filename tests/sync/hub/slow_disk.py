#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""slow_disk.py KEDGE : while one twin of a copied hub scans a slow disk, the hub serves clients and its other sites."""
import os
import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import PREFIX, ROOT, TWIN, Member, encode, hub_and_site, run_all, status, values  # noqa: E402

LARGE = "/sites/large"
OBJECTS = 3000  # Their scan takes several minutes.


def slow_down(site, member):
    """Takes effect at the next start. Returns the file whose removal ends the delay."""
    flag, library = site.directory / "slow", site.directory / "slow_reads.so"
    subprocess.run([os.environ.get("CC", "cc"), "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library,
                    ROOT / "tests/faults/disk/slow_reads.c"], check=True)
    flag.touch()
    member.launcher = ["env", f"LD_PRELOAD={library}", f"KEDGE_TEST_SLOW_READS={flag}"]
    return flag


def engine_state(hub, name):
    return {site["site"]: site["engine"] for site in status(hub).get("sites", [])}.get(name)


def fill(hub):
    """The order of the keys is unrelated to that of the writes."""
    for first in range(0, OBJECTS, 100):
        keys = [f"{LARGE}{PREFIX}{number * 7919 % 10007}" for number in range(first, first + 100)]
        hub.call("kv/txn", success=[{"request_put": {"key": encode(key), "value": encode("x" * 5000)}} for key in keys])


def copied_hub(site):
    hub, shop = hub_and_site(site)
    large = Member(site, "large")
    hub.invite(large, "large")
    eventually("the large twin is ready", lambda: engine_state(hub, "large") == "ready")
    fill(hub)
    shop.put(PREFIX + "before", "1")
    eventually("the site syncs", lambda: values(hub, TWIN + PREFIX))
    hub.put(TWIN + PREFIX + "last", "1")
    eventually("the hub syncs", lambda: "last" in values(shop, PREFIX))
    hub.call("kv/compaction", revision=hub.revision(), physical=True)
    hub.stop()
    hub.move_to_new_disk()
    flag = slow_down(site, hub)
    hub.start()
    large.start()

    hub.put(LARGE + PREFIX + "during", "1")
    hub.put(TWIN + PREFIX + "from-hub", "1")
    shop.put(PREFIX + "from-site", "1")
    eventually("the other site replicates",
               lambda: "from-site" in values(hub, TWIN + PREFIX) and "from-hub" in values(shop, PREFIX))
    require("the large twin is still scanning", engine_state(hub, "large") == "starting")
    flag.unlink()
    eventually("the large site has all objects", lambda: len(values(large, PREFIX)) == OBJECTS + 1)


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or ["copied_hub"]))
