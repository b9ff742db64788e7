#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""restored_etcd.py KEDGE [SCENARIO...] : Placements and witness votes after a restore of the hubs' etcd, and commands
that revoke access while etcd is unavailable. Stubs replace the API server and the site's controller manager."""
import functools
import json
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, happens, require  # noqa: E402
from machines import (KEDGE, PREFIX, ROOT, Etcd, Hub, Machine, Member, alerts, encode, etcd_programs,  # noqa: E402
                      run_all, start_hub, status, values)

OBJECTS, ROLLOUTS, VOTES = "/sites.fleet/registry/", "/sites.fleet/rollouts/", "/sites.hub/witness/"
RESTORED, ON_HOLD = "KedgeHubEtcdRestored", "KedgeFleetOnHold"
# With the kind "plain", the restored etcd has the same cluster ID and a lower revision.
RESTORE_FLAGS = {"bumped": ["--bump-revision", "1000000000", "--mark-compacted"], "plain": [],
                 "new-cluster": ["--initial-cluster-token", "other"]}
compact = functools.partial(json.dumps, separators=(",", ":"))


@functools.cache
def etcdutl():
    return subprocess.check_output([ROOT / "tests/kube/build-etcdutl.sh"], text=True).splitlines()[-1]


class Cloud(Etcd):
    def __init__(self, site):
        super().__init__(site, "etcd")
        self.snapshot, self.hub_flags = site.directory / "snapshot", ["--sync-etcd", "http://" + self.address]
        self.start()

    def save(self):
        subprocess.run([etcd_programs() / "etcdctl", "--endpoints", self.address, "snapshot", "save", self.snapshot],
                       capture_output=True, check=True, env={})

    def load(self, kind):
        self.kill()
        shutil.rmtree(self.directory)
        subprocess.run([etcdutl(), "snapshot", "restore", self.snapshot, "--data-dir", self.directory,
                        *RESTORE_FLAGS[kind]], capture_output=True, check=True)
        self.start()

    def marker(self):
        return dict(line.split(": ") for line in values(self, "/sites.hub/")["epoch"].splitlines())

    def await_hub(self):
        """A hub answers any write with a write of its own, and remembers that before it answers the next one."""
        for _ in range(2):
            self.put("/sites.test")
            eventually("a hub has polled", lambda: self.revision() == int(
                self.call("kv/range", key=encode("/sites.hub/epoch"))["kvs"][0]["mod_revision"]))

    def held(self):
        return {name for name, record in values(self, ROLLOUTS).items() if json.loads(record).get("held")}


class Program(Machine):
    def __init__(self, site, name, *command):
        super().__init__(site, name)
        self.words = command

    def start(self):
        environment = {**os.environ, "STUB_DIR": str(self.log.parent),
                       "KEDGE_KUBE_APISERVER": str(ROOT / "tests/fleet/twin/stub_apiserver.py")}
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(self.words, stdout=log, stderr=log, env=environment)

    def kill(self):
        if self.process:
            self.stop()  # The fleet server ends its API server.


class Fleet(Program):
    def __init__(self, site, etcd):
        self.etcd = etcd
        super().__init__(site, "fleet", KEDGE, "fleet", "serve", "--dir", site.directory / "fleet", "--address",
                         site.new_address(), "--endpoints", etcd.address, "--service-cluster-ip-range", "10.0.0.128/25",
                         "--quiet-period", "1s")
        etcd.put(OBJECTS + "kedge.dev/sites/shop", compact({"metadata": {"name": "shop", "uid": "shop"}}))
        etcd.put(OBJECTS + "kedge.dev/placements/shop",
                 compact({"metadata": {"name": "shop", "generation": 1}, "spec": {"siteSelector": {}}}))

    def command(self, *words):
        return subprocess.run([KEDGE, "fleet", *words, "--endpoints", self.etcd.address, "--output", "json"],
                              capture_output=True, text=True, timeout=90)

    def reaches(self, phase):
        def is_reached():
            report = json.loads(self.command("status", "shop").stdout or "{}")
            return report.get("upToDate") and report["phase"] == phase
        eventually(f"the Placement is {phase}", is_reached)

    def release(self, version):
        def current():
            return json.loads(values(self.etcd, ROLLOUTS).get("shop", "{}")).get("current")
        before = current()
        self.etcd.put(OBJECTS + "configmaps/shop/app", compact({
            "kind": "ConfigMap", "apiVersion": "v1", "data": {"version": version},
            "metadata": {"name": "app", "namespace": "shop", "uid": "00000000-0000-4000-8000-000000000001"}}))
        eventually(f"{version} is released", lambda: current() != before)


def second_hub(site, etcd, first):
    hub = Member(site, "second")
    hub.flags = [*etcd.hub_flags, "--sync-listen", site.new_address(), "--sync-ca", first.directory / "sync/ca.pem"]
    hub.start()
    uses_etcd(hub)
    return hub


def uses_etcd(hub):
    eventually("the hub uses its etcd", lambda: status(hub).get("etcd") == "good")


def forget(hub):
    for name in "sites.agreed", "sites.epoch":
        (hub.directory / "sync" / name).unlink()


def withdrawn(site, kind, running=""):
    """The snapshot has a release that was withdrawn before the site got it. `running` names what outlives the restore:
    "all", or "fleet", in which case the hub also loses its memory."""
    etcd = Cloud(site)
    hub, shop, fleet = start_hub(site, *etcd.hub_flags), Member(site, "shop"), Fleet(site, etcd)
    hub.invite(shop)
    shop.start()
    eventually("the site runs", shop.revision)
    hubs = [hub, second_hub(site, etcd, hub)] if running == "all" else [hub]
    Program(site, "manager", sys.executable, ROOT / "tests/fleet/answer_receipts.py", "http://" + shop.address).start()
    fleet.start()

    def version():
        return json.loads(values(shop, PREFIX).get("app", "{}")).get("data", {}).get("version")

    fleet.release("good")
    eventually("the site has the good release", lambda: version() == "good")
    shop.must("pause")
    fleet.release("bad")
    etcd.save()
    fleet.release("good")
    etcd.await_hub()
    if running == "fleet":
        fleet.release("better")  # The controller has seen the hub's writes when it releases this.
    if not running:
        fleet.stop()
    if running != "all":
        hub.stop()
    etcd.load(kind)
    if not running:
        fleet.start()
    if running == "fleet":
        forget(hub)
    if running == "fleet" or (not running and kind != "plain"):
        before = values(etcd, ROLLOUTS)
        eventually("the controller waits for a hub", lambda: "no hub has made it safe" in fleet.log.read_text())
        require("the controller has not changed the rollout", values(etcd, ROLLOUTS) == before)
    shop.must("resume")
    if running != "all":
        hub.start()
    fleet.reaches("NeedsRecovery")
    for each in hubs:
        eventually("the hub reports the restore and the hold", lambda each=each: {RESTORED, ON_HOLD} <= alerts(each))
    eventually("the site syncs", lambda: status(shop)["peers"][0]["state"] == "even")
    require("the site does not get the withdrawn release", not happens(lambda: version() != "good", 3))

    fleet.release("best")
    eventually("the operator ends the hold", lambda: fleet.command("recover", "--yes").returncode == 0)
    eventually("the site gets a new release", lambda: version() == "best")
    eventually("the hub no longer reports a hold", lambda: ON_HOLD not in alerts(hub))
    epoch = etcd.marker()["epoch"]
    for server in etcd, *hubs:
        server.stop()
        server.start()
    etcd.await_hub()
    require("restarts do not repeat the hold", not etcd.held() and etcd.marker()["epoch"] == epoch)


def votes(site, kind):
    """b wins a vote after the snapshot. With the restored entry, a would win the same vote."""
    etcd = Cloud(site)
    hub = start_hub(site, *etcd.hub_flags)
    a, b = site.create(hub=hub)
    eventually("the hub becomes the witness", lambda: a.command("pair", "set", "--witness", "hub").returncode == 0)
    site.lead(a)
    eventually("the pair is registered", lambda: values(etcd, VOTES))
    etcd.stop()
    etcd.start()
    etcd.await_hub()
    require("a restart of etcd keeps the votes", values(etcd, VOTES) and RESTORED not in alerts(hub))
    etcd.save()
    a.kill()
    b.becomes("leads alone")
    etcd.await_hub()
    b.kill()
    hub.stop()
    etcd.load(kind)
    # The hub does not poll an etcd with this key, so the request for a vote arrives first.
    authorities = values(etcd, "/sites.hub/")["ca"]
    etcd.put("/sites.hub/ca", "01\n")
    hub.start()
    a.start()
    a.keeps_waiting(8)
    require("the hub has not noticed the restore yet", values(etcd, VOTES))
    etcd.put("/sites.hub/ca", authorities)
    eventually("the hub notices the restore", lambda: RESTORED in alerts(hub))
    require("the restored votes are gone", not values(etcd, VOTES))
    a.keeps_waiting(4)
    b.start()
    site.in_sync()
    eventually("the pair registers again", lambda: values(etcd, VOTES))
    site.fail_over()


def interrupted(site):
    """The only hub that can detect the restore is lost after it has held one of two Placements."""
    etcd, hub = Cloud(site), Hub(site)
    hub.flags += etcd.hub_flags
    hub.start()
    uses_etcd(hub)
    for name in "one", "two":
        etcd.put(ROLLOUTS + name, compact({"current": "0123456789", "sequence": 5}))
    etcd.put(VOTES + "00")
    etcd.save()
    etcd.await_hub()
    hub.stop()
    etcd.load("plain")
    for command in ("user add root:root", "user grant-role root root", "user add hub:secret", "role add hub",
                    "user grant-role hub hub", "role grant-permission hub read /sites /sitet",
                    "role grant-permission hub readwrite --prefix /sites.hub/",
                    f"role grant-permission hub readwrite {ROLLOUTS}one", "auth enable"):
        etcd.etcdctl(*command.split())
    hub.launcher = ["env", "ETCD_SYNC_ETCD_USER=hub", "ETCD_SYNC_ETCD_PASSWORD=secret"]
    hub.start()
    eventually("the hub writes one hold", lambda: etcd.etcdctl(
        "--user", "root:root", "get", ROLLOUTS + "one")["kvs"][0]["version"] == 2)
    hub.kill()
    etcd.etcdctl("--user", "root:root", "auth", "disable")
    require("the hub has not finished", etcd.held() == {"one"} and values(etcd, VOTES))
    forget(hub)
    hub.launcher = []
    hub.start()
    eventually("a hub without memory finishes", lambda: RESTORED in alerts(hub))
    require("both are on hold, and the votes are gone", etcd.held() == {"one", "two"} and not values(etcd, VOTES))


def revocations(site):
    etcd = Cloud(site)
    hub = start_hub(site, *etcd.hub_flags)
    uses_etcd(hub)
    for name in "removed", "purged", "replaced", "limited", "invited":
        hub.must("site", "add", name, "--address", hub.sync_address)
    for name in "unused", "reissued":
        (site.directory / name).write_text(f"{name}-1\n{name}-2\n")
        hub.must("site", "add", "--from", site.directory / name)
    commands = [("remove", "removed"), ("remove", "removed", "--output", "json"), ("remove", "purged", "--purge"),
                ("remove", "unused-1", "--unused"), ("replace", "replaced"), ("set", "limited", "--namespaces", "shop"),
                ("add", "invited"), ("add", "--from", site.directory / "reissued")]
    etcd.stop()
    started = [subprocess.Popen([KEDGE, "site", *words, "--data-dir", hub.directory], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE) for words in commands]
    for words, process in zip(commands, started, strict=True):
        output, error = process.communicate(timeout=90)
        require(f"{words} fails, and reports no success: {output} {error}",
                process.returncode == 1 and not output and "has not reached etcd" in error)
    hub.must("site", "add", "new")
    etcd.start()
    uses_etcd(hub)
    for words in commands:
        eventually(f"{words} can be repeated", lambda words=words: hub.command("site", *words).returncode == 0)
    other = second_hub(site, etcd, hub)
    states = {entry["name"]: entry["state"] for entry in other.ask("site", "list")}
    require(f"another hub has the removals: {states}", states["removed"] == states["unused-2"] == "removed")


SCENARIOS = ["withdrawn:bumped", "withdrawn:plain", "withdrawn:new-cluster", "withdrawn:bumped:all",
             "withdrawn:plain:all", "withdrawn:plain:fleet", "votes:bumped", "votes:plain", "interrupted",
             "revocations"]

if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS, parallel=3))
