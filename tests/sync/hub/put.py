#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""put.py PORT FROM TO RESOURCES : writes objects FROM .. TO of 2 kB at a kedge, in RESOURCES resources by turns."""
import base64
import http.client
import json
import sys

port, first, last, resources = (int(argument) for argument in sys.argv[1:5])
kinds = ["ConfigMap", "Secret", "Pod", "ReplicaSet", "Deployment", "Endpoints", "Job", "Service"]
connection = http.client.HTTPConnection("127.0.0.1", port)


def text(value):
    return base64.b64encode(value.encode()).decode()


for number in range(first, last + 1):
    kind = kinds[number % resources]
    name = f"n{number:05}"
    value = {
        "kind": kind,
        "apiVersion": "v1",
        "metadata": {"name": name, "namespace": "shop", "uid": f"u{number}"},
        "data": {f"k{part}": f"{number * 7919 + part:040}" for part in range(40)},
    }
    key = f"/registry/{kind.lower()}s/shop/{name}"
    body = json.dumps({"key": text(key), "value": text(json.dumps(value))})
    connection.request("POST", "/v3/kv/put", body)
    answer = connection.getresponse()
    if answer.status != 200:
        sys.exit(f"{key}: {answer.read()}")
    answer.read()
