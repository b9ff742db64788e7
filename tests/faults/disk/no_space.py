#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""no_space.py KEDGE [SCENARIO...] : a server on a completely full disk serves reads, and writes when space returns.

Each scenario mounts a file system of its own, and runs the server as an unprivileged user. That needs root.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import time

sys.path += [str(pathlib.Path(__file__).resolve().parents[2] / "lib")]
from checks import Skipped, eventually, happens, require  # noqa: E402
from machines import (EVENT, PREFIX, TWIN, Ledger, Member, alerts, becomes_healthy, encode, hub_and_site,  # noqa: E402
                      run_all, single, status)

USER = 65534
MIB = 1 << 20
MKFS = {"ext4": ["mkfs.ext4", "-q", "-m5", "-b4096"], "btrfs": ["mkfs.btrfs", "-q"],
        "mixed": ["mkfs.btrfs", "-q", "--mixed"]}


def succeeds(*command):
    return shutil.which(command[0]) and subprocess.run(command, capture_output=True).returncode == 0


class Disk:
    def __init__(self, site, kind, size_mib=64):
        self.site, self.path, image = site, site.directory / "disk", site.directory / "image"
        if not os.environ.get("IN_MOUNT_NAMESPACE"):
            raise Skipped("this user cannot mount a file system")
        self.kind = kind
        self.path.mkdir()
        if kind == "tmpfs":
            mounted = succeeds("mount", "-t", "tmpfs", "-o", f"size={size_mib}m", "none", self.path)
        else:
            image.touch()
            os.truncate(image, (300 if kind == "btrfs" else size_mib) * MIB)
            mounted = succeeds(*MKFS[kind], image) and succeeds("mount", "-o", "loop", image, self.path)
        if not mounted:
            raise Skipped(f"{kind} cannot be mounted here")

    def __enter__(self):
        return self

    def __exit__(self, *error):
        for machine in self.site.machines:
            machine.kill()
        succeeds("umount", "--lazy", self.path)

    def take(self, member):
        """Moves a server to this disk, and starts it as the unprivileged user."""
        member.stop()
        (member.directory / "kedge.sock").unlink(missing_ok=True)
        member.directory = pathlib.Path(shutil.move(member.directory, self.path / "data"))
        subprocess.run(["chown", "-R", f"{USER}:{USER}", member.directory], check=True)
        for directory in self.site.directory, self.site.directory.parent:
            directory.chmod(0o755)
        member.program = shutil.copy(member.program, self.site.directory)
        member.launcher = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
        member.start()

    def fill(self, leaving=0):
        """btrfs releases some reserved space after each sync."""
        for _ in range(4):
            with contextlib.suppress(OSError), open(self.path / "filler", "ab", buffering=0) as file:
                for size in MIB, 4096:
                    with contextlib.suppress(OSError):
                        while file.write(bytes(size)):
                            pass
            succeeds("sync", "--file-system", self.path)
        with contextlib.suppress(OSError):
            for number in range(100000 if self.kind == "mixed" else 0):  # These files use up the metadata.
                (self.path / f"filler-{time.monotonic_ns()}-{number}").write_bytes(bytes(1000))
        if leaving:
            os.truncate(self.path / "filler", (self.path / "filler").stat().st_size - leaving)

    def free(self):
        for path in sorted(self.path.glob("filler*")):
            path.unlink()
        succeeds("sync", "--file-system", self.path)


def restart_without_space(disk, member, how):
    member.kill() if how == "kill" else member.stop()
    disk.fill()
    member.start()


def is_refused(member):
    try:
        member.call("kv/put", key=encode("refused"), value=encode("x" * 100000))
    except OSError as error:
        return b"database space exceeded" in getattr(error, "read", bytes)()
    return False


def recovers(disk, member, ledger):
    """No service manager is needed: the process that started on the full disk takes the writes."""
    disk.free()
    eventually("writes resume", lambda: member.call("kv/put", key=encode("resumed")))
    ledger.write(member, 2)
    ledger.check(member)
    require("a refused write stays absent", "refused" not in member.keys())
    require("nothing was repaired", not list(member.directory.glob("kedge.db.*")))
    require("no loss is reported", not (member.directory / "kedge.loss").exists())


def alone(site, kind, how):
    server, ledger = single(site), Ledger()
    with Disk(site, kind) as disk:
        disk.take(server)
        ledger.write(server)
        revision = server.revision()
        for step in how, "kill", "stop":
            restart_without_space(disk, server, step)
            ledger.check(server)
            require("the revision is the same", server.revision() == revision)
            require("writes are refused", is_refused(server))
        recovers(disk, server, ledger)


def restored(site, role, how):
    """The first start of a restored database happens on a full disk."""
    hub, server = hub_and_site(site) if role == "site" else (None, single(site))
    ledger, later, saved = Ledger(), Ledger(), site.directory / "saved.db"
    with Disk(site, "tmpfs") as disk:
        disk.take(server)
        ledger.write(server, 5)
        if hub:
            ledger.check(hub, TWIN)
        server.must("snapshot", "save", saved)
        later.entries = dict(ledger.entries)
        later.write(server, 2)
        if hub:
            later.check(hub, TWIN)
        seen = server.revision()
        server.stop()
        if how == "new":
            shutil.rmtree(server.directory)
        server.must("snapshot", "restore", saved, *(["--replace"] if how == "replace" else []))
        subprocess.run(["chown", "-R", f"{USER}:{USER}", server.directory], check=True)
        for _ in range(2):
            restart_without_space(disk, server, "kill")
            ledger.check(server)
            require("the revision is new", server.revision() > seen)
            require("writes are refused", is_refused(server))
        seen = server.revision()
        disk.free()
        eventually("writes resume", lambda: server.call("kv/put", key=encode("resumed")))
        require("no revision is used twice", server.revision() > seen)
        ledger.check(server)
        if hub:
            later.write(server, 2)
            later.check(hub, TWIN)
            later.check(server)


def no_restart_without_space(site):
    """A btrfs without space for metadata still reports some free space."""
    server, ledger = single(site), Ledger()
    with Disk(site, "mixed") as disk:
        disk.take(server)
        ledger.write(server, 2)
        restart_without_space(disk, server, "kill")
        ledger.check(server)
        require("the server keeps running", not happens(lambda: "has space again" in server.log.read_text(), 8))
        recovers(disk, server, ledger)


def check_without_space(site):
    server = single(site)
    with Disk(site, "tmpfs") as disk:
        disk.take(server)
        server.stop()
        disk.fill()
        done = server.command("check")
        require(f"the check names the disk instead of corruption: {done.stderr}",
                done.returncode == 1 and "the disk is full" in done.stderr)
        disk.free()
        server.must("check")


def no_inodes(site):
    """SQLite cannot create the WAL, and does not say why."""
    server, ledger = single(site), Ledger()
    with Disk(site, "tmpfs") as disk:
        disk.take(server)
        ledger.write(server, 2)
        server.stop()
        subprocess.run(["mount", "-o", "remount,nr_inodes=64", disk.path], check=True)
        with contextlib.suppress(OSError):
            for number in range(64):
                (disk.path / f"filler-{number}").touch()
        done = server.command("check")
        require(f"the check names the disk: {done.stderr}", done.returncode == 1 and "the disk is full" in done.stderr)
        server.start()
        ledger.check(server)
        require("writes are refused", is_refused(server))
        recovers(disk, server, ledger)


def little_space(site):
    """A delete would fit, but other processes could not see it in the index."""
    server, ledger = single(site), Ledger()
    with Disk(site, "tmpfs") as disk:
        disk.take(server)
        ledger.write(server, 2)
        restart_without_space(disk, server, "stop")
        ledger.check(server)
        text = server.command("status").stdout
        require(f"the status does not advise deletes: {text}", "refuses deletes" in text and "delete keys" not in text)
        disk.fill(leaving=MIB // 2)
        with contextlib.suppress(OSError):
            server.call("kv/deleterange", key=encode(PREFIX + "key-0"))
        require("the delete is refused", ledger.is_served_by(server))
        recovers(disk, server, ledger)


def deferred_writes(site):
    """The revisions of lost deferred writes are skipped, although the skip cannot be stored."""
    site.flags["single"] = ["--light-writes"]
    server, ledger = single(site), Ledger()
    with Disk(site, "ext4") as disk:
        disk.take(server)
        ledger.write(server, 2)
        server.put(EVENT, '{"apiVersion":"v1","kind":"Event"}')
        seen = server.revision()
        server.kill()
        (server.directory / "kedge.db-shm").unlink()
        for step in "kill", "stop":
            restart_without_space(disk, server, step)
            ledger.check(server)
            require("the start could not write", "serves only reads" in server.log.read_text())
            skipped_to = server.revision()
            require("the revision is new", skipped_to > seen)
        recovers(disk, server, ledger)
        require("the revision has not gone back", server.revision() == skipped_to + 3)


def other_readers(site):
    """Root can use the blocks that ext4 reserves for it, and builds a shared index."""
    server, ledger = single(site), Ledger()
    with Disk(site, "ext4") as disk:
        disk.take(server)
        ledger.write(server)
        server.kill()
        (server.directory / "kedge.db-shm").unlink()
        (disk.path / "small").write_bytes(bytes(MIB))
        disk.fill()
        (disk.path / "small").unlink()
        server.start()
        ledger.check(server)
        require("writes are refused", is_refused(server))
        server.must("check")
        server.must("snapshot", "save", site.directory / "saved.db")
        wal = (server.directory / "kedge.db-wal").read_bytes()
        subprocess.run([sys.executable, "-c", "import sqlite3, sys\n"
                        "sqlite3.connect(sys.argv[1], timeout=0).execute('PRAGMA wal_checkpoint(TRUNCATE)')",
                        server.directory / "kedge.db"], check=True)
        require("no other process checkpoints", wal and wal == (server.directory / "kedge.db-wal").read_bytes())
        ledger.check(server)
        copy = Member(site, "copy")
        copy.must("snapshot", "restore", site.directory / "saved.db")
        copy.start()
        ledger.check(copy)
        recovers(disk, server, ledger)


def running_on_btrfs(site):
    """After a sync, each change of the mapped WAL index needs a new block."""
    server, ledger = single(site), Ledger()
    with Disk(site, "btrfs") as disk:
        disk.take(server)
        ledger.write(server)
        maps = pathlib.Path(f"/proc/{server.process.pid}/maps")
        for _ in range(3):
            server.put("changes the read marks")
        for _ in range(3):
            disk.fill()
            server.call("maintenance/hash")
            require("writes are refused", is_refused(server))
            ledger.check(server)
        require("the index has become private", any(
            " rw-p " in line and line.endswith("kedge.db-shm") for line in maps.read_text().splitlines()))
        recovers(disk, server, ledger)


def with_sync(site, role, kind, how):
    (hub, shop), ledger = hub_and_site(site), Ledger()
    server, twin = (hub, TWIN) if role == "hub" else (shop, "")
    ledger.write(shop, 2)
    with Disk(site, kind) as disk:
        disk.take(server)
        ledger.write(shop, 5)
        ledger.check(hub, TWIN)
        restart_without_space(disk, server, how)
        ledger.check(server, twin)
        require("writes are refused", is_refused(server))
        if server is hub:
            ledger.write(shop, 2)
        disk.free()
        eventually("writes resume", lambda: server.call("kv/put", key=encode("resumed")))
        ledger.write(shop, 2)
        ledger.check(hub, TWIN)
        becomes_healthy(hub, shop)


def pair_member(site, kind, how):
    """A member with a full disk leaves the clients to its peer."""
    (a, b), ledger = site.create(), Ledger()
    with Disk(site, kind) as disk:
        disk.take(b)
        site.lead(a)
        ledger.write(a, 5)
        restart_without_space(disk, b, how)
        ledger.write(a, 2)
        eventually("the member reports its disk", lambda: "no-space" in b.conditions())
        disk.free()
        eventually("the member follows again", lambda: b.role() == "follows")
        site.lead(b)
        ledger.write(b, 2)
        ledger.check(b)
        site.reports_nothing()


def lone_leader(site, kind):
    (a, b), ledger = site.create(), Ledger()
    with Disk(site, kind) as disk:
        disk.take(b)
        site.lead(b)
        a.stop()
        b.becomes("leads alone")
        ledger.write(b, 5)
        restart_without_space(disk, b, "stop")
        ledger.check(b)
        require("writes are refused", is_refused(b))
        recovers(disk, b, ledger)
        a.start()
        site.lead(a)
        ledger.check(a)
        site.reports_nothing()


def repair_frees_the_reserve(site):
    server, ledger = single(site), Ledger()
    with Disk(site, "tmpfs") as disk:
        disk.take(server)
        ledger.write(server, 2)
        for number in range(12):
            server.put(f"large-{number}", "x" * MIB)
        server.stop()
        database = server.directory / "kedge.db"
        (server.directory / "kedge.db.apart-1").write_bytes(bytes(4 * MIB))
        content = bytearray(database.read_bytes())
        content[content.index((PREFIX + "key-1").encode())] ^= 1
        database.write_bytes(content)
        disk.fill(leaving=len(content) + 3 * MIB)
        server.start()
        ledger.check(server)
        ledger.write(server, 1)
        require("only the repair's copy is deleted",
                [path.name for path in server.directory.glob("kedge.db.*")] == ["kedge.db.apart-1"])
        eventually("the status names the kept database", lambda: "KedgeKeptFilesLarge" in alerts(server))
        require("and its size", "4 MiB" in str(status(server)["problems"]))


SCENARIOS = """alone:tmpfs:stop alone:ext4:stop alone:ext4:kill alone:btrfs:stop alone:btrfs:kill deferred_writes
little_space other_readers running_on_btrfs with_sync:site:ext4:stop with_sync:site:btrfs:kill
with_sync:hub:ext4:kill with_sync:hub:btrfs:stop pair_member:ext4:stop pair_member:ext4:kill pair_member:btrfs:kill
lone_leader:ext4 lone_leader:btrfs alone:mixed:stop alone:mixed:kill with_sync:site:mixed:stop
repair_frees_the_reserve check_without_space no_inodes no_restart_without_space restored:single:new
restored:single:replace restored:site:replace""".split()

if __name__ == "__main__":
    if not os.environ.get("IN_MOUNT_NAMESPACE") and succeeds("unshare", "--mount", "true"):
        # The unprivileged user may be unable to reach the caller's TMPDIR.
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, *sys.argv],
                   {**os.environ, "IN_MOUNT_NAMESPACE": "1", "TMPDIR": "/tmp"})
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS, parallel=4))
