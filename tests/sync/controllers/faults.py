# SPDX-License-Identifier: Apache-2.0
"""The faults. Each begins with a settled cluster, and never destroys the only copy of a user's act."""
import base64
import concurrent.futures

import stores
from api import CLAIM, GROUP, NAMESPACE, owner_reference
from applications import Ballast, Custom, Database
from checks import eventually, happens, require
from machines import encode

SMALL = {"count": 16, "size": 6000}
MEDIUM = {"count": 16, "size": 260000}  # many batches of the merge after a split brain
LARGE = {"count": 20, "size": 900000}  # more than the 16 MiB that one commit reveals
SLOW_BYTES_PER_SECOND = 64000
REVEAL_SUSPECTED_S = 0.15


def diverge(cluster, api, ballast):
    """Makes changes that are destructive if only the first keys appear, and random ones."""
    owner = (cluster.create(api, Database, whenDeleted="Delete") if api is cluster.at_site
             else cluster.create(api, Custom))
    return [owner, *cluster.act(api), cluster.create(api, Ballast, **ballast)]


def keys(store, resource):
    prefix = f"{store.PREFIX}/registry/{resource}/{NAMESPACE}"
    found = store.backend.call("kv/range", key=encode(prefix + "/"), range_end=encode(prefix + "0"), keys_only=True)
    return {base64.b64decode(pair["key"]) for pair in found.get("kvs", [])}


def reveal_detector(store, ballast):
    """Returns a condition that holds once a store shows a new key, or makes its clients wait for a large reveal."""
    resource = "secrets" if ballast is LARGE else "persistentvolumeclaims"
    eventually("the store serves", store.backend.revision)
    before, reader = keys(store, resource), concurrent.futures.ThreadPoolExecutor(1)

    def has_begun():
        try:
            found = reader.submit(keys, store, resource).result(REVEAL_SUSPECTED_S if ballast is LARGE else None)
        except concurrent.futures.TimeoutError:
            return True
        return any(b"/probe-" not in key for key in found - before)
    return has_begun


def transfer(cluster, receiver, ballast, kills):
    """Opens the link and interrupts the transfer twice. Each time, the controllers act on what the site shows."""
    has_begun = reveal_detector(receiver, ballast)
    total = ballast["count"] * ballast["size"]
    for share in cluster.random.uniform(0.1, 0.8), None:
        victim = cluster.random.choice([cluster.site, cluster.hub]) if share else receiver
        if kills:
            victim.prepare_crash()
        start = cluster.link.carried_bytes()
        cluster.link.open(0 if ballast is LARGE else SLOW_BYTES_PER_SECOND)
        require("the transfer makes progress", happens(
            lambda: (share and cluster.link.carried_bytes() > start + share * total) or has_begun(), pause_s=0.02))
        cluster.link.cut()
        cluster.note(f"the link is cut after {cluster.link.carried_bytes() - start} bytes")
        if kills:
            cluster.note(f"{victim.server.directory.name} is killed")
            victim.crash()
        cluster.collect_garbage()


def act_apart(cluster):
    cluster.act(cluster.at_twin)
    cluster.settle(cluster.act(cluster.at_site))


def slow_link(cluster):
    cluster.link.open(SLOW_BYTES_PER_SECOND // 2)
    diverge(cluster, cluster.at_twin, SMALL)
    cluster.act(cluster.at_site)
    cluster.synchronize()


def cut_link(cluster):
    cluster.link.cut()
    diverge(cluster, cluster.at_twin, SMALL)
    act_apart(cluster)
    transfer(cluster, cluster.site, SMALL, kills=False)


def crash_site(cluster):
    """In a pair, this is a failover."""
    cluster.site.prepare_crash()
    cluster.act(cluster.at_twin)
    cluster.act(cluster.at_site)
    cluster.site.crash()


def force_resync(cluster, ballast=SMALL, kills=False):
    cluster.link.cut()
    diverge(cluster, cluster.at_twin, ballast)
    act_apart(cluster)
    cluster.hub.forget_log()
    before = cluster.site.comparisons()
    transfer(cluster, cluster.site, ballast, kills)
    if not kills:
        cluster.link.open()
        cluster.synchronize()
        eventually("the site counts a full resync", lambda: cluster.site.comparisons() > before)


def restore(cluster, store, ballast, kills, stops_controllers):
    store.save()
    cluster.act(cluster.at_twin)
    diverge(cluster, cluster.at_site, ballast)
    cluster.judge()
    cluster.link.cut()
    if stops_controllers:
        cluster.controllers.kill()
    store.restore()
    cluster.note(f"{store.server.directory.name} is restored")
    if stops_controllers:
        cluster.restart_controllers()
    else:
        cluster.collect_garbage()
    act_apart(cluster)
    if store is cluster.site and not stops_controllers:
        cluster.restart_controllers()
    transfer(cluster, store, ballast, kills)


def restore_site(cluster, ballast=SMALL, kills=False):
    restore(cluster, cluster.site, ballast, kills, stops_controllers=True)


def restore_running_site(cluster):
    """The controllers restart later than the manual says, so they act with caches that are newer than the data."""
    cluster.restart_controllers()
    restore(cluster, cluster.site, SMALL, kills=False, stops_controllers=False)


def restore_scaled_site(cluster):
    """A controller that sees a Pod before the new size of its StatefulSet deletes that Pod and its claim."""
    databases = [cluster.create(cluster.at_site, Database, whenScaled="Delete") for _ in range(3)]
    cluster.judge()
    cluster.site.save()
    for database in databases:
        cluster.record(cluster.at_site, database, database.scale(cluster.at_site, 3))
    cluster.judge()
    give_up_claim(cluster.at_site, databases[0])
    cluster.link.cut()
    cluster.controllers.kill()
    cluster.site.restore()
    cluster.restart_controllers()


def give_up_claim(api, database):
    """Makes the update of such a controller, because the real one loses that race only now and then."""
    pod = api.get("Pod", database.name + "-2")["metadata"]
    owner = {"apiVersion": "v1", "kind": "Pod", "name": pod["name"], "uid": pod["uid"]}
    api.patch(*database.claim(2), tolerated=[500], metadata={"ownerReferences": [owner]})
    owners = api.get(*database.claim(2))["metadata"].get("ownerReferences", [])
    require("a wanted Pod cannot become the owner of its claim", owner not in owners)


def create_movable_claim(cluster):
    custom = cluster.create(cluster.at_site, Custom)
    cluster.judge()
    return custom, (CLAIM, custom.name + "-data"), ("Widget", custom.name + "-part")


def move(api, claim, owner, uid):
    api.patch(*claim, metadata={"ownerReferences": [owner_reference(*owner, uid)]})


def conflicting_move(cluster, setback=None):
    """The twin moves a claim away from an owner and deletes that owner, but the site's edit of the claim wins."""
    cluster.site.save()
    custom, claim, part = create_movable_claim(cluster)
    cluster.link.cut()
    # Only a change of an owner reference writes the whole claim.
    reference = owner_reference(*part, custom.objects[part].uid) | {"blockOwnerDeletion": False}
    cluster.at_site.patch(*claim, metadata={"ownerReferences": [reference]})
    move(cluster.at_twin, claim, custom.root, custom.objects[custom.root].uid)
    cluster.at_twin.patch(*part, metadata={"finalizers": None})
    cluster.at_twin.delete(*part)
    cluster.link.open()
    eventually("the site holds the deletion", lambda: cluster.site.link_status().get("held"))
    cluster.collect_garbage()
    cluster.settle([custom])
    if setback:
        cluster.synchronize()
        cluster.controllers.kill()
        setback()
        cluster.restart_controllers()
        eventually("the site is in sync", cluster.site.is_in_sync)
        cluster.collect_garbage()
        require("the site holds the claim", cluster.site.link_status().get("held"))
    cluster.site.server.must("conflicts", "resolve", f"persistentvolumeclaims/{NAMESPACE}/{claim[1]}", "--take", "hub")
    custom.objects[claim].owner = custom.root
    custom.drop(part)
    eventually("no change needs an approval", lambda: not cluster.site.link_status().get("held"))


def restore_after_conflicting_move(cluster):
    conflicting_move(cluster, cluster.site.restore)


def replace_after_conflicting_move(cluster):
    def replace():
        cluster.api_server.kill()
        for member in cluster.site.members:
            stores.destroy(member)
        cluster.join("replace")
        eventually("the new machine is in sync", cluster.site.is_in_sync)
        cluster.at_site = cluster.api_server.start(cluster.endpoint)
    conflicting_move(cluster, replace)


def roll_back_move(cluster):
    """A rollback of the hub moves a claim back to an owner that the garbage collector has seen disappear."""
    custom, claim, part = create_movable_claim(cluster)
    cluster.hub.save()
    interim, garbage = ("Widget", custom.name + "-interim"), ("ConfigMap", custom.name + "-garbage")
    cluster.at_site.create(*garbage, {"ownerReferences": [owner_reference(*part, custom.objects[part].uid)]})
    move(cluster.at_site, claim, interim, cluster.at_site.create(*interim))
    cluster.at_site.patch(*part, metadata={"finalizers": None})
    cluster.at_site.delete(*part)
    eventually("the garbage collector sees the deletion", lambda: not cluster.at_site.get(*garbage))
    cluster.synchronize()
    stores.restore(cluster.hub.server, "--policy", "rollback")
    eventually("the site holds the owner", lambda: cluster.site.link_status().get("held"))
    cluster.collect_garbage()
    cluster.restart_controllers()
    cluster.site.server.must("pending", "approve", f"{GROUP}/widgets/{NAMESPACE}/{part[1]}")


def restore_hub(cluster, ballast=SMALL, kills=False):
    restore(cluster, cluster.hub, ballast, kills, stops_controllers=False)


def kill_in_resync(cluster, ballast=SMALL):
    cluster.random.choice([force_resync, restore_site, restore_hub])(cluster, ballast, kills=True)


def kill_in_large_resync(cluster):
    kill_in_resync(cluster, LARGE)


def replace_site(cluster):
    """Kubernetes starts with what the new machine has when it first reports that it is in sync."""
    cluster.controllers.kill()
    cluster.api_server.kill()
    for member in cluster.site.members:
        stores.destroy(member)
    diverge(cluster, cluster.at_twin, SMALL)
    cluster.link.open(2 * SLOW_BYTES_PER_SECOND)
    cluster.join("replace")
    eventually("the new machine is in sync", cluster.site.is_in_sync)
    cluster.link.cut()
    cluster.at_site = cluster.api_server.start(cluster.endpoint)
    cluster.restart_controllers()
    cluster.settle(cluster.applications)


def replace_member(cluster):
    cluster.site.prepare_crash()
    cluster.act(cluster.at_twin)
    cluster.act(cluster.at_site)
    cluster.site.replace_leader()


def split_brain(cluster, ballast=MEDIUM):
    """The members lead in turn, so one control plane serves both. A kill interrupts the merge when it first shows."""
    pair = cluster.site
    cluster.link.cut()
    cluster.controllers.kill()
    pair.first.kill()
    pair.lead_alone(pair.second)
    cluster.restart_controllers()
    cluster.settle(diverge(cluster, cluster.at_site, ballast))
    cluster.controllers.kill()
    pair.second.kill()
    stores.start(pair.first)
    pair.lead_alone(pair.first)
    cluster.restart_controllers()
    act_apart(cluster)

    has_begun = reveal_detector(pair, ballast)
    pair.second.start()
    require("the merge begins", happens(has_begun, pause_s=0.002))
    pair.second.kill()
    cluster.note("the merge is interrupted")
    if ballast is LARGE:
        pair.first.kill()
        stores.start(pair.first)
    cluster.collect_garbage()
    pair.rejoin()
    cluster.note("the members have merged")


def large_split_brain(cluster):
    split_brain(cluster, LARGE)


# How often each fault occurs in one round.
WEIGHTS = {slow_link: 3, cut_link: 3, crash_site: 3, force_resync: 4, restore_site: 3, restore_running_site: 1,
           restore_hub: 3, kill_in_resync: 3, kill_in_large_resync: 1, replace_site: 1, restore_scaled_site: 1,
           conflicting_move: 1, restore_after_conflicting_move: 1, replace_after_conflicting_move: 1, roll_back_move: 1}
SQLITE_HUB_ONLY = {roll_back_move}
PAIR_WEIGHTS = WEIGHTS | {split_brain: 4, large_split_brain: 1, replace_member: 1}
