# SPDX-License-Identifier: Apache-2.0
"""Accompanies damaged servers as their service manager and their client, and judges every answer."""
import contextlib
import signal
import time

from advice import Operator, advice_of, problems
from checks import Failed, happens, require
from client import Refused
from machines import PREFIX, TWIN
from stage import LOCAL

TARGET_S = 60
SCAN_S = 20  # a server has scanned its database by then
AWAY_S = 8
REQUEST_S = 3  # a member that does not serve holds each request for longer; the test tries again
VISITS_MAX = 6
EXIT_DAMAGED = 4
LOSS_CONDITIONS = {"diverged", "rolled-back", "writes-missing", "restored"}


class Pending(OSError):
    """The recovery is not complete."""


class Recovery:
    def __init__(self, stage):
        self.stage, self.plan, self.history, self.operator = stage, stage.plan, stage.history, Operator(stage)
        self.damaged_head, self.provable = stage.history.head, stage.provable_revision()
        self.provable_versions = stage.history.versions_at(self.provable or 0)
        self.before_last_write = stage.history.versions_at(self.damaged_head - 1)
        self.hub_versions = dict(stage.in_replica)
        self.intact_rows = stage.intact_rows()
        self.recovered = {}  # the versions that were served or written after the repair
        self.is_reported = self.is_undetectable = self.has_lost = self.has_served = self.has_resent = False
        self.outage_s = self.probes = 0
        self.began = self.down_since = time.monotonic()
        for client in stage.clients.values():
            client.connection.timeout = REQUEST_S

    # --- the rules for every answer -------------------------------------------------------------------------------

    def reports_loss(self):
        self.is_reported = self.is_reported or self.operator.has_run("--accept-loss", "restore") or any(
            problem.get("condition") in LOSS_CONDITIONS or "kedge.loss" in problem["says"] + problem["do"]
            for member in self.stage.members for problem in problems(member))
        return self.is_reported

    def check_revision(self, revision):
        """The store is at this revision, so it must not have acknowledged a later one."""
        if revision >= self.history.head:
            return
        require(f"reused revision: the store is back at {revision} after {self.history.head}",
                self.provable and revision >= self.provable and self.history.head == self.damaged_head)
        self.is_undetectable = True

    def judge(self, revision, served, keys):
        history = self.history
        history.check_values(served)
        self.check_revision(revision)
        history.check_metadata(served, self.provable or self.damaged_head)
        newest, given_up = history.newest(), self.operator.given_up - served.keys()
        older = history.older(served, {key: newest[key] for key in keys if key not in given_up})
        if not older or self.reports_loss():
            return
        if self.provable and not history.older(served, {key: self.provable_versions.get(key, 1) for key in older}):
            self.is_undetectable = True
            return
        require(f"silent loss: {history.describe(older, served)}", happens(self.reports_loss, 15, 1))

    def read(self, member):
        client = self.stage.clients[member]
        if self.plan.has_users and not self.operator.has_run("--accept-loss"):
            require("users are missing: a client reads without a password", not client.admits_anyone())
        try:
            revision, served = client.read("/")
        except Refused:
            client.read("any")
            for key in self.stage.random.sample(list(self.history.rows), 8):
                with contextlib.suppress(Refused):
                    self.judge(*client.read(key), [key])
            raise
        if self.plan.topology != "alone" and not self.operator.has_run("--accept-loss"):
            require("empty cluster: no object is served", any(key.startswith(PREFIX) for key in served))
        self.judge(revision, served, self.history.rows)
        for _ in range(2):
            past = self.stage.random.randint(1, self.provable or self.damaged_head)
            with contextlib.suppress(Refused):
                self.history.check_past(client.read("/", revision=past)[1], past)
        return served

    def write(self, member):
        self.probes += 1
        key = f"{PREFIX}probe-{self.probes}"
        value = self.history.unacknowledged[key] = self.stage.value(key, 16)
        row = self.stage.clients[member].write(key, value)
        self.check_revision(row.revision - 1)
        self.history.add(key, row)
        if self.plan.when != "running":
            self.recovered[key] = 1

    def note_resent(self, served):
        """After an undetectable loss, a site cannot tell its unacknowledged writes from new ones, and sends them again.

        That undoes a lost deletion. The hub must list each such key.
        """
        history = self.history
        for key in history.older(served, self.hub_versions) if self.provable else []:
            deletion = history.rows[key][self.hub_versions[key]]
            if not deletion.value and deletion.revision > self.provable and any(
                    row["state"] == "resent" and key.endswith(row["key"].removeprefix(TWIN))
                    for row in self.stage.hub.ask("conflicts", "list")["conflicts"]):
                self.hub_versions[key], self.has_resent = self.provable_versions.get(key, 0), True

    def follow_hub(self):
        """Judges every revision of the hub, so that a deletion is noticed even if the object returns."""
        stage = self.stage
        head, rows = stage.read_hub()
        while stage.hub_revision < head:
            served = stage.read_hub(revision=stage.hub_revision + 1)[1]
            self.note_resent(served)
            self.history.advance_hub(self.hub_versions, served)
            stage.hub_revision += 1
        return rows

    # --- the state that a recovery must reach ---------------------------------------------------------------------

    def kept_last_write(self, served):
        """A peer cannot know whether its last write was acknowledged, so it reports that one as unconfirmed."""
        return not self.history.older(served, self.before_last_write) and any(
            "unconfirmed-file" in member.command("pair", "status", "--output", "json").stdout
            for member in self.stage.members)

    def expect_copies(self, served):
        stage, newest = self.stage, self.history.newest()

        # A version that a lost write has replaced is no substitute for that write. Only a hub brings it back.
        def current(versions):
            return {key: version for key, version in versions.items() if version == newest[key]}
        if stage.hub:
            self.note_resent(served)
        copies = {"the hub": self.hub_versions} if stage.hub else {"the peer": current(stage.in_replica)}
        copies["the snapshot"] = current(stage.in_snapshot)
        if not self.operator.has_run("restore", "acknowledge", "--force"):
            copies |= {"an intact page": self.intact_rows, "the repaired store": self.recovered}
        if self.is_undetectable and stage.members_with_evidence():
            # The member has served while its peer was away, so their histories may have diverged.
            if self.history.older(served, newest) and not self.reports_loss() and not self.kept_last_write(served):
                raise Pending("silent loss: the peer has returned with evidence of the lost writes")
            return
        for name, versions in copies.items():
            if older := self.history.older(served, versions):
                raise Pending(f"lost although {name} had it: {self.history.describe(older, served)}")

    def expect_service(self):
        """One member that lists every key and accepts a write is enough for clients."""
        states, errors = {}, []
        for member in self.stage.members:
            try:
                states[member] = self.read(member)
            except OSError as error:
                errors.append(f"{member.directory.name}: {error}")
        try:
            if not states:
                raise Pending(f"not serving: {errors}")
            if not self.has_served:
                self.write(next(iter(states)))
                states = {member: self.read(member) for member in states}
            for served in [] if self.stage.away else states.values():
                self.expect_copies(served)
        except OSError:
            self.has_served = self.has_served and bool(states)
            self.down_since = self.down_since or time.monotonic()
            raise
        if self.down_since:
            self.outage_s += time.monotonic() - self.down_since
        self.has_served, self.down_since = True, None
        if errors:
            raise Pending(f"one member is not serving: {errors}")
        return list(states.values())

    def expect_recovery(self, may_be_latent):
        stage = self.stage
        served, *others = self.expect_service()
        if stage.away:
            raise Pending("the hub or the peer is still away")
        if others and (others != [served] or {member.role() for member in stage.members} != {"leads", "follows"}):
            raise Pending("the pair is not in sync: " + ", ".join(str(member.role()) for member in stage.members))
        if stage.hub:
            differing = ({(key, row.value) for key, row in self.follow_hub().items()}
                         ^ {(key, row.value) for key, row in served.items() if not key.startswith(LOCAL)})
            if differing:
                raise Pending(f"the hub and the site differ: {sorted(dict(differing))[:3]}")
        for lease in {row.lease for row in served.values()} - {0}:
            require(f"lost lease: the keys of {lease} never expire",
                    int(stage.client.call("lease/timetolive", ID=lease).get("TTL", 0)) > 0)
        for member in [] if may_be_latent else stage.damages:
            if (done := member.command("check")).returncode:
                raise Pending(f"damage remains: {member.directory.name}: {(done.stdout + done.stderr)[:300]}")
        return served

    # --- the course of a run --------------------------------------------------------------------------------------

    def supervise(self):
        """Restarts servers as the systemd unit does. Returns those that stay down."""
        stage = self.stage
        if self.has_served if self.plan.second == "gone" else time.monotonic() > self.began + AWAY_S:
            stage.away = None
        for machine in stage.site.machines:
            code = machine.process.poll()
            if code in (None, EXIT_DAMAGED) or machine is stage.away:
                continue
            require(f"crash: {machine.directory.name} ends with {code}", code >= 0 and code != 2 or
                    -code in (signal.SIGKILL, signal.SIGTERM))
            stage.note(f"{machine.directory.name} starts after status {code}")
            machine.start()
        return [member for member in stage.members if member.process.poll() == EXIT_DAMAGED]

    def call_operator(self, down):
        self.reports_loss()  # a command may clear the report
        for member in dict.fromkeys([*down, *self.stage.damages, *self.stage.members]):
            if self.operator.visit(member):
                if not member.is_running():
                    member.start()
                return True
        return False

    def settle(self, is_last):
        """Returns the served rows once the recovery is complete."""
        self.has_served, visits = False, 0
        self.down_since = since = time.monotonic()
        patience_s = TARGET_S if self.plan.topology != "alone" or self.plan.has_intact_copy() else SCAN_S
        while True:
            down, waited_s = self.supervise(), time.monotonic() - since
            time.sleep(min(0.2 + waited_s / 3, 3))
            try:
                # Damage behind a running server can stay unnoticed until its next scan or start.
                return self.expect_recovery(self.plan.when == "running" and not is_last and waited_s > SCAN_S)
            except OSError as error:
                reason = str(error) if isinstance(error, Pending) else f"a request fails: {error}"
                self.stage.note(reason)
            is_stuck = down == self.stage.members
            if not is_stuck and waited_s < (SCAN_S if visits else patience_s if self.down_since else TARGET_S):
                continue
            if self.down_since:
                self.outage_s = float("inf")
            visits += 1
            if visits <= VISITS_MAX and self.call_operator(down):
                since = time.monotonic()
            elif is_stuck or waited_s > TARGET_S:
                raise Failed(f"{reason}\n  commands: {self.operator.commands}\n  advice: "
                             + " | ".join(advice_of(member)[-700:] for member in self.stage.members))

    def kill_during_repair(self):
        """A repair shows by a new file next to the database. Without one, the kill comes after the first scan."""
        member = next(iter(self.stage.damages))
        self.supervise()
        happens(lambda: not member.is_running() or any(member.directory.glob("kedge.db.*")), 13, 0.02)
        time.sleep(self.stage.random.random() ** 3 / 10)
        self.stage.note(f"kill with the files {sorted(path.name for path in member.directory.iterdir())}")
        member.kill()

    def run(self):
        """A compaction and a restart follow the recovery, because both read what a cache may have hidden."""
        stage = self.stage
        if self.plan.second == "kill":
            self.kill_during_repair()
        served = self.settle(is_last=False)
        if self.plan.when != "running":
            self.recovered = {key: self.history.matches(key, served)[-1] for key in self.history.rows}
        with contextlib.suppress(OSError):
            stage.client.call("kv/compaction", revision=stage.client.read("any")[0], physical=True)
        stage.disconnect()
        for member in stage.damages:
            member.kill() if self.plan.seed % 2 else member.stop()
        served = self.settle(is_last=True)
        self.has_lost = bool(self.history.older(served, self.history.newest()))
