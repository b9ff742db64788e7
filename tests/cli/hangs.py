#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""hangs.py KEDGE : what a server reads or writes may never come back; its clients are served all the same."""
import concurrent.futures
import fcntl
import os
import pty
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
sys.path += [os.path.join(ROOT, "tests/faults/disk/slow"), os.path.join(ROOT, "tests/lib")]
from ports import free_port  # noqa: E402
from slowdisk import SlowDisk, is_possible  # noqa: E402

KEDGE = os.path.realpath(sys.argv[1] if len(sys.argv) > 1 else "build/kedge")
PATIENCE_S = 20
F_SETPIPE_SZ = 1031
passed = failed = 0


def ok(name, condition):
    global passed, failed
    if condition:
        passed += 1
    else:
        failed += 1
        print("FAILED:", name)


class Server:
    """On a port of its own, in a folder of its own; on a terminal if it is asked to."""

    def __init__(self, work, *flags, on_terminal=False, stderr=None):
        self.work = work
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.text = b""
        arguments = [KEDGE, "serve", "--data-dir", tempfile.mkdtemp(dir=work), "--listen-client-urls", self.url,
                     "--advertise-client-urls", self.url, *flags]
        if on_terminal:
            self.pid, self.terminal = pty.fork()
            if not self.pid:
                os.execv(KEDGE, arguments)
            threading.Thread(target=self.read_terminal, daemon=True).start()
        else:
            # If the object were dropped, the next Popen in any thread could collect the exit status.
            self.popen = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stderr=stderr)
            self.pid = self.popen.pid

    def read_terminal(self):
        try:
            while True:
                self.text += os.read(self.terminal, 4096)
        except OSError:
            pass  # it has ended

    def get(self, path, wait_s=PATIENCE_S):
        try:
            with urllib.request.urlopen(self.url + path, timeout=wait_s) as answer:
                return answer.read().decode()
        except OSError as error:
            return str(error)

    def ask(self, path):
        """Status and body."""
        try:
            with urllib.request.urlopen(self.url + path, timeout=3 * PATIENCE_S) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def check(self, path):
        """etcd has two words for a read that takes too long, whichever clock runs out first."""
        status, body = self.ask(path)
        return status, body.decode().replace("context deadline exceeded", "etcdserver: request timed out")

    def serves(self):
        return until(lambda: self.get("/livez") == "ok\n")

    def status(self):
        """How it ended; None: it runs on."""
        ended = []
        until(lambda: ended.append(os.waitpid(self.pid, os.WNOHANG)) or ended[-1][0])
        pid, status = ended[-1]
        return os.waitstatus_to_exitcode(status) if pid else None

    def stop(self):
        os.kill(self.pid, signal.SIGTERM)
        status = self.status()
        if status is None:
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        return status


def until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        if condition():
            return True
        time.sleep(0.05)
    return False


def openssl(*arguments):
    subprocess.run(["openssl", *arguments], check=True, capture_output=True)


def make_certificate(work, name):
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout",
            f"{work}/{name}.key", "-out", f"{work}/{name}.crt", "-subj", "/CN=x", "-addext",
            "subjectAltName=IP:127.0.0.1", "-days", "2")
    openssl("ec", "-in", f"{work}/{name}.key", "-aes256", "-passout", "pass:secret", "-out", f"{work}/{name}.locked")


def knock(port, work):
    """One TLS connection: the server looks at its files."""
    return subprocess.run(["curl", "-s", "-m", str(PATIENCE_S), "--cacert", f"{work}/a.crt",
                           f"https://127.0.0.1:{port}/livez"], capture_output=True, text=True, check=False).stdout


def test_key_with_password(work):
    make_certificate(work, "a")
    secure = f"https://127.0.0.1:{free_port()}"
    server = Server(work, "--listen-client-urls", secure, "--cert-file", f"{work}/a.crt", "--key-file",
                    f"{work}/a.locked", on_terminal=True)
    ok("a key with a password ends the start, whoever could type it", server.status() == 1)
    ok("and the log says so", until(lambda: b"a.locked: it is protected by a password" in server.text))

    port = free_port()
    os.link(f"{work}/a.key", f"{work}/live.key")
    server = Server(work, "--listen-metrics-urls", f"https://127.0.0.1:{port}", "--cert-file", f"{work}/a.crt",
                    "--key-file", f"{work}/live.key", on_terminal=True)
    ok("it serves", server.serves() and knock(port, work) == "ok\n")
    os.replace(f"{work}/a.locked", f"{work}/live.key")
    ok("a key with a password in its place changes nothing", knock(port, work) == "ok\n")
    ok("for nobody", server.get("/livez") == "ok\n")
    ok("but for a line in the log", until(lambda: b"live.key: it is protected by a password" in server.text))
    server.stop()


class Etcd(Server):
    """The same, with etcd in kedge's place."""

    def __init__(self, program, folder, stderr):
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        peer = f"http://127.0.0.1:{free_port()}"
        self.popen = subprocess.Popen(
            [program, "--data-dir", folder, "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
             "--heartbeat-interval", "10", "--election-timeout", "100",  # it then waits 5.2 s instead of 7
             "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}"],
            stdin=subprocess.DEVNULL, stderr=stderr, env={"PATH": os.environ["PATH"]})
        self.pid = self.popen.pid


def call(server, method, message):
    """gRPC's status and text, and whether the value "new" was in the answer."""
    frame = b"\0" + len(message).to_bytes(4, "big") + message
    out = subprocess.run(["curl", "-s", "-m", str(3 * PATIENCE_S), "--http2-prior-knowledge", "-H",
                          "content-type: application/grpc", "-H", "te: trailers", "--data-binary", "@-", "-D", "-",
                          f"{server.url}/etcdserverpb.KV/{method}"], input=frame, capture_output=True,
                         check=False).stdout
    status, text = (re.findall(name + rb": *([^\r]*)\r", out) for name in (b"grpc-status", b"grpc-message"))
    return (status or [b""])[-1].decode(), (text or [b""])[-1].decode(), b"new" in out


PUT_NEW, GET, GET_SERIALIZABLE = b"\x0a\x01k\x12\x03new", b"\x0a\x01k", b"\x0a\x01k\x38\x01"


def answers_while_the_disk_hangs(server, disk):
    """All that clients are told, and what they find when it goes on."""
    served = server.serves() and call(server, "Put", b"\x0a\x01k\x12\x03old")[0] == "0"
    disk.tell("hold")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        told = {"put": pool.submit(call, server, "Put", PUT_NEW)}
        until(lambda: re.search(rb"\netcd_server_proposals_pending [1-9]", server.ask("/metrics")[1]))
        for path in ("/health", "/readyz/linearizable_read"):
            told[path] = pool.submit(server.check, path)
        told["put"].result()
        told["get"] = pool.submit(call, server, "Range", GET)
        if not isinstance(server, Etcd):  # whose serializable reads wait where bbolt commits just then
            ok("/livez is good while the disk hangs", server.ask("/livez") == (200, b"ok\n"))
            ok("and serializable reads are answered", call(server, "Range", GET_SERIALIZABLE) == ("0", "", False))
        answers = {name: answer.result() for name, answer in told.items()}
    disk.tell("release")
    answers["after"] = until(lambda: call(server, "Range", GET) == ("0", "", True) and server.ask("/health")[0] == 200)
    return served, answers


def test_disk_that_hangs(work):
    """The same as etcd's, word by word; the write that timed out is there in the end."""
    built = subprocess.run([os.path.join(ROOT, "tests/kube/build-etcd.sh")], stdout=subprocess.PIPE, text=True,
                           check=True)
    disks = [SlowDisk(tempfile.mkdtemp(dir=work)) for _ in range(2)]
    with open(f"{work}/servers.log", "ab") as log:
        servers = [Server(disks[0].path, stderr=log),
                   Etcd(built.stdout.split()[-1] + "/etcd", disks[1].path + "/data", log)]
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            (served, ours), (etcd_served, theirs) = pool.map(answers_while_the_disk_hangs, servers, disks)
        ok("both serve", served and etcd_served)
        for name, answer in theirs.items():
            ok(f"while the disk hangs, {name}: {ours[name]}, etcd {answer}", ours[name] == answer)
        ok("a put times out", ours["put"] == ("14", "etcdserver: request timed out", False))
        ok("and is done in the end", ours["after"] is True)
    except OSError:
        with open(f"{work}/servers.log", encoding="utf-8", errors="replace") as log:
            print("".join(log.readlines()[-40:]))
        raise
    finally:
        for disk in disks:
            disk.tell("release")
        for server in servers:
            server.stop()
        for disk in disks:
            disk.close()


def test_data_on_a_disk_that_hangs(work):
    """Every ten seconds the server looks how full the disk is."""
    disk = SlowDisk(work)
    server = Server(disk.path, stderr=subprocess.DEVNULL)
    try:
        ok("it serves", server.serves())
        disk.tell("hang")
        end = time.monotonic() + 12
        while time.monotonic() < end and server.get("/livez") == "ok\n":
            time.sleep(0.5)
        ok("what is in memory is served while the disk hangs altogether", time.monotonic() >= end)
    finally:
        disk.tell("release")
        server.stop()
        disk.close()


def test_certificate_on_a_disk_that_hangs(work):
    """Each new TLS connection looks whether its files have changed."""
    disk = SlowDisk(work)
    make_certificate(disk.path, "a")
    port = free_port()
    server = Server(work, "--listen-metrics-urls", f"https://127.0.0.1:{port}", "--cert-file", f"{disk.path}/a.crt",
                    "--key-file", f"{disk.path}/a.key", on_terminal=True)
    try:
        with open(f"{disk.path}/a.crt", encoding="ascii") as certificate, open(f"{work}/a.crt", "w") as copy:
            copy.write(certificate.read())
        ok("it serves", server.serves() and knock(port, work) == "ok\n")
        time.sleep(1.1)  # the kernel remembers for a second what the file looked like
        disk.tell("hang")
        ok("the certificate stays in service while its disk hangs", knock(port, work) == "ok\n")
        ok("for the next one, too", knock(port, work) == "ok\n")
        ok("and the log says so", until(lambda: b"timed out checking the TLS files" in server.text))
        disk.tell("release")  # the kernel ends nobody who waits for a disk
        ok("it ends", server.stop() == 0)
    finally:
        disk.close()


def test_certificate_that_never_comes(work):
    os.mkfifo(f"{work}/a.crt")
    secure = f"https://127.0.0.1:{free_port()}"
    server = Server(work, "--listen-client-urls", secure, "--cert-file", f"{work}/a.crt", "--key-file",
                    f"{work}/a.crt", on_terminal=True)
    ok("a certificate that never comes ends the start", server.status() == 1)
    ok("and the log says so", until(lambda: b"the read timed out" in server.text))


def test_log_that_nobody_reads(work):
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, F_SETPIPE_SZ, 4096)))  # not one line has room
    server = Server(work, stderr=writer)
    os.close(writer)
    ok("it serves with a log that nobody reads", server.serves())
    ok("and ends", server.stop() == 0)
    os.close(reader)


def run(test):
    with tempfile.TemporaryDirectory(prefix="kedge-hangs-") as work:
        try:
            test(work)
        except Exception as error:  # one that breaks off is a failure of its own
            ok(f"{test.__name__}: {error!r}", False)


def main():
    tests = [test_key_with_password, test_log_that_nobody_reads, test_certificate_that_never_comes]
    if is_possible():
        tests += [test_certificate_on_a_disk_that_hangs, test_data_on_a_disk_that_hangs, test_disk_that_hangs]
    else:
        print("skipped: there is no /dev/fuse to make a disk that hangs")
    with concurrent.futures.ThreadPoolExecutor() as pool:  # they wait, most of the time
        list(pool.map(run, tests))
    print(f"{passed} passed, {failed} failed, {0 if is_possible() else 3} skipped")
    return failed != 0


sys.exit(main())
