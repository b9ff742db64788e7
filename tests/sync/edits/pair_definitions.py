# SPDX-License-Identifier: Apache-2.0
"""The definitions of two custom resources, with keyed lists, sets, atomic lists and maps, and validation rules."""
GROUP = "pairs.example.com"


def text(**more):
    return {"type": "string", "maxLength": 100, **more}


def integer(**more):
    return {"type": "integer", **more}


def record(*rules, required=(), **properties):
    return {"type": "object", "properties": properties, **({"required": list(required)} if required else {}),
            **({"x-kubernetes-validations": [{"rule": rule} for rule in rules]} if rules else {})}


def mapping(map_type):
    return {"type": "object", "additionalProperties": text(), "x-kubernetes-map-type": map_type}


def array(list_type, items, *keys):
    return {"type": "array", "maxItems": 16, "items": items, "x-kubernetes-list-type": list_type,
            **({"x-kubernetes-list-map-keys": list(keys)} if keys else {})}


def definition(kind, spec, scope="Namespaced"):
    plural, schema = kind.lower() + "s", record(spec=spec, status=record(phase=text()))
    return {"metadata": {"name": f"{plural}.{GROUP}"}, "spec": {
        "group": GROUP, "scope": scope, "names": {"kind": kind, "plural": plural},
        "versions": [{"name": "v1", "served": True, "storage": True, "subresources": {"status": {}},
                      "schema": {"openAPIV3Schema": schema}}]}}


DATABASE = definition("Database", record(
    "self.users.exists(user, user.name == self.owner)",
    version=text(), owner=text(), replicas=integer(default=1),
    storage=record("self.gigabytes >= oldSelf.gigabytes", gigabytes=integer()),
    pool=record("self.min <= self.max", min=integer(), max=integer()),
    users=array("map", record(required=["name"], name=text(), connections=integer(default=20),
                              roles=array("set", text())), "name"),
    extensions=array("set", text()), parameters=mapping("granular"), args=array("atomic", text()),
    nodeSelector=mapping("atomic"), backup=record(schedule=text(), days=integer(default=7))))

ROUTER = definition("Router", record(
    "self.listeners.all(a, self.listeners.exists_one(b, a.name == b.name))",
    listeners=array("map", record(required=["name", "port"], name=text(), port=integer(), protocol=text(default="TCP"),
                                  timeoutSeconds=integer(), tls=record(secretName=text())), "port", "protocol"),
    hostnames=array("set", text()),
    routes=array("atomic", record(path=text(), backend=text(), weight={"type": "number"})),
    values={"type": "object", "x-kubernetes-preserve-unknown-fields": True}), "Cluster")
