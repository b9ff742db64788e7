#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""put_back.py KEDGE [SCENARIO...] : a pair lists the writes of a database that is put back at one member.

tests/sync/hub/returns.py does the same for a site that has recovered from its hub. `old_member` needs an earlier
release in OLD_KEDGE.
"""
import collections
import json
import pathlib
import shutil
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import PREFIX, TWIN, Member, encode, old_program, run_all, start_hub, status, values  # noqa: E402

BULK = [f"bulk-{number}" for number in range(8)]  # needs several batches
KEPT_FILES_MAX = 1000


def configmap(name, text):
    return json.dumps({"apiVersion": "v1", "data": {"v": text}, "kind": "ConfigMap",
                       "metadata": {"name": name, "namespace": "shop", "uid": name}}, separators=(",", ":"))


def write(member, text, *names, prefix=PREFIX):
    for name in names:
        member.put(prefix + name, configmap(name, text))


def delete(member, name):
    eventually(f"{name} is deleted", lambda: member.call("kv/deleterange", key=encode(PREFIX + name)))


def copy_files(site, name):
    """Leaves both members stopped."""
    site.lead(site.a)
    site.stop()
    (site.directory / name).mkdir()
    for path in site.a.directory.glob("kedge.db*"):
        if path.name in ("kedge.db", "kedge.db-wal"):
            shutil.copy(path, site.directory / name)


def put_files(member, name):
    member.delete_database()
    shutil.copytree(member.directory.parent / name, member.directory, dirs_exist_ok=True)
    member.directory.chmod(0o700)


def entries(site, *flags):
    return site.in_sync()[0].ask("conflicts", "list", *flags).get("conflicts", [])


def listed(site):
    return collections.Counter((entry["key"].split("/")[-1], entry["state"]) for entry in entries(site))


def lose_writes(site, loss):
    """Leaves the pair stopped, with the rescued files at a. Returns what the pair serves, and what it must list."""
    a, b = site.create()
    write(a, "old", "edited", "dropped", "deleted", "changed-later", "untouched")
    copy_files(site, "older")
    site.start()
    write(a, "overwritten", "created")
    write(a, "rescued", "created", "edited", "same")
    write(a, "x" * 100_000, *BULK)
    delete(a, "dropped")
    a.put("/plain/empty")
    a.call("lease/grant", ID=1, TTL=600)
    a.call("kv/put", key=encode("/plain/leased"), lease=1)
    copy_files(site, "rescued")
    expected = {(name, "closed") for name in ("created", "edited", "empty", *BULK)} | {("dropped", "resent")}
    if loss == "older":
        for member in a, b:
            put_files(member, "older")
    else:  # Without a common history, every difference is listed.
        a.delete_database()
        b.delete_database()
        a.start()
        a.becomes("waits")
        a.must("pair", "promote", "--force")
        write(a, "old", "edited", "dropped", "untouched")
        a.stop()
        expected |= {(name, "closed") for name in ("old", "deleted", "changed-later")}
    site.start()
    write(a, "rescued", "same")
    write(a, "later", "changed-later")
    delete(a, "deleted")
    served = values(a, "/")
    site.lead(a)
    site.stop()
    put_files(a, "rescued")
    return served, expected


def check(site, served, expected):
    for _ in range(2):
        leader, follower = site.in_sync()
        require("the pair serves what it served before", values(leader, "/") == served)
        found = listed(site)
        require(f"each write is listed once: {found}", found == dict.fromkeys(expected, 1))
        site.lead(follower)
    require("the database is saved too", site.a.kept_files())
    for entry in entries(site):
        if entry["key"].endswith(("created", "edited", "empty")):
            site.in_sync()[0].must("conflicts", "restore", entry["id"])
    require("the writes can be restored", "/plain/empty" in site.a.keys() and all(
        values(site.a, PREFIX)[name] == configmap(name, "rescued") for name in ("created", "edited")))


def put_back(site, loss):
    outcome = lose_writes(site, loss)
    site.start()
    check(site, *outcome)


def lost_value(site):
    """Both members lose a value, and a client replaces its placeholder. The histories stay equal."""
    a, b = site.create()
    write(a, "DOOMED", "edited")
    write(a, "intact", "untouched")
    site.lead(b)
    copy_files(site, "rescued")
    for member in a, b:
        path = member.directory / "kedge.db"
        path.write_bytes(path.read_bytes().replace(b"DOOMED", b"######"))
    a.start()
    b.start()
    eventually("both members have repaired their databases",
               lambda: all(list(member.directory.glob("kedge.db.corrupt-*")) for member in (a, b)))
    write(a, "later", "edited")
    site.lead(a)
    site.stop()
    put_files(a, "rescued")
    site.start()
    require(f"only the lost value is listed: {listed(site)}", listed(site) == {("edited", "closed"): 1})
    require("the database is saved once", len(a.kept_files()) == 1)
    site.in_sync()[0].must("conflicts", "restore", entries(site)[0]["id"])
    require("the value can be restored", values(a, PREFIX)["edited"] == configmap("edited", "DOOMED"))


def repeated(site):
    """The member sends its writes again after each kill, because it cannot save its database."""
    outcome = lose_writes(site, "older")
    a, b = site.a, site.b
    obstacles = [a.directory / f"kedge.db.apart-{number + 1}" for number in range(KEPT_FILES_MAX)]
    for path in obstacles:
        path.touch()
    b.start()
    for killed in [a], [a, b]:
        a.start()
        eventually("the member has sent its writes", lambda: "cannot-save" in a.conditions())
        for member in killed:
            member.kill()
    for path in obstacles:
        path.unlink()
    site.start()
    check(site, *outcome)


def killed(site, name):
    """Kills one member later and later, while the leader commits slowly.

    The last kill can come just after the members are in sync. Either of them may lead then.
    """
    outcome = lose_writes(site, "older")
    site.b.flags = ["--commit-delay=100ms"]
    site.a.start()
    site.b.start()

    def roles():
        return {site.a.role(), site.b.role()}
    for number in range(1, 16):
        eventually("the leader is known", lambda: all(found := roles()) and found & {"leads alone", "leads"})
        if happens(lambda: "follows" in roles(), number / 10):
            break
        getattr(site, name).kill()
        getattr(site, name).start()
    site.in_sync()
    check(site, *outcome)


def promoted(site):
    """The member with the rescued files leads too. Its later write is merged, and the rescued ones are listed."""
    served, expected = lose_writes(site, "older")
    a, b = site.a, site.b
    for member in b, a:
        member.start()
        member.becomes("waits")
        member.must("pair", "promote", "--force")
        member.put(f"/plain/{member.directory.name}", "x")
        served[f"plain/{member.directory.name}"] = "x"
        member.stop()
    a.start()
    b.start()
    loser = site.in_sync()[1]
    require("the writes of both promotions are served", {"/plain/a", "/plain/b"} <= loser.keys())
    rescued = values(loser, PREFIX)["edited"] == configmap("edited", "rescued")
    require(f"the other history is listed: {listed(site)}",
            listed(site).keys() >= ({("changed-later", "closed")} if rescued else expected))


def rollback(site, history):
    """An older copy has nothing new, although the pair has changed all its objects."""
    hub = start_hub(site) if history == "recovered" else None
    a, b = site.create(hub=hub)
    write(a, "old", "edited", "deleted")
    if hub:  # The site stores the hub's acknowledgment with the next change that it receives.
        eventually("the hub has the objects", lambda: len(values(hub, TWIN + PREFIX)) == 2)
        eventually("the site is in sync", lambda: [peer["state"] for peer in status(a)["peers"]] == ["even"])
        write(hub, "old", "from-hub", prefix=TWIN + PREFIX)
        eventually("the site has the hub's object", lambda: "from-hub" in values(a, PREFIX))
    copy_files(site, "older")
    if hub:
        a.delete_database()
        b.delete_database()
    site.start()
    write(a, "later", "edited")
    delete(a, "deleted")
    for _ in range(70 if history == "forgotten" else 0):  # A database remembers 64 terms.
        site.lead(site.in_sync()[1])
    site.lead(a)
    site.stop()
    put_files(a, "older")
    site.start()
    require(f"no object is listed: {listed(site)}", {name for name, _ in listed(site)} <= ({"old"} if hub else set()))
    require("the deleted object stays deleted", "deleted" not in values(a, PREFIX))


def undone(site):
    """The writes after a snapshot that an operator restores are only saved."""
    a, b = site.create()
    a.must("snapshot", "save", site.directory / "snapshot")
    write(a, "undone", "one", "two")
    site.stop()
    a.must("snapshot", "restore", site.directory / "snapshot", "--replace", "--peer-is-stopped")
    site.start()
    require("nothing is listed", not listed(site) and b.kept_files())


def hub_pair(site):
    """The hub lists a write to a twin that its site has never received."""
    address = site.new_address()
    site.flags = {"a": ["--sync-listen", address], "b": ["--sync-listen", site.new_address()]}
    a, b = site.create()
    shop = Member(site, "shop")
    shop.must("join", a.ask("site", "add", "shop", "--address", address)["token"])
    shop.start()
    write(a, "old", "edited", prefix=TWIN + PREFIX)
    eventually("the site has the object", lambda: values(shop, PREFIX))
    shop.stop()
    copy_files(site, "older")
    site.start()
    write(a, "rescued", "created", prefix=TWIN + PREFIX)
    copy_files(site, "rescued")
    for member in a, b:
        put_files(member, "older")
    site.start()
    site.lead(a)
    site.stop()
    put_files(a, "rescued")
    site.start()
    found = [entry for entry in entries(site, "--site", "shop") if entry["key"].startswith("configmaps/")]
    require(f"the write is listed: {found}", len(found) == 1)
    site.in_sync()[0].must("conflicts", "restore", found[0]["id"], "--site", "shop")
    site.lead(a)
    shop.start()
    eventually("the site gets the restored object", lambda: "created" in values(shop, PREFIX))


def old_member(site, name):
    """Nothing is listed, but the database is saved."""
    program = old_program()
    served, _ = lose_writes(site, "older")
    getattr(site, name).program = program
    site.start()
    require("the pair serves what it served before", values(site.a, "/") == served)
    require("the file has the writes", PREFIX + "created" in site.kept_keys(site.a))


SCENARIOS = """put_back:older put_back:missing lost_value repeated killed:a killed:b promoted rollback:shared
    rollback:recovered rollback:forgotten undone hub_pair old_member:a old_member:b""".split()

if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS, parallel=4))
