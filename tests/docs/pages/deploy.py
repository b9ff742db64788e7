#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deploy.py IMAGE [PREFIX] : writes the Deployment shop/web of the pages as an apiserver would, in protobuf.

PREFIX: below which a hub has it. The label "tier" is the image, too.
"""
import os
import subprocess
import sys


def field(number: int, value: bytes | str) -> bytes:
    """A text, or a message that is done; none here is longer than two bytes can say."""
    data = value.encode() if isinstance(value, str) else value
    size = bytes([len(data)]) if len(data) < 128 else bytes([len(data) & 127 | 128, len(data) >> 7])
    return bytes([number << 3 | 2]) + size + data


def deployment(image: str) -> bytes:
    labels = field(11, field(1, "tier") + field(2, image))
    metadata = field(1, "web") + field(3, "shop") + field(5, "5f0c7a52-0000-4000-8000-000000000001") + labels
    container = field(1, "app") + field(2, image)
    spec = field(3, field(2, field(2, container)))  # template, its spec, its containers
    kind = field(1, "apps/v1") + field(2, "Deployment")
    return b"k8s\0" + field(1, kind) + field(2, field(1, metadata) + field(2, spec))


if __name__ == "__main__":
    os.environ["ETCDCTL_ENDPOINTS"] = "unix:///run/kedge/kedge.sock"
    prefix = sys.argv[2] if len(sys.argv) > 2 else ""
    sys.exit(subprocess.run(["etcdctl", "put", prefix + "/registry/deployments/shop/web"],
                            input=deployment(sys.argv[1]), check=False).returncode)
