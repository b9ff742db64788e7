#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""large.py PORT KEY [NAME=VALUE...] : writes entries of a ConfigMap at an etcd or a kedge; @N is a value
of N bytes that do not compress. Without entries: prints what is there, of long ones the length."""
import base64
import http.client
import json
import random
import sys
from typing import Any

port, key = int(sys.argv[1]), sys.argv[2]
connection = http.client.HTTPConnection("127.0.0.1", port)


def text(value: str) -> str:
    return base64.b64encode(value.encode()).decode()


def call(verb: str, body: dict[str, str]) -> Any:
    connection.request("POST", "/v3/kv/" + verb, json.dumps(body))
    answer = connection.getresponse()
    said = answer.read()
    if answer.status != 200:
        sys.exit(f"{key}: {said!r}")
    return json.loads(said)


found = call("range", {"key": text(key)}).get("kvs")
thing = json.loads(base64.b64decode(found[0]["value"])) if found else {
    "kind": "ConfigMap",
    "apiVersion": "v1",
    "metadata": {"name": key.rsplit("/", 1)[1], "namespace": "shop", "uid": f"{key} at {port}"},
    "data": {},
}
for entry in sys.argv[3:]:
    name, value = entry.split("=", 1)
    if value.startswith("@"):
        value = base64.b64encode(random.randbytes(int(value[1:]) * 3 // 4)).decode()
    thing["data"][name] = value
if len(sys.argv) > 3:
    call("put", {"key": text(key), "value": text(json.dumps(thing, separators=(",", ":")))})
else:
    print(*(f"{name}={value if len(value) < 100 else len(value)}" for name, value in sorted(thing["data"].items())))
