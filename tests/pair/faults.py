#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""faults.py [--kube] --only ROWS --policy POLICY KEDGE LOAD FOLDER WITNESS SEED BOOK COUNT

A pair lives through COUNT faults while clients write and watch; with --kube those are two control planes, one on each
box.  Each fault is a row of the matrix below, in an order that the seed decides.  How long nobody could write by the
address that moves goes to the BOOK, one line a fault, when all that was acknowledged has been found again.  Started by
matrix.sh.

What must happen is what docs/concepts/high-availability.md promises.  With the policy `available`, a member that
reaches nobody keeps serving, even in a split brain.  Every acknowledged write is then served or, where both members
wrote the same key, in the journal.  Neither member reports that it is healthy while the other is out of service, and
both do so again without an operator once the fault has ended.
"""
import itertools
import json
import random
import signal
import subprocess
import sys
import time

from hosts import ADDRESS, Hosts, until
from journal import journal
from planes import Planes

PAUSE_S = 5


def kill(_, boxes):
    for box in boxes:
        box.kill("kedge")
    return lambda: [box.start_again("kedge") for box in boxes]


def pause(_, boxes):
    for box in boxes:
        box.signal("kedge", signal.SIGSTOP)
    end = time.monotonic() + PAUSE_S

    def go_on():
        time.sleep(max(0, end - time.monotonic()))
        for box in boxes:
            box.signal("kedge", signal.SIGCONT)
    return go_on


def power(_, boxes):
    for box in boxes:
        box.power_off()
    return lambda: [box.power_on() for box in boxes]


def cable(hosts, boxes):
    """Of one box, to all others; of both, the one between them."""
    if len(boxes) == 2:
        hosts.part(True)
        return lambda: hosts.part(False)
    boxes[0].plug(False)
    return lambda: boxes[0].plug(True)


def switch(_, boxes):
    """The one that follows leads; "both": and back."""
    boxes[0].switch()
    return lambda: None


def full(_, boxes):
    for box in boxes:
        box.fill()
    return lambda: [box.make_room() for box in boxes]


def stall(_, boxes):
    for box in boxes:
        box.disk.tell("hold")
    return lambda: [box.disk.tell("release") for box in boxes]


FAULTS = {f.__name__: f for f in (kill, pause, power, cable, switch, full, stall)}
TARGETS = ("leader", "follower", "both")
MATRIX = [(fault, target) for fault in FAULTS for target in TARGETS if fault != "switch" or target != "both"]


class Load:
    """The clients."""

    def __init__(self, program, work, hosts, planes):
        self.planes, self.hosts = planes, hosts
        words = ["-address", f"http://{ADDRESS}:2379", "-boxes", ",".join(box.url for box in hosts.boxes)]
        if hosts.policy == "available":
            words += ["-hosts", ",".join(box.name for box in hosts.boxes)]
        if planes:
            words = ["-kube", planes.url, "-pki", planes.pki, "-writers", "0"]
        with open(f"{work}/load.log", "w", encoding="utf-8") as log:
            self.process = subprocess.Popen([program, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=log, text=True)

    def tell(self, word):
        self.process.stdin.write(word + "\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().strip()

    def pause_ms(self):
        """The longest since the mark, and the present one."""
        return tuple(map(int, self.tell("pause").split()))

    def check(self):
        """All that was acknowledged is there."""
        found = self.tell("check")
        overruled = json.loads(self.tell("overruled")) or []
        if not overruled:
            return found
        told = journal(self.hosts.settled()[0], [key["key"] for key in overruled])
        for key in overruled:
            values = [entry["value"] for entry in told[key["key"]].get("closed", [])]
            if not any(str(number) in values for number in range(key["acked"], key["tried"] + 1)):
                return f"{key} is neither shown nor in the journal, which has {values}"
        return found

    def wait_for_answers(self, what):
        until(f"the address answers {what}", lambda: self.pause_ms()[1] < 200, pause_s=0.05)


def goes_on(hosts, fault, target, witness):
    """Whether the API must come back before the fault is over."""
    if target == "both":
        return fault == "cable"
    if fault in ("pause", "switch"):
        return False
    struck = hosts.settled()[target == "follower"]
    return hosts.policy == "available" or witness == "witness" or struck is hosts.boxes[1]


def parts(hosts, fault, target, witness):
    """Whether both boxes must go on: neither the other nor the witness is heard by the one that is cut off."""
    return hosts.policy == "available" and fault == "cable" and (target != "both" or witness == "first")


def write_apart(hosts, load):
    until("both boxes lead alone", lambda: [box.role() for box in hosts.boxes] == ["leads alone"] * 2)
    time.sleep(2)
    found = load.planes.work_apart() if load.planes else load.tell("apart")
    if found != "ok":
        raise ValueError(f"while both write apart: {found}")


def strike(hosts, load, fault, target, witness):
    """How long nobody could write, in ms."""
    order = hosts.settled()
    boxes = {"leader": order[:1], "follower": order[1:], "both": order}[target]
    must_go_on, must_part = goes_on(hosts, fault, target, witness), parts(hosts, fault, target, witness)
    load.tell("mark")
    mend = FAULTS[fault](hosts, boxes)
    time.sleep(1)
    if must_go_on:
        left = order[0] if boxes == order[1:] else order[1]
        if fault == "cable" and target == "both":
            until("one of both goes on", lambda: "leads alone" in [box.role() for box in order])
        else:
            until("the other box leads", lambda: left.role().startswith("leads"))
        load.wait_for_answers("while the fault lasts")
        until("no member calls itself healthy", lambda: not any(box.is_healthy() for box in order))
        if fault == "stall":
            until("the box whose disk hangs says so, and the other does not",
                  lambda: (boxes[0].says_of_disk(), left.says_of_disk()) == ("503", "200"))
    if must_part:
        write_apart(hosts, load)
    mend()
    hosts.settled()
    load.wait_for_answers("afterwards")
    until("both members are healthy again", lambda: all(box.is_healthy() for box in order))
    return load.pause_ms()[0]


def live(hosts, load, witness, only, chance):
    """Yields a line for the book after each fault."""
    rows = []
    while True:
        rows = rows or [row for row in chance.sample(MATRIX, len(MATRIX)) if not only or " of ".join(row) in only]
        fault, target = rows.pop()
        time.sleep(chance.random())
        print(f"{fault} of {target} ...", end=" ", flush=True)
        pause_ms = strike(hosts, load, fault, target, witness)
        found = load.planes.work_on() if load.planes else load.check()
        print(f"{pause_ms} ms; {found}", flush=True)
        if found != "ok":
            raise ValueError(f"after {fault} of {target}: {found}")
        incidents = hosts.boxes[0].incidents() | hosts.boxes[1].incidents()
        if incidents:
            raise ValueError(f"{fault} of {target} raised the incidents {sorted(incidents)}")
        yield {"fault": fault, "target": target, "witness": witness, "policy": hosts.policy, "pause_ms": pause_ms}


def main():
    only, _, policy, kedge, program, work, witness, seed, book, count = sys.argv[-10:]
    hosts = Hosts(work, kedge, witness, policy)
    planes = Planes(work, hosts) if "--kube" in sys.argv else None
    for box in hosts.boxes:
        box.keep_address("https://127.0.0.1:6443/readyz" if planes else "http://127.0.0.1:2379/readyz")
    load = Load(program, work, hosts, planes)
    load.wait_for_answers("at all")
    if planes:
        planes.begin()
    lines = [json.dumps(line) + "\n" for line in itertools.islice(
        live(hosts, load, witness, only, random.Random(seed)), int(count))]
    print(planes.judge() if planes else load.tell("figures"))
    with open(book, "a", encoding="utf-8") as file:
        file.writelines(lines)


if __name__ == "__main__":
    main()
