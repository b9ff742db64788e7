# SPDX-License-Identifier: Apache-2.0
"""The comparison of objects field by field."""
import itertools
import json

TEMPLATE_GENERATION = "deprecated.daemonset.template.generation"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
# Identity, times and generations depend on the server and on the number of writes. owners() covers managedFields.
IGNORED = {("metadata", name) for name in ("name", "namespace", "uid", "resourceVersion", "creationTimestamp",
                                           "generation", "managedFields")}
IGNORED |= {("metadata", "annotations", TEMPLATE_GENERATION), ("apiVersion",), ("kind",), ("spec", "group")}
# The API server chooses the values of these fields for each object, so only their presence is compared.
GENERATED = {"clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort", "controller-uid", "job-name",
             "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name"}
# The field that identifies an element of each list. Only some of these lists have a meaningful order.
ORDERED = dict.fromkeys(["containers", "initContainers", "env", "webhooks"], "name")
LIST_KEYS = ORDERED | {"taints": "key", "conditions": "type", "ownerReferences": "uid", "volumeMounts": "mountPath",
                       "listeners": "port", **dict.fromkeys(["ports", "volumes", "secrets", "users"], "name")}
SETS = {"finalizers", "extensions", "roles", "hostnames"}
ORDER = "(order)"


def leaves(value, path=()):
    if path in IGNORED:
        return {}
    if path and path[-1] in GENERATED:
        return {path: "generated"}
    found = {}
    if isinstance(value, list) and path[-1] in SETS:
        value = dict.fromkeys(value, True)
    elif isinstance(value, list) and path[-1] in LIST_KEYS:
        value = {str(element[LIST_KEYS[path[-1]]]): element for element in value}
        if path[-1] in ORDERED:
            found = {(*path, ORDER, *sorted(two)): two[0] for two in itertools.combinations(value, 2)}
    if not isinstance(value, dict):
        return {path: json.dumps(value, sort_keys=True)}
    for name, inner in value.items():
        found |= leaves(inner, (*path, name))
    return found


def fields(value):
    """Returns the leaves of an object by their paths. An atomic list is one leaf.

    An ordered list has a leaf for every two elements, which names the earlier one. Each API server writes the status
    of a definition in the background, so that is left out."""
    return leaves(value | {"status": {}} if value["kind"] == "CustomResourceDefinition" else value)


def unordered(found):
    return {path: value for path, value in found.items() if ORDER not in path}


def owners(value):
    """Returns managedFields in the form of fields(), with the manager and the operation at the start of each path.

    It omits who owns a map or a list apart from its contents. That is whoever happened to add the first entry."""
    def paths(tree, path):
        if not tree and path[-1] not in ("f:labels", "f:annotations"):
            yield path
        for name, inner in tree.items():
            if name != "." or path[-1].startswith("k:"):
                yield from paths(inner, (*path, name))
    return {path: "owned" for entry in value["metadata"].get("managedFields", [])
            if entry["manager"] != "kube-apiserver"
            for path in paths(entry.get("fieldsV1", {}), (entry["manager"], entry["operation"]))}


def allocations(service):
    spec = service["spec"]
    return {"clusterIP": spec["clusterIP"]} | {port["name"]: port["nodePort"] for port in spec["ports"]
                                               if "nodePort" in port}


def changes(old, new):
    """Compares two results of fields(). A removed field has the value None."""
    return {path: new.get(path) for path in old.keys() | new.keys() if old.get(path) != new.get(path)}


def describe(found):
    return ", ".join(f"{'.'.join(path)} = {str(value)[:60]}" for path, value in sorted(found.items())[:4])
