# SPDX-License-Identifier: Apache-2.0
"""Real kedge processes on loopback, one in each role, for the reference pages to be compared with."""
import base64
import json
import os
import subprocess
import time
import urllib.request
from pathlib import Path

LIB = Path(__file__).resolve().parents[2] / "lib/lib.sh"
ENV = {"PATH": os.defpath}  # without the ETCD_* and proxy variables of the caller
PORTS = 24
PATIENCE_S = 60
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def until(what, probe):
    """Returns the first true result of `probe`."""
    end = time.monotonic() + PATIENCE_S
    while time.monotonic() < end:
        try:
            if result := probe():
                return result
        except (OSError, ValueError, KeyError, IndexError):
            pass
        time.sleep(0.1)
    raise TimeoutError(f"timed out waiting for {what}")


def get(url):
    with HTTP.open(url, timeout=20) as response:
        return response.read().decode()


class Servers:
    """The servers are named single, first and second (a pair), witness, hub, site, etcd-hub and fleet."""

    def __init__(self, kedge, work):
        self.kedge, self.work = kedge, work
        script = f'. "$0"; for _ in $(seq {PORTS}); do free_port; done'
        self.free = subprocess.check_output(["bash", "-c", script, LIB], text=True).split()
        self.processes, self.addresses = {}, {}

    def address(self, name, flag):
        """Returns the loopback address that the server gets for this flag."""
        known = self.addresses.setdefault(name, {})
        if flag not in known:
            known[flag] = "127.0.0.1:" + self.free.pop()
        return known[flag]

    def url(self, name, flag):
        return "http://" + self.address(name, flag)

    def run(self, name, *words):
        """Runs a command, with the data directory of the named server if there is one. Returns its JSON output."""
        place = ["--data-dir", f"{self.work}/{name}"] if name else []
        done = subprocess.run([self.kedge, *words, *place, "--output", "json"], env=ENV, cwd=self.work, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE_S, check=False)
        if not done.stdout:
            raise OSError(f"kedge {' '.join(words)}: {done.stderr}")
        return json.loads(done.stdout)

    def spawn(self, name, *words, dir_flag="--data-dir"):
        with open(f"{self.work}/{name}.log", "w", encoding="utf-8") as log:
            self.processes[name] = subprocess.Popen([self.kedge, *words, dir_flag, f"{self.work}/{name}"],
                                                    env=ENV, stdout=log, stderr=log)

    def serve(self, name, *flags):
        url = self.url(name, "listen-client-urls")
        self.spawn(name, "serve", "--unsafe-no-fsync", "--listen-client-urls", url, "--advertise-client-urls", url,
                   *flags)

    def put(self, name, key, value):
        body = {"key": base64.b64encode(key.encode()).decode(), "value": base64.b64encode(value.encode()).decode()}
        HTTP.open(self.url(name, "listen-client-urls") + "/v3/kv/put", json.dumps(body).encode(), 20).close()

    def metrics(self, name):
        flag = "listen-metrics-urls" if name in ("witness", "fleet") else "listen-client-urls"
        return get(self.url(name, flag) + "/metrics")

    def listening(self, name):
        """Returns the TCP ports on which the server listens."""
        fds = Path(f"/proc/{self.processes[name].pid}/fd")
        sockets = {os.path.realpath(fd).rpartition("/")[2] for fd in fds.iterdir()}
        rows = [line.split() for table in Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()[1:]]
        return {int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}

    def start(self):
        self.spawn("witness", "witness", "--listen", self.address("witness", "listen"),
                   "--listen-metrics-urls", self.url("witness", "listen-metrics-urls"))
        self.serve("single", "--metrics", "extensive", "--cert-dir", f"{self.work}/tls",
                   "--listen-metrics-urls", self.url("single", "listen-metrics-urls"))
        self.serve("hub", "--sync-listen", self.address("hub", "sync-listen"),
                   "--listen-admin-urls", self.url("hub", "listen-admin-urls"))
        for name in ("witness", "single", "hub"):
            until(name, lambda: self.metrics(name))
        until("the hub's CA", Path(self.work, "hub/sync/ca.pem").exists)
        self.serve("etcd-hub", "--sync-listen", self.address("etcd-hub", "sync-listen"),
                   "--sync-etcd", self.url("single", "listen-client-urls"), "--sync-ca", f"{self.work}/hub/sync/ca.pem")
        created = self.run("first", "pair", "create", "--address", self.address("first", "address"),
                           "--witness", self.address("witness", "listen"))
        self.run("second", "pair", "join", created["token"])
        added = self.run("hub", "site", "add", "berlin", "--address", self.address("hub", "sync-listen"))
        self.run("site", "join", added["token"])
        for name in ("first", "second", "site"):
            self.serve(name)
        until("the follower", lambda: self.run("second", "pair", "status")["role"] == "follows")
        until("the site's report", lambda: "kedge_site_keys{" in self.metrics("hub"))
        until("the hub on etcd", lambda: self.run("etcd-hub", "status")["etcd"] == "good")
        self.put("single", "key", "value")
        self.start_fleet()

    def start_fleet(self):
        self.put("single", "/sites.fleet/registry/kedge.dev/placements/shop", json.dumps({
            "apiVersion": "kedge.dev/v1alpha1", "kind": "Placement", "metadata": {"name": "shop"},
            "status": {"sites": {"ready": 0}}}))
        self.spawn("fleet", "fleet", "serve", "--endpoints", self.url("single", "listen-client-urls"),
                   "--address", "127.0.0.1:" + self.free.pop(), "--service-cluster-ip-range", "10.96.0.128/25",
                   "--kube-apiserver", LIB.parents[1] / "cli/observe/idle-apiserver.sh",
                   "--listen-metrics-urls", self.url("fleet", "listen-metrics-urls"), dir_flag="--dir")
        until("the fleet's metrics", lambda: self.metrics("fleet"))

    def make_conflict(self, key):
        """Writes the same object at the site and at the hub while sync is paused."""
        self.run("site", "pause")
        for name, prefix in (("site", ""), ("hub", "/sites/berlin")):
            self.put(name, prefix + key, json.dumps({"metadata": {"uid": "1"}, "data": {"price": name}}))
        self.run("site", "resume")
        until("the conflict", lambda: self.run("hub", "conflicts", "list")["conflicts"])

    def stop(self):
        for process in self.processes.values():
            process.kill()
            process.wait()
