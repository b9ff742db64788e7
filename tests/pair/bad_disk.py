#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""bad_disk.py KEDGE [--long | SCENARIO...] : a disk hangs, is slow, fails or is full.

strace delays or fails the system calls of a single thread or on a single file.
"""
import contextlib
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import Skipped, eventually, happens, require, soon  # noqa: E402
from machines import TWIN, Ledger, Member, becomes_healthy, in_namespaces, is_healthy, run_all, start_hub  # noqa: E402

FOREVER = "delay_enter=600s"
SENDING = "sending a full copy"
BULK_MIB = 12


def threads(member, name):
    """In the order of their creation, also if the ids have wrapped around."""
    tasks = pathlib.Path(f"/proc/{member.process.pid}/task")
    return [task for task in os.listdir(tasks) if (tasks / task / "comm").read_text().strip() == name]


@contextlib.contextmanager
def injected(thread, fault, *options):
    with subprocess.Popen(["strace", "-p", str(thread), "-e", "status=none", "-e", "inject=" + fault, *options],
                          stderr=subprocess.PIPE, text=True) as tracer:
        try:
            if "attached" not in (line := tracer.stderr.readline()):
                require(line, "not permitted" in line)
                raise Skipped("strace may not attach to a process")
            yield
        finally:
            tracer.kill()


def logged(member, field):
    entries = [json.loads(line) for line in member.log.read_text().splitlines() if f'"{field}"' in line]
    return [entry[field] for entry in entries]


def stuck(site, role, place):
    """The writer hangs after its commit, when it records the revision. The loops hang anywhere."""
    a, b = site.create(witness=True)
    sick, well = (a, b) if role == "leader" else (b, a)
    if place == "writer":
        hang = injected(*threads(sick, "kedge-writer"), "pwrite64:" + FOREVER, "-P", sick.directory / "kedge.seen")
    else:
        hang = injected(threads(sick, "kedge-loop")[place == "pair"], "all:" + FOREVER)
    with hang:
        if place == "writer":
            a.put("new")
        if place == "writer" and not happens(lambda: well.role() == "leads alone", 10):
            # On a busy machine, the writer may not record the revision again until a checkpoint.
            eventually("the writer hangs", lambda: well.role() == "leads alone" or well.put("new", "x" * 2**19))
        well.becomes("leads alone")
        well.put("new")
        require("the peer reports that it is alone", "degraded" in well.conditions())
        if place != "pair":
            soon("the peer names the cause", lambda: "disk does not respond" in str(well.status()))
        if place != "network":
            soon("the member is unhealthy", lambda: not is_healthy(sick))
            soon("the member reports its disk", lambda: "disk-stalled" in sick.conditions())
    site.serves("old", "new")
    becomes_healthy(a, b)


def slow_commit(site):
    """Extending the WAL takes 64 writes, so the commit takes much longer than a stall."""
    a, _ = site.create()
    epoch = a.status()["turn"]
    with injected(*threads(a, "kedge-writer"), "pwrite64:delay_enter=50ms:when=1..64"):
        began = time.monotonic()
        a.put("large", "x" * 2**20)
        require("the delays were injected", time.monotonic() - began > 3)
    require("there is no failover", site.in_sync()[0].status()["turn"] == epoch)


def lose_follower_database(site, bulk_mib=BULK_MIB):
    a, b = site.create()
    b.stop()
    b.delete_database()
    for number in range(bulk_mib):
        a.put(f"bulk {number}", "x" * 2**20)
    return a, b


def mount_small_disk(site):
    (site.directory / "b").mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m,mode=700", "none", site.directory / "b"], check=True)


def leave_free(member, mib):
    filler = member.directory / "filler"
    filler.write_bytes(bytes(shutil.disk_usage(member.directory).free - mib * 2**20))
    return filler


@in_namespaces
def copy_has_no_room(site):
    mount_small_disk(site)
    a, b = lose_follower_database(site)
    filler = leave_free(b, BULK_MIB - 2)
    before = a.log.read_text().count(SENDING)
    b.start()
    soon("the member reports the copy", lambda: "copy-failed" in b.conditions())
    soon("the leader knows that its peer waits", lambda: "is not replicating" in str(a.status()))
    require("the copy is not repeated", not happens(lambda: a.log.read_text().count(SENDING) > before + 1, 2))
    require("the member knows the size beforehand", max(logged(b, "needed-bytes"), default=0) > BULK_MIB * 2**20)
    filler.unlink()
    site.serves(*a.keys())


def copy_fails(site):
    a, b = lose_follower_database(site)
    a.stop()
    b.start()
    b.becomes("waits")
    with injected(b.process.pid, "pwrite64:error=EIO", "-f", "-P", b.directory / "kedge.db.copy.part"):
        a.start()
        soon("the delay doubles", lambda: logged(b, "retry-ms")[:3] == [1000, 2000, 4000])
        soon("the member reports the copy", lambda: "copy-failed" in b.conditions())
    site.serves(*a.keys())


def copy_is_interrupted(site):
    a, b = lose_follower_database(site, 32)  # the leader sends 16 values ahead
    part = b.directory / "kedge.db.copy.part"
    a.stop()
    b.start()
    b.becomes("waits")
    with injected(b.process.pid, "pwrite64:delay_enter=300us", "-f", "-P", part):
        for _ in range(2):
            a.start()
            eventually("the copy is under way", lambda: part.stat().st_size > 3 * 2**20)
            a.kill()
            eventually("the copy is removed", lambda: not part.exists())
    soon("the delay doubles", lambda: logged(b, "retry-ms")[:2] == [1000, 2000])
    a.start()
    site.serves(*a.keys())


def copy_survives_stall(site):
    a, b = lose_follower_database(site)
    before, part = a.log.read_text().count(SENDING), b.directory / "kedge.db.copy.part"
    a.stop()
    b.start()
    b.becomes("waits")
    with injected(b.process.pid, "pwrite64:delay_enter=100ms", "-f", "-P", part):
        a.start()
        soon("the copy begins", part.exists)
        with injected(threads(a, "kedge-loop")[0], "all:" + FOREVER):
            require("the session lasts", not happens(lambda: "disk is not responding" in a.log.read_text(), 5))
    site.serves(*a.keys())
    require("there is one copy", a.log.read_text().count(SENDING) == before + 1)


@in_namespaces
def commits_keep_failing(site):
    """The missing rows are too few to be declined, so the member restarts itself after each attempt."""
    mount_small_disk(site)
    a, b = site.create()
    b.stop()
    for number in range(7):
        a.put(f"bulk {number}", "x" * 2**20)
    filler = leave_free(b, 6)
    b.start()
    eventually("the delay doubles", lambda: logged(b, "delay-ms")[:2] == [1000, 2000])
    filler.unlink()
    site.serves(*a.keys())


def service(site):
    """Returns a server that notifies a service manager, and the manager's socket."""
    server, manager = Member(site, "single"), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    manager.bind("\0kedge-" + server.address)
    manager.settimeout(60)
    server.launcher = ["env", "NOTIFY_SOCKET=@kedge-" + server.address, "WATCHDOG_USEC=2000000",
                       f"RUNTIME_DIRECTORY={site.directory}"]
    return server, manager


def slow_start(site):
    server, manager = service(site)
    server.launcher += ["strace", "-D", "-e", "status=none", "-e", "inject=pwrite64:delay_enter=100ms:when=1..30"]
    server.start()
    before_ready = list(iter(lambda: manager.recv(512), b"READY=1"))
    require(f"the timeouts are extended: {before_ready}",
            any(message.startswith(b"WATCHDOG=1\nEXTEND_TIMEOUT_USEC=") for message in before_ready))


def starts_keep_failing(site):
    server, manager = service(site)
    manager.close()
    host, port = server.address.split(":")
    with socket.create_server((host, int(port))):
        for _ in range(6):
            server.start()
            require("the start fails", server.process.wait(60) == 1)
    for _ in range(2):
        server.start()
        server.put("key")
        server.stop()
    require("the delay doubles, and ends after a good run", logged(server, "delay-ms") == [1000, 2000])


@in_namespaces
def watermark_is_read_only(site):
    """A member that led without a vote and kept its watermark would assign the same dots as its peer."""
    hub, ledger = start_hub(site), Ledger()
    a, b = site.create(hub=hub, policy="available", witness=True)
    directory = b.directory / "sync"
    eventually("the follower has a watermark", (directory / "witness.shop").exists)
    site.lead(a)
    subprocess.run(["mount", "--bind", "-o", "ro", directory, directory], check=True)
    site.witness.kill()
    a.kill()
    eventually("the member stops", lambda: not b.is_running())
    require("it says why", b.process.returncode == 1 and "other member: cannot remove" in b.log.read_text())
    subprocess.run(["umount", directory], check=True)
    before = len(b.log.read_text())
    b.start()
    eventually("the member leads", lambda: b.role() == "leads alone")
    ledger.write(b, 1)
    ledger.check(hub, TWIN)
    soon("it has a new incarnation", lambda: "started a new incarnation" in b.log.read_text()[before:])


QUICK = "stuck:leader:writer stuck:leader:network slow_commit copy_has_no_room slow_start starts_keep_failing".split()
LONG = """stuck:follower:writer stuck:follower:network stuck:leader:pair stuck:follower:pair copy_fails
          copy_is_interrupted copy_survives_stall commits_keep_failing watermark_is_read_only""".split()
sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
