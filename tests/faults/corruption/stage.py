# SPDX-License-Identifier: Apache-2.0
"""What a seed stands for: the servers, their workload and the faults."""
import json
import random
import shutil
import time

from checks import happens, require
from client import Client
from damage import KINDS, Damage
from machines import PREFIX, TWIN, Hub, Member
from oracle import History

LOCAL = "/local/"  # keys with leases, which do not replicate to a hub
LEASES = 101, 102
SETUPS = {"alone": 2, "alone, old snapshot": 2, "alone, current snapshot": 2, "site, hub in sync": 3,
          "site, hub behind": 4, "pair, peer in sync": 4, "pair, peer behind": 1, "pair, both damaged": 2}


def pick(chance, weights):
    return chance.choices(list(weights), weights.values())[0]


def prepared(what, condition):
    require(f"set-up: {what}", happens(condition))


class Plan:
    def __init__(self, seed):
        chance = random.Random(seed)
        self.seed, self.setup = seed, pick(chance, SETUPS)
        self.topology = self.setup.split(",")[0]
        self.when = pick(chance, {"stopped": 3, "killed": 5, "running": 2})
        self.faults = [("kedge.db-wal" if self.when != "stopped" and chance.random() < 0.6 else "kedge.db",
                        pick(chance, KINDS)) for _ in range(2 if "both" in self.setup else 1)]
        self.has_users, self.has_witness = chance.random() < 0.15, chance.random() < 0.7
        self.has_snapshot = "snapshot" in self.setup or self.topology == "site" and chance.random() < 0.3
        self.hits_follower = self.setup == "pair, peer in sync" and chance.random() < 0.4
        # A power cut can leave an older kedge.seen and no WAL index, because neither file is synced.
        self.has_old_marker = self.when == "killed" and "current" not in self.setup and chance.random() < 0.4
        seconds = ["kill"] + ["away"] * (self.topology != "alone") + ["snapshot"] * self.has_snapshot
        self.second = chance.choice(seconds) if chance.random() < 0.3 else None
        if self.second == "away" and self.topology == "site" and chance.random() < 0.4:
            self.second = "gone"  # the hub returns only after the site serves again

    def has_intact_copy(self):
        """Whether the hub, the peer, or a snapshot with every write is undamaged and reachable."""
        if self.topology == "alone":
            return "current" in self.setup and self.second != "snapshot"
        return "both" not in self.setup and self.second != "gone"

    def __str__(self):
        options = [name for name in ("users", "snapshot", "old_marker") if getattr(self, "has_" + name)]
        options += ["witness"] * (self.topology == "pair" and self.has_witness)
        return "; ".join([self.setup, self.when, *map(" ".join, self.faults), *options,
                          f"second fault: {self.second or 'none'}"])


class Stage:
    def __init__(self, site, plan):
        self.site, self.plan, self.random = site, plan, random.Random(f"workload {plan.seed}")
        self.history, self.clients, self.members, self.damages = History(), {}, [], {}
        self.hub = self.snapshot = None
        self.in_snapshot, self.in_replica = {}, {}  # the versions in intact copies; a replica is a hub or a peer
        self.hub_revision = self.compacted = 0

    def note(self, text):
        with open(self.site.directory / "test.log", "a") as log:
            print(time.strftime("%T", time.gmtime()), text, file=log)

    def start(self):
        self.site.flags = dict.fromkeys("ab", ["--bcrypt-cost", "4"])
        is_pair = self.plan.topology == "pair"
        self.members = list(self.site.create(witness=self.plan.has_witness)) if is_pair else [Member(self.site, "a")]
        if self.plan.topology == "site":
            self.hub = Hub(self.site)
            self.hub.start()
            self.hub.invite(self.members[0])
        if not is_pair:
            self.members[0].start()
        self.clients = {machine: Client(machine) for machine in self.site.machines}
        self.client = self.clients[self.members[0]]
        prepared("the server starts", lambda: self.client.read("any"))

    def disconnect(self):
        """An open connection delays a clean stop."""
        for client in self.clients.values():
            client.connection.close()

    def checkpoint(self):
        """A clean stop moves all rows from the WAL into the database file."""
        self.disconnect()
        if self.plan.topology == "pair":
            self.site.stop()
            self.site.start()
            self.site.lead(self.members[0])
        else:
            self.members[0].stop()
            self.members[0].start()
        prepared("the server restarts", lambda: self.client.read("any"))

    def value(self, key, size):
        name = key.rpartition("/")[2]
        return json.dumps({"apiVersion": "v1", "data": {"v": self.random.randbytes(size // 2).hex()},
                           "kind": "ConfigMap", "metadata": {"name": name, "namespace": "shop", "uid": "uid-" + name}},
                          separators=(",", ":"))

    def work(self, count):
        chance = self.random
        for _ in range(count):
            lease = chance.choice(LEASES) if chance.random() < 0.06 else 0
            key = f"{LOCAL}{chance.randrange(3)}" if lease else f"{PREFIX}key-{int(40 * chance.random() ** 2)}"
            size = chance.randint(2000, 9000) if not lease and chance.random() < 0.2 else chance.randint(16, 700)
            is_deletion = self.history.rows[key][-1].value and chance.random() < 0.25
            self.history.add(key, self.client.write(key, None if is_deletion else self.value(key, size), lease))
            if chance.random() < 0.015:
                self.compacted += 1 + int(chance.random() * (self.history.head - self.compacted))
                self.client.call("kv/compaction", revision=self.compacted, physical=True)

    def save_snapshot(self):
        directory = self.site.directory / "snapshots"
        self.members[0].must("snapshot", "save", directory, "--keep", "7")
        self.snapshot, self.in_snapshot = next(directory.glob("*.db")), self.history.newest()

    def read_hub(self, **options):
        revision, rows = self.clients[self.hub].read(TWIN + PREFIX, **options)
        return revision, {key.removeprefix(TWIN): row for key, row in rows.items()}

    def replicate(self):
        self.in_replica = {key: version for key, version in self.history.newest().items()
                           if not self.hub or key.startswith(PREFIX)}
        if self.hub:
            prepared("the hub has every write", lambda: not self.history.older(self.read_hub()[1], self.in_replica))
            self.hub_revision = self.read_hub()[0]
        else:
            self.site.lead(self.members[0])

    def fill(self):
        plan = self.plan
        if plan.has_users:
            self.client.enable_users()
        for lease in LEASES:
            self.client.call("lease/grant", ID=lease, TTL=3600)
        self.work(self.random.randint(30, 80))
        if plan.when != "stopped":
            self.checkpoint()
        self.work(self.random.randint(1, 10))
        if plan.has_snapshot and "current" not in plan.setup:
            self.save_snapshot()
        if "behind" in plan.setup:
            self.replicate()
            self.disconnect()
            (self.hub or self.members[1]).stop()
            if not self.hub:
                self.members[0].becomes("leads alone")
        self.work(self.random.randint(3, 15))
        self.markers = {member: (member.directory / "kedge.seen").read_bytes() for member in self.members}
        self.work(6)
        if "current" in plan.setup:
            self.save_snapshot()
        if "in sync" in plan.setup:
            self.replicate()

    def damage(self):
        """Keeps the damaged data directories as NAME.damaged, and the original files as NAME.original."""
        plan, chance = self.plan, random.Random(f"damage {self.plan.seed}")
        order = self.members[::-1] if plan.hits_follower else self.members
        # The intact member of a pair either keeps running or goes down too.
        halted = order[:len(plan.faults)] if chance.random() < 0.5 else order
        halted = [] if plan.when == "running" else halted[::-1]
        self.disconnect()
        for member in halted:
            member.stop() if plan.when == "stopped" else member.process.kill()
        for member in halted:
            if member.process.wait() and plan.has_old_marker:
                (member.directory / "kedge.seen").write_bytes(self.markers[member])
                (member.directory / "kedge.db-shm").unlink()
        self.away = (self.hub or order[1]) if plan.second in ("away", "gone") else None
        if self.away:
            self.away.kill()
        for member, (name, kind) in zip(order, plan.faults):
            self.damages[member] = damage = Damage(chance, member.directory / name, kind)
            self.note(f"{damage}; the newest revision is {self.history.head}")
            member.directory.with_suffix(".original").write_bytes(damage.before)
            if not member.is_running():
                shutil.copytree(member.directory, member.directory.with_suffix(".damaged"),
                                ignore=shutil.ignore_patterns("*.sock*"))
        if plan.second == "snapshot":
            self.note(Damage(chance, self.snapshot, pick(chance, KINDS)))
            self.in_snapshot = {}
        self.torn = {member for member, damage in self.damages.items()
                     if damage.resembles_torn_write() and not (member.directory / "kedge.db-shm").exists()}
        if self.torn:
            # The database is sound, like an older copy that an operator has put in place, so no repair starts.
            self.in_snapshot = {}

    def members_with_evidence(self):
        """The members that had the newest writes, and whose files look different from those after a power cut."""
        return set(self.members[:1] if "behind" in self.plan.setup else self.members) - self.torn

    def provable_revision(self):
        """The loss of later writes is undetectable at the start. Returns None if every loss is detectable."""
        if self.members_with_evidence() - {self.away}:
            return None
        revision = max(int((member.directory / "kedge.seen").read_bytes().split()[3])
                       for member in self.members if member is not self.away)
        return revision if revision < self.history.head else None

    def intact_rows(self):
        """The current versions of small values whose pages a cleanly stopped server still has."""
        if self.plan.when != "stopped":
            return {}
        return {key: len(rows) - 1 for key, rows in self.history.rows.items() if 0 < len(rows[-1].value or "") < 600
                and all(damage.spares_row(rows[-1].value.encode()) for damage in self.damages.values())}
