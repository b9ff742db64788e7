#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""recovery.py KEDGE [--long | SCENARIO...] : a site and its hub recover lost data from each other."""
import json
import os
import pathlib
import re
import subprocess
import sys
import urllib.error

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import PATIENCE_S, eventually, happens, require  # noqa: E402
from machines import (HTTP, KEDGE, PREFIX, TWIN, Member, alerts, encode, run_all, single,  # noqa: E402
                      start_hub, status, values)

PAGE_BYTES = 2048
HOLD = "profile: twin\ngates:\n  on-reconnect: hold\n"
CONTROLLER_KEY = "/registry/serviceaccounts/kube-system/default"


def configmap(name, text):
    return json.dumps({"apiVersion": "v1", "data": {"v": text}, "kind": "ConfigMap",
                       "metadata": {"name": name, "namespace": "shop", "uid": name}}, separators=(",", ":"))


def write(member, name, text):
    member.put(member.prefix + name, configmap(name, text))


def delete(member, name):
    member.call("kv/deleterange", key=encode(member.prefix + name))


def end_page(member):
    """Keeps the rows before and after it on different pages."""
    for _ in range(3):
        member.put("filler", "x" * 1200)


def objects(member):
    return {name: json.loads(value).get("data", {}).get("v") for name, value in values(member, member.prefix).items()}


def serve(expected, *members):
    for member in members:
        if not happens(lambda: objects(member) == expected):
            require(f"{member.directory.name} serves {expected}, not {objects(member)}", False)


def start(*members):
    for member in members:
        member.start()
        eventually("the server runs", lambda: status(member))


def destroy(member, *texts, whole_page=True):
    """Overwrites every occurrence of the texts in the database of a stopped server.

    A text in capitals marks rows. Its copy in a deleted object stays, because that page has the sync records too."""
    path = member.directory / "kedge.db"
    content = path.read_bytes()
    with open(path, "r+b") as file:
        for text in texts:
            require(f"the database contains {text}", text.encode() in content)
            for found in re.finditer(text.encode(), content):
                page = found.start() // PAGE_BYTES * PAGE_BYTES
                if text.isupper() and b"deleted:\0" in content[page:page + PAGE_BYTES]:
                    continue
                file.seek(page if whole_page else found.start())
                file.write(b"#" * (PAGE_BYTES if whole_page else len(text)))


def connect(site, rules=None, registry="/registry"):
    hub, shop = start_hub(site), Member(site, "shop")
    hub.prefix, shop.prefix = TWIN + PREFIX, PREFIX.replace("/registry", registry)
    if rules:
        (site.directory / "rules.yaml").write_text(rules)
        shop.flags = ["--sync-rules", site.directory / "rules.yaml"]
    hub.invite(shop)
    start(shop)
    for name in "default", "kube-system":
        shop.put(f"{registry}/namespaces/{name}", json.dumps({"apiVersion": "v1", "kind": "Namespace"}))
    write(shop, "first", "1")
    serve({"first": "1"}, hub)
    eventually("the site is in sync", lambda: status(shop)["peers"][0]["state"] == "even")
    return hub, shop


def converge(hub, shop, expected):
    """A later write in each direction shows that no deletion is still on its way."""
    serve(expected, shop, hub)
    write(shop, "up", "1")
    serve({**expected, "up": "1"}, hub)
    write(hub, "down", "1")
    serve({**expected, "up": "1", "down": "1"}, shop, hub)


def pending(shop):
    return set(re.findall(r"configmaps/shop/([\w-]+)", shop.must("pending", "list", "--output", "json")))


def waits(shop):
    eventually("the site reports the wait", lambda: "KedgeCannotCommit" in alerts(shop))
    require("a read does not succeed", not happens(
        lambda: HTTP.open(f"http://{shop.address}/v3/kv/range", b'{"key":"AA=="}', 0.5), 0.5))


def advice_for(member, alert):
    eventually(f"the server reports {alert}", lambda: alert in alerts(member))
    return next(problem["do"] for problem in status(member)["problems"] if problem["alert"] == alert)


def follow_advice(shop, word, snapshot=""):
    advice = advice_for(shop, "KedgeCannotCommit")
    require("a restore comes last, with a warning", re.search("--accept-loss.*drops all later.*restore", advice))
    command = next(command for command in re.findall("`(.*?)`", advice) if word in command)
    shop.stop()
    subprocess.run(command.replace("SNAPSHOT", str(snapshot)), shell=True, check=True, stdout=subprocess.DEVNULL, env={
        "PATH": f"{os.path.dirname(KEDGE)}:{os.environ['PATH']}", "ETCD_DATA_DIR": str(shop.directory)})
    start(shop)


def diverge(victim, peer):
    """Stops both. The rows with the word DOOMED have reached the peer, and the last changes have not."""
    for name in "updated", "stale":
        write(peer, name, "old")
    write(peer, "deleted", "old")
    write(victim, "gone", "old")
    expected = {"first": "1", "updated": "old", "stale": "old", "deleted": "old", "gone": "old"}
    serve(expected, victim, peer)
    end_page(victim)
    write(victim, "own", "DOOMED")
    delete(victim, "gone")
    write(victim, "stale", "DOOMED")
    write(peer, "foreign", "DOOMED")
    del expected["gone"]
    expected.update(own="DOOMED", stale="DOOMED", foreign="DOOMED")
    serve(expected, victim, peer)
    end_page(victim)
    peer.stop()
    write(victim, "updated", "new")
    write(victim, "created", "new")
    delete(victim, "deleted")
    delete(victim, "first")
    victim.stop()
    del expected["deleted"], expected["first"]
    return {**expected, "updated": "new", "created": "new"}


def lost_rows(site, where, *texts):
    hub, shop = connect(site)
    victim, peer = (hub, shop) if where == "hub" else (shop, hub)
    expected = diverge(victim, peer)
    destroy(victim, *texts)
    start(victim)
    if victim is shop:
        waits(shop)
    else:
        hub.put("other", "The hub's clients do not wait.")
    victim.kill()
    start(hub, shop)
    converge(hub, shop, expected)
    require("the loss is reported", (victim.directory / "kedge.loss").exists())
    conflicts = victim.must("conflicts", "list", "--output", "json", *["--site", "shop"] * (victim is hub))
    require("there is no conflict", "shop/" not in conflicts)


def deletion_without_its_object(site):
    """The row of an object from the hub is lost, and the row of its deletion is intact."""
    hub, shop = connect(site)
    expected = diverge(shop, hub)
    start(shop)
    delete(shop, "foreign")
    shop.stop()
    destroy(shop, "DOOMED")
    start(hub, shop)
    del expected["foreign"]
    converge(hub, shop, expected)


def accepted_loss(site):
    hub, shop = connect(site)
    expected = diverge(shop, hub)
    destroy(shop, "DOOMED")
    start(shop)
    refusal = shop.command("snapshot", "save", site.directory / "saved")
    require("a snapshot is refused with the cause", refusal.returncode and "has lost data" in refusal.stderr)
    follow_advice(shop, "--accept-loss")
    eventually("clients are served", lambda: objects(shop))
    delete(shop, "updated")
    shop.call("kv/compaction", revision=shop.revision(), physical=True)
    shop.stop()
    start(hub, shop)
    del expected["updated"]
    converge(hub, shop, expected)


def both_lose_rows(site):
    """Each side loses an object and a deletion that the other side has. One intact deletion is unsent."""
    hub, shop = connect(site)
    expected = {"first": "1"}
    for text in "AT-HUB", "AT-SHOP", "last":
        write(shop, "gone-" + text.lower(), "1")
        serve({**expected, "gone-" + text.lower(): "1"}, hub)
        end_page(hub)
        end_page(shop)
        write(shop, text.lower(), text)
        serve({**expected, "gone-" + text.lower(): "1", text.lower(): text}, hub)
        delete(shop, "gone-" + text.lower())
        write(shop, text.lower(), text + "2")
        expected[text.lower()] = text + "2"
        serve(expected, hub)
        end_page(hub)
        end_page(shop)
    hub.stop()
    delete(shop, "first")
    del expected["first"]
    shop.stop()
    for member in shop, hub:
        destroy(member, "AT-" + member.directory.name.upper())
    start(hub, shop)
    eventually("clients are served", lambda: objects(shop))
    require("the site shows no deleted object", objects(shop) == expected)
    converge(hub, shop, expected)


def no_loss(site):
    """The repair drops history that the hub has not read."""
    hub, shop = connect(site)
    expected = diverge(shop, hub)
    start(shop)
    write(shop, "created", "SUPERSEDED")
    write(shop, "created", "new")
    shop.stop()
    destroy(shop, "SUPERSEDED", whole_page=False)
    shop.must("repair")
    start(shop)
    serve(expected, shop)
    start(hub)
    converge(hub, shop, expected)
    require("no loss is reported", not (shop.directory / "kedge.loss").exists())


def fails_to_read(member, name):
    try:
        return not member.call("kv/range", key=encode(member.prefix + name))
    except urllib.error.HTTPError:
        return True


def lost_values(site, where):
    hub, shop = connect(site)
    victim, peer = (hub, shop) if where == "hub" else (shop, hub)
    expected = diverge(victim, peer)
    destroy(victim, "DOOMED", whole_page=False)
    victim.command("repair")
    start(victim)
    write(victim, "offline", "1")
    require("the key does not look deleted", fails_to_read(victim, "own"))
    require("the advice names the peer first",
            re.search("from its hub.*--accept-loss", advice_for(victim, "KedgeDataDamaged")))
    start(peer)
    converge(hub, shop, {**expected, "offline": "1"})
    require("no loss is reported", not (victim.directory / "kedge.loss").exists())


def lost_value_in_sync(site):
    hub, shop = connect(site)
    write(shop, "lost", "DOOMED")
    serve({"first": "1", "lost": "DOOMED"}, hub)
    shop.stop()
    destroy(shop, "DOOMED", whole_page=False)
    start(shop)
    converge(hub, shop, {"first": "1", "lost": "DOOMED"})
    require("no divergence is reported", "hashes differ" not in shop.log.read_text() + hub.log.read_text())


def lost_value_and_later_rows(site):
    """The hub's object is newer than the placeholder, although the vector has its dots."""
    hub, shop = connect(site)
    end_page(shop)
    write(shop, "again", "PLACEHOLDER")
    end_page(shop)
    shop.put("filler", "DOOMED" * 200)
    delete(shop, "again")
    write(shop, "again", "DOOMED")
    end_page(shop)
    serve({"first": "1", "again": "DOOMED"}, hub)
    shop.stop()
    destroy(shop, "PLACEHOLDER", whole_page=False)
    destroy(shop, "DOOMED")
    start(shop)
    converge(hub, shop, {"first": "1", "again": "DOOMED"})


def unsent_values(site):
    hub, shop = connect(site)
    write(shop, "replaced", "old")
    serve({"first": "1", "replaced": "old"}, hub)
    hub.stop()
    delete(shop, "replaced")
    for name in "first", "replaced", "only-here":
        write(shop, name, "DOOMED")
    write(shop, "intact", "1")
    shop.stop()
    destroy(shop, "DOOMED", whole_page=False)
    shop.command("repair")
    start(hub, shop)
    serve({"first": "1", "replaced": "old", "intact": "1"}, hub)
    eventually("the older version is reported", lambda: "older" in (shop.directory / "kedge.loss").read_text())
    require("nothing is revived or deleted", fails_to_read(shop, "replaced") and fails_to_read(shop, "only-here"))
    delete(shop, "replaced")
    shop.stop()
    shop.must("repair", "--give-up", PREFIX + "only-here")
    start(shop)
    converge(hub, shop, {"first": "1", "intact": "1"})


def given_up(site):
    hub, shop = connect(site)
    write(shop, "lost", "DOOMED")
    serve({"first": "1", "lost": "DOOMED"}, hub)
    hub.stop()
    shop.stop()
    destroy(shop, "DOOMED", whole_page=False)
    shop.must("repair", "--give-up", PREFIX + "lost")
    start(shop)
    serve({"first": "1"}, shop)
    start(hub)
    converge(hub, shop, {"first": "1", "lost": "DOOMED"})


def lost_database(site, how, remedy, registry="/registry"):
    hub, shop = connect(site, registry=registry)
    shop.must("snapshot", "save", site.directory / "saved")
    write(hub, "second", "2")
    serve({"first": "1", "second": "2"}, shop)
    hub.stop()
    shop.stop()
    path = shop.directory / "kedge.db"
    if how == "missing":
        path.unlink()
    else:
        path.write_bytes(bytes(path.stat().st_size if how == "zeroed" else 0))
    start(shop)
    waits(shop)
    if remedy != "hub":
        follow_advice(shop, remedy, site.directory / "saved")
        eventually("the wait ends", lambda: "KedgeCannotCommit" not in alerts(shop))
        require("the site serves without its hub", remedy != "restore" and not objects(shop) or objects(shop)["first"])
    start(hub)
    converge(hub, shop, {"first": "1", "second": "2"})


def lost_file_after_crash(site, name):
    hub, shop = connect(site)
    shop.kill()
    (shop.directory / name).unlink()
    hub.stop()
    start(shop)
    require("the site does not serve an empty cluster", "KedgeCannotCommit" in alerts(shop) or objects(shop))
    start(hub)
    converge(hub, shop, {"first": "1"})


def hold_changes(site):
    hub, shop = connect(site, HOLD)
    end_page(shop)
    write(hub, "changed", "DOOMED")
    serve({"first": "1", "changed": "DOOMED"}, shop)
    end_page(shop)
    shop.stop()
    write(hub, "changed", "new")
    delete(hub, "first")
    start(shop)
    eventually("the changes are held", lambda: pending(shop) == {"first", "changed"})
    shop.stop()
    return hub, shop


def lost_holds(site):
    hub, shop = hold_changes(site)
    destroy(shop, "held/")
    start(shop)
    serve({"first": "1", "changed": "DOOMED"}, shop)
    require("the changes are still held", pending(shop) == {"first", "changed"})
    shop.must("pending", "approve", "--all")
    converge(hub, shop, {"changed": "new"})


def lost_behind_hold(site, what):
    hub, shop = hold_changes(site)
    destroy(shop, 'DOOMED"},"kind', whole_page=what == "row")
    shop.command("repair")
    shop.log.write_text("")
    start(shop)
    eventually("both groups are compared", lambda: shop.log.read_text().count("full resync completed") >= 2)
    if what == "row":
        waits(shop)
    else:
        require("the held change is not served", fails_to_read(shop, "changed"))
    shop.must("pending", "approve", "--all")
    converge(hub, shop, {"changed": "new"})


def passed_gate(site):
    """What clients had before the loss is not held again."""
    hub, shop = connect(site, HOLD)
    end_page(shop)
    write(hub, "lost", "DOOMED")
    serve({"first": "1", "lost": "DOOMED"}, shop)
    end_page(shop)
    shop.stop()
    write(hub, "first", "2")
    destroy(shop, "DOOMED")
    start(shop)
    serve({"first": "1", "lost": "DOOMED"}, shop)
    require("the new change is held", pending(shop) == {"first"})


def lost_users(site, what):
    server = single(site)
    server.put("key")
    server.stop()
    older = (server.directory / "kedge.db").read_bytes()
    start(server)
    server.put("key")
    server.call("auth/user/add", name="root", password="secret")
    server.call("auth/user/grant", user="root", role="root")
    server.call("auth/enable")
    server.stop()
    if what == "database":
        server.delete_database()
    elif what == "tail":
        (server.directory / "kedge.db").write_bytes(older)
    else:
        destroy(server, "users")
    if what == "copy":
        (server.directory / "kedge.users").write_bytes(bytes(4))
    if what in ("copy", "database"):
        server.start()
        require("the server does not start", server.process.wait(PATIENCE_S) == 4)
        server.must("repair", "--accept-loss")
    start(server)
    server.prefix = ""
    require("authentication is on if the copy is intact", fails_to_read(server, "key") == (what != "copy"))


def fleet_hub(site):
    hub, shop = connect(site)
    hub.put("/sites.fleet/rules", "profile: twin")
    diverge(hub, shop)
    destroy(hub, "DOOMED")
    hub.start()
    require("the hub leaves the decision to an operator", hub.process.wait(PATIENCE_S) == 4)


def controller_restart(site, what):
    """A controller manager exits after 12 s without its Lease."""
    hub, shop = connect(site)
    shop.put(CONTROLLER_KEY, "{}")
    shop.launcher, request = ["env", f"RUNTIME_DIRECTORY={site.directory}"], site.directory / "restart-controllers"
    shop.stop()
    older = (shop.directory / "kedge.db").read_bytes()
    start(shop)
    write(shop, "owner", "1")
    serve({"first": "1", "owner": "1"}, hub)
    shop.stop()
    (shop.directory / "kedge.db").write_bytes(older if what == "tail" else b"")
    require("an ordinary start requests nothing", not request.exists())
    shop.start()
    require("no client is served before it has exited", not happens(
        lambda: HTTP.open(f"http://{shop.address}/v3/kv/range", b'{"key":"AA=="}', 0.5), 12))
    converge(hub, shop, {"first": "1", "owner": "1"})
    require("the server has requested the restart", request.exists())
    require("the report covers a controller manager without a Lease",
            "restart kube-controller-manager" in (shop.directory / "kedge.loss").read_text())


QUICK = """lost_rows:site:DOOMED lost_rows:hub:DOOMED lost_rows:site:DOOMED:clock/:identity deletion_without_its_object
accepted_loss no_loss lost_values:site unsent_values given_up lost_database:missing:hub lost_database:empty:restore
lost_database:zeroed:accept-loss lost_holds lost_behind_hold:row lost_behind_hold:value passed_gate lost_users:record
lost_users:copy lost_users:tail lost_users:database fleet_hub""".split()
LONG = """both_lose_rows controller_restart:tail controller_restart:database lost_values:hub
lost_rows:hub:clock/:identity lost_database:missing:hub:/k0s lost_file_after_crash:kedge.db
lost_file_after_crash:kedge.db-wal lost_value_in_sync lost_value_and_later_rows""".split()

if __name__ == "__main__":
    sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
