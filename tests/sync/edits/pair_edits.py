# SPDX-License-Identifier: Apache-2.0
"""The objects with which the test starts, and the edits. An edit is a function of a Handle."""
import json

from pair_objects import KINDS, Rejected

WORKLOADS = "Deployment", "StatefulSet", "DaemonSet", "CronJob"
CLAIM, AUTOSCALER = "PersistentVolumeClaim", "HorizontalPodAutoscaler"
STORAGE_CLASS = {"metadata": {"name": "expandable"}, "provisioner": "example.com/disks", "allowVolumeExpansion": True}
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
MERGE_PATCH = "merge-patch+json"
OWNERS = [{"apiVersion": "example.com/v1", "kind": "Database", "name": f"owner-{number}",
           "uid": f"00000000-0000-4000-8000-00000000000{number}"} for number in range(2)]
EARLIER_IMAGE, IMAGE = "app:0", "app:1"


# --- Manifests --------------------------------------------------------------------------------------------------------

def template(kind, image=IMAGE, level="info", annotations=None):
    app = {"name": "app", "image": image, "env": [{"name": "LEVEL", "value": level}]}
    return {"metadata": {"labels": {"app": "web"}, **({"annotations": annotations} if annotations else {})},
            "spec": {"initContainers": [{"name": "setup", "image": "setup:1"}],
                     "containers": [app, {"name": "proxy", "image": "proxy:1"}],
                     "restartPolicy": "OnFailure" if kind == "CronJob" else "Always"}}


def spec_with(kind, pod_template):
    spec = {"template": pod_template}
    return {"jobTemplate": {"spec": spec}} if kind == "CronJob" else spec


def template_of(kind, value):
    return (value["spec"]["jobTemplate"]["spec"] if kind == "CronJob" else value["spec"])["template"]


def manifest(kind, **settings):
    rest = {"schedule": "0 3 * * *"} if kind == "CronJob" else {"selector": {"matchLabels": {"app": "web"}}}
    spec = {
        "Node": {"taints": [{"key": "maintenance", "effect": "NoExecute"}]},
        CLAIM: {"accessModes": ["ReadWriteOnce"], "storageClassName": "expandable",
                "resources": {"requests": {"storage": "1Gi"}}},
        "Service": {"clusterIP": "None", "selector": {"app": "web"}, "ports": [{"name": "http", "port": 80}]},
        AUTOSCALER: {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
                     "minReplicas": 1, "maxReplicas": 6},
    }.get(kind) or rest | spec_with(kind, template(kind, **settings))
    metadata = {"labels": {"tier": "front"}, **({"ownerReferences": OWNERS[:1]} if kind == CLAIM else {})}
    body = {"data": {"color": "red", "size": "small"}} if kind == "ConfigMap" else {"spec": spec}
    return {"apiVersion": KINDS[kind], "kind": kind, "metadata": metadata, **body}


def applied(kind, **settings):
    """The manifest with the annotation that `kubectl apply` adds."""
    value = manifest(kind, **settings)
    value["metadata"]["annotations"] = {LAST_APPLIED: json.dumps(value)}
    return value


# --- Edits ------------------------------------------------------------------------------------------------------------

def patch(manager, **body):
    return lambda target: target.patch(manager, body)


def metadata(manager, **body):
    return lambda target: target.patch(manager, {"metadata": body}, media=MERGE_PATCH)


def status(manager, **body):
    """Only the site has controllers and kubelets. The name of such an edit starts with "status"."""
    return lambda target: target.patch(manager, {"status": body}, "/status")


def pod(manager, **body):
    return lambda target: target.patch(manager, {"spec": spec_with(target.kind, body)})


def container(name, among="containers", **body):
    """`kubectl set` states the order of the lists that it changes, and appends a new variable."""
    def edit(target):
        present = {each["name"]: each for each in template_of(target.kind, target.value)["spec"][among]}
        if name not in present:
            raise Rejected(f"there is no container {name}")
        change = {"name": name, **body}
        if "env" in body:
            names = dict.fromkeys(each["name"] for each in present[name].get("env", []) + body["env"])
            change["$setElementOrder/env"] = [{"name": each} for each in names]
        order = [{"name": each} for each in present]
        pod("kubectl-set", spec={"$setElementOrder/" + among: order, among: [change]})(target)
    return edit


def image_and_back(target):
    container("app", image="app:broken")(target)
    container("app", image=IMAGE)(target)


def undo(target):
    """`kubectl rollout undo` replaces the whole template."""
    pod("kubectl-rollout", **template(target.kind, EARLIER_IMAGE), **{"$patch": "replace"})(target)


def apply(**settings):
    """These manifests remove no field, so the patch of `kubectl apply` has the same effect as the whole manifest."""
    return lambda target: target.patch("kubectl-client-side-apply", applied(target.kind, **settings))


def apply_server_side(target):
    value = target.named(manifest(target.kind, annotations={"checksum/config": "2"}))
    target.patch("helm", value, media="apply-patch+yaml")


def taint(key, effect=None):
    """`kubectl taint` sends the whole list, with a new taint first. Without an effect, it removes the taint."""
    def edit(target):
        others = [each for each in target.value["spec"].get("taints", []) if each["key"] != key]
        added = [{"key": key, "effect": effect}] if effect else []
        target.patch("kubectl-taint", {"spec": {"taints": added + others or None}})
    return edit


def resize(size):
    return patch("kubectl-patch", spec={"resources": {"requests": {"storage": size}}})


def bind(target):
    target.patch("kube-controller-manager", {"metadata": {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}},
                                             "spec": {"volumeName": "volume"}})
    status("kube-controller-manager", phase="Bound", accessModes=["ReadWriteOnce"], capacity={"storage": "1Gi"})(target)


def node_status(ready, heartbeat):
    return status("kubelet", conditions=[{"type": "Ready", "status": ready, "lastHeartbeatTime": heartbeat}])


ROLLING, SCALED = WORKLOADS[:3], WORKLOADS[:2]
TABLE = [
    ("label", KINDS, metadata("kubectl-label", labels={"team": "shop"})),
    ("unlabel", ["Deployment", "Node", CLAIM, "ConfigMap"], metadata("kubectl-label", labels={"tier": None})),
    ("annotate", KINDS, metadata("kubectl-annotate", annotations={"example.com/note": "checked"})),

    ("image", WORKLOADS, container("app", image="app:2")),
    ("image-proxy", WORKLOADS, container("proxy", image="proxy:2")),
    ("image-init", WORKLOADS, container("setup", "initContainers", image="setup:2")),
    ("image-and-back", WORKLOADS, image_and_back),
    ("rollback", WORKLOADS, container("app", image=EARLIER_IMAGE)),
    ("undo", ROLLING, undo),
    ("env-change", WORKLOADS, container("app", env=[{"name": "LEVEL", "value": "debug"}])),
    ("env-add", WORKLOADS, container("app", env=[{"name": "REGION", "value": "north"}])),
    ("env-proxy", WORKLOADS, container("proxy", env=[{"name": "PORT", "value": "8080"}])),
    ("resources", WORKLOADS, container("app", resources={"limits": {"memory": "256Mi"}})),
    ("restart", ROLLING, pod("kubectl-rollout",
                             metadata={"annotations": {"kubectl.kubernetes.io/restartedAt": "2026-01-01T00:00:00Z"}})),
    ("annotate-template", WORKLOADS, pod("kubectl-patch", metadata={"annotations": {"example.com/scrape": "true"}})),
    ("add-container", WORKLOADS, pod("kubectl-patch", spec={"containers": [{"name": "logs", "image": "logs:1"}]})),
    ("remove-container", WORKLOADS, pod("kubectl-edit", spec={"containers": [{"name": "proxy", "$patch": "delete"}]})),
    ("apply-image", WORKLOADS, apply(image="app:3")),
    ("apply-env", WORKLOADS, apply(level="error")),
    ("apply-server-side", WORKLOADS, apply_server_side),
    ("scale", SCALED, lambda target: target.patch("kubectl", {"spec": {"replicas": 3}}, "/scale", MERGE_PATCH)),
    ("pause", ["Deployment"], patch("kubectl-rollout", spec={"paused": True})),
    ("status", ROLLING, status("kube-controller-manager", observedGeneration=1)),
    ("suspend", ["CronJob"], patch("kubectl-patch", spec={"suspend": True})),
    ("schedule", ["CronJob"], patch("kubectl-patch", spec={"schedule": "30 4 * * *"})),
    ("time-zone", ["CronJob"], patch("kubectl-patch", spec={"timeZone": "Etc/UTC"})),

    ("taint", ["Node"], taint("dedicated", "NoSchedule")),
    ("taint-other", ["Node"], taint("draining", "NoExecute")),
    ("untaint", ["Node"], taint("maintenance")),
    ("cordon", ["Node"], patch("kubectl", spec={"unschedulable": True})),
    ("status-heartbeat", ["Node"], node_status("True", "2026-01-01T00:05:00Z")),
    ("status-not-ready", ["Node"], node_status("False", "2026-01-01T00:05:00Z")),

    ("resize", [CLAIM], resize("2Gi")),
    ("resize-more", [CLAIM], resize("3Gi")),
    ("move-owner", [CLAIM], metadata("kubectl-patch", ownerReferences=OWNERS[1:])),
    ("remove-owner", [CLAIM], metadata("kubectl-patch", ownerReferences=None)),
    ("status", [CLAIM], status("resizer", conditions=[{"type": "Resizing", "status": "True"}])),

    ("change-entry", ["ConfigMap"], patch("kubectl-patch", data={"color": "blue"})),
    ("add-entry", ["ConfigMap"], patch("kubectl-patch", data={"shape": "round"})),
    ("remove-entry", ["ConfigMap"], patch("kubectl-patch", data={"size": None})),
    ("add-port", ["Service"], patch("kubectl-patch", spec={"ports": [{"name": "https", "port": 443}]})),
    ("target-port", ["Service"], patch("kubectl-patch", spec={"ports": [{"port": 80, "targetPort": 8080}]})),
    ("selector", ["Service"], patch("kubectl-set", spec={"selector": {"app": "green"}})),
    ("raise-min", [AUTOSCALER], patch("kubectl-patch", spec={"minReplicas": 4})),
    ("raise-max", [AUTOSCALER], patch("kubectl-patch", spec={"maxReplicas": 9})),
    ("lower-max", [AUTOSCALER], patch("kubectl-patch", spec={"maxReplicas": 3})),
    ("status", [AUTOSCALER], status("kube-controller-manager", currentReplicas=2, desiredReplicas=2)),
]
EDITS = {kind: {name: edit for name, kinds, edit in TABLE if kind in kinds} for kind in KINDS}


def history(kind, names):
    """Returns the first manifest, and the edit that precedes these ones, if there is one."""
    if {"rollback", "undo"} & set(names):
        return applied(kind, image=EARLIER_IMAGE), apply()
    return applied(kind), {CLAIM: bind, "Node": node_status("True", "2026-01-01T00:00:00Z")}.get(kind)
