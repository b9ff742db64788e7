#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""twins.py [--connect] : writes three twins with Pods, and their Site objects, into the installed kedge.

With --connect, that kedge becomes a hub, and two of the sites run, because only a running site is in sync."""
import json
import subprocess
import sys
import time

HUB = "unix:///run/kedge/kedge.sock"
RUNNING = {"berlin": "http://127.0.0.1:3379", "rome": "http://127.0.0.1:4379"} if "--connect" in sys.argv else {}


def put(key, value, endpoint=HUB):
    subprocess.run(["etcdctl", "--endpoints", endpoint, "--command-timeout=60s", "put", key,
                    json.dumps(value, separators=(",", ":"))], check=True)


def shell(script):
    subprocess.run(["bash", "-ec", script], check=True)


def days_ago(days):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days * 86400))


if RUNNING:
    shell("echo 'sync-listen: 127.0.0.1:2390' >>/etc/kedge/kedge.yaml; systemctl restart kedge")
for name, url in RUNNING.items():
    shell(f"""kedge site add {name} --address 127.0.0.1:2390 --output json | jq -r .token |
        kedge join - --data-dir /srv/{name}
        systemd-run kedge serve --data-dir /srv/{name} --listen-client-urls {url} --advertise-client-urls {url}""")

for name, region, state, days in (("berlin", "north", "InSync", 0), ("oslo", "north", "Away", 9),
                                  ("rome", "south", "InSync", 0)):
    site = {"apiVersion": "kedge.dev/v1alpha1", "kind": "Site",
            "metadata": {"name": name, "labels": {"region": region}},
            "status": {"state": state, "lastSyncTime": days_ago(days)}}
    if name not in RUNNING:
        put(f"/registry/kedge.dev/sites/{name}", site)
    put(f"/sites.fleet/registry/kedge.dev/sites/{name}", site)

for site, name, tag, waiting, restarts in (
        ("berlin", "web-1", "1.4", None, 0), ("berlin", "web-2", "1.5", "CrashLoopBackOff", 7),
        ("oslo", "web-1", "1.4", "ImagePullBackOff", 0), ("rome", "web-1", "1.4", None, 0)):
    state = {"waiting": {"reason": waiting}} if waiting else {"running": {}}
    prefix = "" if site in RUNNING else f"/sites/{site}"
    put(f"{prefix}/registry/pods/shop/{name}", {
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "shop", "creationTimestamp": days_ago(12)},
        "spec": {"containers": [{"name": "web", "image": "shop/web:" + tag}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(not waiting)}],
                   "containerStatuses": [{"ready": not waiting, "restartCount": restarts, "state": state}]}},
        RUNNING.get(site, HUB))
