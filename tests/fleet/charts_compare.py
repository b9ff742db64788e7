# SPDX-License-Identifier: Apache-2.0
"""Decides for charts.py what two clusters must have in common. Everything that may differ is named in this file."""
import collections
import difflib
import json
import re

from charts_cluster import WORKLOADS

Key = collections.namedtuple("Key", "kind namespace name")
NEVER_DELETED = ("CustomResourceDefinition", "Namespace", "PersistentVolume", "PersistentVolumeClaim")
FLEET_MARKS = {"labels": ["kedge.dev/placement"],
               "annotations": ["kedge.dev/hook", "kedge.dev/delivered", "kedge.dev/copy-of"]}
ALLOCATIONS = ((r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
               (r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b", "UID"),
               (r'"10\.0\.\d+\.\d+"', '"ADDRESS"'),
               (r'"(nodePort|healthCheckNodePort)": [1-9]\d*', r'"\1": "PORT"'),
               (r"kube-api-access-\w{5}", "kube-api-access-GENERATED"))


def key_of(item):
    return Key(item["kind"], item["metadata"].get("namespace", ""), item["metadata"]["name"])


def hook_events(item):
    return (item["metadata"].get("annotations") or {}).get("helm.sh/hook", "")


def is_compared(item):
    kind, namespace, name = key_of(item)
    of_cluster = (kind == "IPAddress" or (kind, name) == ("ConfigMap", "kube-root-ca.crt") or
                  kind == "Lease" and "holderIdentity" in item["spec"] or
                  "kube-aggregator.kubernetes.io/automanaged" in item["metadata"].get("labels", {}))
    of_kedge = "kedge-system" in (namespace, name) or (kind, name) == ("ConfigMap", "site")
    return not (of_cluster or of_kedge or item.get("type") == "helm.sh/release.v1")


def comparable(item, generated_names):
    """Returns the object as text, without what depends on chance or on the number and order of writes."""
    metadata, status = item["metadata"], item.get("status", {})
    for field in ("uid", "creationTimestamp", "resourceVersion", "generation", "managedFields"):
        metadata.pop(field, None)
    for field, names in FLEET_MARKS.items():
        metadata[field] = {name: value for name, value in metadata.get(field, {}).items() if name not in names}
    metadata["annotations"].pop("endpoints.kubernetes.io/last-change-trigger-time", None)
    status.pop("observedGeneration", None)
    if status.get("conditions"):
        status["conditions"] = {condition["type"]: condition["status"] for condition in status["conditions"]}
    text = json.dumps(item, sort_keys=True)
    if item["kind"] == "CustomResourceDefinition":  # It has no allocations, and can be very large.
        return text
    for name, replacement in generated_names.items():
        text = text.replace(name, replacement)
    for pattern, replacement in ALLOCATIONS:
        text = re.sub(pattern, replacement, text)
    return text


def snapshot(cluster):
    """Returns a list of texts for each key, because objects with generated names can share a key."""
    items = list(filter(is_compared, cluster.objects()))
    (cluster.directory / "objects.json").write_text(json.dumps(items))
    generated_names = {metadata["name"]: metadata["generateName"] + "*" for item in items
                       if "generateName" in (metadata := item["metadata"]) and
                       metadata["name"][:-5] == metadata["generateName"][:58]}
    found = collections.defaultdict(list)
    for item in items:
        key = key_of(item)
        if key.name in generated_names:
            key = key._replace(name=generated_names[key.name])
        elif not hook_events(item):  # A site updates a hook's objects in place. history() covers its Jobs.
            cluster.uids.setdefault(key, set()).add(item["metadata"]["uid"])
            item["timesCreated"] = len(cluster.uids[key])
        found[key].append(comparable(item, generated_names))
    return {key: sorted(texts) for key, texts in found.items()}


def diff(expected, found):
    lines = list(difflib.unified_diff(expected, found, lineterm="", n=2))[2:40]
    return "".join("\n    " + line[:200] for line in lines)


def differences(expected, found):
    """Yields a description of each object in which two snapshots differ."""
    def lines(texts):
        return json.dumps([json.loads(text) for text in texts], indent=1).splitlines()
    for key in sorted(expected.keys() | found.keys()):
        name = "/".join(filter(None, key))
        if key not in found or key not in expected:
            yield f"{name} is {'unexpected' if key in found else 'missing'}"
        elif expected[key] != found[key]:
            yield f"{name} differs:{diff(lines(expected[key]), lines(found[key]))}"


def history(cluster, is_included):
    """Returns in order when hook Jobs started and succeeded, and when workloads changed between them.

    Each entry is a text and the accounts and roles of hooks that existed when the Job succeeded. A cluster has one
    store, so the resource versions of different resources can be compared. A Job that is written together with
    a workload has not waited for it, and therefore counts as earlier.
    """
    def position(event):
        return int(event["object"]["metadata"]["resourceVersion"]), event["object"]["kind"] != "Job"
    entries, specs, succeeded, permissions = [], {}, set(), set()
    for event in sorted(cluster.events, key=position):
        item, exists = event["object"], event["type"] != "DELETED"
        key = key_of(item)
        if not is_included(key):
            continue
        if key.kind in WORKLOADS:
            spec, entry = exists and item["spec"], ("workloads change" if exists else "workloads are deleted", set())
            if specs.get(key) != spec and entries[-1:] != [entry]:
                entries.append(entry)
            specs[key] = spec
        elif not hook_events(item):
            continue
        elif key.kind != "Job":
            (permissions.add if exists else permissions.discard)(key)
        elif event["type"] == "ADDED":
            images = [container["image"] for container in item["spec"]["template"]["spec"]["containers"]]
            entries.append((f"{key.name} starts with {', '.join(images)}", set()))
        elif item["status"].get("succeeded") and item["metadata"]["uid"] not in succeeded:
            succeeded.add(item["metadata"]["uid"])
            entries.append((f"{key.name} succeeds", set(permissions)))
    return entries


def shared_versions(cluster, is_included):
    """A watch resumes after a resource version, so it can lose an object that shares its version with another."""
    names = collections.defaultdict(set)
    for item in [event["object"] for event in cluster.events]:
        if is_included(key := key_of(item)):
            names[key.kind, item["metadata"]["resourceVersion"]].add(key.name)
    return [f"the {kind}s {', '.join(sorted(shared))} share the resource version {version}"
            for (kind, version), shared in names.items() if len(shared) > 1]


def history_differences(expected, found):
    if changes := diff([text for text, _ in expected], [text for text, _ in found]):
        return ["the order of hooks and workloads differs:" + changes]
    return [f"{text} without {sorted(needed - present)}"
            for (text, needed), (_, present) in zip(expected, found) if needed - present]
