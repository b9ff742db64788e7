# SPDX-License-Identifier: Apache-2.0
"""Compares what an API server serves with what the users' acts call for."""
from api import CLAIM, VOLUME

KINDS = ("StatefulSet", "Deployment", "Job", "Widget", "ConfigMap", CLAIM, VOLUME, "Pod")


def read_objects(api, kinds=KINDS):
    return {(kind, item["metadata"]["name"]): item for kind in kinds for item in api.list(kind)}


def damage(expected, found):
    """Describes a state of an object from which Kubernetes cannot recover."""
    if not found:
        return "is lost"
    if found["metadata"]["uid"] != expected.uid:
        return f"was replaced: its UID is {found['metadata']['uid']} instead of {expected.uid}"
    if "deletionTimestamp" in found["metadata"]:
        return "is being deleted"
    if found.get("status", {}).get("phase") in ("Released", "Failed"):
        return "was released"
    return None


def losses(applications, objects):
    return [(key, text) for application in applications for key, expected in application.objects.items()
            if expected.uid and (text := damage(expected, objects.get(key)))]


def owners(found):
    return [(owner["kind"], owner["name"]) for owner in found["metadata"].get("ownerReferences", [])]


def difference(kind, expected, found):
    if not found or not expected.uid:
        return "does not exist"
    if kind in (CLAIM, VOLUME) and found["status"].get("phase") != "Bound":
        return "is not bound"
    if kind == CLAIM and found["spec"]["volumeName"] != "pvc-" + expected.uid:
        return "is bound to another volume"
    if kind != VOLUME and owners(found) != ([expected.owner] if expected.owner else []):
        return f"has the owners {owners(found)} instead of {expected.owner}"
    if not expected.spec.items() <= found.get("spec", {}).items():
        return f"has lost the change to {expected.spec}"
    if kind == "StatefulSet" and found["status"].get("replicas") != found["spec"]["replicas"]:
        return "has not been reconciled"
    return None


def differences(application, objects):
    """Yields what controllers still have to do. A difference that stays is a failure."""
    for key, expected in application.objects.items():
        if text := difference(key[0], expected, objects.get(key)):
            yield key, text
    pods = 0
    for key, found in objects.items():
        if found["metadata"]["uid"] in application.deleted:
            yield key, "exists although a user has deleted it"
        elif application.name in key[1].split("-") and key not in application.objects:
            if key[0] == "Pod":
                pods += 1
            else:
                yield key, "exists although no user has asked for it"
    if pods < application.pod_count():
        yield application.root, f"has only {pods} Pods"
