#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""repair.py KEDGE [SCENARIO...] : corruption is reported, a pair repairs itself, and no advice or command loses data.
"""
import json
import shutil
import subprocess
import sys
import time

from lib import Date, doctor_errors, flip, replacement_token
from checks import eventually, happens, require
from machines import (KEDGE, PREFIX, TWIN, Ledger, Member, alerts, becomes_healthy, get, is_healthy, metric, run_all,
                      single, start_hub, status, values)
from ports import free_address

IN_VALUE = "-end-7-"  # in an overflow page, which a start does not read
IN_KEY = PREFIX + "key-7"  # in a page that every start reads


def create(site, **options):
    a, b = site.create(**options)
    ledger = Ledger()
    ledger.write(a)
    return a, b, ledger


def corrupt(member, text=IN_VALUE):
    """A clean stop first moves all rows from the WAL into the file."""
    member.stop()
    flip(member.directory / "kedge.db", text)


def kept(member):
    return sorted(path.name for path in member.directory.glob("kedge.db.corrupt-*"))


def is_repaired(site, member, ledger, count=1):
    eventually("the corrupt database is kept", lambda: len(kept(member)) == count)
    becomes_healthy(site.a, site.b)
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
    for _ in range(2):
        corrupt(server)
        server.start()
        eventually("status reports the damage", lambda: "KedgeDataDamaged" in alerts(server))
        require("doctor reports it", doctor_errors(server))
        require("the metric reports it", metric(server, "kedge_corrupt_alarm") == 1)
        require("no alarm is raised", not server.call("maintenance/alarm").get("alarms"))
        require("the server stays ready", get(server, "readyz") == get(server, "livez") == "ok\n")
        server.put("another")
        server.stop()
        server.must("repair", "--from", snapshot)
        server.start()
        ledger.check(server)
        becomes_healthy(server)
    require("each repair kept its database", len(list(server.directory.glob("kedge.db.damaged*"))) == 2)


def damage_goes_away(site):
    server, ledger = single(site), Ledger()
    ledger.write(server)
    corrupt(server)
    server.start()
    happens(lambda: ledger.is_served_by(server), 1)
    eventually("a failed read is reported", lambda: "KedgeDataDamaged" in alerts(server))
    server.put(PREFIX + "key-7", "new")
    server.call("kv/compaction", revision=server.revision(), physical=True)
    becomes_healthy(server)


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
    a.start()
    is_repaired(site, b, ledger)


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
    becomes_healthy(hub)


def only_copy_stays(site):
    a, b, ledger = create(site)
    b.stop()
    ledger.write(a, 1)
    corrupt(a, IN_KEY)
    b.start()
    a.start()
    require("the member that led alone exits with 4", a.process.wait(60) == 4)
    require("its database stays in place", not kept(a) and (a.directory / "kedge.db").exists())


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
    eventually("the peer leads", lambda: a.role() == "leads alone" or a.command("pair", "promote", "--force") is None)
    eventually("the member asks for a decision", lambda: "kedge pair acknowledge" in json.dumps(status(b)))
    require("it takes no copy by itself", not happens(lambda: b.role() != "waits", 5))
    b.must("pair", "acknowledge")
    site.in_sync()
    old = b.directory / kept(b)[0] / "kedge.db"
    require("the newest write is in the kept database", b"value-22-" in old.read_bytes())


def both_corrupt(site):
    a, b, ledger = create(site)
    a.must("snapshot", "save", site.directory / "snapshot")
    corrupt(b)
    corrupt(a, "-end-8-")
    site.start()
    eventually("both know of both", lambda: all({"repairing", "peer-corrupt"} <= each.conditions() for each in (a, b)))
    ledger.write(a, 1)
    require("neither gives up its database", not happens(lambda: kept(a) or kept(b), 5))
    a.stop()
    a.must("repair", "--from", site.directory / "snapshot")
    a.start()
    is_repaired(site, b, ledger)


def repairs_are_limited(site):
    a, b, ledger = create(site)
    for number in 1, 2, 3:
        (a.directory / f"kedge.db.corrupt-{number}").mkdir()
    corrupt(a)
    a.start()
    site.lead(a)
    eventually("the member says why it stays corrupt", lambda: "Replace the disk" in json.dumps(status(a)))
    b.becomes("leads")
    require("it is not repaired again", not happens(lambda: len(kept(a)) > 3, 5))
    (a.directory / "kedge.db.corrupt-1").rmdir()
    eventually("the repair continues", lambda: "kedge.db.corrupt-4" in kept(a))
    is_repaired(site, a, ledger, 3)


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
    b.must("pair", "join", replacement_token(a))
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
        a.must("pair", "join", replacement_token(b, "--address", free_address()))
        a.start()
        site.in_sync()
        ledger.check(a)
        return
    require("without evidence, neither is", "kedge pair leave" not in json.dumps(status(a)))
    # The operator chooses the wrong side.
    a.becomes("leads alone")
    b.stop()
    b.must("pair", "leave")
    b.must("pair", "join", "--overwrite", replacement_token(a))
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


SCENARIOS = """member_repairs_itself:leader:witness member_repairs_itself:follower:witness
    member_repairs_itself:leader:none site_repairs_itself single_server both_corrupt repairs_are_limited
    damage_goes_away corrupt_at_start only_copy_stays peer_is_behind clone_is_acknowledged
    advice_after_replacement:witness advice_after_replacement:none export_keeps_the_target
    rotation_ignores_the_clock""".split()

sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
