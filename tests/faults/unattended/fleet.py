# SPDX-License-Identifier: Apache-2.0
"""A Placement that the real `kedge fleet serve` delivers. This module takes the part of Kubernetes at both ends."""
import base64
import json
import os
import subprocess
import sys

from lib import ROOT
from checks import eventually, soon
from machines import Machine, encode, values
from ports import free_address
from stored_objects import stored_object

sys.path.append(str(ROOT / "tests/fleet"))
from answer_receipts import FOLDER, answered  # noqa: E402

REGISTRY = "/sites.fleet/registry/"
PLACEMENT = "kedge.dev/placements/shop"


def answer_receipts(server):
    """The controller manager of a site does this."""
    for stored in server.call("kv/range", key=encode(FOLDER.decode() + "/shop")).get("kvs", []):
        value = base64.b64encode(answered(base64.b64decode(stored["value"]))).decode()
        if value != stored["value"]:
            server.call("kv/txn", success=[{"request_put": {"key": stored["key"], "value": value}}],
                        compare=[{"key": stored["key"], "target": "MOD", "mod_revision": stored["mod_revision"]}])


class Fleet(Machine):
    def __init__(self, site, hub, url):
        super().__init__(site, "fleet")
        self.hub, self.url, self.release = hub, url, None
        self.put(*stored_object("namespaces", "shop"))
        for number in range(10):
            self.put(*stored_object("configmaps", f"settings-{number}"))
        self.put(PLACEMENT, json.dumps({"metadata": {"generation": 1}, "spec": {"siteSelector": {}}}).encode())

    def start(self):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(
                [*self.launcher, self.program, "fleet", "serve", "--endpoints", self.url, "--dir", self.directory,
                 "--address", free_address(), "--service-cluster-ip-range", "10.96.0.128/25", "--quiet-period", "1s",
                 "--kube-apiserver", ROOT / "tests/fleet/twin/stub_apiserver.py"],
                stderr=log, env={**os.environ, "STUB_DIR": str(self.directory.parent)})
        eventually("the fleet API server runs", lambda: "the API server is ready" in self.log.read_text())

    def put(self, key, value):
        soon(f"{key} is written",
             lambda: self.hub.call("kv/put", key=encode(REGISTRY + key), value=base64.b64encode(value).decode()))

    def roll_out(self, release):
        """Replaces a ConfigMap by one with another name, as Kustomize does for each change."""
        self.put(*stored_object("configmaps", f"release-{release}"))
        if self.release:
            self.hub.call("kv/deleterange", key=encode(f"{REGISTRY}configmaps/shop/release-{self.release}"))
        self.release = str(release)

    def status(self):
        return json.loads(values(self.hub, REGISTRY + PLACEMENT)[""]).get("status", {})

    def has_reached(self, servers):
        for server in servers:
            answer_receipts(server)
        status = self.status()
        return (all(list(values(server, "/registry/configmaps/shop/release-")) == [self.release] for server in servers)
                and status.get("phase") == "Complete" and status["sites"]["ready"] >= len(servers))

    def stored_revisions(self):
        return [key for key in values(self.hub, "/sites.fleet/revisions/shop/") if "/" not in key]
