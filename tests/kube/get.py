#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""get.py KEDGE PORT KUBECTL API KUBERNETES : the JSON of `kedge get` must equal that of Kubernetes. get.sh runs it.

API and KUBERNETES are the directories of the modules k8s.io/api and k8s.io/kubernetes. An apiserver runs on the twin
"real". The test creates an object of each resource there, from the stubs of Kubernetes' own storage test, and compares
with kubectl. The stubs have few fields, so the test also decodes the fixtures in k8s.io/api, which set every field.
"""
import json
import re
import subprocess
import sys
from pathlib import Path

from store import Store, check, finish

store = Store(*sys.argv[1:3])
api, kubernetes = Path(sys.argv[4]), Path(sys.argv[5])


def kubectl(*words, stdin=None):
    return subprocess.run([sys.argv[3], *words], input=stdin, capture_output=True, text=True, timeout=120)


def without_empty(value):
    if isinstance(value, dict):
        members = ((name, without_empty(member)) for name, member in value.items())
        return {name: member for name, member in members if member not in (None, [], {})}
    return [without_empty(element) for element in value] if isinstance(value, list) else value


def served_resources():
    """Maps (group, plural) to its kind and whether it is namespaced, for all resources that are stored."""
    resources = {}
    for row in kubectl("api-resources", "--verbs=watch", "--no-headers").stdout.splitlines():
        plural, *_, version, is_namespaced, kind = row.split()
        resources[version.rpartition("/")[0], plural] = kind, is_namespaced == "true"
    del resources["events.k8s.io", "events"]  # This is another view of the core Events.
    return resources


def create_stubs(resources):
    source = (kubernetes / "test/integration/etcd/data.go").read_text(encoding="utf-8")
    source = re.sub(r"` \+\s+`", "", source).replace("` + namespace + `", "default")
    source = re.sub(r"` \+ \w+ \+ `", "example", source)
    items = {}
    for group, version, plural, stub in re.findall(r'gvr\("([^"]*)", "(\w+)", "(\w+)"\): \{\s+Stub: +`([^`]*)`,',
                                                   source):
        if (group, plural) in resources:
            items[group, version, plural] = {**json.loads(stub), "apiVersion": f"{group}/{version}".lstrip("/"),
                                             "kind": resources[group, plural][0]}
    # Some stubs are of versions that are no longer served. A resource without any object fails below.
    return kubectl("create", "--validate=false", "-f", "-", stdin="\n".join(map(json.dumps, items.values()))).stderr


def create_definition():
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    columns = [{"name": "Size", "type": "integer", "jsonPath": ".size"}]
    version = {"name": "v1", "served": True, "storage": True, "schema": schema, "subresources": {"status": {}},
               "additionalPrinterColumns": columns}
    webhook = {"conversionReviewVersions": ["v1"],
               "clientConfig": {"service": {"namespace": "default", "name": "none"}}}
    for plural, more in (("widgets", {}), ("gadgets", {"conversion": {"strategy": "Webhook", "webhook": webhook}})):
        kubectl("create", "-f", "-", stdin=json.dumps({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": plural + ".example.com"},
            "spec": {"group": "example.com", "scope": "Namespaced", "versions": [version], **more,
                     "names": {"plural": plural, "kind": plural[:-1].title()}}})).check_returncode()
    kubectl("wait", "--for=condition=Established", "--timeout=100s", "crd/widgets.example.com").check_returncode()
    kubectl("create", "-f", "-", stdin=json.dumps({
        "apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "size": 7, "ratio": 0.1}))


def compare_resource(group, plural, is_namespaced):
    """Returns the stored apiVersion. The apiserver's controllers may change an object between the two reads."""
    for _ in range(3):
        ours = store.objects(f"{plural}.{group}", *(["-A"] if is_namespaced else []), "--sites", "real",
                             "--show-secrets",
                             "--show-managed-fields")
        if not ours:
            return None
        version = ours[0]["apiVersion"]
        listed = json.loads(kubectl("get", "--raw", f"/api{'s' if group else ''}/{version}/{plural}").stdout)
        theirs = [{**item, "apiVersion": version,
                   "kind": listed["kind"].removesuffix("List")} for item in listed["items"]]
        if without_empty(ours) == without_empty(theirs):
            break
    differing = [pair for pair in zip(without_empty(ours), without_empty(theirs)) if pair[0] != pair[1]]
    check(f"{plural}.{group} equal kubectl's", *(differing[0] if differing else (len(ours), len(theirs))))
    return version


def compare_fixtures(required):
    """`required` has the apiVersions and kinds that must be decoded. Other fixtures may be of unknown kinds."""
    files = {f"{path.parent.name}-{path.stem}": path for path in sorted(api.glob("testdata/HEAD/*.pb"))}
    store.put({f"/sites/fixtures/registry/minions/{name}": path.read_bytes() for name, path in files.items()})
    done = store.get("nodes", "--sites", "fixtures", "--show-secrets", "--show-managed-fields", "-o", "json")
    lines = iter(done.stdout.splitlines())
    for name in sorted(files):
        theirs = json.loads(files[name].with_suffix(".json").read_text(encoding="utf-8"))
        if f"/{name}: " not in done.stderr:
            ours = json.loads(next(lines))["object"]
            ours.get("metadata", {})["resourceVersion"] = theirs.get("metadata", {}).get("resourceVersion")
            check(f"the fixture {name}", ours, theirs)
        elif (theirs.get("apiVersion"), theirs.get("kind")) in required:
            check(f"the fixture {name} is decoded", False)
    check("the fixtures have no unknown fields", "Upgrade kedge" not in done.stderr)


def main():
    resources = served_resources()
    check("the apiserver serves many resources", len(resources) > 50)
    errors = create_stubs(resources)
    create_definition()
    resources["example.com", "widgets"] = "Widget", True
    stored, missing = set(), []
    for (group, plural), (kind, is_namespaced) in resources.items():
        version = compare_resource(group, plural, is_namespaced)
        stored.add((version, kind))
        missing += [] if version else [plural]
    check(f"each resource has an object\n{errors}", missing, [])
    compare_fixtures(stored)
    finish()


main()
