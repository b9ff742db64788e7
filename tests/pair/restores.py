#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""restores.py --only ROWS --policy POLICY KEDGE LOAD DIRECTORY WITNESS SEED BOOK COUNT

A pair goes through COUNT faults that remove, replace or duplicate data, mixed with the ordinary faults of faults.py.
matrix.sh --restores starts this program, with the same arguments as faults.py; LOAD is not used.

After each fault:
- Every acknowledged write is served, or is in a kept file that `kedge pair status` reports, unless the faults removed
  every copy. The test reads the database files before and after a fault to know which writes those are.
- An ordinary fault leaves every write served, and raises no incident.
- The members are in sync again. The test promotes a member only if its status asks for that, and never if only one
  member of a healthy pair was damaged.
"""
import json
import os
import random
import shutil
import sys
import time

from faults import FAULTS, MATRIX, goes_on
from hosts import Box, Hosts, run, until
from images import DATABASE, Image
from ledger import Ledger

# "survivor" is the member that is left after an ordinary fault of its peer.
DAMAGE = [(fault, target) for fault in ("delete", "restore", "restore files")
          for target in ("leader", "follower", "both", "survivor")]
DAMAGE += [("move", "both"), ("move", "survivor"), ("restore", "witness")]
DAMAGE += [(fault, target) for fault in ("isolated clone", "connected clone") for target in ("leader", "follower")]
ORDINARY_SHARE = 0.35
WITNESS_INCIDENTS = {"vote-used", "witness-restored"}
WITNESS_DELAY_S = 30  # the leader polls the witness every 10 s, so it may raise those incidents late


def image_of(box):
    return Image(box, "kedge", box.stored_data)


def asks_for_promotion(status):
    """A disconnected member only has to wait, because the test has started its peer."""
    return status.get("peer-state") == "not serving" and any(
        entry["condition"] == "stale" and "kedge pair promote --force" in entry["do"] for entry in status["conditions"])


class Run:
    def __init__(self, work, kedge, witness, policy, chance):
        self.hosts = Hosts(work, kedge, witness, policy, both_listen=chance.random() < 0.5)
        self.boxes, self.witness, self.chance = self.hosts.boxes, witness, chance
        self.clone = Box(5, "c", work, kedge)
        self.ledger = Ledger(self.boxes)
        self.images = {host: [] for host in (*self.boxes, self.hosts.third)}
        self.witness_data = f"{self.hosts.third.work}/data"
        self.began = self.witness_disturbed_until = 0
        self.promotions = 0

    def peer(self, box):
        return self.boxes[box is self.boxes[0]]

    def take_images(self, boxes):
        for box in boxes:
            self.images[box].append(image_of(box))
        if self.witness == "witness":
            self.images[self.hosts.third].append(Image(self.hosts.third, "witness", self.witness_data))

    def earlier_image(self, host):
        """Prefers recent images, because those of the current epoch are the hardest to detect."""
        return self.chance.choice(self.images[host][self.chance.choice((0, -3, -1)):])

    def targets(self, target):
        order = self.hosts.settled()
        return {"leader": order[:1], "follower": order[1:], "both": order}[target]

    def continues_alone(self, box):
        until(f"{box.name} leads", lambda: box.role().startswith("leads"), pause_s=0.3)
        self.ledger.wait_for_write(box)

    def settle(self, may_need_operator=False):
        def step():
            statuses = [box.status() for box in self.boxes]
            candidates = [box for box, status in zip(self.boxes, statuses) if asks_for_promotion(status)]
            if may_need_operator and candidates and not self.promotions:
                box = self.chance.choice(candidates)
                time.sleep(2)  # two members that were both rolled back may be about to elect a leader
                if asks_for_promotion(box.status()):
                    box.promote()
                    self.promotions += 1
            return sorted(status.get("role", "") for status in statuses) == ["follows", "leads"]
        until("the members are in sync", step, pause_s=0.3)
        for box in self.boxes:
            self.ledger.wait_for_write(box)

    # --- faults ---

    def ordinary(self, fault, target):
        boxes = self.targets(target)
        must_go_on = goes_on(self.hosts, fault, target, self.witness)
        mend = FAULTS[fault](self.hosts, boxes)
        time.sleep(1)
        if must_go_on and target != "both":
            self.continues_alone(self.peer(boxes[0]))
            self.take_images([self.peer(boxes[0])])
        elif must_go_on:
            until("one member leads alone", lambda: "leads alone" in [box.role() for box in boxes], pause_s=0.3)
        mend()
        self.settle()

    def damage_disk(self, fault, box):
        if fault == "delete":
            for suffix in "", "-wal", "-shm":
                if os.path.exists(f"{box.data}/{DATABASE}{suffix}"):
                    os.remove(f"{box.data}/{DATABASE}{suffix}")
            return
        image = image_of(box) if fault == "move" else self.earlier_image(box)
        box.replace_disk(lambda directory: image.write(directory, same_inode=fault == "restore"))

    def lose_peer(self):
        """Returns the survivor, and the function that brings its peer back."""
        fault, target = self.chance.choice(("kill", "power", "cable")), self.chance.choice(("leader", "follower"))
        lost, = self.targets(target)
        must_go_on = goes_on(self.hosts, fault, target, self.witness)
        print(f"[{fault} of {lost.name}]", end=" ", flush=True)
        mend = FAULTS[fault](self.hosts, [lost])
        if must_go_on:
            self.continues_alone(self.peer(lost))
            self.take_images([self.peer(lost)])
            self.ledger.wait_for_write(self.peer(lost))
        return self.peer(lost), mend

    def damage(self, fault, target):
        starts = []
        if target == "survivor":
            survivor, mend = self.lose_peer()
            victims, starts = [survivor], [mend]
        else:
            victims = self.targets(target)
        stopped = list(victims if target in ("both", "survivor") or self.chance.random() < 0.5 else self.boxes)
        self.chance.shuffle(stopped)
        for box in stopped:
            is_clean = self.chance.random() < 0.5
            print(f"[{'stop' if is_clean else 'kill'} {box.name}]", end=" ", flush=True)
            box.end("kedge", is_clean)
            starts.append(box.start_kedge)
        removed = [image_of(box) for box in victims]
        for box in victims:
            self.damage_disk(fault, box)
        self.ledger.note_destruction(removed, [image_of(box) for box in self.boxes])
        for box, image in zip(victims, removed):
            self.images[box].append(image)
        self.chance.shuffle(starts)
        for start in starts:
            time.sleep(self.chance.choice((0, 0, 1, 4)))  # after 2.5 s a member no longer waits for its peer
            start()
        self.settle(may_need_operator=target in ("both", "survivor"))

    def restore_witness(self):
        third = self.hosts.third
        third.kill("witness")
        shutil.rmtree(self.witness_data)
        self.earlier_image(third).write(self.witness_data)
        third.start_again("witness")
        self.witness_disturbed_until = time.monotonic() + WITNESS_DELAY_S
        self.settle()

    def boot_clone(self, fault, target):
        """The clone has the disk and the address of the original, and a second address for its own connections."""
        original, = self.targets(target)
        image = image_of(original) if self.chance.random() < 0.7 else self.earlier_image(original)
        self.clone.replace_disk(lambda directory: image.write(directory, same_inode=True))
        changes = [f"address {{}} {original.ip}/32 dev lo"]
        if fault == "isolated clone":
            changes.append(f"route {{}} unreachable {self.peer(original).ip}")
        for change in changes:
            run("ip", "-n", "c", *change.format("add").split())
        self.clone.start_kedge()
        until("the clone runs", self.clone.role, pause_s=0.3)
        time.sleep(4)
        status = self.clone.status()
        print(f"[the clone {status.get('role')}]", end=" ", flush=True)
        self.clone.end("kedge")
        for change in changes:
            run("ip", "-n", "c", *change.format("delete").split())
        self.ledger.note_destruction([image_of(self.clone)], [image_of(box) for box in self.boxes])
        self.witness_disturbed_until = time.monotonic() + WITNESS_DELAY_S
        self.settle()
        if self.witness == "witness" and status.get("role") == "leads alone":
            until("the pair reaches the clone's epoch",
                  lambda: all(box.status().get("turn", 0) >= status["turn"] for box in self.boxes), pause_s=0.5)
        self.ordinary("kill", "leader")

    # --- the run ---

    def check_incidents(self, is_ordinary):
        incidents = self.boxes[0].incidents() | self.boxes[1].incidents()
        tolerated = WITNESS_INCIDENTS if self.began < self.witness_disturbed_until else set()
        if is_ordinary and incidents - tolerated:
            raise ValueError(f"an ordinary fault raised the incidents {sorted(incidents)}")
        if incidents:
            until("the incidents are cleared", lambda: self.boxes[0].acknowledge() and not any(
                box.incidents() for box in self.boxes), pause_s=0.3)
        return sorted(incidents)

    def strike(self, fault, target):
        """Returns a line for the book."""
        print(f"{time.strftime('%T')} {fault} of {target} ...", end=" ", flush=True)
        self.began, self.promotions = time.monotonic(), 0
        self.take_images(self.boxes)
        self.ledger.wait_for_write(self.boxes[0])
        if fault in FAULTS:
            self.ordinary(fault, target)
        elif target == "witness":
            self.restore_witness()
        elif fault.endswith("clone"):
            self.boot_clone(fault, target)
        else:
            self.damage(fault, target)
        self.ledger.check(is_ordinary=fault in FAULTS)
        incidents = self.check_incidents(is_ordinary=fault in FAULTS)
        notes = incidents + ["promoted"] * self.promotions
        print(f"ok after {time.monotonic() - self.began:.0f} s", *notes, flush=True)
        return {"fault": fault, "target": target, "witness": self.witness, "policy": self.hosts.policy,
                "incidents": incidents, "promotions": self.promotions}


def rows(only, witness, chance):
    """Draws each kind of fault without replacement, and starts with one that damages data."""
    kinds = [[row for row in kind if (not only or " of ".join(row) in only.split(", "))
              and (row[1] != "witness" or witness == "witness")] for kind in (DAMAGE, MATRIX)]
    kinds = [kind for kind in kinds if kind]
    if not kinds:
        sys.exit(f"no fault matches {only!r} with this witness")
    decks, index = [[] for _ in kinds], 0
    while True:
        decks[index] = decks[index] or chance.sample(kinds[index], len(kinds[index]))
        yield decks[index].pop()
        index = -1 if chance.random() < ORDINARY_SHARE else 0


def main():
    only, _, policy, kedge, _, work, witness, seed, book, count = sys.argv[-10:]
    test = Run(work, kedge, witness, policy, random.Random(seed))
    try:
        lines = [json.dumps(test.strike(*row)) + "\n"
                 for _, row in zip(range(int(count)), rows(only, witness, random.Random(seed + " rows")))]
    except (TimeoutError, ValueError):
        print("FAILED", *(f"status of {box.name}: {box.status()}" for box in test.boxes), sep="\n", flush=True)
        raise
    print(test.ledger.figures())
    with open(book, "a", encoding="utf-8") as file:
        file.writelines(lines)


if __name__ == "__main__":
    main()
