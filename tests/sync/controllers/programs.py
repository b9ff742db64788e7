# SPDX-License-Identifier: Apache-2.0
"""The programs around kedge: proxies, the API servers of a site and its twin, and the controller manager."""
import contextlib
import functools
import json
import os
import signal
import socket
import subprocess
import sys

from api import Api
from checks import Skipped, eventually, require
from machines import ROOT, Machine

SIGNERS = "certificatesigningrequest-signing", "root-ca-certificate-publisher"  # kedge's credential needs them.
CONTROLLERS = ("garbage-collector", "statefulset", "deployment", "replicaset", "job", "persistentvolume-binder",
               "persistentvolume-protection", "persistentvolumeclaim-protection", *SIGNERS)
AUDIT_POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [
    {"level": "None", "users": ["system:apiserver"]},
    {"level": "None", "resources": [{"group": group, "resources": ["events"]} for group in ("", "events.k8s.io")]},
    {"level": "Metadata", "verbs": ["create", "update", "patch", "delete"]}]}
# The compactor of kube-apiserver panics if a restore removes its key.
NO_COMPACTION = "etcd-compaction-interval=0"
GO_ENVIRONMENT = {**os.environ, "GOGC": "200"}


@functools.cache
def build(script, *arguments):
    """Runs a build script of tests/kube, and returns the lines of its output."""
    done = subprocess.run([ROOT / "tests/kube" / script, *arguments], stdout=subprocess.PIPE, text=True)
    if done.returncode == 77:
        raise Skipped(f"tests/kube/{script} cannot run here")
    done.check_returncode()
    return done.stdout.splitlines()


def kube_bin():
    return os.environ.get("KUBE_BIN") or dict(line.split("=", 1) for line in build("build.sh"))["KUBE_BIN"]


def port(address):
    return address.split(":")[1]


class Program(Machine):
    def spawn(self, *command):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env=GO_ENVIRONMENT)


class Proxy(Program):
    def start(self, *targets):
        """The first target that listens gets each connection."""
        self.spawn(sys.executable, ROOT / "tests/sync/partition/proxy.py", port(self.address),
                   ",".join(map(port, targets)), self.directory)
        eventually("the proxy starts", lambda: self.command("up"))

    def command(self, text):
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(str(self.directory))
            control.sendall(text.encode() + b"\n")
            return control.makefile().read()

    def cut(self):
        """New connections hang instead of failing, so that the site's backoff stays short."""
        self.command("cut")
        self.command("hole")

    def open(self, bytes_per_second=0):
        self.command(f"rate {bytes_per_second}")
        self.command("up")

    def carried_bytes(self):
        return sum(map(int, self.command("bytes").split()))


class SiteApiServer(Machine):
    def start(self, store):
        """Without a watch cache, the server needs no restart after a restore. The cache's backoff would grow."""
        self.directory.mkdir(exist_ok=True)
        policy = self.directory / "audit.json"
        policy.write_text(json.dumps(AUDIT_POLICY))
        done = subprocess.run(
            [ROOT / "tests/kube/cluster.sh", "apiserver", self.directory, "http://" + store, "--v=0",
             "--watch-cache=false", "--disable-admission-plugins=ServiceAccount", f"--audit-policy-file={policy}",
             f"--audit-log-path={self.directory}/audit.log", "--" + NO_COMPACTION], capture_output=True, text=True,
            env={**GO_ENVIRONMENT, "KUBE_BIN": kube_bin(), "KWOK_BIN": "unused", "API_PORT": port(self.address)})
        require(f"the site's API server starts: {done.stderr}", done.returncode == 0)
        return Api("site", self.address, self.directory / "pki")

    def signing_flags(self):
        """The flags with which a controller manager signs client certificates for this server."""
        pki = self.directory / "pki"
        return (f"--cluster-signing-cert-file={pki}/ca.crt", f"--cluster-signing-key-file={pki}/ca.key",
                f"--root-ca-file={pki}/ca.crt")

    def kill(self):
        pid_file = self.directory / "apiserver.pid"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            os.kill(int(pid_file.read_text()), signal.SIGKILL)
        pid_file.unlink(missing_ok=True)

    def writes(self, name):
        """Yields a line for each write to an object of an application, with the name of the client."""
        for line in (self.directory / "audit.log").read_text().split("\n")[:-1]:
            event = json.loads(line)
            target = event.get("objectRef", {})
            if name in target.get("name", "").split("-") and "subresource" not in target:
                yield (f"{event['stageTimestamp'][11:23]} {event['userAgent'].split('/')[-1]}: {event['verb']} "
                       f"{target['resource']}/{target['name']}: {event['responseStatus']['code']}")


class TwinApiServer(Program):
    def start(self, store, ranges=("--service-cluster-ip-range", "10.0.0.0/25")):
        self.spawn(self.program, "twin", "shop", "--serve", "--dir", self.directory, "--address", self.address,
                   "--endpoints", "http://" + store, "--kube-apiserver", kube_bin() + "/kube-apiserver",
                   *ranges, "--kube-apiserver-arg", NO_COMPACTION)
        eventually("the twin's API server starts", lambda: "the API server is ready" in self.log.read_text())
        return Api("twin", self.address, self.directory)


class ControllerManager(Program):
    names = CONTROLLERS

    def start(self, api_server):
        self.spawn(kube_bin() + "/kube-controller-manager", "--kubeconfig", api_server.directory / "pki/admin.conf",
                   "--controllers", ",".join(name + "-controller" for name in self.names), "--leader-elect=false",
                   "--secure-port=0", "--kube-api-qps=500", "--kube-api-burst=1000", "--pvclaimbinder-sync-period=2s",
                   "--flex-volume-plugin-dir", self.directory, *api_server.signing_flags())
