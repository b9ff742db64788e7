# SPDX-License-Identifier: Apache-2.0
"""A client of one API server, for the kinds that the test uses."""
import http.client
import json
import ssl
import time

from checks import PATIENCE_S, Failed

NAMESPACE = "shop"
GROUP = "workshop.example"  # Its keys sort after those of the objects that a Widget owns.
CLAIM, VOLUME = "PersistentVolumeClaim", "PersistentVolume"
VERSIONS = {"Widget": GROUP + "/v1", "Job": "batch/v1", "CustomResourceDefinition": "apiextensions.k8s.io/v1",
            **dict.fromkeys(["StatefulSet", "Deployment", "ReplicaSet", "ControllerRevision"], "apps/v1")}
CLUSTER_SCOPED = {VOLUME, "Namespace", "CustomResourceDefinition"}
METADATA_ONLY = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"


def path(kind, name="", namespace=NAMESPACE):
    """Without a namespace, it is the path of a list of all namespaces."""
    root = "/apis/" + VERSIONS[kind] if kind in VERSIONS else "/api/v1"
    scope = "" if kind in CLUSTER_SCOPED or not namespace else "/namespaces/" + namespace
    return f"{root}{scope}/{kind.lower()}s/{name}".rstrip("/")


def owner_reference(kind, name, uid):
    return {"apiVersion": VERSIONS[kind], "kind": kind, "name": name, "uid": uid, "blockOwnerDeletion": True}


class Api:
    def __init__(self, name, address, pki):
        context = ssl.create_default_context(cafile=pki / "ca.crt")
        context.load_cert_chain(pki / "admin.crt", pki / "admin.key")
        self.name, self.connection = name, http.client.HTTPSConnection(address, context=context, timeout=PATIENCE_S)

    def request(self, method, target, body=None, tolerated=(), accept="application/json"):
        """Repeats the request while the store is unavailable. Returns None for a status in `tolerated`."""
        headers = {"Accept": accept, "User-Agent": "test",
                   "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"}
        deadline = time.monotonic() + PATIENCE_S
        while True:
            try:
                self.connection.request(method, target, body and json.dumps(body).encode(), headers)
                response = self.connection.getresponse()
                status, text = response.status, response.read()
            except (OSError, http.client.HTTPException) as error:
                self.connection.close()
                status, text = 503, str(error)
            if status < 300:
                return json.loads(text)
            if status in tolerated:
                return None
            if (status < 500 and status != 429) or time.monotonic() > deadline:
                raise Failed(f"{method} {target} fails at the {self.name} with status {status}: {text[:300]}")
            time.sleep(0.2)

    def get(self, kind, name):
        return self.request("GET", path(kind, name), tolerated=[404])

    def list(self, kind, namespace=NAMESPACE):
        accept = METADATA_ONLY if kind in ("Secret", "Pod") else "application/json"
        return self.request("GET", path(kind, "", namespace), accept=accept)["items"] or []

    def create(self, kind, name, metadata=None, **fields):
        """Returns the UID. The object can exist already if the response to an earlier attempt was lost."""
        body = {"apiVersion": VERSIONS.get(kind, "v1"), "kind": kind, "metadata": {"name": name, **(metadata or {})}}
        created = self.request("POST", path(kind), body | fields, [409]) or self.request("GET", path(kind, name))
        return created["metadata"]["uid"]

    def patch(self, kind, name, tolerated=(), **fields):
        self.request("PATCH", path(kind, name), fields, tolerated)

    def delete(self, kind, name, propagation="Background"):
        self.request("DELETE", path(kind, name), {"propagationPolicy": propagation}, [404])
