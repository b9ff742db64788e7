#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""disk_writes.py MINUTES NAME=DIRECTORY... : prints each name, and the MB per day that its block device receives.

Each directory must be the root of a file system. Needs root."""
import contextlib
import ctypes
import os
import sys
import time
from pathlib import Path

WRITE_BACK_S = 30  # the age at which Linux writes a dirty page by default
WRITE_AND_WAIT = 7  # flags of sync_file_range()


def device_of(directory):
    """Returns the directory of the block device in sysfs."""
    number = os.stat(directory).st_dev
    return Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()


def written_bytes(directory):
    return int((device_of(directory) / "stat").read_text().split()[6]) * 512


def write_back(directory):
    """Call every WRITE_BACK_S. Imitates Linux's default on a machine that is set to keep dirty pages longer."""
    if int(Path("/proc/sys/vm/dirty_expire_centisecs").read_text()) <= WRITE_BACK_S * 100:
        return
    paths = [path for path in Path(directory).rglob("*") if path.is_file()]
    if Path(directory, "lost+found").exists():  # The cache of the device itself has the inodes and bitmaps.
        paths.append(Path("/dev", device_of(directory).name))
    for path in paths:
        with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
            # Unlike fsync, this call does not commit the journal.
            ctypes.CDLL(None).sync_file_range(file.fileno(), ctypes.c_int64(0), ctypes.c_int64(0), WRITE_AND_WAIT)


def sample(directories):
    for directory in directories:
        write_back(directory)
    return [written_bytes(directory) for directory in directories]


def main():
    minutes, disks = int(sys.argv[1]), dict(word.split("=", 1) for word in sys.argv[2:])
    first = last = sample(disks.values())
    start = time.monotonic()
    for offset in range(WRITE_BACK_S, minutes * 60 + 1, WRITE_BACK_S):
        time.sleep(max(0, start + offset - time.monotonic()))
        last = sample(disks.values())
    days = (time.monotonic() - start) / 86400
    for name, before, after in zip(disks, first, last):
        print(name, round((after - before) / days / 1e6))


if __name__ == "__main__":
    main()
