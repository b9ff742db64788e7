#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""undelete.py KEDGE [SCENARIO...] : `kedge undelete` at a site and at its hub."""
import base64
import sys
import time

from objects import bind, connect, disconnect, in_sync, is_kept, policy, release  # isort: skip
from checks import eventually, require
from machines import encode, run_all, status

CLAIM = "persistentvolumeclaims/shop/data"


def owner(kind, name, uid):
    return {"apiVersion": "v1", "kind": kind, "name": name, "uid": uid, "controller": True}


def terminate(side, key):
    side.patch(key, metadata={"deletionTimestamp": time.strftime("%FT%TZ", time.gmtime()), "finalizers": ["x/y"]},
               status={"phase": "Terminating"})


def namespace(site, where, store):
    """A namespace returns with what its deletion removed, and the claim gets its volume."""
    twin, shop = connect(site, store)
    side = twin if where == "hub" else shop
    database = shop.create("statefulsets/shop/db", status={"replicas": 1})
    owned = {"ownerReferences": [owner("StatefulSet", "db", database)]}
    shop.create("secrets/shop/db", owned, data={"password": "c2VjcmV0"})
    shop.create("pods/shop/db-0", owned, spec={"restartPolicy": "Always"})
    shop.create("pods/shop/once", spec={"restartPolicy": "Never"})
    shop.create("jobs/shop/done", status={"conditions": [{"type": "Complete", "status": "True"}]})
    shop.create("events/shop/e")
    shop.create("serviceaccounts/shop/default")
    shop.create("configmaps/shop/earlier")
    bind(shop, "v", "data", metadata=owned)
    twin.shows("persistentvolumes/v")
    shop.delete("configmaps/shop/earlier")
    twin.shows("configmaps/shop/earlier", lambda found: not found)
    time.sleep(1.1)  # A deletionTimestamp has whole seconds.
    terminate(shop, "namespaces/shop")
    for key in ("statefulsets/shop/db", "secrets/shop/db", "pods/shop/db-0", "pods/shop/once", "jobs/shop/done",
                "events/shop/e", "serviceaccounts/shop/default"):
        shop.delete(key)
    release(shop, "v", "data")
    shop.delete("namespaces/shop")
    twin.shows("namespaces/shop", lambda found: not found)
    twin.shows("persistentvolumes/v", lambda volume: volume["status"]["phase"] == "Released")
    disconnect(twin, shop)
    if store == "etcd":
        side.server.stop()
        side.server.start()
        eventually("the hub has loaded the site", lambda: side.server.command("undelete").returncode == 0)
    expected = ["serviceaccounts/shop/default", "namespaces/shop", CLAIM, "secrets/shop/db", "jobs/shop/done",
                "statefulsets/shop/db"]
    require(f"the list has no Events and no Pods of controllers: {side.deleted()}",
            sorted(side.deleted()) == sorted([*expected, "configmaps/shop/earlier", "pods/shop/once"]))
    refused = side.server.command("undelete", "secrets/shop/db")
    require("an object needs its namespace", refused.returncode == 1 and "namespaces/shop" in refused.stderr)
    preview = side.server.ask("undelete", "namespaces/shop", "--dry-run")
    require("a dry run writes nothing", not side.get("namespaces/shop"))
    eventually("the command succeeds", lambda: side.server.command("undelete", "namespaces/shop").returncode == 0)
    require(f"data comes before workloads: {preview}", [row["key"] for row in preview["restored"]] == expected)
    shop.server.must("resume")
    shop.shows("statefulsets/shop/db")
    found = {key: shop.get(key) for key in expected}
    for key, value in found.items():
        require(f"the garbage collector has nothing against {key}: {value}",
                not {"ownerReferences", "deletionTimestamp", "finalizers"} & set(value["metadata"]))
    require("the objects are whole", found["secrets/shop/db"]["data"] == {"password": "c2VjcmV0"}
            and found["namespaces/shop"]["status"] == {"phase": "Active"} and found["jobs/shop/done"]["status"])
    require("the UID is new", found["statefulsets/shop/db"]["metadata"]["uid"] != database)
    require("the others stay deleted", not shop.get("configmaps/shop/earlier") and not shop.get("pods/shop/once"))
    twin.shows("persistentvolumes/v", lambda volume: (volume["spec"]["claimRef"]["uid"], policy(volume)) == (
        found[CLAIM]["metadata"]["uid"], "Delete"))
    require("a repetition changes nothing", not side.server.ask("undelete", "namespaces/shop")["restored"])


def taken_name(site):
    _, shop = connect(site)
    bind(shop, "v", "data")
    release(shop, "v", "data")
    bind(shop, "empty", "data", metadata={"creationTimestamp": time.strftime("%FT%TZ", time.gmtime())})
    shop.create("pods/shop/db-0", {"ownerReferences": [owner("StatefulSet", "db", "1")]},
                spec={"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]})
    refused = shop.server.command("undelete", CLAIM)
    require(f"the workload is named: {refused}", refused.returncode == 1 and "StatefulSet db" in refused.stderr)
    require("the empty claim is untouched", shop.get(CLAIM)["spec"]["volumeName"] == "empty")
    release(shop, "empty", "data")
    shop.server.must("undelete", CLAIM)
    require("the older claim returns", shop.get(CLAIM)["spec"]["volumeName"] == "v")
    shop.shows("persistentvolumes/v", lambda volume: volume["status"]["phase"] == "Bound")
    require("the empty volume stays kept", is_kept(shop.get("persistentvolumes/empty")))


def dependents(site):
    """A StatefulSet returns with its claims and with what it owned, and with nothing else."""
    _, shop = connect(site)
    uid = shop.create("statefulsets/shop/db", spec={"volumeClaimTemplates": [{"metadata": {"name": "data"}}]})
    shop.create("secrets/shop/db", {"ownerReferences": [owner("StatefulSet", "db", uid)]})
    shop.create("secrets/shop/other")
    for key in "statefulsets/shop/db", "secrets/shop/db", "secrets/shop/other":
        shop.delete(key)
    for claim in "data-db-0", "data-db-1", "data-dc-0":
        bind(shop, claim, claim)
        release(shop, claim, claim)
    bind(shop, "reset", "data-db-1")
    restored = [row["key"] for row in shop.server.ask("undelete", "statefulsets/shop/db")["restored"]]
    require(f"the data comes first: {restored}",
            restored == [CLAIM + "-db-0", "secrets/shop/db", "statefulsets/shop/db"])


def deleted_twice(site):
    """A namespace that was created again, and deleted to make way, does not hide the one with the data."""
    _, shop = connect(site)

    def delete_namespace(volume):
        terminate(shop, "namespaces/shop")
        refused = shop.server.command("undelete", "namespaces/shop")
        require(f"what keeps the namespace is named: {refused}", refused.returncode == 1 and CLAIM in refused.stderr)
        release(shop, volume, "data")
        shop.delete("namespaces/shop")

    bind(shop, "v", "data")
    delete_namespace("v")
    shop.create("namespaces/shop")
    bind(shop, "empty", "data", metadata={"creationTimestamp": time.strftime("%FT%TZ", time.gmtime())})
    delete_namespace("empty")
    require("the choice is explained", "--id" in shop.server.must("undelete", "namespaces/shop"))
    shop.shows("persistentvolumes/v", lambda volume: volume["status"]["phase"] == "Bound")


def volumes(site):
    """A claim brings its retained volume along, and does not wait for one whose data is gone."""
    _, shop = connect(site, site_flags=["--keep-volumes", "0"])
    for name, reclaim in ("retained", "Retain"), ("gone", "Delete"):
        bind(shop, name, name, reclaim)
        release(shop, name, name)
        shop.delete("persistentvolumes/" + name)
        shop.server.must("undelete", "persistentvolumeclaims/shop/" + name)
    uid = shop.get("persistentvolumeclaims/shop/retained")["metadata"]["uid"]
    shop.shows("persistentvolumes/retained",
               lambda volume: (volume["spec"]["claimRef"]["uid"], policy(volume)) == (uid, "Retain"))
    require("the other claim is unbound", shop.get("persistentvolumeclaims/shop/gone")["spec"] == {})
    require("its volume cannot return", shop.server.command("undelete", "persistentvolumes/gone").returncode == 1)


def withdrawn(site, store):
    """A deletion that has not reached the site is undone so that the site never sees it."""
    twin, shop = connect(site, store)
    uids = {"statefulsets/shop/db": shop.create("statefulsets/shop/db")}
    uids[CLAIM] = shop.create(CLAIM, {"ownerReferences": [owner("StatefulSet", "db", uids["statefulsets/shop/db"])]})
    shop.create("configmaps/shop/last")
    twin.shows("configmaps/shop/last")
    terminate(twin, "configmaps/shop/last")
    shop.shows("configmaps/shop/last", lambda found: "deletionTimestamp" in found["metadata"])
    twin.server.must("wait", "configmaps/shop/last", "--for", "delivered")
    disconnect(twin, shop)
    require("a deletion that the site has begun goes on",
            "still being deleted" in twin.server.command("undelete", "configmaps/shop/last").stderr)
    created = shop.store.call("kv/range", key=encode(shop.prefix + "statefulsets/shop/db"))["kvs"][0]
    terminate(twin, CLAIM)
    terminate(twin, "namespaces/shop")
    twin.delete("statefulsets/shop/db")
    eventually("the hub lists the deletions",
               lambda: twin.deleted() == ["statefulsets/shop/db", "namespaces/shop", CLAIM])
    twin.server.must("undelete", *(["namespaces/shop"] if store == "own" else ["--all"]))
    twin.create("configmaps/shop/marker")
    shop.server.must("resume")
    shop.shows("configmaps/shop/marker")
    for key in CLAIM, "statefulsets/shop/db":
        found = shop.get(key)["metadata"]
        require(f"{key} is as it was: {found}", found["uid"] == uids[key] and "deletionTimestamp" not in found)
    require("the claim has its owner", shop.get(CLAIM)["metadata"]["ownerReferences"])
    require("the namespace is active", shop.get("namespaces/shop")["status"] == {"phase": "Active"})
    require("the site has seen no deletion", created["create_revision"] == shop.store.call(
        "kv/range", key=encode(shop.prefix + "statefulsets/shop/db"))["kvs"][0]["create_revision"])


def owners_and_obstacles(site):
    _, shop = connect(site)
    alive = owner("StatefulSet", "db", shop.create("statefulsets/shop/db"))
    definition = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"
    shop.create(definition, spec={"versions": [{"name": "v1", "storage": True}]})
    shop.create("example.com/widgets/shop/w")
    shop.create("secrets/shop/s", {"ownerReferences": [alive, owner("StatefulSet", "db", "former")]},
                data={"password": "c2VjcmV0"})
    shop.create("services/specs/shop/old", spec={"clusterIP": "10.0.0.7", "clusterIPs": ["10.0.0.7"]})
    for key in "secrets/shop/s", "services/specs/shop/old", "example.com/widgets/shop/w", definition:
        shop.delete(key)
    shop.create("services/specs/shop/new", spec={"clusterIP": "10.0.0.7", "clusterIPs": ["10.0.0.7"]})
    require("Secrets are hidden", "c2VjcmV0" not in shop.server.must("undelete", "secrets/shop/s", "--dry-run")
            and "c2VjcmV0" in shop.server.must("undelete", "secrets/shop/s", "--dry-run", "--full"))
    shop.server.must("undelete", "secrets/shop/s")
    require("only the owner that exists stays", shop.get("secrets/shop/s")["metadata"]["ownerReferences"] == [alive])
    for key, cause in (("secrets/shop/s", "exists"), ("services/shop/old", "10.0.0.7"), ("secrets/shop/x", "no such"),
                       ("example.com/widgets/shop/w", "widgets.example.com")):
        refused = shop.server.command("undelete", key)
        require(f"{key} is refused: {refused}", refused.returncode == 1 and cause in refused.stderr)
    shop.server.must("undelete", definition)
    require("a definition returns with its objects", shop.get("example.com/widgets/shop/w"))


def rules(site, store):
    """What stops replicating leaves the hub's list, but the site keeps it."""
    file = site.directory / "rules.yaml"
    file.write_text("rules: []\n")
    twin, shop = connect(site, store, site_flags=["--sync-rules", str(file)])
    for key in "secrets/shop/a", "secrets/shop/b", "secrets/shop/c", "configmaps/shop/d":
        shop.create(key)
    twin.shows("configmaps/shop/d")
    shop.delete("secrets/shop/a")
    eventually("the hub keeps the Secret", lambda: twin.deleted() == ["secrets/shop/a"])
    shop.server.stop()
    file.write_text("rules: [{key: secrets, flow: never}]\n")
    shop.server.start()
    eventually("its entry goes", lambda: not twin.deleted())
    twin.delete("secrets/shop/b")
    twin.delete("configmaps/shop/d")
    eventually("the hub keeps only the ConfigMap", lambda: twin.deleted() == ["configmaps/shop/d"])
    shop.delete("secrets/shop/c")
    shop.server.must("undelete", "secrets/shop/c")
    require("the site restores its own Secret", shop.get("secrets/shop/c"))


def erasing(site):
    twin, shop = connect(site, hub_flags=["--keep-deleted", "6s"])
    for name in "abc":
        shop.create("configmaps/shop/" + name)
    twin.shows("configmaps/shop/c")
    for name in "abc":
        shop.delete("configmaps/shop/" + name)
    eventually("the hub keeps them", twin.deleted)
    eventually("they expire", lambda: not twin.deleted())
    require("--forget needs a name", shop.server.command("undelete", "--forget").returncode == 1)
    shop.server.must("undelete", "--all", "--forget", "--dry-run")
    shop.server.must("undelete", "configmaps/shop/a", "--forget")
    require("one entry is erased", shop.deleted() == ["configmaps/shop/c", "configmaps/shop/b"])
    shop.server.stop()
    shop.server.flags += ["--keep-deleted", "0"]
    shop.server.start()
    eventually("the option erases the others", lambda: status(shop.server) and not shop.deleted())


def bounded(site):
    """A busy writer displaces only its own entries, and all give way to live data."""
    _, shop = connect(site, site_flags=["--quota-backend-bytes", str(32 << 20)])
    shop.create("secrets/shop/precious")
    shop.delete("secrets/shop/precious")

    def compact():
        shop.store.call("kv/compaction", revision=shop.store.revision(), physical=True)

    for number in range(60):
        shop.create(f"configmaps/shop/c{number}", data={"x": "x" * 100_000})
        shop.delete(f"configmaps/shop/c{number}")
        if number % 20 == 19:
            in_sync(shop)
            compact()
    eventually("the entries take at most an eighth of the free space", lambda: 1 < len(shop.deleted()) <= 30)
    require("the log says so", "for lack of space" in shop.server.log.read_text())
    require("the other entry stays", "secrets/shop/precious" in shop.deleted())
    for number in range(25):
        shop.store.put(f"/live/{number}", "x" * (1 << 20))
    eventually("a nearly full store keeps none", lambda: not shop.deleted())


def many(site):
    """The memory for restoring an object is free again before the next one."""
    _, shop = connect(site)
    value = '{"apiVersion":"v1","data":{"a":"b"},"kind":"ConfigMap","metadata":{"name":"c%d","namespace":"shop"}}'
    prefix = shop.prefix + "configmaps/shop/"
    for first in range(0, 8000, 100):
        shop.store.call("kv/txn", success=[{"request_put": {"key": encode(f"{prefix}c{n}"), "value": encode(value % n)}}
                                           for n in range(first, first + 100)])
    shop.store.call("kv/deleterange", key=encode(prefix), range_end=encode(prefix + "d"))
    require("all can be restored", len(shop.server.ask("undelete", "--all", "--dry-run")["restored"]) == 8000)


def purge(site):
    twin, shop = connect(site, "etcd")
    twin.create("configmaps/shop/large", data={"x": "x" * 900_000})
    shop.shows("configmaps/shop/large")
    shop.delete("configmaps/shop/large")

    def has_entry():
        pairs = twin.store.call("kv/range", key="AA==", range_end="AA==", keys_only=True)["kvs"]
        return any(b"deleted:" in base64.b64decode(pair["key"]) for pair in pairs)

    eventually("etcd has the entry", has_entry)
    twin.server.must("site", "remove", "shop", "--purge")
    eventually("the purge erases it", lambda: not has_entry())


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "namespace:site:own", "namespace:hub:own", "namespace:hub:etcd", "taken_name", "deleted_twice", "volumes",
        "withdrawn:own", "withdrawn:etcd", "owners_and_obstacles", "rules:own", "rules:etcd", "erasing", "bounded",
        "dependents", "many", "purge"]))
