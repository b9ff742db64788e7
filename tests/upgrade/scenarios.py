#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scenarios.py KEDGE [--long | SCENARIO...] : upgrades from the release in OLD_KEDGE, and downgrades to it again.

The scenarios check the promises of docs/how-to/upgrade.md and downgrade.md.
"""
import base64
import json
import pathlib
import random
import re
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import (KEDGE, PREFIX, TWIN, Etcd, Ledger, Member, becomes_healthy, encode,  # noqa: E402
                      old_program, run_all, single, start_hub, status, values, writing)

OLD = old_program()
RELEASES = {program: re.search(r"kedge Version: (\S+)", subprocess.check_output([program, "version"], text=True))[1]
            for program in (OLD, KEDGE)}
OTHER = {OLD: KEDGE, KEDGE: OLD}


def start(server):
    server.start()
    eventually(f"{server.directory.name} starts", lambda: not server.is_running() or status(server))
    require(f"{server.directory.name} runs {RELEASES[server.program]}",
            status(server).get("version") == RELEASES[server.program])


def start_other_release(server):
    server.program = OTHER[server.program]
    start(server)


def read(server, prefix, *flags):
    return {base64.b64decode(pair["key"]).decode().removeprefix(prefix): base64.b64decode(pair["value"]).decode()
            for pair in server.etcdctl("get", "--prefix", prefix, *flags).get("kvs", [])}


def is_refused(reason, function, *arguments):
    try:
        function(*arguments)
    except OSError as error:
        return reason in str(error)
    return False


def noise(size):
    return random.Random(size).randbytes(size // 2).hex()


class Database:
    """What a single server has acknowledged: keys with their history, leases and users."""

    def __init__(self, server):
        self.server, self.login = server, []
        self.keys, self.history, self.leases, self.users = {}, {}, {}, []
        for command in "user add root:secret", "user grant-role root root", "auth enable":
            self.run(*command.split())
        self.login = ["--user=root:secret"]
        self.put("overwritten", "first")

    def run(self, *arguments, stdin=""):
        return self.server.etcdctl(*self.login, *arguments, stdin=stdin)

    def put(self, key, value, *flags):
        self.keys[key] = value
        self.history[self.run("put", key, *flags, stdin=value)["header"]["revision"]] = dict(self.keys)

    def write(self, name):
        """Changes everything, and compacts up to the earlier writes, so that both releases have written the history."""
        self.compacted = max(self.history)
        self.history = {self.compacted: dict(self.keys)}
        self.put("overwritten", name)
        self.put("deleted", name)
        self.run("del", "deleted")
        del self.keys["deleted"]
        if len(self.leases) > 1:
            key, lease = self.leases.popitem()  # the other release has granted it
            self.run("lease", "revoke", f"{lease:x}")
            del self.keys[key]
        lease = self.leases[name + "/leased"] = self.run("lease", "grant", "3600")["ID"]
        self.put(name + "/leased", name, f"--lease={lease:x}")
        self.put(name + "/large", name + noise(100000))
        self.run("compact", "--physical", str(self.compacted))
        self.users.append(name)
        for command in (f"user add {name}:secret", f"role add {name}", f"user grant-role {name} {name}",
                        f"role grant-permission {name} read {name}/ --prefix"):
            self.run(*command.split())
        self.listing = self.run("get", "--prefix", "")

    def check(self, server):
        where = f"{server.directory.name} with {RELEASES[server.program]}"
        require(f"{where} has every key with its revisions and its lease",
                server.etcdctl("get", "--prefix", "", *self.login).get("kvs") == self.listing["kvs"])
        for lease in self.leases.values():
            found = server.etcdctl("lease", "timetolive", f"{lease:x}", *self.login)
            require(f"{where} has the lease: {found}", found["granted-ttl"] == 3600 and found["ttl"] > 0)
        for name in self.users:
            login = f"--user={name}:secret"
            require(f"{where} lets {name} read", "large" in read(server, name + "/", login))
            require(f"{where} restricts {name}", is_refused("permission denied", read, server, "overwritten", login))

    def check_history(self):
        header = self.run("get", "overwritten")["header"]
        for field in "cluster_id", "member_id", "revision":
            require(f"the {field} is unchanged", header[field] == self.listing["header"][field])
        for revision, keys in self.history.items():
            require(f"revision {revision} is intact", read(self.server, "", f"--rev={revision}", *self.login) == keys)
        require("the compaction is kept", is_refused("compacted", self.run, "get", "a", f"--rev={self.compacted - 1}"))


def stored_data(site):
    """Each release opens what the other one has left after a stop and after a kill, and restores its snapshots."""
    site.program, site.flags = OLD, {"single": ["--bcrypt-cost=4"]}
    server = single(site)
    database = Database(server)
    for step, end in enumerate((server.stop, server.stop, server.kill, server.kill)):
        database.write(f"step{step}")
        snapshot = site.directory / f"snapshot-{step}"
        server.must("snapshot", "save", snapshot)
        end()
        start_other_release(server)
        database.check(server)
        database.check_history()
        server.must("check")

        restored = Member(site, f"restored-{step}")
        restored.program = server.program
        restored.must("snapshot", "restore", snapshot)
        start(restored)
        database.check(restored)
        restored.kill()


def change_release(site, machine, ledger):
    """The peer of a member writes in the meantime, so that the member has to catch up."""
    peer = {site.a: site.b, site.b: site.a}.get(machine)
    machine.stop()
    if peer:
        ledger.write(peer, 1)
    machine.program = OTHER[machine.program]
    machine.start()
    site.in_sync()


def check_replication(site, hub, ledger):
    leader, follower = site.in_sync()
    follower.put(PREFIX + "deleted")
    ledger.write(follower, 1)
    ledger.check(hub, TWIN)
    leader.call("kv/deleterange", key=encode(PREFIX + "deleted"))
    ledger.write(leader, 1)
    eventually("the hub has exactly the ledger", lambda: values(hub, TWIN + PREFIX) == ledger.entries)
    for member in leader, follower:
        require(f"{member.directory.name} has exactly the ledger", values(member, PREFIX) == ledger.entries)
    for server in hub, leader:
        server.call("kv/compaction", revision=server.revision(), physical=True)


def pair(site, order):
    """A pair, its witness and its hub change release one at a time under load: up in this order, and then down.

    While the members differ, each of them takes over from the other after a kill, and by a switchover."""
    site.program = OLD
    hub = start_hub(site)
    a, b = site.create(witness=True, hub=hub)
    machines = {"leader": a, "follower": b, "hub": hub, "witness": site.witness}
    ledger, acknowledged = Ledger(), set()
    check_replication(site, hub, ledger)
    for name in order.split(",") * 2:
        with writing((a, b), acknowledged):
            change_release(site, machines[name], ledger)
            is_newly_mixed = a.program != b.program and machines[name] in (a, b)
            for member in (a, b) if is_newly_mixed else (a,):
                check_replication(site, hub, ledger)
                if name != "hub":
                    site.lead(member)
                    site.fail_over()
                    check_replication(site, hub, ledger)
                    site.lead(member)
            site.lead(a)
        for member in a, b:
            lost = acknowledged - values(member, "/load/").keys()
            require(f"after the change of the {name}, no write is lost: {lost}", not lost)
            require(f"there is no incident: {member.incidents()}", not member.incidents())
            require("no database was set aside", not list(member.directory.glob("kedge.db.apart-*")))
        becomes_healthy(a, b, hub)
    require("the load has run", acknowledged)
    for server in a, b, hub:
        server.must("check")


class Link:
    """A site, its twin, and the data of the ConfigMaps that both must have."""

    def __init__(self, site, hub, store, name, program):
        self.hub, self.store, self.site, self.name = hub, store, Member(site, name), name
        self.twin, self.expected = "/sites/" + name, {}
        self.site.program = program
        hub.invite(self.site, name)
        start(self.site)
        self.sides = {"site": (self.site, PREFIX), "hub": (store, self.twin + PREFIX)}

    def put(self, side, name, **data):
        server, prefix = self.sides[side]
        server.etcdctl("put", prefix + name, stdin=json.dumps({
            "kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": name, "namespace": "shop", "uid": name},
            "data": data}, separators=(",", ":")))
        self.expected[name] = data

    def delete(self, side, name):
        server, prefix = self.sides[side]
        server.etcdctl("del", prefix + name)
        del self.expected[name]

    def differences(self):
        at_site, at_hub = (read(*side) for side in self.sides.values())
        return [name for name in {*at_site, *at_hub, *self.expected} if at_site.get(name) != at_hub.get(name) or
                json.loads(at_site.get(name, "{}")).get("data") != self.expected.get(name)]

    def require(self, what, condition):
        eventually(f"hub {RELEASES[self.hub.program]}, site {RELEASES[self.site.program]}: {what}", condition)

    def converges(self):
        self.require("the site is in sync", lambda: [row["state"] for row in status(self.site)["peers"]] == ["even"])
        if not happens(lambda: not self.differences()):
            require(f"both sides have every acknowledged write: {self.differences()}", False)

    def has_conflicts(self, *names):
        for server, flags in (self.site, []), (self.hub, ["--site", self.name]):
            self.require(f"{server.directory.name} lists the conflicts {names}", lambda: names == tuple(
                entry["key"].split("/")[-1] for entry in server.ask("conflicts", "list", *flags)["conflicts"]
                if entry["state"] == "open"))


def leave_work(link, name):
    """Leaves a conflict, a deletion that needs approval, and a pause with unsent writes on both sides."""
    namespace = "/registry/namespaces/" + name
    link.site.etcdctl("put", namespace, "kept")
    link.site.etcdctl("put", f"/registry/pods/{name}/a", "kept")
    for suffix in "conflict", "merged", "deleted-at-site", "deleted-at-hub":
        link.put("site", f"{name}-{suffix}", a="0", b="0")
    link.converges()
    link.store.etcdctl("del", link.twin + namespace)
    link.require("the site holds the deletion", lambda: link.site.ask("pending", "list")["pending"])
    pause(link)
    for side in link.sides:
        link.put(side, name + "-conflict", a=side, b="0")
    link.site.must("resume")
    link.has_conflicts(name + "-conflict")
    pause(link)
    link.put("site", name + "-merged", a="site", b="0")
    link.put("hub", name + "-merged", a="0", b="hub")
    link.expected[name + "-merged"] = {"a": "site", "b": "hub"}
    for side in link.sides:
        link.delete(side, f"{name}-deleted-at-{side}")
        link.put(side, "large-from-" + side, a=noise(300000 + 2 * len(link.expected)))


def pause(link):
    link.site.must("pause")
    link.require("the site disconnects", lambda: any(
        row["site"] == link.name and row["state"] == "not linked" for row in status(link.hub)["sites"]))


def finish_work(link, name):
    link.site.must("resume")
    link.require("the unsent writes arrive", lambda: set(link.differences()) <= {name + "-conflict"})
    link.has_conflicts(name + "-conflict")
    # Only the sync state has the value that lost the conflict.
    shown = json.loads(read(link.site, PREFIX)[name + "-conflict"])["data"]["a"]
    hidden, writer = ("hub", "hub") if shown == "site" else ("site", link.name)
    link.site.must("conflicts", "resolve", f"configmaps/shop/{name}-conflict", "--take", writer)
    link.expected[name + "-conflict"]["a"] = hidden
    pending = [entry["key"] for entry in link.site.ask("pending", "list")["pending"]]
    require(f"the deletion is still pending: {pending}", pending == ["namespaces/" + name])
    link.site.must("pending", "reject", "--all")
    link.require("the rejection restores the namespace",
                 lambda: read(link.store, link.twin + "/registry/namespaces/").get(name) == "kept")
    link.converges()
    link.has_conflicts()


def check_new_site(link):
    """A site syncs after its join. If the hub then drops a namespace, the site keeps its objects."""
    outside = "/registry/configmaps/other/"
    link.site.etcdctl("put", outside + "a", "kept")
    link.require("the hub has all namespaces", lambda: read(link.store, link.twin + outside))
    link.hub.must("site", "set", link.name, "--namespaces", "shop")
    link.require("the hub drops a namespace", lambda: not read(link.store, link.twin + outside))
    for side in link.sides:
        link.put(side, side, a="1")
    link.converges()
    require("the site keeps the namespace", read(link.site, outside) == {"a": "kept"})
    link.site.stop()


def hub_and_site(site, kind, first):
    """The hub and the site are upgraded, and then downgraded, each time with unfinished work. `first` begins."""
    site.program = OLD
    if kind == "etcd":
        store = Etcd(site, "etcd")
        store.start()
        hub = start_hub(site, "--sync-etcd", store.address)
        eventually("the hub can use etcd", lambda: status(hub).get("etcd") == "good")
    else:
        store = hub = start_hub(site)
    link = Link(site, hub, store, "shop", OLD)
    for step, server in enumerate(([hub, link.site] if first == "hub" else [link.site, hub]) * 2):
        leave_work(link, f"step{step}")
        server.stop()
        start_other_release(server)
        link.require("the pause is kept", lambda: "paused" in status(link.site)["hub"])
        finish_work(link, f"step{step}")
        if hub.program != link.site.program:
            check_new_site(Link(site, hub, store, f"new{step}", link.site.program))
    for server in hub, link.site:
        server.must("check")


# The short scenarios mix the releases in both directions. The others change the machines in another order.
SHORT = ["stored_data", "hub_and_site:sqlite:hub", "hub_and_site:etcd:site", "pair:follower,hub,leader,witness"]
LONG = [*SHORT, "hub_and_site:sqlite:site", "hub_and_site:etcd:hub", "pair:witness,leader,follower,hub"]

sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SHORT))
