#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""queries.py KEDGE PORT : writes twins into the empty store on PORT, and checks what `kedge get` says about them.

No hub confirms the Site objects, so a site whose object says InSync is Unknown."""
import json
import re
import shlex
import subprocess
import sys

from store import ENV, Store, ago, check, envelope, finish, message, site_object

store = Store(*sys.argv[1:3])
DEFINITIONS = "apiextensions.k8s.io/customresourcedefinitions"


def stored(site, resource, kind, name, api_version="v1", namespace="shop", metadata=None, **fields):
    scope = {"namespace": namespace} if namespace else {}
    key = "/".join(["/sites", site, "registry", resource, *scope.values(), name])
    metadata = {"name": name, **scope, "creationTimestamp": ago(3 * 86400 + 60), **(metadata or {})}
    return {key: {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}}


def pod(site, name, image, waiting=None, namespace="shop", **labels):
    state = {"waiting": {"reason": waiting}} if waiting else {"running": {}}
    return stored(site, "pods", "Pod", name, namespace=namespace, metadata={"labels": labels},
                  spec={"nodeName": "n1", "containers": [{"name": "app", "image": image}]},
                  status={"phase": "Running", "conditions": [{"type": "Ready", "status": str(not waiting)}],
                          "containerStatuses": [{"ready": not waiting, "restartCount": 4, "state": state}]})


def definition(site, group, plural, kind, scope, short):
    return stored(site, DEFINITIONS, "CustomResourceDefinition", f"{plural}.{group}", "apiextensions.k8s.io/v1beta1",
                  None,
                  spec={"scope": scope, "versions": [{"name": "v1", "storage": True}],
                        "names": {"plural": plural, "singular": kind.lower(), "kind": kind, "shortNames": [short]},
                        "additionalPrinterColumns": [{"name": "Size", "type": "integer", "JSONPath": ".spec.size"}]})


def run(line):
    return store.get(*shlex.split(line))


def rows(line):
    return [re.split(r" {3,}", re.sub(r"Unknown \w+", "Unknown", row)) for row in run(line).stdout.splitlines()]


def names(line):
    """The sites and names that a query prints, or its exit status if that is not 0."""
    done = run(line + " -o name")
    return done.returncode or " ".join(re.sub(r"\t.*/", ":", row) for row in done.stdout.splitlines())


def check_selection():
    check("a store without twins is an error", names("pods"), 1)
    store.put({
        **site_object("berlin", region="north", size="3"),
        **site_object("oslo", "Away", 9 * 86400 + 60, region="north"),
        **site_object("rome", region="south"), **site_object("gone", "Removed"),
        **pod("berlin", "web", "web:1", app="web", tier="front"),
        **pod("berlin", "db", "db:1", "CrashLoopBackOff", app="db"),
        **pod("berlin", "dns", "dns:1", namespace="shop-2"), **pod("berlin", "plain", "a,b", namespace="default"),
        **pod("oslo", "web", "web:2", app="web"), **pod("gone", "web", "web:0"),
        # These twins have no Site objects, and their keys sort before and after berlin's.
        **pod("berlin-2", "web", "web:1", app="web"), **pod("berlin2", "x", "x", namespace="other"),
        "/sites/stray": "", "/sites/" + "x" * 2000: "", b"/sites/\xff\xff/a": "", "/sites//a": "",
        **stored("rome", "minions", "Node", "n1", namespace=None),
        **stored("rome", "services/specs", "Service", "web"),
        **definition("oslo", "example.com", "widgets", "Widget", "Namespaced", "wd"),
        **definition("rome", "other.org", "gadgets", "Gadget", "Cluster", "gd"),
        **definition("rome", "third.org", "gadgets", "Gadget", "Cluster", "g3"),
        **stored("oslo", "example.com/widgets", "Widget", "w", "example.com/v1", spec={"size": 7}),
        **stored("rome", "other.org/gadgets", "Gadget", "g", "other.org/v1", None)})
    webs = "berlin:web berlin-2:web oslo:web"
    for line, expected in {
        "pods": "berlin:plain",
        "po -nshop": "berlin:db " + webs,
        "Pod -A": "berlin:plain berlin:dns berlin:db berlin:web berlin-2:web berlin2:x oslo:web",
        "pods.v1. web -n shop": webs,
        "pod web -A": webs,
        "pod db web -n shop": "berlin:db " + webs,
        "pod/db svc/web -n shop": "berlin:db rome:web",
        "no,svc -A": "rome:n1 rome:web",
        "all -n shop --sites rome,oslo": "oslo:web rome:web",
        "node n1": "rome:n1",
        "pod we -n shop": 1,
        "pod eb -A": 1,
        "pod we -n shop --ignore-not-found": "",
        "pods -A -l app=web": webs,
        "pods -A -l 'app in (web, db),!tier'": "berlin:db berlin-2:web oslo:web",
        "pods -n shop -l 'app notin (web)'": "berlin:db",
        "pods -n shop -l tier!=front,app==web": "berlin-2:web oslo:web",
        "pods -A -l tier": "berlin:web",
        "pods -A --field-selector 'spec.containers[*].image=web:1'": "berlin:web berlin-2:web",
        "pods -n shop --field-selector 'spec.containers[*].image!=web:1,metadata.name==web'": "oslo:web",
        r"pods -A --field-selector 'spec.containers[0].image=a\,b'": "berlin:plain",
        "pods --field-selector spec.hostNetwork=false": "berlin:plain",
        "pods -A --field-selector 'status.containerStatuses[?(@.restartCount>3)].state.waiting!='": "berlin:db",
        "pods -A --not-ready": "berlin:db",
        "pods web -A --sites region=north": "berlin:web oslo:web",
        "pods web -A --sites 'size>2'": "berlin:web",
        "pods web -A --sites '!region'": "berlin-2:web",
        "pods -A --sites gone": "gone:web",
        "pods -A --sites nowhere": 1,
        "pods -A --sites region=east": 1,
        "sites -l region=south": "rome:rome",
        "widgets -A": "oslo:w", "wd -n shop": "oslo:w", "Widget.example.com w -A": "oslo:w",
        "widgets.v1.example.com -A": "oslo:w",
        "gd": "rome:g", "gadgets.other": "rome:g", "gadgets": 1, "widgets.other.org": 1, "deploymnts": 1,
        "pods -l 'a in b'": 2, "pods -l a=b=c": 2, "pods --field-selector a": 2, "pods --field-selector 'a[=1'": 2,
        "pod/a b": 2, "pods a/b": 2, "pods -n a/b": 2, "pods --sites ''": 2,
    }.items():
        check(line, names(line), expected)


def check_formats():
    check("a table", rows("pods -n shop --sites berlin,oslo -l 'app in (db,web),!tier'"), [
        ["SITE", "LINK", "NAME", "READY", "STATUS", "RESTARTS", "AGE"],
        ["berlin", "Unknown", "db", "0/1", "CrashLoopBackOff", "4", "3d"],
        ["oslo", "Away 9d", "web", "1/1", "Running", "4", "3d"]])
    check("a wide table", rows("po web -A -owide --sites oslo --show-labels --no-headers")[0][2:],
          ["shop", "web", "1/1", "Running", "4", "3d", "<none>", "n1", "app=web"])
    check("the columns of a definition", rows("wd -n shop"),
          [["SITE", "LINK", "NAME", "SIZE"], ["oslo", "Away 9d", "w", "7"]])
    check("a table for each resource", [row[2:3] for row in rows("no,wd -n shop")],
          [["NAME"], ["node/n1"], [], ["NAME"], ["widget.example.com/w"]])
    check("an unconfirmed Site object is not trusted", rows("nodes")[1][1].split()[0], "Unknown")
    check("nor is its status", store.objects("site", "rome")[0]["status"]["state"], "Unknown")
    check("stale sites are named even without a match", "oslo (Away 9d)" in run("nodes -o json").stderr)
    check("an unconfirmed site causes a warning", "berlin" in run("pods -o json --sites berlin").stderr)
    check("a misspelled field is named", "spec.nodename" in run("pods --field-selector spec.nodename=n1").stderr)
    check("a resource that is not replicated is named", "leases" in run("leases --sites berlin -o name").stderr)
    check("custom columns", rows("pods -o custom-columns=N:.metadata.name,I:{.spec.containers[*].image},X:x"),
          [["SITE", "LINK", "N", "I", "X"], ["berlin", "Unknown", "plain", "a,b", "<none>"]])
    line = json.loads(run("pod web -A --sites oslo -o json").stdout)
    check("JSON", (line["site"], line["link"], line["last-sync"][:4].isdigit(), line["object"]["spec"]["nodeName"]),
          ("oslo", "Away", True, "n1"))
    check("YAML", run("pod web -A --sites oslo -o yaml").stdout.splitlines()[:3], ["---", "site: oslo", "link: Away"])
    store.put(stored("berlin", "configmaps", "ConfigMap", "c", data={"a.b": "x\x1b[2J\ny"}, list=[0, 1, 2, 0.1]))
    for template, expected in {
        "{.metadata.name}": "c", "{.items[*].metadata.name}": "c", "{.none}": None, "{..namespace}": "shop",
        r'{range .items[*]}{.kind}{"\t"}{range .list[:2]}<{@}>{end}{"\n"}{end}': "ConfigMap\t<0><1>",
        "{.list[-1]} {.list[0,2]} {.list[1::2]} {.list[?(@>=1)]}": "0.1 0 2 1 0.1 1 2",
        "{.list}": "[0,1,2,0.1]", r"{.data.a\.b}": "x\\x1b[2J\nberlin\ty", "{['kind','apiVersion']}": "ConfigMap v1",
    }.items():
        check(template, store.get("cm", "-A", "-o", "jsonpath=" + template).stdout,
              f"berlin\t{expected}\n" if expected else "")
    for output in ("jsonpath={.a", "jsonpath={range .a}", "jsonpath={end}", "jsonpath={.a[::0]}", "custom-columns=A",
                   "xml"):
        check(output + " is refused", store.get("cm", "-o", output).returncode, 2)
    for output in ("json", "yaml", "custom-columns=D:.data.*"):
        text = store.get("cm", "-A", "-o", output).stdout
        check(output + " escapes control characters", "[2J" in text and "\x1b" not in text)


def check_secrets():
    applied = {"annotations": {"kubectl.kubernetes.io/last-applied-configuration": '{"data":{"key":"c2VjcmV0"}}'}}
    store.put(stored("berlin", "secrets", "Secret", "s", metadata=applied, data={"key": "c2VjcmV0"}))
    for output in ("json", "yaml", "jsonpath={@}", "custom-columns=A:.data,B:.metadata"):
        hidden, shown = (store.get("secrets", "-A", "-o", output, *flag).stdout for flag in ([], ["--show-secrets"]))
        check(f"{output} shows Secrets only on request", [text.count("c2VjcmV0") for text in (hidden, shown)], [0, 2])


def check_encodings():
    metadata = message((1, "p"), (2, ""), (3, "enc"), (8, message((1, 86400))), (11, message((1, "a"), (2, "b"))),
                       (17, message((1, "me"), (7, message((1, '{"f:spec":{}}'))))))
    probe = message((1, message((2, message((2, message((1, 1), (2, 0), (3, "http"))))))))
    container = message((1, "c"), (8, message((1, message((1, "cpu"), (2, message((1, "100m"))))))), (10, probe))
    volume = message((1, "v"), (2, message((19, message((1, message((1, "settings"))))))))
    spec = message((1, volume), (2, container), (4, 0), (11, 0))
    cbor = (b"\xd9\xd9\xf7\xa4\x44kind\x43Pod\x4aapiVersion\x42v1\x48metadata\xa1\x44name\x41c"
            b"\x41x\x83\xf9\x3e\x00\xd6\x41a\x20")
    prefix = "/sites/berlin/registry/pods/enc/"
    revision = str(store.put({prefix + "p": envelope("v1", "Pod", message((1, metadata), (2, spec))),
                              prefix + "c": cbor}))
    check("CBOR and protobuf", store.objects("pods", "-n", "enc"), [
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "c", "resourceVersion": revision},
         "x": [1.5, "YQ==", -1]},
        {"apiVersion": "v1", "kind": "Pod",
         "metadata": {"name": "p", "namespace": "enc", "creationTimestamp": "1970-01-02T00:00:00Z",
                      "labels": {"a": "b"},
                      "resourceVersion": revision},
         "spec": {"volumes": [{"name": "v", "configMap": {"name": "settings"}}], "terminationGracePeriodSeconds": 0,
                  "containers": [{"name": "c", "resources": {"limits": {"cpu": "100m"}},
                                  "livenessProbe": {"httpGet": {"port": "http"}}}]}}])
    check("managed fields on request",
          store.objects("pod/p", "-A", "--show-managed-fields")[0]["metadata"]["managedFields"],
          [{"manager": "me", "fieldsV1": {"f:spec": {}}}])
    store.put({prefix + "n": envelope("v1", "Pod", message((1, message((1, "n"))), (999, "new")))})
    done = run("pod n -n enc -o name --sites berlin")
    check("unknown fields are reported", (done.returncode, bool(done.stdout), bool(done.stderr)), (0, True, True))
    bad = {prefix + "encrypted": "k8s:enc:aescbc:v1:key:x", prefix + "cut": envelope("v1", "Pod", b"\x0a\x7f"),
           prefix + "future": envelope("v9", "Pod", b""), prefix + "empty": "", prefix + "list": "[]"}
    store.put(bad)
    done = run("pods -n enc -o name")
    check("undecodable objects are skipped", (done.returncode, len(done.stdout.splitlines())), (1, 3))
    check("and named", [key for key in bad if key not in done.stderr], [])


def check_health():
    def condition(kind, status="True", **more):
        return {"conditions": [{"type": kind, "status": status, **more}]}

    seen = {"observedGeneration": 2}
    full = {**seen, "replicas": 2, "updatedReplicas": 2, "availableReplicas": 2, "readyReplicas": 2}
    daemons = {**seen, "desiredNumberScheduled": 2, "updatedNumberScheduled": 2, "numberAvailable": 2}
    for resource, kind, version, cases in [
        ("deployments", "Deployment", "apps/v1", [
            (full, None), ({}, "Progressing"), ({**full, "observedGeneration": 1}, "Progressing"),
            ({**full, "replicas": 3}, "Progressing"), ({**full, "availableReplicas": 1}, "Progressing"),
            ({**full, **condition("Progressing", "False", reason="ProgressDeadlineExceeded")}, "Failed")]),
        ("statefulsets", "StatefulSet", "apps/v1", [
            (full, None), ({**full, "readyReplicas": 1}, "Progressing"),
            ({**full, "updateRevision": "b"}, "Progressing")]),
        ("daemonsets", "DaemonSet", "apps/v1", [
            (daemons, None), ({**daemons, "numberAvailable": 1}, "Progressing"),
            ({**daemons, "updatedNumberScheduled": 1}, "Progressing")]),
        ("jobs", "Job", "batch/v1",
         [(condition("Complete"), None), ({}, "Progressing"), (condition("Failed"), "Failed")]),
        ("example.com/widgets", "Widget", "example.com/v1", [
            ({}, None), (condition("Ready"), None), (condition("Ready", "False"), "Progressing"),
            ({"observedGeneration": 1}, "Progressing"), (condition("Stalled"), "Failed")]),
    ]:
        for number, (status, _) in enumerate(cases):
            store.put(stored("oslo", resource, kind, str(number), version, "health", {"generation": 2},
                             spec={"replicas": 2}, status=status))
        check(f"the health of a {kind}",
              {row[2]: row[-1].split(":")[0] for row in rows(f"{kind} -n health --not-ready --no-headers")},
              {str(number): state for number, (_, state) in enumerate(cases) if state})


def check_coverage():
    def site(name, state="InSync", **status):
        values = site_object(name, state)
        values[f"/registry/kedge.dev/sites/{name}"]["status"].update(status)
        return {**values, f"/sites/{name}/registry/kedge.dev/sites/{name}": {},
                **definition(name, "kedge.dev", "sites", "Site", "Cluster", "si")}

    store.put(site("invited", "Invited"))
    check("an invitation does not fail a query of all sites", names("pods"), "berlin:plain")
    store.put({**site("empty", "Away"), **site("narrow", namespaces="shop,team-*"), **pod("narrow", "p", "i"),
               **site("gated", held=1), **pod("gated", "p", "i"),
               "/sites.hub/rules": "profile: twin\nrules:\n- {key: pods/private, flow: never}\n"
                                   "- {key: secrets/web, except-types: [kubernetes.io/tls]}\n"
                                   "- {key: flowschemas, flow: up}\n"})
    for line, expected in {
        "pods": 1, "pods --allow-partial": "berlin:plain", "sites empty": "empty:empty",
        "pods --sites invited,berlin": 1, "pods --sites empty --allow-partial": 1, "crds --sites empty": 1,
        "pods -n shop --sites narrow": "narrow:p", "pods -n team-a --sites narrow": "", "nodes --sites narrow": "",
        "pods -n other --sites narrow": 1, "svc -A --sites narrow": 1, "ns --sites narrow": 1,
        "wd -n other --sites narrow,oslo": 1, "gd --sites narrow,rome": "rome:g",
        "pods -n shop --sites gated": "gated:p", "secrets -A --sites gated": 1,
        "leases --sites rome": 1, "leases -n kube-node-lease --sites rome": "", "flowschemas --sites rome": "",
        "cm kube-root-ca.crt --ignore-not-found --sites rome": 1, "cm -A --sites rome": "",
        "secrets -n web --sites rome": 1, "secrets -A --sites rome": 1, "secrets -n shop --sites rome": "",
        "pods -n private --sites rome": 1, "pods -A --sites rome": 1, "pods --sites rome": "",
    }.items():
        check(line, names(line), expected)


def check_paging():
    """The output exceeds a pipe's buffer, so the command waits in an early page while the test changes the store."""
    values, expected = {}, []
    for site in range(130):
        values.update(site_object(f"m{site:03}", many="yes"))
        values.update(stored(f"m{site:03}", "minions", "Node", "n", namespace=None))
        for number in range({0: 700, 7: 0, 101: 40}.get(site, 1)):
            values.update(stored(f"m{site:03}", "configmaps", "ConfigMap", f"{number:03}", data={"a": "x" * 2000}))
            expected.append((f"m{site:03}", f"{number:03}"))
    store.put(values)
    for compacts in (False, True):
        with subprocess.Popen([*store.command, "cm", "-A", "-o", "json", "--sites", "many=yes"], env=ENV, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as command:
            lines = [command.stdout.readline()]
            revision = store.put(stored("m129", "configmaps", "ConfigMap", "late"))
            if compacts:
                store.call("kv/compaction", {"revision": revision})
            found = [(line["site"], line["object"]["metadata"]["name"]) for line in map(json.loads,
                                                                                        lines + list(command.stdout))]
        if compacts:
            check("a compaction makes the query fail", (command.returncode, len(found) < len(expected)), (1, True))
        else:
            check("all pages have one revision", (command.returncode, found), (0, expected))


for part in (check_selection, check_formats, check_secrets, check_encodings, check_health, check_coverage,
             check_paging):
    part()
finish()
