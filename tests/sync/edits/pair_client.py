# SPDX-License-Identifier: Apache-2.0
"""Requests for single objects, as kubectl and Helm send them."""
import http.client
import json
import time

from checks import PATIENCE_S, Failed, happens, require
from pair_changes import Rejected, changed, drop, put
from pair_fields import IGNORED, LAST_APPLIED, LIST_KEYS
from pair_kinds import DEFINITION, KINDS

# How an object was created. With "cleared", it was applied client-side, and its managedFields were then removed.
MODES = "server-side", "client-side", "create", "cleared"
HELM, KUBECTL_APPLY = "helm", "kubectl-client-side-apply"
MERGE_PATCH, STRATEGIC_PATCH = "merge-patch+json", "strategic-merge-patch+json"


def send(api, method, target, body=None, media="json"):
    """Unlike Api.request(), this sends every type of patch, and reports why an object is invalid."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            api.connection.request(method, target, body and json.dumps(body).encode(),
                                   {"Content-Type": "application/" + media})
            response = api.connection.getresponse()
            status, text = response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            api.connection.close()
            status, text = 503, str(error)
        if status < 300:
            return json.loads(text)
        if status in (403, 422):
            raise Rejected(json.loads(text)["message"])
        if (status < 500 and status != 429) or time.monotonic() > deadline:
            raise Failed(f"{method} {target} fails at the {api.name} with status {status}: {text[:300]}")
        time.sleep(0.2)


def collection(name, namespace):
    kind = KINDS[name]
    root = "/api/v1" if kind.api_version == "v1" else "/apis/" + kind.api_version
    scope = "/namespaces/" + namespace if kind.is_namespaced else ""
    return f"{root}{scope}/{kind.plural or (kind.kind or name).lower() + 's'}"


def merge_key(name, elements):
    """The field by which a strategic merge patch identifies the elements of a list, if it does not replace the list."""
    if name == "ports":
        return "containerPort" if any("containerPort" in each for each in elements) else "port"
    return None if name == "taints" else LIST_KEYS.get(name)


def patch_between(old, new, is_strategic):
    """Returns a patch that sets everything in `new`, and removes what only `old` has."""
    patch = dict.fromkeys(old.keys() - new.keys())
    for name, value in new.items():
        if isinstance(value, dict):
            patch[name] = patch_between(old.get(name, {}), value, is_strategic)
        elif isinstance(value, list) and is_strategic and (key := merge_key(name, value + old.get(name, []))):
            earlier = {each[key]: each for each in old.get(name, [])}
            patch[name] = [patch_between(earlier.pop(each[key], {}), each, True) for each in value]
            patch[name] += [{key: each, "$patch": "delete"} for each in earlier]
            if value:
                patch["$setElementOrder/" + name] = [{key: each[key]} for each in value]
        else:
            patch[name] = value
    return patch


def annotated(manifest):
    return changed(manifest, lambda value: value["metadata"].setdefault("annotations", {}).update(
        {LAST_APPLIED: json.dumps(manifest, sort_keys=True)}))


class Handle:
    """One object at one API server. `value` is the version that the client has seen last."""

    def __init__(self, api, kind, mode, namespace, name, value=None):
        self.api, self.kind, self.mode, self.value = api, kind, mode, value
        self.name = f"gadgets.{name}.example.com" if kind == DEFINITION else name
        self.collection = collection(kind, namespace)
        self.path = f"{self.collection}/{self.name}"
        self.manifests = []  # the manager of each manifest that this client has applied

    def named(self, manifest, suffix=""):
        name = self.name + suffix
        group = [put("spec group", name.split(".", 1)[1])] if self.kind == DEFINITION and "spec" in manifest else []
        return changed(manifest, put("metadata name", name), *group)

    def read(self):
        self.value = send(self.api, "GET", self.path)

    def create(self, manifest):
        if self.mode == "server-side":
            self.apply_server_side(HELM, manifest)
        else:
            manager, manifest = ("kubectl-create", manifest) if self.mode == "create" else (
                KUBECTL_APPLY, annotated(manifest))
            self.value = send(self.api, "POST", f"{self.collection}?fieldManager={manager}", self.named(manifest))
        if self.mode == "cleared":
            self.patch("kubectl-patch", {"metadata": {"managedFields": [{}]}}, media=MERGE_PATCH)
        if self.kind == DEFINITION:
            require(f"{self.name} is established", happens(self.is_established, pause_s=0.02))

    def is_established(self):
        self.read()
        return any((each["type"], each["status"]) == ("Established", "True")
                   for each in self.value["status"].get("conditions") or [])

    def patch(self, manager, body, subresource="", media=STRATEGIC_PATCH):
        media = MERGE_PATCH if media == STRATEGIC_PATCH and KINDS[self.kind].is_custom else media
        force = "&force=true" if media.startswith("apply") else ""
        self.value = send(self.api, "PATCH", f"{self.path}{subresource}?fieldManager={manager}{force}", body, media)
        if subresource == "/scale":
            self.read()

    def edit(self, manager, *changes):
        """Has the effect of `kubectl edit`, and of the commands that read an object and send a patch."""
        old = changed(self.value, drop("status"), drop("metadata managedFields"), drop("metadata resourceVersion"))
        self.patch(manager, patch_between(old, changed(old, *changes), False), media=MERGE_PATCH)

    def apply_server_side(self, manager, manifest):
        self.patch(manager, self.named(manifest), media="apply-patch+yaml")
        self.manifests.append(manager)

    def apply_client_side(self, manifest):
        last = json.loads(self.value["metadata"].get("annotations", {}).get(LAST_APPLIED, "{}"))
        patch = patch_between(last, annotated(manifest), not KINDS[self.kind].is_custom)
        self.patch(KUBECTL_APPLY, self.named(patch))
        self.manifests.append(KUBECTL_APPLY)

    def apply(self, manifest):
        """Applies a whole manifest with the tool that the object's owner uses."""
        if self.mode == "server-side":
            self.apply_server_side(HELM, manifest)
        else:
            self.apply_client_side(manifest)

    def validate(self):
        """Raises Rejected unless the object passes a dry-run update and a dry-run creation."""
        send(self.api, "PUT", self.path + "?dryRun=All", self.value)
        metadata = {key: value for key, value in self.value["metadata"].items() if ("metadata", key) not in IGNORED}
        duplicate = self.named(self.value | {"metadata": metadata}, "-copy")
        if duplicate["kind"] == "Service":
            for name in "clusterIP", "clusterIPs", "healthCheckNodePort":
                duplicate["spec"].pop(name, None)
            for port in duplicate["spec"]["ports"]:
                port.pop("nodePort", None)
        elif self.kind == "Job":
            duplicate["spec"]["manualSelector"] = True
        send(self.api, "POST", self.collection + "?dryRun=All", duplicate)
