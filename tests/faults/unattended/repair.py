#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""repair.py KEDGE [--long | SCENARIO...] : corruption is reported and repaired, and no advice or command loses data.
"""
import json
import os
import re
import shutil
import subprocess
import sys
import time

from lib import Date, doctor_errors
from checks import Skipped, eventually, happens, require
from machines import (KEDGE, PREFIX, TWIN, Ledger, Member, alerts, becomes_healthy, get, is_healthy, metric, run_all,
                      old_program, single, start_hub, status, values)
from ports import free_address

IN_VALUE = "-end-7-"  # in an overflow page, which a start does not read
IN_KEY = PREFIX + "key-7"  # in a page that every start reads
PLACES = {"value": IN_VALUE, "key": IN_KEY, "terms": "pair/terms"}


def create(site, **options):
    a, b = site.create(**options)
    ledger = Ledger()
    ledger.write(a)
    return a, b, ledger


def damage(member, text):
    """Overwrites the text, which is more than a checksum can correct."""
    path = member.directory / "kedge.db"
    content = path.read_bytes()
    require(f"{path} contains {text}", text.encode() in content)
    with path.open("r+b") as file:  # A running server must not see a truncated file.
        file.write(content.replace(text.encode(), b"#" * len(text)))


def corrupt(member, text=IN_VALUE):
    """A clean stop first moves all rows from the WAL into the file."""
    member.stop()
    damage(member, text)


def advice(member):
    return " ".join(entry["do"] for entry in member.status().get("conditions", []) if entry["condition"] == "repairing")


def reports_only_its_disk(*members):
    eventually("a failing disk is the only problem", lambda: all(map(status, members)) and
               set().union(*map(alerts, members)) == {"KedgeDiskFailing"})


def loses_nothing(site, ledger):
    for member in site.a, site.b:
        ledger.check(member)
    reports_only_its_disk(site.a, site.b)
    site.reports_nothing()
    for member in site.a, site.b:
        require("the database is intact", member.command("check").returncode == 0)


def kept(member):
    return sorted(path.name for path in member.directory.glob("kedge.db.corrupt-*"))


def is_repaired(site, member, ledger, count=1):
    eventually("the corrupt database is kept", lambda: len(kept(member)) == count)
    reports_only_its_disk(site.a, site.b)
    site.reports_nothing()
    ledger.write(member, 1)
    for each in site.in_sync():
        ledger.check(each)
    require("the new database is intact", member.command("check").returncode == 0)
    old = subprocess.run([KEDGE, "check", "--data-dir", member.directory / kept(member)[-1]], capture_output=True)
    require("the kept directory has the corrupt database", old.returncode == 4)


def single_server(site):
    """Nobody reads the key, so only the background scan can find the damage."""
    server, ledger, snapshot = single(site), Ledger(), site.directory / "snapshot"
    ledger.write(server)
    server.must("snapshot", "save", snapshot)
    corrupt(server)
    server.start()
    reports_only_its_disk(server)
    ledger.check(server)
    require("the corrupt database is kept", (server.directory / "kedge.db.repaired/kedge.db").exists())


def repair_by_root_is_killed(site):
    """The server runs as another user, and completes the replacement."""
    if os.geteuid() or subprocess.run(["strace", "true"], capture_output=True).returncode:
        raise Skipped("it needs root and strace")
    server, ledger = single(site), Ledger()
    ledger.write(server)
    corrupt(server)
    for directory in site.directory, site.directory.parent:
        directory.chmod(0o711)
    subprocess.run(["chown", "-R", "65534:65534", server.directory], check=True)
    subprocess.run(["strace", "-f", "-P", server.directory / "kedge.db.new", "-e", "inject=/^rename:signal=KILL",
                    KEDGE, "repair", "--accept-loss", "--data-dir", server.directory], capture_output=True)
    require("the replacement was interrupted", (server.directory / "kedge.db").is_symlink())
    server.program = shutil.copy(KEDGE, site.directory)
    server.launcher = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    server.start()
    del ledger.entries["key-7"]
    ledger.check(server)


def read_fails_once(site, name, number):
    if subprocess.run(["strace", "true"], capture_output=True).returncode:
        raise Skipped("it needs strace")
    server = single(site)
    server.put("key")
    server.kill()
    server.launcher = ["strace", "-D", "-P", server.directory / name, "-e", f"inject=pread64:error=EIO:when={number}"]
    server.start()
    require("the exit status lets systemd restart the server", server.process.wait(60) == 3)
    server.launcher = []
    server.start()
    require("the server has its data", server.keys() == {"key"})


def damage_goes_away(site):
    server, ledger = single(site), Ledger()
    ledger.write(server)
    corrupt(server)
    server.start()
    happens(lambda: ledger.is_served_by(server), 1)
    eventually("a failed read is reported", lambda: "KedgeDataDamaged" in alerts(server))
    eventually("the server has tried a repair", lambda: alerts(server) == {"KedgeDataDamaged", "KedgeDiskFailing"})
    require("doctor reports it", doctor_errors(server))
    require("the metric reports it", metric(server, "kedge_corrupt_alarm") == 1)
    require("no alarm is raised", not server.call("maintenance/alarm").get("alarms"))
    require("the server stays ready", get(server, "readyz") == get(server, "livez") == "ok\n")
    server.put(PREFIX + "key-7", "new")
    server.call("kv/compaction", revision=server.revision(), physical=True)
    reports_only_its_disk(server)


def member_repairs_itself(site, role, witness):
    a, b, ledger = create(site, witness=witness == "witness")
    corrupt(a)
    a.start()
    site.lead(a if role == "leader" else b)
    is_repaired(site, a, ledger)


def corrupt_at_start(site):
    a, b, ledger = create(site, witness=True)
    corrupt(b, IN_KEY)
    ledger.write(a, 3)
    a.stop()
    b.start()
    eventually("the member waits for its peer", lambda: "repairing" in b.conditions())
    require("it does not lead with an empty database", not happens(lambda: b.role() != "waits", 5))
    require("it offers no snapshot of its stand-in",
            not happens(lambda: b.etcdctl("snapshot", "save", site.directory / "snapshot") is not None, 1))
    a.start()
    is_repaired(site, b, ledger)


def corrupt_leader_replaces_nobody(site):
    """The replacement would revoke the key of the member that has the only intact copy."""
    a, b, ledger = create(site, witness=True)
    b.stop()
    a.becomes("leads alone")
    a.stop()
    a.start()
    a.becomes("leads alone")
    eventually("the next scan is a day away", lambda: metric(a, "kedge_verified_timestamp_seconds"))
    damage(a, IN_VALUE)
    for flags in ["--dry-run"], []:
        done = a.command("pair", "replace", *flags)
        require(f"the replacement is refused: {done}", done.returncode and "only intact copy" in done.stderr)
        require(f"nothing advises giving up a key: {done}", "--give-up" not in done.stderr)
    eventually("the status no longer advises the replacement",
               lambda: "degraded" in a.conditions() and "pair replace" not in a.must("pair", "status", "--output=json"))
    b.start()
    eventually("the database is repaired", lambda: a.command("check").returncode == 0)
    for member in site.in_sync():
        ledger.check(member)


def site_repairs_itself(site):
    hub = start_hub(site)
    a, b, ledger = create(site, witness=True, hub=hub)
    corrupt(a)
    a.start()
    site.lead(a)
    is_repaired(site, a, ledger)
    site.lead(a)
    ledger.write(a, 1)
    ledger.check(hub, TWIN)
    for member in a, b:
        (member.directory / "kedge.repairs").unlink(missing_ok=True)
    becomes_healthy(hub)


def site_loses_both_databases(site, how):
    hub, snapshot = start_hub(site), site.directory / "snapshot"
    a, b, ledger = create(site, witness=True, hub=hub)
    a.call("auth/user/add", name="carol", password="secret")
    a.must("snapshot", "save", snapshot)
    ledger.check(hub, TWIN)
    site.stop()
    hub.stop()
    for path in *a.directory.glob("kedge.db*"), *b.directory.glob("kedge.db*"):
        path.unlink()
    b.start()
    if how == "promote":
        b.becomes("waits")
        b.must("pair", "promote", "--force")
        b.becomes("leads alone")
    a.start()
    for member in site.in_sync():
        eventually("the member waits for its hub", lambda: "Connect the site" in json.dumps(status(member)))
    require("no empty cluster is served", not happens(lambda: values(b, PREFIX) is not None, 1))
    if how == "restore":
        site.stop()
        for path in *a.directory.glob("kedge.db*"), *b.directory.glob("kedge.db*"):
            path.unlink()
        b.must("snapshot", "restore", snapshot)
        a.start()
        b.start()
        eventually("the members have met", lambda: "better data" in json.dumps(status(b)))
        require("the empty member does not lead", not happens(lambda: a.role() != "waits", 3))
        b.must("pair", "promote", "--force")
    elif how == "replace":
        site.stop()
        b.must("snapshot", "restore", snapshot, "--replace", "--peer-is-stopped")
        b.start()
        b.becomes("leads alone")
        a.start()
    else:
        hub.start()
    for member in a, b:
        ledger.check(member)
    require("the users are kept", a.call("auth/user/list").get("users") == ["carol"])
    if how not in ("restore", "replace"):
        ledger.write(a, 1)
        ledger.check(hub, TWIN)


def lose_writes(member, how):
    """`how` is a kind of loss and a number of writes. The WAL index reveals a "cut", only kedge.seen reveals a
    "rollback", and nothing reveals a "silent" loss. "rows" is a cut that also destroys an older row, and a "hole"
    destroys only the first of the writes."""
    kind, count = how.split("-")
    wal = member.directory / "kedge.db-wal"
    offset = wal.read_bytes().find(f"value-{25 - int(count)}-".encode())
    require("the writes are in the WAL", offset > 0)
    if kind == "hole":
        wal.write_bytes(wal.read_bytes()[:offset] + bytes(8192) + wal.read_bytes()[offset + 8192:])
    else:
        os.truncate(wal, offset)
    if kind in ("rollback", "silent"):
        (member.directory / "kedge.db-shm").unlink()
    if kind == "silent":
        (member.directory / "kedge.seen").unlink()
    if kind == "rows":
        damage(member, IN_KEY)


def cut_power(site, first, second, hub=None):
    """Both members lose some of the last 5 of 25 writes. Returns all writes, and the newest revision."""
    a, b, ledger = create(site, witness=True, hub=hub)
    site.stop()  # moves the older writes from the WAL into the file
    site.start()
    site.lead(a)
    ledger.write(a, 5)
    revision = a.revision()
    if hub:
        ledger.check(hub, TWIN)
    # A member writes kedge.seen after it has answered. Without the newest revision there, a rollback would be silent.
    eventually("both members have recorded the revision", lambda: all(
        int((member.directory / "kedge.seen").read_text().split()[3]) >= revision for member in (a, b)))
    site.crash()
    lose_writes(a, first)
    lose_writes(b, second)
    return ledger, revision


def continues_after_loss(site, ledger, revision, lost):
    """`lost` is the number of writes that no copy has."""
    for number in range(25 - lost, 25):
        del ledger.entries[f"key-{number}"]
    for member in site.a, site.b:
        ledger.check(member)
    leader, follower = site.in_sync()
    require("no revision is used again", leader.revision() > revision)
    eventually("the loss is reported", lambda: "kedge.loss" in json.dumps(status(leader)) or
               "writes-missing" in leader.conditions())
    follower.put(PREFIX + "later", "new")


def both_lose_writes(site, first, second):
    ledger, revision = cut_power(site, first, second)
    site.a.start()
    site.b.start()
    continues_after_loss(site, ledger, revision, min(int(how[-1]) for how in (first, second)))
    for member, how in (site.a, first), (site.b, second):
        require("a corrupt database is kept", kept(member) or not how.startswith(("cut", "rows")))


def write_and_compact(member, ledger, hub):
    ledger.write(member, 1)
    ledger.check(hub, TWIN)
    return member.call("kv/compaction", revision=member.revision(), physical=True)


def site_loses_writes(site, first, second):
    hub = start_hub(site)
    ledger, revision = cut_power(site, first, second, hub)
    hub.stop()
    site.witness.stop()
    site.a.start()
    site.b.start()
    eventually("a member leads without the hub", lambda: {site.a.role(), site.b.role()} & {"leads", "leads alone"})
    if first.startswith("rows"):
        require("no incomplete cluster is served", not any(
            happens(lambda: values(member, PREFIX) is not None, 1) for member in site.in_sync()))
    hub.start()
    if first.startswith("hole"):  # the placeholder of a lost value prevents a copy until it is compacted
        ledger.check(site.a)
        # The member may restart at any time to rebuild its database.
        eventually("the member compacts", lambda: write_and_compact(site.a, ledger, hub))
    continues_after_loss(site, ledger, revision, 0)
    ledger.entries["later"] = "new"
    ledger.check(hub, TWIN)


def write_is_dropped(site, names, how):
    """A page keeps its earlier content below the compaction, so only the sum of the rows shows the damage."""
    hub = start_hub(site) if names == "ab" else None
    (a, b), ledger, earlier = site.create(hub=hub), Ledger(), {}
    for number in range(60):
        ledger.entries[f"small-{number}"] = "x" * 50
        a.put(f"{PREFIX}small-{number}", "x" * 50)
        if number == 29:
            site.stop()
            earlier = {member: (member.directory / "kedge.db").read_bytes() for member in (a, b)}
            site.start()
    if hub:
        ledger.check(hub, TWIN)
    a.call("kv/compaction", revision=a.revision(), physical=True)
    site.stop()
    if how == "crash":
        a.start()
        a.becomes("leads alone")
        a.kill()
    for name in names:
        member = getattr(site, name)
        offset = earlier[member].rindex(b"small-29") // 2048 * 2048
        with open(member.directory / "kedge.db", "r+b") as file:
            file.seek(offset)
            file.write(earlier[member][offset:offset + 2048])
        require("the database is corrupt", member.command("check").returncode == 4)
    a.start()
    b.start()
    if not hub:
        loses_nothing(site, ledger)
        return
    for member in a, b:
        ledger.check(member)
    ledger.write(b, 1)
    ledger.check(hub, TWIN)


def loss_waits_for_the_peer(site):
    """The member that starts first has the worse copy."""
    ledger, revision = cut_power(site, "cut-3", "cut-1")
    site.a.start()
    eventually("the member misses its peer", lambda: "Start the other member" in advice(site.a))
    require("it accepts no loss", not happens(lambda: kept(site.a) or site.a.role() != "waits", 8))
    site.b.start()
    continues_after_loss(site, ledger, revision, 1)


def loss_meets_a_leader(site):
    """The member that cannot notice its loss starts first, and wins the vote."""
    ledger, _ = cut_power(site, "cut-2", "silent-1")
    site.b.start()
    eventually("the member leads", lambda: site.b.role() == "leads alone")
    del ledger.entries["key-24"]
    site.b.put(IN_KEY, "new")
    ledger.entries["key-7"] = "new"
    site.a.start()
    ledger.check(site.a)
    site.reports("writes-missing")


def power_fails_during_the_recovery(site, step):
    """Both members are killed as soon as one of them has logged the step."""
    ledger, revision = cut_power(site, "cut-1", "cut-2")
    text = {"fetch": "fetching the other member", "concede": "continues with the peer's data",
            "accept": "continues with this member's copy", "aside": "moved the corrupt database aside"}[step]
    site.a.start()
    site.b.start()
    deadline = time.monotonic() + 120
    while text not in site.a.log.read_text() + site.b.log.read_text():
        require("the recovery reaches the step", time.monotonic() < deadline)
        time.sleep(0.002)
    site.crash()
    site.b.start()
    require("the worse copy does not lead", not happens(lambda: site.b.role() == "leads alone", 4))
    site.a.start()
    continues_after_loss(site, ledger, revision, 1)


def loss_with_an_old_peer(site):
    """Release 0.6.0 does not describe what is left of its database, so an operator decides."""
    program = old_program()
    ledger, revision = cut_power(site, "cut-1", "cut-1")
    site.b.program = program
    site.a.start()
    site.b.start()
    eventually("the member asks for an operator", lambda: "Then start both" in advice(site.a))
    require("it accepts no loss", not happens(lambda: kept(site.a), 3))
    site.b.stop()
    site.b.program = KEDGE
    site.b.start()
    continues_after_loss(site, ledger, revision, 1)


def rebuild_keeps_the_right_to_lead(site):
    a, b, ledger = create(site)
    a.must("snapshot", "save", site.directory / "snapshot")
    site.stop()
    site.start()
    site.crash()
    damage(a, IN_KEY)
    a.start()
    ledger.check(a)


def leader_is_corrupt(site, place, writes):
    """The member led alone, so its peer cannot take over by itself."""
    a, b, ledger = create(site)
    b.stop()
    ledger.write(a, int(writes))
    corrupt(a, PLACES[place])
    b.start()
    a.start()
    loses_nothing(site, ledger)


def alone_with_a_lost_value(site):
    a, b, ledger = create(site)
    b.stop()
    corrupt(a)
    a.start()
    eventually("the member waits for its peer", lambda: "--give-up" in advice(a) and a.role() == "leads alone")
    ledger.write(a, 1)
    require("other keys are served", values(a, PREFIX + "key-8"))
    require("the lost key does not look deleted", not happens(lambda: values(a, IN_KEY) is not None, 1))
    b.start()
    loses_nothing(site, ledger)


def peer_is_behind(site):
    """The peer returns from an older image, so its copy lacks writes that the corrupt database has."""
    a, b, ledger = create(site)
    a.stop()
    image = a.image()
    a.start()
    site.lead(a)
    ledger.write(a, 3)
    site.in_sync()
    corrupt(b, IN_KEY)
    a.kill()
    a.restore(image)
    b.start()
    a.start()
    for member in site.in_sync():
        ledger.check(member)


def peer_waits_for_a_rebuild(site):
    """The peer has lost writes without knowing it, and the member that has them disconnects."""
    a, b, ledger = create(site, witness=True)
    image = b.image()
    ledger.write(a, 4)
    site.witness.stop()
    site.crash()
    a.start()
    a.becomes("waits")
    corrupt(a, PREFIX + "key-21")
    b.restore(image)
    a.start()
    b.start()
    eventually("the member asks for a decision", lambda: "kedge pair acknowledge" in advice(a))
    site.witness.start()
    a.kill()
    require("the peer does not take over", not happens(lambda: b.role() == "leads alone", 8))


def lost_revisions_are_skipped(site):
    """The peer is restored within one epoch, and only the corrupt member has the later writes."""
    a, b, ledger = create(site)
    image = b.image()
    ledger.write(a, 4)
    revision = a.revision()
    site.crash()
    a.start()
    a.becomes("waits")
    corrupt(a, PREFIX + "key-21")
    b.restore(image)
    a.start()
    b.start()
    eventually("the member asks for a decision", lambda: "kedge pair acknowledge" in advice(a))
    a.must("pair", "acknowledge")
    site.in_sync()
    require("no revision is used again", b.revision() > revision)
    site.reports("writes-missing")


def hub_is_a_pair(site):
    """The donor needs several parts, and the suspended member runs without sync."""
    site.flags = {name: ["--sync-listen", free_address()] for name in "ab"}
    a, b, ledger = create(site)
    ledger.write(a, 300)
    b.stop()
    corrupt(a, PREFIX + "key-300")
    a.start()
    b.start()
    loses_nothing(site, ledger)


def promoted_member_overwrites_a_lost_value(site):
    a, b, ledger = create(site)
    corrupt(b)
    a.stop()
    b.start()
    eventually("the value is a placeholder", lambda: kept(b) and b.role() == "waits")
    b.must("pair", "promote", "--force")
    b.put(IN_KEY, "new")
    ledger.entries["key-7"] = "new"
    ledger.check(b)
    ledger.write(b, 1)
    del ledger.entries["key-7"]  # without its base, the write is a conflict
    a.start()
    for member in site.in_sync():
        ledger.check(member)


def running_leader_loses_its_wal(site):
    a, b, ledger = create(site, witness=True)
    (a.directory / "kedge.db-wal").write_bytes(b"")
    loses_nothing(site, ledger)


def both_corrupt(site, place):
    a, b, ledger = create(site)
    corrupt(b, PLACES[place])
    corrupt(a, PLACES[place].replace("7", "15"))
    a.start()
    b.start()
    loses_nothing(site, ledger)


def first_pages_are_lost(site, writes):
    """The settings and records are lost too. Only a peer that lacks writes needs an operator."""
    a, b, ledger = create(site)
    b.stop()
    ledger.write(a, int(writes))
    corrupt(a, IN_KEY)
    with open(a.directory / "kedge.db", "r+b") as file:
        file.write(bytes(12 * 1024))
    a.start()
    b.start()
    if int(writes):
        follow_advice(site, ledger, "")
    else:
        loses_nothing(site, ledger)
    require("the peer's database is removed", not (a.directory / "kedge.donor").exists())


def follow_advice(site, ledger, lost, flag="--accept-loss"):
    """Runs the commands that the status names, for an operator who has no backup."""
    a, b = site.a, site.b
    eventually("the member asks for an operator", lambda: "Then start both" in advice(a))
    command, = re.findall(f"`kedge (repair {flag}[^`]*)`", advice(a))
    b.stop()
    a.stop()
    a.must(*command.replace("KEY", PREFIX + lost).split())
    site.start()
    if lost:
        del ledger.entries[lost]
    for member in a, b:
        ledger.check(member)
    eventually("the loss is reported", lambda: "kedge.loss" in json.dumps(status(a)))
    require("the peer has kept its database", kept(b) or b.kept_files())


def no_copy_is_intact(site, place, how):
    a, b, ledger = create(site)
    site.stop()
    if how == "crash":
        site.start()
        site.crash()
    for member in a, b:
        damage(member, PLACES[place])
        member.start()
    follow_advice(site, ledger, "key-7", "--give-up" if place == "value" else "--accept-loss")


def repair_points_to_the_peer(site, place):
    a, b, ledger = create(site)
    site.stop()
    damage(b, PLACES[place])
    done = b.command("repair")
    require(f"the safe step comes first: {done.stderr}", done.returncode == 4 and re.search(
        "start this member.*--accept-loss", done.stderr, re.S))
    site.start()
    loses_nothing(site, ledger)


def key_is_given_up_while_the_peer_runs(site, role, peer):
    a, b, ledger = create(site)
    site.stop()
    for member in a, b:
        damage(member, PLACES["value"])
        member.start()
    eventually("both ask for an operator", lambda: all("Then start both" in advice(member) for member in (a, b)))
    site.lead(a if role == "leader" else b)
    a.stop()
    give_up = "repair", "--give-up", PREFIX + "key-7"
    require("the repair is refused", a.command(*give_up).returncode == 4)
    if peer == "stays":
        ledger.write(b, 1)
        a.start()
        eventually("the member follows again", lambda: "Then start both" in advice(a) and a.role() == "follows")
        follow_advice(site, ledger, "key-7", "--give-up")
        return
    b.kill()
    a.start()
    eventually("the member misses its peer", lambda: "If that member is lost" in advice(a))
    a.stop()
    a.must(*give_up)


def only_copy_is_corrupt(site, choice):
    a, b, ledger = create(site)
    b.stop()
    ledger.write(a, 3)
    corrupt(a, PREFIX + "key-21")
    b.start()
    a.start()
    eventually("the member asks for a decision", lambda: "kedge pair acknowledge" in advice(a))
    require("it takes no copy by itself", not happens(lambda: kept(a) or b.role() != "waits", 3))
    require("it cannot be promoted", a.command("pair", "promote", "--force").returncode)
    if choice == "repair":
        follow_advice(site, ledger, "key-21")
        return
    a.must("pair", "acknowledge")
    site.in_sync()
    site.reports("writes-missing")
    require("the newest write is kept", b"value-22-" in (a.directory / kept(a)[0] / "kedge.db").read_bytes())


def peer_has_an_old_release(site):
    program = old_program()
    a, b, ledger = create(site)
    b.stop()
    b.program = program
    b.start()
    site.in_sync()
    corrupt(a, IN_KEY)
    a.start()
    site.in_sync()
    ledger.check(a)


def copies_are_limited(site):
    a, b, ledger = create(site)
    for number in 1, 2, 3:
        (a.directory / f"kedge.db.corrupt-{number}").mkdir()
    (a.directory / "kedge.repairs").write_text(f"{int(time.time()):20}\n" * 10)
    corrupt(a, PLACES["terms"])
    ledger.write(b, 1)
    a.start()
    eventually("the member says why it stays corrupt", lambda: "Replace the disk" in advice(a))
    ledger.check(b)
    require("it is not repaired again", not happens(lambda: "kedge.db.corrupt-4" in kept(a), 3))
    (a.directory / "kedge.repairs").write_text(f"{int(time.time()) - 2 * 86400:20}\n" * 10)
    eventually("the repair continues, and the oldest database is deleted",
               lambda: kept(a) == [f"kedge.db.corrupt-{number}" for number in (2, 3, 4)])
    site.in_sync()
    ledger.check(a)


def clone_is_acknowledged(site):
    a, b, _ = create(site, witness=True)
    clone = Member(site, "clone")
    shutil.copytree(b.directory, clone.directory, ignore=shutil.ignore_patterns("*.sock"))
    clone.start()
    eventually("the clone is noticed", lambda: "fault" in a.conditions())
    clone.kill()
    site.in_sync()
    time.sleep(2)  # a state that the peer announces would clear the fault too
    eventually("the acknowledgment ends the alert", lambda: a.must("pair", "acknowledge") and is_healthy(a))


def read_kept(site, path):
    reader = Member(site, f"reader-{len(site.machines)}")
    reader.directory.mkdir(0o700)
    for file in path.parent.glob(path.name + "*"):
        shutil.copy(file, reader.directory / file.name.replace(path.name, "kedge.db"))
    reader.start()
    return reader


def advice_after_replacement(site, witness):
    """b is replaced, and a then returns from an image that is older than the replacement."""
    a, b, ledger = create(site, witness=witness == "witness")
    b.stop()
    a.stop()
    image = a.image()
    a.start()
    a.becomes("leads alone")
    shutil.rmtree(b.directory)
    b.must("pair", "join", a.replacement_token())
    b.start()
    site.lead(b)
    ledger.write(b, 3)
    a.stop()
    a.restore(image)
    a.start()
    eventually("both report the cause", lambda: all("unrecognized" in each.conditions() for each in (a, b)))
    require("the newer member is not told to leave", "kedge pair leave" not in json.dumps(status(b)))
    if witness == "witness":
        eventually("the older member is told to leave", lambda: "kedge pair leave" in json.dumps(status(a)))
        a.stop()
        a.must("pair", "leave")
        a.must("pair", "join", b.replacement_token("--address", free_address()))
        a.start()
        site.in_sync()
        ledger.check(a)
        return
    require("without evidence, neither is", "kedge pair leave" not in json.dumps(status(a)))
    # The operator chooses the wrong side.
    a.becomes("leads alone")
    b.stop()
    b.must("pair", "leave")
    b.must("pair", "join", "--overwrite", a.replacement_token())
    b.start()
    site.in_sync()
    ledger.check(read_kept(site, b.directory / "kedge.db.left-1"))


def export_keeps_the_target(site):
    """A second kedge stands in for the etcd."""
    source, target, ledger = single(site, "source"), single(site, "target"), Ledger()
    ledger.write(target, 3)
    source.put(PREFIX + "key-1", "exported")
    source.stop()
    source.must("export", "--endpoints", target.address, "--overwrite")
    require("the key is replaced", values(target, PREFIX)["key-1"] == "exported")
    ledger.check(read_kept(site, source.directory / "kedge.db.etcd-1/kedge.db"))


def rotation_ignores_the_clock(site):
    server, date, backups, saved = single(site), Date(site.directory), site.directory / "backups", []
    for year in 2090, 2030, 1971, 1971, 2030, 2031:
        date.set((year - 1970) * 365.25 * 86400)
        before = set(backups.glob("*.db"))
        subprocess.run([*date.launcher, KEDGE, "snapshot", "save", backups, "--keep", "3",
                        "--data-dir", server.directory], check=True, capture_output=True)
        saved += set(backups.glob("*.db")) - before
        require(f"the last three saves remain after {year}", set(backups.glob("*.db")) == set(saved[-3:]))
    require("no save replaced another", len(saved) == 6)


SCENARIOS = """member_repairs_itself:leader:witness site_repairs_itself single_server both_corrupt:key
    copies_are_limited damage_goes_away corrupt_at_start peer_is_behind rebuild_keeps_the_right_to_lead
    leader_is_corrupt:key:3 leader_is_corrupt:terms:0 no_copy_is_intact:key:crash only_copy_is_corrupt:repair
    lost_revisions_are_skipped clone_is_acknowledged advice_after_replacement:witness advice_after_replacement:none
    export_keeps_the_target rotation_ignores_the_clock first_pages_are_lost:3
    site_loses_both_databases:unattended key_is_given_up_while_the_peer_runs:leader:stays
    repair_points_to_the_peer:key repair_points_to_the_peer:value both_lose_writes:cut-2:cut-1
    both_lose_writes:rollback-2:rollback-1 site_loses_writes:cut-1:cut-1 corrupt_leader_replaces_nobody""".split()
LONG = """no_copy_is_intact:value:stop alone_with_a_lost_value member_repairs_itself:follower:witness
    member_repairs_itself:leader:none both_corrupt:value only_copy_is_corrupt:acknowledge peer_has_an_old_release
    running_leader_loses_its_wal hub_is_a_pair promoted_member_overwrites_a_lost_value first_pages_are_lost:0
    site_loses_both_databases:promote site_loses_both_databases:restore site_loses_both_databases:replace
    peer_waits_for_a_rebuild
    key_is_given_up_while_the_peer_runs:follower:stays key_is_given_up_while_the_peer_runs:leader:dies
    repair_by_root_is_killed read_fails_once:kedge.db:2 read_fails_once:kedge.db-wal:1
    both_lose_writes:cut-1:cut-2 both_lose_writes:cut-1:rollback-2 both_lose_writes:cut-2:rollback-1
    both_lose_writes:rollback-1:cut-1 both_lose_writes:cut-1:silent-3 both_lose_writes:cut-3:silent-1
    both_lose_writes:rows-1:cut-1 site_loses_writes:rows-1:rows-1 site_loses_writes:rollback-1:rollback-1
    site_loses_writes:hole-3:cut-4
    write_is_dropped:a:stop write_is_dropped:a:crash write_is_dropped:b:stop write_is_dropped:ab:stop
    loss_waits_for_the_peer loss_meets_a_leader loss_with_an_old_peer power_fails_during_the_recovery:fetch
    power_fails_during_the_recovery:concede power_fails_during_the_recovery:accept
    power_fails_during_the_recovery:aside""".split()

sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SCENARIOS))
