#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""wal_index.py KEDGE [SCENARIO...] : no write is lost if the disk fails to store the index of the WAL.

The kernel then replaces the index in the server's memory with the older one from the disk.
"""
import contextlib
import os
import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(TESTS / "lib"), str(TESTS / "faults/disk/slow")]
from checks import Skipped, eventually, require  # noqa: E402
from machines import Member, encode, run_all  # noqa: E402
from slowdisk import SlowDisk, is_possible  # noqa: E402

HEADER_BYTES = 48
READER = """import signal, sqlite3, sys
database = sqlite3.connect(sys.argv[1])
print(database.execute("PRAGMA user_version").fetchall(), flush=True)
signal.pause()
"""


def lose_index_update(server, disk, keys):
    """Returns False if the kernel has written the index back too early."""
    index = server.directory / "kedge.db-shm"
    with open(index, "rb", buffering=0) as file:
        os.fsync(file.fileno())
        for _ in range(10):
            keys.append(f"key-{len(keys)}")
            server.put(keys[-1])
        newest = file.read(HEADER_BYTES)
        disk.tell("full")
        try:
            os.fsync(file.fileno())
            return False
        except OSError:
            pass
        finally:
            disk.tell("room")
    # FUSE drops its pages of a file whose time has changed.
    os.utime(pathlib.Path(disk.path, "../below/data", index.name).resolve())
    eventually("the older index is back", lambda: index.read_bytes()[:HEADER_BYTES] != newest)
    return True


def hold_open(stack, database):
    """While another process has the database open, SQLite keeps the index at a start."""
    reader = stack.enter_context(subprocess.Popen([sys.executable, "-c", READER, database], stdout=subprocess.PIPE))
    stack.callback(reader.kill)
    require("another process reads the database", reader.stdout.readline())


def older_index(site, action, with_reader=False):
    if not is_possible():
        raise Skipped("this user cannot open /dev/fuse")
    server, keys = Member(site, "server"), []
    with contextlib.ExitStack() as stack:
        disk = stack.enter_context(contextlib.closing(SlowDisk(site.directory, "through")))
        stack.callback(server.kill)
        server.directory = pathlib.Path(disk.path, "data")
        server.start()
        server.keys()
        if with_reader:
            hold_open(stack, server.directory / "kedge.db")
        require("a write of the index fails", any(lose_index_update(server, disk, keys) for _ in range(5)))
        if action == "stop":
            server.stop()
        elif action == "kill":
            server.kill()
        else:
            with contextlib.suppress(OSError):
                server.call("kv/put" if action == "put" else "maintenance/defragment", key=encode(keys[0]))
            eventually("the server stops", lambda: not server.is_running())
            require("it asks for a restart", server.process.returncode == 3)
        server.start()
        require("every write is there", server.keys() == set(keys))
        server.put("later")
        require("no repair was needed", "corrupt" not in server.log.read_text())
        if action != "kill":
            require("the log names the cause", "failed to write the index of the WAL" in server.log.read_text())


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "older_index:" + case for case in ("put", "defragment", "stop", "put:with-reader", "kill:with-reader")]))
