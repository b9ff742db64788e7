#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`kedge doctor --send` and `kedge doctor --site`: machine_reports.py KEDGE [SCENARIO...]

The findings are made up, and most sites run no server.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import select
import shutil
import socket
import sqlite3
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import Skipped, eventually, require  # noqa: E402
from machines import (KEDGE, Etcd, Member, encode, in_namespaces, old_program, run_all,  # noqa: E402
                      start_hub, status, values)

RECORDS = "/sites.hub/records/"
NOBODY = 65534


def finding(says, severity="critical"):
    return {"alert": "KedgeKubernetesDown", "severity": severity, "subject": "kubernetes", "source": "machine",
            "says": says, "do": "Start k3s."}


class Sender:
    """The timer of one machine."""

    def __init__(self, member, name="first"):
        self.member, self.name, self.options, self.launcher = member, name, {}, []
        self.directory = member.directory.with_name(f"{member.directory.name}-{name}-check")
        self.directory.mkdir()

    def start(self, *findings, flags=("--output", "json"), age_s=0, **more):
        report = {"machine": self.name, "machine-id": self.name.encode().hex(), "version": "9.9.9",
                  "findings": findings, **more}
        (self.directory / "findings.json").write_text(json.dumps({
            "data-dir": str(self.member.directory), "uptime-s": int(time.clock_gettime(time.CLOCK_BOOTTIME)) - age_s,
            "report": report, **self.options}))
        return subprocess.Popen([*self.launcher, KEDGE, "doctor", "--send", *flags], stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, env={"KEDGE_CHECK_DIR": str(self.directory)})

    def run(self, *findings, **more):
        process = self.start(*findings, **more)
        output = process.communicate(timeout=60)[0]
        require(f"the sender succeeds: {output}", process.returncode == 0)
        return output and json.loads(output)["result"]

    def expect(self, result, *findings, **more):
        found = self.run(*findings, **more)
        require(f"the result for {str(findings)[:200]} is {result!r}, not {found!r}", found == result)

    def reboot(self):
        shutil.rmtree(self.directory / "sender", ignore_errors=True)
        return self

    def insist(self, *findings):
        eventually("the hub accepts the report", lambda: self.reboot().run(*findings) == "sent")


def joined(site, hub, name="shop"):
    member = Member(site, name)
    hub.invite(member, name)
    return Sender(member)


def view(hub, name="shop"):
    return json.loads(hub.command("doctor", "--site", name, "--output", "json").stdout or "{}")


def causes(hub, name="shop", current=True):
    return {machine["machine"]: [entry["says"] for entry in machine["findings"]]
            for machine in view(hub, name).get("machines", []) if machine["current"] == current}


def verdict(hub, name="shop"):
    return hub.command("doctor", "--site", name).returncode


def changes(site):
    hub = start_hub(site)
    shop = joined(site, hub)
    before = shop.member.image()
    require("an unknown site is an error", verdict(hub, "nowhere") == 2)
    require("the site has no reports", view(hub)["machines"] == [] and verdict(hub) == 0)
    shop.expect("sent", finding("down for 59 seconds \x1b[2J"))
    shop.expect("unchanged", finding("down for 1 minute \x1b[2J"))
    printed = hub.command("doctor", "--site", "shop")
    require("a critical finding fails the command", printed.returncode == 1)
    require(f"the text is complete and escaped: {printed.stdout}",
            all(part in printed.stdout for part in ("first", "9.9.9", r"59 seconds \x1b", "Start k3s.")))
    require("a report is no connection", not view(hub)["connected"] and "sync: connected" not in hub.log.read_text())
    hub.kill()
    shop.expect("", finding("slow", "warning"), flags=())
    shop.expect("unreachable", finding("slow", "warning"))
    hub.start()
    eventually("the report survives a crash", lambda: verdict(hub) == 1 and causes(hub))
    shop.expect("sent", finding("slow", "warning"))
    require("a warning does not fail the command", causes(hub) == {"first": ["slow"]} and verdict(hub) == 0)
    shop.expect("sent", finding("down"), age_s=1000)
    require("stale findings are not repeated",
            [entry["alert"] for entry in view(hub)["machines"][0]["findings"]] == ["KedgeChecksStale"])
    shop.expect("sent", *[finding("x" * 700, "info")] * 100, finding("down"))
    require("a long report keeps its worst finding", verdict(hub) == 1 and view(hub)["machines"][0]["omitted"] > 0)
    require("the sender leaves the data directory alone", shop.member.image() == before)
    Sender(Member(site, "alone")).expect("no-hub")


def dead_machine(site):
    hub = start_hub(site)
    first = joined(site, hub)
    first.member.start()
    eventually("the site connects", lambda: view(hub)["connected"])

    def unreachable():
        return [machine["machine"] for machine in view(hub)["machines"] if machine["unreachable"]]

    first.expect("sent")
    require("a connected machine is healthy", verdict(hub) == 0 and not unreachable())
    first.member.kill()
    eventually("its death fails the command", lambda: verdict(hub) == 1 and unreachable() == ["first"])
    text = hub.command("doctor", "--site", "shop").stdout
    require(f"its state is unknown: {text}", "state is unknown" in text and "no problem" not in text)
    eventually("a new report is evidence", lambda: first.reboot().run() == "sent" and verdict(hub) == 0)


def cause_first(site):
    hub = start_hub(site)
    joined(site, hub).expect("sent", finding("follows"), {**finding("explains", "warning"), "is-cause": True})
    require("programs get the worst first", causes(hub) == {"first": ["follows", "explains"]})
    for words in ("doctor", "--site", "shop"), ("status",):
        eventually(f"{words} has both", lambda words=words: "explains" in hub.command(*words).stdout)
        text = hub.command(*words).stdout
        require(f"the cause comes first: {text}", text.index("explains") < text.index("follows"))


def stored_records(hub):
    """Reads a copy, because the server locks its database."""
    copy = hub.directory.with_name("copy")
    shutil.rmtree(copy, ignore_errors=True)
    copy.mkdir()
    for name in "kedge.db", "kedge.db-wal":
        shutil.copy(hub.directory / name, copy)
    try:
        names = [bytes(row[0]) for row in sqlite3.connect(copy / "kedge.db").execute("SELECT name FROM state")]
    except sqlite3.DatabaseError as error:
        raise OSError("the copy was made during a write") from error
    return {name.removeprefix(b".record:").decode() for name in names if name.startswith(b".record:")}


def identities(site):
    hub = start_hub(site)
    shop, other = joined(site, hub), joined(site, hub, "other")
    shop.expect("sent", finding("down"))
    other.expect("sent", site="shop")
    require("the certificate names the site", causes(hub) == {"first": ["down"]})
    token = hub.ask("site", "replace", "shop", "--address", hub.sync_address)["token"]
    shop.expect("revoked")
    eventually("the refused report is audited", lambda: '"verb":"report"' in hub.log.read_text())
    require("a replaced machine is shown, but raises no alarm", causes(hub, current=False) and verdict(hub) == 0)
    shop.member.must("join", "--replace", token)
    shop.expect("sent", finding("down"))
    Sender(shop.member, "renamed").expect("sent")
    require("a renamed machine raises no alarm", causes(hub) == {"renamed": []} and verdict(hub) == 0)
    hub.must("site", "remove", "shop")
    shop.expect("revoked")
    eventually("the record is deleted", lambda: stored_records(hub) == {"other"})


def flood(site):
    hub = start_hub(site)
    shop, other = joined(site, hub), joined(site, hub, "other")
    require("the hub limits the rate", any(shop.reboot().run() == "refused" for _ in range(300)))
    other.expect("sent")


def pair_at_site(site):
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    eventually("the site connects", lambda: view(hub)["connected"])
    connections = hub.log.read_text().count("sync: connected")
    Sender(a).expect("sent", finding("one"))
    Sender(b, "second").insist(finding("two"))
    require("both members count", causes(hub) == {"first": ["one"], "second": ["two"]})
    Sender(b, "third").expect("sent")
    require("a new member supersedes only its predecessor", causes(hub) == {"first": ["one"], "third": []})
    require("the link is not disturbed", hub.log.read_text().count("sync: connected") == connections)
    site.crash()
    eventually("the site is away", lambda: not view(hub)["connected"])
    require("its last findings remain", causes(hub)["first"] == ["one"] and verdict(hub) == 1)


def pair_as_hub(site):
    addresses = {name: site.new_address() for name in "ab"}
    site.flags = {name: ["--sync-listen", address] for name, address in addresses.items()}
    a, b = site.create(witness=True)
    shop = Sender(Member(site, "shop"))
    shop.member.must("join", a.ask("site", "add", "shop", *[f"--address={at}" for at in addresses.values()])["token"])
    eventually("the follower has the list of sites",
               lambda: (a.directory / "sync/sites.txt").read_text() == (b.directory / "sync/sites.txt").read_text())
    shop.insist(finding("down"))
    site.lead(b)
    eventually("the new leader has the report", lambda: causes(b) == {"first": ["down"]})
    shop.insist(finding("still down"))
    site.in_sync()
    b.kill()
    eventually("the report survives a failover", lambda: causes(a) == {"first": ["still down"]})


def second_hub(site, first, etcd, program=KEDGE):
    hub = Member(site, "second-hub")
    hub.sync_address, hub.program = site.new_address(), program
    hub.flags = ["--sync-listen", hub.sync_address, "--sync-etcd", "http://" + etcd.address, "--name", "second",
                 "--sync-ca", first.directory / "sync/ca.pem"]
    hub.start()
    return hub


def hub_on_etcd(site):
    etcd = Etcd(site, "etcd")
    etcd.start()
    hub = start_hub(site, "--sync-etcd", "http://" + etcd.address)
    eventually("the hub uses its etcd", lambda: values(etcd, "/sites.hub/live/"))
    return etcd, hub


def copy_for(site, sender, *hubs):
    """Another machine of the same site, which connects to these hubs."""
    member = Member(site, "copy")
    shutil.copytree(sender.member.directory, member.directory)
    member.must("join", *[f"--hub={hub.sync_address}" for hub in hubs])
    return Sender(member, "second")


def shared_etcd(site):
    etcd, one = hub_on_etcd(site)
    two, first = second_hub(site, one, etcd), joined(site, one)
    senders = [first, copy_for(site, first, two)]
    for sender in senders:
        sender.insist()
    for says in "ab":
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda sender: sender.expect("sent", finding(says)), senders))
        (key, record), = values(etcd, RECORDS).items()
        require("neither hub overwrites the other's report", record.count(f'"says":"{says}"') == 2)
    eventually("the hubs agree", lambda: causes(one) == causes(two) == {"first": ["b"], "second": ["b"]})
    etcd.call("kv/put", key=encode(RECORDS + key), value=encode('{"machines": [7'))
    first.expect("sent")
    eventually("a malformed record is replaced", lambda: causes(one) == causes(two) == {"first": []})
    etcd.call("kv/deleterange", key=encode(RECORDS + key))
    etcd.put("/sites.hub/record-groups/" + key.split("/")[0])
    eventually("the hubs notice a deletion", lambda: causes(one) == causes(two) == {})
    first.insist(finding("c"))
    two.must("site", "remove", "shop")
    eventually("the record is deleted", lambda: not values(etcd, RECORDS))


def etcd_outage(site):
    etcd, hub = hub_on_etcd(site)
    shop = joined(site, hub)
    shop.insist()
    etcd.stop()
    shop.expect("refused", finding("down"))
    eventually("the hub says that its view is incomplete", lambda: not view(hub)["complete"] and verdict(hub) == 1)
    etcd.start()
    shop.insist(finding("down"))
    hub.stop()
    require("the hub stops cleanly", hub.process.returncode == 0)
    hub.start()
    eventually("the report survives a restart", lambda: causes(hub) == {"first": ["down"]})


def mixed_hubs(site):
    program = old_program()
    etcd, new = hub_on_etcd(site)
    old, first = second_hub(site, new, etcd, program), joined(site, new)
    first.insist()
    eventually("the old hub runs", lambda: status(old))
    shop = copy_for(site, first, old, new)
    shop.expect("sent", finding("down"))
    new.stop()
    shop.member.start()
    shop.member.put("/registry/configmaps/shop/key", "1")
    eventually("the old hub serves the site", lambda: values(etcd, "/sites/shop/registry/configmaps/"))
    eventually("the old hub has no problem", lambda: old.command("status", "--check").returncode == 0)


def send_through_proxy(shop, hub):
    """Acts as the HTTP proxy of one call. Returns the sender's user IDs during the call."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        shop.options["sync-proxy"] = "http://127.0.0.1:%d" % listener.getsockname()[1]
        process = shop.reboot().start()
        client = listener.accept()[0]
    users = pathlib.Path(f"/proc/{process.pid}/status").read_text().split("Uid:")[1].split()[:4]
    with client, socket.create_connection(tuple(hub.sync_address.split(":"))) as server:
        require("the sender asks for the hub", client.recv(4096).split()[1].decode() == hub.sync_address)
        client.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
        with contextlib.suppress(ConnectionError):
            while (ready := select.select([client, server], [], [], 60)[0]) and (data := ready[0].recv(65536)):
                (server if ready[0] is client else client).sendall(data)
    require("the report passes the proxy", json.loads(process.communicate(timeout=60)[0])["result"] == "sent")
    return set(map(int, users))


def proxy(site):
    hub = start_hub(site)
    send_through_proxy(joined(site, hub), hub)


def unprivileged(site):
    if os.geteuid() or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        raise Skipped("it needs root and a mount namespace")
    hub = start_hub(site)
    shop, users = joined(site, hub), site.directory / "passwd"
    users.write_text("kedge:x:4711:4711::/:/bin/false\n")
    shop.launcher = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', users]
    require("root becomes the service user", send_through_proxy(shop, hub) == {4711})
    os.chown(shop.member.directory, NOBODY, NOBODY)
    require("root becomes the owner of the data directory", send_through_proxy(shop, hub) == {NOBODY})


@in_namespaces
def traffic(site):
    def ip_bytes():
        names, numbers = [line.split() for line in open("/proc/net/netstat") if line.startswith("IpExt:")]
        return int(numbers[names.index("OutOctets")])

    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500", "gso_max_segs", "1"], check=True)
    shop = joined(site, start_hub(site))
    before = ip_bytes()
    shop.expect("sent")
    used = ip_bytes() - before
    print(f"A call without findings takes {used} bytes.")
    require(f"a call takes {used} bytes", 1000 < used < 12000)


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "shared_etcd", "pair_as_hub", "pair_at_site", "etcd_outage", "mixed_hubs", "flood", "changes",
        "dead_machine", "cause_first", "identities", "proxy", "unprivileged", "traffic"]))
