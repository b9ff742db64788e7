#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""views.py KEDGE [--long | SCENARIO...] : under each fault, all views show the same problems, and then none again.

The views are the status as JSON and as text, its exit status, the status page, the doctor, the metrics and the Site
object, at the site and at every hub.
"""
import json
import re
import shutil
import subprocess
import sys
import time

from lib import Date
from checks import Failed, eventually, happens, require
from machines import (HTTP, KEDGE, Etcd, Hub, Member, alerts, encode, get, is_healthy, run_all, single, status, values)
from ports import free_address

CRITICAL, WARNING = "critical", "warning"


def serious(problems):
    return {entry["alert"]: entry["severity"] for entry in problems if entry["severity"] in (CRITICAL, WARNING)}


def exported(server, metric):
    pattern = rf'^{metric}{{.*problem="(\w+)",severity="(critical|warning)"'
    return dict(re.findall(pattern, get(server, "metrics"), re.M))


def site_object(hub):
    found = json.loads(values(hub, "/registry/kedge.dev/sites/").get("shop", "{}")).get("status", {})
    healthy = [entry["status"] for entry in found.get("conditions", []) if entry["type"] == "Healthy"]
    return set(found.get("problems", [])), "".join(healthy)


def views(server, own, of_site):
    """Yields the name of each view, what it shows, and what it should show. The expensive views come last."""
    both = own | of_site
    yield "kedge_problem", exported(server, "kedge_problem"), own
    with HTTP.open(server.page + "/status.json", timeout=10) as response:
        page = json.load(response)
    yield "page", serious(page["troubles"]), own
    yield "page of sites", serious(entry for row in page.get("sites", []) for entry in row["troubles"]), of_site
    if isinstance(server, Hub):
        yield "Site object", site_object(server)[0], set(of_site)
    problems = status(server).get("problems", [])
    yield "status", serious(problems), both
    yield "status without duplicates", sum(entry["alert"] in both for entry in problems), len(both)
    text = server.command("status", "--check")
    yield "--check", text.returncode, int(bool(both))
    yield "text", set(re.findall(r"(?:critical|warning): .*?\((Kedge\w+)\)", text.stdout, re.S)), set(both)
    doctor = server.command("doctor", "--output", "json")
    findings = {(entry.get("alert"), entry.get("mend")) for entry in json.loads(doctor.stdout)["findings"]}
    # The doctor checks its own machine again, so it cannot repeat a finding that the test has made up.
    passed_on = [entry for entry in problems if entry["alert"] in both and ("site" in entry or "source" not in entry)]
    yield "missing in doctor", {(entry["alert"], entry["do"]) for entry in passed_on} - findings, set()
    if CRITICAL in serious(passed_on).values():
        yield "doctor's exit status", doctor.returncode, 1


def agree(server, own=None, of_site=None):
    different = ["no answer"]

    def compare():
        different[0] = next((view for view in views(server, own or {}, of_site or {}) if view[1] != view[2]), None)
        return not different[0]
    if not happens(compare, pause_s=0.5):
        raise Failed(f"the views of {server.directory.name} agree: {different[0]}")


def with_page(server):
    server.page = "http://" + free_address()
    server.flags = [*server.flags, "--listen-admin-urls", server.page]
    return server


def new_hub(site, name, *flags):
    hub = with_page(Hub(site))
    hub.directory, hub.log = site.directory / name, site.directory / f"{name}.log"
    hub.flags += flags
    hub.start()
    eventually("the hub runs", lambda: status(hub))
    return hub


class World:
    """A site, and either a hub with its own database or two hubs on an etcd."""

    def __init__(self, site, store):
        if store == "etcd":
            self.etcd = Etcd(site, "etcd")
            self.etcd.start()
            flags = ["--sync-etcd", "http://" + self.etcd.address]
            self.hubs = [new_hub(site, "hub", *flags)]
            eventually("the hub is ready", lambda: get(self.hubs[0], "readyz"))
            self.hubs.append(new_hub(site, "other", *flags, "--sync-ca", self.hubs[0].directory / "sync/ca.pem"))
        else:
            self.hubs = [new_hub(site, "hub")]
        self.hub, self.shop = self.hubs[0], with_page(Member(site, "shop"))
        self.checks = site.directory / "checks"
        self.checks.mkdir()
        self.shop.launcher = [*site.launcher, "env", f"KEDGE_CHECK_DIR={self.checks}"]
        self.hub.invite(self.shop)
        self.shop.start()
        eventually("the site connects", lambda: status(self.shop).get("hub") == "linked")

    def hubs_show(self, problems, healthy):
        for hub in self.hubs:
            agree(hub, of_site=problems)
            eventually(f"Healthy is {healthy}", lambda: site_object(hub)[1] == healthy)
        eventually("one hub exports the problems", lambda: sorted(problems.items()) == sorted(
            item for hub in self.hubs for item in exported(hub, "kedge_site_problem").items()))

    def all_show(self, **problems):
        agree(self.shop, problems)
        self.hubs_show(problems, str(not problems))

    def record(self, age_s=0, **problems):
        findings = [{"alert": name, "severity": severity, "subject": "kubernetes", "source": "machine",
                     "says": "A cause. With two sentences.", "do": "A remedy."} for name, severity in problems.items()]
        (self.checks / "new").write_text(json.dumps({
            "data-dir": str(self.shop.directory), "uptime-s": int(time.clock_gettime(time.CLOCK_BOOTTIME)) - age_s,
            "report": {"machine": "first", "machine-id": "1", "version": "9", "findings": findings}}))
        (self.checks / "new").rename(self.checks / "findings.json")

    def send(self):
        def is_sent():
            shutil.rmtree(self.checks / "sender", ignore_errors=True)
            return b'"sent"' in subprocess.run([*self.shop.launcher, KEDGE, "doctor", "--send", "--output", "json"],
                                               capture_output=True).stdout
        eventually("the hub accepts the report", is_sent)


def alarm(server, action):
    member = server.call("maintenance/status")["header"]["member_id"]
    server.call("maintenance/alarm", action=action, alarm="NOSPACE", memberID=member)


def crash(server, count):
    for _ in range(count):
        server.kill()
        server.start()
        eventually("the server runs again", lambda: status(server))


def full_site(site, store):
    world = World(site, store)
    alarm(world.shop, "ACTIVATE")
    world.all_show(KedgeDatabaseFull=CRITICAL)
    alarm(world.shop, "DEACTIVATE")
    world.all_show()


def dead_engine(site):
    world = World(site, "own")
    path = world.hub.directory / "sync/witness.shop"
    world.shop.put("/registry/configmaps/shop/a")
    eventually("the hub has a file for the site", path.exists)
    world.hub.stop()
    path.unlink()
    path.mkdir()
    world.hub.start()
    world.hubs_show({"KedgeEngineDead": CRITICAL}, "Unknown")
    path.rmdir()
    for server in world.hub, world.shop:
        server.command("resume", "--site", "shop")
    agree(world.hub)


def machine_finding(site, store):
    world = World(site, store)
    world.record(KedgeKubernetesDown=CRITICAL, KedgeWorkloadCannotFailOver="info", KedgeVirtualIpBroken="unknown")
    world.all_show(KedgeKubernetesDown=CRITICAL)
    world.send()
    for hub in world.hubs:
        eventually("the hub has the machine and its whole text", lambda: any(
            (entry.get("machine"), entry["says"]) == ("first", "A cause. With two sentences.")
            for entry in status(hub)["problems"]))
    world.all_show(KedgeKubernetesDown=CRITICAL)
    world.record()
    world.send()
    world.all_show()


def stale_finding(site, store):
    world = World(site, store)
    world.record(KedgeKubernetesDown=CRITICAL, age_s=400)
    for server in world.shop, *world.hubs:
        eventually("the state is unknown", lambda: ("KedgeChecksStale", "unknown") in {
            (entry["alert"], entry["severity"]) for entry in status(server)["problems"]})
    agree(world.shop)
    world.hubs_show({}, "Unknown")


def server_down(site, store):
    world = World(site, store)
    world.record(KedgeServerDown=CRITICAL)
    require("a running server ignores the finding", "KedgeServerDown" not in alerts(world.shop))
    world.shop.kill()
    world.send()
    world.hubs_show({"KedgeServerDown": CRITICAL}, "False")


def crash_loop(site):
    date = Date(site.directory)
    site.launcher = date.launcher
    world = World(site, "own")
    crash(world.shop, 4)
    require("four crashes are no loop", "KedgeRestarting" not in alerts(world.shop))
    crash(world.shop, 1)
    world.all_show(KedgeRestarting=WARNING)
    date.shift(610)
    world.all_show()
    crash(world.shop, 1)
    require("a long run resets the count", "KedgeRestarting" not in alerts(world.shop))


def stop_ends_crash_loop(site):
    server = single(site)
    crash(server, 5)
    require("the loop is reported", not is_healthy(server))
    server.stop()
    server.start()
    eventually("the server runs", lambda: status(server))
    require("the loop is over", "KedgeRestarting" not in alerts(server))


def follower_crash_loop(site):
    hub = new_hub(site, "hub")
    _, follower = site.create(hub=hub, witness=True)
    crash(with_page(follower), 5)
    agree(follower, {"KedgeRestarting": WARNING})
    agree(hub, of_site={"KedgeRestarting": WARNING})


def long_reboot(site):
    hub = new_hub(site, "hub")
    leader, follower = site.create(hub=hub, witness=True)
    eventually("the site is healthy", lambda: site_object(hub)[1] == "True")
    follower.stop()
    eventually("the leader reports it", lambda: "KedgePairAlone" in alerts(leader))
    require("the hub allows for a reboot", not happens(lambda: alerts(hub), 60, 2))
    happens(lambda: alerts(hub), pause_s=2)
    agree(hub, of_site={"KedgePairAlone": WARNING})


def new_site(site):
    hub = new_hub(site, "hub")
    eventually("the hub has read its list", lambda: "kedge_site_linked" in get(hub, "metrics"))
    hub.invite(Member(site, "shop"))
    eventually("the hub knows of the join", lambda: 'kedge_site_linked{site="shop"} 0' in get(hub, "metrics"))
    require("the site has time to start", is_healthy(hub))
    happens(lambda: alerts(hub), pause_s=2)
    agree(hub, of_site={"KedgeSiteAway": WARNING})


def restarted_hub(site):
    world = World(site, "own")
    world.shop.stop()
    world.hub.stop()
    world.hub.start()
    eventually("the site's state is unknown", lambda: [("KedgeSiteAway", "unknown")] == [
        (entry["alert"], entry["severity"]) for entry in status(world.hub).get("problems", [])])
    require("the site has time to connect", not happens(lambda: not is_healthy(world.hub), 60, 2))
    happens(lambda: not is_healthy(world.hub), pause_s=2)
    agree(world.hub, of_site={"KedgeSiteAway": WARNING})


def paused_site(site, store):
    world = World(site, store)

    def states(hub):
        with HTTP.open(hub.page + "/status.json", timeout=10) as response:
            return [row["status"] for row in json.load(response)["sites"] + status(hub)["sites"]]

    def expect(state):
        for hub in world.hubs:
            eventually(f"the page and the status say {state}", lambda hub=hub: states(hub) == [state] * 2)

    expect("in sync")
    world.hub.command("pause", "--site", "shop")
    expect("paused")
    require("so does the doctor", "is paused" in world.hub.command("doctor", "--site", "shop").stdout)
    world.shop.stop()
    world.hub.command("resume", "--site", "shop")
    expect("disconnected")


def nested_prefix(site, prefix):
    world = World(site, "own")
    keys = "/a/b", "/k8s/a", "/registry/configmaps/shop/a", prefix + "/masterleases/10.0.0.1"
    world.shop.call("kv/txn", success=[{"request_put": {"key": encode(key)}} for key in keys])
    world.all_show(KedgePrefixMismatch=CRITICAL)
    require("the remedy names the prefix", f"`registry: {prefix}/`" in status(world.shop)["problems"][0]["do"])
    world.shop.put("/registry/masterleases/10.0.0.1")
    world.all_show()


def absent_etcd(site):
    etcd = Etcd(site, "etcd")
    hub = new_hub(site, "hub", "--sync-etcd", "http://" + etcd.address)
    agree(hub, {"KedgeHubEtcdAway": CRITICAL})
    require("the hub is alive, but not ready", get(hub, "livez") and not happens(lambda: get(hub, "readyz"), 1))
    etcd.start()
    eventually("the hub becomes ready", lambda: get(hub, "readyz"))
    agree(hub)


def silent_machine(site):
    date = Date(site.directory)
    site.launcher = date.launcher
    world = World(site, "own")
    world.record(KedgeKubernetesDown=CRITICAL)
    world.send()
    (world.checks / "findings.json").unlink()
    date.shift(3600)
    world.hubs_show({}, "Unknown")
    date.shift(8 * 86400)
    world.hubs_show({}, "True")


def faulty_etcd(site):
    world = World(site, "etcd")
    alarm(world.etcd, "ACTIVATE")
    for hub in world.hubs:
        agree(hub, {"KedgeHubEtcdFull": CRITICAL})
    alarm(world.etcd, "DEACTIVATE")
    world.all_show()
    world.etcd.kill()
    for hub in world.hubs:
        agree(hub, {"KedgeHubEtcdAway": CRITICAL})
        require("the hub stays ready", get(hub, "readyz"))


QUICK = """full_site:own dead_engine machine_finding:own stale_finding:own server_down:etcd crash_loop
    stop_ends_crash_loop nested_prefix:/k8s/shop absent_etcd paused_site:own paused_site:etcd""".split()
LONG = """long_reboot new_site full_site:etcd machine_finding:etcd stale_finding:etcd server_down:own
    follower_crash_loop nested_prefix:/registry/tenants/shop faulty_etcd silent_machine restarted_hub""".split()

sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK, parallel=9))
