# SPDX-License-Identifier: Apache-2.0
"""The daily traffic of an idle k3s site, with and without sync-metered, from the IP counters of each site's machine.

One k3s serves both measurements: etcdctl repeats its writes at the second site. MINUTES sets their length."""
import os
import time

from machines import KEDGE_CONFIG, until

SECONDS = 60 * float(os.environ.get("MINUTES", 20))
SETTLE_S = 60
COUNTERS = """table ip traffic {
    chain input { type filter hook input priority 0; tcp sport 2390 counter; }
    chain output { type filter hook output priority 0; tcp dport 2390 counter; }
}"""


def prepare(server, is_metered):
    server.append(KEDGE_CONFIG, f"sync-metered: {str(is_metered).lower()}\n")
    server.run("nft", COUNTERS)


def repeat_writes(source, target):
    source.start("mirror", "etcdctl", "--endpoints", "unix:///run/kedge/kedge.sock", "make-mirror", "--prefix",
                 "/registry/", "--dest-prefix", "/registry/", f"unix://{target.path('/run/kedge/kedge.sock')}")
    until("the second site has the Node's Lease", lambda: target.keys("/registry/leases/kube-node-lease/"))


def carried(server):
    return sum(int(line.split()[-1]) for line in server.run("nft", "list ruleset").splitlines() if "counter" in line)


def daily_megabytes(*servers):
    time.sleep(SETTLE_S)
    before, began = [carried(server) for server in servers], time.monotonic()
    time.sleep(SECONDS)
    days = (time.monotonic() - began) / 86400
    return [(carried(server) - start) / days / 1e6 for server, start in zip(servers, before)]
