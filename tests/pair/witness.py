#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""witness.py KEDGE [PART...] : the witness, `kedge pair set`, and replacing either member.

The parts are port, joining, changes, crashes and hub. Everything runs on the loopback interface.
"""
import base64
import contextlib
import json
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import check, finish, happens, results  # noqa: E402
from freezing import freeze  # noqa: E402
from interrupter import Interrupter  # noqa: E402
from ports import free_address  # noqa: E402

KEDGE = os.path.abspath(sys.argv[1])
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
LOOK, ASK, TEACH = 0, 1, 2
processes = []


def until(condition, seconds=30):
    return happens(condition, seconds, pause_s=0.05)


def connect(address):
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), 10)


def listens(address):
    with contextlib.suppress(OSError), connect(address):
        return True
    return False


def http(address, path, body=None):
    try:
        with HTTP.open("http://" + address + path, body and json.dumps(body).encode(), 10) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, ""


def metric(address, name):
    lines = http(address, "/metrics")[1].splitlines()
    return next((float(line.split()[1]) for line in lines if line.startswith(name + " ")), None)


class Process:
    def spawn(self, *arguments):
        with open(self.name + ".log", "a") as log:
            self.process = subprocess.Popen([KEDGE, *arguments, "--data-dir", self.name], stderr=log)
        processes.append(self.process)

    def kill(self):
        self.process.kill()
        self.process.wait()


class Witness(Process):
    def __init__(self, name, *flags):
        self.name, self.address, self.http = name, free_address(), free_address()
        self.start(*flags)

    def start(self, *flags):
        self.spawn("witness", "--listen", self.address, *flags, "--listen-metrics-urls", "http://" + self.http)
        assert until(lambda: listens(self.http))

    def metric(self, name):
        return metric(self.http, "kedge_witness_" + name)

    def exchange(self, frame):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # its certificate is self-signed
        with context.wrap_socket(connect(self.address)) as tls:
            tls.sendall(frame[:1])
            tls.sendall(frame[1:])
            return tls.recv(2048)[2:]

    def ask(self, kind, pair, run=b"\0"):
        """Sends a WitnessQuestion for epoch 1. run is an encoded varint."""
        question = bytes([8, kind, 18, 16]) + pair + b"\x20\x01\x28" + run
        return self.exchange(len(question).to_bytes(2, "big") + question)

    def register(self, pair):
        run = self.ask(LOOK, pair)[1:]  # the only field in the answer about an unknown pair
        return self.ask(TEACH, pair, run)[:2] == b"\x08\x01"


class Member(Process):
    def __init__(self, name):
        self.name, self.http = name, free_address()

    def start(self, *flags):
        url = "http://" + self.http
        self.spawn("serve", "--listen-client-urls", url, "--advertise-client-urls", url, *flags)

    def pair(self, *arguments):
        """Returns the exit status and the JSON output."""
        done = subprocess.run([KEDGE, "pair", *arguments, "--data-dir", self.name, "--output", "json"],
                              capture_output=True, text=True, timeout=60)
        with open(self.name + ".log", "a") as log:
            log.write(done.stderr)
        return done.returncode, json.loads(done.stdout) if done.returncode == 0 else {}

    def role(self):
        return self.pair("status")[1].get("role")

    def becomes(self, role):
        return until(lambda: self.role() == role)

    def keeps_waiting(self):
        """A member that may request a vote does so within 2 s of its start."""
        return self.becomes("waits") and not until(lambda: self.role() != "waits", 3.5)

    def put(self, key):
        return http(self.http, "/v3/kv/put", {"key": base64.b64encode(key).decode()})[0] == 200

    def has(self, key):
        return "kvs" in http(self.http, "/v3/kv/range", {"key": base64.b64encode(key).decode()})[1]


def in_sync(a, b):
    return until(lambda: {a.role(), b.role()} == {"leads", "follows"})


def make_pair(name, *flags):
    a, b = Member(name + "-a"), Member(name + "-b")
    a.address = free_address()
    b.pair("join", a.pair("create", "--address", a.address, *flags)[1]["token"])
    a.start()
    b.start()
    assert in_sync(a, b)
    return a, b


def port():
    witness = Witness("open")
    check("a new witness is healthy", http(witness.http, "/health")[0] == 200)
    second = subprocess.run([KEDGE, "witness", "--listen", free_address(), "--data-dir", "open"],
                            capture_output=True, timeout=20)
    check("a second witness cannot use the same directory", second.returncode == 1)
    check("an oversized request gets no answer", witness.exchange(b"\xff\xff") == b"")
    check("a malformed request gets no answer", witness.exchange(b"\x00\x01\xff") == b"")
    check("the malformed request is counted", witness.metric("requests_malformed_total") == 1)

    slow = []
    for _ in range(600):  # more than the witness admits at once
        slow.append(connect(witness.address))
        slow[-1].sendall(b"\x16\x03\x01\x10\x00")
    voter = os.urandom(16)
    check("slow connections do not keep a pair out", witness.register(voter))
    check("the pair gets its vote", witness.ask(ASK, voter)[:2] == b"\x08\x01")

    def all_closed():
        for connection in slow:
            with contextlib.suppress(OSError):
                connection.send(b"\x01")
        return witness.metric("connections") == 0
    check("sending a byte now and then does not extend the deadline", until(all_closed, 10))
    for connection in slow:
        connection.close()

    unused = os.urandom(16)
    witness.register(unused)
    witness.kill()
    with open("open/" + unused.hex(), "rb") as file:
        entry = file.read()
    for _ in range(998):
        with open("open/" + os.urandom(16).hex(), "wb") as file:
            file.write(entry)
    witness.start()
    check("the witness is full", witness.metric("pairs") == witness.metric("pairs_limit"))
    check("unused entries do not keep a new pair out",
          Member("late").pair("create", "--address", free_address(), "--witness", witness.address)[0] == 0)
    check("one entry made room", witness.metric("evictions_total") == 1)
    check("the vote is kept", os.path.exists("open/" + voter.hex()))

    os.rename("open", "gone")
    check("a witness that cannot write registers no pair", not witness.register(os.urandom(16)))
    check("and reports that it is unhealthy", http(witness.http, "/health")[0] == 503)


def joining():
    token = Member("inviter").pair("create", "--address", free_address())[1]["token"]
    writes = {"nothing": None, "key": ("kv/put", {"key": "YQ=="}), "lease": ("lease/grant", {"TTL": 600}),
              "role": ("auth/role/add", {"name": "reader"})}
    for name, write in writes.items():
        member = Member("with-" + name)
        member.start()
        until(lambda: http(member.http, "/health")[0] == 200)
        assert not write or http(member.http, "/v3/" + write[0], write[1])[0] == 200
        check("join with a store that holds: " + name, member.pair("join", token)[0] == (1 if write else 0))
        member.kill()


def changes():
    old, new = Witness("old"), Witness("new", "--token-file", "new/token")
    with open("wrong", "w") as file:
        file.write("0123456789abcdef\n")
    token = ("--witness-token-file", "new/token")
    for flags, status in ((), 1), (("--witness-token-file", "wrong"), 1), (token, 0):
        check(f"create at a witness that requires a token, with {flags}", Member("guarded").pair(
            "create", "--address", free_address(), "--witness", new.address, *flags)[0] == status)
    a, b = make_pair("changes", "--witness", old.address)
    a.put(b"key")
    for flags, status in (((), 2), (("--address", "127.0.0.1:70000"), 2), (("--witness", "none", *token), 2),
                          (("--witness", free_address()), 1), (("--witness", new.address), 1),
                          (("--witness", "hub"), 1), (("--address", old.address), 1)):
        check(f"set {flags} is refused", a.pair("set", *flags)[0] == status)
    check("the follower changes the witness", b.pair("set", "--witness", new.address, *token)[0] == 0)
    check("the pair has moved", (old.metric("pairs"), new.metric("pairs")) == (0, 2))
    with open("new/token") as secret, open(b.name + ".log") as log:
        check("the token is not logged", secret.read().strip() not in log.read())
    check("the witness can be removed", a.pair("set", "--witness", "none")[0] == 0)
    check("and added again", a.pair("set", "--witness", new.address, *token)[0] == 0)
    moved = free_address()
    check("the leader changes its address", a.pair("set", "--address", moved)[0] == 0)
    check("it listens on the new address only", listens(moved) and not listens(a.address))
    check("no change needed a new epoch", a.pair("status")[1]["turn"] == 1)

    new.kill()
    for name in os.listdir("new"):
        if name not in ("key", "token"):
            os.remove("new/" + name)
    new.start("--token-file", "new/token")
    a.kill()
    a.start()
    check("the members reconnect at the new address", in_sync(a, b))
    check("the pair registers again with its stored credential", until(lambda: new.metric("pairs") == 1, 40))
    a.kill()
    check("the second member takes over", b.becomes("leads alone"))
    check("with the new witness's vote", new.metric("votes_granted_total") >= 1)
    check("set is refused without the other member", b.pair("set", "--witness", "none")[0] == 1)
    check("replace needs an address", b.pair("replace")[0] == 1)
    check("replace refuses a port that is in use", b.pair("replace", "--address", old.address)[0] == 1)
    c = Member("changes-c")
    c.pair("join", b.pair("replace", "--address", free_address())[1].get("token", ""))
    c.start()
    check("the first member is replaced", in_sync(b, c))
    b.kill()
    check("the new member takes over with the data", c.becomes("leads alone") and c.has(b"key"))


def crashes():
    old, new = Witness("before"), Witness("after")
    a, b = make_pair("crashes", "--witness", old.address)
    old.kill()
    old.name = "reinstalled"
    old.start()
    check("set accepts a reinstalled witness with a new key", a.pair("set", "--witness", old.address)[0] == 0)
    a.pair("set", "--witness", Interrupter(new, a.kill).address)
    check("the coordinator dies before the commit: the participant waits", b.keeps_waiting())
    a.start()
    check("the members reconnect", in_sync(a, b))
    a.kill()
    check("the change was dropped, and failover works", b.becomes("leads alone"))
    check("only the old witness voted", old.metric("votes_granted_total") and not new.metric("votes_granted_total"))
    a.start()
    in_sync(a, b)

    way = Interrupter(new, lambda: freeze(a.process))
    check("a commit that the participant misses is reported", b.pair("set", "--witness", way.address)[0] == 1)
    check("the coordinator continues", b.becomes("leads alone") and b.put(b"alone"))
    check("with the new witness's vote", new.metric("votes_granted_total"))
    a.kill()
    b.kill()
    votes = old.metric("votes_granted_total")
    a.start()
    check("the restarted participant does not take over", a.keeps_waiting())
    check("the old witness did not vote again", old.metric("votes_granted_total") == votes)
    b.start()
    check("the members reconnect after the commit", in_sync(a, b))
    old.kill()
    b.kill()
    check("the participant now uses the new witness", a.becomes("leads alone") and a.has(b"alone"))


def hub():
    center, address, witness = Member("hub"), free_address(), Witness("standalone")
    center.start("--sync-listen", address)
    until(lambda: http(center.http, "/health")[0] == 200)
    token = subprocess.check_output([KEDGE, "site", "add", "rome", "--address", address, "--data-dir", "hub"],
                                    stderr=subprocess.DEVNULL)
    subprocess.run([KEDGE, "join", "-", "--data-dir", "site-a"], input=token, check=True, capture_output=True)
    a, b = make_pair("site", "--witness", witness.address)
    # The second member restarts once to take over the site's identity.
    check("the hub becomes the witness", until(lambda: a.pair("set", "--witness", "hub")[0] == 0))
    check("the hub has the pair", len(os.listdir("hub/witness")) == 1 and witness.metric("pairs") == 0)
    a.kill()
    check("the hub votes", b.becomes("leads alone"))
    a.start()
    in_sync(a, b)
    check("the pair leaves the hub", a.pair("set", "--witness", witness.address)[0] == 0)
    check("the hub has forgotten it", not os.listdir("hub/witness") and witness.metric("pairs") == 1)


def main():
    parts = {part.__name__: part for part in (port, joining, changes, crashes, hub)}
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        for name in sys.argv[2:] or parts:
            try:
                parts[name]()
            finally:
                while processes:
                    processes[-1].kill()
                    processes.pop().wait()
        if not all(results):
            subprocess.run("tail -n 12 *.log", shell=True)
    finish()


main()
