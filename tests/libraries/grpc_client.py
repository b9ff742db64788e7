#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""grpc_client.py KEDGE [--long | SCENARIO...]: the gRPC library does what kedge asks of it, whatever its version.

gRPC ignores settings that it does not know, and kedge recognizes its errors by their text. These scenarios therefore
connect a site to faulty servers, each in a network namespace of its own. --long adds those that wait for timeouts, and
links to OLD_KEDGE, a build with other libraries.
"""
import base64
import contextlib
import gzip
import json
import os
import pathlib
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time
from typing import Callable, Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import machines  # noqa: E402
from checks import eventually, happens, require  # noqa: E402
from machines import Member, Site, status  # noqa: E402

HOST, PORT = "hub.test", 443
ADDRESS = f"{HOST}:{PORT}"
DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8
INITIAL_WINDOW_SIZE = 4
DNS_A, DNS_AAAA, DNS_SERVFAIL, DNS_NXDOMAIN = 1, 28, 2, 3
Handler = Callable[[socket.socket], object]


def in_background(function: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


def listen(handler: Handler) -> None:
    def serve(connection: socket.socket) -> None:
        with contextlib.suppress(OSError), connection:
            handler(connection)

    def accept(listener: socket.socket) -> None:
        while True:
            in_background(serve, listener.accept()[0])
    in_background(accept, socket.create_server(("127.0.0.1", PORT)))


def drain(connection: socket.socket) -> None:
    while connection.recv(65536):
        pass


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def accept_link(connection: socket.socket) -> Iterator[tuple[int, bytes]]:
    """Admits the site as a hub does, and yields its HTTP/2 frames. Pings get no answer."""
    headers = [b":status", b"200"], [b"content-type", b"application/grpc"], [b"kedge-link-protocol", b"1"]
    block = b"".join(bytes([0, len(name), *name, len(value), *value])
                     for name, value in [*headers, [b"grpc-encoding", b"gzip"]])
    connection.sendall(frame(SETTINGS, 0, 0, b""))
    with connection.makefile("rb") as file:
        file.read(24)
        while head := file.read(9):
            if head[3] == SETTINGS and not head[4]:
                connection.sendall(frame(SETTINGS, 1, 0, b""))
            if head[3] == HEADERS:
                connection.sendall(frame(HEADERS, 4, 1, block))
            payload = file.read(int.from_bytes(head[:3], "big"))
            if head[3] != WINDOW_UPDATE or not any(head[5:]):  # Only the connection's window can fill up here.
                yield head[3], payload


class Network:
    """A name server, a site that looks for its hub at ADDRESS, and the hub's certificate for a stand-in."""

    def __init__(self, site: Site) -> None:
        self.site, self.dns_error = site, 0
        self.query_types: set[int] = set()
        self.ignored_types: set[int] = set()
        self.server_names: list[str | None] = []
        self.versions: list[str | None] = []  # of the completed handshakes
        resolver = site.directory / "resolv.conf"
        resolver.write_text("nameserver 127.0.0.1\n")
        subprocess.run(["mount", "--bind", resolver, "/etc/resolv.conf"], check=True)
        self.dns = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.dns.bind(("127.0.0.1", 53))
        in_background(self.resolve)

        hub, self.shop = machines.start_hub(site), Member(site, "shop")
        hub.invite(self.shop)
        self.token = hub.ask("site", "add", "next", "--address", ADDRESS)["token"]
        hub.kill()
        self.hub = hub
        self.shop.must("join", "--hub", ADDRESS)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(hub.directory / "sync/hub.pem")
        self.tls.set_alpn_protocols(["h2"])
        self.tls.set_servername_callback(lambda connection, name, context: self.server_names.append(name))

    def resolve(self) -> None:
        """Every name has the address 127.0.0.1. With a negative dns_error, there is no answer."""
        while True:
            query, client = self.dns.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            self.query_types.add(question[-3])
            count = int(question[-3] == DNS_A and not self.dns_error)
            record = struct.pack(">3HIH4B", 0xc00c, DNS_A, 1, 0, 4, 127, 0, 0, 1)
            if self.dns_error >= 0 and question[-3] not in self.ignored_types:
                head = query[:2] + struct.pack(">5H", 0x8180 | self.dns_error, 1, count, 0, 0)
                self.dns.sendto(head + question + record * count, client)

    def listen_tls(self, handler: Handler = drain) -> None:
        def serve(plain: socket.socket) -> None:
            with contextlib.suppress(ssl.SSLError), self.tls.wrap_socket(plain.dup(), server_side=True) as connection:
                self.versions.append(connection.version())
                handler(connection)
            plain.shutdown(socket.SHUT_WR)
            drain(plain)  # A reset could overtake a TLS alert.
        listen(serve)

    def use_foreign_certificate(self) -> str:
        """The certificate has the right names, and the machine trusts it."""
        path = str(self.site.directory / "foreign.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=hub", "-addext", f"subjectAltName=DNS:kedge-hub,DNS:{HOST}",
                        "-keyout", path + ".key", "-out", path], check=True, capture_output=True)
        self.tls.load_cert_chain(path, path + ".key")
        os.environ["GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"] = os.environ["SSL_CERT_FILE"] = path
        return path

    def inject(self, fault: str) -> None:
        self.dns_error = {"no_name": DNS_NXDOMAIN, "dns_error": DNS_SERVFAIL, "dns_silent": -1}.get(fault, 0)
        if fault == "tcp_silent":
            self.full_queue = socket.create_server(("127.0.0.1", PORT), backlog=0)
            self.queued = socket.create_connection(("127.0.0.1", PORT))
        elif fault == "tls_silent":
            listen(drain)
        elif fault == "closes":
            listen(lambda connection: connection.recv(65536))
        elif fault == "no_tls":
            listen(answer_with(b"HTTP/1.1 400 Bad Request\r\n\r\n"))
        elif fault != "refuses":
            if fault == "tls12":
                self.tls.maximum_version = ssl.TLSVersion.TLSv1_2
            elif fault == "no_http2":
                self.tls.set_alpn_protocols(["http/1.1"])
            elif fault == "foreign":
                self.use_foreign_certificate()
            elif fault == "rejects":
                self.tls.verify_mode = ssl.CERT_REQUIRED
            self.listen_tls()

    def command_fails(self, cause: str, *arguments: str) -> None:
        done = Member(self.site, "command").command(*arguments)
        require(f"kedge {arguments[0]} prints one line with '{cause}': {done.stderr}",
                done.returncode == 1 and cause in done.stderr and done.stderr.count("\n") == 1)

    def site_logs(self, text: str) -> None:
        eventually(f"the site logs '{text}'", lambda: text in self.shop.log.read_text())


def answer_with(response: bytes) -> Handler:
    def serve(connection: socket.socket) -> None:
        connection.recv(65536)
        connection.sendall(response)
        drain(connection)
    return serve


# For each fault: the step that fails, the cause for a hub, and the cause for an etcd.
FAULTS = {
    "no_name": ("dns", "does not exist", "cannot resolve"),
    "dns_error": ("dns", "no DNS server", "cannot resolve"),
    "dns_silent": ("dns", "no DNS server", None),
    "refuses": ("tcp", "connection refused", "connection refused"),
    "tcp_silent": ("tcp", "no response", "timed out"),
    "tls_silent": ("tls", "no response", None),
    "closes": ("tls", "closed the connection", "closed the connection"),
    "no_tls": ("tls", "does not use TLS", "does not use TLS"),
    "tls12": ("tls", "does not support TLS 1.3", None),
    "no_http2": ("tls", "does not support HTTP/2", None),
    "foreign": ("tls", "is not trusted", None),
    "rejects": ("tls", "does not trust this site", None),
}


def fails(site: Site, fault: str) -> None:
    step, cause, etcd_cause = FAULTS[fault]
    network = Network(site)
    network.inject(fault)
    network.shop.start()
    eventually("a step fails", lambda: "failed-step" in status(network.shop))
    found = status(network.shop)
    require(f"the {step} step fails with '{cause}': {found['hub']}",
            found["failed-step"] == step and cause in found["hub"])
    network.command_fails(cause, "join", network.token)
    require("no handshake used TLS 1.2", "TLSv1.2" not in network.versions)
    if fault == "rejects":
        eventually("the site retries", lambda: machines.metric(network.shop, "kedge_sync_dials_failed_total") > 1)
        require("gRPC's warnings are not repeated", network.shop.log.read_text().count("alert unknown ca\"") <= 1)
    if etcd_cause:
        network.command_fails(etcd_cause, "import", "--endpoints", "https://" + ADDRESS)


def etcd_tls12(site: Site) -> None:
    """An etcd may use TLS 1.2, but needs a certificate for its name."""
    network = Network(site)
    network.tls.maximum_version = ssl.TLSVersion.TLSv1_2
    command = "import", "--cacert", network.use_foreign_certificate(), "--endpoints"
    network.listen_tls(lambda connection: connection.recv(65536))
    network.command_fails("is for another name", *command, f"https://other.test:{PORT}")
    network.command_fails("closed the connection", *command, "https://" + ADDRESS)


def settings(site: Site) -> None:
    network, frames = Network(site), list[tuple[int, bytes]]()
    os.environ["grpc_proxy"] = os.environ["http_proxy"] = "http://127.0.0.1:1"
    network.listen_tls(lambda connection: frames.extend(accept_link(connection)))
    network.shop.start()
    eventually("the site ignores gRPC's proxy variables, and sends a message", lambda: DATA in dict(frames))
    require("the server name is the host name", network.server_names == [HOST])
    require("the site looks up addresses only", network.query_types <= {DNS_A, DNS_AAAA})
    require("the window is 1 MiB", dict(struct.iter_unpack(">HI", frames[0][1]))[INITIAL_WINDOW_SIZE] == 1 << 20)
    eventually("the traffic of the socket is counted",
               lambda: machines.metric(network.shop, "kedge_sync_network_received_bytes_total"))


def silent_lookup(site: Site, origin: str) -> None:
    """Only the IPv4 address can be found, and the handshakes take four round trips of 2 s."""
    def forward(source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)

    def serve(connection: socket.socket) -> None:
        time.sleep(8)
        with socket.create_connection(("127.0.0.1", int(network.hub.sync_address.split(":")[1]))) as hub:
            in_background(forward, hub, connection)
            forward(connection, hub)
    network = Network(site)
    network.ignored_types = {DNS_AAAA}
    if origin == "hosts":
        network.ignored_types.add(DNS_A)
        (site.directory / "hosts").write_text(f"127.0.0.1 {HOST}\n")
        subprocess.run(["mount", "--bind", site.directory / "hosts", "/etc/hosts"], check=True)
    network.hub.start()
    eventually("the hub runs", lambda: status(network.hub))
    listen(serve)
    network.shop.start()
    Member(site, "next").must("join", network.token)  # The renewal of a certificate uses the same call.
    network.site_logs("sync: connected")


def link_ends(site: Site, how: str) -> None:
    bye = b"\x22\x08inflated"
    body, cause = {"oversized": (bytes(200_000), "a frame that exceeds the size limit"),
                   "compressed": (gzip.compress(bye), "malformed frame"),
                   "closed": (b"", "connection lost: the hub or the network closed"),
                   "silent": (b"", "connection lost: the hub stopped responding")}[how]
    message = struct.pack(">BI", how == "compressed", len(body)) + body if body else b""

    def serve(connection: socket.socket) -> None:
        sent, window, is_open = 0, 65535, False
        for kind, payload in accept_link(connection):
            window += int.from_bytes(payload, "big") if kind == WINDOW_UPDATE else 0
            is_open |= kind == DATA
            if is_open and how == "closed":
                return
            while is_open and (part := message[sent:min(sent + 16384, window)]):
                connection.sendall(frame(DATA, 0, 1, part))
                sent += len(part)
    network = Network(site)
    network.listen_tls(serve)
    network.shop.start()
    network.site_logs(cause)


def late_ping(site: Site) -> None:
    """On a slow link, the answer to a ping waits behind other data for longer than gRPC's default of a minute."""
    def serve(connection: socket.socket) -> None:
        next(kind for kind, _ in accept_link(connection) if kind == PING)
        for _ in range(75):
            connection.sendall(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1)))
            time.sleep(1)
        survived.set()
    network, survived = Network(site), threading.Event()
    network.listen_tls(serve)
    network.shop.start()
    require("the connection survives", happens(survived.is_set, 120))


def traces(site: Site) -> None:
    """With all of gRPC's tracing, its messages go only to kedge's log, and without the proxy's password."""
    network, credentials = Network(site), "shop:correct-horse-battery"
    listen(answer_with(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n"))
    os.environ.update(GRPC_VERBOSITY="debug", GRPC_TRACE="all,-timer,-timer_check,-polling",
                      HTTPS_PROXY=f"http://{credentials}@127.0.0.1:{PORT}")
    network.command_fails("HTTP status 407", "join", network.token)
    doctor = network.shop.command("doctor", "--output", "json")
    require(f"the doctor prints only JSON: {doctor.stderr[:300]}",
            not doctor.stderr and "HTTP status 407" in str(json.loads(doctor.stdout)))
    network.shop.flags = ["--log-level", "debug"]
    network.shop.start()
    eventually("the proxy step fails", lambda: status(network.shop).get("failed-step") == "proxy")
    network.shop.stop()
    log, encoded = network.shop.log.read_text(), base64.b64encode(credentials.encode())
    require("the log has gRPC's channel arguments", "grpc.http_connect_headers" in log)
    require("the log has only JSON", all(line.startswith("{") for line in log.splitlines()))
    for secret in credentials, encoded.decode(), encoded.hex(" "):
        require(f"the log does not contain {secret}", secret not in log)


def mixed(site: Site, other: str) -> None:
    """The hub or the site is OLD_KEDGE. Writes arrive in both directions, until the site is removed."""
    hub, shop = machines.Hub(site), Member(site, "shop")
    (hub if other == "hub" else shop).program = machines.old_program()
    hub.start()
    hub.invite(shop)
    shop.start()
    ledger = machines.Ledger()
    ledger.write(shop)
    ledger.check(hub, machines.TWIN)
    hub.put(machines.TWIN + machines.PREFIX + "down", "1")
    eventually("the hub's write arrives", lambda: machines.PREFIX + "down" in shop.keys())
    hub.must("site", "remove", "shop")
    eventually("the removed site is refused", lambda: status(shop).get("failed-step") == "admission")


def main() -> bool:
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    scenarios = ["settings", "traces", "etcd_tls12", *(f"fails:{fault}" for fault in FAULTS),
                 "silent_lookup:dns", "silent_lookup:hosts",
                 *(f"link_ends:{how}" for how in ("oversized", "compressed", "closed", "silent"))]
    if sys.argv[2:] == ["--long"]:
        scenarios = ["late_ping", "mixed:hub", "mixed:site", *scenarios]
    else:
        scenarios = sys.argv[2:] or [scenario for scenario in scenarios if "silent" not in scenario]
    functions = fails, etcd_tls12, settings, silent_lookup, link_ends, late_ping, traces, mixed
    return bool(machines.run_all({each.__name__: machines.in_namespaces(each) for each in functions}, scenarios))


if __name__ == "__main__":
    sys.exit(main())
