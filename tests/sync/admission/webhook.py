# SPDX-License-Identifier: Apache-2.0
"""An admission webhook that denies the image `forbidden`, and adds a sidecar to Pods with the label `inject`."""
import base64
import http.server
import json
import ssl
import subprocess
import threading
import time

DENIAL = "images must come from\nthe shop's registry"
SIDECAR = [{"op": "add", "path": "/spec/containers/-", "value": {"name": "sidecar", "image": "sidecar"}}]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        self.server.requests.append(request)
        response = {"uid": request["uid"], "allowed": True}
        if self.path.startswith("/hang"):
            time.sleep(5)
        elif self.path.startswith("/mutate"):
            response |= {"patchType": "JSONPatch", "patch": base64.b64encode(json.dumps(SIDECAR).encode()).decode()}
        elif '"forbidden"' in json.dumps(request["object"].get("spec")):
            response |= {"allowed": False, "status": {"code": 403, "message": DENIAL}}
        body = json.dumps(review | {"response": response}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
                         % (len(body), body))


class Webhook(http.server.ThreadingHTTPServer):
    def __init__(self, directory):
        super().__init__(("127.0.0.1", 0), Handler)
        self.requests, self.certificate, key = [], directory / "webhook.crt", directory / "webhook.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=webhook", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", self.certificate],
                       check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, key)
        self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """An API server closes the connection when its timeout ends."""

    def entry(self, name, namespace, path="/", resources=("*",), **fields):
        """Returns an element of `webhooks` for the objects of one namespace."""
        return {"name": name + ".example.com", "sideEffects": "None", "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": f"https://127.0.0.1:{self.server_port}{path}",
                                 "caBundle": base64.b64encode(self.certificate.read_bytes()).decode()},
                "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
                "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["CREATE", "UPDATE"],
                           "resources": list(resources)}], **fields}

    def tried(self, namespace):
        """Returns the resources for which kedge has sent dry runs."""
        return {request["resource"]["resource"] + "/" * ("subResource" in request) + request.get("subResource", "")
                for request in self.requests if request["dryRun"] and request.get("namespace") == namespace
                and request["userInfo"]["username"] == "kedge:sync"}
