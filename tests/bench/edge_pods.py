# SPDX-License-Identifier: Apache-2.0
"""Measures the time until a Pod is bound, with a real kube-apiserver and kube-scheduler and one Node object."""
import contextlib
import http.client
import itertools
import json
import ssl
import subprocess
import time

import kube
from edge_client import HOST
from servers import process_clock

PODS = "/api/v1/namespaces/default/pods"
PAUSE_S = 0.05  # between two Pods, which keeps the scheduler below its limit of 50 requests a second


class ControlPlane(kube.Cluster):
    """There are no controllers, so nothing creates service accounts or removes the taint of a new Node."""

    def __init__(self, bench, server, programs):
        super().__init__(bench, server, programs, "apiserver")
        self.begin.append("--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
        self.numbers, self.scheduler, self.apiserver_cpu_s = itertools.count(), None, 0

    def start_scheduler(self):
        pki = f"{self.folder}/pki"
        self.tls = ssl.create_default_context(cafile=f"{pki}/ca.crt")
        self.tls.verify_flags = ssl.VERIFY_DEFAULT  # The test certificates lack what newer Pythons require.
        self.tls.load_cert_chain(f"{pki}/admin.crt", f"{pki}/admin.key")
        room = {"cpu": "100", "memory": "100Gi", "pods": "1000"}
        with self.connection(kube.START_S) as connection:
            self.create(connection, "/api/v1/nodes", "n", status={"capacity": room, "allocatable": room})
        with open(f"{self.folder}/scheduler.log", "wb") as log:
            self.scheduler = subprocess.Popen(
                [f"{self.env['KUBE_BIN']}/kube-scheduler", f"--kubeconfig={pki}/scheduler.conf", "--leader-elect=false",
                 "--secure-port=0"], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={})

    def __exit__(self, *_):
        if self.scheduler:
            self.scheduler.kill()
            self.scheduler.wait()
        with open(f"{self.folder}/apiserver.pid", encoding="ascii") as pid, contextlib.suppress(OSError):
            self.apiserver_cpu_s = time.clock_gettime(process_clock(int(pid.read())))
        subprocess.run([self.script, "apiserver-stop", self.folder, "KILL"], env=self.env, check=False)

    def connection(self, patience_s):
        connection = http.client.HTTPSConnection(HOST, self.port, timeout=patience_s, context=self.tls)
        connection.connect()
        return contextlib.closing(connection)

    @staticmethod
    def create(connection, path, name, **parts):
        connection.request("POST", path, json.dumps({"metadata": {"name": name}, **parts}),
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read()
        if response.status != http.client.CREATED:
            raise ConnectionError(text)

    def bind(self, count, patience_s):
        """Returns the seconds from each request until a watch shows its Pod on the Node. A failure ends the series."""
        times = []
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException), \
                self.connection(patience_s) as writer, self.connection(patience_s) as watcher:
            watcher.request("GET", f"{PODS}?watch=1&resourceVersion=0&fieldSelector=spec.nodeName=n")
            events = watcher.getresponse()
            for number in itertools.islice(self.numbers, count):
                name, start = f"p{number}", time.monotonic()
                self.create(writer, PODS, name, spec={"containers": [{"name": "c", "image": "i"}]})
                while json.loads(events.readline())["object"]["metadata"].get("name") != name:
                    pass
                times.append(time.monotonic() - start)
                time.sleep(PAUSE_S)
        return times
