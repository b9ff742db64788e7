#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""fields.py API APIMACHINERY : updates fields.txt, the names and types of the protobuf fields of Kubernetes' kinds.

API and APIMACHINERY are the directories of the modules k8s.io/api and k8s.io/apimachinery.  Messages and fields that
this release lacks stay in the file, because older sites still store them.  Kubernetes never reuses a field's number.

A line is a message, then its fields: NAME=NUMBER:TYPE.  TYPE: s text, b bytes, t truth, i number, d double, another
message (a package is named where it is another one); * before it: a list; { before it: a map from texts.
Two marks after TYPE describe the JSON form, and come from the Go types.  "!": JSON keeps the zero value of this scalar.
"@NAME": the field has another name in JSON.  "@" alone: Go inlines the field's content in its parent.
A package that starts with "~" is only for decoding: sync/fleet does not edit objects of these versions.
"""
import glob
import os
import re
import sys
from pathlib import Path

TABLE = Path(__file__).with_name("fields.txt")
SCALARS = {"string": "s", "bytes": "b", "bool": "t", "double": "d"}
OLD = ("extensions.", "apps.v1beta", "batch.v1beta", "policy.v1beta", "rbac.v1beta", "rbac.v1alpha",
       "autoscaling.v2beta", "events.v1beta", "discovery.v1beta", "node.v1beta", "node.v1alpha")
QUERY_ONLY = ("networking.v1beta", "storage.v1beta", "coordination.v1beta", "scheduling.v1beta", "flowcontrol.v1beta")
NUMBERS = {"int32", "int64", "uint32", "uint64"}


def short(package):
    package = re.sub(r"^k8s\.io\.(api|apimachinery\.pkg\.apis|apimachinery\.pkg\.api|apimachinery\.pkg)\.", "", package)
    if package.startswith(QUERY_ONLY):
        return "~" + package
    return {"resource": "quantity", "util.intstr": "intstr"}.get(package, package)


def go_fields(directory: str) -> dict[str, dict[str, tuple[str, bool]]]:
    """For each struct, by protobuf number: the JSON name of the field, and whether JSON keeps its zero value."""
    structs: dict[str, dict[str, tuple[str, bool]]] = {}
    for path in glob.glob(directory + "/*.go"):
        text = re.sub(r"(?m)^\s*//.*", "", open(path, encoding="utf-8").read())
        for name, body in re.findall(r"(?ms)^type (\w+) struct \{$(.*?)^\}", text):
            structs[name] = {}
            for declaration, tags in re.findall(r"(?m)^\s*([^`\n]+)`([^`]*)`", body):
                json, number = re.search(r'json:"([^"]*)"', tags), re.search(r'protobuf:"\w+,(\d+)', tags)
                if json and number:
                    json_name, *options = json.group(1).split(",")
                    structs[name][number.group(1)] = (json_name, "*" in declaration or "omitempty" not in options)
    return structs


def json_marks(struct: dict[str, tuple[str, bool]] | None, field: str, number: str, is_scalar: bool) -> str:
    if struct is None:  # A Go slice with a name of its own, which protobuf wraps in a message.
        return "@" if field == "items" else ""
    json_name, keeps_zero = struct.get(number, (field, False))
    return ("!" if is_scalar and keeps_zero else "") + ("" if json_name in (field, "-") else "@" + json_name)


def read(path, messages):
    structs = go_fields(os.path.dirname(path))
    text = re.sub(r"//[^\n]*", "", open(path, encoding="utf-8").read())
    package = short(re.search(r"package ([\w.]+);", text).group(1))
    for name, body in re.findall(r"message (\w+) \{(.*?)\n\}", text, re.S):
        fields = []
        for label, kind, field, number in re.findall(
                r"(optional|repeated)?\s*(map<string, [\w.]+>|\.?[\w.]+) (\w+) = (\d+);", body):
            mark = "*" if label == "repeated" else ""
            if kind.startswith("map<"):
                mark, kind = "{", kind[len("map<string, "):-1]
            if kind in SCALARS:
                kind = SCALARS[kind]
            elif kind in NUMBERS:
                kind = "i"
            elif kind.startswith("."):
                kind = short(kind[1:].rsplit(".", 1)[0]) + "." + kind.rsplit(".", 1)[1]
            else:
                kind = package + "." + kind
            marks = json_marks(structs.get(name), field, number, not mark and len(kind) == 1)
            fields.append((field, number, mark, kind, marks))
        messages[package + "." + name] = fields


def read_table() -> dict[str, dict[str, str]]:
    """For each message in fields.txt, its fields by number."""
    lines = (line.split() for line in TABLE.read_text("utf-8").splitlines())
    return {name: {re.split("[=:]", field)[1]: field for field in fields} for name, *fields in lines}


def main():
    messages, wanted, seen = {}, [], set()
    for root in sys.argv[1:]:
        for path in glob.glob(root + "/**/generated.proto", recursive=True):
            read(path, messages)
    for name, fields in messages.items():
        # Old betas of what has long been stable are stored nowhere.
        if any(kind == "meta.v1.ObjectMeta" for _, _, _, kind, _ in fields) and not name.startswith(OLD):
            wanted.append(name)
    while wanted:
        name = wanted.pop()
        if name not in seen and name in messages:
            seen.add(name)
            wanted += [kind for _, _, _, kind, _ in messages[name]]
    table = read_table()
    for name in seen:
        package = name.rsplit(".", 1)[0] + "."
        table.setdefault(name, {}).update({number: f"{field}={number}:{mark}{kind.removeprefix(package)}{marks}"
                                           for field, number, mark, kind, marks in messages[name]})
    TABLE.write_text("".join(" ".join([name, *table[name].values()]) + "\n" for name in sorted(table)), "utf-8")


main()
