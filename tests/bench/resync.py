#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""resync.py KEDGE [OBJECTS:BYTES...] : measures how long a full resync delays a site's own writes.

A new site fetches that many objects from its twin, while one client writes at the site without a pause. The client also
checks that it sees either none of the objects or all of them.
"""
import json
import os
import pathlib
import re
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import require  # noqa: E402
from machines import PREFIX, TWIN, Member, encode, run_all, start_hub  # noqa: E402

SECONDS_MAX = 600


def put_request(number, size):
    name = f"object-{number}"
    value = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "shop", "uid": name},
             "data": {"text": os.urandom(size // 2).hex()}}
    text = json.dumps(value, separators=(",", ":")) + "\n"
    return {"request_put": {"key": encode(TWIN + PREFIX + name), "value": encode(text)}}


def resync(site, objects, size):
    objects, size = int(objects), int(size)
    hub, shop = start_hub(site), Member(site, "shop")
    hub.invite(shop)
    step = max(1, min(100, 1000000 // size))
    for first in range(0, objects, step):
        hub.call("kv/txn", success=[put_request(n, size) for n in range(first, min(first + step, objects))])
    hub.stop()
    shop.start()
    shop.put("/local")
    hub.start()
    requests = [{"request_put": {"key": encode("/local")}},
                {"request_range": {"key": encode(PREFIX), "range_end": encode(PREFIX + "~"), "count_only": True}}]
    began, longest, shown = time.monotonic(), 0, 0
    while not shown:
        sent = time.monotonic()
        require("the resync ends", sent - began < SECONDS_MAX)
        shown = int(shop.call("kv/txn", success=requests)["responses"][1]["response_range"].get("count", 0))
        longest = max(longest, time.monotonic() - sent)
    require(f"all objects appear at once, but {shown} did", shown == objects)
    peak_kib = int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{shop.process.pid}/status").read_text())[1])
    print(f"{objects} objects of {size} bytes: slowest write {longest:.2f} s, peak memory {peak_kib // 1024} MiB")


if __name__ == "__main__":
    sizes = sys.argv[2:] or ["10000:1000", "10000:4000", "1000:300000"]
    sys.exit(run_all({"resync": resync}, ["resync:" + size for size in sizes], parallel=1))
