# SPDX-License-Identifier: Apache-2.0
"""Random damage to a file, and what a comparison with the original says about it."""
import os

PAGE = 2048
WAL_HEADER, FRAME_HEADER = 32, 24
FRAME = FRAME_HEADER + PAGE
BLOCKS = {"sector": 512, "4k": 4096, "64k": 65536}
KINDS = {"bit": 3, "bytes": 3, "zero-sector": 2, "random-sector": 2, "zero-4k": 2, "random-4k": 2, "zero-64k": 1,
         "random-64k": 1, "misplaced": 2, "truncated": 1, "missing": 1}  # with their weights


def patch(random, kind, content, at):
    """Returns an offset near `at`, and the bytes to write there."""
    if kind == "bit":
        return at, bytes([content[at] ^ 1 << random.randrange(8)])
    if kind == "bytes":
        return at, bytes(byte ^ random.randrange(1, 256) for byte in content[at:at + random.randint(2, 16)])
    if kind == "misplaced":
        source = int(random.random() * (len(content) // PAGE)) * PAGE
        return at - at % PAGE, content[source:source + PAGE]
    filling, block = kind.split("-")
    size = BLOCKS[block]
    return at - at % min(size, 4096), bytes(size) if filling == "zero" else random.randbytes(size)


class Damage:
    """Damages the file in place, so a server that has it open is affected too."""

    def __init__(self, random, path, kind):
        self.path, self.kind = path, kind
        self.before = self.after = path.read_bytes()
        while self.after == self.before:
            self.at = self.position(random)
            if kind in ("missing", "truncated"):
                self.at = 0 if kind == "missing" else self.at - self.at % 512
                self.after = self.before[:self.at]
            else:
                self.at, new = patch(random, kind, self.before, self.at)
                new = new[:len(self.before) - self.at]
                self.after = self.before[:self.at] + new + self.before[self.at + len(new):]
        if kind == "missing":
            path.unlink()
        elif kind == "truncated":
            os.truncate(path, self.at)
        else:
            with open(path, "r+b") as file:
                file.seek(self.at)
                file.write(new)

    def __str__(self):
        return f"{self.path.parent.name}/{self.path.name}: {self.kind} at {self.at} of {len(self.before)}"

    def is_in_wal(self):
        return self.path.name.endswith("-wal")

    def frames(self):
        """The offsets of the frames in use. The rest of a WAL is preallocated or left from before a checkpoint."""
        salt = self.before[16:24]
        return [at for at in range(WAL_HEADER, len(self.before) - FRAME + 1, FRAME)
                if self.before[at + 8:at + 16] == salt]

    def position(self, random):
        """The newest commits of a WAL are the hardest case, so they get a larger share."""
        size = self.frames()[-1] + FRAME if self.is_in_wal() else len(self.before)
        span = min(size, 8 * FRAME) if self.is_in_wal() and random.random() < 0.3 else size
        return size - span + int(random.random() * span)

    def spares(self, at, size):
        return self.before[at:at + size] == self.after[at:at + size]

    def spares_row(self, value):
        """Whether a database has this value in one piece, and only in pages that have not changed."""
        pages = [at for at in range(0, len(self.before), PAGE) if value in self.before[at:at + PAGE]]
        return bool(pages) and all(self.spares(at, PAGE) for at in pages)

    def resembles_torn_write(self):
        """Whether a power cut during a commit could leave this WAL: no intact frame directly follows an intact
        commit mark in or after the first damaged frame. Any other frame may be left from an earlier power cut."""
        if not self.is_in_wal() or self.kind == "bit":
            return False
        frames = self.frames()
        damaged = [at for at in frames if not self.spares(at, FRAME)]
        if not damaged:
            return False
        commits = [at for at in frames
                   if at >= damaged[0] and any(self.before[at + 4:at + 8]) and self.spares(at, FRAME_HEADER)]
        return all(at + FRAME in damaged or at + FRAME not in frames for at in commits)
