# SPDX-License-Identifier: Apache-2.0
"""Reads and writes Kubernetes objects as JSON at a site or in its twin, without an API server."""
import json
import pathlib
import sys
import urllib.error
import uuid

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually  # noqa: E402
from machines import TWIN, Etcd, Member, encode, start_hub, status, values  # noqa: E402

KINDS = {"namespaces": "Namespace", "configmaps": "ConfigMap", "secrets": "Secret", "pods": "Pod", "events": "Event",
         "persistentvolumes": "PersistentVolume", "persistentvolumeclaims": "PersistentVolumeClaim",
         "statefulsets": "StatefulSet", "jobs": "Job", "leases": "Lease", "services": "Service",
         "serviceaccounts": "ServiceAccount", "example.com": "Widget",
         "apiextensions.k8s.io": "CustomResourceDefinition"}
LONG_AGO = "2020-01-01T00:00:00Z"


class Side:
    def __init__(self, store, prefix="", server=None):
        self.store, self.prefix, self.server = store, prefix + "/registry/", server or store

    def get(self, key):
        found = values(self.store, self.prefix + key).get("")
        return found and json.loads(found)

    def refusal(self, path, **message):
        """The text of the server's error, or None."""
        try:
            self.store.call(path, **message)
        except urllib.error.HTTPError as error:
            return json.load(error)["message"]
        return None

    def store_object(self, key, value):
        text = json.dumps(value, separators=(",", ":"), sort_keys=True)
        return self.refusal("kv/put", key=encode(self.prefix + key), value=encode(text))

    def create(self, key, metadata=None, **fields):
        parts = key.split("/")
        names = {"name": parts[-1], "uid": str(uuid.uuid4()), "creationTimestamp": LONG_AGO}
        if len(parts) > 2 and parts[0] != "apiextensions.k8s.io":
            names["namespace"] = parts[-2]
        value = {"apiVersion": "v1", "kind": KINDS[parts[0]], "metadata": names | (metadata or {}), **fields}
        eventually(f"{key} is created", lambda: self.store_object(key, value) is None)
        return value["metadata"]["uid"]

    def patch(self, key, **fields):
        value = self.get(key)
        for name, members in fields.items():
            value[name] = value.get(name, {}) | members
        return self.store_object(key, value)

    def delete(self, key):
        return self.refusal("kv/deleterange", key=encode(self.prefix + key))

    def shows(self, key, condition=bool):
        eventually(f"{self.store.directory.name} shows the expected {key}", lambda: condition(self.get(key)))

    def deleted(self):
        return [entry["key"] for entry in self.server.ask("undelete")["deleted"]]


def connect(site, store="own", hub_flags=(), site_flags=()):
    """Returns the twin and the site, which are in sync and have the namespace shop."""
    etcd = Etcd(site, "etcd") if store == "etcd" else None
    if etcd:
        etcd.start()
    hub = start_hub(site, *hub_flags, *(["--sync-etcd", "http://" + etcd.address] if etcd else []))
    member = Member(site, "shop")
    member.flags = list(site_flags)
    hub.invite(member)
    member.start()
    twin, shop = Side(etcd or hub, TWIN, hub), Side(member)
    shop.create("namespaces/shop")
    twin.shows("namespaces/shop")
    in_sync(shop)
    return twin, shop


def in_sync(shop):
    eventually("the site is in sync", lambda: status(shop.server)["peers"][0]["state"] == "even")


def disconnect(twin, shop):
    in_sync(shop)
    shop.server.must("pause")
    eventually("the hub has noticed", lambda: status(twin.server)["sites"][0]["state"] == "not linked")


def bind(side, name, claim, policy="Delete", metadata=None, **spec):
    uid = side.create("persistentvolumeclaims/shop/" + claim, metadata, spec={"volumeName": name})
    side.create("persistentvolumes/" + name, status={"phase": "Bound"}, spec={
        "claimRef": {"namespace": "shop", "name": claim, "uid": uid}, "capacity": {"storage": "1Gi"},
        "persistentVolumeReclaimPolicy": policy, **spec})


def release(side, name, claim):
    """Does what the volume controller does after the deletion of the claim."""
    side.delete("persistentvolumeclaims/shop/" + claim)
    eventually("the release succeeds",
               lambda: side.patch("persistentvolumes/" + name, status={"phase": "Released"}) is None)


def policy(volume):
    return volume["spec"]["persistentVolumeReclaimPolicy"]


def is_kept(volume):
    return policy(volume) == "Retain" and "kedge.dev/kept-until" in volume["metadata"].get("annotations", {})
