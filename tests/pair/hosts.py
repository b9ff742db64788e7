# SPDX-License-Identifier: Apache-2.0
"""Two hosts on one switch, a third with the witness, and an address that moves between the two.

Each host is a network namespace with a disk of its own, which can hang, fill up, and forget what was not synced.
The switch is this process's own network, where clients are.  All of it is gone with this process, which therefore
must run as matrix.sh starts it: as root, as the first process of new namespaces.
"""
import contextlib
import glob
import json
import os
import re
import signal
import subprocess
import sys
import time

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
sys.path.append(os.path.join(ROOT, "tests/faults/disk/slow"))
from slowdisk import SlowDisk  # noqa: E402

NET = "10.79.0."
ADDRESS = NET + "10"  # the one that moves
PATIENCE_S = 90  # of a busy machine
DISK_MB = 192
INCIDENTS = {"diverged", "rolled-back", "writes-missing", "restored", "clone", "vote-used", "witness-restored"}
METRICS = "http://127.0.0.1:2381"  # of each box, as the package has it


def run(*words, **options):
    return subprocess.run(words, check=True, text=True, capture_output=True, **options).stdout


def until(what, condition, patience_s=PATIENCE_S, pause_s=0.1):
    """What condition() gave when it was true."""
    end = time.monotonic() + patience_s
    while time.monotonic() < end:
        result = condition()
        if result:
            return result
        time.sleep(pause_s)
    raise TimeoutError(f"not after {patience_s} s: {what}")


class Host:
    """A machine on the switch."""

    def __init__(self, number, name, work):
        self.name, self.work, self.ip = name, os.path.join(work, name), f"{NET}{number}"
        self.port = "to-" + name  # of the switch
        self.processes, self.words = {}, {}
        os.makedirs(self.work)
        run("ip", "netns", "add", name)
        run("ip", "link", "add", self.port, "type", "veth", "peer", "name", "eth0", "address",
            f"02:00:00:00:00:0{number}", "netns", name)
        run("ip", "link", "set", self.port, "master", "switch", "up")
        for words in ("link set lo up", "link set eth0 up", f"address add {self.ip}/24 dev eth0"):
            run("ip", "-n", name, *words.split())

    def inside(self, *words):
        return ["nsenter", f"--net=/run/netns/{self.name}", "unshare", "--uts", "sh", "-c",
                f'hostname {self.name}; exec "$@"', "sh", *words]

    def start(self, name, *words, **variables):
        """A program of this host, which may have others of its own, with a log of all its lives."""
        self.words[name] = words, variables
        with open(f"{self.work}/{name}.log", "a", encoding="utf-8") as log:
            self.processes[name] = subprocess.Popen(
                self.inside(*words), stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                env={"PATH": os.environ["PATH"], **variables})

    def start_again(self, name):
        words, variables = self.words[name]
        self.start(name, *words, **variables)

    def signal(self, name, number):
        os.killpg(self.processes[name].pid, number)

    def kill(self, name):
        self.signal(name, signal.SIGKILL)
        self.processes.pop(name).wait()

    def end(self, name, is_clean=False):
        """Also waits for the program's children, which this process inherits as the first of its namespace."""
        self.signal(name, signal.SIGTERM if is_clean else signal.SIGKILL)
        process = self.processes.pop(name)
        process.wait()
        with contextlib.suppress(ChildProcessError):
            while True:
                os.waitpid(-process.pid, 0)

    def log(self, name="kedge"):
        with open(f"{self.work}/{name}.log", encoding="utf-8", errors="replace") as log:
            return log.read()

    def plug(self, is_in):
        run("ip", "link", "set", self.port, "up" if is_in else "down")


class Box(Host):
    """One of the two."""

    def __init__(self, number, name, work, kedge):
        super().__init__(number, name, work)
        self.kedge = kedge
        self.flags = []  # of `kedge serve`
        self.room = f"{self.work}/room"
        os.makedirs(self.room)
        self.mount_disk()
        self.data = self.disk.path + "/data"
        self.stored_data = self.room + "/below/data"  # the same files, without the slow disk
        self.socket = f"{self.work}/kedge.sock"  # not on the disk: somebody may ask while that hangs
        self.url = f"http://{self.ip}:2379"

    def mount_disk(self):
        run("mount", "-t", "tmpfs", "-o", f"size={DISK_MB}m", "none", self.room)
        self.disk = SlowDisk(self.room, "through")

    def replace_disk(self, fill):
        """fill(directory) creates the data directory on the new disk."""
        self.disk.close()
        run("umount", "--lazy", self.room)
        self.mount_disk()
        fill(self.stored_data)

    def verb(self, *words, **options):
        return run(*self.inside(self.kedge, *words), timeout=PATIENCE_S, **options)

    def start_kedge(self):
        """As a service: when it ends by itself, it is started again."""
        self.start("kedge", "sh", "-c", 'while :; do "$@"; sleep 1; done', "sh", self.kedge, "serve", "--data-dir",
                   self.data, "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", self.url,
                   "--listen-metrics-urls", METRICS, "--control-socket", self.socket, *self.flags)

    def control(self, *words):
        return run(self.kedge, "pair", *words, "--control-socket", self.socket, timeout=PATIENCE_S)

    def status(self):
        """Of `kedge pair status`; {}: it does not answer."""
        try:
            return json.loads(self.control("status", "--output", "json"))
        except subprocess.CalledProcessError as error:
            return json.loads(error.stdout) if error.stdout.startswith("{") else {}

    def is_healthy(self):
        """A series of faults kills a member so often that it rightly reports a crash loop, which does not count."""
        words = [self.kedge, "status", "--check", "--output", "json", "--control-socket", self.socket]
        try:
            done = subprocess.run(words, capture_output=True, check=False, timeout=2)
        except subprocess.TimeoutExpired:
            return False
        problems = json.loads(done.stdout or "{}").get("problems", [])
        alerts = {problem["alert"] for problem in problems if problem["severity"] != "info"}
        return done.returncode == 0 or alerts == {"KedgeRestarting"}

    def role(self):
        return self.status().get("role", "")

    def incidents(self):
        return {entry["condition"] for entry in self.status().get("conditions", [])} & INCIDENTS

    def kept_files(self):
        return [file["path"] for file in until(f"{self.name} has a status", self.status).get("kept-files", [])]

    def acknowledge(self):
        self.control("acknowledge")
        return True

    def promote(self):
        self.control("promote", "--force")

    def says_of_disk(self):
        """The HTTP status of what keepalived asks."""
        words = self.inside("curl", "-s", "-m", "20", "-o", "/dev/null", "-w", "%{http_code}", METRICS + "/readyz/disk")
        return subprocess.run(words, capture_output=True, text=True, check=False).stdout

    def switch(self):
        self.control("switch")

    def keep_address(self, check_url):
        """By keepalived, as docs/how-to/set-up-keepalived.md has it."""
        with open(f"{ROOT}/docs/how-to/set-up-keepalived.md", encoding="utf-8") as page:
            recipe = re.search(r"^ *global_defs \{.*?(?=^ *```)", page.read(), re.M | re.S)[0]
        recipe = recipe.replace("10.0.0.10", ADDRESS).replace("--config /etc/keepalived/api.curl", check_url)
        with open(f"{self.work}/keepalived.conf", "w", encoding="utf-8") as file:
            file.write(recipe)
        self.start("keepalived", "keepalived", "-n", "-l", "-f", f"{self.work}/keepalived.conf", "-p",
                   f"{self.work}/k.pid", "-r", f"{self.work}/vrrp.pid")

    # --- what may happen to it ---

    def power_off(self):
        """Nothing leaves it any more, then the disk forgets what was not synced."""
        self.plug(False)
        self.disk.tell("cut")
        for name in list(self.processes):
            self.kill(name)
        self.disk.close()
        for path in glob.glob(f"{self.work}/**/*.pid", recursive=True):
            os.remove(path)
        run("ip", "-n", self.name, "address", "flush", "dev", "eth0")

    def power_on(self):
        self.disk = SlowDisk(self.room, "through")
        run("ip", "-n", self.name, "address", "add", f"{self.ip}/24", "dev", "eth0")
        self.plug(True)
        for name in self.words:
            self.start_again(name)

    def fill(self):
        """Somebody else does; the last byte, too.  A commit that is under way finds out first."""
        self.disk.tell("full")
        time.sleep(0.2)
        with open(f"{self.room}/others", "wb", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(65536))
            except OSError:
                pass
        self.disk.tell("room")

    def make_room(self):
        os.remove(f"{self.room}/others")


class Hub(Host):
    """Of which the pair is a site."""

    def __init__(self, host, kedge):
        self.__dict__.update(host.__dict__)
        self.url, self.data = f"http://{self.ip}:2379", f"{self.work}/hub"
        self.start("hub", kedge, "serve", "--data-dir", self.data, "--listen-client-urls", "http://0.0.0.0:2379",
                   "--advertise-client-urls", self.url, "--sync-listen", f"{self.ip}:2390")
        until("the hub is ready", lambda: "ready to serve" in self.log("hub"))

    def invite(self, kedge, box):
        words = self.inside(kedge, "site", "add", "shop", "--data-dir", self.data, "--address", f"{self.ip}:2390")
        token = run(*words, "--output", "json")
        box.verb("join", json.loads(token)["token"], "--data-dir", box.data)


class Hosts:
    """Both boxes, the witness and the switch; `witness` is "witness", or "first" for the first box.  On the third
    host there may be a hub.  With PAIR_LIGHT_WRITES=1 in the environment, both members defer writes and leases."""

    def __init__(self, work, kedge, witness, policy="safe", has_hub=False, both_listen=False):
        self.policy = policy
        os.makedirs("/run/netns", exist_ok=True)
        run("mount", "-t", "tmpfs", "none", "/run/netns")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "switch", "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "link", "set", "switch", "up")
        run("ip", "address", "add", f"{NET}1/24", "dev", "switch")
        self.boxes = [Box(2, "a", work, kedge), Box(3, "b", work, kedge)]
        self.third = Host(4, "w", work)
        self.know_each_other()
        self.hub = Hub(self.third, kedge) if has_hub else None
        if self.hub:
            self.hub.invite(kedge, self.boxes[0])
        self.make_pair(kedge, witness, both_listen)

    def know_each_other(self):
        """Who is where is fixed, but for the address that moves."""
        for name in ("", "a", "b", "w"):
            for number in range(1, 5):
                if name != {1: "", 2: "a", 3: "b", 4: "w"}[number]:
                    run("ip", *(["-n", name] if name else []), "neighbour", "replace", f"{NET}{number}", "lladdr",
                        f"02:00:00:00:00:0{number}", "dev", "eth0" if name else "switch", "nud", "permanent")

    def make_pair(self, kedge, witness, both_listen):
        first, second = self.boxes
        words = ["--policy", self.policy]
        if witness == "witness":
            self.third.start("witness", kedge, "witness", "--listen", f"{self.third.ip}:2393", "--data-dir",
                             f"{self.third.work}/data")
            until("the witness is ready", lambda: "ready to witness" in self.third.log("witness"))
            words += ["--witness", f"{self.third.ip}:2393"]
        made = first.verb("pair", "create", "--data-dir", first.data, "--address", f"{first.ip}:2392", *words)
        token = re.search(r"kedgepair1\.\S+", made)[0]
        address = ["--address", f"{second.ip}:2392"] if both_listen else []
        second.verb("pair", "join", "-", "--data-dir", second.data, *address, input=token)
        for box in self.boxes:
            if os.environ.get("PAIR_LIGHT_WRITES"):
                box.flags += ["--pair-light-writes", "--light-leases"]
            box.start_kedge()
        self.settled()

    def settled(self):
        """Waits until one leads and the other follows, and gives them in that order."""
        def order():
            roles = [box.role() for box in self.boxes]
            if sorted(roles) == ["follows", "leads"]:
                return self.boxes if roles[0] == "leads" else self.boxes[::-1]
            return None
        return until("one leads, and the other follows", order)

    def part(self, apart):
        """The cable between the two, while each still reaches all others."""
        for box in self.boxes:
            run("ip", "link", "set", box.port, "type", "bridge_slave", "isolated", "on" if apart else "off")
