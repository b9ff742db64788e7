# SPDX-License-Identifier: Apache-2.0
"""What users do. Each scenario is a generator: the outage, if it has one, lasts from its first yield to its second."""
import json
import re
import shlex

from checks import require
from work_cluster import CLAIMS, VOLUMES
from work_objects import CLAIM, add_node, add_volume, expect_binding, expect_pod, workload

# The sides use different kinds, so that the site's releases do not lower the share that the twin deletes.
WEBHOOKS = {"site": "Mutating", "twin": "Validating"}


def expect_absent(case, resource, name, users=None):
    case.expect(f"{resource}/{name} is deleted", lambda user: not user.get(resource, name), users=users)


def expect_label(case, resource, name):
    case.expect("the label survives", lambda user: user.get(resource, name)["metadata"].get("labels", {}).get("tier"),
                "gold")


# Helm

def release(case, verb, image):
    case.here.helm(f"{verb} {case.name} ./chart --set image={image},webhooks={WEBHOOKS[case.here.side]}")


def expect_webhooks(case, count):
    resource = WEBHOOKS[case.here.side].lower() + "webhookconfigurations"
    case.expect("the release has its webhook configurations", lambda user: sum(
        found["metadata"]["name"].startswith(case.name + ".") for found in user.list(resource)), count)


def expect_operator(case, image):
    """The operator takes a Lease, which Helm does not delete."""
    expect_pod(case, image)
    expect_webhooks(case, 3)
    case.site.create("leases", "leader")


def helm_upgrade(case):
    yield
    release(case, "install", "web:1")
    release(case, "upgrade", "web:2")
    yield
    expect_operator(case, "web:2")
    case.here.helm("uninstall " + case.name)
    case.synchronize()
    case.here.kubectl(f"delete namespace {case.name} --wait=false")
    expect_webhooks(case, 0)
    expect_absent(case, "namespaces", case.name)


def helm_at_both_sides(case):
    """The side that has installed the release wins the image. Only the other side changes the Service."""
    def state(user):
        values = json.loads(user.helm(f"get values {case.name} --output json"))
        return values["image"], user.get("services", "web")["spec"]["ports"][0]["port"]

    release(case, "install", "web:1")
    expect_pod(case, "web:1")
    case.keep("deployments")
    yield
    case.here.helm(f"upgrade {case.name} ./chart --reuse-values --set image=web:2")
    case.there.helm(f"upgrade {case.name} ./chart --reuse-values --set image=web:3,port=8443")
    yield
    expect_pod(case, "web:2")
    case.expect("the record has the effective image, and the port stays", state, ("web:2", 8443))
    case.there.helm(f"upgrade {case.name} ./chart --reuse-values --set image=web:3,port=8443")
    expect_pod(case, "web:3")
    case.expect("the next upgrade describes the objects", state, ("web:3", 8443))


def helm_uninstall(case):
    release(case, "install", "web:1")
    expect_operator(case, "web:1")
    yield
    case.here.helm("uninstall " + case.name)
    case.here.kubectl(f"delete namespace {case.name} --wait=false")
    yield
    expect_webhooks(case, 0)
    if case.here is case.twin:
        expect_pod(case, "web:1", [case.site])
        case.site.server.must("pending", "approve", "namespaces/" + case.name)
    expect_absent(case, "namespaces", case.name)


# Workloads

def restart_and_image(case):
    case.here.apply(workload())
    expect_pod(case, "web:1")
    case.keep("deployments")
    yield
    case.site.kubectl("rollout restart deployment/web")
    case.twin.kubectl("set image deployment/web web=web:2")
    case.expect("the restart ends", lambda user: [
        "annotations" in pod["metadata"] for pod in user.list("pods")], [True], [case.site])
    yield
    pod = expect_pod(case, "web:2")
    require("the restart survives", "kubectl.kubernetes.io/restartedAt" in pod["metadata"].get("annotations", {}))


def daemon_set_merge(case):
    case.here.apply(workload("DaemonSet"))
    expect_pod(case, "web:1")
    case.keep("daemonsets")
    yield
    case.site.kubectl("set env daemonset/web MODE=fast")
    case.twin.kubectl("set image daemonset/web web=web:2")
    case.expect("the Pod gets the variable", lambda user: [
        "env" in pod["spec"]["containers"][0] for pod in user.list("pods")], [True], [case.site])
    yield
    require("the variable survives", "env" in expect_pod(case, "web:2")["spec"]["containers"][0])


def image_conflict(case, kind="Deployment"):
    """The twin creates the workload, and so wins. The printed remedy takes the site's image."""
    resource = kind.lower() + "s"
    case.twin.apply(workload(kind))
    expect_pod(case, "web:1")
    case.keep(resource)
    yield
    for user in case.users:
        user.kubectl(f"set image {resource}/web web=web:{user.side}")
    expect_pod(case, "web:site", [case.site])
    yield
    expect_pod(case, "web:twin")
    case.expect("kubectl shows an Event for the lost edit",
                lambda user: "WrittenApart" in user.kubectl(f"events --for {resource}/web"))
    follow_advice(case, f"{resource}/{case.name}/web")
    expect_pod(case, "web:site")


def daemon_set_conflict(case):
    return image_conflict(case, "DaemonSet")


# Nodes

def lifted_taint(case):
    add_node(case.site, case.name, case.name, taints=[{"key": "repair", "effect": "NoExecute"}])
    case.site.apply(workload(pool=case.name))
    case.expect("the Node has only its own taint", lambda user: taints(user, case.name), ["repair"])
    yield
    case.site.kubectl(f"taint node {case.name} repair-")
    expect_pod(case, "web:1", [case.site])
    case.keep("pods")
    case.twin.kubectl(f"label node {case.name} tier=gold")
    yield
    expect_label(case, "nodes", case.name)
    case.expect("the taint stays lifted", lambda user: taints(user, case.name), [])


def taints(user, name):
    node = user.get("nodes", name)
    return node and [taint["key"] for taint in node["spec"].get("taints", [])]


def drain(case):
    add_node(case.site, case.name, case.name)
    case.site.apply(workload(pool=case.name))
    pod = expect_pod(case, "web:1")
    add_node(case.site, case.name + ".spare", case.name)
    yield
    # During an outage, the twin's Pod cannot finish terminating.
    case.here.kubectl(f"drain {case.name} --skip-wait-for-delete-timeout=1")
    case.there.kubectl(f"label node {case.name} tier=gold")
    yield
    expect_absent(case, "pods", pod["metadata"]["name"])
    expect_pod(case, "web:1")
    expect_label(case, "nodes", case.name)
    case.expect("the Node is cordoned", lambda user: taints(user, case.name), ["node.kubernetes.io/unschedulable"])
    case.there.kubectl("uncordon " + case.name)
    case.expect("the Node is uncordoned", lambda user: taints(user, case.name), [])


def deleted_node(case):
    add_node(case.site, case.name, case.name)
    case.site.apply(workload(pool=case.name))
    expect_pod(case, "web:1")
    case.keep("pods")
    case.keep("nodes", case.name)
    yield
    case.twin.kubectl("delete node " + case.name)
    yield
    case.site.server.must("pending", "reject", "nodes/" + case.name)


# Claims, ConfigMaps and namespaces

def resize(case):
    add_volume(case)
    case.here.apply(CLAIM)
    expect_binding(case)
    size = {"storage": "2Gi"}
    yield
    case.here.patch(CLAIMS, "data", spec={"resources": {"requests": size}})
    case.there.kubectl("label pvc data tier=gold")
    yield
    case.expect("the resize survives", lambda user: user.get(CLAIMS, "data")["spec"]["resources"]["requests"], size)
    case.site.patch(VOLUMES, case.name, spec={"capacity": size})
    case.site.patch(CLAIMS, "data/status", status={"capacity": size})
    case.expect("the claim has grown", lambda user: user.get(CLAIMS, "data")["status"]["capacity"], size)
    expect_label(case, CLAIMS, "data")
    expect_binding(case)


def replaced_config_maps(case):
    """The deletions come first, both in time and in the order of the keys."""
    old, new = ({f"{prefix}-{number}" for number in range(150)} for prefix in ("first", "second"))
    for name in old:
        case.here.create("configmaps", name)
    yield
    for name in old:
        case.here.delete("configmaps", name)
    for name in new:
        case.here.create("configmaps", name)
    yield
    case.expect("no ConfigMap is missing or left over", lambda user: len(
        {found["metadata"]["name"] for found in user.list("configmaps")} - {"kube-root-ca.crt"} ^ new), 0)


def emptied_namespace(case):
    case.site.create("configmaps", "last")
    yield
    case.twin.kubectl(f"delete namespace {case.name} --wait=false")
    yield
    case.site.kubectl("delete configmap last")
    expect_absent(case, "namespaces", case.name)


def deleted_namespace(case):
    yield
    case.site.kubectl(f"delete namespace {case.name} --wait=false")
    case.twin.kubectl("create configmap late")
    expect_absent(case, "namespaces", case.name, [case.site])
    yield
    expect_absent(case, "configmaps", "late")
    expect_absent(case, "namespaces", case.name)
    case.expect("the object is listed", lambda user: f"configmaps/{case.name}/late" in [
        entry["key"] for entry in user.conflicts("closed")], users=[case.site])


# Remedies

def follow_advice(case, key):
    """Runs each command that `kedge conflicts explain` prints, as it is printed."""
    server = case.here.server
    commands = re.findall(r"kedge (conflicts resolve .*)", server.must("conflicts", "explain", key))
    require(f"kedge prints a remedy for {key}", commands)
    for command in commands:
        server.must(*shlex.split(command))
    case.synchronize()


def require_refusal(user, *words):
    require(f"the {user.side} refuses kedge {words}", user.server.command(*words).returncode)
    user.server.must(*words, "--accept-loss", "--dry-run")


def resolve_safely(case, key):
    """The twin's version would destroy data, so kedge must not write it without the flag."""
    for user in case.users:
        require_refusal(user, "conflicts", "resolve", key, "--take", "hub")
    follow_advice(case, key)
    if key.startswith((CLAIMS, VOLUMES)):
        ids = [entry["id"] for entry in case.here.conflicts("closed")
               if entry["key"] == key and entry["columns"] == ["spec"]]
        require(f"the journal has the twin's unbound spec of {key}", ids)
        require_refusal(case.here, "conflicts", "restore", ids[0])


def same_claim(case):
    yield
    for user in case.users:
        user.apply(CLAIM)
    add_volume(case)
    expect_binding(case, [case.site])
    yield
    resolve_safely(case, f"{CLAIMS}/{case.name}/data")
    expect_binding(case)


def crossed_binding(case):
    """The twin writes a claim and a volume as a whole while the site binds them."""
    add_volume(case, "other")
    case.twin.apply(CLAIM)
    owner = case.twin.create("configmaps", "owner")["metadata"]
    yield
    case.site.patch(VOLUMES, case.name, spec={"claimRef": {"name": "data"}})
    expect_binding(case, [case.site])
    case.twin.kubectl(f"label pv {case.name} tier=gold")
    case.twin.patch(CLAIMS, "data", metadata={"ownerReferences": [
        {"apiVersion": "v1", "kind": "ConfigMap", "name": owner["name"], "uid": owner["uid"]}]})
    yield
    resolve_safely(case, f"{CLAIMS}/{case.name}/data")
    resolve_safely(case, f"{VOLUMES}/{case.name}")
    expect_binding(case)


def same_deployment(case):
    yield
    for user in case.users:
        user.apply(workload(image="web:" + user.side))
    expect_pod(case, "web:site", [case.site])
    for resource in "deployments", "replicasets", "pods":
        case.keep(resource)
    yield
    resolve_safely(case, f"deployments/{case.name}/web")
    expect_pod(case, "web:site")
