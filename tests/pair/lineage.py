#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""lineage.py KEDGE [--long | SCENARIO...] : a pair keeps its data when members are restored, copied or cloned.

Each scenario has its own pair on the loopback interface, and several run at once. --long runs the slow scenarios
instead of the quick ones.
"""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from checks import Failed, Skipped, eventually, happens, require, soon  # noqa: E402
from freezing import freeze  # noqa: E402
from machines import EVENT, KEDGE, PREFIX, TWIN, Hub, Member, encode, run_all, values  # noqa: E402

SCRIPT = os.path.abspath(__file__)
BULK_MB = 12
WATCHDOG_SECONDS = 10  # WATCHDOG_PERIOD_MAX_MS


def start_in_order(site, first):
    """The second member starts after the first has had the time to act alone."""
    early, late = (site.a, site.b) if first == "a" else (site.b, site.a)
    early.start()
    soon("the first member runs", early.role)
    happens(lambda: early.role() == "leads alone", 4)
    late.start()


def deleted_database(site, first):
    a, _ = site.create()
    site.stop()
    a.delete_database()
    start_in_order(site, first)
    site.serves("old")
    site.reports("rolled-back")
    site.reports("writes-missing")
    require("nobody is said to be restored", "restored" not in a.incidents())


def stopped_before_restart(site):
    """`kedge pair replace` causes a restart half a second later. A silent client delays the stop until then."""
    a, b = site.create()
    b.stop()
    with socket.create_connection(tuple(a.address.split(":"))) as client:
        # The preface of HTTP/2 and empty settings. The server waits in vain for the answer to its last ping.
        client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
        a.replacement_token()
        a.process.terminate()
        soon("SIGTERM ends the process", lambda: a.process.poll() == 0)


def old_image(site, first, disk="same"):
    """The peer waits, and has a write that the image lacks."""
    a, _ = site.create()
    image = site.image_of_lone_leader()
    a.put("new")
    site.stop()
    a.restore(image)
    if disk == "copied":
        a.move_to_new_disk()
    start_in_order(site, first)
    site.serves("old", "new")
    site.reports("rolled-back", "restored")


def old_image_accepts_writes(site):
    a, b = site.create()
    image = site.image_of_lone_leader()
    a.put("new")
    site.stop()
    a.restore(image)
    a.start()
    a.put("after the restore")
    b.start()
    site.in_sync()
    found = a.keys() | site.kept_keys(a) | site.kept_keys(b)
    require(f"every write is served or kept: {found}", found == {"old", "new", "after the restore"})
    site.reports("diverged")


def old_image_meets_running_leader(site):
    a, b = site.create(witness=True)
    image = site.image_of_lone_leader()
    a.kill()
    b.becomes("leads alone")
    b.put("new")
    a.restore(image)
    a.start()
    site.serves("old", "new")
    site.reports("rolled-back", "restored")


def stale_member(site, policy, seconds="4"):
    """Under the policy `available`, an ordinary member leads alone one minute after its start."""
    a, b = site.create(policy=policy)
    site.stop()
    a.delete_database()
    a.start()
    a.keeps_waiting(int(seconds))
    a.kill()
    a.start()
    a.keeps_waiting(4)
    require("the status says why", "stale" in a.conditions())
    a.must("pair", "promote", "--force")
    a.becomes("leads alone")
    a.put("forced")
    b.start()
    site.serves("forced")
    require("the peer keeps its data in a file", site.kept_keys(b) == {"old"})


def user_added_after_image(site):
    """Adding a user does not change the revision."""
    a, _ = site.create()
    image = site.image_of_lone_leader()
    a.call("auth/user/add", name="late", options={"no_password": True})
    site.stop()
    a.restore(image)
    start_in_order(site, "a")
    for member in site.in_sync():
        require("the user exists", member.call("auth/user/list").get("users") == ["late"])


def both_copied(site, how):
    a, b = site.create(witness=True)
    {"stopped": site.stop, "crashed": site.crash}[how]()
    a.move_to_new_disk()
    b.move_to_new_disk()
    site.start()
    b.put("new")
    site.serves("old", "new")
    site.fail_over()


def restore_snapshot_into(site, member, kills_follower=False):
    """Leaves both members stopped. Only the other member has the key "new"."""
    snapshot = site.directory / "snapshot"
    site.a.must("snapshot", "save", snapshot)
    site.a.put("new")
    if kills_follower:
        site.b.kill()  # The follower has not recorded yet that this write was acknowledged.
    site.stop()
    member.delete_database()
    member.must("snapshot", "restore", snapshot)


def snapshot_restore(site, into):
    a, b = site.create(witness=True)
    restored, peer = (a, b) if into == "a" else (b, a)
    restore_snapshot_into(site, restored, kills_follower=into == "a")
    site.start()
    site.serves("old")
    require("the peer keeps its data in a file", site.kept_keys(peer) == {"old", "new"})
    site.reports("diverged")
    peer.kill()
    peer.start()
    site.reports("diverged")
    site.in_sync()
    restored.must("pair", "acknowledge")
    soon("one acknowledgement clears both members", lambda: not a.incidents() and not b.incidents())
    require("the file is still reported", peer.kept_files())
    site.fail_over()


def no_space(site):
    """Runs no_space_inside in a mount namespace, where it can make a small file system."""
    unshare = ["unshare", "--map-root-user", "--mount"]
    if subprocess.run([*unshare, "mount", "-t", "tmpfs", "none", site.directory], capture_output=True).returncode:
        raise Skipped("mount namespaces are not available")
    done = subprocess.run([*unshare, sys.executable, SCRIPT, KEDGE, "no_space_inside"], capture_output=True, text=True)
    require(done.stdout + done.stderr, done.returncode == 0)


def no_space_inside(site):
    disk = site.directory / "b"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "none", disk], check=True)
    try:
        a, b = site.create()
        bulk = [f"bulk {number}" for number in range(BULK_MB)]
        for key in bulk:
            a.put(key, "x" * 2**20)
        restore_snapshot_into(site, a)
        with open(disk / "filler", "wb") as filler:  # leaves enough space to run, but not for a copy
            os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(disk).free - (BULK_MB - 2) * 2**20)
        start_in_order(site, "a")
        soon("the member reports that it cannot save", lambda: "cannot-save" in b.conditions())
        b.keeps_waiting(3)
        require("no partial file is reported", not b.kept_files())
        (disk / "filler").unlink()
        site.serves("old", *bulk)
        require("the data is kept when there is space", site.kept_keys(b) == {"old", "new", *bulk})
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


def clones_used_the_vote(site):
    """Clones of both machines run for a while with the real witness. Then the originals run again."""
    a, b = site.create(witness=True)
    site.crash()
    originals = a.image(), b.image()
    site.start()
    site.fail_over()
    site.fail_over()
    used = a.status()["turn"]
    site.crash()
    a.restore(originals[0])
    b.restore(originals[1])
    site.start()
    soon("the pair moves past the used epoch", lambda: min(m.status().get("turn", 0) for m in (a, b)) >= used)
    site.reports("vote-used", "rolled-back")
    site.fail_over()
    site.serves("old")


def restored_witness(site):
    site.create(witness=True)
    site.fail_over()
    image = site.witness.image()
    site.fail_over()
    site.witness.kill()
    site.witness.restore(image)
    site.witness.start()
    site.reports("witness-restored")
    site.fail_over()
    site.serves("old")


def old_member_returns_during_replacement(site):
    """The leader accepts the old member's key until it has restarted, but must keep the place for the new member."""
    a, b = site.create()
    b.kill()
    a.becomes("leads alone")
    a.stop()
    # The main thread is late for the signal that starts the restart, while the other threads keep running.
    a.launcher = ["strace", "--daemonize", "--output", site.directory / "strace.log", "--trace=rt_sigtimedwait",
                  "--inject=rt_sigtimedwait:delay_exit=5s"]
    a.start()
    a.becomes("leads alone")
    token = a.replacement_token()
    soon("the leader begins to restart", lambda: "a new member was invited" in a.log.read_text())
    b.start()
    soon("the old member is rejected", lambda: "does not know this member" in b.log.read_text())
    b.kill()
    site.b = Member(site, "new")
    site.b.must("pair", "join", token)
    site.b.start()
    site.serves("old")


def ordinary_rejoins(site):
    a, b = site.create(witness=True)
    keys = ["old"]
    for member in a, b:
        for end in member.stop, member.kill:
            site.lead(a)
            end()
            keys.append(f"key {len(keys)}")
            (b if member is a else a).put(keys[-1])
            member.start()
            site.reports_nothing()
    site.crash()
    site.start()
    site.serves(*keys)
    site.reports_nothing()


def many_restarts(site):
    """A database remembers 64 terms."""
    a, b = site.create()
    site.stop()
    keys = [f"key {number}" for number in range(70)]
    for key in keys:
        a.start()
        a.put(key)
        a.kill()
    site.start()
    site.serves("old", *keys)
    site.reports_nothing()


def core_object(kind):
    return json.dumps({"kind": kind, "apiVersion": "v1", "metadata": {"name": "x"}}, separators=(",", ":"))


def create_with_event(site, a_flag="--pair-light-writes", b_flag="--pair-light-writes", witness=False):
    """The last write is an Event. Returns its revision."""
    site.flags = {"a": [a_flag], "b": [b_flag]}
    a, b = site.create(witness=witness)
    b.put(EVENT, core_object("Event"))
    site.serves("old", EVENT)
    return a.revision()


def deferred_and_both_crash(site, first):
    seen = create_with_event(site)
    site.crash()
    start_in_order(site, first)
    site.serves("old")
    require("no revision is reused", min(site.a.revision(), site.b.revision()) > seen)
    site.reports_nothing()


def deferred_and_one_stops(site, how):
    """Nothing is lost, and clients need not relist."""
    seen = create_with_event(site, witness=True)
    if how == "leader":
        site.fail_over()
    elif how == "follower":
        site.b.kill()
        site.b.start()
    else:
        site.stop()
        site.start()
    site.serves("old", EVENT)
    site.in_sync()[0].must("pair", "switch")
    site.serves("old", EVENT)
    require("the revision continues", site.a.revision() == site.b.revision() == seen)
    require("no database was saved", not site.a.kept_files() and not site.b.kept_files())
    site.reports_nothing()


def deferred_only_by_both(site, a_flag, b_flag):
    create_with_event(site, "--" + a_flag, "--" + b_flag)
    site.crash()
    site.start()
    site.serves("old", EVENT)
    require("there is no incident", not site.a.incidents() and not site.b.incidents())


def deferred_only_by_follower(site):
    """The leader lacks the option, so the follower has nothing to lose, and clients need not relist."""
    seen = create_with_event(site, a_flag="--light-writes", witness=True)
    site.crash()
    site.b.start()
    site.b.becomes("leads alone")
    require("the Event is served", site.b.keys() == {"old", EVENT})
    require("the revision continues", site.b.revision() == seen)


def deferred_expiry(site):
    """A member catches up while the expiry of a lease is only in its memory."""
    create_with_event(site)
    a, b = site.a, site.b
    key, value = encode("/registry/masterleases/10.0.0.1"), encode(core_object("Endpoints"))
    a.call("lease/grant", ID=2, TTL=600)
    a.call("lease/grant", ID=1, TTL=3)
    for lease in 1, 2:
        a.call("kv/put", key=key, value=value, lease=lease)
    soon("the first lease expires", lambda: a.call("lease/leases")["leases"] == [{"ID": "2"}])
    site.lead(b)
    site.serves("old", EVENT, "/registry/masterleases/10.0.0.1")
    require("the member does not restart", "restarting kedge" not in a.log.read_text())


def deferred_and_live_image(site):
    """The restored member jumps past its reservation, and restarts before its peer connects."""
    seen = create_with_event(site)
    a, b = site.a, site.b
    image = a.image()
    a.put("new")
    site.serves("old", EVENT, "new")  # Until the follower has published the write, it counts as unconfirmed there.
    site.stop()
    a.restore(image)
    a.start()
    soon("the restored member jumps", lambda: a.revision() > seen + 1)
    a.kill()
    start_in_order(site, "a")
    site.serves("old", EVENT, "new")
    require("the peer gives up no data", not b.kept_files())


def deferred_and_stop_while_waiting(site):
    """The leader gets no vote, so the watchdog's probe blocks until the leader stops."""
    seen = create_with_event(site, witness=True)
    a, b = site.a, site.b
    site.witness.kill()
    b.kill()
    a.becomes("waits")
    time.sleep(WATCHDOG_SECONDS + 1)
    a.stop()
    site.witness.start()
    a.start()
    a.becomes("leads alone")
    require("the deferred write is served", a.keys() == {"old", EVENT})
    require("the revision continues", a.revision() == seen)
    b.start()
    site.serves("old", EVENT)
    site.reports_nothing()


def deferred_and_leader_returns_alone(site):
    """The peer has the deferred write only in memory, so its kept file lacks it."""
    seen = create_with_event(site)
    a, b = site.a, site.b
    freeze(b.process)
    a.kill()
    a.start()
    soon("the leader jumps", lambda: a.revision() > seen)
    b.process.send_signal(signal.SIGCONT)
    site.serves("old")
    require("the kept file has the committed writes", site.kept_keys(b) == {"old"})
    require("the log reports the loss", "lacks the deferred writes" in b.log.read_text())
    require("the status reports the loss", "only in memory are lost" in json.dumps(b.status()))


def deferred_then_switched_off(site):
    """The reservation ends although the member no longer has the option."""
    seen = create_with_event(site)
    a, b = site.a, site.b
    b.kill()
    a.becomes("leads alone")
    b.flags = []
    b.start()
    site.lead(b)
    a.stop()
    b.becomes("leads alone")
    b.stop()
    b.start()
    require("the deferred write is served", b.keys() == {"old", EVENT})
    require("the revision continues", b.revision() == seen)


def promoted_hub(site):
    """A hub is promoted while it runs, after its peer has sent a write to a site under their common identity."""
    addresses = {name: site.new_address() for name in "ab"}
    site.flags = {name: ["--sync-listen", address] for name, address in addresses.items()}
    a, b = site.create(witness=True)
    shop = Member(site, "shop")
    shop.must("join", a.ask("site", "add", "shop", "--address", addresses["a"], "--address", addresses["b"])["token"])
    shop.start()

    def deliver(hub, name):
        hub.put(TWIN + PREFIX + name, name)
        eventually(f"the site receives {name}", lambda: name in values(shop, PREFIX))

    deliver(a, "before")
    sites = [member.directory / "sync/sites.txt" for member in (a, b)]
    soon("the follower knows the site", lambda: sites[0].read_bytes() == sites[1].read_bytes())
    freeze(a.process)
    b.becomes("leads alone")
    deliver(b, "from-b")
    b.kill()
    a.process.send_signal(signal.SIGCONT)
    a.becomes("waits")
    a.must("pair", "promote", "--force")
    deliver(a, "from-a")
    soon("the hub begins an incarnation without the site's help",
         lambda: "(sync/witness) is missing" in a.log.read_text())
    eventually("the site returns the peer's write", lambda: "from-b" in values(a, TWIN + PREFIX))
    require("the site keeps all writes", set(values(shop, PREFIX)) == {"before", "from-a", "from-b"})


def create_with_hub(site):
    """Returns the hub, which has received a first Event."""
    site.flags = {"a": ["--pair-light-writes"], "b": ["--pair-light-writes"]}
    hub = Hub(site)
    hub.start()
    site.create(witness=True, hub=hub)
    soon("the follower has the site's identity", (site.b.directory / "sync/site.pem").exists)
    site.lead(site.a)
    site.a.put(EVENT, core_object("Event"))
    delivers_events(site, hub)
    return hub


def events_of(member):
    return {key for key in member.keys() if key.startswith(EVENT)}


def delivers_events(site, hub):
    leader = site.in_sync()[0]
    leader.put("old")  # commits the deferred writes
    soon("the hub has the same Events as the pair", lambda: hub.events() == events_of(leader))


def deferred_at_a_site(site):
    """Both members crash, and the hub must not have a lost Event. Sync's own commits may save an Event, so the
    scenario repeats until one is lost."""
    hub = create_with_hub(site)
    for attempt in range(10):
        key, leader = f"{EVENT}.{attempt}", site.in_sync()[0]
        leader.put(key, core_object("Event"))
        seen = leader.revision()
        happens(lambda: key in hub.events(), 1 if attempt < 2 else 0)  # gives sync the time to send it too early
        site.crash()
        replicated = hub.events()
        hub.stop()  # so that it cannot return anything to the pair
        site.start()
        leader = site.in_sync()[0]
        kept = events_of(leader)
        require(f"the hub has only durable Events, but has {replicated - kept}", replicated <= kept)
        leader.put(key + ".next", core_object("Event"))
        require("no revision is reused", leader.revision() > seen)
        hub.start()
        delivers_events(site, hub)  # the hub would skip an Event with a reused dot
        site.reports_nothing()
        if key not in kept:
            return
    raise Failed("no Event was deferred")


def deferred_at_a_site_and_failover(site):
    """The new leader sends the Events that it had only in memory."""
    hub = create_with_hub(site)
    for number, change_leader in enumerate((site.fail_over, lambda: site.lead(site.in_sync()[1]))):
        site.in_sync()[0].put(f"{EVENT}.{number}", core_object("Event"))
        change_leader()
        soon("the hub has the deferred Event", lambda: f"{EVENT}.{number}" in hub.events())
    site.reports_nothing()


def deferred_at_an_idle_site(site):
    """No further write is needed to send a deferred Event."""
    hub = create_with_hub(site)
    time.sleep(WATCHDOG_SECONDS)  # lets sync finish its own commits
    site.a.put(EVENT + ".last", core_object("Event"))
    require("the hub gets the Event", happens(lambda: EVENT + ".last" in hub.events(), 120))


QUICK = """no_space ordinary_rejoins restored_witness clones_used_the_vote stale_member:safe stale_member:available
    deleted_database:a deleted_database:b old_image:a old_image:b old_image:a:copied old_image_accepts_writes
    old_image_meets_running_leader user_added_after_image both_copied:stopped both_copied:crashed
    snapshot_restore:a snapshot_restore:b deferred_and_both_crash:a deferred_and_both_crash:b deferred_expiry
    deferred_and_one_stops:leader deferred_and_one_stops:follower deferred_and_one_stops:clean deferred_and_live_image
    deferred_and_stop_while_waiting deferred_and_leader_returns_alone deferred_then_switched_off
    deferred_only_by_both:light-writes:light-writes deferred_only_by_both:pair-light-writes:light-writes
    deferred_only_by_follower deferred_at_a_site deferred_at_a_site_and_failover
    old_member_returns_during_replacement stopped_before_restart""".split()
LONG = "promoted_hub many_restarts stale_member:available:75 deferred_at_an_idle_site".split()

sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
