# SPDX-License-Identifier: Apache-2.0
"""A site with its controllers, its hub, and their users. faults.py composes the faults from these steps."""
import datetime
import itertools
import time
import uuid

import oracle
import stand_ins
from api import CLAIM, GROUP, NAMESPACE, owner_reference, path
from applications import CLAIM_SPEC, WIDGET_DEFINITION, Ballast, Batch, Custom, Database, Web
from checks import PATIENCE_S, Failed, eventually
from programs import ControllerManager, Proxy, SiteApiServer, TwinApiServer

APPLICATIONS_MAX = 8


class Cluster:
    def __init__(self, machines, site, hub, random):
        self.site, self.hub, self.random = site, hub, random
        self.link, self.balancer = Proxy(machines, "link"), Proxy(machines, "balancer")
        self.api_server, self.twin_server = SiteApiServer(machines, "apiserver"), TwinApiServer(machines, "twin")
        self.controllers = ControllerManager(machines, "controllers")
        self.applications, self.numbers = [], itertools.count(1)
        self.changed = []  # the applications that users have acted on during this fault
        self.history = []

    def note(self, text):
        self.history.append(f"{datetime.datetime.now(datetime.timezone.utc).isoformat()[11:23]} {text}")

    def start(self):
        self.hub.start()
        self.link.start(self.hub.server.sync_address)
        self.endpoint = self.site.server.address
        if len(self.site.members) > 1:
            self.balancer.start(*(member.address for member in self.site.members))
            self.endpoint = self.balancer.address
        self.join("add")
        self.at_site = self.api_server.start(self.endpoint)
        self.at_site.create("Namespace", NAMESPACE)
        self.at_site.create("CustomResourceDefinition", "widgets." + GROUP, spec=WIDGET_DEFINITION)
        for name in "site", "twin":
            self.at_site.create("ConfigMap", "marker-" + name)
        eventually("the site is in sync", self.site.is_in_sync)
        self.at_twin = self.twin_server.start(self.hub.backend.address)
        for api in self.at_site, self.at_twin:
            eventually(f"the {api.name} serves Widgets", lambda: api.request("GET", path("Widget"), tolerated=[404]))
        self.restart_controllers()
        self.site.await_credential()
        self.populate()

    def populate(self):
        for kind in Database, Database, Web, Batch, Custom:
            self.create(self.either_side(), kind)
        self.judge()

    def join(self, verb):
        self.site.join(self.hub.server.ask("site", verb, "shop", "--address", self.link.address)["token"])

    # Users

    def either_side(self):
        return self.random.choice([self.at_site, self.at_twin])

    def create(self, api, kind, **settings):
        application = kind(f"{kind.__name__.lower()}{next(self.numbers)}", self.random)
        self.applications.append(application)
        return self.record(api, application, application.create(api, **settings))

    def record(self, api, application, description):
        self.note(f"user at the {api.name}: {application.name}: {description}")
        self.changed.append(application)
        return application

    def act(self, api, count=2):
        """Returns the applications that changed. Each gets one act in a fault, so users' acts never conflict."""
        first = len(self.changed)
        for _ in range(count):
            present = [each for each in self.applications if not each.is_removed]
            free = [each for each in present if each not in self.changed]
            if free and self.random.random() < len(present) / APPLICATIONS_MAX:
                application = self.random.choice(free)
                self.record(api, application, application.act(api))
            else:
                self.create(api, self.random.choice([Database, Database, Web, Batch, Custom]))
        return self.changed[first:]

    def end_fault(self):
        """Keeps the cluster small, with acts that are judged like all others."""
        for application in self.changed:
            if isinstance(application, Ballast):
                application.remove(self.at_site)
        self.changed = []
        present = [each for each in self.applications if not each.is_removed]
        for application in present[:2 - APPLICATIONS_MAX]:
            api = self.either_side()
            self.record(api, application, application.act(api))
        self.judge()
        self.changed = []

    # Controllers

    def restart_controllers(self):
        """Also resets the backoff of their informers, which grows to 30 s with repeated relists."""
        self.controllers.kill()
        self.controllers.start(self.api_server)
        self.note("the controllers start")
        self.collect_garbage()

    def collect_garbage(self):
        """Proves that the garbage collector has seen all dependents, by giving it newer ones that have no owner."""
        name = f"probe-{uuid.uuid4()}"
        metadata = {"ownerReferences": [owner_reference("StatefulSet", name, str(uuid.uuid4()))]}
        probes = {CLAIM: {"spec": CLAIM_SPEC}, "ConfigMap": {}, "Widget": {}}
        for kind, fields in probes.items():
            self.at_site.create(kind, name, metadata, **fields)
        eventually("the garbage collector works", lambda: not any(self.at_site.get(kind, name) for kind in probes))

    # Verdicts

    def fail(self, api, findings):
        lines = [f"{kind} {name} {text} at the {api.name}" for (kind, name), text in findings]
        key = findings[0][0]
        for each in self.applications:
            if key in each.objects or each.name in key[1].split("-"):
                story = [line for line in self.history if f" {each.name}:" in line or " user at " not in line]
                first = next(line for line in story if f" {each.name}:" in line)
                lines += [line for line in sorted([*story, *self.api_server.writes(each.name)]) if line >= first][-50:]
        raise Failed("\n  ".join(lines))

    def settle(self, applications, api=None):
        """Waits until these applications are as expected. All their known objects must have reached that side."""
        api, deadline = api or self.at_site, time.monotonic() + PATIENCE_S
        secrets = oracle.read_objects(api, ["Secret"])  # They are large, and no controller changes them.
        while True:
            objects = secrets | oracle.read_objects(api)
            if lost := oracle.losses(applications, objects):
                self.fail(api, lost)
            waiting = [found for each in applications for found in oracle.differences(each, objects)]
            if api is self.at_site:
                stand_ins.step(api, applications, objects)
            if not waiting:
                return
            if time.monotonic() > deadline:
                self.fail(api, waiting)
            time.sleep(0.3)
            self.approve()

    def approve(self):
        """Approves what a gate holds, after the controllers have seen the site without it."""
        for store, flags in (self.site, []), (self.hub, ["--site", "shop"]):
            if held := store.link_status().get("held"):
                self.collect_garbage()
                store.server.command("pending", "approve", "--all", *flags)
                self.note(f"an operator approves {held} changes at {store.server.directory.name}")

    def synchronize(self):
        """Waits until each side has all earlier writes of the other."""
        data, sides = {"value": str(uuid.uuid4())}, (self.at_site, self.at_twin)
        for api in sides:
            api.patch("ConfigMap", "marker-" + api.name, data=data)
        for api, other in sides, sides[::-1]:
            eventually(f"a write at the {api.name} reaches the {other.name}",
                       lambda: other.request("GET", path("ConfigMap", "marker-" + api.name)).get("data") == data)
        eventually("both sides are in sync", lambda: self.site.is_in_sync() and self.hub.is_in_sync())
        self.approve()

    def judge(self):
        self.link.open()
        self.synchronize()
        self.collect_garbage()
        self.settle(self.applications)
        self.synchronize()
        self.settle(self.applications, self.at_twin)
