# SPDX-License-Identifier: Apache-2.0
"""A client of one API server for charts.py, and stand-ins for the programs that simulated Pods do not run."""
import base64
import http.client
import http.server
import json
import ssl
import threading
import time
import urllib.request

import yaml

WORKLOADS = ("Deployment", "DaemonSet", "StatefulSet")
RECORDED = ["/apis/batch/v1/jobs", "/api/v1/serviceaccounts",
            *(f"/apis/apps/v1/{kind.lower()}s" for kind in WORKLOADS),
            *(f"/apis/rbac.authorization.k8s.io/v1/{scope}{name}"
              for scope in ("", "cluster") for name in ("roles", "rolebindings"))]
DISCOVERY = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def credential_file(kubeconfig, section, name):
    if name in section:
        return kubeconfig.parent / section[name]
    path = kubeconfig.with_suffix("." + name)
    path.write_bytes(base64.b64decode(section[name + "-data"]))
    return path


class Cluster:
    def __init__(self, directory):
        self.name, self.directory, self.kubeconfig = directory.name, directory, directory / "pki/admin.conf"
        config = yaml.safe_load(self.kubeconfig.read_text())
        server, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(credential_file(self.kubeconfig, server, "certificate-authority"))
        context.load_cert_chain(credential_file(self.kubeconfig, user, "client-certificate"),
                                credential_file(self.kubeconfig, user, "client-key"))
        self.url = server["server"]
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                  urllib.request.HTTPSHandler(context=context))
        self.events = []  # of the RECORDED resources
        self.uids = {}  # for each key, the UIDs that the snapshots have shown

    def request(self, path, method="GET", body=None, accept="application/json"):
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(self.url + path, body and json.dumps(body).encode(),
                                         {"Accept": accept, "Content-Type": content_type}, method=method)
        with self.opener.open(request, timeout=120) as response:
            return json.load(response)

    def objects(self):
        """Yields the objects of every stored resource, in the preferred version."""
        for root in ("/api", "/apis"):
            for group in self.request(root, accept=DISCOVERY)["items"]:
                resources = {resource["resource"]: (version["version"], resource["responseKind"]["kind"])
                             for version in reversed(group["versions"]) for resource in version.get("resources", [])
                             if "watch" in resource["verbs"] and resource["resource"] != "events"}
                for name, (version, kind) in resources.items():
                    api_version = f"{group['metadata'].get('name', '')}/{version}".lstrip("/")
                    for item in self.request(f"{root}/{api_version}/{name}")["items"]:
                        yield {**item, "apiVersion": api_version, "kind": kind}

    def watch(self, path, handle):
        """Calls HANDLE with each later event. If HANDLE fails to reach the server, it gets the event again."""
        def follow(version):
            while True:
                try:
                    query = f"?watch=1&allowWatchBookmarks=1&resourceVersion={version}"
                    for event in map(json.loads, self.opener.open(self.url + path + query)):
                        assert event["type"] != "ERROR", event
                        if event["type"] != "BOOKMARK":
                            handle(event)
                        version = event["object"]["metadata"]["resourceVersion"]
                except (OSError, http.client.HTTPException):
                    time.sleep(1)
        in_background(follow, self.request(path)["metadata"]["resourceVersion"])

    def start_watches(self):
        for path in RECORDED:
            self.watch(path, self.events.append)
        self.watch("/api/v1/services", self.provide_load_balancer)

    def provide_load_balancer(self, event):
        service = event["object"]
        if service["spec"]["type"] == "LoadBalancer" and not service.get("status", {}).get("loadBalancer"):
            path = "/api/v1/namespaces/{namespace}/services/{name}/status".format(**service["metadata"])
            self.request(path, "PATCH", {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.2"}]}}})

    def inject_ca_bundles(self):
        """Does what cert-manager's injector or a chart's post-install Job does."""
        for kind in ("mutating", "validating"):
            path = f"/apis/admissionregistration.k8s.io/v1/{kind}webhookconfigurations"
            for item in self.request(path)["items"]:
                for webhook in item.get("webhooks", []):
                    webhook["clientConfig"].setdefault("caBundle", base64.b64encode(b"injected").decode())
                self.request(f"{path}/{item['metadata']['name']}?fieldManager=injector", "PATCH",
                             {"webhooks": item.get("webhooks")})


class DiscoveryHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        parts = self.path.split("?")[0].strip("/").split("/")
        if len(parts) != 3 or parts[0] != "apis":
            self.send_error(404)
            return
        resource = {"name": "samples", "singularName": "sample", "kind": "Sample", "verbs": ["get"]}
        body = json.dumps({"kind": "APIResourceList", "groupVersion": "/".join(parts[1:]), "resources": [resource]})
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


def serve_api_services(pki):
    """Makes each APIService available that skips TLS verification. charts.sh routes all cluster IPs to this server."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pki / "apiserver.crt", pki / "apiserver.key")
    server = http.server.ThreadingHTTPServer(("", 443), DiscoveryHandler)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.socket.listen(128)
    server.handle_error = lambda *_: None  # Callers of webhooks reject the certificate.
    in_background(server.serve_forever)
