#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""twins.py : writes three twins with Pods, and their Site objects, into the installed kedge."""
import json
import subprocess
import time


def put(key, value):
    subprocess.run(["etcdctl", "--endpoints", "unix:///run/kedge/kedge.sock", "put", key, json.dumps(value)],
                   check=True)


def days_ago(days):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days * 86400))


for name, region, state, days in (("berlin", "north", "InSync", 0), ("oslo", "north", "Away", 9),
                                  ("rome", "south", "InSync", 0)):
    site = {"apiVersion": "kedge.dev/v1alpha1", "kind": "Site",
            "metadata": {"name": name, "labels": {"region": region}},
            "status": {"state": state, "lastSyncTime": days_ago(days)}}
    put(f"/registry/kedge.dev/sites/{name}", site)
    put(f"/sites.fleet/registry/kedge.dev/sites/{name}", site)

for site, name, tag, waiting, restarts in (
        ("berlin", "web-1", "1.4", None, 0), ("berlin", "web-2", "1.5", "CrashLoopBackOff", 7),
        ("oslo", "web-1", "1.4", "ImagePullBackOff", 0), ("rome", "web-1", "1.4", None, 0)):
    state = {"waiting": {"reason": waiting}} if waiting else {"running": {}}
    put(f"/sites/{site}/registry/pods/shop/{name}", {
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "shop", "creationTimestamp": days_ago(12)},
        "spec": {"containers": [{"name": "web", "image": "shop/web:" + tag}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(not waiting)}],
                   "containerStatuses": [{"ready": not waiting, "restartCount": restarts, "state": state}]}})
