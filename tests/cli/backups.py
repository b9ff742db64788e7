#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""backups.py KEDGE [SCENARIO...] : what nightly snapshots keep after a loss, on a small disk, and at a hub."""
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import require  # noqa: E402
from machines import TWIN, Ledger, hub_and_site, in_namespaces, run_all, single  # noqa: E402

MIB = 1 << 20


class Nightly:
    def __init__(self, server, keep=2):
        self.server, self.directory = server, server.directory.with_suffix(".backups")
        self.words = "snapshot", "save", self.directory, "--keep", str(keep), "--hub-files"

    def run(self, nights=1):
        """Returns the last snapshot."""
        for _ in range(nights):
            self.report = self.server.ask(*self.words)
        return pathlib.Path(self.report["file"])

    def files(self):
        return set(self.directory.glob("kedge-*"))

    def protects(self, *paths):
        require(f"{paths} are protected: {self.report}", self.report["protected"] == [path.name for path in paths])
        require("they exist", set(paths) <= self.files())


def with_data(site, keep=2):
    server = single(site)
    Ledger().write(server, 10)
    return server, Nightly(server, keep)


def start_empty(server):
    server.kill()
    shutil.rmtree(server.directory)
    server.start()
    server.put("fresh")


def corrupt(snapshot):
    snapshot.write_bytes(snapshot.read_bytes().replace(b"value-1-", b"walue-1-"))


def lost_directory(site):
    """Neither the data directory nor the order file has a trace of the loss."""
    server, nightly = with_data(site, keep=1)
    good = nightly.run()
    (nightly.directory / ".kedge-order").unlink()
    start_empty(server)
    require("a dry run deletes nothing", server.ask(*nightly.words, "--dry-run")["would-delete"] == [])
    nightly.run(3)
    nightly.protects(good)
    require("the others rotate", len(nightly.files()) == 2)


def damage(site, name):
    server, nightly = with_data(site)
    good = nightly.run(3)
    nightly.protects()
    trace = server.directory / name
    trace.touch()
    nightly.run(3)
    trace.unlink()
    nightly.run(3)
    nightly.protects(good)
    good.unlink()
    nightly.run()
    nightly.protects()


def last_snapshot_is_corrupt(site):
    server, nightly = with_data(site)
    good = nightly.run()
    corrupt(nightly.run())
    start_empty(server)
    nightly.run(3)
    nightly.protects(good)


def many_losses(site):
    """The snapshot with the data is neither the oldest nor the newest protected one."""
    server = single(site)
    nightly = Nightly(server, keep=1)
    for loss in range(7):
        if loss == 2:
            Ledger().write(server, 10)
        nightly.run()
        start_empty(server)
    require("the number is bounded", len(nightly.files()) == 1 + 3)
    require("the data remains", any(b"value-9-" in path.read_bytes() for path in nightly.files()))


def on_small_disk(site, mib):
    """The database has about 1 MiB."""
    site.directory /= "disk"
    site.directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mib}m", "none", site.directory], check=True)
    server, nightly = with_data(site, keep=7)
    server.put("large", "x" * MIB)
    server.stop()  # A checkpoint would change the free space during a measurement.
    return server, nightly


def leave_free(site, mib):
    filler = site.directory / "images"
    filler.unlink(missing_ok=True)
    with open(filler, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(site.directory).free - int(mib * MIB))


@in_namespaces
def small_disk(site):
    """The server needs 6 MiB of this disk, and space for a copy of its database."""
    server, nightly = on_small_disk(site, 32)
    leave_free(site, 12)
    good = nightly.run()
    (server.directory / "kedge.db.corrupt-1").mkdir()
    for _ in range(8):
        last = nightly.run()
        require("the server keeps its space", shutil.disk_usage(site.directory).free > 7 * MIB)
    require("as many snapshots remain as fit", len(nightly.files()) == 4)
    nightly.protects(good)
    server.start()
    server.put("probe")
    server.stop()

    broken = nightly.run()
    corrupt(broken)
    leave_free(site, 5)
    require("the night fails", server.command(*nightly.words).returncode == 1)
    require("only needless snapshots are deleted", nightly.files() == {good, last, broken})
    require("a single file is refused", server.command("snapshot", "save", site.directory / "one").returncode == 1)
    streamed = subprocess.run([server.program, "snapshot", "save", "-", "--data-dir", server.directory],
                              capture_output=True, env={**os.environ, "TMPDIR": str(site.directory)})
    require("a temporary copy is refused", streamed.returncode == 1)
    server.must("snapshot", "save", site.directory.parent / "on-another-disk")
    leave_free(site, 12)
    nightly.run()


@in_namespaces
def automatic_leaves_room(site):
    server, nightly = on_small_disk(site, 32)
    nightly.words += ("--automatic",)
    own = site.directory / "own.db"
    leave_free(site, 13)
    for _ in range(7):
        nightly.run()
        server.must("snapshot", "save", own)
        own.unlink()
    require("as many snapshots remain as fit", len(nightly.files()) > 1)
    shutil.rmtree(nightly.directory)
    leave_free(site, 9)
    require("a snapshot that would take that room fails", server.command(*nightly.words).returncode == 1)
    server.must("snapshot", "save", own)


@in_namespaces
def automatic_fills_no_other_disk(site):
    server, nightly = with_data(site, keep=7)
    server.put("large", "x" * MIB)
    nightly.words += ("--automatic",)
    nightly.directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "none", nightly.directory], check=True)
    for _ in range(7):
        nightly.run()
        require("the disk keeps space for other programs", shutil.disk_usage(nightly.directory).free > 2 * MIB)


def automatic_keeps_the_users_count(site):
    server, nightly = with_data(site, keep=1)
    nightly.words += ("--automatic",)
    users = Nightly(server, keep=4)
    users.run(2)
    saved = users.files()
    nightly.run(2)
    require("the user's snapshots remain", saved <= nightly.files())
    nightly.run()
    require("the user's count applies", len(nightly.files()) == 4)


def unreadable_order(site, disk=None):
    server, nightly = disk or with_data(site)
    good = nightly.run()
    (server.directory / "kedge.db.corrupt-1").mkdir()
    nightly.run()
    order = nightly.directory / ".kedge-order"
    readable = order.rename(site.directory / "order")
    order.mkdir()
    for _ in range(7):
        before = nightly.files()
        done = server.command(*nightly.words)
        require("the protected snapshot remains", good.exists())
        require("a new snapshot is saved", nightly.files() - before)
    require("the fault is reported", done.returncode == 1 and str(order) in done.stderr)
    require("the number is bounded", len(nightly.files()) <= 2 * 2 + 3)
    order.rmdir()
    readable.rename(order)
    nightly.run()
    require("the rotation resumes", good.name in nightly.report["protected"] and len(nightly.files()) <= 4)


@in_namespaces
def unreadable_order_on_small_disk(site):
    disk = on_small_disk(site, 32)
    leave_free(site, 12)
    unreadable_order(site, disk)


def garbled_order(site):
    server, nightly = with_data(site, keep=1)
    good = nightly.run()
    (server.directory / "kedge.db.corrupt-1").mkdir()
    nightly.run(2)
    order = nightly.directory / ".kedge-order"
    intact = order.read_bytes()
    for garbled in b"", bytes(len(intact)), intact[:len(good.name)], intact.replace(b" 1\n", b" 0\n"):
        order.write_bytes(garbled)
        done = server.command(*nightly.words)
        require(f"the protected snapshot survives {garbled}", good.exists())
        require("the fault is reported", done.returncode == 1 and str(order) in done.stderr)
    newest_first = sorted((path.name for path in nightly.files()), reverse=True)
    order.write_text("".join(name + "\n" for name in newest_first))
    nightly.run()
    nightly.protects(good)  # It is the latest according to this file, which has the format of 0.5.0.


def hub_from_backup(site):
    hub, shop = hub_and_site(site)
    ledger, nightly = Ledger(), Nightly(hub)
    ledger.write(shop, 3)
    ledger.check(hub, TWIN)
    snapshot = nightly.run(3)
    archive = nightly.report["hub-files"]
    require("the archives rotate with the snapshots", len(nightly.files()) == 2 * 2)
    require("the archive is private", os.stat(archive).st_mode & 0o777 == 0o600)
    require("a site has no archive", "hub-files" not in shop.ask(*Nightly(shop).words))
    hub.kill()
    shutil.rmtree(hub.directory)
    ledger.write(shop, 3)
    hub.must("snapshot", "restore", snapshot)
    subprocess.run(["tar", "-C", "/", "-xf", archive, hub.directory.relative_to("/")], check=True)
    hub.start()
    ledger.check(hub, TWIN)


SCENARIOS = """lost_directory damage:kedge.loss damage:kedge.db.corrupt-12 damage:kedge.db.damaged many_losses
    last_snapshot_is_corrupt small_disk unreadable_order unreadable_order_on_small_disk garbled_order
    hub_from_backup automatic_leaves_room automatic_fills_no_other_disk automatic_keeps_the_users_count""".split()
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
