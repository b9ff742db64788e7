#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A site gets a new key when a member of its pair is replaced, and is never locked out on the way.

    tests/pair/site_key.py build/kedge [--long | SCENARIO...]
"""
import hashlib
import os
import pathlib
import re
import secrets
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import (KEDGE, PREFIX, TWIN, Etcd, Hub, Member, alerts, old_program, run_all, start_hub,  # noqa: E402
                      status, values)

OLD_KEY_VALID, REFUSED = "KedgeOldKeyValid", "KedgeSiteRefused"


def identity(member):
    return member.directory / "sync/site.pem"


def key_of(member):
    public = subprocess.check_output(["openssl", "pkey", "-in", identity(member), "-pubout", "-outform", "DER"])
    return hashlib.sha256(public).hexdigest()


def listed_key(hub):
    return "".join(re.findall(r"^key: (\w+)", (hub.directory / "sync/sites.txt").read_text(), re.M)).lower()


def reports(member, alert):
    eventually(f"{member.directory.name} reports {alert}", lambda: alert in alerts(member))


def syncs(member, hub, store=None):
    key = PREFIX + secrets.token_hex(4)
    member.put(key)
    eventually(f"a write of {member.directory.name} reaches the hub", lambda: values(store or hub, TWIN + key))
    return key


def has_new_key(member, hub, *former, store=None):
    eventually("the hub lists a new key", lambda: listed_key(hub) == key_of(member) not in map(key_of, former))
    syncs(member, hub, store)
    eventually("the problem ends", lambda: (found := status(member)) and OLD_KEY_VALID not in str(found["problems"]))


def is_site(member):
    eventually("the member runs as a site", lambda: (found := status(member)) and "sync" not in found)


def create(site, hub=None, witness=False, policy="safe"):
    """Returns the hub, the remaining member, and the former member, which has lost its power."""
    hub = hub or start_hub(site)
    a, b = site.create(hub=hub, policy=policy)
    is_site(b)
    site.lead(a)
    if witness:
        eventually("the hub becomes the witness", lambda: not a.command("pair", "set", "--witness", "hub").returncode)
    b.kill()
    a.becomes("leads alone")
    return hub, a, b


def replace(member, *flags):
    words = "pair", "replace", *flags
    eventually("the peer can be replaced", lambda: not member.command(*words, "--dry-run").returncode)
    starts = member.log.read_text().count("ready to serve")
    token = member.ask(*words)["token"]
    eventually("the member restarts", lambda: member.log.read_text().count("ready to serve") > starts)
    return token


def join(site, token, program=KEDGE):
    site.b = Member(site, f"new-{len(site.machines)}")
    site.b.program = program
    site.b.must("pair", "join", token)
    site.b.start()
    is_site(site.b)
    site.lead(site.a)
    return site.b


def promote(member):
    member.start()
    eventually("the member is promoted", lambda: not member.command("pair", "promote", "--force").returncode)


def can_report(member):
    directory = member.directory.with_suffix("." + secrets.token_hex(4))
    directory.mkdir()
    for flag in "--record", "--send":
        done = subprocess.run([KEDGE, "doctor", flag, "--data-dir", member.directory, "--output", "json"], text=True,
                              capture_output=True, env={**os.environ, "KEDGE_CHECK_DIR": str(directory)})
    return '"sent"' in done.stdout


def old_machine_first(site):
    """The former member is connected as the site when the shop reaches the hub."""
    hub, a, old = create(site)
    syncs(a, hub)
    hub.stop()
    replace(a)
    reports(a, OLD_KEY_VALID)
    a.kill()
    hub.start()
    promote(old)
    key = syncs(old, hub)
    a.start()
    has_new_key(a, hub, old)
    eventually("the former member's write reaches the shop", lambda: key in a.keys())
    reports(old, REFUSED)
    require("the hub accepts only the reports of the shop", can_report(a) and not can_report(old))


def restored_hub(site):
    hub, a, old = create(site)
    hub.stop()
    backup = hub.image()
    hub.start()
    replace(a)
    has_new_key(a, hub, old)
    hub.stop()
    hub.restore(backup)
    hub.start()
    has_new_key(a, hub, old)


def joins_again(member, hub):
    reports(member, REFUSED)
    member.put(PREFIX + "while-refused")
    before = member.keys()
    member.must("join", "--replace", hub.ask("site", "replace", "shop", "--address", hub.sync_address)["token"])
    restart(member, KEDGE)
    syncs(member, hub)
    require("the site keeps its data", before <= member.keys())


def restored_identity(site):
    hub, a, old = create(site)
    a.stop()
    backup = {path: content for path, content in a.image().items() if path.parent.name == "sync"}
    a.start()
    replace(a)
    has_new_key(a, hub, old)
    a.stop()
    a.restore({path: content for path, content in a.image().items() if path.parent.name != "sync"} | backup)
    a.start()
    joins_again(a, hub)


def old_machine_changes_key(site):
    hub, a, old = create(site)
    hub.stop()
    replace(a)
    a.stop()
    hub.start()
    promote(old)
    replace(old, "--address", site.new_address())
    has_new_key(old, hub, a)
    a.start()
    joins_again(a, hub)
    reports(old, REFUSED)


def failover(site):
    """The hub has changed the key, but the leader dies before the new member has the certificate."""
    hub, a, old = create(site, witness=True)
    a.must("pause")
    new = join(site, replace(a))
    require("the new member has the old certificate", key_of(new) == key_of(old))
    obstacle = new.directory / "sync/site.pem.new"
    obstacle.mkdir()
    a.must("resume")
    has_new_key(a, hub, old)
    a.kill()
    new.becomes("leads alone")
    require("the new member got the vote with the old certificate", key_of(new) == key_of(old))
    obstacle.rmdir()
    new.must("resume")
    has_new_key(new, hub, old)


def no_vote(site):
    """The witness has forgotten the epoch that would exclude the former member."""
    hub, a, old = create(site, witness=True, policy="available")
    replace(a)
    has_new_key(a, hub, old)
    a.stop()
    hub.stop()
    for entry in (hub.directory / "witness").iterdir():
        entry.unlink()
    hub.start()
    old.start()
    eventually("the former member warns", lambda: "another one has replaced it" in str(old.status()))
    old.keeps_waiting(80)  # Without an answer, it would lead after 60 s.


def twice(site):
    """The second former member has a key that the hub has never seen."""
    hub, a, old = create(site)
    hub.stop()
    second = join(site, replace(a))
    second.kill()
    third = join(site, replace(a))
    restarts = third.log.read_text().count("sync identity has changed")
    hub.start()
    has_new_key(a, hub, old)
    eventually("the follower gets the certificate", lambda: key_of(third) == key_of(a))
    promote(second)
    reports(second, REFUSED)
    site.lead(third)
    has_new_key(third, hub, old, second)
    require("the new key needs no restart", third.log.read_text().count("sync identity has changed") == restarts)


def leave(member):
    member.stop()
    member.must("pair", "leave")
    member.start()


def dissolved(site):
    hub, a, old = create(site)
    leave(a)
    has_new_key(a, hub, old)


def wrong_member_leaves(site):
    """Both members have led alone, and the one that is not connected as the site leaves."""
    hub, a, b = create(site)
    syncs(a, hub)
    a.stop()
    promote(b)
    syncs(b, hub)
    leave(a)
    eventually("the duplicate renews its certificate", lambda: "certificate was renewed" in a.log.read_text())
    reports(a, REFUSED)
    require("the site keeps its key", listed_key(hub) == key_of(b))
    syncs(b, hub)


def hubs_on_etcd(site):
    """The former member is connected to one hub, and the shop changes its key at the other. Then etcd is restored."""
    etcd = Etcd(site, "etcd")
    etcd.start()
    flags = ["--sync-etcd", "http://" + etcd.address]
    first, a, old = create(site, start_hub(site, *flags))
    second, address = Member(site, "second"), site.new_address()
    second.flags = [*flags, "--sync-listen", address, "--sync-ca", first.directory / "sync/ca.pem"]
    second.start()
    a.must("pause")
    replace(a)
    identity(old).write_text(identity(old).read_text().replace(first.sync_address, address))
    promote(old)
    syncs(old, second, etcd)
    etcd.stop()
    backup = etcd.image()
    etcd.start()
    a.must("resume")
    has_new_key(a, second, old, store=etcd)
    reports(old, REFUSED)
    etcd.stop()
    etcd.restore(backup)
    etcd.start()
    reports(first, "KedgeHubEtcdRestored")
    syncs(a, first, etcd)
    has_new_key(a, second, old, store=etcd)


def restart(server, program):
    server.stop()
    server.program = program
    server.start()


def old_hub(site):
    hub = Hub(site)
    hub.program = old_program()
    hub.start()
    _, a, old = create(site, hub, witness=True)
    replace(a)
    for program in KEDGE, old_program():
        has_new_key(a, hub, old)
        restart(hub, program)
    has_new_key(a, hub, old)


def old_peer(site):
    program = old_program()
    hub, a, old = create(site)
    hub.stop()
    new = join(site, replace(a), program)
    hub.start()
    for member in a, new, a:
        site.lead(member)
        has_new_key(member, hub, old)


SHORT = ["old_machine_first", "restored_hub", "failover"]
LONG = ["no_vote", "twice", "dissolved", "wrong_member_leaves", "hubs_on_etcd", "restored_identity",
        "old_machine_changes_key"]

if __name__ == "__main__":
    sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SHORT))
