# SPDX-License-Identifier: Apache-2.0
"""The applications that users create, change and delete, and the objects that must exist after each of these acts."""
import base64
import dataclasses

from api import CLAIM, GROUP, owner_reference, path

FINALIZER = GROUP + "/cleanup"
CLAIM_SPEC = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
WIDGET_DEFINITION = {
    "group": GROUP, "scope": "Namespaced", "names": {"kind": "Widget", "plural": "widgets"},
    "versions": [{"name": "v1", "served": True, "storage": True,
                  "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}


@dataclasses.dataclass
class Expected:
    owner: tuple = None  # its kind and name
    uid: str = None  # unknown until the test has seen an object that a controller creates
    spec: dict = dataclasses.field(default_factory=dict)


class Application:
    """A root object of the kind KIND, and its dependents. Each act returns its description."""
    KIND, SIZE_FIELD = None, "replicas"
    UNTRACKED = ()  # dependents that controllers may replace

    def __init__(self, name, random):
        self.name, self.random, self.root = name, random, (self.KIND, name)
        self.objects = {}  # an Expected for each kind and name
        self.deleted = set()  # the UIDs whose deletion a user has asked for, directly or through an owner
        self.size, self.is_removed = random.randint(1, 2), False

    def add(self, api, kind, name, owner=None, finalizers=(), **fields):
        references = [owner_reference(*owner, self.objects[owner].uid)] if owner else []
        uid = api.create(kind, name, {"ownerReferences": references, "finalizers": finalizers}, **fields)
        self.objects[kind, name] = Expected(owner, uid)
        return kind, name

    def drop(self, key, cascades=True):
        self.deleted.add(self.objects.pop(key).uid)
        for dependent in [other for other, expected in self.objects.items() if expected.owner == key]:
            if cascades:
                self.drop(dependent)
            else:
                self.objects[dependent].owner = None

    def pod_count(self):
        return self.size if "Pod" in self.UNTRACKED and self.root in self.objects else 0

    def pod_spec(self, **more):
        return {self.SIZE_FIELD: self.size, "template": {
            "metadata": {"labels": {"app": self.name}}, "spec": {"containers": [{"name": "c", "image": "c"}], **more}}}

    def selector(self):
        return {"selector": {"matchLabels": {"app": self.name}}}

    def act(self, api):
        if self.root not in self.objects:
            return self.remove(api)
        if self.random.random() < 0.5:
            return self.scale(api, self.random.choice([size for size in (1, 2, 3) if size != self.size]))
        return self.delete(api, self.random.choice(["Background", "Foreground", "Orphan"]))

    def scale(self, api, size):
        before, self.size = self.size, size
        self.objects[self.root].spec = {self.SIZE_FIELD: size}
        api.patch(*self.root, spec=self.objects[self.root].spec)
        return f"scale from {before} to {size}"

    def delete(self, api, propagation):
        api.delete(*self.root, propagation)
        self.drop(self.root, propagation != "Orphan")
        self.is_removed = not self.objects and propagation != "Orphan"
        return f"delete ({propagation})"

    def remove(self, api):
        """Deletes what the root object has left behind."""
        for key in sorted(key for key, expected in self.objects.items() if not expected.owner):
            api.delete(*key)
            self.drop(key)
        for kind in self.UNTRACKED:
            api.request("DELETE", f"{path(kind)}?labelSelector=app%3D{self.name}")
        self.is_removed = True
        return "delete the remaining objects"


class Database(Application):
    KIND, UNTRACKED = "StatefulSet", ("ControllerRevision", "Pod")

    def create(self, api, **retention):
        self.retention = {when: self.random.choice(["Delete", "Retain"]) for when in ("whenDeleted", "whenScaled")}
        self.retention.update(retention)
        self.add(api, *self.root, spec={
            **self.pod_spec(), **self.selector(), "podManagementPolicy": "Parallel",
            "persistentVolumeClaimRetentionPolicy": self.retention,
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM_SPEC}]})
        self.expect_claims()
        return f"create with {self.size} replicas and {self.retention}"

    def claim(self, ordinal):
        return CLAIM, f"data-{self.name}-{ordinal}"

    def expect_claims(self):
        owner = self.root if self.retention["whenDeleted"] == "Delete" else None
        for ordinal in range(self.size):
            self.objects.setdefault(self.claim(ordinal), Expected(owner))

    def scale(self, api, size):
        if self.retention["whenScaled"] == "Delete":
            for ordinal in range(size, self.size):
                self.drop(self.claim(ordinal))
        description = super().scale(api, size)
        self.expect_claims()
        return description


class Web(Application):
    KIND, UNTRACKED = "Deployment", ("ReplicaSet", "Pod")

    def create(self, api):
        self.add(api, *self.root, spec=self.pod_spec() | self.selector())
        self.add(api, "ConfigMap", self.name + "-settings", self.root)
        return "create"


class Batch(Application):
    KIND, SIZE_FIELD, UNTRACKED = "Job", "parallelism", ("Pod",)

    def create(self, api):
        spec = self.pod_spec(restartPolicy="Never") | {"completions": 100, "backoffLimit": 1000}
        self.add(api, *self.root, spec=spec)
        self.add(api, CLAIM, self.name + "-results", self.root, spec=CLAIM_SPEC)
        return "create"

    def pod_count(self):
        """The Job controller waits for up to several minutes before it replaces a Pod."""
        return 0


class Custom(Application):
    KIND = "Widget"

    def create(self, api):
        self.add(api, *self.root, finalizers=self.random.choice([[], [FINALIZER]]), spec={"replicas": self.size})
        part = self.add(api, "Widget", self.name + "-part", self.root, [FINALIZER])
        self.add(api, CLAIM, self.name + "-data", part, spec=CLAIM_SPEC)
        self.add(api, "ConfigMap", self.name + "-settings", self.root)
        return "create"


class Ballast(Application):
    """Incompressible Secrets that make a transfer long. Their keys sort between claims and StatefulSets."""

    def create(self, api, count, size):
        for index in range(count):
            data = base64.b64encode(self.random.randbytes(size)).decode()
            self.add(api, "Secret", f"{self.name}-{index}", data={"data": data})
        return f"create {count} Secrets of {size} bytes"
