#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""deferred.py KEDGE FOLDER ROUNDS SEED : started by split.sh --deferred.

A pair with `pair-light-writes` is a site of a hub.  In each round, clients write Events and ConfigMaps at both members
and ConfigMaps at the hub.  Then one or both members are killed or lose power, and restart while the hub is cut off.

- The pair has everything that the hub had received, and every acknowledged ConfigMap.
- If one member has continued, the pair has every acknowledged Event too.
- Each write gets a higher revision than all writes before it.
- When the hub is back, both sides become equal without a conflict.  The hub would skip a write with a reused dot.
"""
import base64
import itertools
import json
import random
import sys
import time

from faults import kill, power
from hosts import Hosts, until
from split import ask, text

TWIN = "/sites/shop"
FOLDERS = {"Event": "/registry/events/shop/", "ConfigMap": "/registry/configmaps/shop/"}
ROWS = [(power, "both"), (kill, "both"), (power, "leader"), (power, "both"), (kill, "leader"), (power, "follower")]
NAMES = 20  # of each kind and side, so that lost writes are often updates
serials = itertools.count()


def write(host, kind, name, prefix=""):
    """Returns the key, the write's serial number and its revision."""
    key, serial = FOLDERS[kind] + name, next(serials)
    metadata = {"name": name, "namespace": "shop", "uid": name, "labels": {"serial": str(serial)}}
    value = json.dumps({"kind": kind, "apiVersion": "v1", "metadata": metadata}, separators=(",", ":"))
    reply = ask(host, "kv/put", {"key": text(prefix + key), "value": text(value)})
    return key, serial, int(reply["header"]["revision"])


def read(host, prefix=""):
    """Returns the serial number of each key."""
    found = {}
    for folder in FOLDERS.values():
        reply = ask(host, "kv/range", {"key": text(prefix + folder), "range_end": text(prefix + folder[:-1] + "0")})
        for pair in reply.get("kvs", []):
            labels = json.loads(base64.b64decode(pair["value"]))["metadata"]["labels"]
            found[base64.b64decode(pair["key"]).decode().removeprefix(prefix)] = int(labels["serial"])
    return found


def missing(wanted, found):
    return sorted(key for key, serial in wanted.items() if found.get(key, -1) < serial)


class Clients:
    def __init__(self, hosts, chance):
        self.hosts, self.chance, self.revision = hosts, chance, 0
        self.acknowledged = {kind: {} for kind in FOLDERS}

    def write_at_site(self, kind):
        box = self.chance.choice(self.hosts.boxes)
        key, serial, revision = write(box, kind, f"site{self.chance.randrange(NAMES)}")
        assert revision > self.revision, f"revision {revision} comes after revision {self.revision}"
        self.acknowledged[kind][key], self.revision = serial, revision

    def work(self):
        """Ends with Events, and leaves sync the time to send them if it wrongly would."""
        for _ in range(30):
            self.write_at_site("ConfigMap" if self.chance.random() < 0.2 else "Event")
            if self.chance.random() < 0.1:
                write(self.hosts.hub, "ConfigMap", f"hub{self.chance.randrange(NAMES)}", TWIN)
        time.sleep(self.chance.choice((0, 2)))
        for _ in range(5):
            self.write_at_site("Event")
        time.sleep(self.chance.random())


def strike(hosts, fault, target):
    """Returns what the hub had at the fault.  The hub is stopped afterwards."""
    leader, follower = hosts.settled()
    mend = fault(hosts, {"leader": [leader], "follower": [follower], "both": [leader, follower]}[target])
    replicated = {key: serial for key, serial in read(hosts.hub, TWIN).items() if "/site" in key}
    hosts.hub.end("hub", is_clean=True)
    if target != "both":
        survivor = follower if target == "leader" else leader
        until("the other member continues", lambda: survivor.role() == "leads alone")
    mend()
    return replicated


def run_round(hosts, clients, fault, target):
    """Returns the number of Events that were lost."""
    clients.work()
    replicated = strike(hosts, fault, target)
    leader, follower = hosts.settled()
    kept = read(leader)
    assert kept == read(follower), "the members serve different objects"
    assert not missing(replicated, kept), f"the hub had writes that were not durable: {missing(replicated, kept)}"
    assert not missing(clients.acknowledged["ConfigMap"], kept), "a ConfigMap was lost"
    lost = missing(clients.acknowledged["Event"], kept)
    assert target == "both" or not lost, f"one member continued, but lost {lost}"
    clients.acknowledged["Event"].clear()
    for kind in "Event", "Event", "ConfigMap":
        clients.write_at_site(kind)
    served = {key: serial for key, serial in read(leader).items() if "/site" in key}
    hosts.hub.start_again("hub")
    until("the hub and the pair are equal", lambda: read(hosts.hub, TWIN) == read(leader))
    assert not missing(served, read(leader)), "sync has undone a write"
    status = json.loads(leader.verb("status", "--output", "json", "--control-socket", leader.socket))
    assert [(peer["conflicts"], peer["held"]) for peer in status["peers"]] == [(0, 0)], status
    assert not leader.incidents() | follower.incidents(), "the pair reports an incident"
    return len(lost)


def main():
    kedge, work, rounds, seed = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
    hosts = Hosts(work, kedge, "witness", has_hub=True)
    clients = Clients(hosts, random.Random(seed))
    lost_in_all = 0
    for fault, target in itertools.islice(itertools.cycle(ROWS), rounds):
        lost = run_round(hosts, clients, fault, target)
        print(f"{fault.__name__} of {target}: {lost} deferred Events were lost", flush=True)
        lost_in_all += lost
    assert lost_in_all or rounds < 5 * len(ROWS), "no Event was deferred"
    print(f"{rounds} passed, 0 failed")


main()
