#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""selftest.py : a slow disk that ends during requests is unmounted, and leaves its files as they were.

The tests of power failures rely on that, because they blame kedge for any damage that they find afterwards.
"""
import contextlib
import os
import pathlib
import sys
import tempfile
import threading

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "lib"))
from checks import check, finish  # noqa: E402
from slowdisk import SlowDisk, is_possible  # noqa: E402

ROUNDS, READERS, CONTENT = 50, 6, b"x" * 100


def keep_opening(path, started):
    started.wait()
    with contextlib.suppress(OSError):
        for _ in range(100000):
            os.close(os.open(path, os.O_RDONLY))


def end_during_requests(folder):
    disk = SlowDisk(folder, "through")
    files = [pathlib.Path(disk.path, str(number)) for number in range(READERS)]
    for file in files:
        file.write_bytes(CONTENT)
    started = threading.Barrier(READERS + 1)
    readers = [threading.Thread(target=keep_opening, args=(file, started)) for file in files]
    for reader in readers:
        reader.start()
    started.wait()
    for _ in range(20):
        disk.figures()
    disk.close()
    for reader in readers:
        reader.join()
    stored = [pathlib.Path(folder, "below", file.name).read_bytes() for file in files]
    return stored == [CONTENT] * READERS, disk.path not in pathlib.Path("/proc/self/mounts").read_text()


if not is_possible():
    print("skipped: this user cannot open /dev/fuse")
    sys.exit(77)
with tempfile.TemporaryDirectory() as work:
    intact, unmounted = zip(*(end_during_requests(f"{work}/{number}") for number in range(ROUNDS)))
check("the files are unchanged", all(intact), f"{intact.count(False)} of {ROUNDS} rounds damaged a file")
check("the disk is unmounted", all(unmounted))
finish()
