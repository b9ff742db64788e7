# SPDX-License-Identifier: Apache-2.0
"""The edits of the test of pairs. An edit is a function of a Handle."""
from pair_changes import Rejected, add, changed, drop, locate, put, remove
from pair_client import HELM, KUBECTL_APPLY, MERGE_PATCH
from pair_definitions import text
from pair_kinds import (AUTOSCALER, BUDGET, CLAIM, DEFINITION, EARLIER_IMAGE, IMAGE, KINDS, OWNERS, WEBHOOKS, WORKLOADS,
                        encoded, manifest, peer, permission, route, template, type_of, user, utilization, webhook)

APP, PROXY = "POD spec containers name=app", "POD spec containers name=proxy"
POLICY, AUDIT = "webhooks name=policy.example.com", "webhooks name=audit.example.com"
SCHEMA = "spec versions 0 schema openAPIV3Schema properties spec properties"
OPERATOR = "operator"


# --- Tools ------------------------------------------------------------------------------------------------------------

def kubectl(command, *changes):
    return lambda target: target.edit("kubectl-" + command, *changes)


def edit(*changes):
    return kubectl("edit", *changes)


def patch(path, value):
    return kubectl("patch", put(path, value))


def apply(*changes):
    """The owner of the object changes its manifest, and applies it again."""
    return lambda target: target.apply(changed(manifest(target.kind), *changes))


def adopt(*changes):
    """Helm applies the manifest server-side, whatever has created the object."""
    return lambda target: target.apply_server_side(HELM, changed(manifest(target.kind), *changes))


def operator(*changes):
    """Another manager applies only the fields that it cares about."""
    return lambda target: target.apply_server_side(OPERATOR, changed(type_of(target.kind), *changes))


def status(manager, **body):
    """Only the site has controllers and kubelets. The name of such an edit starts with "status"."""
    return lambda target: target.patch(manager, {"status": body}, "/status")


def set_env(container, name, value):
    def change(found):
        parent, key = locate(found, container + " env")
        variables = {each["name"]: each for each in parent.get(key, [])} | {name: {"name": name, "value": value}}
        parent[key] = list(variables.values())
    return kubectl("set", change)


def set_image(container, image):
    return kubectl("set", put(container + " image", image))


def image_and_back(target):
    set_image(APP, "app:broken")(target)
    set_image(APP, IMAGE)(target)


def scale(target):
    target.patch("kubectl", {"spec": {"replicas": 3}}, "/scale", MERGE_PATCH)


def taint(key, effect=None, **more):
    """`kubectl taint` sends the whole list, with a new taint first. Without an effect, it removes the taint."""
    def act(target):
        others = [each for each in target.value["spec"].get("taints", []) if each["key"] != key]
        added = [{"key": key, "effect": effect, **more}] if effect else []
        target.patch("kubectl-taint", {"spec": {"taints": added + others or None}})
    return act


def bind(target):
    target.patch("kube-controller-manager", {"metadata": {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}},
                                             "spec": {"volumeName": "volume"}})
    status("kube-controller-manager", phase="Bound", accessModes=["ReadWriteOnce"], capacity={"storage": "1Gi"})(target)


def node_status(ready, heartbeat):
    return status("kubelet", conditions=[{"type": "Ready", "status": ready, "lastHeartbeatTime": heartbeat}])


def entry(name, value):
    return put("data " + name, encoded(value))


def port(name, number):
    return add("spec ports", {"name": name, "port": number, "protocol": "TCP"})


def listener(name, number, **more):
    return add("spec listeners", {"name": name, "port": number, "protocol": "TCP", **more})


# --- Edits ------------------------------------------------------------------------------------------------------------

ROLLING, SCALED, SERVICES = WORKLOADS[:3], WORKLOADS[:2], ["Service", "NodePortService"]
LABELED = "Deployment", "Node", CLAIM, "ConfigMap", "Database"
GROUPS = [
    (KINDS, {"label": kubectl("label", put("metadata labels team", "shop"))}),
    ((*WORKLOADS, "Node", CLAIM, "ConfigMap", "Service", AUTOSCALER, "Ingress", "ServiceAccount"), {
        "annotate": kubectl("annotate", put("metadata annotations example.com/note", "checked"))}),
    (LABELED, {
        "unlabel": kubectl("label", drop("metadata labels tier")),
        "relabel": kubectl("label", put("metadata labels tier", "back"))}),
    (["ConfigMap", "Ingress"], {
        "unannotate": kubectl("annotate", drop("metadata annotations example.com/contact")),
        "reannotate": kubectl("annotate", put("metadata annotations example.com/contact", "payments"))}),
    (WORKLOADS, {
        "image": set_image(APP, "app:2"),
        "image-proxy": set_image(PROXY, "proxy:2"),
        "image-init": set_image("POD spec initContainers name=setup", "setup:2"),
        "image-and-back": image_and_back,
        "rollback": set_image(APP, EARLIER_IMAGE),
        "env-change": set_env(APP, "LEVEL", "debug"),
        "env-add": set_env(APP, "REGION", "north"),
        "env-proxy": set_env(PROXY, "PORT", "8080"),
        "resources": kubectl("set", put(APP + " resources limits memory", "256Mi")),
        "annotate-template": patch("POD metadata annotations example.com/scrape", "true"),
        "add-container": kubectl("patch", add("POD spec containers", {"name": "logs", "image": "logs:1"})),
        "remove-container": edit(drop(PROXY)),
        "apply-image": apply(put(APP + " image", "app:3")),
        "apply-env": apply(put(APP + " env name=LEVEL value", "error")),
        "apply-server-side": adopt(put("POD metadata annotations checksum/config", "2"))}),
    (["Deployment", "CronJob"], {
        "env-remove": kubectl("set", drop(APP + " env")),
        "args": edit(add(APP + " args", "--verbose")),
        "request-memory": kubectl("set", put(APP + " resources requests memory", "512Mi")),
        "mount": edit(add(APP + " volumeMounts", {"name": "cache", "mountPath": "/cache"})),
        "remove-volume": edit(drop("POD spec volumes")),
        "apply-volume": apply(add("POD spec volumes", {"name": "config", "configMap": {"name": "web"}}),
                              add(APP + " volumeMounts", {"name": "config", "mountPath": "/etc/web"}))}),
    (["Deployment", "DaemonSet"], {
        "probe": edit(put(APP + " readinessProbe", {"httpGet": {"path": "/ready", "port": 8080}})),
        "tolerate": kubectl("patch", add("POD spec tolerations", {"key": "dedicated", "operator": "Exists"})),
        "node-selector": patch("POD spec nodeSelector disk", "ssd"),
        "operator-sidecar": operator(add("POD spec containers", {"name": "agent", "image": "agent:1"}))}),
    (["Deployment", "StatefulSet"], {
        "service-account": kubectl("set", put("POD spec serviceAccountName", "web")),
        "add-port": edit(add(APP + " ports", {"name": "metrics", "containerPort": 9090, "protocol": "TCP"})),
        "scale": scale}),
    (ROLLING, {
        "undo": kubectl("rollout", put("POD", template(image=EARLIER_IMAGE))),
        "restart": kubectl("rollout", put("POD metadata annotations kubectl.kubernetes.io/restartedAt",
                                          "2026-01-01T00:00:00Z")),
        "status": status("kube-controller-manager", observedGeneration=1)}),
    (["Deployment"], {
        "pause": kubectl("rollout", put("spec paused", True)),
        "recreate": patch("spec strategy", {"type": "Recreate"}),
        "max-surge": patch("spec strategy rollingUpdate maxSurge", 2)}),
    (["StatefulSet"], {"partition": patch("spec updateStrategy rollingUpdate partition", 1)}),
    (["CronJob"], {
        "suspend": patch("spec suspend", True),
        "schedule": patch("spec schedule", "30 4 * * *"),
        "time-zone": patch("spec timeZone", "Etc/UTC"),
        "forbid-overlap": edit(put("spec concurrencyPolicy", "Forbid"))}),
    (["Job"], {
        "resume": patch("spec suspend", False),
        "parallelism": patch("spec parallelism", 3),
        "deadline": edit(put("spec activeDeadlineSeconds", 600)),
        "node-selector": patch("POD spec nodeSelector disk", "ssd"),
        "apply-ttl": apply(put("spec ttlSecondsAfterFinished", 3600))}),
    (["Node"], {
        "taint": taint("dedicated", "NoSchedule"),
        "taint-other": taint("draining", "NoExecute"),
        "untaint": taint("maintenance"),
        "retaint": taint("maintenance", "NoExecute", value="extended"),
        "cordon": lambda target: target.patch("kubectl", {"spec": {"unschedulable": True}}),
        "status-heartbeat": node_status("True", "2026-01-01T00:05:00Z"),
        "status-not-ready": node_status("False", "2026-01-01T00:05:00Z")}),
    ([CLAIM], {
        "resize": patch("spec resources requests storage", "2Gi"),
        "resize-more": patch("spec resources requests storage", "3Gi"),
        "move-owner": patch("metadata ownerReferences", OWNERS[1:]),
        "remove-owner": kubectl("patch", drop("metadata ownerReferences")),
        "status": status("resizer", conditions=[{"type": "Resizing", "status": "True"}])}),
    (["ConfigMap"], {
        "change-entry": patch("data color", "blue"),
        "change-size": edit(put("data size", "large")),
        "add-entry": patch("data shape", "round"),
        "remove-entry": kubectl("patch", drop("data size")),
        "apply-entry": apply(put("data region", "north")),
        "apply-other-entry": apply(put("data zone", "a")),
        "operator-entry": operator(put("data endpoint", "db:5432"))}),
    (["Secret"], {
        "change-entry": kubectl("patch", entry("token", "two")),
        "add-entry": edit(entry("user", "app")),
        "remove-entry": edit(drop("data token")),
        "apply-entry": apply(entry("region", "north"))}),
    (["TLSSecret"], {
        "rotate": edit(entry("tls.crt", "certificate 2 of key 2"), entry("tls.key", "key 2")),
        "apply-rotate": apply(entry("tls.crt", "certificate 3 of key 3"), entry("tls.key", "key 3")),
        "renew": kubectl("patch", entry("tls.crt", "certificate 4 of key 1")),
        "convert-key": kubectl("patch", entry("tls.key", "key 1 as PKCS #8"))}),
    (SERVICES, {
        "add-port": kubectl("patch", port("https", 443)),
        "target-port": patch("spec ports port=80 targetPort", 8080),
        "remove-port": edit(drop("spec ports port=9000")),
        "selector": kubectl("set", put("spec selector", {"app": "green"}))}),
    (["Service"], {
        "narrow-selector": patch("spec selector track", "stable"),
        "affinity": patch("spec sessionAffinity", "ClientIP"),
        "apply-port": apply(port("metrics", 9090))}),
    (["NodePortService"], {
        "local-traffic": patch("spec externalTrafficPolicy", "Local"),
        "load-balancer": patch("spec type", "LoadBalancer")}),
    (["Ingress"], {
        "add-host": edit(add("spec rules", route("api.example", "api"))),
        "backend": edit(put("spec rules 0 http paths 0 backend service name", "green")),
        "class": patch("spec ingressClassName", "traefik"),
        "default-backend": patch("spec defaultBackend", {"service": {"name": "errors", "port": {"number": 80}}}),
        "apply-tls": apply(put("spec tls", [{"hosts": ["shop.example"], "secretName": "shop-tls"}]))}),
    (["NetworkPolicy"], {
        "admit-peer": edit(add("spec ingress", peer("monitor", 9090))),
        "change-port": edit(put("spec ingress 0 ports 0 port", 8443)),
        "deny-all": edit(drop("spec ingress")),
        "selector": patch("spec podSelector matchLabels track", "stable"),
        "apply-egress": apply(add("spec policyTypes", "Egress"),
                              put("spec egress", [{"ports": [{"port": 53, "protocol": "UDP"}]}]))}),
    ([AUTOSCALER], {
        "raise-min": patch("spec minReplicas", 4),
        "raise-max": patch("spec maxReplicas", 9),
        "lower-max": patch("spec maxReplicas", 3),
        "cpu-target": edit(put("spec metrics 0 resource target averageUtilization", 50)),
        "add-metric": edit(add("spec metrics", utilization("memory", 80))),
        "apply-behavior": apply(put("spec behavior scaleDown stabilizationWindowSeconds", 600)),
        "status": status("kube-controller-manager", currentReplicas=2, desiredReplicas=2)}),
    ([BUDGET], {
        "raise-min": patch("spec minAvailable", "50%"),
        "max-unavailable": edit(drop("spec minAvailable"), put("spec maxUnavailable", 1)),
        "selector": edit(put("spec selector matchLabels track", "stable")),
        "apply-eviction": apply(put("spec unhealthyPodEvictionPolicy", "AlwaysAllow"))}),
    (["ResourceQuota"], {
        "more-pods": patch("spec hard pods", "20"),
        "more-cpu": patch("spec hard requests.cpu", "8"),
        "unlimit-memory": edit(drop("spec hard requests.memory")),
        "operator-cpu": operator(put("spec hard requests.cpu", "6")),
        "apply-limit": apply(put("spec hard limits.memory", "16Gi")),
        "status": status("kube-controller-manager", used={"pods": "3"})}),
    (["LimitRange"], {
        "default-memory": edit(put("spec limits 0 default memory", "1Gi")),
        "default-request": edit(put("spec limits 0 defaultRequest cpu", "100m")),
        "apply-pod-limit": apply(add("spec limits", {"type": "Pod", "max": {"memory": "4Gi"}}))}),
    (["ServiceAccount"], {
        "pull-secret": kubectl("patch", add("imagePullSecrets", {"name": "mirror"})),
        "no-pull-secrets": edit(drop("imagePullSecrets")),
        "add-secret": kubectl("patch", add("secrets", {"name": "signing"})),
        "operator-secret": operator(add("secrets", {"name": "vault"})),
        "apply-no-token": apply(put("automountServiceAccountToken", False))}),
    (["Role", "ClusterRole"], {
        "add-verb": edit(add("rules 0 verbs", "list")),
        "add-rule": edit(add("rules", permission("services", "get"))),
        "remove-last-rule": edit(drop("rules")),
        "apply-rule": apply(add("rules", permission("configmaps", "get")))}),
    (["RoleBinding"], {
        "add-subject": kubectl("set", add("subjects", user("bob"))),
        "remove-last-subject": edit(remove("subjects", user("alice"))),
        "apply-subject": apply(add("subjects", user("carol")))}),
    (WEBHOOKS, {
        "fail-open": patch(POLICY + " failurePolicy", "Ignore"),
        "timeout": edit(put(AUDIT + " timeoutSeconds", 3)),
        "add-operation": edit(add(POLICY + " rules 0 operations", "UPDATE")),
        "exempt-namespace": edit(put(POLICY + " namespaceSelector matchExpressions", [
            {"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["kube-system"]}])),
        "remove-webhook": edit(drop(AUDIT)),
        "apply-webhook": apply(add("webhooks", webhook("images")))}),
    ([DEFINITION], {
        "short-name": patch("spec names shortNames", ["gd"]),
        "category": edit(put("spec names categories", ["shop"])),
        "add-column": edit(add("spec versions 0 additionalPrinterColumns",
                               {"name": "Color", "type": "string", "jsonPath": ".spec.color"})),
        "add-property": edit(put(SCHEMA + " size", text()))}),
    (["Database"], {
        "version": patch("spec version", "16.2"),
        "grow": patch("spec storage gigabytes", 20),
        "raise-min": patch("spec pool min", 8),
        "lower-max": patch("spec pool max", 5),
        "owner": edit(put("spec owner", "report")),
        "add-user": edit(add("spec users", {"name": "audit", "connections": 20, "roles": ["read"]})),
        "remove-user": edit(drop("spec users name=report")),
        "grant": edit(add("spec users name=app roles", "admin")),
        "revoke": edit(remove("spec users name=app roles", "write")),
        "add-extension": edit(add("spec extensions", "postgis")),
        "remove-extension": edit(remove("spec extensions", "citext")),
        "parameter": patch("spec parameters work_mem", "16MB"),
        "remove-parameter": kubectl("patch", drop("spec parameters timezone")),
        "add-argument": edit(add("spec args", "--verbose")),
        "change-argument": edit(put("spec args 0", "--no-checksums")),
        "select-zone": patch("spec nodeSelector zone", "a"),
        "select-disk": patch("spec nodeSelector disk", "nvme"),
        "apply-backup": apply(put("spec backup schedule", "0 2 * * *")),
        "operator-user": operator(add("spec users", {"name": "metrics"})),
        "status": status("database-controller", phase="Ready")}),
    (["Router"], {
        "add-listener": edit(listener("https", 443, tls={"secretName": "shop-tls"})),
        "operator-listener": operator(listener("https", 8443)),
        "remove-listener": edit(drop("spec listeners name=dns")),
        "timeout": edit(put("spec listeners name=http timeoutSeconds", 30)),
        "add-hostname": edit(add("spec hostnames", "api.example")),
        "apply-hostname": apply(add("spec hostnames", "www.example")),
        "add-route": edit(add("spec routes", {"path": "/api", "backend": "api", "weight": 1})),
        "weight": edit(put("spec routes 0 weight", 0.1)),
        "enable-cache": patch("spec values cache enabled", True),
        "add-value": patch("spec values tracing", {"ratio": 0.001, "targets": ["collector:4317"]})}),
]
EDITS = {kind: {name: act for kinds, edits in GROUPS if kind in kinds for name, act in edits.items()} for kind in KINDS}

# These pairs are in every sample, because few others would show the same fault.
FIXED = [
    ("RoleBinding", "server-side", "add-subject", "remove-last-subject"),
    ("NetworkPolicy", "create", "admit-peer", "deny-all"),
    ("TLSSecret", "create", "renew", "rotate"),
    ("ConfigMap", "server-side", "apply-entry", "change-entry"),
    ("ConfigMap", "create", "change-size", "remove-entry"),
    ("Deployment", "server-side", "apply-volume", "image"),
    ("Deployment", "server-side", "apply-env", "apply-image"),
    ("Deployment", "cleared", "image", "restart"),
    ("NodePortService", "server-side", "add-port", "target-port"),
    ("ResourceQuota", "create", "more-pods", "operator-cpu"),
    ("Database", "server-side", "lower-max", "raise-min"),
]


def history(kind, names):
    """Returns the first manifest, and the edit that precedes these ones, if there is one."""
    if {"rollback", "undo"} & set(names):
        return changed(manifest(kind), put(APP + " image", EARLIER_IMAGE)), apply()
    return manifest(kind), {CLAIM: bind, "Node": node_status("True", "2026-01-01T00:00:00Z")}.get(kind)


def shrink(target, managers):
    """The object's owner, and each of these other managers, applies a manifest without the fields that it has added.

    Returns the managers whose manifests the API server has refused."""
    omissions = [drop(path) for path in ("metadata labels", *KINDS[target.kind].optional)]
    acts = {OPERATOR: operator(), HELM: adopt(*omissions), KUBECTL_APPLY: apply(*omissions)}
    refused, owner = [], HELM if target.mode == "server-side" else KUBECTL_APPLY
    for manager in filter({owner, *managers}.__contains__, acts):
        try:
            acts[manager](target)
        except Rejected:
            refused.append(manager)
    return refused
