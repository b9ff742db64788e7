# SPDX-License-Identifier: Apache-2.0
"""The kinds of object in the test of pairs, each with the manifest from which its objects start."""
import base64
import copy
import dataclasses

from pair_definitions import DATABASE, GROUP, ROUTER, definition, record, text

WORKLOADS = "Deployment", "StatefulSet", "DaemonSet", "CronJob"
CLAIM, AUTOSCALER, BUDGET = "PersistentVolumeClaim", "HorizontalPodAutoscaler", "PodDisruptionBudget"
DEFINITION = "CustomResourceDefinition"
WEBHOOKS = "ValidatingWebhookConfiguration", "MutatingWebhookConfiguration"
RBAC_GROUP = "rbac.authorization.k8s.io"
CUSTOM_DEFINITIONS = DATABASE, ROUTER
STORAGE_CLASS = {"metadata": {"name": "expandable"}, "provisioner": "example.com/disks", "allowVolumeExpansion": True}
OWNERS = [{"apiVersion": "example.com/v1", "kind": "Database", "name": f"owner-{number}",
           "uid": f"00000000-0000-4000-8000-00000000000{number}"} for number in range(2)]
EARLIER_IMAGE, IMAGE = "app:0", "app:1"
SELECTOR = {"matchLabels": {"app": "web"}}


@dataclasses.dataclass
class Kind:
    api_version: str
    body: dict
    optional: tuple = ()  # the paths that the smaller manifest omits, in the syntax of pair_changes.py
    kind: str = ""  # if it differs from the name in KINDS
    plural: str = ""
    is_namespaced: bool = True
    tied: tuple = ()  # the entries of `data` that must come from one write

    @property
    def is_custom(self):
        return self.api_version.startswith(GROUP)


def encoded(value):
    return base64.b64encode(value.encode()).decode()


def template(restart_policy="Always", image=IMAGE):
    app = {"name": "app", "image": image, "args": ["--port=8080"], "env": [{"name": "LEVEL", "value": "info"}],
           "ports": [{"name": "http", "containerPort": 8080, "protocol": "TCP"}],
           "resources": {"requests": {"cpu": "100m"}}}
    return {"metadata": {"labels": {"app": "web"}},
            "spec": {"initContainers": [{"name": "setup", "image": "setup:1"}],
                     "containers": [app, {"name": "proxy", "image": "proxy:1"}],
                     "volumes": [{"name": "cache", "emptyDir": {}}], "restartPolicy": restart_policy}}


def workload(api_version, **spec):
    return Kind(api_version, {"spec": spec}, ("POD spec initContainers", "POD spec containers name=app env"))


def service(**spec):
    ports = [{"name": "http", "port": 80, "protocol": "TCP"}, {"name": "admin", "port": 9000, "protocol": "TCP"}]
    return Kind("v1", {"spec": {"selector": {"app": "web"}, "ports": ports, **spec}}, ("spec ports port=9000",),
                "Service")


def secret(secret_type, data, **settings):
    body = {"type": secret_type, "data": {name: encoded(value) for name, value in data.items()}}
    return Kind("v1", body, kind="Secret", **settings)


def route(host, backend="web"):
    return {"host": host, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": {
        "service": {"name": backend, "port": {"number": 80}}}}]}}


def utilization(resource, percent):
    return {"type": "Resource",
            "resource": {"name": resource, "target": {"type": "Utilization", "averageUtilization": percent}}}


def peer(app, port):
    return {"from": [{"podSelector": {"matchLabels": {"app": app}}}], "ports": [{"port": port, "protocol": "TCP"}]}


def permission(resource, *verbs):
    return {"apiGroups": [""], "resources": [resource], "verbs": list(verbs)}


def user(name):
    return {"apiGroup": RBAC_GROUP, "kind": "User", "name": name}


def webhook(name):
    """Its rule matches no resource of the test, so no API server calls it."""
    return {"name": name + ".example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": {"service": {"namespace": "shop", "name": name}}, "timeoutSeconds": 10,
            "rules": [{"apiGroups": ["example.org"], "apiVersions": ["v1"], "operations": ["CREATE"],
                       "resources": ["orders"]}]}


KINDS = {
    **{name: workload("apps/v1", selector=SELECTOR, template=template()) for name in WORKLOADS[:3]},
    "CronJob": workload("batch/v1", schedule="0 3 * * *", jobTemplate={"spec": {"template": template("OnFailure")}}),
    "Job": Kind("batch/v1", {"spec": {"suspend": True, "backoffLimit": 4, "template": template("Never")}},
                ("spec backoffLimit",)),
    "Node": Kind("v1", {"spec": {"taints": [{"key": "maintenance", "effect": "NoExecute"}]}}, is_namespaced=False),
    CLAIM: Kind("v1", {"metadata": {"ownerReferences": OWNERS[:1]}, "spec": {
        "accessModes": ["ReadWriteOnce"], "storageClassName": "expandable",
        "resources": {"requests": {"storage": "1Gi"}}}}),
    "ConfigMap": Kind("v1", {"data": {"color": "red", "size": "small", "mode": "fast"}}, ("data color", "data size")),
    "Secret": secret("Opaque", {"token": "one", "url": "db:5432"}, optional=("data token",)),
    "TLSSecret": secret("kubernetes.io/tls", {"tls.crt": "certificate 1 of key 1", "tls.key": "key 1"},
                        tied=("tls.crt", "tls.key")),
    "Service": service(),
    "NodePortService": service(type="NodePort"),
    "Ingress": Kind("networking.k8s.io/v1", {"spec": {"ingressClassName": "nginx", "rules": [route("shop.example")]}},
                    ("spec ingressClassName",), plural="ingresses"),
    "NetworkPolicy": Kind("networking.k8s.io/v1", {"spec": {
        "podSelector": SELECTOR, "policyTypes": ["Ingress"], "ingress": [peer("gateway", 8080)]}}, ("spec ingress",),
        plural="networkpolicies"),
    AUTOSCALER: Kind("autoscaling/v2", {"spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "minReplicas": 1,
        "maxReplicas": 6, "metrics": [utilization("cpu", 70)]}}, ("spec minReplicas",)),
    BUDGET: Kind("policy/v1", {"spec": {"selector": SELECTOR, "minAvailable": 1}}, ("spec minAvailable",)),
    "ResourceQuota": Kind("v1", {"spec": {"hard": {"pods": "10", "requests.cpu": "4", "requests.memory": "8Gi"}}},
                          ("spec hard pods", "spec hard requests.cpu")),
    "LimitRange": Kind("v1", {"spec": {"limits": [{
        "type": "Container", "default": {"memory": "512Mi"}, "defaultRequest": {"memory": "128Mi"}}]}}),
    "ServiceAccount": Kind("v1", {"imagePullSecrets": [{"name": "registry"}], "secrets": [{"name": "token"}]},
                           ("imagePullSecrets", "secrets")),
    "Role": Kind(RBAC_GROUP + "/v1", {"rules": [permission("pods", "get")]}),
    "ClusterRole": Kind(RBAC_GROUP + "/v1", {"rules": [permission("pods", "get")]}, is_namespaced=False),
    "RoleBinding": Kind(RBAC_GROUP + "/v1", {"subjects": [user("alice")], "roleRef": {
        "apiGroup": RBAC_GROUP, "kind": "Role", "name": "reader"}}, ("subjects",)),
    **{name: Kind("admissionregistration.k8s.io/v1", {"webhooks": [webhook("policy"), webhook("audit")]},
                  ("webhooks name=audit.example.com",), is_namespaced=False) for name in WEBHOOKS},
    DEFINITION: Kind("apiextensions.k8s.io/v1", {"spec": definition("Gadget", record(color=text()))["spec"]},
                     is_namespaced=False),
    "Database": Kind(GROUP + "/v1", {"spec": {
        "version": "16.1", "owner": "app", "storage": {"gigabytes": 10}, "pool": {"min": 2, "max": 10},
        "users": [{"name": "app", "roles": ["read", "write"]}, {"name": "report", "roles": ["read"]}],
        "extensions": ["citext"], "parameters": {"work_mem": "4MB", "timezone": "UTC"}, "args": ["--checksums"],
        "nodeSelector": {"disk": "ssd"}}},
        ("spec users name=report", "spec extensions", "spec parameters work_mem", "spec storage")),
    "Router": Kind(GROUP + "/v1", {"spec": {
        "listeners": [{"name": "http", "port": 80, "protocol": "TCP"}, {"name": "dns", "port": 53, "protocol": "UDP"}],
        "hostnames": ["shop.example"], "routes": [{"path": "/", "backend": "web", "weight": 0.75}],
        "values": {"banner": "Zürich <&> \"東京\"", "bytes": 2**53 + 1, "cache": {"enabled": False}}}},
        ("spec listeners name=dns", "spec values cache"), is_namespaced=False),
}


def type_of(name):
    return {"apiVersion": KINDS[name].api_version, "kind": KINDS[name].kind or name}


def manifest(name):
    value = type_of(name) | {"metadata": {}} | copy.deepcopy(KINDS[name].body)
    value["metadata"] |= {"labels": {"tier": "front"}, "annotations": {"example.com/contact": "shop"}}
    return value
