# SPDX-License-Identifier: Apache-2.0
"""Servers, pairs, witnesses, hubs and etcd on the loopback interface, and a runner for scenarios that use them.

The first argument of the test program is the path of kedge.
"""
import base64
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import urllib.request

from checks import Failed, Skipped, eventually, happens, require, soon
from data_files import unlisted
from ports import free_address

ROOT = pathlib.Path(__file__).resolve().parents[2]
KEDGE = os.path.abspath(sys.argv[1])
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
PARALLEL = 8
PREFIX = "/registry/configmaps/shop/"
EVENT = "/registry/events/shop/web.1"
TWIN = "/sites/shop"  # the prefix of the site's keys at the hub
INCIDENTS = {"diverged", "rolled-back", "writes-missing", "restored", "clone", "vote-used", "witness-restored"}


def encode(text):
    return base64.b64encode(text.encode()).decode()


@functools.cache
def etcd_programs():
    """The directory with etcd and etcdctl."""
    built = subprocess.run([ROOT / "tests/kube/build-etcd.sh"], stdout=subprocess.PIPE, text=True)
    if built.returncode == 77:
        raise Skipped("etcd cannot be built here")
    built.check_returncode()
    return pathlib.Path(built.stdout.splitlines()[-1])


class Machine:
    """One kedge process and its data directory."""

    def __init__(self, site, name):
        self.directory, self.program, self.process = site.directory / name, site.program, None
        self.address, self.flags = site.new_address(), site.flags.get(name, [])
        self.launcher = site.launcher
        self.log = site.directory / (name + ".log")
        site.machines.append(self)

    def spawn(self, *arguments):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen([*self.launcher, self.program, *arguments, "--data-dir", self.directory],
                                            stderr=log)

    def is_running(self):
        return self.process.poll() is None

    def require_no_assertion(self):
        """A scenario that stops or restarts a server would not notice that the server has aborted."""
        lines = self.log.read_bytes().splitlines() if self.log.is_file() else []
        failed = [line for line in lines if b": Assertion `" in line]
        require(f"no assertion fails at {self.log.stem}: {failed}", not failed)

    def require_listed_files(self):
        if os.path.exists(self.directory / "kedge.lock"):  # Only the data directory of a server has it.
            names = unlisted(self.directory)
            require(f"data_files.c lists every file of {self.directory.name}, but not {names}", not names)

    def stop(self):
        self.process.terminate()
        self.process.wait(60)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def files(self):
        return [path for path in self.directory.rglob("*") if path.is_file()]

    def image(self):
        return {path: path.read_bytes() for path in self.files()}

    def restore(self, image):
        """Keeps the inodes, as the restore of a disk image does."""
        for path in set(self.files()) - set(image):
            path.unlink()
        for path, content in image.items():
            path.parent.mkdir(exist_ok=True)
            path.touch(0o600)
            path.write_bytes(content)

    def move_to_new_disk(self):
        old = self.directory.rename(self.directory.with_suffix(".old"))
        shutil.copytree(old, self.directory, ignore=lambda at, names: [
            name for name in names if pathlib.Path(at, name).is_socket()])
        shutil.rmtree(old)


class Witness(Machine):
    def start(self):
        self.spawn("witness", "--listen", self.address)
        soon("the witness listens", lambda: socket.create_connection(tuple(self.address.split(":"))).close() is None)


class Member(Machine):
    def start(self):
        url = "http://" + self.address
        self.spawn("serve", "--listen-client-urls", url, "--advertise-client-urls", url, *self.flags)

    def command(self, *arguments):
        return subprocess.run([self.program, *arguments, "--data-dir", self.directory], capture_output=True, text=True,
                              timeout=60)

    def must(self, *arguments):
        done = self.command(*arguments)
        require(f"kedge {arguments} succeeds: {done.stderr}", done.returncode == 0)
        return done.stdout

    def ask(self, *arguments):
        """The JSON output of a command that must succeed."""
        return json.loads(self.must(*arguments, "--output", "json"))

    def replacement_token(self, *flags):
        """The command is refused until the member has noticed that its peer is gone, and has told the witness."""
        words = "pair", "replace", *flags
        eventually("the peer can be replaced", lambda: self.command(*words, "--dry-run").returncode == 0)
        return self.ask(*words)["token"]

    def etcdctl(self, *arguments, stdin=""):
        """The JSON output of etcdctl. Like call(), it raises OSError if the request fails."""
        done = subprocess.run([etcd_programs() / "etcdctl", "--endpoints", self.address, "--command-timeout=30s",
                               "--dial-timeout=30s", "--write-out=json", *arguments],
                              input=stdin, capture_output=True, text=True, env={})
        if done.returncode:
            raise OSError(f"etcdctl {arguments} fails at {self.directory.name}: {done.stderr[-300:]}")
        return json.loads(done.stdout) if done.stdout.startswith("{") else {}

    def status(self):
        return json.loads(self.command("pair", "status", "--output", "json").stdout or "{}")

    def role(self):
        return self.status().get("role")

    def becomes(self, role):
        soon(f"{self.directory.name} {role}", lambda: self.role() == role)

    def keeps_waiting(self, seconds):
        self.becomes("waits")
        require(f"{self.directory.name} keeps waiting", not happens(lambda: self.role() != "waits", seconds))

    def conditions(self):
        return {entry["condition"] for entry in self.status().get("conditions", [])}

    def incidents(self):
        return self.conditions() & INCIDENTS

    def kept_files(self):
        return [file["path"] for file in self.status().get("kept-files", [])]

    def call(self, path, **message):
        with HTTP.open(f"http://{self.address}/v3/{path}", json.dumps(message).encode(), 10) as response:
            return json.load(response)

    def put(self, key, value=""):
        soon(f"{key} is written", lambda: self.call("kv/put", key=encode(key), value=encode(value)))

    def keys(self):
        found = {}
        soon("a read succeeds", lambda: found.update(
            self.call("kv/range", key="AA==", range_end="AA==", keys_only=True)) is None)
        return {base64.b64decode(pair["key"]).decode() for pair in found.get("kvs", [])}

    def revision(self):
        return int(self.call("kv/range", key="AA==")["header"]["revision"])

    def delete_database(self):
        for name in "kedge.db", "kedge.db-wal", "kedge.db-shm":
            (self.directory / name).unlink(missing_ok=True)


class Etcd(Member):
    """A real etcd with one member."""

    def start(self):
        self.program, url = etcd_programs() / "etcd", "http://" + self.address
        self.spawn("--listen-client-urls", url, "--advertise-client-urls", url, "--log-level", "error",
                   "--listen-peer-urls", "http://" + free_address(), "--unsafe-no-fsync")
        eventually("etcd starts", self.revision)


class Hub(Member):
    def __init__(self, site):
        super().__init__(site, "hub")
        self.sync_address = site.new_address()
        self.flags = ["--sync-listen", self.sync_address]

    def invite(self, member, name="shop"):
        soon("the hub is ready", lambda: "ready to serve" in self.log.read_text())
        added = self.must("site", "add", name, "--address", self.sync_address, "--output", "json")
        member.must("join", json.loads(added)["token"])

    def events(self):
        return {key.removeprefix(TWIN) for key in self.keys() if key.startswith(TWIN + EVENT)}


class Site:
    """The members a and b. Without a witness, only a continues alone after a crash."""

    def __init__(self, directory):
        self.directory, self.program, self.machines = directory, KEDGE, []
        self.flags = {}  # of `kedge serve`, by the member's name
        self.launcher = []  # words that precede kedge in the command of each server
        self.new_address = free_address
        directory.mkdir()

    def create(self, witness=False, policy="safe", hub=None):
        """Returns both members in sync. They have the key "old", and a leads."""
        self.a, self.b = Member(self, "a"), Member(self, "b")
        if hub:
            hub.invite(self.a)
        flags = ["--address", self.new_address(), "--policy", policy, "--output", "json"]
        if witness:
            self.witness = Witness(self, "witness")
            self.witness.start()
            flags += ["--witness", self.witness.address]
        self.b.must("pair", "join", json.loads(self.a.must("pair", "create", *flags))["token"])
        self.start()
        self.lead(self.a)
        self.a.put("old")
        return self.a, self.b

    def in_sync(self):
        """Returns the leader and the follower."""
        members = {}

        def settled():
            members.clear()
            members.update({member.role(): member for member in (self.a, self.b)})
            return set(members) == {"leads", "follows"}
        soon("the members are in sync", settled)
        return members["leads"], members["follows"]

    def lead(self, member):
        if self.in_sync()[0] is not member:
            member.must("pair", "switch")
            member.becomes("leads")
            self.in_sync()

    def start(self):
        self.a.start()
        self.b.start()
        self.in_sync()

    def stop(self):
        """Stops a last, so that a may lead alone at its next start."""
        self.b.stop()
        self.a.becomes("leads alone")
        self.a.stop()

    def crash(self):
        self.a.process.kill()
        self.b.kill()
        self.a.kill()

    def image_of_lone_leader(self):
        self.stop()
        image = self.a.image()
        self.start()
        self.lead(self.a)
        return image

    def fail_over(self):
        leader, follower = self.in_sync()
        leader.kill()
        follower.becomes("leads alone")
        leader.start()
        self.in_sync()

    def serves(self, *keys):
        for member in self.in_sync():
            found = member.keys()
            require(f"{member.directory.name} serves {keys}, not {found}", found == set(keys))

    def reports(self, *kinds):
        """Both members report one of these incidents."""
        soon(f"both members report one of {kinds}",
             lambda: all(member.incidents() & set(kinds) for member in (self.a, self.b)))

    def reports_nothing(self):
        for member in self.in_sync():
            require(f"there is no incident: {member.incidents()}", not member.incidents())
            soon("no operator is needed", lambda: member.status().get("needs-operator") is False)
            require("no database was saved", not list(member.directory.glob("kedge.db.apart-*")))

    def kept_keys(self, member):
        """Opens the files that the status reports, as an operator would."""
        keys = set()
        for path in member.kept_files():
            reader = Member(self, f"reader-{len(self.machines)}")
            reader.must("snapshot", "restore", path)
            reader.start()
            keys |= reader.keys()
            reader.kill()
        return keys


def status(member):
    """The output of `kedge status`, or {} if the server does not answer."""
    return json.loads(member.command("status", "--output", "json").stdout or "{}")


def alerts(member):
    return {problem["alert"] for problem in status(member).get("problems", []) if problem["severity"] != "info"}


def is_healthy(member):
    return member.command("status", "--check").returncode == 0


def becomes_healthy(*members):
    if not happens(lambda: all(map(is_healthy, members))):
        problems = {member.directory.name: status(member).get("problems") for member in members}
        raise Failed(f"the servers become healthy: {problems}")


def get(member, path):
    with HTTP.open(f"http://{member.address}/{path}", timeout=10) as response:
        return response.read().decode()


def metric(member, name):
    """The value of a metric, whose name includes its labels; None if it is absent."""
    lines = [line for line in get(member, "metrics").splitlines() if line.startswith(name + " ")]
    return float(lines[0].split()[-1]) if lines else None


def values(member, prefix):
    end = prefix[:-1] + chr(ord(prefix[-1]) + 1)
    pairs = member.call("kv/range", key=encode(prefix), range_end=encode(end)).get("kvs", [])
    return {base64.b64decode(pair["key"]).decode().removeprefix(prefix):
            base64.b64decode(pair.get("value", "")).decode("latin-1") for pair in pairs}


class Ledger:
    """The writes that a server has acknowledged."""

    def __init__(self):
        self.entries = {}

    def write(self, member, count=20):
        """Each value fills more than a page, and can be found in the file by its first word."""
        for _ in range(count):
            name = f"key-{len(self.entries)}"
            value = f"value-{len(self.entries)}-" + "x" * 3000 + f"-end-{len(self.entries)}-" + "x" * 1500
            member.put(PREFIX + name, value)
            self.entries[name] = value

    def is_served_by(self, member, twin=""):
        return self.entries.items() <= values(member, twin + PREFIX).items()

    def check(self, member, twin=""):
        eventually(f"{member.directory.name} serves every acknowledged write", lambda: self.is_served_by(member, twin))


@contextlib.contextmanager
def writing(members, acknowledged):
    """Writes through each member in the background, and adds the acknowledged names to a set."""
    def write(member):
        while not is_over.wait(0.1):
            name = random.randbytes(8).hex()
            with contextlib.suppress(OSError):
                member.call("kv/put", key=encode("/load/" + name))
                acknowledged.add(name)
    is_over, threads = threading.Event(), [threading.Thread(target=write, args=[member]) for member in members]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        is_over.set()
        for thread in threads:
            thread.join()


def single(site, name="single"):
    member = Member(site, name)
    member.start()
    soon("the server runs", lambda: status(member))
    return member


def start_hub(site, *flags):
    hub = Hub(site)
    hub.flags += flags
    hub.start()
    soon("the hub runs", lambda: status(hub))
    return hub


def hub_and_site(site, *hub_flags):
    hub, shop = start_hub(site, *hub_flags), Member(site, "shop")
    hub.invite(shop)
    shop.start()
    return hub, shop


def old_program():
    if not os.environ.get("OLD_KEDGE"):
        raise Skipped("OLD_KEDGE is not set")
    return os.path.abspath(os.environ["OLD_KEDGE"])


def in_namespaces(function):
    """Runs a scenario in a process of its own, as root of a new mount and network namespace."""
    def scenario(site, *arguments):
        if os.environ.get("IN_NAMESPACES"):
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            return function(site, *arguments)
        unshare = ["unshare", "--map-root-user", "--mount", "--net"]
        if subprocess.run([*unshare, "mount", "-t", "tmpfs", "none", site.directory], capture_output=True).returncode:
            raise Skipped("mount and network namespaces are not available")
        done = subprocess.run([*unshare, sys.executable, sys.argv[0], KEDGE, ":".join([function.__name__, *arguments])],
                              capture_output=True, text=True, env={**os.environ, "IN_NAMESPACES": "1",
                                                                   "TMPDIR": str(site.directory)})
        require(done.stdout + done.stderr, done.returncode == 0)
    return scenario


def run(work, functions, scenario):
    name, *arguments = scenario.split(":")
    site = Site(pathlib.Path(work, scenario.replace(":", "-").replace("/", "-")))
    try:
        functions[name](site, *arguments)
        for machine in site.machines:
            machine.require_no_assertion()
            machine.require_listed_files()
        return "passed"
    except Skipped as reason:
        print(f"skipped: {scenario}: {reason}", flush=True)
        return "skipped"
    except (Failed, OSError, subprocess.SubprocessError) as error:
        report = [f"FAILED: {scenario}: {error}"]
        for machine in site.machines:
            lines = machine.log.read_text().splitlines() if machine.log.exists() else []
            report += [f"  {machine.log.stem}: {line[:300]}" for line in lines if '"audit"' not in line][-25:]
        print("\n".join(report), flush=True)
        return "failed"
    finally:
        for machine in site.machines:
            machine.kill()


def run_all(functions, scenarios, parallel=PARALLEL):
    """Runs scenarios of the form FUNCTION:ARGUMENT:..., several at once. Returns whether one has failed."""
    # A file system that a scenario has mounted goes with its namespace, and the parent then removes the directory.
    with (tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as work,
          concurrent.futures.ThreadPoolExecutor(parallel) as pool):
        results = list(pool.map(lambda scenario: run(work, functions, scenario), scenarios))
    skipped = f", {results.count('skipped')} skipped" if "skipped" in results else ""
    print(f"{results.count('passed')} passed, {results.count('failed')} failed{skipped}")
    return "failed" in results
