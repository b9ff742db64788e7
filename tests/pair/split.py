#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""split.py [--hub] KEDGE FOLDER ROUNDS SEED : started by split.sh.

The cable is cut, clients write the same and other objects at both boxes, the cable is mended, and either box may be
killed at any time.  Then each field of each object is accounted for: what a client was answered last, at either box,
is shown by both, or it is in the journal, because the other box had written the same field or deleted the object.

With --hub the pair is a site of a hub, which hears of both boxes and writes other objects meanwhile; in the end it has
what they have.
"""
import base64
import json
import os
import random
import signal
import sys
import time
import urllib.error
import urllib.request

from hosts import Hosts, until
from journal import journal

FOLDER = "/registry/configmaps/shop/"
TWIN = "/sites/shop" + FOLDER  # at the hub
FIELDS = ("a", "b", "c", "d")
OBJECTS = 40
WRITES = 150  # at each box


def text(data):
    return base64.b64encode(data.encode()).decode()


def ask(box, path, message, patience_s=60):
    """Until there is an answer: whoever is not answered does not know whether it was done, and asks again."""
    request = urllib.request.Request(f"{box.url}/v3/{path}", json.dumps(message).encode())

    def answer():
        try:
            with urllib.request.urlopen(request, timeout=10) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as error:
            told = error.read().decode()
            return {"error": told} if "compacted" in told else None
        except (OSError, ValueError):
            return None

    return until(f"{box.name} answers {path}", answer, patience_s)


def put(box, name, uid, data, folder=FOLDER):
    value = {"apiVersion": "v1", "data": data, "kind": "ConfigMap",
             "metadata": {"name": name, "namespace": "shop", "uid": uid}}
    value = json.dumps(value, separators=(",", ":"), sort_keys=True)
    return ask(box, "kv/put", {"key": text(folder + name), "value": text(value), "prev_kv": True})


def read(box, folder=FOLDER):
    """{name: (uid, data)} of all objects, from the leader."""
    reply = ask(box, "kv/range", {"key": text(folder), "range_end": text(folder[:-1] + "0")})
    objects = {}
    for pair in reply.get("kvs", []):
        value = json.loads(base64.b64decode(pair["value"]))
        objects[value["metadata"]["name"]] = value["metadata"]["uid"], value["data"]
    return objects


class Side:
    """What clients of one box know: all of it was answered."""

    def __init__(self, box, objects):
        self.box, self.before = box, objects
        self.now = {name: (uid, dict(data)) for name, (uid, data) in objects.items()}
        self.revision = 0
        self.replaced = set()  # A hub may have brought these values from the other box.

    def note_replaced(self, name, pairs, data):
        for pair in pairs:
            old = json.loads(base64.b64decode(pair["value"]))["data"]
            self.replaced |= {(name, field, value) for field, value in old.items() if data.get(field) != value}

    def write(self, chance, number):
        name = f"o{chance.randrange(OBJECTS)}"
        value = f"{self.box.name}{number}"
        if name in self.now and chance.random() < 0.1:
            reply = ask(self.box, "kv/deleterange", {"key": text(FOLDER + name), "prev_kv": True})
            self.note_replaced(name, reply.get("prev_kvs", []), {})
            del self.now[name]
            return
        uid, data = self.now.get(name, (value, {field: value for field in FIELDS}))
        data = {**data, chance.choice(FIELDS): value}
        reply = put(self.box, name, uid, data)
        self.revision = int(reply["header"]["revision"])
        self.note_replaced(name, [reply["prev_kv"]] if "prev_kv" in reply else [], data)
        self.now[name] = uid, data

    def changes(self):
        """Each field that clients of this box wrote and that stands: (name, field, value)."""
        for name, (uid, data) in self.now.items():
            old_uid, old = self.before.get(name, ("", {}))
            for field, value in data.items():
                if uid != old_uid or old.get(field) != value:
                    yield name, field, value


def judge_hub(hosts, leader, told):
    """It has all that they have, and they what it wrote."""
    until("the pair has what the hub wrote", lambda: told.items() <= read(leader).items())
    until("the hub has what the pair has", lambda: read(hosts.hub, TWIN) == read(leader))


def judge(sides, hosts):
    leader, follower = hosts.settled()
    shown = read(leader)
    assert shown == read(follower), "the two boxes show different objects"
    first, second = sides
    missing = [(name, field, value) for side, other in (sides, sides[::-1]) for name, field, value in side.changes()
               if shown.get(name, ("", {}))[1].get(field) != value and (name, field, value) not in other.replaced]
    told = journal(leader, {f"configmaps/shop/{name}" for name, _, _ in missing})
    for name, field, value in missing:
        kept = json.dumps(told[f"configmaps/shop/{name}"])
        assert value in kept, f"{value} in {field} of {name} was answered, and is nowhere but {kept}"
    for one, other in ((first, second), (second, first)):
        for name in one.before.keys() - one.now.keys():
            untouched = other.now.get(name) == one.before[name]
            assert not untouched or name not in shown, f"{name} was deleted at {one.box.name} alone, and came back"
        for name, field, value in one.changes():
            alone = other.now.get(name) == other.before.get(name)
            assert not alone or shown[name][1][field] == value, f"only {one.box.name} wrote {name}, and lost"
    for side in sides:
        reply = ask(side.box, "kv/range", {"key": text(FOLDER), "revision": side.revision})
        assert side.box is leader or "compacted" in reply.get("error", ""), "a client would read on in other history"
    return len(missing)


def kill(box):
    """Not the loop around it, which starts it again; it may wait for that just now."""
    loop = box.processes["kedge"].pid
    with open(f"/proc/{loop}/task/{loop}/children", encoding="ascii") as children:
        for pid in children.read().split():
            try:
                if os.readlink(f"/proc/{pid}/exe") == box.kedge:
                    os.kill(int(pid), signal.SIGKILL)
            except OSError:
                pass  # it has just ended by itself


def part(hosts, chance):
    before = read(hosts.settled()[0])
    sides = [Side(box, before) for box in hosts.boxes]
    hosts.part(True)
    until("both lead alone", lambda: [box.role() for box in hosts.boxes] == ["leads alone"] * 2)
    told = {}
    for number in range(WRITES):
        for side in sides:
            side.write(chance, f"{int(time.monotonic() * 1000)}-{number}")
        if hosts.hub and number % 10 == 0:
            value = str(time.monotonic())
            put(hosts.hub, f"hub{number}", f"hub{number}", {"a": value}, TWIN)
            told[f"hub{number}"] = f"hub{number}", {"a": value}
        if number == WRITES // 2 and chance.random() < 0.5:
            kill(chance.choice(hosts.boxes))
    hosts.part(False)
    kills = chance.choice((0, 0, 1, 2))
    for _ in range(kills):
        time.sleep(chance.random() * 1.5)
        kill(chance.choice(hosts.boxes))
    lost = judge(sides, hosts)
    if hosts.hub:
        judge_hub(hosts, hosts.settled()[0], told)
    return lost, kills


def main():
    kedge, work, rounds, seed = sys.argv[-4], sys.argv[-3], int(sys.argv[-2]), int(sys.argv[-1])
    chance = random.Random(seed)
    hosts = Hosts(work, kedge, "first", "available", "--hub" in sys.argv)
    for number in range(OBJECTS):
        put(hosts.boxes[0], f"o{number}", f"u{number}", {field: "0" for field in FIELDS})
    for number in range(rounds):
        begun = time.monotonic()
        lost, kills = part(hosts, chance)
        print(f"time {number + 1} apart: {2 * WRITES} writes are accounted for, {lost} fields in the journal,"
              f" {kills} kills while they met, {time.monotonic() - begun:.0f} s", flush=True)
    print(f"{rounds} passed, 0 failed")


if __name__ == "__main__":
    main()
