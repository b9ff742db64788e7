#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""generate.py RELEASED_KEDGE [SET...] : lets a release make its data sets, and stores them in VERSION.tar.xz.

With names of sets, it keeps the other sets of the archive. It uses etcdctl, because release 0.2.0 has no JSON API.
"""
import contextlib
import json
import lzma
import os
import pathlib
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import tarfile
import tempfile
import threading
import time

from rig import BOOTSTRAP, HERE, HUB, MADE_AT, MEMBERS, TWIN_EVENT, WITNESS, Rig, abridged, config_map, data_of
from rig import preload_library, rows, text, wait
from checks import require
from fleet import Fleet
from freezing import freeze
from machines import KEDGE, PREFIX, TWIN, encode, in_namespaces, run_all

VERSION = re.search(r"kedge Version: (\S+)", subprocess.check_output([KEDGE, "version"], text=True))[1]
RELEASE = tuple(map(int, VERSION.split(".")))
MAKES_CLAIMS = RELEASE <= (0, 5, 0)
LARGE_OBJECTS, LARGE_BYTES = 16, 40000  # more than two pages of a resync
STEPS_MAX = 30000
FLAG_CLAIMS = 8  # in the first byte of a row's meta
LEFT_OUT = shutil.ignore_patterns("*.sock*", "last-backup")  # The latter has paths of this machine.


def read(server, prefix="", *flags):
    return server.etcdctl("get", "--prefix", prefix, *flags)


def query(server, statement, *parameters):
    with contextlib.closing(sqlite3.connect(f"file:{server.directory}/kedge.db?mode=ro", timeout=0, uri=True)) as db:
        return db.execute(statement, parameters).fetchall()


def file_identity(path):
    inode, birth = subprocess.check_output(["stat", "-c", "%i %.9W", path], text=True).split()
    return [int(inode), *map(int, birth.split("."))]


class Maker(Rig):
    """Keeps track of the ConfigMaps that both sides must have in the end, and writes the record."""

    def __init__(self, place, *names, twin=TWIN):
        super().__init__(place, names, MADE_AT, twin)
        self.expected = {}
        self.record = {"machines": names, "twin": twin, "expected": self.expected, "served": {}, "listed": {}}

    def join(self, profile="twin"):
        """Leaves the hub running, and the site ready for its first start."""
        if self.etcd:
            self.start_etcd()
        self.start(self.hub, linked=True)
        wait("the hub is ready", lambda: not self.etcd or self.status(self.hub).get("etcd") == "good")
        added = self.hub.ask("site", "add", "shop", "--address", HUB, "--profile", profile)
        self.site.must("join", added["token"])
        if self.members:
            self.witness.start()
            created = self.site.ask("pair", "create", "--address", MEMBERS["a"], "--witness", WITNESS)
            self.servers["b"].must("pair", "join", created["token"], "--address", MEMBERS["b"])

    def start_site(self):
        self.start(*self.members or [self.site], linked=True)
        if self.members:
            self.find_leader()

    def write(self, side, key, value):
        server, prefix = self.sides()[side]
        server.etcdctl("put", prefix + key, stdin=value)

    def put(self, side, name, **data):
        self.write(side, PREFIX + name, config_map(name, **data))
        self.expected[name] = {field: abridged(value) for field, value in data.items()}

    def delete(self, side, name):
        server, prefix = self.sides()[side]
        require(f"{name} exists", server.etcdctl("del", prefix + PREFIX + name).get("deleted") == 1)
        del self.expected[name]

    def compact(self, server):
        server.etcdctl("compact", "--physical", str(read(server, "none")["header"]["revision"]))

    def converges(self):
        wait("both sides have every write", lambda: self.is_even() and all(
            found == self.expected for found in self.config_maps(read).values()), lambda: self.config_maps(read))

    def pause(self):
        self.site.must("pause")
        wait("the site disconnects", lambda: [row["state"] for row in self.status(self.hub)["sites"]] == ["not linked"])

    def note_lists(self, *servers):
        for server in servers:
            self.record["listed"]["hub" if server is self.hub else "site"] = {
                "conflicts": self.conflicts(server), "pending": self.pending(server)}

    def note_keys(self):
        for side, (server, _) in self.sides().items():
            response = read(server)
            self.record["served"][side] = {"header": response["header"], "keys": rows(response)}

    def etcd_history(self):
        """The puts and deletes of each revision. Unlike etcd's files, they suit every version of etcd."""
        for lease in self.etcd.call("lease/leases").get("leases", []):  # Those of a killed hub would expire.
            self.etcd.call("lease/revoke", ID=lease["ID"])
        history, before = [], {}
        for revision in range(2, self.etcd.revision() + 1):
            now = {pair["key"]: pair for pair in
                   self.etcd.call("kv/range", key="AA==", range_end="AA==", revision=revision).get("kvs", [])}
            history.append({"put": [[text(key), text(pair.get("value", ""))]
                                    for key, pair in now.items() if int(pair["mod_revision"]) == revision],
                            "delete": [text(key) for key in before if key not in now]})
            before = now
        return history

    def save(self, name):
        self.stop()
        target = pathlib.Path(os.environ["FROZEN_SETS"], name)
        shutil.rmtree(target, ignore_errors=True)
        target.mkdir()
        if self.etcd:
            self.record["etcd"] = self.etcd_history()
            self.record["served"]["hub"] = {"header": {"revision": self.etcd.revision()}, "keys": rows(read(self.etcd))}
        self.record["identities"] = {}
        for machine in self.machines():
            shutil.copytree(machine.directory, target / machine.directory.name, ignore=LEFT_OUT)
            if (machine.directory / "kedge.db").exists():
                self.record["identities"][machine.directory.name] = file_identity(machine.directory / "kedge.db")
        for snapshot in self.place.directory.glob("*.snapshot"):
            shutil.copy(snapshot, target)
        (target / "record.json").write_text(json.dumps(self.record, indent=1, sort_keys=True))
        self.place.machines.clear()  # run_all() would compare their files with those of the current release.
        if self.etcd:
            self.etcd.kill()


def single(place):
    """A server that was killed, and its snapshots in both formats."""
    rig = Maker(place, "single")
    server, login = rig.servers["single"], []
    server.flags = ["--bcrypt-cost=4"] if RELEASE >= (0, 3, 0) else []
    rig.start()

    def run(*arguments, stdin=""):
        return server.etcdctl(*login, *arguments, stdin=stdin)
    if RELEASE >= (0, 3, 0):
        for command in ("user add root:secret", "user grant-role root root", "user add reader:secret", "role add shop",
                        "role grant-permission shop read shop/ --prefix", "user grant-role reader shop", "auth enable"):
            run(*command.split())
        login.append("--user=root:secret")
    for command in "put overwritten 1", "put compacted 1", "put shop/a 1", "del compacted", "put overwritten 2":
        compacted = run(*command.split())["header"]["revision"]
    leases = [run("lease", "grant", ttl)["ID"] for ttl in ("3600", "7200", "3600")]
    run("put", "leased", "1", f"--lease={leases[0]:x}")
    run("put", "revoked", "1", f"--lease={leases[2]:x}")
    run("lease", "revoke", f"{leases[2]:x}")
    run("compact", "--physical", str(compacted))
    server.stop()
    rig.start()
    for command in "put deleted 1", "put again 1", "del again", "put again 2", "del deleted", "put overwritten 3":
        run(*command.split())
    run("txn", stdin="\nput shop/b 1\nput shop/c 1\ndel shop/a\n\n\n")
    run("put", "large", stdin="large " * 20000)
    run("put", "empty", "")
    response = read(server, "", *login)
    rig.record.update(
        served={"single": {"header": response["header"], "keys": rows(response)}}, compacted=compacted,
        history={revision: rows(read(server, "", f"--rev={revision}", *login))
                 for revision in range(compacted, response["header"]["revision"])},
        leases={lease: run("lease", "timetolive", f"{lease:x}")["granted-ttl"] for lease in leases[:2]},
        users={name: run("user", "get", name)["roles"] for name in run("user", "list")["users"]} if login else {})
    server.must("snapshot", "save", place.directory / "kedge.snapshot")
    run("snapshot", "save", place.directory / "etcd.snapshot")
    server.kill()
    rig.save("single")


def leave_work(rig):
    """Leaves an open and a resolved conflict, two held deletions, and a pause with unsent writes on both sides."""
    rig.start_site()
    for name in "approved", "rejected":
        rig.write("site", "/registry/namespaces/" + name, "kept")
        rig.write("site", f"/registry/pods/{name}/a", "kept")
    for name in "same", "conflict", "resolved", "merged", "deleted-before", "deleted-at-site", "deleted-at-hub":
        rig.put("site", name, a="0", b="0")
    rig.converges()
    rig.delete("hub", "deleted-before")
    rig.write("site", BOOTSTRAP, "sealed")
    rig.write("hub", TWIN_EVENT, '{"kind":"Event","apiVersion":"v1","metadata":{"name":"e","uid":"e"}}')
    for name in "approved", "rejected":
        rig.store.etcdctl("del", f"{rig.twin}/registry/namespaces/{name}")
    rig.converges()
    wait("the site holds the deletions", lambda: {"namespaces/approved", "namespaces/rejected"} <= {
        *rig.pending(rig.site)}, lambda: rig.pending(rig.site))
    rig.pause()
    for side in rig.sides():
        for name in "conflict", "resolved":
            rig.put(side, name, a=side, b="0")
    rig.site.must("resume")
    for server in rig.site, rig.hub:
        wait("there are two conflicts", lambda: [state for _, state in rig.conflicts(server)].count("open") == 2,
             lambda: rig.conflicts(server))
    rig.put("site", "resolved", a="both", b="0")
    rig.expected["conflict"] = rig.config_maps(read)["site"]["conflict"]
    rig.converges()
    time.sleep(2)  # for the copies of journal entries
    rig.note_lists(rig.site, rig.hub)
    rig.pause()
    for member in rig.members:
        if member is not rig.site:
            member.stop()
            rig.site.becomes("leads alone")
    rig.put("site", "merged", a="site", b="0")
    rig.put("hub", "merged", a="0", b="hub")
    rig.expected["merged"] = {"a": "site", "b": "hub"}
    for side in rig.sides():
        rig.delete(side, "deleted-at-" + side)
        rig.put(side, "new-at-" + side, a="0")
    rig.note_keys()


def work(place, name, *machines):
    rig = Maker(place, "hub", *machines)
    rig.join()
    leave_work(rig)
    rig.save(name)


def shared(place):
    """With this profile, ConfigMaps replicate only from the hub."""
    rig = Maker(place, "hub", "shop", twin="")
    rig.join("shared")
    rig.start_site()
    for name in "same", "deleted-before", "deleted-at-hub":
        rig.put("hub", name, a="0")
    rig.write("hub", "/registry/namespaces/held", "kept")
    rig.write("site", "/registry/pods/held/a", "kept")
    rig.converges()
    rig.delete("hub", "deleted-before")
    rig.hub.etcdctl("del", "/registry/namespaces/held")
    rig.converges()
    rig.hub.stop()
    rig.start(rig.hub)
    rig.delete("hub", "deleted-at-hub")
    for side in rig.sides():
        rig.put(side, "new-at-" + side, a="0")
    rig.note_keys()
    rig.save("shared")


def shared_conflicts(place):
    """The rules of a twin would choose other winners here, and apply the ReplicaSets that the site has refused."""
    def write(side, kind, name, uid="first"):
        rig.write(side, f"/registry/{kind.lower()}s/shop/{name}", json.dumps(
            {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": "shop", "uid": uid},
             "spec": {"by": side}}, separators=(",", ":")))
    rig = Maker(place, "hub", "shop", twin="")
    rig.join("shared")
    rig.start_site()
    for side in rig.sides():
        rig.write(side, "/registry/deployments/shop/by-" + side, json.dumps(
            {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"uid": "first"}, "spec": {}}))
    for name in "edited", "deleted":
        write("site", "ReplicaSet", name)
    wait("both sides have the objects",
         lambda: all(len(rows(read(server, "/registry/"))) == 4 for server in (rig.site, rig.hub)))
    rig.pause()
    for side in rig.sides():
        write(side, "Deployment", "by-hub")
        write(side, "Deployment", "by-site")
        write(side, "Deployment", "created-twice", uid=side)
    write("hub", "ReplicaSet", "edited")
    write("hub", "ReplicaSet", "created")
    rig.hub.etcdctl("del", "/registry/replicasets/shop/deleted")
    rig.site.must("resume")
    wait("the site lists them", lambda: len(rig.pending(rig.site)) == 3 and len(rig.conflicts(rig.site)) >= 3,
         lambda: (rig.pending(rig.site), rig.conflicts(rig.site)))
    rig.note_lists(rig.site)
    rig.note_keys()
    rig.save("shared-conflicts")


def fleet(place):
    """A Placement whose second revision has reached the site."""
    rig = Maker(place, "hub", "shop")
    rig.join()
    rig.start_site()
    controller = Fleet(place, rig.hub, "http://" + rig.hub.address)
    controller.start()
    for release in 1, 2:
        controller.roll_out(release)
        wait("the release reaches the site", lambda: controller.has_reached([rig.site]), controller.status)
    controller.stop()
    wait("the site is in sync", rig.is_even)
    rig.note_lists(rig.site, rig.hub)
    rig.note_keys()
    rig.save("fleet")


def put_large(rig, side):
    for number in range(LARGE_OBJECTS):
        rig.put(side, f"large-{number:02}", a="0", filler=f"{number:02}" + "x" * LARGE_BYTES)


def count_staged(server):
    return query(server, "SELECT count(*) FROM state WHERE instr(name, ?) AND instr(name, ?)",
                 b"staged:", PREFIX.encode())[0][0]


def interrupt(rig, receiver, progress):
    """Runs the receiver in short steps, and kills the servers when it has a part of the large objects."""
    def has_begun():
        with contextlib.suppress(sqlite3.OperationalError):  # The database is locked, or does not exist yet.
            return progress() >= 5
    if rig.members:
        threading.Timer(0.1, receiver.must, ["resume"]).start()
    else:
        receiver.start()
    for _ in range(STEPS_MAX):
        freeze(receiver.process)
        if has_begun():
            break
        receiver.process.send_signal(signal.SIGCONT)
        time.sleep(0.001)
    for server in sorted(rig.servers.values(), key=lambda one: one is not receiver):
        server.kill()
    require(f"the resync is interrupted, at {progress()} objects", 5 <= progress() < LARGE_OBJECTS)


def require_claims(rig, server, *keys):
    """The server has a record of claims, and the newest rows of these keys name a claim."""
    if server is rig.etcd:
        found = [key for key, row in rows(read(server)).items() if key.endswith("claims") and row[-1]]
        require(f"etcd has a record of claims: {list(rows(read(server)))}", found)
        return
    names = query(server, "SELECT name FROM state WHERE length(value)")
    require("there is a record of claims", any(name.endswith(b"claims") for name, in names))
    for key in keys:
        (meta,), = query(server, "SELECT meta FROM log WHERE key = ? ORDER BY rev DESC LIMIT 1", key.encode())
        require(f"{key} names a claim", meta[0] & FLAG_CLAIMS)


def resync(place, name, side, *machines):
    """The first sync of a site, which ends after a part of the objects has reached this side.

    Releases up to 0.5.0 serve that part, and only its claims say that the receiver has seen the sender's writes.
    Without them, an object that the receiver deletes comes back, and one that it edits has a conflict."""
    rig = Maker(place, "hub", *machines)
    rig.join()
    other = "hub" if side == "site" else "site"
    if rig.members:
        rig.stop()
        rig.start()
        rig.site.must("pause")
        rig.hub.stop()
        rig.start(rig.hub, linked=True)
    receiver, (store, prefix) = rig.site if side == "site" else rig.hub, rig.sides()[side]
    if side == "hub":
        rig.hub.stop()
        rig.start(rig.site, linked=True)
    put_large(rig, other)

    def arrived():
        return sorted(data_of(read(store, prefix + PREFIX), prefix + PREFIX))

    def progress():
        if store is rig.etcd:
            return int(store.call("kv/range", key=encode(prefix + PREFIX), range_end=encode(prefix + PREFIX + "~"),
                                  count_only=True).get("count", 0))
        if not MAKES_CLAIMS:
            return count_staged(store)
        return query(store, "SELECT count(DISTINCT key) FROM log WHERE instr(key, ?)", PREFIX.encode())[0][0]
    interrupt(rig, receiver, progress)
    rig.stop()
    rig.start()
    store, _ = rig.sides()[side]  # The other member of a pair may lead now.
    if MAKES_CLAIMS:
        deleted, edited, deleted_by_sender, *rig.record["arrived"] = arrived()
        rig.delete(side, deleted)
        rig.put(side, edited, a="edited")
    else:
        require("no staged object is served", not arrived())
        deleted_by_sender = "large-00"
    rig.delete(other, deleted_by_sender)
    for one in rig.sides():
        rig.put(one, "new-at-" + one, a="0")
    if store is not rig.etcd:
        rig.compact(store)
    rig.note_lists(rig.site, *[] if rig.etcd else [rig.hub])
    rig.note_keys()
    rig.stop()
    if MAKES_CLAIMS and store is rig.etcd:
        require_claims(rig, store)
    elif MAKES_CLAIMS:
        for server in rig.members or [store]:
            require_claims(rig, server, prefix + PREFIX + deleted, prefix + PREFIX + edited)
    else:
        require("objects are staged", count_staged(store))
    rig.save(name)


def rollback(place):
    """A site that was restored with `--policy rollback`, and has begun to undo the later writes at its hub."""
    rig = Maker(place, "hub", "shop")
    rig.join()
    rig.start_site()
    for name in "deleted-later", *(f"large-{number:02}" for number in range(0, LARGE_OBJECTS, 2)):
        rig.put("site", name, a="backup")
    rig.converges()
    backup, expected = place.directory / "backup", dict(rig.expected)
    rig.site.must("snapshot", "save", backup)
    rig.delete("site", "deleted-later")
    put_large(rig, "hub")
    rig.converges()
    rig.site.stop()
    rig.site.delete_database()
    identity = (rig.site.directory / "sync").rename(place.directory / "identity")
    shutil.rmtree(rig.site.directory)
    rig.site.must("snapshot", "restore", backup, "--policy", "rollback")
    identity.rename(rig.site.directory / "sync")

    def progress():
        if not MAKES_CLAIMS:
            return count_staged(rig.site)
        return query(rig.site, "SELECT count(DISTINCT key) FROM log WHERE instr(key, ?) AND hex(substr(meta, 1, 1)) "
                     "GLOB '?[89A-F]'", b"/large-")[0][0]  # FLAG_CLAIMS
    interrupt(rig, rig.site, progress)
    rig.start()
    rig.record["expected"] = expected
    rig.note_lists(rig.site, rig.hub)
    rig.note_keys()
    rig.stop()
    if MAKES_CLAIMS:
        require_claims(rig, rig.site, PREFIX + "large-00", PREFIX + "large-01")
        (value,), = query(rig.site, "SELECT value FROM state WHERE name = ?", b"rollback")
        require("the rollback has begun", int.from_bytes(value, "little", signed=True) < 0)
    rig.save("rollback")


def pack(directory, archive):
    def anonymous(entry):
        entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", MADE_AT
        return entry
    with (lzma.open(archive, "wb", preset=8 | lzma.PRESET_EXTREME) as file,
          tarfile.open(fileobj=file, mode="w", format=tarfile.USTAR_FORMAT) as tar):
        for path in sorted(directory.iterdir()):
            tar.add(path, path.name, filter=anonymous)


# The scenario for each set, and whether this release can make it.
SETS = {
    "single": ("single", True),
    "twin": ("work:twin:shop", True),
    "shared": ("shared", RELEASE <= (0, 7, 0)),
    "shared-conflicts": ("shared_conflicts", RELEASE == (0, 7, 0)),
    "etcd": ("work:etcd:shop:etcd", RELEASE >= (0, 3, 0)),
    "pair": ("work:pair:a:b:witness", RELEASE >= (0, 3, 0)),
    "fleet": ("fleet", RELEASE >= (0, 4, 0)),
    "resync-site": ("resync:resync-site:site:shop", True),
    "resync-twin": ("resync:resync-twin:hub:shop", True),
    "resync-etcd": ("resync:resync-etcd:hub:shop:etcd", RELEASE >= (0, 3, 0) and MAKES_CLAIMS),
    "resync-pair": ("resync:resync-pair:site:a:b:witness", RELEASE >= (0, 3, 0) and MAKES_CLAIMS),
    "rollback": ("rollback", True),
}


def main():
    functions = {function.__name__: in_namespaces(function)
                 for function in (single, work, shared, shared_conflicts, fleet, resync, rollback)}
    if os.environ.get("IN_NAMESPACES"):
        return run_all(functions, sys.argv[2:])
    archive, names = HERE / f"{VERSION}.tar.xz", sys.argv[2:] or [name for name in SETS if SETS[name][1]]
    with preload_library(), tempfile.TemporaryDirectory() as sets:
        os.environ["FROZEN_SETS"] = sets
        if sys.argv[2:]:
            shutil.unpack_archive(archive, sets)
        has_failed = run_all(functions, [SETS[name][0] for name in names], parallel=2)
        pack(pathlib.Path(sets), archive)
    return has_failed


sys.exit(main())
