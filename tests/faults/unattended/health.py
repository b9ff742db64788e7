#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""health.py KEDGE [--long | SCENARIO...] : kedge calls itself healthy only if it is, and recovers when it can.

The property is the following. While kedge reports that it is healthy, clients are served, and a crash or a failover
loses nothing. After a fault, kedge becomes healthy again by itself or through the remedies that it names, and then
serves every acknowledged write.

--long applies each fault to every file of every kind of server, both while it runs and while it is stopped.
"""
import base64
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

from lib import FAULTS, Date, doctor_errors, flip, put_files_back, without_override
from checks import Skipped, eventually, happens, require, soon
from machines import (KEDGE, PREFIX, TWIN, Hub, Ledger, Member, Site, Witness, alerts, becomes_healthy, encode,
                      hub_and_site, in_namespaces, is_healthy, metric, run_all, single, start_hub, status)
from ports import free_address

NOTICE_S = 30  # a fault that is not reported by then must be harmless
DAY_S = 86400


def shell(*words):
    subprocess.run(words, check=True, capture_output=True)


def accepts_write(member):
    try:
        return bool(member.call("kv/put", key=encode("probe")))
    except OSError:
        return False


# --- faults of files ----------------------------------------------------------------------------------------------

class Setting:
    """Servers of one kind with a ledger, and an operator who does only what kedge advises."""

    def __init__(self, site, kind):
        site.launcher = without_override()
        self.site, self.kind, self.ledger, self.hub = site, kind, Ledger(), None
        if kind == "single":
            self.servers = [single(site)]
        elif kind in ("site", "hub"):
            self.hub, shop = hub_and_site(site)
            self.servers = [shop, self.hub]
        else:
            self.servers = list(site.create(witness=True))
        self.victim = site.witness if kind == "witness" else self.servers[kind in ("hub", "follower")]
        self.ledger.write(self.servers[0], 5)
        self.check_ledger()
        becomes_healthy(*self.servers)
        self.snapshot = site.directory / "snapshot"
        if kind != "witness":
            self.victim.must("snapshot", "save", self.snapshot)
        self.backup = self.victim.image()

    def file(self, name):
        return next(iter(self.victim.directory.glob(name)), None)

    def check_ledger(self):
        for server in self.servers:
            self.ledger.check(server, TWIN if server is self.hub else "")

    def is_healthy(self):
        return self.victim.process.poll() is None and all(map(is_healthy, self.servers))

    def start(self):
        """After a fault, the start may fail."""
        if self.kind == "witness":
            self.victim.spawn("witness", "--listen", self.victim.address)
        else:
            self.victim.start()

    def restart(self):
        self.victim.stop()
        self.start()

    def advice(self):
        if self.victim.process.poll() is not None:
            return self.victim.log.read_text().splitlines()[-1]
        problems = [problem for server in self.servers for problem in status(server).get("problems", [])]
        remedies = [problem["do"] for problem in problems if problem["severity"] != "info"]
        return " ".join(remedies + [finding.get("mend", "") for finding in doctor_errors(self.servers[0])])

    def replace_database(self, fill):
        """The manual's way to restore: the server keeps the directories with its identity."""
        self.victim.stop()
        for path in self.victim.directory.glob("kedge.db*"):
            path.rename(self.site.directory / path.name)
        fill()
        self.victim.start()

    def restore_snapshot(self):
        restored = self.site.directory / "restored"
        subprocess.run([KEDGE, "snapshot", "restore", self.snapshot, "--data-dir", restored], check=True,
                       capture_output=True)
        self.replace_database(lambda: shutil.move(restored / "kedge.db", self.victim.directory))

    def restore_lost(self, path):
        if path.name.startswith("kedge.db"):
            self.restore_snapshot()
        else:
            path.write_bytes(self.backup[path])
        eventually("the server runs", lambda: status(self.victim))
        (self.victim.directory / "kedge.loss").unlink()

    def rejoin(self):
        other = self.servers[self.victim is self.servers[0]]
        self.victim.stop()
        other.becomes("leads alone")
        self.victim.must("pair", "leave")
        self.victim.must("pair", "join", other.replacement_token("--address", free_address()))
        self.victim.start()

    def follow(self, advice, path):
        """Takes the first step that the advice names. Returns False if it names none."""
        is_pair = self.kind in ("leader", "follower")
        if "`kedge pair leave`" in advice:
            self.rejoin()
        elif "kedge.loss" in advice:
            self.restore_lost(path)
        elif "kedge.repairs" in advice:
            (self.victim.directory / "kedge.repairs").unlink()
        elif '"The database file is gone"' in advice:
            put_files_back(self.victim)
        elif "`kedge pair acknowledge`" in advice:
            self.servers[0].must("pair", "acknowledge")
        elif "`kedge pair set --witness" in advice:
            self.servers[0].must("pair", "set", "--witness", self.victim.address)
        elif "Remove the file" in advice:
            path.unlink()
            self.restart()
        elif "systemctl restart kedge" in advice:
            self.restart()
        elif "from a backup" in advice or "restore its data directory" in advice:
            path.write_bytes(self.backup[path])
            path.chmod(0o600)
            self.restart()
        elif "restore a" in advice and not (is_pair and self.victim.process.poll() is None):
            self.restore_snapshot()
        elif "delete kedge.repairs" in advice:
            (self.victim.directory / "kedge.repairs").unlink()
        else:
            return False
        return True

    def recover(self, path):
        """The service manager restarts a server that has failed. The operator comes if that does not help."""
        for _ in range(8):
            if self.victim.process.poll() not in (None, 4):
                self.start()
            if happens(lambda: self.is_healthy() and time.sleep(1) is None and self.is_healthy(), 15):
                return
            self.follow(self.advice(), path)
        require(f"the advice works: {self.advice()}", self.is_healthy())

    def crash(self):
        if self.kind in ("leader", "follower", "witness"):
            self.site.fail_over()
        self.victim.kill()
        self.start()


def file_fault(site, kind, name, fault, when):
    setting = Setting(site, kind)
    victim = setting.victim
    if name == "kedge.db":
        setting.restart()  # moves the rows from the WAL into this file
        setting.check_ledger()
    if when == "stopped":
        victim.stop()
    path = setting.file(name)
    if not path:  # it exists only while the server runs
        return
    FAULTS[fault](path)
    if when == "stopped":
        setting.start()
        happens(setting.is_healthy, 10)
        if name == "pair/state" and fault != "read-only":
            require("the member does not start, and doctor says why", victim.process.wait(60) and doctor_errors(victim))
        if name == "sync/hub.pem" and fault != "read-only":
            eventually("the hub issues a new certificate for itself", setting.is_healthy)
        if name == "sync/sites.txt" and fault == "missing":
            eventually("the hub itself reports the loss", lambda: not is_healthy(victim))
    if not happens(lambda: not setting.is_healthy(), NOTICE_S if when == "running" else 12):
        require("a server that reports no problem accepts writes", all(map(accepts_write, setting.servers)))
        setting.crash()
        if kind != "witness":  # the pair reports a witness that does not start
            eventually("a server that reported no problem starts again", lambda: status(victim))
    if fault == "read-only" and path.exists():
        path.chmod(0o600)
    setting.recover(path)
    setting.ledger.write(setting.servers[0], 1)
    setting.check_ledger()


def files_of(kind):
    """The names of all files that a server of this kind keeps, as patterns."""
    with tempfile.TemporaryDirectory() as work:
        site = Site(pathlib.Path(work, kind))
        try:
            victim = Setting(site, kind).victim
            names = [str(path.relative_to(victim.directory)) for path in victim.files()]
        finally:
            for machine in site.machines:
                machine.kill()
    return sorted("?" * 32 if len(name) == 32 else name for name in names)


def missing_control_socket(site):
    server = single(site)
    (server.directory / "kedge.sock").unlink()
    becomes_healthy(server)


# --- faults of disks ----------------------------------------------------------------------------------------------

def small_disk(machine, options):
    machine.directory.mkdir()
    shell("mount", "-t", "tmpfs", "-o", "mode=700," + options, "none", machine.directory)


def fill(directory):
    subprocess.run(["dd", "if=/dev/zero", f"of={directory}/image", "bs=64k"], capture_output=True)


@in_namespaces
def full_disk(site, then):
    server, ledger = Member(site, "single"), Ledger()
    small_disk(server, "size=64m")
    server.start()
    ledger.write(server)
    fill(server.directory)
    eventually("writes are refused", lambda: not accepts_write(server))
    require("the server does not call itself healthy", "KedgeDatabaseFull" in alerts(server))
    if then == "reboot":
        server.kill()
    (server.directory / "image").unlink()
    if then == "reboot":
        server.start()
    becomes_healthy(server)
    ledger.write(server, 1)
    ledger.check(server)


def quota_alarm_stays(site):
    site.flags["single"] = ["--quota-backend-bytes", "200000"]
    server = single(site)
    happens(lambda: not server.call("kv/put", key=encode("large"), value=encode("x" * 300000)), 1)
    require("the alarm is raised", "KedgeDatabaseFull" in alerts(server))
    require("it stays, as in etcd", not happens(lambda: accepts_write(server), 4))


@in_namespaces
def no_inodes(site):
    server = Member(site, "single")
    small_disk(server, "size=64m,nr_inodes=100")
    server.start()
    becomes_healthy(server)
    subprocess.run(["touch", *(server.directory / f"image-{number}" for number in range(100))], capture_output=True)
    eventually("the server reports it", lambda: "KedgeInodesLow" in alerts(server))
    for path in server.directory.glob("image-*"):
        path.unlink()
    becomes_healthy(server)


@in_namespaces
def kept_files_grow(site):
    server = Member(site, "single")
    small_disk(server, "size=64m")
    server.start()
    (server.directory / "kedge.db.unconfirmed-1").write_bytes(bytes(20 << 20))
    eventually("the warning comes long before the disk is full", lambda: alerts(server) == {"KedgeKeptFilesLarge"})
    (server.directory / "kedge.db.unconfirmed-1").unlink()
    becomes_healthy(server)


@in_namespaces
def witness_cannot_store(site, fault):
    disk = site.directory / "witness"
    disk.mkdir()
    shell("mount", "-t", "tmpfs", "-o", "mode=700,size=1m", "none", disk)
    a, b = site.create(witness=True)
    becomes_healthy(a, b)
    if fault == "full":
        fill(disk)
    else:
        soon("the disk turns read-only", lambda: not subprocess.run(["mount", "-o", "remount,ro", disk]).returncode)
    eventually("both members warn", lambda: all("KedgePairWitnessSilent" in alerts(member) for member in (a, b)))
    require("the pair keeps serving", accepts_write(a))
    shell("mount", "-o", "remount,rw,size=2m", disk)
    becomes_healthy(a, b)
    site.fail_over()


def decay_behind_the_cache(site):
    """The disk changes beneath a mounted file system, while the kernel still has the right page in memory."""
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        raise Skipped("loop devices need root")
    disk, server, ledger = site.directory / "disk", Member(site, "single"), Ledger()
    server.directory.mkdir()
    shell("mkfs.ext4", "-q", disk, "128M")
    shell("mount", "-o", "loop", disk, server.directory)
    try:
        server.directory.chmod(0o700)
        server.start()
        ledger.write(server)
        server.stop()
        shell("sync", "--file-system", server.directory)
        flip(disk, "-end-7-")
        server.start()
        eventually("the scan reads the disk itself", lambda: "corrupt on the disk" in server.log.read_text())
        eventually("the server repairs its database from the cache", lambda: "without loss" in server.log.read_text())
        ledger.check(server)
        server.stop()
        shell("umount", server.directory)
        shell("mount", "-o", "loop", disk, server.directory)
        server.must("check")
        server.start()
        ledger.check(server)
    finally:
        server.kill()
        shell("umount", server.directory)


def idle_checks_write_nothing(site):
    a, b = site.create(witness=True)
    becomes_healthy(a, b)
    eventually("the background scan has run", lambda: metric(a, "kedge_verified_timestamp_seconds"))

    def changes():
        return {path: path.stat().st_mtime_ns for machine in site.machines
                for path in (machine.directory, *machine.files())}

    def is_quiet():
        before = changes()
        time.sleep(12)  # two checks of each member, and a poll of the witness
        return before == changes()
    eventually("no file changes", is_quiet)


# --- clocks -------------------------------------------------------------------------------------------------------

def wrong_clock(site, direction):
    date, server = Date(site.directory), Member(site, "single")
    server.launcher = date.launcher
    server.flags = ["--auto-tls", "--listen-client-urls", f"https://{server.address}"]
    date.shift(30 * DAY_S)
    server.start()
    becomes_healthy(server)
    date.shift({"past": -time.time() + DAY_S, "back": 0, "future": 9000 * DAY_S}[direction])
    expected = "KedgeCertificateExpires" if direction == "future" else "KedgeClockWrong"
    eventually("the server reports that clients reject its certificate", lambda: expected in alerts(server))
    date.shift(30 * DAY_S)
    becomes_healthy(server)


# --- the hub ------------------------------------------------------------------------------------------------------

def site_object(hub):
    pairs = hub.call("kv/range", key=encode("/registry/kedge.dev/sites/shop")).get("kvs", [])
    found = json.loads(base64.b64decode(pairs[0]["value"]))["status"] if pairs else {}
    healthy = [entry["status"] for entry in found.get("conditions", []) if entry["type"] == "Healthy"]
    return healthy, found.get("problems", [])


def problem_reaches_the_hub(site):
    """The problem is the follower's, which has no link to the hub."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    eventually("the Site object says healthy", lambda: site_object(hub) == (["True"], []))
    state = b.directory / "pair/state"
    state.rename(state.with_suffix(".away"))
    eventually("the hub's status has the problem", lambda: alerts(hub) == {"KedgeStateFileInvalid"})
    labels = 'problem="KedgeStateFileInvalid",severity="critical"}'
    eventually("its metrics have it", lambda: metric(hub, 'kedge_site_problem{site="shop",' + labels) == 1)
    require("and the member's", metric(b, "kedge_problem{" + labels) == 1)
    require("the member's doctor has it", doctor_errors(b))
    eventually("the Site object has it", lambda: site_object(hub) == (["False"], ["KedgeStateFileInvalid"]))
    state.with_suffix(".away").rename(state)
    becomes_healthy(hub)
    site.crash()
    eventually("the health of a disconnected site is unknown", lambda: site_object(hub)[0] == ["Unknown"])


def rewrite(member, key, count):
    for _ in range(count):
        member.put(key, os.urandom(16384).hex())
        time.sleep(0.03)


def hub_compacts(site, setting):
    flags = ["--auto-compaction-retention", "0"] if setting == "off" else []
    hub, shop = hub_and_site(site, "--quota-backend-bytes", str(16 << 20), *flags)
    if setting == "off":
        rewrite(shop, PREFIX + "heartbeat", 300)
        require("the hub does not compact", status(hub)["compacted"] <= 0)
        return
    rewrite(shop, PREFIX + "heartbeat", 700)
    require("the hub has compacted", status(hub)["compacted"] > 0)
    require("it accepts writes after more than its quota has arrived", accepts_write(hub))


def etcd_is_not_compacted(site):
    """A second kedge stands in for the etcd."""
    site.flags["etcd"] = ["--quota-backend-bytes", str(16 << 20)]
    etcd = single(site, "etcd")
    hub = start_hub(site, "--sync-etcd", "http://" + etcd.address)
    eventually("the hub warns", lambda: rewrite(etcd, "other-user", 10) or "KedgeHubEtcdNotCompacted" in alerts(hub))
    require("it has not compacted the etcd", status(etcd)["compacted"] <= 0)
    etcd.call("kv/compaction", revision=etcd.revision())
    becomes_healthy(hub)


def deleted_keys_are_forgotten(site):
    hub, shop = hub_and_site(site)
    ledger = Ledger()
    for number in range(40):
        shop.put(f"{PREFIX}job-{number}", "x")
    ledger.write(shop, 1)
    ledger.check(hub, TWIN)
    shop.call("kv/deleterange", key=encode(PREFIX + "job-"), range_end=encode(PREFIX + "job."))
    # An earlier compaction would make a full resync carry the deletions, whose rows keep a claim and are not swept.
    ledger.write(shop, 1)
    ledger.check(hub, TWIN)

    def rows_after_compaction(server):
        ledger.write(shop, 1)
        # Without Events, the peer's cursor for them keeps the last 8,192 revisions from being swept.
        shop.put("/registry/events/default/tick", str(shop.revision()))
        server.call("kv/compaction", revision=server.revision(), physical=True)
        saved = site.directory / "snapshot"
        server.must("snapshot", "save", saved)
        return saved.read_bytes().count(b"/job-")
    for server in shop, hub:
        eventually(f"{server.directory.name} has no row of a deleted key", lambda: rows_after_compaction(server) == 0)


# --- host names ---------------------------------------------------------------------------------------------------

@in_namespaces
def first_address_is_silent(site, service):
    """The name has IPv6 addresses that drop all packets, before the IPv4 address that works."""
    hosts = site.directory / "hosts"
    silent = ["2001:db8::2", "2001:db8::3"] if service == "hub" else ["2001:db8::2"]  # a retry gets past one
    # The c-ares of Debian 13 would not return 127.0.0.1 for this name if an earlier line gave it to localhost.
    hosts.write_text("".join(f"{ip} nas.example\n" for ip in [*silent, "127.0.0.1"]))
    shell("mount", "--bind", hosts, "/etc/hosts")
    for command in ("link add here type veth peer name there", "link set here up", "link set there up",
                    "address add 2001:db8::1/64 dev here nodad",
                    *(f"neighbour add {address} lladdr 02:00:00:00:00:02 dev here" for address in silent)):
        shell("ip", *command.split())
    require("the IPv6 address comes first",
            subprocess.check_output(["getent", "ahosts", "nas.example"]).startswith(b"2001:db8::"))
    member = Member(site, "shop")
    if service == "witness":
        witness = Witness(site, "witness")
        witness.start()
        member.must("pair", "create", "--address", free_address(), "--witness", named(witness.address))
    elif service == "etcd":
        etcd, hub = single(site, "etcd"), Hub(site)
        hub.flags += ["--sync-etcd", "http://" + named(etcd.address)]
        hub.start()
        eventually("the hub reaches its etcd", lambda: status(hub).get("etcd") == "good")
        member.must("import", "--endpoints", named(etcd.address))
    else:
        hub, ledger = start_hub(site), Ledger()
        member.must("join", json.loads(hub.must("site", "add", "shop", "--address", named(hub.sync_address),
                                                "--output", "json"))["token"])
        member.start()
        ledger.write(member, 1)
        ledger.check(hub, TWIN)


def named(address):
    return address.replace("127.0.0.1", "nas.example")


def former_leader(site):
    """A problem of the connection to the hub does not stay with a member that has handed over."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    hub.stop()
    site.stop()
    site.start()
    site.lead(a)
    eventually("the leader reports that it is disconnected", lambda: "KedgeSiteAway" in alerts(a))
    site.lead(b)
    eventually("the new leader reports it too", lambda: "KedgeSiteAway" in alerts(b))
    hub.start()
    becomes_healthy(b, a)
    site.lead(a)
    becomes_healthy(a, b)


def first_report_of_new_leader(site):
    """The report describes the member's new role, although its last self-check ran while it was waiting."""
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    a.kill()
    eventually("the follower waits", lambda: metric(b, 'kedge_problem{problem="KedgePairWaits",severity="critical"}'))
    eventually("the hub has lost the site", lambda: status(hub)["sites"][0]["state"] == "not linked")
    time.sleep(1)  # the time of a report has whole seconds
    promoted = int(time.time())
    b.must("pair", "promote")
    eventually("the new leader reports",
               lambda: (metric(hub, 'kedge_site_told_timestamp_seconds{site="shop"}') or 0) >= promoted)
    reported = alerts(hub) & {"KedgePairAlone", "KedgePairWaits"}
    require(f"the hub knows that the site serves with one member: {reported}", reported == {"KedgePairAlone"})
    a.start()
    becomes_healthy(hub)


QUICK = """problem_reaches_the_hub first_address_is_silent:hub idle_checks_write_nothing hub_compacts:default
    file_fault:single:kedge.db:missing:running file_fault:single:kedge.db-wal:zeroed:running
    file_fault:leader:kedge.db:zeroed:running file_fault:leader:pair/state:zeroed:running
    file_fault:follower:pair/state:missing:stopped file_fault:follower:pair/state:empty:stopped
    file_fault:site:sync/site.pem:missing:stopped file_fault:hub:sync/ca.pem:empty:running
    file_fault:leader:kedge.db-wal:empty:running file_fault:single:kedge.db:read-only:stopped
    file_fault:single:kedge.db:missing:stopped file_fault:hub:sync/sites.txt:missing:stopped
    file_fault:single:kedge.db:read-only:running witness_cannot_store:read-only witness_cannot_store:full
    etcd_is_not_compacted hub_compacts:off wrong_clock:past wrong_clock:back wrong_clock:future no_inodes
    kept_files_grow missing_control_socket full_disk:running full_disk:reboot quota_alarm_stays
    deleted_keys_are_forgotten first_address_is_silent:witness first_address_is_silent:etcd former_leader
    first_report_of_new_leader file_fault:hub:sync/ca.pem:zeroed:stopped
    file_fault:hub:sync/hub.pem:zeroed:stopped""".split()


def every_file_fault():
    return [f"file_fault:{kind}:{name}:{fault}:{when}"
            for kind in ("single", "leader", "follower", "site", "hub", "witness") for name in files_of(kind)
            for fault in FAULTS for when in ("running", "stopped")]


chosen = ["decay_behind_the_cache", *every_file_fault()] if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK
sys.exit(run_all(globals(), chosen, parallel=16))
