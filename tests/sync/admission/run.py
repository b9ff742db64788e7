#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""run.py KEDGE [SCENARIO...] : changes from a twin and from a Placement meet the webhooks of a real API server."""
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / folder) for folder in ("lib", "sync/controllers", "sync/edits")]
from checks import Failed, Skipped, check, eventually, finish, require, results  # noqa: E402
from machines import Site, status  # noqa: E402
from programs import Program, kube_bin  # noqa: E402
from webhook import Webhook  # noqa: E402
from work_cluster import Case, Cluster  # noqa: E402
from work_objects import add_node  # noqa: E402

DENIED = 'admission webhook "{}.example.com" denied the request: images must come from the shop\'s registry'
VALIDATING, MUTATING = "validatingwebhookconfigurations", "mutatingwebhookconfigurations"


def manifest(kind, version, name, **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def pod_spec(image):
    return {"containers": [{"name": "app", "image": image, "resources": {"requests": {"cpu": "10m"}}}]}


def deployment(name, image, replicas=1):
    return manifest("Deployment", "apps/v1", name, spec={
        "replicas": replicas, "selector": {"matchLabels": {"app": name}},
        "template": {"metadata": {"labels": {"app": name}}, "spec": pod_spec(image)}})


def reasons(case):
    return {entry["key"]: entry["why"] for entry in case.site.conflicts("held") if f"/{case.name}/" in entry["key"]}


def expect_pending(case, key, text):
    case.expect(f"{key} is pending with: {text}", lambda _: text in reasons(case).get(key, "") or reasons(case),
                users=[case.site])


def expect_settled(case):
    case.synchronize()
    case.expect("nothing is pending", lambda _: reasons(case), {}, [case.site])
    case.expect("no conflict or lost edit is left", lambda user: user.conflicts("open") + user.lost_edits(), [])


def expect_ready(case, name, count=1):
    case.expect(f"{name} is ready", lambda user: (user.get("deployments", name) or {}).get("status", {}).get(
        "readyReplicas"), count)


def add_webhook(case, webhook, **fields):
    """Returns when the site's API server calls the webhook."""
    case.site.create(VALIDATING, case.name, webhooks=[webhook.entry(case.name, case.name, **fields)])
    eventually("the webhook is in force", lambda: not case.site.api.request(
        "POST", f"/api/v1/namespaces/{case.name}/pods?dryRun=All",
        {"metadata": {"name": "probe"}, "spec": pod_spec("forbidden")}, [403]))


def application(case, webhook):
    """Creates, changes and replaces objects of many kinds, and corrects a forbidden one."""
    add_webhook(case, webhook, resources=["*/*"])
    plans = manifest("CustomResourceDefinition", "apiextensions.k8s.io/v1", "plans.example.com", spec={
        "group": "example.com", "scope": "Namespaced", "names": {"kind": "Plan", "plural": "plans"}, "versions": [{
            "name": "v1", "served": True, "storage": True,
            "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]})
    service = manifest("Service", "v1", "web", spec={"type": "NodePort", "ports": [{"port": 80, "nodePort": 30020}]})
    objects = {
        "deployments": deployment("web", "web"), "services": service, "plans": manifest("Plan", "example.com/v1", "a"),
        "secrets": manifest("Secret", "v1", "web", data={"key": "AAE="}),
        "roles": manifest("Role", "rbac.authorization.k8s.io/v1", "a role?"),
        "pods": manifest("Pod", "v1", "tool", spec=pod_spec("tool") | {"nodeSelector": {"no": "node"}}),
        "jobs": manifest("Job", "batch/v1", "once", spec={
            "template": {"spec": pod_spec("once") | {"restartPolicy": "Never"}}})}
    case.twin.apply(plans)
    case.twin.kubectl("wait --for condition=Established crd/plans.example.com")
    case.twin.apply({"apiVersion": "v1", "kind": "List", "items": list(objects.values())})
    expect_ready(case, "web")
    case.twin.kubectl(f"label --all crd,{','.join(objects)} a=b")
    case.twin.kubectl('patch pod tool --subresource resize -p {"spec":{"containers":[{"name":"app","resources":'
                      '{"requests":{"cpu":"20m"}}}]}}')
    case.expect("the Pod is resized", lambda user: "20m" in json.dumps(user.get("pods", "tool")["spec"]))
    case.cluster.link.cut()
    case.twin.kubectl("delete service/web pod/tool --force")
    for name in "services", "pods":
        case.twin.apply(objects[name])
    case.cluster.link.open()
    case.expect("the Pod and the Service are replaced",
                lambda user: user.kubectl("get pod/tool service/web -o jsonpath={..labels.a}"), "")
    expect_settled(case)
    require(f"every kind was tried: {webhook.tried(case.name)}", webhook.tried(case.name) >= {*objects, "pods/resize"})

    case.twin.apply(deployment("web", "forbidden"))
    expect_pending(case, "deployments/application/web", DENIED.format(case.name))
    eventually("the hub shows the message", lambda: "the shop's registry" in case.twin.server.must(
        "pending", "list", "--site", "shop"))
    require("the site keeps its version", "forbidden" not in json.dumps(case.site.get("deployments", "web")))
    case.twin.apply(deployment("web", "web:2", 2))
    expect_ready(case, "web", 2)


def pods(case, webhook):
    add_webhook(case, webhook, resources=["pods"])
    case.twin.create("pods", "shell", spec=pod_spec("forbidden") | {"nodeName": "till"})
    expect_pending(case, "pods/pods/shell", DENIED.format(case.name))
    case.site.create(MUTATING, case.name, webhooks=[webhook.entry(
        "inject", case.name, "/mutate", ["pods"], objectSelector={"matchLabels": {"inject": "yes"}})])
    eventually("the site injects", lambda: "sidecar" in case.site.kubectl(
        "run probe --image a --labels inject=yes --dry-run=server -o json"))
    case.twin.create("pods", "meshed", {"labels": {"inject": "yes"}}, spec=pod_spec("web"))
    expect_pending(case, "pods/pods/meshed", "the field spec.containers")
    require("the site has neither Pod", not case.site.list("pods"))
    case.twin.kubectl("delete pod shell meshed")


def debugger(case, _):
    case.site.create("pods", "web", spec=pod_spec("web") | {"serviceAccountName": "default"})
    case.expect("the Pod runs", lambda user: (user.get("pods", "web") or {}).get("status", {}).get("phase"), "Running")
    case.twin.kubectl("debug web --image shell --profile general")
    expect_pending(case, "pods/debugger/web", "pod-access: all")
    require("the site's Pod is unchanged", "ephemeralContainers" not in case.site.get("pods", "web")["spec"])
    case.site.server.must("pending", "reject", "pods/debugger/web")


def broken(case, webhook):
    """A webhook that hangs stops only what it covers, and the hub can change its failure policy."""
    entry = webhook.entry(case.name, case.name, "/hang", ["configmaps"], timeoutSeconds=4)
    case.site.create(VALIDATING, case.name, webhooks=[entry])
    eventually("the webhook is in force", lambda: not case.site.api.request(
        "POST", f"/api/v1/namespaces/{case.name}/configmaps?dryRun=All", {"metadata": {"name": "probe"}}, [500]))
    for name in "ab":
        case.twin.create("configmaps", name)
    expect_pending(case, "configmaps/broken/a", 'failed calling webhook "broken.example.com"')
    case.synchronize()
    case.twin.patch(VALIDATING, case.name, webhooks=[entry | {"failurePolicy": "Ignore"}])
    case.expect("the ConfigMaps arrive", lambda user: all(user.get("configmaps", name) for name in "ab"))


def labelled(case, webhook):
    """A label brings the namespace under a policy, and a forbidden object follows at once."""
    case.site.create(VALIDATING, case.name, webhooks=[webhook.entry(
        case.name, case.name, namespaceSelector={"matchLabels": {"policy": "on"}})])
    case.cluster.link.cut()
    case.twin.kubectl(f"label namespace {case.name} policy=on")
    case.twin.apply(deployment("web", "forbidden"))
    case.cluster.link.open()
    expect_pending(case, "deployments/labelled/web", DENIED.format(case.name))
    case.twin.kubectl("delete deployment web")


def credential(case, webhook):
    """The site loses its credential, because the ConfigMap with its CA is emptied while no controller restores it."""
    add_webhook(case, webhook)
    controllers = next(machine for machine in case.cluster.machines.machines if machine.directory.name == "controllers")
    controllers.process.send_signal(signal.SIGSTOP)
    try:
        case.site.kubectl("-n kube-system delete configmap kube-root-ca.crt")
        eventually("the site reports it", lambda: "KedgeAdmissionIncomplete" in json.dumps(status(case.site.server)))
        case.twin.create("pods", "web", spec=pod_spec("web"))
        case.twin.create("configmaps", "web")
        expect_pending(case, f"pods/{case.name}/web", "needs approval")
        case.expect("the ConfigMap arrives", lambda user: bool(user.get("configmaps", "web")))
    finally:
        controllers.process.send_signal(signal.SIGCONT)
    eventually("the report ends", lambda: "KedgeAdmissionIncomplete" not in json.dumps(status(case.site.server)))


def eviction(case, _, **options):
    """The twin's budget still counts a Pod that the disconnected site has lost."""
    for name in "ab":
        case.site.create("pods", name, {"labels": {"app": "db"}}, spec=pod_spec("db"))
    case.site.kubectl("create poddisruptionbudget db --selector app=db --min-available 1")

    def allowed(user):
        return user.kubectl("get poddisruptionbudgets -o jsonpath={..disruptionsAllowed}")
    case.expect("one Pod may go", allowed, "1")
    case.cluster.link.cut()
    case.site.kubectl("delete pod b")
    case.expect("no Pod may go", allowed, "0", [case.site])
    case.twin.api.request("POST", f"/api/v1/namespaces/{case.name}/pods/a/eviction",
                          manifest("Eviction", "policy/v1", "a", deleteOptions=options))
    case.cluster.link.open()
    expect_pending(case, f"pods/{case.name}/a", "disruption budget")
    require("the last Pod stays", "deletionTimestamp" not in case.site.get("pods", "a")["metadata"])
    case.site.create("pods", "c", {"labels": {"app": "db"}}, spec=pod_spec("db"))
    case.expect("the Pod is evicted", lambda user: user.get("pods", "a"), None)


def immediate(case, webhook):
    eviction(case, webhook, gracePeriodSeconds=0)


def replacement(case, webhook):
    """The new machine gets what the old one had, and tries the rest."""
    case.twin.apply(deployment("old", "forbidden"))
    case.site.apply(deployment("edited", "web"))
    case.site.create("serviceaccounts", "robot")
    case.site.create("secrets", "robot", {"annotations": {"kubernetes.io/service-account.name": "robot"}},
                     type="kubernetes.io/service-account-token")
    for name in "old", "edited":
        expect_ready(case, name)
    add_webhook(case, webhook)
    case.twin.apply(deployment("denied", "forbidden"))
    case.twin.apply(deployment("edited", "forbidden"))
    eventually("the hub shows both denials", lambda: case.twin.server.must(
        "pending", "list", "--site", "shop").count("deployments/replacement/") >= 2)
    time.sleep(3)  # The site reports at most every two seconds.
    case.cluster.lose_site()
    case.twin.apply(deployment("later", "forbidden"))
    case.twin.apply(deployment("web", "web"))
    case.twin.kubectl("label serviceaccount robot a=b")
    case.cluster.replace_site()
    case.twin.apply(deployment("meanwhile", "forbidden"))
    eventually("the new machine holds that too", lambda: f"deployments/{case.name}/meanwhile" in reasons(case))
    case.cluster.start_control_plane()
    case = Case(case.cluster, case.name, "site")
    expect_ready(case, "web")
    for name in "denied", "edited", "later", "meanwhile":
        expect_pending(case, f"deployments/{case.name}/{name}", DENIED.format(case.name))
    case.expect("only the admitted objects are there", lambda user: {
        found["metadata"]["name"] for found in user.list("deployments")}, {"old", "web"}, [case.site])
    require("the account has kept its token", case.site.get("secrets", "robot"))
    case.twin.kubectl("delete deployment denied later meanwhile")
    case.twin.apply(deployment("edited", "web", 2))
    expect_ready(case, "edited", 2)


class Fleet(Program):
    def start(self, hub):
        self.hub = hub
        self.spawn(self.program, "fleet", "serve", "--dir", self.directory, "--address", self.address, "--endpoints",
                   hub.address, "--service-cluster-ip-range", "10.0.0.128/25", "--quiet-period", "1s",
                   "--kube-apiserver", kube_bin() + "/kube-apiserver")
        eventually("the fleet API server starts", lambda: not self.kubectl("get placements").returncode)

    def kubectl(self, words, stdin=""):
        return subprocess.run([kube_bin() + "/kubectl", "--kubeconfig", self.directory / "admin.conf", *words.split()],
                              input=stdin, text=True, capture_output=True,
                              env={**os.environ, "HOME": str(self.directory)})

    def apply(self, namespace, *objects):
        done = self.kubectl(f"-n {namespace} apply -f -", json.dumps(manifest("List", "v1", "", items=objects)))
        require(f"the fleet accepts the objects: {done.stderr}", not done.returncode)

    def status(self, name):
        return subprocess.run([self.program, "fleet", "status", name, "--endpoints", self.hub.address, "--output",
                               "json"], text=True, capture_output=True).stdout

    def expect(self, name, text):
        def shows():
            found = json.loads(self.status(name) or "{}")
            return found.get("upToDate") and text in json.dumps(found)
        try:
            eventually("", shows)
        except Failed:
            raise Failed(f"the Placement shows {text}: {self.status(name)}") from None

    def kill(self):
        """The API server is a child, which ends with its parent's SIGTERM."""
        if self.process:
            self.process.terminate()
            self.process.wait()


def placement(case, webhook):
    """The policy must not see kedge's receipt, and held objects of no Placement must not hold this one."""
    other = Case(case.cluster, "default", "site")
    add_webhook(other, webhook, namespaceSelector={})
    other.twin.apply(deployment("other", "forbidden"))
    expect_pending(other, "deployments/default/other", DENIED.format("default"))
    other.twin.create("configmaps", "owned", {"ownerReferences": [{
        "apiVersion": "apps/v1", "kind": "Deployment", "name": "other",
        "uid": other.twin.get("deployments", "other")["metadata"]["uid"]}]})
    expect_pending(other, "configmaps/default/owned", "depends on")
    fleet = Fleet(case.cluster.machines, "fleet")
    fleet.start(case.twin.server)
    fleet.apply(case.name, manifest("Namespace", "v1", case.name), deployment("web", "web"),
                manifest("Pod", "v1", "tool", spec=pod_spec("tool") | {"automountServiceAccountToken": False}),
                manifest("Placement", "kedge.dev/v1alpha1", case.name, spec={"siteSelector": {}}))
    expect_ready(case, "web")
    fleet.expect(case.name, '"phase": "Complete"')
    fleet.apply(case.name, deployment("web", "forbidden"))
    fleet.expect(case.name, json.dumps("deployments/placement/web: " + DENIED.format("default"))[1:-1])
    fleet.apply(case.name, deployment("web", "web:2", 2))
    expect_ready(case, "web", 2)
    fleet.expect(case.name, '"phase": "Complete"')
    other.twin.kubectl("delete configmap/owned deployment/other")
    other.site.delete(VALIDATING, other.name)
    require("no receipt was tried", not webhook.tried("kedge-system"))


SCENARIOS = {scenario.__name__: scenario for scenario in (
    application, pods, debugger, broken, labelled, credential, eviction, immediate, placement, replacement)}


def run(cluster, webhook, name):
    case = Case(cluster, name, "site")
    try:
        if name != "placement":
            case.twin.create("namespaces", name)
            case.expect("the namespace is ready", lambda user: bool(user.get("serviceaccounts", "default")))
        SCENARIOS[name](case, webhook)
        expect_settled(Case(cluster, name, "site"))
        check(name, True)
    except Failed as error:
        check(name, False, error)
        cluster.link.open()


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory() as work:
        machines = Site(pathlib.Path(work, "work"))
        try:
            cluster, webhook = Cluster(machines), Webhook(machines.directory)
            cluster.start()
            add_node(Case(cluster, "default", "site").site, "till", "tills")
            for name in sys.argv[2:] or SCENARIOS:
                run(cluster, webhook, name)
            for store in cluster.site, cluster.hub:
                store.server.require_no_assertion()
        except Skipped as reason:
            print(f"skipped: {reason}")
            sys.exit(77)
        except (Failed, OSError, subprocess.SubprocessError) as error:
            check("the cluster works", False, error)
        finally:
            for machine in reversed(machines.machines):
                machine.kill()
        for line in [] if all(results) else (machines.directory / "site.log").read_text().splitlines()[-30:]:
            print(f"  site: {line[:500]}")
    finish()


if __name__ == "__main__":
    main()
