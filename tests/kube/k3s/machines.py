# SPDX-License-Identifier: Apache-2.0
"""Simulated machines on one bridge. Each has its own network, host name, /etc, /run and /var/lib, so kedge and k3s use
the paths, ports and configuration files of the manual."""
import base64
import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
NET = "192.0.2."
PATIENCE_S = 300
K3S_DIR = "/var/lib/rancher/k3s/server"
KUBECONFIG = "/etc/rancher/k3s/k3s.yaml"
K3S_CONFIG = "/etc/rancher/k3s/config.yaml"
KEDGE_CONFIG = "/etc/kedge/kedge.yaml"
# Without an agent there is no container runtime and no Pod network.
AGENTLESS = "disable-agent: true\nflannel-backend: none\ndisable-network-policy: true\ndisable: [coredns]\n"
ENVIRONMENT = {"PATH": ":".join([os.environ[name] for name in ("K3S_BIN", "KUBE_BIN", "KWOK_BIN", "ETCD_BIN", "PATH")]),
               "KUBECONFIG": KUBECONFIG, "HOME": "/run"}


class Failure(Exception):
    pass


def until(what, condition):
    """Returns the first true result of the condition. A command that fails counts as false."""
    deadline, last = time.monotonic() + PATIENCE_S, ""
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except Failure as failure:
            last = f": {failure}"
        time.sleep(2)
    raise Failure(f"timed out waiting until {what}{last}")


def ip(words):
    subprocess.run(["ip", *words.split()], check=True)


def make_bridge():
    ip("link add switch up type bridge")
    ip(f"address add {NET}1/24 dev switch")


def datastore_settings():
    """The lines that the manual tells users to add."""
    page = (ROOT / "deploy/distributions.md").read_text()
    return "".join(re.findall(r"^datastore-.*\n", page, re.MULTILINE))


class Machine:
    count = 1

    def __init__(self, work, name, hostname=None):
        Machine.count += 1
        self.name, self.dir, self.address, self.processes = name, work / name, f"{NET}{Machine.count}", {}
        for directory in ("etc/kedge", "etc/rancher/k3s", "run/kedge", "var/lib/kedge"):
            self.path(directory).mkdir(parents=True)
        for file in ("passwd", "group", "nsswitch.conf"):
            shutil.copy(f"/etc/{file}", self.path("etc"))
        self.path("etc/hosts").write_text("127.0.0.1 localhost\n")
        self.path("etc/resolv.conf").write_text(f"nameserver {NET}1\n")
        shutil.copy(ROOT / "deploy/kedge.yaml", self.path(KEDGE_CONFIG))
        mounts = " && ".join(f"mount --bind {self.path(top)} {top}" for top in ("/run", "/var/lib", "/etc"))
        script = f"hostname {hostname or name} && {mounts} && echo && exec sleep infinity"
        self.holder = subprocess.Popen(["unshare", "--net", "--mount", "--uts", "sh", "-c", script],
                                       stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        ip(f"link add port{Machine.count} up master switch type veth peer name eth0 netns {self.holder.pid}")
        self.run("ip", "-batch", "-", input="link set lo up\nlink set eth0 up\n"
                 f"address add {self.address}/24 dev eth0\nroute add default via {NET}1\n")

    def path(self, path):
        """Where a file of this machine is, seen from outside."""
        return self.dir / path.lstrip("/")

    def append(self, path, text):
        with self.path(path).open("a") as file:
            file.write(text)

    # --- processes ---

    def command(self, words):
        program = os.environ["KEDGE"] if words[0] == "kedge" else words[0]
        return ["nsenter", "--target", str(self.holder.pid), "--net", "--mount", "--uts", program, *words[1:]]

    def attempt(self, *words, input=""):
        return subprocess.run(self.command(words), input=input, env=ENVIRONMENT, capture_output=True,
                              encoding="latin-1", timeout=PATIENCE_S)

    def run(self, *words, input=""):
        result = self.attempt(*words, input=input)
        if result.returncode:
            raise Failure(f"{self.name}: {' '.join(words)}: {(result.stderr or result.stdout)[-600:]}")
        return result.stdout

    def start(self, name, *words):
        with (self.dir / f"{name}.log").open("a") as log:
            self.processes[name] = subprocess.Popen(self.command(words), env=ENVIRONMENT, stdin=subprocess.DEVNULL,
                                                    stdout=log, stderr=log)

    def log(self, name):
        return (self.dir / f"{name}.log").read_text(errors="replace")

    def stop(self, name, kill=False):
        process = self.processes.pop(name)
        process.kill() if kill else process.terminate()
        process.wait(PATIENCE_S)

    def power_off(self):
        for name in list(self.processes):
            self.stop(name, kill=True)

    # --- kedge ---

    def start_kedge(self):
        self.start("kedge", "kedge", "serve", "--config-file", KEDGE_CONFIG)
        until(f"kedge runs on {self.name}", lambda: self.report("status"))

    def report(self, *words):
        """The JSON output of a kedge command, whatever its exit status."""
        return json.loads(self.attempt("kedge", *words, "--output", "json").stdout or "{}")

    def findings(self, level):
        """What kedge doctor reports about k3s."""
        return " ".join(finding["text"] for finding in self.report("doctor")["findings"]
                        if finding.get("subject") == "distribution" and finding["level"] == level)

    def etcdctl(self, *words, input=""):
        return self.run("etcdctl", "--endpoints", "unix:///run/kedge/kedge.sock", *words, input=input)

    def keys(self, prefix):
        return self.etcdctl("get", "--prefix", "--keys-only", prefix).split()

    def value(self, key):
        reply = json.loads(self.etcdctl("get", key, "--write-out", "json"))
        return base64.b64decode(reply["kvs"][0].get("value", "")) if "kvs" in reply else b""

    def put(self, key, value):
        self.etcdctl("put", key, input=value.decode("latin-1"))

    # --- k3s ---

    def configure_k3s(self, settings):
        self.path(K3S_CONFIG).write_text(AGENTLESS + settings)
        shutil.copytree(Path(os.environ["K3S_BIN"], "manifests"), self.path(f"{K3S_DIR}/manifests"), dirs_exist_ok=True)

    def start_k3s(self):
        self.start("k3s", "k3s", "server")

    def wait_for_k3s(self):
        def is_ready():
            if self.processes["k3s"].poll() is not None:
                raise RuntimeError(f"k3s ended on {self.name}: {self.log('k3s')[-600:]}")
            return self.kubectl("get", "--raw", "/readyz") == "ok" and self.get("serviceaccount", "default")
        until(f"k3s is ready on {self.name}", is_ready)

    def start_kwok(self):
        self.start("kwok", "kwok", "--kubeconfig", KUBECONFIG, "--manage-all-nodes", "--node-lease-duration-seconds=40",
                   "--config", os.environ["KWOK_BIN"] + "/stages.yaml")

    def start_cluster(self):
        self.start_k3s()
        self.wait_for_k3s()
        self.start_kwok()

    def stop_cluster(self):
        self.stop("kwok")
        self.stop("k3s")

    def kubectl(self, *words, input=""):
        return self.run("kubectl", "--request-timeout=30s", *words, input=input)

    def get(self, *words):
        return json.loads(self.kubectl("get", *words, "--output", "json"))
