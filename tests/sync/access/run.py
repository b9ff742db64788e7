#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Pod access between real hubs and sites, with a mock API server: run.py KEDGE [SCENARIO...]

The scenario `figures` runs only on request, and prints measurements.
"""
import json
import os
import pathlib
import re
import signal
import socket
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import PREFIX, TWIN, Member, encode, metric, run_all, single, start_hub, status, values  # noqa: E402
from peers import LOG, SPDY, TOKEN, ApiServer, Session, Wire, in_background  # noqa: E402
from ports import free_address  # noqa: E402

SECRET = "/registry/secrets/kube-system/kedge-pod-access"
SESSIONS = "kedge_sync_pod_access_sessions"
RULES = """profile: twin
rules:
  - {key: secrets/kube-system/kedge-pod-access, flow: both}
gates:
  credentials: sync
"""


class Shop(Member):
    """A site that has opted in, with its API server and its network."""

    def __init__(self, site, *hubs, **options):
        super().__init__(site, "shop")
        self.api, self.wire = ApiServer(site.directory), Wire(site, *(hub.sync_address for hub in hubs))
        self.file, url = site.directory / "shop.yaml", "http://" + self.address
        self.options = {"data_dir": self.directory, "listen_client_urls": url, "advertise_client_urls": url}
        self.configure(pod_access="all", pod_access_namespaces='"*"', pod_access_server="https://" + self.api.address,
                       **options)
        self.must("join", hubs[0].ask("site", "add", "shop", "--address", self.wire.address)["token"])
        self.spawn("serve", "--config-file", self.file)
        self.put(SECRET, self.api.secret())

    def configure(self, **options):
        self.options.update(options)
        self.file.write_text("".join(f"{name.replace('_', '-')}: {value}\n" for name, value in self.options.items()))

    def reload(self, **options):
        before = self.log.read_text().count('"reloaded"')
        self.configure(**options)
        self.process.send_signal(signal.SIGHUP)
        eventually("the site reloads", lambda: self.log.read_text().count('"reloaded"') > before)


def serves_logs(hub):
    if not happens(lambda: Session(hub).file.read() == LOG):
        require("the log arrives: " + Session(hub).line, False)


def connect(site, **options):
    hub = start_hub(site)
    shop = Shop(site, hub, **options)
    serves_logs(hub)
    return hub, shop


def refused(session, code, word):
    require(f"the answer is {code} with {word!r}: {session.line}", session.status == code and word in session.line)


def audited(member, verb):
    return [json.loads(line) for line in member.log.read_text().split("\n")[:-1] if f'"verb":"{verb}"' in line]


def all_sessions_end(hub, shop):
    eventually("all sessions end", lambda: not shop.api.open and metric(hub, SESSIONS) == metric(shop, SESSIONS) == 0)


def replicate(source, key, target, target_key):
    """Returns the seconds that a write needs."""
    began = time.monotonic()
    source.put(key, "value")
    require(f"{key} replicates", happens(lambda: target_key in target.keys(), pause_s=0.05))
    return time.monotonic() - began


def sync_comes_first(site, rounds="4"):
    """Eight sessions fill both directions of a link of 64 kbit/s."""
    hub, shop = connect(site)
    shop.wire.tell("rate 8000")
    sessions = [Session(hub, "echo", "exec"), *(Session(hub, "endless", waits=False) for _ in range(7))]
    in_background(sessions[0].socket.sendall, os.urandom(1 << 20))
    for session in sessions:
        in_background(session.drain)
    eventually("each session gets a share", lambda: all(session.count > 1000 for session in sessions))
    seconds = []
    for number in range(int(rounds)):
        seconds.append(replicate(shop, f"{PREFIX}up{number}", hub, f"{TWIN}{PREFIX}up{number}"))
        seconds.append(replicate(hub, f"{TWIN}{PREFIX}down{number}", shop, f"{PREFIX}down{number}"))
    print(f"at 64 kbit/s, a write takes {statistics.median(seconds):.1f} s, and at most {max(seconds):.1f} s")
    require("the link stayed up", metric(hub, "kedge_sync_links_opened_total") == 1)
    eventually("the sessions are still open", lambda: metric(hub, SESSIONS) == 8)


def echoes(hub, size):
    session, data = Session(hub, "echo", "exec"), os.urandom(size)
    in_background(session.socket.sendall, data)
    require("the data returns unchanged", session.file.read(size) == data)
    session.close()


def requests(site):
    hub, shop = connect(site)
    Session(hub, verb="exec", query="command=ls+-l&input=1", headers=SPDY + "Impersonate-User: root\r\n").drain()
    line, *headers = shop.api.requests[-1]
    require(line, line == "POST /api/v1/namespaces/shop/pods/web/exec?container=main&command=ls%20-l&stdin=1 HTTP/1.1")
    require(f"only listed headers pass: {headers}", "Upgrade: SPDY/3.1" in headers and "root" not in str(headers))
    for member in hub, shop:
        eventually("the end is audited", lambda: audited(member, "pod exec end"))
        entry, = audited(member, "pod exec")
        require(f"the start is audited: {entry}",
                (entry["object"], entry["result"]) == ("shop/shop/web", "done") and "command=ls" in entry["detail"])
    echoes(hub, 3 << 20)
    for _ in range(10):
        session = Session(hub, "impatient", "exec")
        in_background(session.socket.sendall, bytes(1 << 20))
        require("the last output arrives although input is left", session.file.read(len(LOG)) == LOG)
    session = Session(hub, "quiet")
    session.socket.sendall(b"GET /api/v1/secrets HTTP/1.1\r\n\r\n")
    session.close()
    session = Session(hub, "silent", waits=False)
    eventually("the request arrives", lambda: "silent" in shop.api.requests[-1][0])
    session.close()
    all_sessions_end(hub, shop)
    require("no second request follows a log", shop.api.after_logs == [b""])
    command = hub.command("status", "--control-socket", hub.directory / "kedge.sock.pods")
    require("the socket accepts no commands", command.returncode == 2 and "kedge twin" in command.stderr)
    sessions = [Session(hub, "endless"), Session(hub, "silent", waits=False)]
    for member in shop, hub:
        member.stop()
        require("a server stops cleanly with open sessions", member.process.returncode == 0)
    sessions[0].drain()


def stalled_reader(site):
    hub, shop = connect(site)
    stalled = [Session(hub, "endless") for _ in range(8)]
    refused(Session(hub), 429, "limit")
    stalled.pop().close()
    serves_logs(hub)
    echoes(hub, 1 << 20)
    replicate(shop, PREFIX + "a", hub, TWIN + PREFIX + "a")
    require("stalled sessions stop using the link", int(shop.wire.tell("bytes").split()[0]) < 3 << 20)
    require("a stalled session continues", len(stalled[0].file.read(1 << 20)) == 1 << 20)
    for session in stalled:
        session.close()
    all_sessions_end(hub, shop)


def stalled_pod(site):
    hub, shop = connect(site)
    session = Session(hub, "deaf", "exec")
    session.socket.settimeout(1)
    try:
        session.socket.sendall(bytes(64 << 20))
        require("the client has to wait", False)
    except TimeoutError:
        session.close()
    serves_logs(hub)
    eventually("the abandoned session ends", lambda: audited(hub, "pod exec end") and audited(shop, "pod exec end"))


def broken_link(site):
    hub, shop = connect(site)
    running, waiting = Session(hub, "echo", "exec"), Session(hub, "silent", waits=False)
    eventually("both requests arrive", lambda: "silent" in shop.api.requests[-1][0])
    shop.wire.tell("cut")
    running.drain()
    require("a waiting request gets an error", waiting.file.read().startswith(b"503 "))
    refused(Session(hub), 503, "disconnected")
    all_sessions_end(hub, shop)
    shop.wire.tell("up")
    serves_logs(hub)
    require("the command ran once", sum("/exec" in head[0] for head in shop.api.requests) == 1)
    hub.must("pause", "--site", "shop")
    refused(Session(hub), 503, "kedge resume --site shop")


def refusals(site):
    hub, shop = connect(site)
    refused(Session(hub, "missing"), 404, 'no "missing"\\nfor you')
    shell, other, log = Session(hub, "echo", "exec"), Session(hub, "quiet", namespace="bank"), Session(hub, "endless")
    count = len(shop.api.requests)
    refused(Session(hub, site="rome"), 404, "kedge site list")
    refused(Session(hub, "../../secrets"), 400, "name")
    refused(Session(hub, query="insecureSkipTLSVerifyBackend=true"), 400, "parameter")
    refused(Session(hub, verb="exec", query="command=" + "x" * 20000), 400, "limit")
    refused(Session(hub, verb="proxy"), 501, "Upgrade")
    shop.reload(pod_access="logs", pod_access_namespaces="sh*,web")
    shell.drain()
    other.drain()
    require("an allowed session survives a reload", len(log.file.read(1 << 20)) == 1 << 20)
    for verb in "exec", "attach", "port-forward":
        refused(Session(hub, verb=verb), 403, "pod-access: all")
    refused(Session(hub, namespace="bank"), 403, "pod-access-namespaces")
    require("the status has the level", status(shop)["pod-access"] == "logs")
    shop.reload(pod_access_namespaces="")
    refused(Session(hub), 403, "pod-access-namespaces")
    log.drain()
    shop.reload(pod_access="off", pod_access_namespaces="shop")
    refused(Session(hub), 403, "pod-access: logs")
    require("no refused request reached the API server", len(shop.api.requests) == count)
    for member in hub, shop:
        eventually("a refusal is audited", lambda: "does not allow" in str(audited(member, "pod attach")))


def credentials(site):
    rules = site.directory / "rules.yaml"
    rules.write_text(RULES)
    hub = start_hub(site, "--sync-rules", rules)
    shop = Shop(site, hub, sync_rules=rules)
    serves_logs(hub)
    shop.put(SECRET + "-other", shop.api.secret("another"))
    eventually("the rules let tokens replicate", lambda: encode("another") in str(values(hub, TWIN + SECRET)))
    require("the token of pod access stays", TWIN + SECRET not in hub.keys())
    stranger = ApiServer(site.directory, "IP:127.0.0.2")
    impostor = ApiServer(site.directory, "DNS:kubernetes.default.svc")
    for secret, word in (shop.api.secret("old"), "401"), (impostor.secret(), "self-signed"):
        shop.put(SECRET, secret)
        refused(Session(hub), 502, word)
    shop.put(SECRET, stranger.secret())
    for address, word in (stranger.address, "mismatch"), (impostor.address, "self-signed"), (free_address(), "refused"):
        shop.reload(pod_access_server="https://" + address)
        refused(Session(hub), 502, word)
    require("an unverified server gets no token", not stranger.requests + impostor.requests)
    for secret, word in (shop.api.secret(""), "lacks"), ("k8s:enc:aescbc:v1:key:x", "pod-access-token-dir"):
        shop.put(SECRET, secret)
        refused(Session(hub), 503, word)
    shop.call("kv/deleterange", key=encode(SECRET))
    refused(Session(hub), 503, "pod-access.yaml")
    doctor = subprocess.run([shop.program, "doctor", "--config-file", shop.file], capture_output=True, text=True)
    require("kedge doctor names the remedy", "pod-access.yaml" in doctor.stdout)
    shop.reload(pod_access_server="https://" + shop.api.address, pod_access_token_dir=site.directory)
    refused(Session(hub), 503, "No such file")
    for name, text in ("token", TOKEN + "\n"), ("ca.crt", shop.api.ca.read_text()):
        (site.directory / name).write_text(text, encoding="utf-8-sig", newline="\r\n")
    serves_logs(hub)
    require("the problem is gone", "pod-access-problem" not in status(shop))


def hub_pair(site):
    addresses = {name: free_address() for name in "ab"}
    site.flags = {name: ["--sync-listen", address] for name, address in addresses.items()}
    a, b = site.create()
    a.sync_address, b.sync_address = addresses.values()
    Shop(site, a, b)
    serves_logs(a)
    refused(Session(b), 503, "other member, 127.0.0.1")
    session = Session(a, "echo", "exec")
    with socket.create_server(("127.0.0.1", int(b.sync_address.split(":")[1]))):
        a.stop()  # After a switchover, a would restart and could become the leader again.
        eventually("the new leader finds its port in use", lambda: "cannot listen for sites" in b.log.read_text())
    session.drain()
    serves_logs(b)


def site_pair(site):
    hub, api = start_hub(site), ApiServer(site.directory, "DNS:kubernetes.default.svc")
    site.flags = {name: ["--pod-access", level, "--pod-access-namespaces=shop",
                         "--pod-access-server", "https://" + api.address]
                  for name, level in (("a", "all"), ("b", "logs"))}
    a, b = site.create(hub=hub)
    a.put(SECRET, api.secret())
    serves_logs(hub)
    eventually("the members report their different settings", lambda: "setting-mismatch" in a.conditions())
    session = Session(hub, "echo", "exec")
    site.lead(b)
    session.drain()
    serves_logs(hub)
    refused(Session(hub, verb="exec"), 403, "pod-access: all")


def hubs_on_etcd(site):
    """A kedge stands in for the etcd."""
    flags = ["--sync-etcd", "http://" + single(site, "etcd").address]
    hub = start_hub(site, *flags)
    eventually("the hub reaches its etcd", lambda: status(hub).get("etcd") == "good")
    site.flags["other"] = [*flags, "--sync-listen", free_address(), "--sync-ca", hub.directory / "sync/ca.pem"]
    other = single(site, "other")
    Shop(site, hub)
    serves_logs(hub)
    eventually("the other hub names the right one", lambda: status(hub)["hub"] in Session(other).line)


def plain_site(site):
    hub, shop = start_hub(site), Member(site, "shop")
    hub.invite(shop)
    shop.start()
    replicate(shop, PREFIX + "a", hub, TWIN + PREFIX + "a")
    refused(Session(hub), 403, "pod-access: off")
    replicate(shop, PREFIX + "b", hub, TWIN + PREFIX + "b")


def memory_kib(member):
    return int(re.search(r"Anonymous: *(\d+)", pathlib.Path(f"/proc/{member.process.pid}/smaps_rollup").read_text())[1])


def figures(site):
    hub, shop = connect(site)
    times = []
    for _ in range(100):
        began = time.monotonic()
        Session(hub).file.readline()
        times.append(1000 * (time.monotonic() - began))
    print(f"first line: median {statistics.median(times):.1f} ms, maximum {max(times):.1f} ms")
    sessions = []
    for count in 1, 7:
        before = {member: memory_kib(member) for member in (hub, shop)}
        for _ in range(count):
            sessions.append(Session(hub, "endless", "exec"))
            in_background(sessions[-1].socket.sendall, os.urandom(8 << 20))
        time.sleep(8)
        print(f"KiB for each of {count} more sessions that are stalled both ways:",
              {member.directory.name: (memory_kib(member) - kib) // count for member, kib in before.items()})
    began = time.monotonic()
    sessions[0].file.read(50_000_000)
    print(f"50 MB: {time.monotonic() - began:.1f} s")


SCENARIOS = ["sync_comes_first", "stalled_pod", "hubs_on_etcd", "hub_pair", "site_pair", "stalled_reader", "requests",
             "broken_link", "refusals", "credentials", "plain_site"]
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
