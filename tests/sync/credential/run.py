#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A site's own credential for its API server.

usage: run.py CALLER [SCENARIO...]

CALLER is the program of caller.c. The scenarios `kubernetes` and `encrypted` run the real kube-apiserver and
kube-controller-manager. In the others, the test writes their objects and signs.
"""
import base64
import http.server
import json
import os
import pathlib
import signal
import ssl
import subprocess
import sys
import threading
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[2] / name) for name in ("lib", "sync/controllers")]
from checks import eventually, happens, require, soon  # noqa: E402
from machines import ROOT, TWIN, Member, alerts, encode, run_all, single, start_hub, status, values  # noqa: E402
from programs import GO_ENVIRONMENT, NO_COMPACTION, Api, Program, SiteApiServer, kube_bin, port  # noqa: E402

CA, SERVICE = "configmaps/kube-system/kube-root-ca.crt", "services/specs/default/kubernetes"
REQUEST = "certificatesigningrequests/kedge-api-client"
ABSENT, EXPECTED, READY = range(3)
QUIET_S = 3  # three of kedge's ticks
MAPS = "/api/v1/namespaces/default/configmaps"


def state(member):
    return status(member).get("api-credential")


def becomes(member, wanted):
    eventually(f"the credential of {member.directory.name} is {wanted}", lambda: state(member) == wanted)


def key_file(member):
    return member.directory / "sync/api-client.pem"


def report(member, suffix):
    number, _, text = member.directory.with_suffix(suffix).read_text().partition("\n")
    return int(number), text


def hook_says(member, wanted, words=""):
    soon(f"the engine gets the state {wanted} and '{words}'",
         lambda: (said := report(member, ".state"))[0] == wanted and words in said[1])


def begin_call(member, method, path, body="", count=1):
    member.directory.with_suffix(".answer").unlink(missing_ok=True)
    part = member.directory.with_suffix(".part")
    part.write_text(f"{count} {method}\n{path}\n{body}")
    part.rename(member.directory.with_suffix(".call"))


def call(member, *request, **options):
    begin_call(member, *request, **options)
    eventually("the call is answered", member.directory.with_suffix(".answer").exists)
    return report(member, ".answer")


def answers(member, wanted, words, *request, **options):
    number, text = call(member, *request, **options)
    require(f"{request[:2]} gives {wanted} and '{words}', not {number} {text[:300]}",
            number == wanted and words in text)
    return text


def stored(member, path=REQUEST, registry="/registry/"):
    return values(member, registry + path).get("")


def delete(member, path):
    member.call("kv/deleterange", key=encode("/registry/" + path))


def is_quiet(member):
    before = member.revision()
    return not happens(lambda: member.revision() != before, QUIET_S)


def restart(member):
    member.stop()
    member.start()
    soon("the server runs", lambda: status(member))


def joined(site, *flags):
    hub, shop = start_hub(site), Member(site, "shop")
    shop.flags = list(flags)
    hub.invite(shop)
    shop.start()
    soon("the site runs", lambda: status(shop))
    return hub, shop


# --- With Kubernetes ----------------------------------------------------------------------------------------------


class Cluster:
    def __init__(self, site, store, *flags):
        self.server, self.manager = SiteApiServer(site, "api"), Program(site, "manager")
        self.pki = self.server.directory / "pki"
        subprocess.run([ROOT / "tests/kube/cluster.sh", "apiserver", self.server.directory, "http://" + store, "--v=0",
                        "--" + NO_COMPACTION, *flags], check=True,
                       env={**GO_ENVIRONMENT, "KUBE_BIN": kube_bin(), "KWOK_BIN": "unused",
                            "API_PORT": port(self.server.address)})
        self.api = Api("site", self.server.address, self.pki)

    def control(self, *names):
        self.manager.kill()
        self.manager.spawn(kube_bin() + "/kube-controller-manager", "--kubeconfig", self.pki / "admin.conf",
                           "--controllers", ",".join(name + "-controller" for name in names), "--leader-elect=false",
                           "--secure-port=0", "--flex-volume-plugin-dir", self.manager.directory,
                           "--root-ca-file", self.pki / "ca.crt", "--cluster-signing-cert-file", self.pki / "ca.crt",
                           "--cluster-signing-key-file", self.pki / "ca.key")


PUBLISHER, SIGNER = "root-ca-certificate-publisher", "certificatesigningrequest-signing"


def encryption(site, *resources):
    keys = [{"name": "one", "secret": base64.b64encode(os.urandom(32)).decode()}]
    path = site.directory / "encryption.json"
    path.write_text(json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
                                "resources": [{"resources": resources,
                                               "providers": [{"aescbc": {"keys": keys}}, {"identity": {}}]}]}))
    return f"--encryption-provider-config={path}"


def is_administrator(member):
    text = answers(member, 201, "system:masters", "POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", "{}")
    require("the user is kedge", json.loads(text)["status"]["userInfo"]["username"] == "kedge:sync")


def kubernetes(site):
    """A pair without any option, whose cluster encrypts its Secrets."""
    hub = start_hub(site)
    a, b = site.create(witness=True, hub=hub)
    cluster = Cluster(site, b.address, encryption(site, "secrets"))
    require("there is no credential without a controller manager", state(a) == "none" and not stored(a))

    cluster.control(PUBLISHER)
    becomes(a, "requested")
    listed = cluster.api.request("GET", "/apis/certificates.k8s.io/v1/certificatesigningrequests")["items"]
    require("the API server reads the request", [item["metadata"]["name"] for item in listed] == ["kedge-api-client"])
    require("a missing signer raises no alert", not alerts(a))

    cluster.control(PUBLISHER, SIGNER)
    becomes(a, "ready")
    is_administrator(a)
    require("only the owner can read the key", key_file(a).stat().st_mode & 0o777 == 0o600)
    require("the follower and the hub have no key", not key_file(b).exists() and not key_file(hub).exists())
    require("the request is deleted, and there is no Secret", not stored(a) and not values(a, "/registry/secrets/"))
    large = json.dumps({"metadata": {"name": "large"}, "data": {"text": "\"" * 1000000}})
    require("a large object is returned", len(answers(a, 201, "large", "POST", MAPS + "?dryRun=All", large)) > 2000000)
    answers(a, 413, "", "POST", MAPS, json.dumps({"data": {"text": "x" * 3300000}}))
    answers(a, 200, '"a":"b"', "PATCH", MAPS + "/kube-root-ca.crt?dryRun=All", '{"metadata":{"labels":{"a":"b"}}}')

    a.kill()
    b.becomes("leads alone")
    becomes(b, "ready")
    is_administrator(b)
    require("each member has its own key", key_file(a).read_text() != key_file(b).read_text())

    # A certificate of another CA stands for one from before a rotation of the cluster's client CA.
    a.start()
    site.in_sync()
    a.stop()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=old", "-keyout", key_file(a), "-out", site.directory / "old.crt"], check=True,
                   capture_output=True)
    key_file(a).write_text(key_file(a).read_text() + (site.directory / "old.crt").read_text())
    a.start()
    site.lead(a)
    answers(a, 401, "Unauthorized", "GET", MAPS)
    is_administrator(a)
    require("the hub never gets the request", not values(hub, TWIN + "/registry/certificatesigningrequests/"))


def encrypted(site):
    """Only the signed request shows that the site encrypts this resource."""
    _, shop = joined(site)
    cluster = Cluster(site, shop.address, "--etcd-prefix=/k0s",
                      encryption(site, "certificatesigningrequests.certificates.k8s.io"))
    cluster.control(PUBLISHER, SIGNER)
    eventually("the site notices the encryption", lambda: "encrypts" in report(shop, ".state")[1])
    soon("the request is deleted", lambda: not stored(shop, registry="/k0s/"))
    require("no other request follows", not happens(lambda: stored(shop, registry="/k0s/"), QUIET_S))
    require("there is no credential", state(shop) == "none")


# --- Without Kubernetes -------------------------------------------------------------------------------------------


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        self.server.requests.append(self.client_address)
        if self.path == "/silent":
            self.rfile.read()
            return
        body = b"x" * (9 << 20) if self.path == "/huge" else b'{"message":"denied by a policy"}'
        self.send_response(401 if self.path == "/policy" else 200)
        self.send_header("Content-Length", len(body) + (self.path == "/short"))
        self.end_headers()
        self.wfile.write(body)
        self.close_connection = self.path == "/short"

    def log_message(self, *arguments):
        pass


class FakeCluster(http.server.ThreadingHTTPServer):
    """An API server that answers by the path, and the work of a controller manager."""

    def __init__(self, site, name="pki"):
        self.address, self.pki, self.requests = site.new_address(), site.directory / name, []
        super().__init__(("127.0.0.1", int(port(self.address))), Handler)
        subprocess.run([ROOT / "tests/kube/pki.sh", self.pki, "1"], check=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.pki / "apiserver.crt", self.pki / "apiserver.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *arguments):
        pass

    def publish(self, member, paths=(SERVICE, CA), registry="/registry/"):
        objects = {CA: {"kind": "ConfigMap", "data": {"ca.crt": (self.pki / "ca.crt").read_text()}},
                   SERVICE: {"kind": "Service", "spec": {"ports": [{"targetPort": int(port(self.address))}]}}}
        for path in paths:
            metadata = {"name": path.split("/")[-1], "namespace": path.split("/")[-2], "uid": "1"}
            member.put(registry + path, json.dumps({"apiVersion": "v1", "metadata": metadata, **objects[path]}))

    def sign(self, member, days=1, registry="/registry/"):
        soon("a request is stored", lambda: "certificate" not in json.loads(
            stored(member, registry=registry) or '{"status":{"certificate":0}}')["status"])
        request = json.loads(stored(member, registry=registry))
        pem = subprocess.run(["openssl", "x509", "-req", "-CA", self.pki / "ca.crt", "-CAkey", self.pki / "ca.key",
                              "-days", str(days)], input=base64.b64decode(request["spec"]["request"]), check=True,
                             capture_output=True).stdout
        request["status"]["certificate"] = base64.b64encode(pem).decode()
        member.put(registry + REQUEST, json.dumps(request))


def ready(site, *flags):
    hub, shop = joined(site, *flags)
    cluster = FakeCluster(site)
    cluster.publish(shop)
    cluster.sign(shop)
    becomes(shop, "ready")
    return hub, shop, cluster


def only_sites(site):
    hub, shop = joined(site)
    plain, cluster = single(site), FakeCluster(site)
    for member in hub, plain:
        cluster.publish(member)
    require("a site without Kubernetes writes nothing", is_quiet(shop) and not shop.keys() and state(shop) == "none")
    hook_says(shop, ABSENT, "kube-root-ca.crt")
    for member in hub, plain:
        require("other servers have no credential", not stored(member) and state(member) is None)


def no_signer(site):
    _, shop = joined(site)
    FakeCluster(site).publish(shop)
    hook_says(shop, EXPECTED)
    require("one request is enough", stored(shop) and is_quiet(shop) and state(shop) == "requested")
    restart(shop)
    hook_says(shop, ABSENT, "kube-controller-manager")
    delete(shop, REQUEST)
    soon("a deleted request is stored again", lambda: stored(shop))


def restarts(site):
    _, shop, cluster = ready(site)
    restart(shop)
    require("the credential is ready at once", state(shop) == "ready" and not stored(shop))
    key_file(shop).write_text(key_file(shop).read_text()[:-200])
    restart(shop)
    cluster.sign(shop)
    answers(shop, 200, "", "GET", "/")
    shop.stop()
    shop.must("leave")
    require("a former site has no key", not list(shop.directory.rglob("api-client.pem")))


def unusable_certificates(site):
    """A signer with a wrong clock issues certificates that have expired."""
    _, shop = joined(site)
    cluster = FakeCluster(site)
    cluster.publish(shop)
    cluster.sign(shop, days=0)
    began = time.monotonic()
    for _ in range(3):
        cluster.sign(shop, days=0)
    require("the requests slow down", time.monotonic() - began > 6 and state(shop) == "requested")
    cluster.sign(shop)
    becomes(shop, "ready")


def off(site):
    _, shop, _ = ready(site)
    config = site.directory / "shop.yaml"

    def configure(value):
        config.write_text(f"data-dir: {shop.directory}\nlisten-client-urls: http://{shop.address}\n"
                          f"advertise-client-urls: http://{shop.address}\nsync-api-credential: {value}\n")
    configure("false")
    shop.flags = ["--config-file", config]
    restart(shop)
    require("the key is deleted", state(shop) == "off" and not key_file(shop).exists() and is_quiet(shop))
    hook_says(shop, ABSENT, "sync-api-credential")
    configure("true")
    shop.process.send_signal(signal.SIGHUP)
    soon("a reload turns the credential on", lambda: stored(shop))
    configure("false")
    shop.process.send_signal(signal.SIGHUP)
    soon("the request is deleted", lambda: not stored(shop) and state(shop) == "off")


def other_prefix(site):
    _, shop = joined(site)
    cluster = FakeCluster(site)
    shop.put("/k0s/masterleases/one")
    cluster.publish(shop, registry="/k0s/")
    cluster.sign(shop, registry="/k0s/")
    answers(shop, 200, "", "GET", "/")


def encryption_evidence(site, path):
    _, shop = joined(site)
    FakeCluster(site).publish(shop, [SERVICE])
    shop.put("/registry/" + path, "k8s:enc:aescbc:v1:one:data")
    if path != CA:
        FakeCluster(site, "other").publish(shop, [CA])
    before = shop.revision()
    hook_says(shop, ABSENT, "encrypt")
    require("nothing is written", is_quiet(shop) and shop.revision() == before and not stored(shop))


def with_rule(site, path):
    rules = site.directory / "rules.yaml"
    rules.write_text(f"profile: twin\nrules:\n- key: {path}\n  flow: both\n")
    hub, shop = start_hub(site, "--sync-rules", rules), Member(site, "shop")
    shop.flags = ["--sync-rules", rules]
    hub.invite(shop)
    shop.start()
    return hub, shop


def from_the_hub(site, path):
    hub, shop = with_rule(site, path)
    cluster = FakeCluster(site)
    cluster.publish(hub, [path], TWIN + "/registry/")
    soon("the object replicates", lambda: stored(shop, path))
    cluster.publish(shop, {CA, SERVICE} - {path})
    hook_says(shop, ABSENT, "replicated")
    shop.flags = []
    restart(shop)
    require("the object stays untrusted without the rule", is_quiet(shop) and state(shop) == "none")
    cluster.publish(shop, [path])
    becomes(shop, "requested")


def replicated_requests(site):
    hub, shop = with_rule(site, "certificatesigningrequests")
    FakeCluster(site).publish(shop)
    require("the request never reaches the hub", not happens(lambda: stored(hub, registry=TWIN + "/registry/"), 5))


def wrong_ca(site):
    _, shop, cluster = ready(site)
    answers(shop, 200, "", "GET", "/")
    other = FakeCluster(site, "other")
    other.publish(shop, [CA])
    answers(shop, 0, "certificate", "GET", "/")
    require("an unverified server gets no request", len(cluster.requests) == 1)
    shop.flags = ["--pod-access-server", "https://" + other.address]
    restart(shop)
    answers(shop, 200, "", "GET", "/")
    require("the option replaces the address", len(other.requests) == 1)


def calls(site):
    _, shop, cluster = ready(site)
    answers(shop, 200, "", "GET", "/", count=1000)
    require("calls in a row share a connection", len(cluster.requests) == 1000 and len(set(cluster.requests)) == 1)
    answers(shop, 0, "invalid", "GET", "/a b")
    answers(shop, 0, "too large", "GET", "/huge")
    answers(shop, 0, "closed", "GET", "/short")
    answers(shop, 401, "policy", "GET", "/policy")
    require("the refusal of a policy does not end the credential", state(shop) == "ready")
    cluster.shutdown()
    cluster.server_close()
    shop.put("/registry/" + SERVICE, stored(shop, SERVICE).replace(port(cluster.address), port(site.new_address())))
    answers(shop, 0, "refused", "GET", "/")


def silent_server(site):
    _, shop, cluster = ready(site)
    answers(shop, 0, "in time", "GET", "/silent")
    begin_call(shop, "GET", "/silent")
    soon("the call is in progress", lambda: len(cluster.requests) == 2)
    shop.process.terminate()
    require("a call does not delay the stop", shop.process.wait(10) == 0)


def switch_during_call(site):
    a, _ = site.create(hub=start_hub(site))
    cluster = FakeCluster(site)
    cluster.publish(a)
    cluster.sign(a)
    begin_call(a, "GET", "/silent")
    soon("the call is in progress", lambda: cluster.requests)
    site.lead(site.b)
    hook_says(site.b, EXPECTED)
    site.lead(a)
    answers(a, 200, "", "GET", "/")
    soon("the other member's request is deleted", lambda: not stored(a))


SCENARIOS = ["kubernetes", "encrypted", "silent_server", "unusable_certificates", "switch_during_call", "only_sites",
             "no_signer", "restarts", "off", "other_prefix", "replicated_requests", "wrong_ca", "calls",
             "from_the_hub:" + CA, "from_the_hub:" + SERVICE, "encryption_evidence:" + CA,
             "encryption_evidence:certificatesigningrequests/node", "encryption_evidence:flowschemas/exempt"]

if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
