# SPDX-License-Identifier: Apache-2.0
"""The cluster of volumes.py. It also has a provisioner and the namespace controller."""
import subprocess
import time

import stores
from api import CLAIM, NAMESPACE, VOLUME, Api, path
from checks import PATIENCE_S, Failed, require
from cluster import Cluster
from programs import CONTROLLERS, Program, build
from volume_oracle import POLICY, Oracle, is_released, is_retained

CLASS = "directories"
# A user's request can meet a missing object, a terminating namespace, a newer version, or a refusal by kedge.
REFUSALS = 403, 404, 409, 500


class Provisioner(Program):
    def __init__(self, machines):
        super().__init__(machines, "provisioner")
        self.program = build("provisioners/build.sh", "directories")[-1]
        self.journal = machines.directory / "deletions.log"
        self.directory.mkdir()
        self.journal.touch()

    def start(self, api_server):
        self.spawn(self.program, "--kubeconfig", api_server.directory / "pki/admin.conf", "--root", self.directory,
                   "--journal", self.journal)

    def directories(self):
        return {directory.name for directory in self.directory.iterdir()}


class VolumeCluster(Cluster):
    def __init__(self, machines, site, hub, random, term_s):
        super().__init__(machines, site, hub, random)
        self.controllers.names = *CONTROLLERS, "namespace"
        self.provisioner = Provisioner(machines)
        self.oracle = Oracle(self.provisioner, term_s, self.note)
        self.namespaces = []  # those of this round
        # Release 0.7.0 lacks the option and `kedge undelete`. It must get far enough to lose files.
        self.keeps_volumes = "--keep-volumes" in subprocess.check_output([machines.program, "serve", "--help"],
                                                                         text=True)
        for member in site.members if self.keeps_volumes else []:
            member.flags = [*member.flags, "--keep-volumes", f"{term_s}s"]

    def populate(self):
        self.at_site.request("POST", "/apis/storage.k8s.io/v1/storageclasses",
                             {"metadata": {"name": CLASS}, "provisioner": "directories.kedge.invalid"}, [409])
        self.oracle.start(Api("site", self.api_server.address, self.api_server.directory / "pki"))

    def restart_controllers(self):
        self.provisioner.kill()
        self.provisioner.start(self.api_server)
        super().restart_controllers()

    def ask(self, api, method, target, body):
        """Makes a user's request, and returns whether it has succeeded."""
        succeeded = api.request(method, target, body, REFUSALS) is not None
        details = body["metadata"]["name"] if method == "POST" else body
        self.note(f"user at the {api.name}: {method} {target} {details}{'' if succeeded else ': refused'}")
        return succeeded

    def edit_volume(self, api, volume, policy, annotations=None):
        """The request fails if the volume has changed, so the oracle knows which state the user has edited."""
        self.oracle.user_asks(volume, policy)
        metadata = {"resourceVersion": volume["metadata"]["resourceVersion"], "annotations": annotations or {}}
        self.ask(api, "PATCH", path(VOLUME, volume["metadata"]["name"]),
                 {"metadata": metadata, "spec": {POLICY: policy}})

    def undelete_command(self, api):
        """The server of that side, and the first words of the command."""
        if api is self.at_site:
            return self.site.server, ["undelete"]
        return self.hub.server, ["undelete", "--site", "shop"]

    def deleted_keys(self, api):
        """After a kill or a restore, a hub on etcd answers only when the lease of its earlier run has ended."""
        server, words = self.undelete_command(api)
        stores.succeeds(server, *words)
        return {entry["key"].removeprefix("/registry/") for entry in server.ask(*words)["deleted"]}

    def undelete(self, api, key):
        """Returns whether it has succeeded. The command refuses, for example, if another claim has the name."""
        server, words = self.undelete_command(api)
        done = server.command(*words, key)
        self.note(f"user at the {api.name}: undelete {key}: status {done.returncode} {done.stdout!r} {done.stderr!r}")
        require(f"kedge undelete {key} succeeds or refuses: {done.stderr}", done.returncode in (0, 1))
        self.oracle.counts["undeletes"] += done.returncode == 0
        return done.returncode == 0

    def volume_names(self):
        return {volume["metadata"]["name"] for api in (self.at_site, self.at_twin) for volume in api.list(VOLUME)}

    def restore(self, store):
        """The controllers of a site restart, as the manual says. The link stays cut."""
        self.link.cut()
        with self.oracle.lock:
            if store is self.site:
                self.controllers.kill()
                self.provisioner.kill()
                self.oracle.judge_deletions()
                self.oracle.note_site_restore()
            before = self.volume_names()
            store.restore()
            self.oracle.excuse_orphans(before, self.volume_names())
        if store is self.site:
            self.restart_controllers()

    def wait_for(self, remaining):
        """Waits until the function returns no description of remaining work."""
        deadline = time.monotonic() + self.oracle.term_s + PATIENCE_S
        while True:
            found = remaining()
            self.oracle.check()
            if not found:
                return
            if time.monotonic() > deadline:
                raise Failed("\n  ".join(found))
            time.sleep(0.5)

    def delete_claims(self):
        """Returns descriptions of the objects that it has found."""
        found = [path(kind, item["metadata"]["name"], item["metadata"]["namespace"]) for kind in
                 ("StatefulSet", CLAIM) for item in self.at_site.list(kind, None)
                 if item["metadata"]["namespace"] != NAMESPACE]
        for target in found:
            self.ask(self.at_site, "DELETE", target, {})
        return [target + " is not deleted" for target in found]

    def leftovers(self):
        return self.delete_claims() + self.oracle.leftovers(self.at_site.list(VOLUME))

    def free_retained_volumes(self):
        volumes = self.at_site.list(VOLUME)
        for volume in volumes:
            if is_retained(volume) and is_released(volume):
                self.edit_volume(self.at_site, volume, "Delete")
        return self.leftovers() + [volume["metadata"]["name"] + " is not freed" for volume in volumes]

    def recover(self):
        self.link.open()
        self.synchronize()
        self.synchronize()  # for what the first call has approved
        self.restart_controllers()

    def drain(self, is_offline):
        """Deletes all claims, and waits until no volume is left. Retained volumes first outlast the others."""
        if is_offline:
            self.link.cut()
        self.note(f"all claims are deleted {'during an outage' if is_offline else 'with the link open'}")
        self.wait_for(self.leftovers)
        self.link.open()
        self.synchronize()
        self.wait_for(self.leftovers)
        self.wait_for(self.free_retained_volumes)
        for namespace in self.namespaces:
            self.ask(self.at_site, "DELETE", path("Namespace", namespace), {})
        with self.oracle.lock:
            self.oracle.judge_deletions()
