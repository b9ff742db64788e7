# SPDX-License-Identifier: Apache-2.0
"""Requests for single objects as kubectl sends them, and the comparison of objects field by field."""
import http.client
import json
import time

from checks import PATIENCE_S, Failed

KINDS = {"Deployment": "apps/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "CronJob": "batch/v1",
         "Node": "v1", "PersistentVolumeClaim": "v1", "ConfigMap": "v1", "Service": "v1",
         "HorizontalPodAutoscaler": "autoscaling/v2"}
TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
# Identity, times, generations and field ownership depend on the server and on the number of writes.
IGNORED = {("metadata", name) for name in ("name", "namespace", "uid", "resourceVersion", "creationTimestamp",
                                           "generation", "managedFields")}
IGNORED.add(("metadata", "annotations", TEMPLATE_GENERATION))
# The field that identifies an element of each list. Only some of these lists have a meaningful order.
ORDERED = {"containers": "name", "initContainers": "name", "env": "name"}
LIST_KEYS = ORDERED | {"taints": "key", "conditions": "type", "ownerReferences": "uid", "ports": "name"}


class Rejected(Failed):
    """kubectl or the API server does not accept an edit."""


def send(api, method, target, body=None, media="json"):
    """Unlike Api.request(), this sends every type of patch, and reports why an object is invalid."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            api.connection.request(method, target, body and json.dumps(body).encode(),
                                   {"Content-Type": "application/" + media})
            response = api.connection.getresponse()
            status, text = response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            api.connection.close()
            status, text = 503, str(error)
        if status < 300:
            return json.loads(text)
        if status in (403, 422):
            raise Rejected(json.loads(text)["message"])
        if (status < 500 and status != 429) or time.monotonic() > deadline:
            raise Failed(f"{method} {target} fails at the {api.name} with status {status}: {text[:300]}")
        time.sleep(0.2)


def collection(kind, namespace):
    root = "/api/v1" if KINDS[kind] == "v1" else "/apis/" + KINDS[kind]
    return f"{root}/nodes" if kind == "Node" else f"{root}/namespaces/{namespace}/{kind.lower()}s"


class Handle:
    """One object at one API server. `value` is the version that the client has seen last."""

    def __init__(self, api, kind, namespace, name, value=None):
        self.api, self.kind, self.name, self.value = api, kind, name, value
        self.collection = collection(kind, namespace)
        self.path = f"{self.collection}/{name}"

    def named(self, manifest):
        return manifest | {"metadata": manifest.get("metadata", {}) | {"name": self.name}}

    def create(self, manifest):
        self.value = send(self.api, "POST", self.collection + "?fieldManager=kubectl-client-side-apply",
                          self.named(manifest))

    def patch(self, manager, body, subresource="", media="strategic-merge-patch+json"):
        force = "&force=true" if media.startswith("apply") else ""
        self.value = send(self.api, "PATCH", f"{self.path}{subresource}?fieldManager={manager}{force}", body, media)
        if subresource == "/scale":
            self.value = send(self.api, "GET", self.path)

    def validate(self):
        """Raises Rejected unless the object passes a dry-run update and a dry-run creation."""
        send(self.api, "PUT", self.path + "?dryRun=All", self.value)
        metadata = {key: value for key, value in self.value["metadata"].items() if ("metadata", key) not in IGNORED}
        send(self.api, "POST", self.collection + "?dryRun=All",
             self.value | {"metadata": metadata | {"name": self.name + "-copy"}})


def fields(value, path=()):
    """Returns the leaves of an object by their paths."""
    if path in IGNORED or path in (("apiVersion",), ("kind",)):
        return {}
    found = {}
    if isinstance(value, list) and path[-1] in LIST_KEYS:
        value = {element[LIST_KEYS[path[-1]]]: element for element in value}
        if path[-1] in ORDERED:
            found[(*path, "(order)")] = " ".join(value)
    if not isinstance(value, dict):
        return {path: json.dumps(value, sort_keys=True)}
    for name, inner in value.items():
        found |= fields(inner, (*path, name))
    return found


def changes(old, new):
    """Compares two results of fields(). A removed field has the value None."""
    return {path: new.get(path) for path in old.keys() | new.keys() if old.get(path) != new.get(path)}


def describe(found):
    return ", ".join(f"{'.'.join(path)} = {str(value)[:60]}" for path, value in sorted(found.items())[:4])
