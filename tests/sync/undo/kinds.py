#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""kinds.py KEDGE : an undeleted object of each kind equals the one that a real API server had created.

The samples are those of tests/fleet/kinds.yaml. No controller manager runs, so nothing else changes them."""
import difflib
import json
import pathlib
import subprocess
import sys

import yaml

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("../lib", "controllers")]
from checks import eventually, require  # noqa: E402
from machines import ROOT, hub_and_site, run_all  # noqa: E402
from programs import SiteApiServer, kube_bin  # noqa: E402

NOT_KEPT = {"Lease", "CSINode", "VolumeAttachment"}
STAYS = {"Namespace"}  # Only its controller completes its deletion.
EXTRA = [{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "port"},
          "spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30080}]}}]


def read_samples(certificate):
    text = (ROOT / "tests/fleet/kinds.yaml").read_text().replace("CERTIFICATE_1", json.dumps(certificate))
    samples = [entry["object"] for entry in yaml.safe_load(text)["samples"]] + EXTRA
    return [sample | {"metadata": {"name": "sample"} | sample.get("metadata", {})} for sample in samples
            if sample["kind"] not in NOT_KEPT | STAYS]


def comparable(item):
    """Controllers add the finalizers again, and the token controller its annotation."""
    for field in "resourceVersion", "creationTimestamp", "finalizers", "generation":
        item["metadata"].pop(field, None)
    for condition in item.get("status", {}).get("conditions") or []:
        condition.pop("lastTransitionTime", None)
    return json.dumps(item, indent=1, sort_keys=True).replace(item["metadata"]["uid"], "UID").splitlines(True)


def all_kinds(site):
    _, shop = hub_and_site(site)
    server = SiteApiServer(site, "apiserver")
    server.start(shop.address)

    def attempt(*words, items=None):
        return subprocess.run([kube_bin() + "/kubectl", "--kubeconfig", server.directory / "pki/admin.conf",
                               "--cache-dir", server.directory / "cache", *words, *(["-f", "-"] if items else [])],
                              input=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}),
                              capture_output=True, text=True, check=False)

    def kubectl(*words, items=None):
        done = attempt(*words, items=items)
        require(f"kubectl {words} succeeds: {done.stderr}", done.returncode == 0)
        return done.stdout

    def differences(expected):
        done = attempt("get", "-o", "json", items=samples)
        return done.stderr if done.returncode else "".join(
            line for old, new in zip(expected, json.loads(done.stdout)["items"], strict=True)
            for line in difflib.unified_diff(comparable(old), comparable(new), old["kind"]))

    samples = read_samples((server.directory / "pki/ca.crt").read_text())
    definitions = [sample for sample in samples if sample["kind"] == "CustomResourceDefinition"]
    others = [sample for sample in samples if sample not in definitions]
    kubectl("create", items=definitions)
    kubectl("wait", "--for", "condition=Established", "--timeout", "2m", items=definitions)
    kubectl("create", items=others)
    created = kubectl("get", "-o", "json", items=samples)
    for kind in "persistentvolume", "persistentvolumeclaim", "volumeattributesclass":
        for name in kubectl("get", kind, "-o", "name").split():
            kubectl("patch", name, "--type", "merge", "-p", '{"metadata": {"finalizers": null}}')
    kubectl("delete", "--force", items=others)
    kubectl("delete", items=definitions)
    for entry in shop.ask("undelete", "--all")["skipped"]:
        shop.must("undelete", entry["key"])
    thief = attempt("create", "service", "nodeport", "thief", "--tcp", "80", "--node-port", "30080")
    require(f"the node port is allocated: {thief}", "already allocated" in thief.stderr)
    eventually("the definition is established", lambda: not attempt("get", "samples.example.com").returncode)
    found = differences(json.loads(created)["items"])
    require("the objects are as they were created:\n" + found, not found)
    kubectl("label", "restored=yes", items=samples)


if __name__ == "__main__":
    sys.exit(run_all(globals(), ["all_kinds"]))
