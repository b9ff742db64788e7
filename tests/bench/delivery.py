#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""delivery.py [SITES [MORE]] : delivers 100 objects to SITES simulated sites (10,000); 70% are connected.

The hub and `kedge fleet serve` are the real programs. The sites are one process with a sync engine and a link for each
(fleet.c). A stub takes the place of kube-apiserver, and this script writes objects as a real one stored them.
MORE adds so many disconnected sites that have only a Site object, which loads the controller at little other cost.
It prints the cost of each phase, and fails only if a rollout is wrong or does not finish.
KEDGE and FLEET_SITES name the two programs, if they are not those in build/.
"""
import base64
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402
from stored_objects import deployment, stored_object  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
KEDGE = os.environ.get("KEDGE", ROOT / "build/kedge")
SITES_PROGRAM = os.environ.get("FLEET_SITES", ROOT / "build/release/tests/bench/fleet")
REGISTRY = "/sites.fleet/registry/"
HUB_SITES = "/registry/kedge.dev/sites/"
PATIENCE_S = 3600
DEPLOYMENTS, CONFIG_MAPS, UPDATED = 10, 89, 5  # and one Namespace


def encoded(**fields):
    return {name: base64.b64encode(value).decode() if isinstance(value, bytes) else value
            for name, value in fields.items()}


def cpu_s(process):
    fields = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_mib(process):
    return int(Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024


class Bench:
    def __init__(self, stack, simulated=10000, more=0):
        self.stack, self.simulated, self.connected = stack, simulated, simulated * 7 // 10
        self.count = simulated + more
        # So many sites on one disk would measure the disk.
        self.work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="delivery.", dir="/dev/shm")))
        self.url = f"http://127.0.0.1:{free_port()}"
        self.processes = {}
        self.next_report = 0

    def start(self, name, command, **options):
        log = self.stack.enter_context(open(self.work / f"{name}.log", "w"))
        process = subprocess.Popen(command, stderr=log, text=True, **options)
        self.stack.callback(process.wait)
        self.stack.callback(process.terminate)
        self.processes[name] = process
        return process

    def until(self, what, condition):
        end = time.monotonic() + PATIENCE_S
        while not condition():
            for name, process in self.processes.items():
                if process.poll() is not None:
                    sys.exit(f"{name} has exited with status {process.returncode}:\n"
                             + (self.work / f"{name}.log").read_text()[-2000:])
            if time.monotonic() > end:
                sys.exit(f"timed out waiting for {what}")
            time.sleep(0.5)

    def until_logged(self, name, text):
        self.until(name, lambda: text in (self.work / f"{name}.log").read_text())

    def call(self, method, **fields):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"{self.url}/v3/kv/{method}", json.dumps(encoded(**fields)).encode()) as answer:
            return json.load(answer)

    def put(self, key, value):
        self.call("put", key=(REGISTRY + key).encode(), value=value)

    def get(self, key):
        return base64.b64decode(self.call("range", key=key.encode()).get("kvs", [{}])[0].get("value", ""))

    def status(self):
        return json.loads(self.get(REGISTRY + "kedge.dev/placements/shop")).get("status", {})

    def ask_sites(self, command):
        with contextlib.suppress(BrokenPipeError):  # until() reports why
            print(command, file=self.processes["sites"].stdin, flush=True)
        return self.processes["sites"].stdout.readline().strip()

    def start_sites(self):
        address = f"127.0.0.1:{free_port()}"
        self.start("hub", [KEDGE, "serve", "--data-dir", self.work / "hub", "--listen-client-urls", self.url,
                           "--advertise-client-urls", self.url, "--sync-listen", address,
                           "--quota-backend-bytes", str(8 << 30)])
        self.until_logged("hub", "ready to serve client requests")
        (self.work / "sites").mkdir()
        self.start("sites", [SITES_PROGRAM, self.work / "hub", self.work / "sites", str(self.simulated), address],
                   stdin=subprocess.PIPE, stdout=subprocess.PIPE).stdout.readline()
        time.sleep(2)  # the hub reads its list of sites once a second
        for command in (f"offline {self.simulated - self.connected}", "controllers", "dial"):
            self.ask_sites(command)
        self.until("the sites", lambda: self.ask_sites("state") == f"linked {self.connected} even {self.connected}")
        self.until("the Site objects", lambda: self.simulated == int(self.call(
            "range", key=HUB_SITES.encode(), range_end=HUB_SITES.encode() + b"~", count_only=True).get("count", 0)))
        self.add_site_objects()

    def add_site_objects(self):
        sample = self.get(f"{HUB_SITES}s{self.simulated:05}")
        puts = [{"request_put": encoded(key=f"{HUB_SITES}s{number:05}".encode(),
                                        value=sample.replace(b"s%05d" % self.simulated, b"s%05d" % number))}
                for number in range(self.simulated + 1, self.count + 1)]
        for at in range(0, len(puts), 100):
            self.call("txn", success=puts[at:at + 100])

    def start_controller(self):
        self.start("controller", [KEDGE, "fleet", "serve", "--endpoints", self.url, "--dir", self.work / "fleet",
                                  "--address", f"127.0.0.1:{free_port()}", "--service-cluster-ip-range",
                                  "10.96.0.128/25", "--kube-apiserver", ROOT / "tests/fleet/twin/stub_apiserver.py"],
                   env={**os.environ, "STUB_DIR": str(self.work)})
        self.until_logged("controller", "the API server is ready")

    def await_rollout(self, previous):
        def is_done():
            status = self.status()
            if time.monotonic() > self.next_report:
                self.next_report = time.monotonic() + 30
                print(" ", status.get("message", "No status yet"), status.get("sites", ""), file=sys.stderr, flush=True)
            if status.get("phase") in ("Halted", "Refused", "Invalid"):
                sys.exit("the rollout has failed: " + json.dumps(status, indent=1))
            return (status.get("phase") == "Complete" and status["revision"] != previous
                    and status["sites"]["ready"] == self.connected and status["sites"]["selected"] == self.count)
        self.until("the rollout", is_done)

    def first_delivery(self):
        self.put(*stored_object("namespaces", "shop"))
        for number in range(CONFIG_MAPS):
            self.put(*stored_object("configmaps", f"settings-{number}"))
        for number in range(DEPLOYMENTS):
            self.put(*deployment(number, b"shop/web:1"))
        spec = {"siteSelector": {}, "stages": [{"name": "all", "minReady": self.connected}]}
        self.put("kedge.dev/placements/shop", json.dumps({"metadata": {"generation": 1}, "spec": spec}).encode())
        self.await_rollout("")

    def update(self):
        previous = self.status()["revision"]
        for number in range(UPDATED):
            self.put(*deployment(number, b"shop/web:2"))
        self.await_rollout(previous)

    def verify(self):
        """The last connected site has the update, and the first disconnected one has nothing."""
        for number, is_delivered in ((self.connected, True), (self.connected + 1, False)):
            if (b"shop/web:2" in self.get(f"/sites/s{number:05}/registry/deployments/shop/web-0")) != is_delivered:
                sys.exit(f"the twin of site {number} is wrong")

    def measure(self, phase, run):
        before = {name: cpu_s(process) for name, process in self.processes.items()}
        begun = time.monotonic()
        run()
        costs = "".join(f"  {name} {cpu_s(process) - before.get(name, 0):.1f} s CPU, peak {peak_mib(process):.0f} MiB"
                        for name, process in self.processes.items())
        print(f"{phase:16} {time.monotonic() - begun:6.1f} s elapsed{costs}  load {os.getloadavg()[0]:.0f}", flush=True)


def main():
    with contextlib.ExitStack() as stack:
        bench = Bench(stack, *map(int, sys.argv[1:]))
        print(f"{bench.count} sites, of which {bench.connected} are connected", flush=True)
        bench.measure("connect", bench.start_sites)
        bench.measure("start", bench.start_controller)
        bench.measure("first delivery", bench.first_delivery)
        bench.measure("update", bench.update)
        bench.verify()
        bench.measure("afterwards", lambda: time.sleep(30))
        print(f"database of the hub: {(bench.work / 'hub/kedge.db').stat().st_size >> 20} MiB")


if __name__ == "__main__":
    main()
