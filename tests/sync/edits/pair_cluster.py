# SPDX-License-Identifier: Apache-2.0
"""A site and its hub, with an API server each. The API servers keep running when kedge restarts."""
import collections
import concurrent.futures
import contextlib
import http.client
import json
import uuid

import stores
from api import Api
from checks import eventually, happens, require
from machines import KEDGE, encode, old_program
from pair_client import collection, send
from pair_kinds import CUSTOM_DEFINITIONS, DEFINITION, KINDS, STORAGE_CLASS
from programs import SIGNERS, ControllerManager, Proxy, SiteApiServer, TwinApiServer

SIDES = "site", "twin"
LOG_REVISIONS = 65536  # that a server keeps for a disconnected peer
# The site allocates from these parts of its ranges last. The twin's usual halves of them are too small for all cases.
TWIN_RANGES = "--service-cluster-ip-range", "10.0.0.0/24", "--service-node-port-range", "30000-30085"


class Cluster:
    def __init__(self, machines, namespaces):
        self.site, self.hub = stores.SingleSite(machines), stores.SqliteHub(machines)
        self.link, self.gate_rules = Proxy(machines, "link"), machines.directory / "rules.yaml"
        self.api_server, self.signer = SiteApiServer(machines, "apiserver"), ControllerManager(machines, "signer")
        self.signer.names = SIGNERS
        self.keys = {}  # of the objects that have had a conflict, by their names
        self.gate_rules.write_text("profile: twin\ngates:\n  on-reconnect: hold\n")
        self.site.server.flags = self.site_flags = ["--sync-events"]
        self.hub.start()
        self.link.start(self.hub.server.sync_address)
        self.site.join(self.hub.server.ask("site", "add", "shop", "--address", self.link.address)["token"])
        site = self.api_server.start(self.site.server.address)
        send(site, "POST", "/apis/storage.k8s.io/v1/storageclasses", STORAGE_CLASS)
        for definition in CUSTOM_DEFINITIONS:
            send(site, "POST", collection(DEFINITION, None), definition)
        for name in "shop", *namespaces:
            site.create("Namespace", name)
        for side in SIDES:
            site.create("ConfigMap", side)
        eventually("the site is in sync", self.site.is_in_sync)
        twin = TwinApiServer(machines, "twin").start(self.hub.server.address, TWIN_RANGES)
        self.apis = {"site": site, "twin": twin}
        self.await_custom_resources()

    def await_custom_resources(self):
        for api in self.apis.values():
            for name in (name for name, kind in KINDS.items() if kind.is_custom):
                eventually(f"the {api.name} serves the kind {name}",
                           lambda: api.request("GET", collection(name, "shop"), tolerated=[404]))

    def synchronize(self):
        """The site writes during a merge, so its marker follows that of the twin. The first one awaits the link."""
        for side, other in SIDES, SIDES[::-1], SIDES, SIDES[::-1]:
            data = {"value": str(uuid.uuid4())}
            self.apis[side].patch("ConfigMap", side, data=data)
            eventually(f"a write at the {side} reaches the {other}",
                       lambda: self.apis[other].get("ConfigMap", side).get("data") == data)
        eventually("both sides are in sync", lambda: self.site.is_in_sync() and self.hub.is_in_sync())

    def configure(self, variant):
        """Restarts each server whose release or rules differ from those of the variant, and starts the signer."""
        self.link.cut()
        site_flags = self.site_flags + (["--sync-rules", self.gate_rules] if variant == "gate" else [])
        for store, name, flags in (self.hub, "old-hub", self.hub.server.flags), (self.site, "old-site", site_flags):
            server, program = store.server, old_program() if variant == name else KEDGE
            if (server.program, server.flags) != (program, flags):
                server.stop()
                server.program, server.flags = program, flags
                stores.start(server)
        self.link.open()
        if variant == "no-credential":
            require("a site without a signer has no credential", not self.site.has_credential())
        elif variant != "old-site":
            if not self.signer.process:
                self.signer.start(self.api_server)
            self.site.await_credential()
        self.synchronize()

    def restart_api_server(self):
        self.api_server.start(self.site.server.address)
        self.await_custom_resources()

    def await_combinations(self, count):
        """Opens the link, and returns when the site's API server has answered so many updates from kedge.

        The test's own clients and the controller manager use the administrator's certificate."""
        found, rest = 0, ""

        def has_enough():
            nonlocal found, rest
            *lines, rest = (rest + log.read()).split("\n")
            found += sum(event["verb"] != "create" and event["user"]["username"] != "kubernetes-admin"
                         for event in map(json.loads, lines))
            return found >= count
        with open(self.api_server.directory / "audit.log") as log:
            log.seek(0, 2)
            self.link.open()
            require("kedge writes combinations through the API server", happens(has_enough, pause_s=0.002))

    def versions(self, path, since, last_versions):
        """Yields what a watch of a collection at the site shows after a resource version, up to the given versions."""
        missing = {version for version in last_versions if int(version) > int(since)}
        connection = Api("site", self.api_server.address, self.api_server.directory / "pki").connection
        with contextlib.closing(connection):
            connection.request("GET", f"{path}?watch=true&resourceVersion={since}")
            response = connection.getresponse()
            while missing:
                event = json.loads(response.readline())
                require(f"the site has the history of {path}: {event}", event["type"] != "ERROR")
                missing.discard(event["object"]["metadata"]["resourceVersion"])
                yield event["object"]

    def combined_objects(self):
        """Returns the UIDs of the objects for which the site has an Event about a combination."""
        events = send(self.apis["site"], "GET", "/api/v1/events?fieldSelector=reason=Combined")["items"]
        return {event["involvedObject"].get("uid") for event in events}

    def overflow_log(self):
        """Makes the hub discard the log that the site has not read, as it does in a long outage."""
        def write(count):
            with contextlib.closing(http.client.HTTPConnection(self.hub.server.address, timeout=120)) as connection:
                for _ in range(count):
                    connection.request("POST", "/v3/kv/put", body)
                    connection.getresponse().read()
        body = json.dumps({"key": encode("/filler")}).encode()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(write, [LOG_REVISIONS // 32 + 64] * 32))
        self.hub.server.call("kv/compaction", revision=self.hub.server.revision(), physical=True)

    def explain(self, name):
        """Returns the site's reason for not combining the versions of an object."""
        lines = self.site.server.command("conflicts", "explain", self.keys.get(name, name)).stdout.splitlines()
        return next((line.strip() for line in lines if "not-combined" in line), "the site gives no reason")

    def conflicts(self, store):
        """Returns the states of the entries of `kedge conflicts list`, by the names of their objects."""
        found, words = collections.defaultdict(set), []
        while True:
            flags = ["--site", "shop"] if store is self.hub else []
            page = store.server.ask("conflicts", "list", "--limit", "1000", *flags, *words)
            for entry in page["conflicts"]:
                name = entry["key"].split("/")[-1]
                found[name].add(entry["state"])
                self.keys[name] = entry["key"]
            if "more" not in page:
                return found
            words = [word.strip("'") for word in page["more"].split()]
