# SPDX-License-Identifier: Apache-2.0
"""Stand-ins for a site's storage driver, kubelet and operator. They act on fresh lists, so they have no stale cache."""
import time

from api import CLAIM, NAMESPACE, VOLUME, path
from applications import CLAIM_SPEC, FINALIZER, Expected
from oracle import owners
from volume_oracle import POLICY, is_kept, is_released


def provision(api, application, objects):
    """Gives each new claim a volume. From then on, the application expects the UIDs of both."""
    for key, expected in list(application.objects.items()):
        if key[0] != CLAIM or key not in objects:
            continue
        expected.uid = expected.uid or objects[key]["metadata"]["uid"]
        volume = VOLUME, "pvc-" + expected.uid
        if volume not in application.objects:
            uid = api.create(*volume, {"annotations": {"pv.kubernetes.io/provisioned-by": "disk.example"}}, spec={
                "accessModes": CLAIM_SPEC["accessModes"], "capacity": CLAIM_SPEC["resources"]["requests"],
                "persistentVolumeReclaimPolicy": "Delete", "csi": {"driver": "disk.example", "volumeHandle": volume[1]},
                "claimRef": {"namespace": NAMESPACE, "name": key[1], "uid": expected.uid}})
            application.objects[volume] = Expected(key, uid)


def touch_pods(api, application, objects):
    """The StatefulSet controller does not watch claims. It sets their owner when a Pod changes, as at its start."""
    for key, expected in application.objects.items():
        if key[1].startswith("data-") and expected.owner and key in objects and not owners(objects[key]):
            api.patch("Pod", key[1].removeprefix("data-"), [404], metadata={"annotations": {"at": str(time.time())}})


def is_abandoned(application, key, found, objects):
    """Whether no controller will remove a claim of a StatefulSet that was deleted or scaled down."""
    if application.root not in objects:
        return application.root not in application.objects and not owners(found)
    pod = key[1].removeprefix("data-")
    return (application.retention["whenScaled"] == "Delete" and ("Pod", pod) not in objects
            and int(pod.rpartition("-")[2]) >= objects[application.root]["spec"]["replicas"]
            and owners(found) in ([], [application.root]))


def remove_surplus_claims(api, application, objects):
    """A controller that sees a claim disappear before the change of its StatefulSet creates a new, empty one.
    docs/reference/limits.md states this limit."""
    for key, found in objects.items():
        if key[0] != CLAIM or not key[1].startswith(f"data-{application.name}-") or key in application.objects:
            continue
        is_new = found["metadata"]["uid"] not in application.deleted and not found["spec"].get("volumeName")
        if is_new and "deletionTimestamp" not in found["metadata"] and is_abandoned(application, key, found, objects):
            print(f"note: removing the empty surplus claim {key[1]}", flush=True)
            api.delete(*key)


def reclaim(api, volume):
    """Frees a kept volume as kubectl would, and later deletes it as its driver would. kedge takes a Delete from the
    field manager that has created the volume for a manifest that is applied again, and refuses it."""
    metadata = volume["metadata"]
    if is_kept(volume):
        api.request("PATCH", path(VOLUME, metadata["name"]) + "?fieldManager=kubectl-patch",
                    {"metadata": {"resourceVersion": metadata["resourceVersion"]}, "spec": {POLICY: "Delete"}},
                    [404, 409])
    elif volume["spec"][POLICY] == "Delete":
        api.delete(VOLUME, metadata["name"])


def finalize(api, objects):
    """Deletes released volumes, and lets terminating Widgets go."""
    for (kind, name), found in objects.items():
        metadata = found["metadata"]
        if "deletionTimestamp" not in metadata:
            if kind == VOLUME and is_released(found):
                reclaim(api, found)
        elif FINALIZER in metadata.get("finalizers", []):
            api.patch(kind, name, [404, 409], metadata={
                "resourceVersion": metadata["resourceVersion"],
                "finalizers": [other for other in metadata["finalizers"] if other != FINALIZER]})


def step(api, applications, objects):
    for application in applications:
        provision(api, application, objects)
        touch_pods(api, application, objects)
        remove_surplus_claims(api, application, objects)
    finalize(api, objects)
