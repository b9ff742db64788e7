#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""identity_changes.py KEDGE [--long | SCENARIO...] : a pair keeps the changes to its sites, CA and certificate."""
import pathlib
import re
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import require, soon  # noqa: E402
from machines import PREFIX, TWIN, Member, alerts, run_all, start_hub, status  # noqa: E402


def read(member, name):
    path = member.directory / "sync" / name
    return path.read_text() if path.exists() else ""


def names(member):
    return set(re.findall(r"^site: (\S+)", read(member, "sites.txt"), re.MULTILINE))


def both_have(site, name, text):
    soon(f"both members have the newer {name}", lambda: read(site.a, name) == read(site.b, name) == text)


def both_list(site, *expected):
    soon(f"both members list {expected}", lambda: names(site.a) == names(site.b) == set(expected))


def hub_pair(site):
    addresses = {name: site.new_address() for name in "ab"}
    for name, address in addresses.items():
        site.flags[name] = ["--sync-listen", address, "--sync-advertise", ",".join(addresses.values())]
    a, b = site.create(witness=True)
    for name in "kept", "revoked":
        a.must("site", "add", name)
    both_list(site, "kept", "revoked")
    return a, b


def rotate(hub, *steps):
    for step in steps:
        time.sleep(1)  # Certificates have whole seconds.
        hub.must("site", "rotate-ca", step)


def promote_outdated(a, b, change):
    b.stop()
    a.becomes("leads alone")
    a.put("only-a")
    change()
    a.kill()
    b.start()
    b.becomes("waits")
    b.must("pair", "promote", "--force")
    b.put("only-b")


def failover(site):
    a, b = hub_pair(site)
    warning = a.command("site", "remove", "revoked").stderr
    a.kill()
    require(f"the follower has a reported removal: {warning}", names(b) == {"kept"} and not warning)


def follower_cannot_store(site, then):
    a, b = hub_pair(site)
    obstacle = b.directory / "sync/ca.next.pem.new"
    obstacle.mkdir()
    require("the command warns", "has not reached" in a.command("site", "rotate-ca", "--begin").stderr)
    new_ca = read(a, "ca.next.pem")
    require("only the leader has the new CA", new_ca and not read(b, "ca.next.pem"))
    require("the follower reports it", "KedgeStateFileInvalid" in alerts(b))
    soon("the leader reports it too", lambda: "identity-error" in a.conditions())
    require("a switchover warns", "ca.next.pem" in a.command("pair", "switchover", "--dry-run").stdout)
    if then == "leads":
        site.lead(b)
    obstacle.rmdir()
    both_have(site, "ca.next.pem", new_ca)
    soon("the reports end", lambda: not any("KedgeStateFileInvalid" in alerts(member) for member in (a, b)))


def syncs(shop, hub, name):
    shop.put(PREFIX + name)
    soon("the site syncs", lambda: TWIN + PREFIX + name in hub.keys())


def hub_pair_with_site(site):
    a, b = hub_pair(site)
    token = a.ask("site", "add", "shop")["token"]
    require("the follower has a reported token", "shop" in names(b))
    shop = Member(site, "shop")
    shop.must("join", token)
    shop.start()
    syncs(shop, a, "first")
    both_have(site, "sites.txt", read(a, "sites.txt"))
    return a, b, shop


def rotation_waits(site, then):
    a, b, shop = hub_pair_with_site(site)
    old, obstacle = read(shop, "site.pem"), b.directory / "sync/ca.next.pem.new"
    obstacle.mkdir()
    rotate(a, "--begin")
    soon("the site has to wait", lambda: "has not stored the new CA" in shop.log.read_text())
    if then == "failover":
        a.kill()
        b.becomes("leads alone")
        syncs(shop, b, "second")
        soon("an error that is not retried is not reported", lambda: "KedgeStateFileInvalid" not in alerts(b))
    else:
        obstacle.rmdir()
        soon("the site renews", lambda: read(shop, "site.pem") != old)


def role_not_stored(site):
    a, _ = hub_pair(site)
    (a.directory / "sync/follows").touch()
    soon("the leader accepts commands", lambda: a.command("site", "add", "new").returncode == 0)


def commands_wait(site):
    a, b, _ = hub_pair_with_site(site)
    require("the follower refuses a change", "on the leader" in b.command("site", "add", "new").stderr)
    for command in "pause", "resume":
        a.must(command, "--site", "shop")
        require(f"the follower knows of the {command}",
                (b.directory / "sync/paused.shop").exists() == (command == "pause"))


def leader_leaves(site):
    a, _ = hub_pair(site)
    base = a.directory / "sync/pair-base"
    site.stop()
    require("the leader has a copy of its keys", base.exists())
    a.must("pair", "leave")
    a.start()
    a.put("new")
    require("a single server has none", not base.exists())


def follower_is_damaged(site):
    a, b = hub_pair(site)
    site.lead(b)
    b.must("site", "remove", "revoked")
    a.stop()
    (a.directory / "sync/sites.txt").write_text(read(a, "sites.txt").partition("\nsite: ")[0] + "\n")
    a.start()
    both_list(site, "kept")


def starts_with_bad_file(site, name):
    a, b = hub_pair(site)
    b.stop()
    (b.directory / "sync" / name).write_bytes(bytes(100))
    b.start()
    both_have(site, name, read(a, name))
    soon("the member has restarted with sync", lambda: (now := status(b)) and "damaged" not in now.get("sync", ""))
    site.lead(b)
    b.must("site", "add", "new")


def leader_gets_an_old_list(site):
    a, b = hub_pair(site)
    old = read(a, "sites.txt")
    Member(site, "shop").must("join", a.ask("site", "add", "shop")["token"])
    a.must("site", "set", "kept", "--namespaces", "new")
    newer = read(a, "sites.txt")
    a.kill()
    b.becomes("leads alone")
    (a.directory / "sync/sites.txt").write_text(old)
    a.start()
    both_have(site, "sites.txt", newer)


def both_changed_a_site(site):
    a, b = hub_pair(site)
    promote_outdated(a, b, lambda: a.must("site", "set", "kept", "--namespaces", "one"))
    b.must("site", "set", "kept", "--namespaces", "other")
    a.start()
    site.in_sync()  # The report must outlast the copy of the database.
    soon("the conflict is reported", lambda: "the same site" in read(a, "../kedge.loss") + read(b, "../kedge.loss"))


def both_led(site, rotations):
    def change():
        a.must("site", "add", "by-a")
        if rotations == "two":
            rotate(a, "--begin")
    a, b = hub_pair(site)
    promote_outdated(a, b, change)
    b.must("site", "remove", "revoked")
    rotate(b, "--begin", "--end")
    new_ca, other_ca, shop = read(b, "ca.pem"), read(a, "ca.next.pem"), Member(site, "shop")
    shop.must("join", b.ask("site", "add", "shop")["token"])
    a.start()
    both_list(site, "kept", "by-a", "shop")
    both_have(site, "ca.pem", new_ca)
    require("a CA that has lost is saved", read(a, "ca.discarded.pem") + read(b, "ca.discarded.pem") == other_ca)
    shop.start()
    syncs(shop, a, "new")


def site_renewed_alone(site):
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    both_have(site, "site.pem", read(a, "site.pem"))
    promote_outdated(a, b, lambda: None)
    rotate(hub, "--begin")
    soon("the promoted member renews", lambda: "certificate was renewed" in b.log.read_text())
    hub.stop()
    hub.command("site", "rotate-ca", "--end")  # It fails if the rotation has just ended by itself.
    renewed = read(b, "site.pem")
    (a.directory / "sync/box._replacing").write_text("belongs to the older certificate")
    a.start()
    both_have(site, "site.pem", renewed)
    both_have(site, "box._replacing", "")
    hub.start()
    syncs(a, hub, "new")


SHORT = ["failover", "follower_cannot_store:leads", "follower_is_damaged", "commands_wait"]
LONG = ["both_led:one", "both_led:two", "site_renewed_alone", "follower_cannot_store:follows",
        "leader_gets_an_old_list", "both_changed_a_site", "leader_leaves", "rotation_waits:failover",
        "rotation_waits:repair", "role_not_stored", "starts_with_bad_file:ca.pem", "starts_with_bad_file:sites.txt"]
sys.exit(run_all(globals(), LONG + SHORT if "--long" in sys.argv else sys.argv[2:] or SHORT))
