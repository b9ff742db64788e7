# SPDX-License-Identifier: Apache-2.0
"""The manifests and the Helm chart of the scenarios, and a stand-in for a storage driver."""
import json

from applications import CLAIM_SPEC
from work_cluster import CLAIMS, VOLUMES

SHARED_POOL = "shared"  # the Node for the scenarios that change no Node
DRIVER = "disk.example"
CLAIM = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
         "spec": {**CLAIM_SPEC, "storageClassName": "disk"}}


def workload(kind="Deployment", image="web:1", pool=SHARED_POOL):
    """Each workload has one Pod."""
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "web"}, "spec": {
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": {
            "nodeSelector": {"pool": pool}, "terminationGracePeriodSeconds": 1,
            "containers": [{"name": "web", "image": image}]}}}}


def write_chart(directory):
    """An operator with three webhook configurations, whose selector matches no object."""
    name, namespace = "{{ .Release.Name }}", "{{ .Release.Namespace }}"
    rbac = "rbac.authorization.k8s.io"
    webhook = {"name": "check.operator.example", "admissionReviewVersions": ["v1"], "sideEffects": "None",
               "failurePolicy": "Ignore", "objectSelector": {"matchLabels": {"operator.example/never": "set"}},
               "clientConfig": {"service": {"namespace": namespace, "name": "web"}},
               "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}]}
    objects = [
        workload(image="{{ .Values.image }}"),
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "web"}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
         "spec": {"selector": {"app": "web"}, "ports": [{"name": "web", "port": "PORT"}]}},
        {"apiVersion": rbac + "/v1", "kind": "ClusterRole", "metadata": {"name": name}},
        *({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "{{ .Values.webhooks }}WebhookConfiguration",
           "metadata": {"name": f"{name}.{number}"}, "webhooks": [webhook]} for number in range(3))]
    (directory / "templates").mkdir(parents=True)
    (directory / "Chart.yaml").write_text("apiVersion: v2\nname: operator\nversion: 1.0.0\n")
    for number, manifest in enumerate(objects):
        text = json.dumps(manifest).replace('"PORT"', "{{ .Values.port | default 443 }}")
        (directory / f"templates/{number}.yaml").write_text(text)


def add_node(user, name, pool, **spec):
    user.create("nodes", name, {"labels": {"pool": pool}}, spec=spec)


def add_volume(case, claim_name="data"):
    """The volume has the name of the case, and is reserved for a claim."""
    case.site.create(VOLUMES, case.name, {"annotations": {"pv.kubernetes.io/provisioned-by": DRIVER}}, spec={
        "accessModes": CLAIM_SPEC["accessModes"], "capacity": CLAIM_SPEC["resources"]["requests"],
        "storageClassName": "disk", "persistentVolumeReclaimPolicy": "Delete",
        "csi": {"driver": DRIVER, "volumeHandle": case.name}, "claimRef": {"namespace": case.name, "name": claim_name}})


def expect_binding(case, users=None):
    def binding(user):
        claim, volume = user.get(CLAIMS, "data"), user.get(VOLUMES, case.name)
        return claim and volume and (claim["status"].get("phase"), volume["status"].get("phase"),
                                     claim["spec"].get("volumeName"),
                                     volume["spec"].get("claimRef", {}).get("uid") == claim["metadata"]["uid"])
    case.expect("the claim is bound", binding, ("Bound", "Bound", case.name, True), users)
    if (CLAIMS, "data") not in case.kept:
        case.keep(CLAIMS, "data")
        case.keep(VOLUMES, case.name)


def expect_pod(case, image, users=None):
    """Waits until the only Pod runs and has this image, and returns the site's Pod."""
    def pods(user):
        return [(pod["spec"]["containers"][0]["image"],
                 "Terminating" if "deletionTimestamp" in pod["metadata"] else pod["status"]["phase"])
                for pod in user.list("pods")]
    case.expect("the rollout ends", pods, [(image, "Running")], users)
    return case.site.list("pods")[0]
