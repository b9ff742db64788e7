#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The promotion of a waiting member from the hub, with real servers and the two commands of kedge-check.service.

    tests/pair/hub_promotion.py build/kedge [SCENARIO...]

A member waits for 20 s before it asks the hub, so all scenarios run at once.
"""
import json
import os
import pathlib
import secrets
import socket
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import (KEDGE, PREFIX, TWIN, Ledger, Machine, Member, in_namespaces, old_program, run_all,  # noqa: E402
                      single, start_hub, status)

PROMOTE = ("pair", "promote", "--site", "shop")
# These addresses exist only in the network namespaces of one scenario.
OWN_IP, PEER_IP, VIRTUAL_IP = "192.0.2.2", "192.0.2.1", "192.0.2.10"


def allow(site, virtual_ip="none"):
    site.flags = {name: ["--sync-hub-promotion", "--pair-virtual-ip", virtual_ip] for name in "ab"}


def create(site, hub=None):
    hub = hub or start_hub(site)
    a, b = site.create(hub=hub)
    eventually("b has the site's identity", lambda: (found := status(b)) and "sync" not in found)
    site.lead(a)
    return hub, a, b


def waiting(member):
    require("the member asks for a promotion", happens(lambda: "waiting" in member.status(), pause_s=1))
    return member.status()["waiting"]


def doctor(member, flag):
    directory = member.directory.with_suffix(".check")
    directory.mkdir(exist_ok=True)
    subprocess.run([KEDGE, "doctor", flag, "--data-dir", member.directory], check=True, timeout=120,
                   env={**os.environ, "KEDGE_CHECK_DIR": str(directory)})


def report(member):
    doctor(member, "--record")
    doctor(member, "--send")


def start_alone(member):
    member.start()
    waiting(member)
    report(member)


def strand(site, hub=None):
    """Both members stop, and only b, which stopped first, starts again."""
    hub, a, b = create(site, hub)
    site.stop()
    start_alone(b)
    return hub, a, b


def order(hub, *flags):
    return hub.ask(*PROMOTE, "--peer-is-off", *flags)["promotion"]["id"]


def reaches(hub, phase, reason=""):
    def has_phase():
        found = json.loads(hub.command("doctor", "--site", "shop", "--output", "json").stdout or "{}")
        return {"phase": phase, "reason": reason}.items() <= found.get("promotion", {}).items()
    eventually(f"the hub shows the phase {phase} {reason}", has_phase)


def advises(hub, text):
    eventually(f"the hub has a critical problem whose remedy names {text}", lambda: any(
        problem.get("site") == "shop" and problem["severity"] == "critical" and text in problem["do"]
        for problem in status(hub)["problems"]))


def audits(server, request_id, *results):
    def outcomes():
        entries = [json.loads(line) for line in server.log.read_text().split("\n")[:-1] if request_id in line]
        return tuple(entry["result"] for entry in entries if entry.get("verb") == "hub promote")
    eventually(f"the audit trail of {server.directory.name} has {results}", lambda: outcomes() == results)


def relay(member, state, request_id=None, valid_s=600):
    """Does what the sender does with an answer, which no hub has checked. Returns the server's verdict."""
    request = {"id": request_id or secrets.token_hex(8), "state": state, "user": "test",
               "deadline-s": int(time.clock_gettime(time.CLOCK_BOOTTIME)) + valid_s}
    with socket.socket(socket.AF_UNIX) as control:
        control.settimeout(120)
        control.connect(str(member.directory / "kedge.sock"))
        control.sendall(f"pair\0hub-promote\0{json.dumps(request)}\0--output\0json\0\0".encode())
        return json.loads(control.makefile().read().split("\n", 1)[1]).get("verdict")


def hub_refuses(hub, text):
    done = hub.command(*PROMOTE, "--peer-is-off")
    require(f"the hub refuses with '{text}': {done}", done.returncode == 1 and text in done.stderr)


def member_refuses(member, expected, **request):
    verdict = relay(member, **{"state": waiting(member)["state"], **request})
    require(f"the verdict is {expected}, not {verdict}", verdict == expected and member.role() == "waits")


def promotes(site, returns_to="new"):
    program = old_program() if returns_to == "old" else KEDGE
    allow(site)
    hub, a, b = create(site)
    b.stop()
    a.put("only-a")
    a.stop()
    start_alone(b)
    advises(hub, "kedge pair promote --site shop")
    for flags in [], ["--force"]:
        done = hub.command(*PROMOTE, *flags)
        require("the command needs a confirmation", done.returncode == 2 and "loss is unknown" in done.stderr)
    require("a dry run names the loss", "unknown" in hub.ask(*PROMOTE, "--peer-is-off", "--dry-run")["may-lose"])
    report(b)
    require("nothing was requested", b.role() == "waits")

    before, request_id = waiting(b), order(hub)
    hub.kill()
    hub.start()
    reaches(hub, "pending")
    report(b)
    b.becomes("leads alone")
    b.put(PREFIX + "only-b")
    eventually("the site syncs again", lambda: TWIN + PREFIX + "only-b" in hub.keys())
    require("a repeated answer gets the same verdict", relay(b, before["state"], request_id) == "granted")
    require("the member was promoted once", b.status()["epoch"] == before["epoch"] + 1)
    report(b)
    reaches(hub, "promoted")
    require("the text names the request", request_id in hub.command("doctor", "--site", "shop").stdout)
    audits(hub, request_id, "done")
    audits(b, request_id, "done")
    eventually("the problem is gone", lambda: "KedgePairWaits" not in str(status(hub)["problems"]))

    b.kill()
    hub.stop()
    a.flags = b.flags = []
    a.program = b.program = hub.program = program
    hub.start()
    site.start()
    for member in a, b:
        eventually("both histories are merged", lambda: {"old", "only-a", PREFIX + "only-b"} <= member.keys())
    a.put(PREFIX + "later")
    eventually("the site still syncs", lambda: TWIN + PREFIX + "later" in hub.keys())


def off_by_default(site):
    hub, _, b = strand(site)
    advises(hub, "sync-hub-promotion")
    hub_refuses(hub, "sync-hub-promotion")
    member_refuses(b, "not-allowed")
    for words in ((*PROMOTE, "--peer-is-off", "--valid", "2h"), (*PROMOTE, "--cancel", "--dry-run"),
                  ("pair", "promote", "--site", "nowhere", "--peer-is-off")):
        require(f"{words} is a usage error", hub.command(*words).returncode == 2)
    for words in ("pair", "promote", "--force", "--cancel"), (*PROMOTE, "--force"):
        require(f"{words} does not promote the local member", b.command(*words).returncode and b.role() == "waits")


def ends_without_running(site):
    allow(site)
    hub, _, b = strand(site)
    canceled = order(hub)
    hub.must(*PROMOTE, "--cancel")
    report(b)
    audits(hub, canceled, "canceled")
    expired = order(hub, "--valid", "1s")
    reaches(hub, "expired")
    report(b)
    audits(hub, expired, "expired")

    state = waiting(b)["state"]
    member_refuses(b, None, state="malformed")
    member_refuses(b, "expired", request_id=expired, valid_s=-1)
    member_refuses(b, "state-changed", state=state)
    member_refuses(b, "state-changed", state=state, request_id=expired)


def crashes(site):
    """The member even returns with the disk that it had before the request."""
    allow(site)
    hub, _, b = create(site)
    site.stop()
    image = b.image()
    start_alone(b)
    state, request_id = waiting(b)["state"], order(hub)
    report(b)
    b.becomes("leads alone")
    b.kill()
    b.restore(image)
    start_alone(b)
    reaches(hub, "unknown")
    member_refuses(b, "state-changed", state=state, request_id=request_id)


def unfit(site, verdict):
    allow(site)
    hub, a, b = create(site)
    Ledger().write(a)
    if verdict == "replaced":
        b.stop()
        a.becomes("leads alone")
        hub.stop()  # A hub that has learned the site's new key refuses the reports of b.
        a.replacement_token()
        eventually("a revokes the key", lambda: "key is revoked" in a.log.read_text())
        b.start()
        eventually("b is rejected", lambda: "unrecognized" in b.conditions())
    site.stop()
    if verdict == "replaced":
        hub.start()
    elif verdict == "empty":
        b.delete_database()
    elif verdict == "damaged":
        database = b.directory / "kedge.db"
        database.write_bytes(database.read_bytes().replace(b"-end-7-", b"-END-7-"))
    elif verdict == "restored":
        b.move_to_new_disk()
        b.start()
        b.becomes("waits")
        b.stop()
    b.start()
    eventually(f"the member is {verdict}", lambda: b.status().get("waiting", {}).get("verdict") == verdict)
    report(b)
    advises(hub, "")
    hub_refuses(hub, "on that machine")
    member_refuses(b, verdict)
    if verdict == "restored":
        a.start()
        site.lead(a)
        a.kill()
        require("a member that has caught up can be promoted", relay(b, waiting(b)["state"]) == "granted")


def old_image(site):
    allow(site)
    hub, a, b = create(site)
    site.stop()
    image = b.image()
    site.start()
    report(b)
    site.stop()
    b.restore(image)
    start_alone(b)
    hub_refuses(hub, "restored or replaced")


def peer_reports(site):
    """The peer's server is down, but its machine reaches the hub."""
    allow(site)
    hub, a, b = strand(site)
    order(hub)
    report(a)
    report(b)
    reaches(hub, "refused", "peer-reaches-hub")
    hub_refuses(hub, "other machine")
    require("the member still waits", b.role() == "waits")


def hubs_on_etcd(site):
    """The site knows only the first hub, and the operator uses the second. A kedge stands in for the etcd."""
    etcd = ("--sync-etcd", "http://" + single(site, "etcd").address)
    allow(site)
    first, _, b = strand(site, start_hub(site, *etcd))
    second = Member(site, "second")
    second.flags = [*etcd, "--sync-listen", site.new_address(), "--sync-ca", first.directory / "sync/ca.pem"]
    second.start()
    eventually("the second hub knows the member", lambda: second.command(*PROMOTE, "--dry-run").returncode == 0)
    order(second)
    first.must(*PROMOTE, "--cancel")
    request_id = order(second)
    hub_refuses(first, "still open")
    eventually("the member is promoted", lambda: report(b) or b.role() == "leads alone")
    report(b)
    reaches(second, "promoted")
    audits(first, request_id, "done")


def ip(words, machine=None):
    enter = ["nsenter", "--net", "--target", str(machine.process.pid)] if machine else []
    subprocess.run([*enter, "ip", *words.split()], check=True)


@in_namespaces
def network(site):
    """After the pair has stopped, a second network namespace plays the peer's machine without its server."""
    pathlib.Path("/proc/sys/net/ipv4/ip_nonlocal_bind").write_text("1")
    ip(f"address add {PEER_IP}/32 dev lo")
    allow(site, VIRTUAL_IP)
    hub, a, b = create(site)
    a.must("pair", "set", "--address", PEER_IP + ":2392")
    site.lead(a)
    site.stop()
    ip(f"address del {PEER_IP}/32 dev lo")
    start_alone(b)
    member_refuses(b, "cannot-check")

    peer = Machine(site, "peer")
    peer.process = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep 600"], stdout=subprocess.PIPE)
    peer.process.stdout.readline()
    ip(f"link add own type veth peer name other netns {peer.process.pid}")
    ip(f"address add {OWN_IP}/24 dev own")
    ip("link set own up")
    ip("link set other up", peer)
    ip(f"address add {VIRTUAL_IP}/24 dev other", peer)
    report(b)
    request_id = order(hub)
    report(b)
    report(b)
    reaches(hub, "refused", "virtual-ip-held")
    audits(hub, request_id, "virtual-ip-held")
    audits(b, request_id, "virtual-ip-held")

    ip(f"address add {VIRTUAL_IP}/24 dev own")
    ip(f"address add {PEER_IP}/24 dev other", peer)
    ip("neighbour flush dev own")
    member_refuses(b, "peer-answers")

    # The probe of a silent address takes 4 s, during which the request expires.
    ip("address flush dev other", peer)
    member_refuses(b, "expired", valid_s=2)
    with socket.create_server((VIRTUAL_IP, 6443)):
        require("the member itself may hold the virtual IP", relay(b, waiting(b)["state"]) == "granted")
    b.put("served")


SCENARIOS = ["promotes", "off_by_default", "ends_without_running", "crashes", "old_image", "peer_reports", "network",
             "hubs_on_etcd", "unfit:empty", "unfit:damaged", "unfit:restored", "unfit:replaced"]

if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS, len(SCENARIOS)))
