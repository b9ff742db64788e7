#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""kinds.py KEDGE WORK : compares delivery through a Placement with kubectl. kinds.sh starts the clusters below WORK.

Each step changes the samples of kinds.yaml at the fleet's API server, which delivers them to the site `delivered`, and
with kubectl at the site `direct`. The two sites must then have the same objects, including status and whatever
their controllers have derived. Most exceptions of a sample change what kubectl does at `direct`, so that the test
checks the exception too.
"""
import collections
import difflib
import json
import os
import pathlib
import re
import subprocess
import sys
import time

import yaml

KEDGE, WORK = sys.argv[1], pathlib.Path(sys.argv[2])
NAME = "sample"  # of the Placement and its namespace; the name of each cluster-scoped sample begins with it
PATIENCE_S = int(os.environ.get("PATIENCE_SECONDS", 300))
results = collections.Counter()


def check(name, problem):
    results["failed" if problem else "passed"] += 1
    if problem:
        print(f"FAILED: {name}: {problem}", flush=True)


def run(*words, stdin=None):
    return subprocess.run(words, input=stdin, capture_output=True, text=True, check=False)


def problem_of(done):
    return done.returncode and f"status {done.returncode}: {done.stdout[-1500:]}{done.stderr}"


def eventually(find_problem):
    """Returns the last problem, which is false if it went away in time."""
    deadline = time.monotonic() + PATIENCE_S
    while (problem := find_problem()) and time.monotonic() < deadline:
        time.sleep(3)
    return problem


def kind_of(item):
    return ".".join([item["kind"], *item["apiVersion"].split("/")[:-1]])


def key_of(item):
    return f"{kind_of(item)}/{item['metadata']['name']}"


class Cluster:
    def __init__(self, name):
        self.name = name
        self.identities = {}  # for each UID, the object's key and how many objects have had that key

    def attempt(self, *words, items=None):
        command = ["kubectl", "--kubeconfig", WORK / self.name / "pki/admin.conf", "-n", NAME, *words]
        if items is None:
            return run(*command)
        return run(*command, "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))

    def kubectl(self, *words, items=None):
        if items == []:
            return ""
        done = self.attempt(*words, items=items)
        if done.returncode:
            sys.exit(f"kubectl {words[0]} fails at {self.name}: {done.stderr}")
        return done.stdout

    def apply(self, items):
        definitions = [item for item in items if item["kind"] == "CustomResourceDefinition"]
        self.kubectl("apply", items=definitions)
        self.kubectl("wait", "--for=condition=Established", f"--timeout={PATIENCE_S}s", items=definitions)
        self.kubectl("apply", items=[item for item in items if item not in definitions])

    def stored_kinds(self):
        """Discovery also lists requests such as TokenReview, which cannot be watched because nothing is stored."""
        resources = json.loads(self.kubectl("api-resources", "--verbs=watch", "-o", "json"))["resources"]
        return {".".join(filter(None, [resource["kind"], resource.get("group")])): resource for resource in resources}

    def snapshot(self, kinds):
        """The comparable form of the objects, by key. Objects with generated names can share a key."""
        listed = self.kubectl("get", ",".join(kinds), "-o", "json", "--show-managed-fields")
        (WORK / f"{self.name}.json").write_text(listed)
        items = [item for item in json.loads(listed)["items"] if is_compared(item)]
        names = {}
        for item in items:
            metadata = item["metadata"]
            if "generateName" in metadata and re.fullmatch(metadata["generateName"] + r"\w{5}", metadata["name"]):
                names[metadata["name"]] = names[metadata["uid"]] = metadata["generateName"] + "GENERATED"
            elif metadata["uid"] not in self.identities:
                earlier = sum(key == key_of(item) for key, _ in self.identities.values())
                self.identities[metadata["uid"]] = key_of(item), earlier + 1
        names.update({uid: f"UID {count} of {key}" for uid, (key, count) in self.identities.items()})
        text = re.sub("|".join(map(re.escape, names)), lambda match: names[match[0]], json.dumps(items))
        found = collections.defaultdict(list)
        for item in json.loads(mask_allocations(text)):
            found[key_of(item)].append(yaml.safe_dump(comparable(item), width=200))
        return {key: "---\n".join(sorted(texts)) for key, texts in found.items()}


def is_compared(item):
    metadata = item["metadata"]
    if "namespace" not in metadata:
        return metadata["name"].startswith(NAME)
    # Each site has its own certificate authority, and only a Placement makes the ConfigMap with the site's values.
    return item["kind"] != "Event" and key_of(item) not in ("ConfigMap/kube-root-ca.crt", "ConfigMap/site")


def mask_allocations(text):
    for pattern, replacement in (
            (r"\d{4}-\d\d-\d\dT[\d:.]+Z", "TIME"),
            (r'"resourceVersion": "\d+"', '"resourceVersion": "NUMBER"'),
            (r"\b10\.\d+\.\d+\.\d+\b", "ADDRESS"),
            (r'"nodePort": [1-9]\d*', '"nodePort": "PORT"'),
            (r'"(ca\.crt|token)": "[^"]+"', r'"\1": "CREDENTIAL"'),
            (r"kube-api-access-\w{5}", "kube-api-access-GENERATED")):
        text = re.sub(pattern, replacement, text)
    return text


def comparable(item):
    """Removes what depends on the order in which the site's controllers happened to run."""
    metadata, status = item["metadata"], item.get("status", {})
    annotations = metadata.get("annotations", {})
    managers = metadata.pop("managedFields", [])
    status.get("conditions", []).sort(key=lambda condition: condition["type"])
    if "kubectl.kubernetes.io/last-applied-configuration" in annotations:
        # An update drops the entries of the site's controllers, because other managers indicate a local change.
        metadata["managedFields"] = [entry for entry in managers if entry["manager"].startswith("kubectl")]
        return item
    # A controller has made this object, in a varying number of writes.
    annotations.pop("endpoints.kubernetes.io/last-change-trigger-time", None)
    metadata["annotations"] = annotations
    metadata.pop("generation", None)
    status.pop("observedGeneration", None)
    return item


def merged(target, patch):
    if not isinstance(patch, dict):
        return patch
    result = dict(target) if isinstance(target, dict) else {}
    for name, value in patch.items():
        result[name] = merged(result.get(name), value)
        if value is None:
            del result[name]
    return result


class Sample:
    def __init__(self, entry, stored_kinds):
        self.exceptions = set(entry.get("exceptions", []))
        self.created = merged({"metadata": {"name": NAME}}, entry["object"])
        self.kind = kind_of(self.created)
        if self.kind in stored_kinds and not stored_kinds[self.kind]["namespaced"]:
            self.created = merged(self.created, {"metadata": {"labels": {"kedge.dev/placement": NAME}}})
        self.key = key_of(self.created)
        self.updated = merged(merged(self.created, entry.get("update", {})),
                              {"metadata": {"labels": {"updated": "yes"}, "annotations": {"example.com/note": "new"}}})
        self.replacement = merged(self.created, entry["replace"]) if "replace" in entry else None


class Comparison:
    def __init__(self):
        self.fleet, self.delivered, self.direct = Cluster("fleet"), Cluster("delivered"), Cluster("direct")
        text = pathlib.Path(__file__).with_name("kinds.yaml").read_text()
        for word, site in ("CERTIFICATE_1", "delivered"), ("CERTIFICATE_2", "direct"):
            text = text.replace(word, json.dumps((WORK / site / "pki/ca.crt").read_text()))
        table = yaml.safe_load(text)
        self.stored_kinds = self.direct.stored_kinds()
        self.left_out = table["left_out"]
        self.samples = [Sample(entry, self.stored_kinds) for entry in table["samples"]]
        self.kinds = sorted({*self.stored_kinds, *(sample.kind for sample in self.samples)})
        self.found = self.expected = {}

    def without(self, *exceptions):
        return [sample for sample in self.samples if not sample.exceptions & set(exceptions)]

    def check_coverage(self):
        covered = {*self.left_out, *(sample.kind for sample in self.samples)}
        for kind in self.stored_kinds:
            check(kind, kind not in covered and "kinds.yaml has neither a sample nor a reason for this kind")
        for kind in self.left_out.keys() & self.stored_kinds.keys():
            resource = self.stored_kinds[kind]
            key = "/".join([resource["name"], *[NAME] * (2 if resource["namespaced"] else 1)])
            stays = re.search(r"^flow +(never|up):", run(KEDGE, "rules", "explain", key).stdout, re.MULTILINE)
            check(kind, not stays and "the rules send this kind to sites, so it needs a sample")

    def set_paused(self, is_paused):
        self.fleet.kubectl("apply", items=[{
            "apiVersion": "kedge.dev/v1alpha1", "kind": "Placement", "metadata": {"name": NAME},
            "spec": {"siteSelector": {"matchLabels": {"receives": NAME}}, "paused": is_paused}}])

    def status(self, *words):
        return json.loads(run(KEDGE, "fleet", "status", NAME, "--output", "json", *words).stdout or "{}")

    def differences(self):
        self.found, self.expected = self.delivered.snapshot(self.kinds), self.direct.snapshot(self.kinds)
        for sample in self.samples:
            for side in self.found, self.expected:
                if "generation" in sample.exceptions and sample.key in side:
                    side[sample.key] = re.sub(r"  generation: \d+\n", "", side[sample.key])
                if "bookkeeping" in sample.exceptions and sample.key in side:
                    item = yaml.safe_load(side[sample.key])
                    item["metadata"].pop("managedFields")
                    item["metadata"]["annotations"].pop("kubectl.kubernetes.io/last-applied-configuration")
                    side[sample.key] = yaml.safe_dump(item, width=200)
        return self.found != self.expected

    def compare(self, step):
        done = run(KEDGE, "fleet", "status", NAME, "--wait", "--timeout", f"{PATIENCE_S}s")
        check(f"{step}: the rollout completes", problem_of(done))
        eventually(self.differences)
        for key in sorted({*self.found, *self.expected, *(sample.key for sample in self.samples)}):
            sides = [side.get(key, "").splitlines(True) for side in (self.expected, self.found)]
            check(f"{step}: {key}", "".join(difflib.unified_diff(*sides, "kubectl", "Placement")))
        report = self.status("--site", "delivered")
        check(f"{step}: the site is Ready, with no local change", report.get("state") != "Ready" and report)

    def check_reference(self, step, samples, is_as_intended):
        """Two sites at which nothing has happened would be equal too."""
        wrong = [sample.key for sample in samples if not is_as_intended(self.expected.get(sample.key, ""))]
        check(f"{step}: kubectl has had its effect", wrong)

    def check_valid(self, step):
        """An API server validates the whole object at each update, and has never validated a delivered one."""
        items = [sample.created for sample in self.without("left-out")]
        done = self.delivered.attempt("label", "--dry-run=server", "checked=yes", items=items)
        check(f"{step}: the site's API server accepts the delivered objects", problem_of(done))

    def create(self):
        for cluster in self.fleet, self.direct:
            cluster.kubectl("apply", items=[{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAME}}])
        self.fleet.apply([sample.created for sample in self.samples])
        self.set_paused(False)
        self.direct.apply([sample.created for sample in self.without("left-out")])
        self.compare("create")
        self.check_reference("create", self.without("left-out"), bool)
        self.check_valid("create")

    def change(self, step, is_update):
        def version(sample):
            return sample.updated if is_update else sample.created

        self.set_paused(True)
        self.fleet.apply([version(sample) for sample in self.samples])
        self.set_paused(False)
        changed = self.without("left-out", "never-updated")
        self.direct.apply([version(sample) for sample in changed])
        self.compare(step)
        self.check_reference(step, changed, lambda text: ("example.com/note: new" in text) == is_update)
        self.check_valid(step)

    def approve(self, step):
        check(f"{step}: the revision needs approval", eventually(lambda: self.status().get("phase") != "NeedsApproval"))
        check(f"{step}: the approval is accepted", problem_of(run(KEDGE, "fleet", "approve", NAME)))

    def replace(self):
        replaced = [sample for sample in self.samples if sample.replacement]
        for sample in replaced:
            done = self.direct.attempt("apply", "--dry-run=server", items=[sample.replacement])
            check(f"replace: {sample.key}", not done.returncode and "Kubernetes would update this object in place")
        self.set_paused(True)
        for cluster in self.fleet, self.direct:
            cluster.kubectl("delete", f"--timeout={PATIENCE_S}s", items=[sample.created for sample in replaced])
            cluster.apply([sample.replacement for sample in replaced])
        self.set_paused(False)
        self.approve("replace")  # A Service loses its cluster IP.
        self.compare("replace")
        self.check_reference("replace", replaced, lambda text: "uid: UID 2 of" in text)

    def delete(self):
        self.set_paused(True)
        # The reverse order deletes a custom resource before its definition, and a token before its account.
        self.fleet.kubectl("delete", f"--timeout={PATIENCE_S}s", items=[s.created for s in reversed(self.samples)])
        self.set_paused(False)
        deleted = self.without("left-out", "never-deleted")
        self.direct.kubectl("delete", f"--timeout={PATIENCE_S}s", items=[s.created for s in reversed(deleted)])
        self.approve("delete")
        self.compare("delete")
        self.check_reference("delete", deleted, lambda text: not text)


def main():
    comparison = Comparison()
    comparison.check_coverage()
    for name, step in (("create", comparison.create), ("update", lambda: comparison.change("update", True)),
                       ("revert", lambda: comparison.change("revert", False)), ("replace", comparison.replace),
                       ("delete", comparison.delete)):
        print(time.strftime("%H:%M:%S"), name, flush=True)
        step()
    print(f"{len(comparison.stored_kinds)} built-in kinds, {len(comparison.samples)} samples")
    print(f"{results['passed']} passed, {results['failed']} failed")
    return 1 if results["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
