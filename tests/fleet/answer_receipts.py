#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""answer_receipts.py URL [--workloads]: answers the receipts in a site's store, as the controller manager does.

With --workloads, Deployments with one replica also become ready, and Jobs succeed."""
import base64
import json
import sys
import time
import urllib.request

FOLDER = b"/registry/replicasets/kedge-system"
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
MAGIC = b"k8s\0"
OBJECT, METADATA, GENERATION, STATUS, OBSERVED = 2, 1, 7, 3, 3


def read_varint(data, at):
    number = shift = 0
    while data[at] & 0x80:
        number, shift, at = number | (data[at] & 0x7F) << shift, shift + 7, at + 1
    return number | data[at] << shift, at + 1


def varint(number):
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def decode(data):
    """Returns a message's fields by number. Of a repeated field, only the last one remains."""
    fields, at = {}, 0
    while at < len(data):
        tag, at = read_varint(data, at)
        value, at = read_varint(data, at)
        if tag & 7:
            value, at = data[at:at + value], at + value
        fields[tag >> 3] = value
    return fields


def encode(fields):
    return b"".join(varint(number << 3) + varint(value) if isinstance(value, int)
                    else varint(number << 3 | 2) + varint(len(value)) + value
                    for number, value in sorted(fields.items()))


def with_status(value, status_of):
    envelope = decode(value[len(MAGIC):])
    fields = decode(envelope[OBJECT])
    fields[STATUS] = status_of(decode(fields[METADATA])[GENERATION])
    return MAGIC + encode({**envelope, OBJECT: encode(fields)})


def answered(value):
    return with_status(value, lambda generation: encode({OBSERVED: generation}))


def condition(name):
    return encode({1: name, 2: b"True"})


def rolled_out(deployment):
    counts = {2: 1, 3: 1, 4: 1, 7: 1}  # all, updated, available and ready replicas
    progressing = condition(b"Progressing") + encode({4: b"NewReplicaSetAvailable"})
    return with_status(deployment, lambda generation: encode({1: generation, 6: condition(b"Available")})
                       + encode({6: progressing, **counts}))


def succeeded(job):
    return with_status(job, lambda _: encode({1: condition(b"Complete"), 5: 1}))


def call(method, request):
    body = json.dumps(request, default=lambda data: base64.b64encode(data).decode()).encode()
    with OPENER.open(f"{sys.argv[1]}/v3/kv/{method}", body, timeout=60) as response:
        return json.load(response)


def update_all(folder, update):
    for kv in call("range", {"key": folder + b"/", "range_end": folder + b"0"}).get("kvs", []):
        old = base64.b64decode(kv["value"])
        if update(old) != old:
            call("txn", {"compare": [{"key": kv["key"], "target": "MOD", "mod_revision": kv["mod_revision"]}],
                         "success": [{"request_put": {"key": kv["key"], "value": update(old)}}]})


def main():
    has_workloads = "--workloads" in sys.argv
    while True:
        update_all(FOLDER, answered)
        if has_workloads:
            update_all(b"/registry/deployments", rolled_out)
            update_all(b"/registry/jobs", succeeded)
        time.sleep(1 if has_workloads else 0.1)


if __name__ == "__main__":
    main()
