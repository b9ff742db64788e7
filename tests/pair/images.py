# SPDX-License-Identifier: Apache-2.0
"""Disk images of a data directory, and the keys that their databases contain."""
import contextlib
import os
import pathlib
import signal
import sqlite3
import tempfile
import time

DATABASE = "kedge.db"


def keys_in(database, wal=b""):
    """Reads the file itself, so that the result does not depend on the server. The load never deletes a key."""
    with tempfile.TemporaryDirectory() as work:
        pathlib.Path(work, "db").write_bytes(database)
        pathlib.Path(work, "db-wal").write_bytes(wal)
        with contextlib.closing(sqlite3.connect(f"{work}/db")) as connection:
            if not connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'log'").fetchone():
                return set()
            return {key.decode(errors="replace") for key, in connection.execute("SELECT key FROM log")}


@contextlib.contextmanager
def frozen(host, program):
    is_running = program in host.processes
    if is_running:
        host.signal(program, signal.SIGSTOP)
        time.sleep(0.02)  # for the system calls that are in progress
    try:
        yield
    finally:
        if is_running:
            host.signal(program, signal.SIGCONT)


class Image:
    """The files of a directory at one moment."""

    def __init__(self, host, program, directory):
        root = pathlib.Path(directory)
        with frozen(host, program):
            self.files = {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*")
                          if path.is_file() and not path.name.endswith("-shm")}
            self.inode = (root / DATABASE).stat().st_ino if DATABASE in self.files else 0

    def keys(self):
        """Includes the keys in kept files."""
        names = [name for name in self.files
                 if name == DATABASE or name.partition("-")[0] in (DATABASE + ".apart", DATABASE + ".unconfirmed")
                 and name.partition("-")[2].isdigit()]
        return set().union(*(keys_in(self.files[name], self.files.get(name + "-wal", b"")) for name in names))

    def write(self, directory, same_inode=False):
        """kedge recognizes a copied database by its inode. A new tmpfs numbers its inodes in sequence, so any number
        can be reached by creating files."""
        root = pathlib.Path(directory)
        root.mkdir(0o700)
        if self.inode:
            wanted = self.inode if same_inode else self.inode + 1
            (root / DATABASE).touch(0o600)
            while (root / DATABASE).stat().st_ino < wanted:
                os.remove(root / DATABASE)
                (root / DATABASE).touch(0o600)
            if same_inode and (root / DATABASE).stat().st_ino != wanted:
                raise OSError("cannot reproduce the inode of the database: this needs tmpfs of Linux 5.9 or later")
        for name, content in self.files.items():
            (root / name).parent.mkdir(0o700, exist_ok=True)
            (root / name).touch(0o600)
            (root / name).write_bytes(content)
