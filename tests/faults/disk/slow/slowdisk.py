# SPDX-License-Identifier: Apache-2.0
"""A disk of a stated speed for tests, made by slowdisk.c beside it."""
import os
import subprocess

PROGRAM = os.path.join(os.path.dirname(__file__), "../../../../build/release/tests/faults/disk/slow/slowdisk")


def is_possible():
    """Whether this machine lets us have one."""
    return os.access("/dev/fuse", os.R_OK | os.W_OK)


class SlowDisk:
    """What is written below `path` lies in `folder`, which is empty or had such a disk.

    Settings are those that slowdisk.c takes."""
    process = None

    def __init__(self, folder, *settings):
        self.path = os.path.join(folder, "disk")
        below = os.path.join(folder, "below")
        os.makedirs(self.path, exist_ok=True)
        os.makedirs(below, exist_ok=True)
        self.command = [PROGRAM, below, self.path, *settings]
        self.renew()

    def renew(self):
        """Begins; or begins anew, with what a cut has left."""
        if self.process:
            self.close()
        self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, text=True)
        if self.process.stdout.readline() != "ready\n":
            raise OSError(f"no slow disk: it ended with {self.process.wait()}")

    def tell(self, word):
        """hold, hang, release, cut, sync=..., rate=..."""
        with open(self.path + "/.control", "w", encoding="ascii") as control:
            control.write(word)

    def figures(self):
        with open(self.path + "/.control", encoding="ascii") as control:
            return dict(pair.split("=") for pair in control.read().split())

    def close(self):
        self.process.terminate()
        self.process.wait()
