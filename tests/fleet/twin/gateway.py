#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""gateway.py KEDGE [SCENARIO...] : `kedge fleet serve --twins 2` with real API servers and kubectl.

The sites are simulated: their objects are written into the twins. pod_access.sh has a real site.
`visits:N:SITES` visits N of that many sites, and SEED fixes their order. `idle` takes twenty minutes."""
import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import random
import re
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib"))
from checks import Skipped, eventually, happens, require, soon  # noqa: E402
from machines import KEDGE, ROOT, Machine, metric, run_all, start_hub, values  # noqa: E402

SITES = "/apis/twins.kedge.dev/v1alpha1/sites/"
DOMAIN = ".twins.kedge.internal"
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
API_SERVICES = "/sites.fleet/registry/apiregistration.k8s.io/apiservices/"
SITE_OBJECTS = "/sites.fleet/registry/kedge.dev/sites/"
TEAM = "ann", "bob", "cy", "di"
SESSIONS = "log", "exec", "attach", "portforward"
PLACES = 2


@functools.cache
def kube_bin():
    built = subprocess.run([ROOT / "tests/kube/build.sh"], stdout=subprocess.PIPE, text=True)
    if built.returncode == 77:
        raise Skipped("Kubernetes cannot be built here")
    built.check_returncode()
    return dict(line.split("=", 1) for line in built.stdout.splitlines())["KUBE_BIN"]


def children_of(pid):
    found = []
    for path in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            state, parent = path.read_text().rsplit(")", 1)[1].split()[:2]
            if int(parent) == pid and state != "Z":
                found.append(int(path.parent.name))
    return found


def is_gone(pid):
    with contextlib.suppress(OSError):
        status = Path(f"/proc/{pid}/status").read_text()
        return "(zombie)" in status and "Threads:\t1\n" in status  # Its last thread closes its sockets.
    return True


def memory_mib(pid):
    """The proportional size of a process and its descendants, so that shared programs count once."""
    own = int(re.search(r"^Pss: +(\d+)", Path(f"/proc/{pid}/smaps_rollup").read_text(), re.M)[1]) / 1024
    return own + sum(map(memory_mib, children_of(pid)))


class Fleet(Machine):
    """A hub and its fleet server. The group `team` may use all sites, and edit ConfigMaps and Secrets there."""

    def __init__(self, site, names):
        self.hub = start_hub(site)
        super().__init__(site, "fleet")
        self.api, self.top = site.new_address(), site.directory
        (self.top / "tmp").mkdir()
        (self.top / "tokens").write_text("".join(f"{name},{name},{name},team\n" for name in TEAM) + "eve,eve,eve\n")
        self.environment = {**os.environ, "PATH": f"{kube_bin()}:{os.environ['PATH']}", "NO_PROXY": "127.0.0.1",
                            "TMPDIR": str(self.top / "tmp"), "KUBECONFIG": str(self.directory / "admin.conf")}
        for name in names:
            self.add_site(name)
        self.start(f"--twins={PLACES}")
        self.must("create", "clusterrolebinding", "team", "--clusterrole=kedge:site-user", "--group=team")
        eventually("the team has its role", lambda: self.ask("ann", "nowhere")[1].startswith("cannot use the twin"))
        eventually("the fleet knows the sites", lambda: set(values(self.hub, SITE_OBJECTS)) == set(names))

    def start(self, *flags):
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [KEDGE, "fleet", "serve", "--endpoints", self.hub.address, "--dir", self.directory,
                 "--address", self.api, "--service-cluster-ip-range=10.96.0.128/25",
                 f"--listen-metrics-urls=http://{self.address}",
                 f"--kube-apiserver-arg=token-auth-file={self.top}/tokens", *flags], stderr=log, env=self.environment)
        eventually("the fleet server starts", lambda: "the API server is ready" in self.log.read_text())
        self.tls = ssl.create_default_context(cafile=self.directory / "ca.crt")

    def store(self, name, key, kind, version="v1", **fields):
        *namespace, own_name = key.split("/")[1:]
        metadata = {"name": own_name, **({"namespace": namespace[0]} if namespace else {})}
        self.hub.put(f"/sites/{name}/registry/{key}",
                     json.dumps({"apiVersion": version, "kind": kind, "metadata": metadata, **fields}))

    def add_site(self, name):
        rbac = "rbac.authorization.k8s.io"
        self.hub.must("site", "add", name, "--address", self.hub.sync_address)
        if name == "empty":
            return
        self.store(name, "configmaps/default/marker", "ConfigMap", data={"site": name})
        self.store(name, "clusterroles/team", "ClusterRole", rbac + "/v1",
                   rules=[{"apiGroups": [""], "resources": ["configmaps", "secrets"], "verbs": ["*"]},
                          {"apiGroups": [""], "resources": [f"pods/{name}" for name in SESSIONS], "verbs": ["*"]}])
        self.store(name, "clusterrolebindings/team", "ClusterRoleBinding", rbac + "/v1",
                   roleRef={"apiGroup": rbac, "kind": "ClusterRole", "name": "team"},
                   subjects=[{"apiGroup": rbac, "kind": "Group", "name": "team"}])

    def run(self, *words):
        return subprocess.run(words, env=self.environment, capture_output=True, text=True, timeout=300, cwd=self.top)

    def kubectl(self, *words):
        """Each call has an empty cache."""
        return self.run("kubectl", f"--cache-dir=cache/{time.monotonic_ns()}", *words)

    def must(self, *words):
        done = self.kubectl(*words)
        require(f"kubectl {words} succeeds: {done.stderr}", done.returncode == 0)
        return done.stdout

    def user(self, token, name):
        """The flags of kubectl for a user and a site."""
        return ("--kubeconfig", os.devnull, "--token", token, f"--certificate-authority={self.directory}/ca.crt",
                f"--server=https://{self.api}{SITES}{name}/proxy")

    def refuses(self, token, name, reason, words=("get", "configmaps")):
        done = self.kubectl(*self.user(token, name), *words)
        require(f"{name} is refused with `{reason}`: {done.stderr}", done.returncode and reason in done.stderr)

    def open(self, token, name, path, **headers):
        connection = http.client.HTTPSConnection(self.api, context=self.tls, timeout=120)
        connection.request("GET", f"{SITES}{name}/proxy{path}",
                           headers={"Connection": "close", **headers, "Authorization": f"Bearer {token}"})
        return connection.getresponse()

    def ask(self, token, name, path=CONFIG_MAPS + "/marker", **headers):
        with self.open(token, name, path, **headers) as response:
            try:
                return response.status, response.read().decode()
            except http.client.IncompleteRead:
                return 0, ""

    def connect(self, server_name, tls=None, source="127.0.0.1"):
        """Unlike `open`, this sends a TLS server name, and leaves the path to the caller."""
        connection = http.client.HTTPConnection(self.api)
        plain = socket.create_connection((connection.host, connection.port), 120, (source, 0))
        connection.sock = (tls or self.tls).wrap_socket(plain, server_hostname=server_name)
        connection.auto_open = False
        return contextlib.closing(connection)

    def shows_marker(self, token, name):
        """A request may fail, but it must never be answered by another site."""
        status, text = self.ask(token, name)
        require(f"{name} has its own marker: {text}", status != 200 or json.loads(text)["data"]["site"] == name)
        return status == 200

    def visit(self, token, name):
        eventually(f"{token} reaches {name}", lambda: self.shows_marker(token, name))

    def watch(self, token, name):
        response = self.open(token, name, CONFIG_MAPS + "?watch=true")
        require(f"{token} watches {name}, with status {response.status}", response.status == 200)
        return response

    def twins(self):
        """The pids of the children, by site."""
        found = {}
        for pid in children_of(self.process.pid):
            with contextlib.suppress(OSError):
                words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
                if words[1:2] == ["twin"]:
                    found[words[2]] = pid
        return found

    def has_left_nothing(self):
        return not self.twins() and not list((self.top / "tmp").iterdir())

    def records(self, file, **fields):
        entries = map(json.loads, (self.directory / file).read_text().splitlines())
        return any(fields.items() <= entry.items() for entry in entries)


def answer(connection, path, method="GET", body=None, **headers):
    connection.request(method, path, body, headers)
    response = connection.getresponse()
    return response.status, response.read().decode()


def check_kubectl_proxy(fleet):
    """It drops the path of berlin.conf, whose client certificate has all rights at the fleet."""
    for name, flags in ("fleet", []), ("berlin", ["--kubeconfig=berlin.conf"]):
        fleet.must(*flags, "create", "configmap", "prices", f"--from-literal=site={name}")
    with subprocess.Popen(["kubectl", "--kubeconfig=berlin.conf", "proxy", "--port=0"], stdout=subprocess.PIPE,
                          text=True, env=fleet.environment, cwd=fleet.top) as proxy:
        try:
            connection = http.client.HTTPConnection(proxy.stdout.readline().split()[-1], timeout=120)
            patch = {"Content-Type": "application/merge-patch+json"}
            for body in b'{"data": {"a": "1"}}', iter([b'{"data": ', b'{"b": "2"}}']), b"{}":
                status, text = answer(connection, CONFIG_MAPS + "/prices", "PATCH", body, **patch)
                require(f"kubectl proxy changes the twin: {text}", status == 200 and '"berlin"' in text)
        finally:
            proxy.kill()
    require("the fleet's object is unchanged",
            fleet.must("get", "configmap/prices", "-o=jsonpath={.data}") == '{"site":"fleet"}')
    soon("the twin's log names the certificate's user",
         lambda: fleet.records("twins/berlin.log", user="kedge-admin", verb="patch"))


def check_server_names(fleet):
    name, marker, ann = "berlin" + DOMAIN, CONFIG_MAPS + "/marker", {"Authorization": "Bearer ann"}
    fleet.must("create", "configmap", "marker", "--from-literal=site=fleet")
    fleet.must("create", "clusterrolebinding", "ann", "--clusterrole=cluster-admin", "--user=ann")
    with fleet.connect(name) as connection:
        for path in marker, f"{SITES}berlin/proxy{marker}", marker:
            require(f"{path} is at the site", '"berlin"' in answer(connection, path, **ann)[1])
        for path in f"{SITES}oslo/proxy{marker}", f"{SITES}berlin/proxy{'/..' * 6}{marker}", "/.." * 6 + marker:
            require(f"{path} leads nowhere", answer(connection, path, **ann)[0] in (403, 404))
        require("a client without credentials is refused", answer(connection, marker)[0] == 401)
        status = answer(connection, marker, Connection="Upgrade", Upgrade="SPDY/3.1")[0]
        require("a refused upgrade ends the connection", status == 401 and not connection.sock)
    with fleet.connect(name) as connection:
        require("a full URL is refused", answer(connection, f"https://{fleet.api}{marker}", **ann)[0] == 400)

    fleet.run(KEDGE, "fleet", "init", "--dir=other", "--address=localhost:6443")
    other = ssl.create_default_context(cafile=fleet.directory / "ca.crt")
    other.load_cert_chain(fleet.top / "other/admin.crt", fleet.top / "other/admin.key")
    with fleet.connect(name, other) as connection:
        require("the administrator of another fleet is refused", answer(connection, marker)[0] == 401)
        require("a token counts in spite of that certificate", answer(connection, marker, **ann)[0] == 200)

    for server_name, source in (name, "127.0.0.8"), ("localhost", "127.0.0.9"):
        with fleet.connect(server_name, source=source) as connection:
            answer(connection, marker, "DELETE", Authorization="Bearer eve")
        soon("the log has the client's address", lambda at=source: fleet.records("audit.log", user="eve", source=at))


def check_impersonated_sessions(fleet):
    """The Pod does not exist.  pod_access.sh has real sessions."""
    pod, as_di = "/api/v1/namespaces/default/pods/web/", {"Impersonate-User": "di", "Impersonate-Group": "team"}
    eventually("ann may impersonate", lambda: fleet.ask("ann", "berlin", **as_di)[0] == 200)
    for name, sent in zip(SESSIONS, ["log", "%65xec?command=secret", "attach/", "portforward"], strict=True):
        require("a refusal would be recorded anyway", fleet.ask("ann", "berlin", pod + sent, **as_di)[0] != 403)
        soon(f"the fleet records who has asked for {name}",
             lambda end=name: fleet.records("audit.log", user="ann", detail=f"fleet, as di, {pod}{end}"))
    require("but no plain read", not fleet.records("audit.log", detail="fleet, as di", result="done"))


def everyday(site):
    fleet = Fleet(site, ["berlin", "oslo"])
    ann, manifest = fleet.user("ann", "berlin"), site.directory / "big.json"
    require("nothing runs before a request", not fleet.twins())
    fleet.visit("ann", "berlin")
    manifest.write_text(json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "big"},
                                    "data": {"text": "ü" * 450000}}, ensure_ascii=False), encoding="utf-8")
    fleet.must(*ann, "apply", "--server-side", "-f", manifest)
    require("a large object is unchanged",
            fleet.must(*ann, "get", "configmap/big", "-o=jsonpath={.data.text}") == "ü" * 450000)
    require("it is in the twin only", "big" in values(fleet.hub, "/sites/berlin/registry/configmaps/default/") and
            fleet.kubectl("get", "configmap/big").returncode)
    soon("the twin's log names the user", lambda: fleet.records("twins/berlin.log", user="ann", result="done"))
    require("the fleet's log leaves that to the twin", not fleet.records("audit.log", user="ann", verb="patch"))
    fleet.refuses("ann", "berlin", 'User "ann" cannot list resource "pods"', ["get", "pods"])
    forged = {"X-Remote-User": "kedge-admin", "X-Remote-Group": "system:masters"}
    require("a client's identity headers are ignored", fleet.ask("ann", "berlin", "/api/v1/pods", **forged)[0] == 403)
    require("the role grants nothing at the fleet",
            "Forbidden" in fleet.kubectl(*ann, f"--server=https://{fleet.api}", "get", "configmaps").stderr)
    for name, source in ("oslo", fleet.directory / "admin.conf"), ("berlin", "oslo.conf"):
        made = fleet.run("sh", "-c", f'"$0" fleet kubeconfig {name} --kubeconfig {source} >{name}.conf', KEDGE)
        require(f"the kubeconfig is private: {made.stderr}", not (fleet.top / f"{name}.conf").stat().st_mode & 0o77)
        fleet.visit("ann", name)
        require(f"it leads to {name}", fleet.must(f"--kubeconfig={name}.conf", f"--context={name}", "get",
                                                  "configmap/marker", "-o=jsonpath={.data.site}") == name)
    check_kubectl_proxy(fleet)
    check_server_names(fleet)
    check_impersonated_sessions(fleet)
    (fleet.top / "insecure.conf").write_text((fleet.top / "berlin.conf").read_text().replace(
        '"server":', '"insecure-skip-tls-verify": true, "server":'))
    made = fleet.run(KEDGE, "fleet", "kubeconfig", "berlin", "--kubeconfig=insecure.conf")
    require("a context that accepts any server is refused", made.returncode == 1 and not made.stdout)
    (fleet.top / "home").mkdir()
    (fleet.top / "home/token").write_text("ann")
    config = {**json.loads((fleet.top / "berlin.conf").read_text()),
              "users": [{"name": "fleet-admin", "user": {"tokenFile": "token"}}]}
    (fleet.top / "home/config").write_text(json.dumps(config))
    fleet.run("sh", "-c", 'KUBECONFIG=absent:home/config "$0" fleet kubeconfig berlin >ann.conf', KEDGE)
    require("a relative path keeps its meaning", "ann" in fleet.must("--kubeconfig=ann.conf", "auth", "whoami"))
    fleet.must("--kubeconfig=oslo.conf", "--as=bob", "--as-group=team", "delete", "configmap/marker")
    soon("the fleet records who has impersonated", lambda: fleet.records("audit.log", detail="fleet, as bob"))
    servers = [server for pid in fleet.twins().values() for server in children_of(pid)]
    require("the kernel prefers to end the twins",
            [Path(f"/proc/{pid}/oom_score_adj").read_text() for pid in servers] == ["1000\n"] * 2)
    soon("the metrics count them", lambda: metric(fleet, "kedge_fleet_twin_servers") == 2)
    servers += children_of(fleet.process.pid)
    fleet.kill()
    soon("the twins die with the fleet server", lambda: all(map(is_gone, servers)))
    fleet.run("sh", "-c", 'cat "$0/ca.crt" other/ca.crt >cas.crt', fleet.directory)
    fleet.start("--twins=1", f"--kube-apiserver-arg=client-ca-file={fleet.top}/cas.crt")
    fleet.visit("ann", "berlin")
    require("the certificates of an added CA work", "kedge-admin" in fleet.must(
        "--kubeconfig=other/admin.conf", f"--certificate-authority={fleet.directory}/ca.crt",
        f"--server=https://{fleet.api}", f"--tls-server-name=berlin{DOMAIN}", "auth", "whoami"))
    soon("the CAs of earlier servers do not accumulate", lambda: values(
        fleet.hub, "/sites/berlin/registry/configmaps/kube-system/").get(
            "extension-apiserver-authentication", "").count("BEGIN CERTIFICATE") == 2)
    with fleet.watch("ann", "berlin"):
        fleet.stop()
    require("a stop leaves nothing", fleet.process.returncode == 0 and not list((fleet.top / "tmp").iterdir()))
    require("the API stays registered, because a 404 would mean that an object is gone",
            "v1alpha1.twins.kedge.dev" in values(fleet.hub, API_SERVICES))
    fleet.start()
    fleet.refuses("ann", "berlin", "serves no twins")
    require("a site's kubeconfig refuses a server that would not confine it",
            "x509" in fleet.kubectl("--kubeconfig=berlin.conf", "get", "--raw=/version").stderr)
    require("the gateway is off by default", not fleet.twins())


def refusals(site):
    fleet = Fleet(site, ["berlin", "oslo", "ancient", "empty"])
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        statuses = set(pool.map(lambda token: fleet.ask(token, "berlin")[0], ["", "eve"] * 500))
    require(f"strangers are refused: {statuses}", statuses == {401, 403})
    fleet.refuses("eve", "berlin", "Forbidden")
    soon("the fleet records that", lambda: fleet.records("audit.log", user="eve", result="403 Forbidden"))
    fleet.must("create", "serviceaccount", "app")
    fleet.must("create", "clusterrolebinding", "app", "--clusterrole=kedge:site-user", "--serviceaccount=default:app")
    fleet.refuses(fleet.must("create", "token", "app").strip(), "berlin", "Sign in as a person")
    fleet.refuses("ann", "berln", "no such site")
    fleet.refuses("ann", "Berlin", "in lowercase")
    fleet.refuses("ann", "empty", "no Kubernetes objects")
    server = children_of(fleet.process.pid)[0]
    untrusted = fleet.run(ROOT / "tests/fleet/egress_request.py", str(server), SITES + "berlin/proxy/api")
    require(f"only the aggregator is trusted: {untrusted}", untrusted.stdout == "403\n")
    require("no process has started", "starting the API server of a twin" not in fleet.log.read_text())

    fleet.store("ancient", "minions/till", "Node", status={"nodeInfo": {"kubeletVersion": "v1.20.0"}})
    fleet.refuses("ann", "ancient", "runs Kubernetes 1.20")
    require("a failed start is not repeated at once", fleet.log.read_text().count("starting the API server of") == 1)
    fleet.store("ancient", "minions/till", "Node")

    fleet.visit("ann", "berlin")
    fleet.must(*fleet.user("ann", "berlin"), "create", "secret", "generic", "plain")
    fleet.hub.put("/sites/berlin/registry/secrets/default/a", "k8s:enc:aescbc:v1:key:text")
    fleet.refuses("ann", "berlin", "kedge-twin@berlin", ["create", "secret", "generic", "second"])
    fleet.must(*fleet.user("ann", "berlin"), "create", "configmap", "allowed")

    fleet.must("create", "clusterrolebinding", "eve", "--clusterrole=oslo", "--user=eve")
    (site.directory / "role.json").write_text(json.dumps({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "oslo"},
        "rules": [{"apiGroups": ["twins.kedge.dev"], "resources": ["sites/proxy"], "resourceNames": ["oslo"],
                   "verbs": ["get"]}]}))
    fleet.must("create", "-f", "role.json")
    eventually("a right can name one site", lambda: fleet.ask("eve", "oslo", "/version")[0] == 200)
    require("and then opens no other", fleet.ask("eve", "berlin", "/version")[0] == 403)

    with fleet.watch("ann", "oslo"):
        fleet.hub.must("site", "remove", "oslo")
        eventually("the server of a removed site stops", lambda: "oslo" not in fleet.twins())
    fleet.refuses("ann", "oslo", "has been removed")
    fleet.visit("ann", "ancient")


def limits(site):
    fleet = Fleet(site, ["berlin", "oslo", "rome"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        answers = list(pool.map(lambda name: fleet.ask("ann", name), ["berlin", "oslo"]))
    require(f"short requests wait for each other: {answers}", all(status != 403 for status, _ in answers))
    with contextlib.ExitStack() as watches:
        fleet.visit("ann", "berlin")
        first = watches.enter_context(fleet.watch("ann", "berlin"))
        fleet.refuses("ann", "oslo", "half of the twin servers, for berlin")
        fleet.visit("bob", "oslo")
        with fleet.watch("bob", "oslo"):
            fleet.refuses("cy", "rome", "in use, for berlin, oslo")
        fleet.visit("cy", "rome")
        require("the idle server has made room", set(fleet.twins()) == {"berlin", "rome"})
        fleet.must(*fleet.user("bob", "berlin"), "create", "configmap", "later")
        require("the watch still runs", any(b"later" in line for line in first))
        for token, count, reason in ("ann", 127, "you have 128"), ("bob", 128, ""), ("cy", 128, ""), ("di", 64, "448"):
            for _ in range(count):
                watches.enter_context(fleet.watch(token, "berlin"))
            if reason:
                fleet.refuses(token, "berlin", reason)
        start = time.monotonic()
        approval = fleet.run(KEDGE, "fleet", "approve", "absent", "--kubeconfig", fleet.directory / "admin.conf")
        print(f"With 448 watches, `kedge fleet approve` took {time.monotonic() - start:.2f} s.")
        require(f"a fleet command is executed: {approval.stderr}", "no such Placement" in approval.stderr)
    soon("ended watches are forgotten", lambda: metric(fleet, "kedge_fleet_twin_connections") == 0)


def visits(site, count="4", site_count="8"):
    """Two users visit sites at the same time, while children and their API servers are killed."""
    names = [f"shop-{number}" for number in range(int(site_count))]
    fleet, chance, done, most = Fleet(site, names), random.Random(os.environ.get("SEED", "1")), threading.Event(), [0]
    tours = {token: chance.sample(names, int(count)) for token in ("ann", "bob")}

    def count_children():
        while not done.wait(0.05):
            # A process that was listed before and after the others has run at the same time as they.
            most[0] = max(most[0], len(fleet.twins().items() & fleet.twins().items()))

    def tour(token):
        for number, name in enumerate(tours[token]):
            fleet.visit(token, name)
            pid = fleet.twins().get(name)
            if pid and number % 2:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(random.choice([pid, *children_of(pid)]), signal.SIGKILL)
                fleet.visit(token, name)

    before = memory_mib(fleet.process.pid)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(count_children)
        try:
            list(pool.map(tour, tours))
        finally:
            done.set()
    require(f"{PLACES} children run at once, not {most[0]}", most[0] == PLACES)
    times = []
    for name in [name for name in names if name not in fleet.twins()][:int(count) // 2]:
        start = time.monotonic()
        fleet.visit("ann", name)
        times.append(time.monotonic() - start)
    twins = [round(memory_mib(pid)) for pid in fleet.twins().values()]
    print(f"A first request took {min(times):.1f} to {max(times):.1f} s. The fleet server had {before:.0f} MiB, and "
          f"has {memory_mib(fleet.process.pid):.0f} MiB, of which the twins have {twins}.")


def idle(site):
    fleet = Fleet(site, ["berlin", "oslo"])
    fleet.visit("ann", "berlin")
    fleet.visit("bob", "oslo")
    with fleet.watch("bob", "oslo"):
        require("an idle server stops", happens(lambda: list(fleet.twins()) == ["oslo"], 900, 2))
        require("one with a watch stays", not happens(lambda: not fleet.twins(), 20))
    require("at last, nothing remains", happens(fleet.has_left_nothing, 900, 2))
    fleet.visit("ann", "berlin")


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or ["everyday", "refusals", "limits", "visits"], parallel=2))
