#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""answer_receipts.py URL: answers the receipts in a site's store, as the controller manager does."""
import base64
import json
import sys
import time
import urllib.request

FOLDER = b"/registry/replicasets/kedge-system"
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


def answered(value):
    envelope = decode(value[len(MAGIC):])
    receipt = decode(envelope[OBJECT])
    receipt[STATUS] = encode({OBSERVED: decode(receipt[METADATA])[GENERATION]})
    return MAGIC + encode({**envelope, OBJECT: encode(receipt)})


def call(method, request):
    body = json.dumps(request, default=lambda data: base64.b64encode(data).decode()).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"{sys.argv[1]}/v3/kv/{method}", body, timeout=60) as response:
        return json.load(response)


def main():
    while True:
        for kv in call("range", {"key": FOLDER + b"/", "range_end": FOLDER + b"0"}).get("kvs", []):
            old = base64.b64decode(kv["value"])
            if answered(old) != old:
                call("txn", {"compare": [{"key": kv["key"], "target": "MOD", "mod_revision": kv["mod_revision"]}],
                             "success": [{"request_put": {"key": kv["key"], "value": answered(old)}}]})
        time.sleep(0.1)


if __name__ == "__main__":
    main()
