#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""lineage.py KEDGE [--long | SCENARIO...] : a pair keeps its data when members are restored, copied or cloned.

Each scenario has its own pair on the loopback interface, and several run at once. --long runs the slow scenarios
instead of the quick ones. The scenario `upgrade` needs the path of kedge 0.3.0 in OLD_KEDGE.
"""
import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

SCRIPT = os.path.abspath(__file__)
KEDGE = os.path.abspath(sys.argv[1])
LIB = os.path.join(os.path.dirname(SCRIPT), "..", "lib.sh")
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
PARALLEL = 8
BULK_MB = 12
INCIDENTS = {"diverged", "rolled-back", "writes-missing", "restored", "clone", "vote-used", "witness-restored"}


class Failed(Exception):
    pass


class Skipped(Exception):
    pass


def require(what, condition):
    if not condition:
        raise Failed(what)


def happens(condition, seconds):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return True
        time.sleep(0.2)
    return False


def soon(what, condition):
    require(what, happens(condition, 40))


def free_address():
    return "127.0.0.1:" + subprocess.check_output(["bash", "-c", '. "$0"; free_port', LIB], text=True).strip()


def encode(text):
    return base64.b64encode(text.encode()).decode()


class Machine:
    """One kedge process and its data directory."""

    def __init__(self, site, name):
        self.directory, self.program, self.process = site.directory / name, site.program, None
        self.address = free_address()
        self.log = site.directory / (name + ".log")
        site.machines.append(self)

    def spawn(self, *arguments):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen([self.program, *arguments, "--data-dir", self.directory], stderr=log)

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
        self.spawn("serve", "--listen-client-urls", url, "--advertise-client-urls", url)

    def command(self, *arguments):
        return subprocess.run([self.program, *arguments, "--data-dir", self.directory], capture_output=True, text=True,
                              timeout=60)

    def must(self, *arguments):
        done = self.command(*arguments)
        require(f"kedge {arguments} succeeds: {done.stderr}", done.returncode == 0)
        return done.stdout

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

    def delete_database(self):
        for name in "kedge.db", "kedge.db-wal", "kedge.db-shm":
            (self.directory / name).unlink(missing_ok=True)


class Site:
    """The members a and b. Without a witness, only a continues alone after a crash."""

    def __init__(self, directory):
        self.directory, self.program, self.machines = directory, KEDGE, []
        directory.mkdir()

    def create(self, witness=False, policy="safe"):
        """Returns both members in sync. They have the key "old", and a leads."""
        self.a, self.b = Member(self, "a"), Member(self, "b")
        flags = ["--address", free_address(), "--policy", policy, "--output", "json"]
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


def start_in_order(site, first):
    """The second member starts after the first has had the time to act alone."""
    early, late = (site.a, site.b) if first == "a" else (site.b, site.a)
    early.start()
    soon("the first member runs", early.role)
    happens(lambda: early.role() == "leads alone", 4)
    late.start()


def deleted_database(site, first):
    a, _ = site.create()
    site.stop()
    a.delete_database()
    start_in_order(site, first)
    site.serves("old")
    site.reports("rolled-back")
    site.reports("writes-missing")
    require("nobody is said to be restored", "restored" not in a.incidents())


def old_image(site, first, disk="same"):
    """The peer waits, and has a write that the image lacks."""
    a, _ = site.create()
    image = site.image_of_lone_leader()
    a.put("new")
    site.stop()
    a.restore(image)
    if disk == "copied":
        a.move_to_new_disk()
    start_in_order(site, first)
    site.serves("old", "new")
    site.reports("rolled-back", "restored")


def old_image_accepts_writes(site):
    a, b = site.create()
    image = site.image_of_lone_leader()
    a.put("new")
    site.stop()
    a.restore(image)
    a.start()
    a.put("after the restore")
    b.start()
    site.in_sync()
    found = a.keys() | site.kept_keys(a) | site.kept_keys(b)
    require(f"every write is served or kept: {found}", found == {"old", "new", "after the restore"})
    site.reports("diverged")


def old_image_meets_running_leader(site):
    a, b = site.create(witness=True)
    image = site.image_of_lone_leader()
    a.kill()
    b.becomes("leads alone")
    b.put("new")
    a.restore(image)
    a.start()
    site.serves("old", "new")
    site.reports("rolled-back", "restored")


def stale_member(site, policy, seconds="4"):
    """Under the policy `available`, an ordinary member leads alone one minute after its start."""
    a, b = site.create(policy=policy)
    site.stop()
    a.delete_database()
    a.start()
    a.keeps_waiting(int(seconds))
    a.kill()
    a.start()
    a.keeps_waiting(4)
    require("the status says why", "stale" in a.conditions())
    a.must("pair", "promote", "--force")
    a.becomes("leads alone")
    a.put("forced")
    b.start()
    site.serves("forced")
    require("the peer keeps its data in a file", site.kept_keys(b) == {"old"})


def user_added_after_image(site):
    """Adding a user does not change the revision."""
    a, _ = site.create()
    image = site.image_of_lone_leader()
    a.call("auth/user/add", name="late", options={"no_password": True})
    site.stop()
    a.restore(image)
    start_in_order(site, "a")
    for member in site.in_sync():
        require("the user exists", member.call("auth/user/list").get("users") == ["late"])


def both_copied(site, how):
    a, b = site.create(witness=True)
    {"stopped": site.stop, "crashed": site.crash}[how]()
    a.move_to_new_disk()
    b.move_to_new_disk()
    site.start()
    b.put("new")
    site.serves("old", "new")
    site.fail_over()


def restore_snapshot_into(site, member):
    """Leaves both members stopped. Only the other member has the key "new"."""
    snapshot = site.directory / "snapshot"
    site.a.must("snapshot", "save", snapshot)
    site.a.put("new")
    site.stop()
    member.delete_database()
    member.must("snapshot", "restore", snapshot)


def snapshot_restore(site, into):
    a, b = site.create(witness=True)
    restored, peer = (a, b) if into == "a" else (b, a)
    restore_snapshot_into(site, restored)
    site.start()
    site.serves("old")
    require("the peer keeps its data in a file", site.kept_keys(peer) == {"old", "new"})
    site.reports("diverged")
    peer.kill()
    peer.start()
    site.reports("diverged")
    site.in_sync()
    restored.must("pair", "acknowledge")
    soon("one acknowledgement clears both members", lambda: not a.incidents() and not b.incidents())
    require("the file is still reported", peer.kept_files())
    site.fail_over()


def no_space(site):
    """Runs no_space_inside in a mount namespace, where it can make a small file system."""
    unshare = ["unshare", "--map-root-user", "--mount"]
    if subprocess.run([*unshare, "mount", "-t", "tmpfs", "none", site.directory], capture_output=True).returncode:
        raise Skipped("mount namespaces are not available")
    done = subprocess.run([*unshare, sys.executable, SCRIPT, KEDGE, "no_space_inside"], capture_output=True, text=True)
    require(done.stdout + done.stderr, done.returncode == 0)


def no_space_inside(site):
    disk = site.directory / "b"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "none", disk], check=True)
    try:
        a, b = site.create()
        bulk = [f"bulk {number}" for number in range(BULK_MB)]
        for key in bulk:
            a.put(key, "x" * 2**20)
        restore_snapshot_into(site, a)
        with open(disk / "filler", "wb") as filler:  # leaves enough space to run, but not for a copy
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (BULK_MB - 2) * 2**20)
        start_in_order(site, "a")
        soon("the member reports that it cannot save", lambda: "cannot-save" in b.conditions())
        b.keeps_waiting(3)
        require("no partial file is reported", not b.kept_files())
        (disk / "filler").unlink()
        site.serves("old", *bulk)
        require("the data is kept when there is space", site.kept_keys(b) == {"old", "new", *bulk})
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


def clones_used_the_vote(site):
    """Clones of both machines run for a while with the real witness. Then the originals run again."""
    a, b = site.create(witness=True)
    site.crash()
    originals = a.image(), b.image()
    site.start()
    site.fail_over()
    site.fail_over()
    used = a.status()["turn"]
    site.crash()
    a.restore(originals[0])
    b.restore(originals[1])
    site.start()
    soon("the pair moves past the used epoch", lambda: min(m.status().get("turn", 0) for m in (a, b)) >= used)
    site.reports("vote-used", "rolled-back")
    site.fail_over()
    site.serves("old")


def restored_witness(site):
    site.create(witness=True)
    site.fail_over()
    image = site.witness.image()
    site.fail_over()
    site.witness.kill()
    site.witness.restore(image)
    site.witness.start()
    site.reports("witness-restored")
    site.fail_over()
    site.serves("old")


def ordinary_rejoins(site):
    a, b = site.create(witness=True)
    keys = ["old"]
    for member in a, b:
        for end in member.stop, member.kill:
            site.lead(a)
            end()
            keys.append(f"key {len(keys)}")
            (b if member is a else a).put(keys[-1])
            member.start()
            site.reports_nothing()
    site.crash()
    site.start()
    site.serves(*keys)
    site.reports_nothing()


def many_restarts(site):
    """A database remembers 64 terms."""
    a, b = site.create()
    site.stop()
    keys = [f"key {number}" for number in range(70)]
    for key in keys:
        a.start()
        a.put(key)
        a.kill()
    site.start()
    site.serves("old", *keys)
    site.reports_nothing()


def upgrade(site, first):
    if not os.environ.get("OLD_KEDGE"):
        raise Skipped("OLD_KEDGE is not set")
    site.program = os.path.abspath(os.environ["OLD_KEDGE"])
    a, b = site.create(witness=True)
    keys = ["old"]
    for member, peer in ((a, b), (b, a)) if first == "leader" else ((b, a), (a, b)):
        member.stop()
        keys.append(f"key {len(keys)}")
        peer.put(keys[-1])
        member.program = KEDGE
        member.start()
        site.serves(*keys)
        site.fail_over()
        site.fail_over()
    site.serves(*keys)
    site.reports_nothing()


QUICK = """no_space ordinary_rejoins restored_witness clones_used_the_vote stale_member:safe stale_member:available
    deleted_database:a deleted_database:b old_image:a old_image:b old_image:a:copied old_image_accepts_writes
    old_image_meets_running_leader user_added_after_image both_copied:stopped both_copied:crashed
    snapshot_restore:a snapshot_restore:b""".split()
LONG = "many_restarts stale_member:available:75 upgrade:follower upgrade:leader".split()


def run(work, scenario):
    name, *arguments = scenario.split(":")
    site = Site(pathlib.Path(work, scenario.replace(":", "-")))
    try:
        globals()[name](site, *arguments)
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


def main():
    scenarios = LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK
    with tempfile.TemporaryDirectory() as work, concurrent.futures.ThreadPoolExecutor(PARALLEL) as pool:
        results = list(pool.map(lambda scenario: run(work, scenario), scenarios))
    skipped = f", {results.count('skipped')} skipped" if "skipped" in results else ""
    print(f"{results.count('passed')} passed, {results.count('failed')} failed{skipped}")
    return "failed" in results


sys.exit(main())
