#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""disclosure.py KEDGE [SCENARIO...] : kedge reports what it drops, may have brought back, or cannot see."""
import json
import pathlib
import signal
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import (KEDGE, PREFIX, TWIN, Etcd, Member, alerts, encode, metric, run_all, start_hub,  # noqa: E402
                      status)

RULES = """
rules:
  - {key: configmaps, flow: never}
  - {key: configmaps/shop, flow: both}
namespaces:
  - {namespace: "pay*", flow: never}
  - {namespace: pay-public, flow: both}
  - {namespace: inbound, flow: down}
gates:
  secrets: never
"""
HIDDEN = ["events -A", "pods -n pay", "pods -n payroll", "namespaces pay", "configmaps -n other", "secrets -n shop",
          "pods -n outbound"]
VISIBLE = ["pods -n shop", "pods -n pay-public", "pods -n inbound", "configmaps -n shop", "nodes", "events -n outbound"]


def config_map(text):
    return json.dumps({"kind": "ConfigMap", "apiVersion": "v1", "metadata": {"name": "a", "uid": "1"},
                       "data": {"x": text}}, separators=(",", ":"))


def in_sync(shop):
    eventually("the site is in sync", lambda: [row["state"] for row in status(shop).get("peers", [])] == ["even"])


def connect(site, hub, *flags):
    shop = Member(site, "shop")
    shop.flags = flags
    hub.invite(shop)
    shop.start()
    shop.put(PREFIX + "first", config_map(""))
    in_sync(shop)
    return shop


def pause(shop):
    shop.must("pause")
    eventually("the site disconnects", lambda: status(shop)["peers"][0]["state"] == "not linked")


def resume(shop):
    shop.must("resume")
    in_sync(shop)


def rollback(site):
    """The hub can prove that it has seen the old write, but not whether it has seen the new one."""
    hub = start_hub(site)
    shop = connect(site, hub)
    pause(shop)
    shop.put(PREFIX + "revoked", config_map(""))
    shop.kill()
    image = shop.image()
    shop.start()
    for name in "abc":
        shop.put(PREFIX + name, config_map(""))
    resume(shop)
    eventually("the hub deletes the object",
               lambda: hub.call("kv/deleterange", key=encode(TWIN + PREFIX + "revoked")).get("deleted"))
    shop.kill()
    shop.restore(image)
    shop.start()
    shop.put(PREFIX + "new", config_map(""))
    resume(shop)
    eventually("the new write arrives", lambda: TWIN + PREFIX + "new" in hub.keys())
    require("the deleted object does not return", TWIN + PREFIX + "revoked" not in hub.keys())
    rows = hub.ask("conflicts", "list")["conflicts"]
    listed = {row["key"].split("/")[-1] for row in rows if row["state"] == "resent"}
    require(f"the hub lists the unproven writes: {listed}", listed == {"new"})
    require("the hub explains one", "resent" in hub.ask("conflicts", "show", "configmaps/shop/new"))
    eventually("the metric counts them", lambda: metric(hub, "kedge_resent_reports_total") == len(listed))
    require("the status has a notice", "KedgeWritesResent" in {row["alert"] for row in status(hub)["problems"]})


def write_large(member, letter, size=1000000):
    for number in range(20):
        member.put(f"{PREFIX}{number}", config_map(letter * size))


def reports_overflow(member):
    return "KedgeConflictJournalFull" in alerts(member) and metric(member, "kedge_conflict_journal_overflows_total")


def full_journal(site):
    hub = start_hub(site)
    shop = connect(site, hub)
    write_large(shop, "a", 1)
    eventually("the objects arrive", lambda: TWIN + PREFIX + "19" in hub.keys())
    pause(shop)
    write_large(shop, "b")
    hub.call("kv/deleterange", key=encode(TWIN + PREFIX + "0"), range_end=encode(TWIN + PREFIX + ":"))
    require("nothing is reported yet", "KedgeConflictJournalFull" not in alerts(hub) | alerts(shop))
    resume(shop)
    eventually("the site reports the overflow", lambda: reports_overflow(shop))


def full_journal_of_pair(site):
    a, b = site.create()
    b.stop()
    write_large(a, "a")
    a.stop()
    b.start()
    b.becomes("waits")
    b.must("pair", "promote", "--force")
    write_large(b, "b")
    a.start()
    eventually("a member reports the overflow", lambda: reports_overflow(a) or reports_overflow(b))


def query(store, words):
    return subprocess.run([KEDGE, "get", *words.split(), "--endpoints", store.address, "-o", "json"], text=True,
                          capture_output=True, timeout=60)


def local_rules(site, kind):
    hub_rules = site.directory / "hub.yaml"
    hub_rules.write_text("namespaces: [{namespace: outbound, flow: down}]")
    if kind == "etcd":
        store = Etcd(site, "etcd")
        store.start()
        hub = start_hub(site, "--sync-etcd", store.address, "--sync-rules", hub_rules)
        eventually("the hub can use etcd", lambda: status(hub).get("etcd") == "good")
    else:
        store = hub = start_hub(site, "--sync-rules", hub_rules)
    rules = site.directory / "rules.yaml"
    rules.write_text(RULES)
    shop = connect(site, hub, "--sync-rules", rules)
    eventually("the twin has data", lambda: query(store, "nodes").returncode == 0)
    shop.stop()
    hub.stop()
    hub.start()
    eventually("the hub is back", lambda: status(hub) and query(store, "nodes").returncode == 0)
    for words in HIDDEN + VISIBLE:
        done = query(store, words)
        require(f"get {words} exits with {done.returncode}: {done.stderr}", done.returncode == (words in HIDDEN))
    require("a partial result can be allowed", query(store, "pods -A --allow-partial").returncode == 0)
    shop.start()
    in_sync(shop)
    rules.write_text("profile: twin\n")
    shop.process.send_signal(signal.SIGHUP)
    eventually("the hub learns of a reload", lambda: query(store, "pods -n pay").returncode == 0)
    for words, warns in ("secrets -n kube-system", True), ("secrets -n shop", False):
        done = query(store, words)
        require(f"get {words} succeeds: {done.stderr}", not done.returncode and ("credentials" in done.stderr) == warns)


def held_deletion(site):
    def warns():
        return "holds changes" in hub.command("site", "replace", "shop", "--dry-run").stderr

    hub = start_hub(site)
    shop = connect(site, hub)
    namespace = TWIN + "/registry/namespaces/pay"
    for key in "/registry/configmaps/pay/a", "/registry/namespaces/pay":
        shop.put(key, config_map(""))
    eventually("the namespace arrives", lambda: hub.call("kv/range", key=encode(namespace)).get("kvs"))
    require("a site without held changes gets no warning", not warns())
    hub.call("kv/deleterange", key=encode(namespace))
    eventually("a replacement warns of the held deletion", warns)


SCENARIOS = ["local_rules:etcd", "local_rules:sqlite", "full_journal", "full_journal_of_pair", "rollback",
             "held_deletion"]
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
