#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""returns.py KEDGE [--long | SCENARIO...] : a database that is put back after a recovery loses no write.

A server writes during an outage, loses data, and recovers from its peer. Clients then change and delete objects, and an
operator puts a better database back. Each acknowledged write in that database must be served or listed as a conflict,
and no deleted key may return. A scenario is returns:VICTIM:LOSS:RETURN, with the names of the tables below.
"""
import itertools
import json
import pathlib
import shutil
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import KEDGE, PREFIX, TWIN, Member, encode, old_program, run_all, start_hub, status, values  # noqa: E402
from recovery import destroy, end_page, start  # noqa: E402

FILES = "kedge.db", "kedge.db-wal"
BATCH = [f"batch-{number}" for number in range(12)]  # one transaction, whose rows fill several pages


def configmap(name, text, label=None):
    metadata = {**({"labels": {"l": label}} if label else {}), "name": name, "namespace": "shop", "uid": name}
    return json.dumps({"apiVersion": "v1", "data": {"v": text}, "kind": "ConfigMap", "metadata": metadata},
                      separators=(",", ":"))


class Side:
    """A site or a hub: one server, or the two members of a pair."""

    def __init__(self, site, members, prefix):
        self.site, self.members, self.prefix = site, members, prefix
        self.main = members[0]
        self.selection = ["--site", "shop"] if prefix != PREFIX else []

    def start(self):
        for member in self.members:
            member.start()
        for member in self.members:
            eventually("the server runs", lambda member=member: status(member))

    def stop(self):
        if len(self.members) > 1:
            self.site.lead(self.main)
        for member in reversed(self.members):
            member.stop()

    def write(self, name, text, label=None):
        self.main.put(self.prefix + name, configmap(name, text, label))

    def write_all(self, texts):
        puts = [{"request_put": {"key": encode(self.prefix + name), "value": encode(configmap(name, text))}}
                for name, text in texts.items()]
        self.main.call("kv/txn", success=puts)

    def delete(self, name):
        eventually(f"{name} is deleted", lambda: self.main.call("kv/deleterange", key=encode(self.prefix + name)))

    def back_up(self, path):
        """Moves the file away, because a repair would take rows from a snapshot that is still on this machine."""
        self.main.must("snapshot", "save", path.with_suffix(".new"))
        path.with_suffix(".new").rename(path)

    def value(self, name):
        return values(self.main, self.prefix + name).get("", "")

    def objects(self):
        found = {}
        eventually("the objects can be listed", lambda: found.update(values(self.main, self.prefix)) is None)
        return found

    def conflict(self, name):
        """In a pair, only the leader answers."""
        return "".join(member.command("conflicts", "show", f"configmaps/shop/{name}", "--full", *self.selection).stdout
                       for member in self.members)

    def has_compared(self):
        return any(peer["state"] == "even" for member in self.members for peer in status(member).get("peers", []))


class Outage:
    """What the victim has written while its peer was stopped, and the copies of its database."""

    def __init__(self, site, victim, peer):
        self.directory, self.victim, self.peer = site.directory, victim, peer
        self.rounds = itertools.count()
        self.deleted = {"deleted-before", "deleted-after"}
        self.served = {"created": "DOOMED-created", "edited": "DOOMED-edited", "labelled": "DOOMED-label"}
        self.kept = {"contested": "DOOMED-contested", "survivor": "intact-survivor"}

    def settle(self):
        """A write in each direction shows that both have compared their states."""
        for writer, reader in (self.victim, self.peer), (self.peer, self.victim):
            name = f"marker-{next(self.rounds)}"
            writer.write(name, "1")
            eventually(f"{name} arrives", lambda reader=reader, name=name: reader.value(name))
        site = next(side for side in (self.victim, self.peer) if not side.selection)
        eventually("the site is in sync", site.has_compared)

    def begin(self):
        victim = self.victim
        for name in "edited", "labelled", "contested", "deleted-before", "deleted-after", "removed", *BATCH[::2]:
            victim.write(name, "old")
        self.settle()
        end_page(victim.main)
        self.peer.stop()
        victim.write("created", self.served["created"])
        victim.write("edited", self.served["edited"])
        victim.write("labelled", "old", self.served["labelled"])
        victim.write("contested", self.kept["contested"])
        end_page(victim.main)
        batch = {name: f"{'DOOMED' if 4 <= number < 8 else 'intact'}-{name}-" + "x" * 700
                 for number, name in enumerate(BATCH)}
        victim.write_all(batch)
        self.kept.update({name: text[:text.rindex("-") + 1] for name, text in batch.items()})
        end_page(victim.main)
        victim.write("survivor", self.kept["survivor"])
        victim.write("short-lived", "intact")
        victim.back_up(self.directory / "earlier")
        victim.delete("deleted-before")
        victim.write("last", "intact-last")
        victim.back_up(self.directory / "snapshot")

    def keep_files(self):
        (self.directory / "files").mkdir()
        for name in FILES:
            if (self.victim.main.directory / name).exists():
                shutil.copy(self.victim.main.directory / name, self.directory / "files")

    def work_on(self):
        """Changes that the database will lack when it returns."""
        self.peer.write("contested", "after-the-recovery")
        self.peer.write("later", "after-the-recovery")
        self.served["later"] = "after-the-recovery"
        self.peer.delete("deleted-after")
        self.peer.delete("deleted-before")
        self.victim.delete("removed")
        self.deleted.add("removed")
        if self.peer.value("short-lived"):
            self.peer.delete("short-lived")
            self.deleted.add("short-lived")
        self.settle()

    def faults(self):
        victim, objects = self.victim, self.victim.objects()
        found = [f"{name} has returned" for name in self.deleted & objects.keys()]
        found += [f"{name} has no data" for name, value in objects.items() if "data" not in json.loads(value)]
        found += [f"{name} is not served" for name, text in self.served.items() if text not in objects.get(name, "")]
        found += [f"{name} is neither served nor listed" for name, text in self.kept.items()
                  if text not in objects.get(name, "") and text not in victim.conflict(name)]
        return found + ["the two sides differ"] * (objects != self.peer.objects())


# --- losses: each gets a stopped victim -------------------------------------------------------------------------------

def missing(outage):
    for member in outage.victim.members:
        member.delete_database()


def wal_only(outage):
    """The file is deleted, and the WAL of a crash shows how many writes there were."""
    member = outage.victim.main
    start(member)
    end_page(member)
    member.kill()
    (member.directory / "kedge.db").unlink()
    if outage.victim.selection:
        member.must("repair", "--accept-loss")


def zeroed(outage):
    for member in outage.victim.members:
        path = member.directory / "kedge.db"
        path.write_bytes(bytes(path.stat().st_size))
    if outage.victim.selection:  # A hub cannot tell whether it had objects of the fleet.
        outage.victim.main.must("repair", "--accept-loss")


def rows(outage):
    for member in outage.victim.members:
        destroy(member, "DOOMED")


def records(outage):
    for member in outage.victim.members:
        destroy(member, "DOOMED", "clock/", "identity")


def accepted(outage):
    rows(outage)
    outage.victim.main.must("repair", "--accept-loss")


def twice(outage):
    """The second repair must not claim what the first one has lost."""
    rows(outage)
    outage.peer.start()
    outage.victim.start()
    outage.settle()
    end_page(outage.victim.main)
    outage.victim.write("second", "SECOND-LOSS")
    end_page(outage.victim.main)
    outage.settle()
    outage.peer.stop()
    outage.victim.stop()
    destroy(outage.victim.main, "SECOND-LOSS")


def unmarked(outage):
    """An earlier release recovers, and claims the lost writes. Only what provably was never applied is served."""
    rows(outage)
    for side in outage.victim, outage.peer:
        side.main.program = old_program()
        side.start()
    outage.settle()
    for side in outage.victim, outage.peer:
        side.stop()
        side.main.program = KEDGE
    outage.kept.update({name: outage.served.pop(name) for name in ("created", "labelled")})


def lost_values(outage):
    destroy(outage.victim.main, "DOOMED", whole_page=False)


def given_up(outage):
    lost_values(outage)
    outage.victim.main.must("repair", "--accept-loss")


def older(outage):
    put_back(outage.victim, outage.directory / "before")


def rolled_back(outage):
    """The files are replaced with an older copy."""
    put_files(outage.victim, outage.directory / "files-before")


# --- returns: each gets a stopped victim ------------------------------------------------------------------------------

def put_back(side, snapshot):
    side.main.must("snapshot", "restore", snapshot, "--replace", *["--peer-is-stopped"] * (len(side.members) - 1))


def put_files(side, directory):
    side.main.delete_database()
    for name in FILES:
        if (directory / name).exists():
            shutil.copy(directory / name, side.main.directory)


def snapshot(outage):
    put_back(outage.victim, outage.directory / "snapshot")


def earlier(outage):
    """A backup from the middle of the outage."""
    del outage.served["last"]
    put_back(outage.victim, outage.directory / "earlier")


def files(outage):
    """In a pair, the other member's database is moved away too, and the operator chooses the one that is back."""
    victim = outage.victim
    missing(outage)
    put_files(victim, outage.directory / "files")
    if len(victim.members) > 1:
        victim.main.start()
        victim.main.becomes("waits")
        victim.main.must("pair", "promote", "--force")
        victim.main.becomes("leads alone")
        victim.main.stop()


def apart(outage):
    """Only one member of a pair gets the files. The pair keeps its own history, and lists their writes."""
    outage.kept.update({name: outage.served.pop(name) for name in ("created", "edited", "labelled", "last")})
    put_files(outage.victim, outage.directory / "files")


def damaged(outage):
    """The database that a repair has kept. It is repaired again, and still lacks what was destroyed."""
    for texts in outage.served, outage.kept:
        for name in [name for name in texts if name not in ("later", "last", "survivor")]:
            del texts[name]
    put_files(outage.victim, outage.victim.main.directory / "kedge.db.corrupt-1")


def former(outage):
    """The database that the restore of an older snapshot has set aside."""
    put_files(outage.victim, outage.victim.main.directory / "kedge.db.former-1")


def former_snapshot(outage):
    saved = outage.directory / "from-former"
    reader = Member(outage.victim.site, "reader")
    reader.directory = outage.victim.main.directory / "kedge.db.former-1"
    reader.must("snapshot", "save", saved)
    outage.victim.site.machines.remove(reader)
    put_back(outage.victim, saved)


def donor(outage):
    """Only the values that are still lost return. The others were replaced with the peer's, which was reported."""
    outage.served = {name: outage.served[name] for name in ("created", "later", "last")}
    outage.kept = {name: text for name, text in outage.kept.items() if name not in ("contested", *BATCH[::2])}
    outage.victim.main.must("repair", "--from", outage.directory / "snapshot")


def connect(site, where):
    hub = start_hub(site)
    if where == "pair":
        members = list(site.create(hub=hub))
    else:
        members = [Member(site, "shop")]
        hub.invite(members[0])
        start(*members)
    sides = Side(site, members, PREFIX), Side(site, [hub], TWIN + PREFIX)
    return reversed(sides) if where == "hub" else sides


def returns(site, where, loss, how):
    outage = Outage(site, *connect(site, where))
    victim, peer = outage.victim, outage.peer
    outage.settle()
    victim.back_up(site.directory / "before")
    victim.stop()
    outage.keep_files()
    (site.directory / "files").rename(site.directory / "files-before")
    victim.start()
    outage.begin()
    outage.served["last"] = "intact-last"
    victim.stop()
    outage.keep_files()
    globals()[loss](outage)
    peer.start()
    victim.start()
    outage.settle()
    require("the loss has taken a write", not peer.value("created"))
    outage.work_on()
    victim.stop()
    globals()[how](outage)
    victim.start()
    outage.settle()
    if not happens(lambda: not outage.faults()):
        require(f"nothing is lost or revived: {outage.faults()}", False)


LOSSES = "missing wal_only zeroed rows records accepted twice unmarked lost_values given_up older rolled_back".split()
RETURNS = "snapshot", "earlier", "files"
PAIR_LOSSES = "missing", "zeroed", "rows", "records", "older"
ALL = [f"returns:{where}:{loss}:{how}" for where in ("site", "hub") for loss in LOSSES for how in RETURNS]
ALL += [f"returns:pair:{loss}:{how}" for loss in PAIR_LOSSES for how in (*RETURNS, "apart")]
ALL += [f"returns:{where}:{case}" for where in ("site", "hub")
        for case in ("older:former", "older:former_snapshot", "lost_values:donor", "rows:damaged")]
QUICK = ["returns:" + case for case in """site:wal_only:files site:rows:snapshot site:twice:files site:lost_values:donor
site:unmarked:snapshot site:given_up:earlier hub:rows:files hub:lost_values:snapshot pair:rows:snapshot
pair:missing:apart""".split()]

if __name__ == "__main__":
    sys.exit(run_all(globals(), ALL if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
