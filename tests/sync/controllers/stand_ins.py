# SPDX-License-Identifier: Apache-2.0
"""Stand-ins for a site's storage driver, kubelet and operator. They act on fresh lists, so they have no stale cache."""
import time

from api import CLAIM, NAMESPACE, VOLUME
from applications import CLAIM_SPEC, FINALIZER, Expected
from oracle import owners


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


def remove_surplus_claims(api, application, objects):
    """A controller that has not yet seen the deletion of its StatefulSet can create new claims without an owner."""
    if application.root in application.objects or application.root in objects:
        return
    for key, found in objects.items():
        if key[0] != CLAIM or not key[1].startswith(f"data-{application.name}-") or key in application.objects:
            continue
        is_new = found["metadata"]["uid"] not in application.deleted and not found["spec"].get("volumeName")
        if is_new and not owners(found) and "deletionTimestamp" not in found["metadata"]:
            print(f"note: removing the empty surplus claim {key[1]}", flush=True)
            api.delete(*key)


def finalize(api, objects):
    """Deletes released volumes, and lets terminating Widgets go."""
    for (kind, name), found in objects.items():
        metadata = found["metadata"]
        if "deletionTimestamp" not in metadata:
            if kind == VOLUME and found["status"].get("phase") == "Released":
                api.delete(kind, name)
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
