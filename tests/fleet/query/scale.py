#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scale.py KEDGE [SITES [PODS]] : measures `kedge get` on SITES twins (10,000) with PODS Pods each (50).

It starts a server in a temporary directory, which needs about 3 GB at the default size. A query fails the test if it
misses a Pod or needs more than 200 MB, or if the command and the server together need more than a minute of CPU time
for each 500,000 Pods. Elapsed time is only printed, because it depends on the machine's other load.
"""
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from store import ENV, Store, check, envelope, finish, message, site_object

KEDGE = sys.argv[1]
SITES, PODS = (int(number) for number in (sys.argv[2:] + ["10000", "50"][len(sys.argv) - 2:]))


def pod(name, is_ready):
    """A running Pod of a Deployment, with about 3 kB of protobuf."""
    when = message((1, 1790000000), (2, 0))
    fields = "{" + ",".join(f'"f:field{number}":{{".":{{}},"f:name":{{}}}}' for number in range(22)) + "}"
    metadata = message(
        (1, name), (2, "web-"), (3, "shop"), (5, "u" * 36), (7, 1), (8, when),
        *((11, message((1, key), (2, "value"))) for key in ("app", "tier", "pod-template-hash")),
        (13, message((1, "ReplicaSet"), (3, "web"), (4, "o" * 36), (5, "apps/v1"), (6, 1), (7, 1))),
        *((17, message((1, manager), (2, "Update"), (3, "v1"), (4, when), (6, "FieldsV1"), (7, message((1, fields)))))
          for manager in ("kube-controller-manager", "kubelet")))
    amounts = [message((1, resource), (2, message((1, "100m")))) for resource in ("cpu", "memory")]
    container = message(
        (1, "app"), (2, "shop/web:1.4"), (6, message((1, "http"), (3, 8080), (4, "TCP"))),
        *((7, message((1, f"VARIABLE_{number}"), (2, "some value"))) for number in range(8)),
        (8, message(*((kind, amount) for kind in (1, 2) for amount in amounts))),
        *((9, message((1, f"volume{number}"), (2, 1), (3, "/var/run/example"))) for number in range(3)),
        (13, "/dev/termination-log"), (14, "IfNotPresent"), (20, "File"))
    spec = message(
        *((1, message((1, f"volume{number}"), (2, message((19, message((1, message((1, "settings"))), (3, 420)))))))
          for number in range(3)),
        (2, container), (3, "Always"), (4, 30), (6, "ClusterFirst"), (8, "default"), (10, "node-1"), (19, "scheduler"),
        *((22, message((1, key), (2, "Exists"), (4, "NoExecute"), (5, 300))) for key in ("not-ready", "unreachable")))
    conditions = ("PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled")
    status = message(
        (1, "Running"), *((2, message((1, kind), (2, str(is_ready)), (3, b""), (4, when))) for kind in conditions),
        (5, "192.0.2.7"), (6, "10.0.0.7"), (7, when), (9, "Guaranteed"),
        (8, message((1, "app"), (2, message((2, message((1, when))))), (4, int(is_ready)), (5, 0), (6, "shop/web:1.4"),
                    (7, "sha256:" + "a" * 64), (8, "containerd://" + "b" * 64), (9, 1))))
    return envelope("v1", "Pod", message((1, metadata), (2, spec), (3, status)))


def cpu_s(pid):
    return sum(map(int, Path(f"/proc/{pid}/stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def measure(store, server, words, expected):
    start, server_s = time.monotonic(), cpu_s(server.pid)
    with subprocess.Popen([*store.command, "pods", "-A", *words], stdout=subprocess.PIPE, env=ENV) as command:
        lines = sum(block.count(b"\n") for block in iter(lambda: command.stdout.read(1 << 20), b""))
        _, status, usage = os.wait4(command.pid, 0)
    elapsed_s, name = time.monotonic() - start, " ".join(words)
    command_s, server_s = usage.ru_utime + usage.ru_stime, cpu_s(server.pid) - server_s
    print(f"{name}: {elapsed_s:.1f} s elapsed, {command_s:.1f} s of CPU, {usage.ru_maxrss // 1024} MiB; "
          f"the server used {server_s:.1f} s of CPU", flush=True)
    check(f"{name} lists all Pods", (status, lines), (0, expected))
    check(f"{name} is fast enough", command_s + server_s < max(1, 60 * SITES * PODS / 500000))
    check(f"{name} has bounded memory", usage.ru_maxrss < 200 * 1000)


def main(work):
    library = Path(__file__).parent / "../../lib/lib.sh"
    port = subprocess.check_output(["bash", "-c", '. "$0"; free_port', library], text=True)
    store, url = Store(KEDGE, port.strip()), "http://127.0.0.1:" + port.strip()
    server = subprocess.Popen([KEDGE, "serve", "--data-dir", work, "--listen-client-urls", url,
                               "--advertise-client-urls",
                               url, "--quota-backend-bytes", str(8 << 30)], env=ENV, stderr=subprocess.DEVNULL)
    try:
        subprocess.run(["curl", "-sf", "--retry", "30", "--retry-connrefused", "--retry-delay", "1", url + "/version"],
                       check=True, stdout=subprocess.DEVNULL)
        pods = {f"web-{number}": pod(f"web-{number}", number > 0) for number in range(PODS)}
        print(f"{SITES} sites with {PODS} Pods of {len(pods['web-0'])} bytes each", flush=True)
        for site in range(SITES):
            store.put({**site_object(f"s{site}"),
                       **{f"/sites/s{site}/registry/pods/shop/{name}": value for name, value in pods.items()}}, 100)
        measure(store, server, ["--not-ready", "--no-headers"], SITES)
        measure(store, server, ["-o", "wide", "--no-headers"], SITES * PODS)
        measure(store, server, ["-o", "json"], SITES * PODS)
    finally:
        server.kill()
        server.wait()


with tempfile.TemporaryDirectory() as directory:
    main(directory)
finish()
