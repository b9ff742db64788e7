# SPDX-License-Identifier: Apache-2.0
"""Kubernetes objects in the form in which kube-apiserver stores them."""
import base64
import uuid
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def take_varint(data, at):
    end = next(i for i in range(at, len(data)) if data[i] < 128) + 1
    return sum((byte & 127) << 7 * i for i, byte in enumerate(data[at:end])), end


def replace_field(message, path, value):
    """Replaces the integer or the bytes at a path of protobuf field numbers."""
    result, at = b"", 0
    while at < len(message):
        tag, at = take_varint(message, at)
        content, at = take_varint(message, at)
        if tag & 7 == 2:
            content, at = message[at:at + content], at + content
        if tag >> 3 == path[0]:
            content = replace_field(content, path[1:], value) if path[1:] else value
        result += varint(tag) + (varint(len(content)) + content if tag & 7 == 2 else varint(content))
    return result


def stored_object(resource, name, changes=()):
    """The key and the value of an object in the namespace shop, made from a sample of the resource."""
    samples = dict(line.split() for line in (ROOT / "tests/unit/sync/stored.txt").read_text().splitlines())
    value = base64.b64decode(samples[resource])[4:]
    namespace = "" if resource == "namespaces" else "shop"
    uid = str(uuid.uuid5(uuid.NAMESPACE_URL, name))
    for path, content in (((1, 1), name.encode()), ((1, 3), namespace.encode()), ((1, 5), uid.encode()), *changes):
        value = replace_field(value, (2, *path), content)
    return "/".join(filter(None, (resource, namespace, name))), b"k8s\0" + value


def deployment(number, image):
    replicas, container_image = (2, 1), (2, 3, 2, 2, 2)
    return stored_object("deployments", f"web-{number}", ((replicas, 1), (container_image, image)))
