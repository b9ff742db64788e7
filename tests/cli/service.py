#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""service.py KEDGE : kedge as systemd starts it, with this program in systemd's place.

A notify socket, a watchdog, listening sockets that stay open while the server restarts.
"""
import http.client
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402

KEDGE = os.path.realpath(sys.argv[1] if len(sys.argv) > 1 else "build/kedge")
PATIENCE_S = 20
passed = failed = 0


def ok(name, condition):
    global passed, failed
    if condition:
        passed += 1
    else:
        failed += 1
        print("FAILED:", name)


class Manager:
    """systemd's side: one notify socket, listening sockets, at most one server."""

    def __init__(self, folder):
        self.folder = folder
        self.notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.notify.bind(folder + "/notify")
        self.tcp = socket.socket()
        self.tcp.bind(("127.0.0.1", 0))
        self.tcp.listen(64)
        self.unix = socket.socket(socket.AF_UNIX)
        self.unix.bind(folder + "/kedge.sock")
        self.unix.listen(64)
        self.port = self.tcp.getsockname()[1]
        self.server = None
        self.seen = []  # messages since the start

    def start(self, *flags, watchdog_us=0, sockets=()):
        # The shell gives LISTEN_PID its own number and becomes kedge, as systemd's child does.
        given = [s.fileno() for s in sockets]
        moves = " ".join(f"{3 + i}<&{fd}" for i, fd in enumerate(given))
        environment = dict(os.environ, NOTIFY_SOCKET=self.folder + "/notify")
        if watchdog_us:
            environment["WATCHDOG_USEC"] = str(watchdog_us)
        if sockets:
            environment["LISTEN_FDS"] = str(len(sockets))
        while self.message(0.05):
            pass  # of the one before
        self.seen = []
        self.log = open(self.folder + "/log", "w")
        self.server = subprocess.Popen(
            ["/bin/bash", "-c", f'export LISTEN_PID=$$; exec "$@" {moves}', "sh", KEDGE, "serve",
             "--data-dir", self.folder + "/data", *flags],
            env=environment, pass_fds=given, stderr=self.log)

    def message(self, wait_s=PATIENCE_S):
        self.notify.settimeout(wait_s)
        try:
            self.seen.append(self.notify.recv(4096).decode())
            return self.seen[-1]
        except TimeoutError:
            return ""

    def expect(self, start):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            text = self.message()
            if text.startswith(start):
                return text
        return ""

    def status(self, part):
        """The next message of STATUS= with the part in it, which may take some of the ten seconds between two."""
        deadline = time.monotonic() + 3 * PATIENCE_S
        while time.monotonic() < deadline:
            text = self.message()
            if "STATUS=" in text and part in text:
                return text
        return ""

    def stop(self):
        self.server.send_signal(signal.SIGTERM)
        return self.server.wait(PATIENCE_S)

    def said(self, text):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            with open(self.folder + "/log") as log:
                if text in log.read():
                    return True
            time.sleep(0.05)
        return False


def get(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)
    connection.request("GET", "/livez")
    return connection.getresponse().read().strip()


def listen_flags(manager):
    url = f"http://127.0.0.1:{manager.port}"
    return ["--listen-client-urls", f"{url},unix://{manager.folder}/kedge.sock",
            "--advertise-client-urls", url]


def test_life(manager):
    manager.start(*listen_flags(manager), sockets=(manager.unix, manager.tcp), watchdog_us=400000)
    ok("READY comes", manager.expect("READY=1"))
    ok("READY comes when it serves", get(manager.port) == b"ok")
    ok("STATUS tells the revision, once, perhaps before READY",
       any("STATUS=revision 1, 0 keys" in text for text in manager.seen) or manager.status("revision 1, 0 keys"))
    ok("the watchdog is fed", manager.expect("WATCHDOG=1"))
    manager.server.send_signal(signal.SIGHUP)
    ok("a reload is told", "MONOTONIC_USEC=" in manager.expect("RELOADING=1"))
    ok("and its end", manager.expect("READY=1"))
    manager.server.send_signal(signal.SIGSTOP)
    while manager.message(0.3):
        pass
    ok("a stopped process feeds nothing", manager.message(1.2) == "")
    manager.server.send_signal(signal.SIGCONT)
    ok("and goes on feeding", manager.expect("WATCHDOG=1"))
    ok("SIGTERM is status 0", manager.stop() == 0)
    ok("STOPPING is told", manager.expect("STOPPING=1"))
    ok("the socket of the socket unit keeps its file", os.path.exists(manager.folder + "/kedge.sock"))


def knock(manager, results, until):
    """New connections all the time: each must be answered, whoever is there."""
    while not until.is_set():
        try:
            results.append(get(manager.port))
        except (ConnectionResetError, http.client.RemoteDisconnected, BrokenPipeError):
            results.append(b"closed")  # taken by a server that was just ending: not refused
        except OSError as error:
            results.append(str(error).encode())


def test_restart(manager):
    sockets = (manager.tcp, manager.unix)
    manager.start(*listen_flags(manager), sockets=sockets)
    manager.expect("READY=1")
    results, until = [], threading.Event()
    clients = [threading.Thread(target=knock, args=(manager, results, until)) for _ in range(4)]
    for client in clients:
        client.start()
    for i in range(6):
        time.sleep(0.2)
        if i % 2:
            manager.stop()
        else:
            manager.server.kill()
            manager.server.wait()
        time.sleep(0.1)
        manager.start(*listen_flags(manager), sockets=sockets)
        manager.expect("READY=1")
    time.sleep(0.2)
    until.set()
    for client in clients:
        client.join(PATIENCE_S)
    bad = [r for r in results if r not in (b"ok", b"closed")]
    ok(f"no connection is refused over six restarts: {bad[:3]}", not bad)
    ok(f"and most are answered: {results.count(b'ok')} of {len(results)}",
       results.count(b"ok") > 100 and results.count(b"closed") < 100)
    manager.stop()


def test_sync(manager):
    """A hub and its site, one after the other told of by STATUS=."""
    hub = manager.folder + "/hub"
    address = f"127.0.0.1:{free_port()}"
    command = [KEDGE, "serve", "--listen-client-urls", f"unix://{manager.folder}/hub.sock",
               "--advertise-client-urls", "http://127.0.0.1:1"]
    environment = dict(os.environ, NOTIFY_SOCKET=manager.folder + "/notify")
    with open(manager.folder + "/hub.log", "w") as log:
        process = subprocess.Popen([*command, "--data-dir", hub, "--sync-listen", address], stderr=log,
                                   env=environment)
        try:
            ok("a hub without sites says so", ", 0 of 0 sites connected" in manager.status("sites connected"))
            token = subprocess.run([KEDGE, "site", "add", "berlin", "--data-dir", hub, "--address", address],
                                   check=True, capture_output=True, text=True).stdout.strip()
            subprocess.run([KEDGE, "join", token, "--data-dir", manager.folder + "/site"], check=True,
                           capture_output=True)
            site = subprocess.Popen([*command[:3], f"unix://{manager.folder}/site.sock", *command[4:], "--data-dir",
                                     manager.folder + "/site"], stderr=log, env=environment)
            ok("the hub tells of its site", manager.status(", 1 of 1 site connected"))
            site.terminate()
            ok("and of its end", manager.status(", 0 of 1 site connected"))
            site.wait(PATIENCE_S)
            process.kill()
            process.wait()
            site = subprocess.Popen([*command[:3], f"unix://{manager.folder}/site.sock", *command[4:], "--data-dir",
                                     manager.folder + "/site"], stderr=log, env=environment)
            ok("a site without its hub says so", manager.status(", disconnected from the hub"))
            site.terminate()
            ok("and ends", site.wait(PATIENCE_S) == 0)
        finally:
            process.kill()
            process.wait()


def test_unclaimed(manager):
    manager.start("--listen-client-urls", "http://127.0.0.1:0", "--advertise-client-urls",
                  "http://127.0.0.1:1", sockets=(manager.tcp,))
    ok("a socket that no URL names stops nothing", manager.expect("READY=1"))
    ok("and is named", manager.said(f'"address":"127.0.0.1:{manager.port}"'))
    manager.stop()


def test_repair_at_start(manager):
    with open(manager.folder + "/data/kedge.db", "r+b") as database:
        database.write(b"R")  # one bit differs from the S of "SQLite"
    manager.start(*listen_flags(manager), sockets=(manager.unix, manager.tcp))
    ok("the start repairs the database", manager.said("repaired the database"))
    ok("the same start then succeeds", manager.expect("READY=1") and get(manager.port) == b"ok")
    ok("the repaired server stops", manager.stop() == 0)


def test_failed_start(manager):
    manager.start(*listen_flags(manager))  # the port is taken, and nobody handed it over
    ok("a start that fails says why", manager.status("address already in use"))
    ok("with status 1", manager.server.wait(PATIENCE_S) == 1)


def main():
    with tempfile.TemporaryDirectory(prefix="kedge-service-") as folder:
        manager = Manager(folder)
        for test in (test_life, test_repair_at_start, test_restart, test_sync, test_unclaimed, test_failed_start):
            try:
                test(manager)
            except Exception as error:  # one that breaks off is a failure of its own
                ok(f"{test.__name__}: {error!r}", False)
            finally:
                if manager.server and manager.server.poll() is None:
                    manager.server.kill()
                    manager.server.wait()
    print(f"{passed} passed, {failed} failed")
    return failed != 0


sys.exit(main())
