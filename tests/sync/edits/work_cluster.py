# SPDX-License-Identifier: Apache-2.0
"""A site with a whole control plane, its twin, and the users' access to both."""
import contextlib
import http.client
import json
import os
import subprocess
import threading
import uuid

from api import Api
from applications import Expected
from checks import PATIENCE_S, Failed, Skipped, eventually, happens, require
from machines import ROOT
from oracle import damage
from programs import Program, Proxy, SiteApiServer, TwinApiServer, build, kube_bin
from stores import SingleSite, SqliteHub, destroy

CLAIMS, VOLUMES = "persistentvolumeclaims", "persistentvolumes"
GROUPS = {"storageclasses": "storage.k8s.io", "leases": "coordination.k8s.io",
          **dict.fromkeys(["deployments", "replicasets", "daemonsets"], "apps"),
          **dict.fromkeys(["validatingwebhookconfigurations", "mutatingwebhookconfigurations"],
                          "admissionregistration.k8s.io")}
CLUSTER_SCOPED = {VOLUMES, "namespaces", "nodes", "storageclasses", "validatingwebhookconfigurations",
                  "mutatingwebhookconfigurations"}
WATCHED = CLAIMS, VOLUMES, "pods", "replicasets", "deployments", "daemonsets"


def path(resource, namespace=None, name=""):
    root = f"/apis/{GROUPS[resource]}/v1" if resource in GROUPS else "/api/v1"
    scope = f"/namespaces/{namespace}" if namespace and resource not in CLUSTER_SCOPED else ""
    return f"{root}{scope}/{resource}/{name}".rstrip("/")


def build_helm():
    done = subprocess.run([ROOT / "tests/fleet/clients/build.sh", "helm"], stdout=subprocess.PIPE, text=True)
    if done.returncode == 77:
        raise Skipped("Helm cannot be built here")
    done.check_returncode()
    return done.stdout.splitlines()[-1] + "/helm"


class User:
    """Works in one namespace, at the site or in the twin. Only one thread may use an instance."""

    def __init__(self, cluster, side, namespace):
        at_site = side == "site"
        pki = cluster.api_server.directory / "pki" if at_site else cluster.twin_server.directory
        self.api = Api(side, (cluster.api_server if at_site else cluster.twin_server).address, pki)
        self.side, self.namespace, self.helm_program = side, namespace, cluster.helm
        self.server = (cluster.site if at_site else cluster.hub).server
        self.environment = {"HOME": str(cluster.machines.directory), "KUBECONFIG": str(pki / "admin.conf")}

    def run(self, program, words, stdin=""):
        done = subprocess.run([program, "--namespace", self.namespace, *words.split()], input=stdin, text=True,
                              capture_output=True, env=self.environment, cwd=self.environment["HOME"],
                              timeout=2 * PATIENCE_S)
        require(f"{os.path.basename(program)} {words} succeeds at the {self.side}: {done.stderr}", not done.returncode)
        return done.stdout

    def kubectl(self, words, stdin=""):
        return self.run(kube_bin() + "/kubectl", words, stdin)

    def helm(self, words):
        return self.run(self.helm_program, words)

    def apply(self, manifest):
        self.kubectl("apply --validate=false -f -", json.dumps(manifest))

    def get(self, resource, name):
        return self.api.request("GET", path(resource, self.namespace, name), tolerated=[404])

    def list(self, resource):
        return self.api.request("GET", path(resource, self.namespace))["items"] or []

    def create(self, resource, name, metadata=None, **fields):
        body = {"metadata": {"name": name, **(metadata or {})}, **fields}
        return self.api.request("POST", path(resource, self.namespace), body)

    def patch(self, resource, name, **fields):
        self.api.request("PATCH", path(resource, self.namespace, name), fields)

    def delete(self, resource, name):
        self.api.request("DELETE", path(resource, self.namespace, name))

    def conflicts(self, *states):
        found = self.server.ask("conflicts", "list", "--all", "--limit", "1000")["conflicts"]
        return [entry for entry in found if entry["state"] in states]

    def lost_edits(self):
        return self.server.ask("conflicts", "acknowledge", "--all", "--dry-run")["keys"]


class Case:
    """The namespace of one scenario. The user `here` is at the side that the table names, and `there` at the other."""

    def __init__(self, cluster, name, side):
        self.cluster, self.name, self.kept = cluster, name, {}
        self.users = self.site, self.twin = User(cluster, "site", name), User(cluster, "twin", name)
        self.here, self.there = self.users if side == "site" else self.users[::-1]

    def expect(self, what, observe, expected=True, users=None):
        """Waits until the function returns the expected value for each user."""
        for user in users or self.users:
            if not happens(lambda: observe(user) == expected, pause_s=0.5):
                raise Failed(f"{what} at the {user.side}: found {observe(user)} instead of {expected}")

    def synchronize(self):
        """Waits until each side has received all earlier writes of the other."""
        markers = {user: "/api/v1/namespaces/default/configmaps/" + str(uuid.uuid4()) for user in self.users}
        for user, marker in markers.items():
            user.api.request("POST", os.path.dirname(marker), {"metadata": {"name": os.path.basename(marker)}})
        self.expect("a write of the other side arrives", lambda user: all(
            user.api.request("GET", marker, tolerated=[404]) for marker in markers.values()))

    def keep(self, resource, name=None):
        """From now on, the site must not lose or replace this object, or any current one of the resource."""
        for found in [self.site.get(resource, name)] if name else self.site.list(resource):
            self.kept[resource, found["metadata"]["name"]] = Expected(uid=found["metadata"]["uid"])

    def require_kept(self):
        for key, expected in self.kept.items():
            require(f"the site never deletes {key}", expected.uid not in self.cluster.deleted)
            self.expect(f"{key} is intact", lambda user: damage(expected, user.get(*key)), None)


class Cluster:
    def __init__(self, machines):
        self.machines, self.programs = machines, dict(line.split("=", 1) for line in build("build.sh"))
        self.helm = build_helm()
        self.site, self.hub, self.link = SingleSite(machines), SqliteHub(machines), Proxy(machines, "link")
        self.api_server, self.twin_server = SiteApiServer(machines, "apiserver"), TwinApiServer(machines, "twin")
        self.deleted = set()  # the UIDs of the WATCHED objects that the site's API server has ever shown as deleted
        self.watches = [threading.Thread(target=self.watch, args=[resource], daemon=True) for resource in WATCHED]

    def start(self):
        for store in self.site, self.hub:
            store.server.flags = [*store.server.flags, "--sync-events"]
        self.hub.start()
        self.link.start(self.hub.server.sync_address)
        self.site.join(self.hub.server.ask("site", "add", "shop", "--address", self.link.address)["token"])
        self.start_control_plane()
        eventually("the site is in sync", self.site.is_in_sync)
        self.twin_server.start(self.hub.server.address)
        self.site.await_credential()
        for watch in self.watches:
            watch.start()

    def lose_site(self):
        for machine in self.machines.machines:
            if machine.directory.name in ("controllers", "scheduler", "kwok", "apiserver"):
                machine.kill()
        destroy(self.site.server)

    def replace_site(self):
        self.site.join(self.hub.server.ask("site", "replace", "shop", "--address", self.link.address)["token"])
        eventually("the new machine is in sync", self.site.is_in_sync)

    def start_control_plane(self):
        """Without leader election and with a long grace period, a busy machine causes no restarts or evictions."""
        self.api_server.start(self.site.server.address)
        kubeconfig, kwok = f"--kubeconfig={self.api_server.directory}/pki/admin.conf", self.programs["KWOK_BIN"]
        flags = kubeconfig, "--leader-elect=false", "--secure-port=0", "--kube-api-qps=500", "--kube-api-burst=1000"
        manager = Program(self.machines, "controllers")
        manager.spawn(kube_bin() + "/kube-controller-manager", *flags, "--node-monitor-grace-period=1h",
                      "--pvclaimbinder-sync-period=2s", "--flex-volume-plugin-dir", manager.directory,
                      *self.api_server.signing_flags())
        Program(self.machines, "scheduler").spawn(kube_bin() + "/kube-scheduler", *flags)
        Program(self.machines, "kwok").spawn(kwok + "/kwok", kubeconfig, "--manage-all-nodes=true",
                                             "--node-lease-duration-seconds=40", f"--config={kwok}/stages.yaml")

    def watch(self, resource):
        """An object can return with its UID, so a comparison at the end would not find every deletion."""
        connection = User(self, "site", None).api.connection
        connection.timeout = None
        connection.request("GET", path(resource) + "?watch=true&timeoutSeconds=86400")
        with contextlib.suppress(OSError, http.client.HTTPException):
            for event in map(json.loads, connection.getresponse()):
                if event["type"] == "DELETED" or "deletionTimestamp" in event["object"]["metadata"]:
                    self.deleted.add(event["object"]["metadata"]["uid"])
