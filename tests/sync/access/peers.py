# SPDX-License-Identifier: Apache-2.0
"""What surrounds a hub and a site in run.py: the site's API server, the network, and the client of `kedge twin`."""
import contextlib
import json
import os
import socket
import ssl
import subprocess
import sys
import threading

from checks import PATIENCE_S, require, soon
from machines import ROOT, Machine, encode
from ports import free_address

TOKEN = "the-token-of-the-site"
SPDY = "Upgrade: SPDY/3.1\r\nX-Stream-Protocol-Version: v4.channel.k8s.io\r\n"
LOG = b"first line\nsecond line\n"


def read_head(file):
    lines = []
    while line := file.readline().decode().rstrip():
        lines.append(line)
    return lines


class ApiServer:
    """Answers by the name of the Pod, and records the requests."""

    def __init__(self, directory, certified="IP:127.0.0.1"):
        self.address, self.requests, self.open, self.after_logs = free_address(), [], set(), []
        self.ca, key = directory / (self.address + ".crt"), directory / (self.address + ".key")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=api", "-addext", "subjectAltName=" + certified, "-keyout", key,
                        "-out", self.ca], check=True, capture_output=True)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(self.ca, key)
        self.listener = socket.create_server(("127.0.0.1", int(self.address.split(":")[1])))
        self.listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=self.accept, daemon=True).start()

    def secret(self, token=TOKEN):
        return json.dumps({"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
                           "metadata": {"name": "kedge-pod-access", "namespace": "kube-system", "uid": "1"},
                           "data": {"token": encode(token), "ca.crt": encode(self.ca.read_text())}})

    def accept(self):
        while True:
            threading.Thread(target=self.serve, args=self.listener.accept(), daemon=True).start()

    def serve(self, plain, peer):
        self.open.add(peer)
        with (contextlib.suppress(OSError), self.tls.wrap_socket(plain, server_side=True) as connection,
              connection.makefile("rb") as file):
            if head := read_head(file):
                self.requests.append(head)
                self.answer(head, file, connection.sendall)
        self.open.remove(peer)

    def answer(self, head, file, send):
        pod = head[0].split("/")[6]
        status = 401 if "Authorization: Bearer " + TOKEN not in head else 404 if pod == "missing" else 0
        if status:
            body = json.dumps({"kind": "Status", "message": f'no "{pod}"\nfor you'})
            send(f"HTTP/1.1 {status} No\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        if status or pod == "silent":
            file.read()
            return
        send(b"HTTP/1.1 200 OK\r\n\r\n" if "/log?" in head[0] else b"HTTP/1.1 101 Switching Protocols\r\n\r\n")
        while pod == "endless":
            send(os.urandom(4096))
        while pod == "echo" and (data := file.read1()):
            send(data)
        if pod == "quiet":
            self.after_logs.append(file.read())
        if pod == "impatient":
            file.read(100000)
        if pod == "deaf":
            threading.Event().wait()
        send(LOG)


class Wire(Machine):
    """A proxy between a site and its hubs, which can be slowed down and cut."""

    def __init__(self, site, *targets):
        super().__init__(site, "wire")
        own, *ports = [address.split(":")[1] for address in (self.address, *targets)]
        self.process = subprocess.Popen([sys.executable, ROOT / "tests/sync/partition/proxy.py", own, ",".join(ports),
                                         self.directory])
        soon("the proxy runs", lambda: self.tell("up"))

    def tell(self, command):
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(str(self.directory))
            control.sendall(command.encode() + b"\n")
            return control.recv(100).decode()


class Session:
    """A request on the hub's socket for pod access."""

    def __init__(self, hub, pod="web", verb="logs", waits=True, **changes):
        words = {"site": "shop", "verb": verb, "namespace": "shop", "pod": pod, "container": "main", "query": "",
                 "headers": "" if verb == "logs" else SPDY, **changes}
        self.socket, self.count = socket.socket(socket.AF_UNIX), 0
        self.socket.connect(str(hub.directory / "kedge.sock.pods"))
        self.socket.settimeout(PATIENCE_S)
        self.socket.sendall("\0".join(["pod-access", *map("=".join, words.items()), "\0"]).encode())
        self.file = self.socket.makefile("rb")
        if waits:
            self.line = self.file.readline().decode()
            self.status = int(self.line.split()[0])
            self.head = read_head(self.file)

    def drain(self):
        while data := self.file.read1():
            self.count += len(data)
            require("the session ends", self.count < 50 << 20)

    def close(self):
        self.file.close()
        self.socket.close()


def in_background(function, *arguments):
    def run():
        with contextlib.suppress(OSError):
            function(*arguments)
    threading.Thread(target=run, daemon=True).start()
