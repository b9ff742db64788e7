# SPDX-License-Identifier: Apache-2.0
"""What the tests of `kedge get` share: writing to a store, encoding objects, and counting checks."""
import base64
import http.client
import json
import os
import subprocess
import sys
import time

ENV = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD", "KEDGE"))}
counts = {True: 0, False: 0}


def check(name, actual, expected=True):
    counts[actual == expected] += 1
    if actual != expected:
        print(f"FAILED: {name}\n  expected {expected!r:.1500}\n  got      {actual!r:.1500}")


def finish():
    print(f"{counts[True]} passed, {counts[False]} failed")
    sys.exit(1 if counts[False] else 0)


def as_bytes(value):
    if isinstance(value, dict):
        value = json.dumps(value)
    return value.encode() if isinstance(value, str) else value


class Store:
    """A kedge or an etcd on a port of the loopback interface."""

    def __init__(self, kedge, port):
        self.command = [kedge, "get", "--endpoints", f"127.0.0.1:{port}"]
        self.port = int(port)

    def call(self, path, request):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        connection.request("POST", "/v3/" + path, json.dumps(request))
        response = connection.getresponse()
        body = response.read()
        connection.close()
        if response.status != 200:
            sys.exit(f"{path}: {body!r}")
        return json.loads(body)

    def put(self, values, batch=20):
        puts = [{"requestPut": {"key": base64.b64encode(as_bytes(key)).decode(),
                                "value": base64.b64encode(as_bytes(value)).decode()}} for key, value in values.items()]
        for start in range(0, len(puts), batch):
            answer = self.call("kv/txn", {"success": puts[start:start + batch]})
        return int(answer["header"]["revision"])

    def get(self, *words):
        return subprocess.run([*self.command, *words], capture_output=True, text=True, env=ENV, timeout=300)

    def objects(self, *words):
        return [json.loads(line)["object"] for line in self.get(*words, "-o", "json").stdout.splitlines()]


def ago(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - seconds))


def site_object(name, state="InSync", age_s=0, **labels):
    """The hub's object has the state, and the fleet's has the labels."""
    site = {"apiVersion": "kedge.dev/v1alpha1", "kind": "Site", "metadata": {"name": name}}
    key = f"/registry/kedge.dev/sites/{name}"
    return {key: {**site, "status": {"state": state, "lastSyncTime": ago(age_s)}},
            "/sites.fleet" + key: {**site, "metadata": {"name": name, "labels": labels},
                                   "status": {"state": "Invited"}}}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(*fields):
    """Encodes (number, value) pairs as protobuf. A value is an integer, text or bytes."""
    return b"".join(varint(number << 3) + varint(value) if isinstance(value, int)
                    else varint(number << 3 | 2) + varint(len(as_bytes(value))) + as_bytes(value)
                    for number, value in fields)


def envelope(api_version, kind, raw):
    return b"k8s\0" + message((1, message((1, api_version), (2, kind))), (2, raw))
