# SPDX-License-Identifier: Apache-2.0
"""The two kinds of hub and the two kinds of site, with the manual's procedures for restoring and replacing them."""
import shutil
import subprocess

from checks import eventually
from machines import TWIN, Etcd, Hub, Member, get, status
from ports import free_address
from programs import build


def start(member):
    member.start()
    eventually(f"{member.directory.name} starts", lambda: status(member))


def succeeds(member, *command):
    eventually(f"kedge {command} succeeds", lambda: member.command(*command).returncode == 0)


def snapshot_of(member):
    return member.directory.with_suffix(".snapshot")


def restore(member, *flags):
    member.kill()
    old = member.directory.rename(member.directory.with_suffix(".old"))
    member.must("snapshot", "restore", snapshot_of(member), *flags)
    for identity in "sync", "pair":
        if (old / identity).exists():
            shutil.copytree(old / identity, member.directory / identity)
    shutil.rmtree(old)
    start(member)


def destroy(member):
    member.kill()
    shutil.rmtree(member.directory)


class Store:
    """`server` is the kedge that runs sync, and `backend` serves the site's keys below PREFIX."""
    PREFIX = ""

    def save(self):
        self.server.must("snapshot", "save", snapshot_of(self.server))

    def restore(self):
        restore(self.server)

    def prepare_crash(self):
        """Only a pair needs this step."""

    def crash(self):
        self.server.kill()
        start(self.server)

    def link_status(self):
        found = status(self.server)
        return (found.get("sites") or found.get("peers") or [{}])[0]

    def comparisons(self):
        lines = get(self.server, "metrics").splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("kedge_sync_comparisons_total"))

    def is_in_sync(self):
        return self.link_status().get("state") == "even"

    def has_credential(self):
        return status(self.server).get("api-credential") == "ready"

    def await_credential(self):
        eventually("the site has a credential for its API server", self.has_credential)


class SqliteHub(Store):
    PREFIX = TWIN

    def __init__(self, machines):
        self.server = self.backend = Hub(machines)

    def start(self):
        start(self.server)

    def forget_log(self):
        self.save()
        self.restore()


class EtcdHub(SqliteHub):
    def __init__(self, machines):
        super().__init__(machines)
        self.backend = Etcd(machines, "etcd")
        self.server.flags += ["--sync-etcd", "http://" + self.backend.address]

    def start(self):
        self.backend.start()
        start(self.server)

    def save(self):
        self.backend.etcdctl("snapshot", "save", snapshot_of(self.backend))

    def restore(self):
        self.server.kill()
        destroy(self.backend)
        subprocess.run([build("build-etcdutl.sh")[-1], "snapshot", "restore", snapshot_of(self.backend), "--data-dir",
                        self.backend.directory, "--bump-revision", "1000000000", "--mark-compacted"],
                       check=True, capture_output=True)
        self.start()

    def forget_log(self):
        self.crash()


class SingleSite(Store):
    def __init__(self, machines):
        self.server = self.backend = Member(machines, "site")
        self.members = [self.server]

    def join(self, token):
        succeeds(self.server, "join", token)
        start(self.server)


class PairSite(Store):
    """A pair without a witness, so only the first member can take over. That member leads between the faults."""

    def __init__(self, machines):
        self.members = self.first, self.second = Member(machines, "first"), Member(machines, "second")
        self.server = self.backend = self.first

    def join(self, token):
        succeeds(self.first, "join", token)
        token = self.first.ask("pair", "create", "--address", free_address())["token"]
        start(self.first)
        self.second.must("pair", "join", token)
        self.rejoin()

    def lead(self, leader):
        def leads():
            if {member.role() for member in self.members} != {"leads", "follows"}:
                return False
            if leader.role() == "leads":
                return True
            leader.command("pair", "switchover")
            return False
        eventually(f"the {leader.directory.name} member leads a pair that is in sync", leads)
        self.server = leader

    def lead_alone(self, member):
        def leads():
            member.command("pair", "promote")
            return member.role() == "leads alone"
        eventually(f"the {member.directory.name} member leads alone", leads)

    def rejoin(self):
        self.second.start()
        self.lead(self.first)

    def restore(self):
        self.second.kill()
        restore(self.first)
        self.rejoin()
        self.first.command("pair", "acknowledge")

    def prepare_crash(self):
        self.lead(self.second)

    def crash(self):
        self.second.kill()
        eventually("the first member takes over", lambda: self.first.role() == "leads alone")
        self.rejoin()

    def replace_leader(self):
        destroy(self.second)
        eventually("the first member takes over", lambda: self.first.role() == "leads alone")
        self.second.must("pair", "join", self.first.replacement_token())
        self.rejoin()
