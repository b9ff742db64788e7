#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""cloud.py PORT SITES RATE MOST : writes one object each for at most MOST random sites into an etcd, RATE a second.
The value begins with the time, as tests/bench/fleet.c reads it. Prints how long the etcd took for a write."""
import base64
import http.client
import json
import random
import sys
import time


def text(value: str) -> str:
    return base64.b64encode(value.encode()).decode()


def main() -> None:
    port, sites, rate, most = (int(argument) for argument in sys.argv[1:5])
    connection = http.client.HTTPConnection("127.0.0.1", port)
    order = random.sample(range(1, sites + 1), min(sites, most))
    took: list[float] = []
    begin = time.monotonic()
    for at, number in enumerate(order):
        time.sleep(max(0.0, begin + at / rate - time.monotonic()))
        key = f"/sites/s{number:05}/registry/configmaps/default/cloud"
        value = f"at {time.monotonic_ns()} " + "x" * 1000
        asked = time.monotonic()
        connection.request("POST", "/v3/kv/put", json.dumps({"key": text(key), "value": text(value)}))
        answer = connection.getresponse()
        if answer.status != 200:
            sys.exit(f"{key}: {answer.read()!r}")
        answer.read()
        took.append(1000 * (time.monotonic() - asked))
    took.sort()
    print(f"p50_ms {took[len(took) // 2]:.1f} p99_ms {took[len(took) * 99 // 100]:.1f} max_ms {took[-1]:.1f}")


main()
