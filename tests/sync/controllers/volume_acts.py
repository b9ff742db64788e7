# SPDX-License-Identifier: Apache-2.0
"""The acts and faults of volumes.py. No act waits for the earlier ones, so they conflict and overtake each other.

Each gets its own random generator, because the number of its choices depends on the state of the cluster."""
import time

import stores
from api import CLAIM, VOLUME, path
from applications import CLAIM_SPEC, Database
from checks import require
from volume_cluster import CLASS
from volume_oracle import KEPT_UNTIL, POLICY, is_kept, is_released, is_retained

SPEC = CLAIM_SPEC | {"storageClassName": CLASS}
RETENTION, POLICIES = "persistentVolumeClaimRetentionPolicy", ["Delete", "Retain"]
UNDELETED = {"namespaces": "Namespace", "statefulsets": "StatefulSet", "persistentvolumeclaims": CLAIM}


def side(cluster, random):
    return random.choice([cluster.at_site, cluster.at_twin])


def targets(cluster, api, random, kind):
    """The path of one object of this round that the side shows, or of none."""
    found = [path(kind, metadata["name"], metadata.get("namespace"))
             for metadata in (item["metadata"] for item in api.list(kind, None))
             if metadata.get("namespace", metadata["name"]) in cluster.namespaces
             and "deletionTimestamp" not in metadata]
    return random.sample(found, min(1, len(found)))


def change(cluster, random, method, kind, body):
    api = side(cluster, random)
    for target in targets(cluster, api, random, kind):
        cluster.ask(api, method, target, body)


def volumes(api, random, condition):
    """One volume that meets the condition, or none."""
    found = [volume for volume in api.list(VOLUME) if condition(volume)]
    return random.sample(found, min(1, len(found)))


def create(cluster, api, namespace, random):
    application = Database("db", random)
    cluster.ask(api, "POST", path("Namespace"), {"metadata": {"name": namespace}})
    cluster.ask(api, "POST", path(CLAIM, "", namespace), {"metadata": {"name": "files"}, "spec": SPEC})
    cluster.ask(api, "POST", path("StatefulSet", "", namespace), {"metadata": {"name": "db"}, "spec": {
        **application.pod_spec(), **application.selector(), "podManagementPolicy": "Parallel",
        RETENTION: {when: random.choice(POLICIES) for when in ("whenDeleted", "whenScaled")},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": SPEC}]}})


def wait_for_binding(cluster, namespaces):
    cluster.wait_for(lambda: [f"{claim['metadata']['name']} in {namespace} is not bound"
                              for namespace in namespaces for claim in cluster.at_site.list(CLAIM, namespace)
                              if claim["status"].get("phase") != "Bound"])


def delete_and_undelete(cluster, api, namespace):
    """A random undelete may be refused, but this one must succeed. The oracle then expects the volume to stay."""
    key, target = f"persistentvolumeclaims/{namespace}/files", path(CLAIM, "files", namespace)
    volume = cluster.at_site.request("GET", target)["spec"]["volumeName"]
    earliest_expiry = time.monotonic() + cluster.oracle.term_s
    cluster.ask(cluster.at_site, "DELETE", target, {})
    cluster.wait_for(lambda: [] if key in cluster.deleted_keys(api) else [f"the {api.name} does not list {key}"])
    require(f"{key} can be restored at the {api.name}", cluster.undelete(api, key))
    found = api.request("GET", target)["spec"].get("volumeName")
    require(f"the restored claim names {volume}, not {found}", found == volume or time.monotonic() > earliest_expiry)


def begin_round(cluster, number, random):
    """Creates the applications and the snapshots."""
    cluster.namespaces = [f"round{number}-{letter}" for letter in "abc"]
    for namespace in cluster.namespaces:
        create(cluster, side(cluster, random), namespace, random)
    cluster.synchronize()
    wait_for_binding(cluster, cluster.namespaces)
    cluster.synchronize()
    for store in cluster.site, cluster.hub:
        store.save()
    if cluster.keeps_volumes:
        delete_and_undelete(cluster, side(cluster, random), cluster.namespaces[0])


def add_volume(cluster, number):
    """Creates a volume that no act touches."""
    namespace = f"round{number}-last"
    cluster.namespaces.append(namespace)
    cluster.at_site.create("Namespace", namespace)
    cluster.at_site.request("POST", path(CLAIM, "", namespace), {"metadata": {"name": "files"}, "spec": SPEC}, [409])
    wait_for_binding(cluster, [namespace])


# Users

def install(cluster, random):
    cluster.namespaces.append(f"{cluster.namespaces[0]}{len(cluster.namespaces)}")
    create(cluster, side(cluster, random), cluster.namespaces[-1], random)


def reinstall(cluster, random):
    """New, empty claims take the names of deleted ones."""
    create(cluster, side(cluster, random), random.choice(cluster.namespaces), random)


def set_retention(cluster, random):
    retention = {random.choice(["whenDeleted", "whenScaled"]): random.choice(POLICIES)}
    change(cluster, random, "PATCH", "StatefulSet", {"spec": {RETENTION: retention}})


def scale(cluster, random):
    change(cluster, random, "PATCH", "StatefulSet", {"spec": {"replicas": random.randint(0, 3)}})


def delete_database(cluster, random):
    propagation = random.choice(["Background", "Foreground", "Orphan"])
    change(cluster, random, "DELETE", "StatefulSet", {"propagationPolicy": propagation})


def retain_claims_too_late(cluster, random):
    """The site's controller gets no chance to remove the owner of the claims."""
    cluster.link.cut()
    for target in targets(cluster, cluster.at_twin, random, "StatefulSet"):
        cluster.ask(cluster.at_site, "PATCH", target, {"spec": {RETENTION: {"whenDeleted": "Delete"}}})
        cluster.ask(cluster.at_twin, "PATCH", target, {"spec": {RETENTION: {"whenDeleted": "Retain"}}})
        cluster.ask(cluster.at_twin, "DELETE", target, {})


def delete_claim(cluster, random):
    change(cluster, random, "DELETE", CLAIM, {})


def delete_namespace(cluster, random):
    change(cluster, random, "DELETE", "Namespace", {})


def retain_volume(cluster, random):
    api = side(cluster, random)
    for volume in volumes(api, random, lambda volume: volume["spec"][POLICY] == "Delete"):
        cluster.edit_volume(api, volume, "Retain")


def undo_retain(cluster, random):
    api = side(cluster, random)
    for volume in volumes(api, random, lambda volume: is_retained(volume) and not is_released(volume)):
        cluster.edit_volume(api, volume, "Delete")


def free_volume(cluster, random):
    api = side(cluster, random)
    for volume in volumes(api, random, is_kept):
        cluster.edit_volume(api, volume, "Delete")


def keep_for_good(cluster, random):
    api = side(cluster, random)
    for volume in volumes(api, random, is_kept):
        cluster.edit_volume(api, volume, "Retain", {KEPT_UNTIL: None})


def delete_kept_volume(cluster, random):
    """If kedge allowed this, the files would stay forever."""
    api = side(cluster, random)
    for volume in volumes(api, random, is_kept):
        cluster.ask(api, "DELETE", path(VOLUME, volume["metadata"]["name"]),
                    {"preconditions": {"resourceVersion": volume["metadata"]["resourceVersion"]}})


def is_missing(api, key):
    """Whether the object is missing, and its namespace is not."""
    resource, namespace, *name = key.split("/")
    has_namespace = bool(api.get("Namespace", namespace))
    if not name:
        return not has_namespace
    return has_namespace and not api.request("GET", path(UNDELETED[resource], *name, namespace), tolerated=[404])


def undelete(cluster, random):
    """Mostly chooses an object that the command can restore."""
    api, takes_any = side(cluster, random), random.random() < 0.2
    keys = sorted(key for key in (cluster.deleted_keys(api) if cluster.keeps_volumes else [])
                  if key.split("/")[0] in UNDELETED and key.split("/")[1] in cluster.namespaces
                  and (takes_any or is_missing(api, key)))
    if keys:
        cluster.undelete(api, random.choice(keys))


# Faults

def cut_link(cluster, _):
    cluster.link.cut()


def open_link(cluster, _):
    cluster.link.open()


def synchronize(cluster, _):
    """An operator also approves the held changes."""
    cluster.link.open()
    cluster.synchronize()


def crash(store):
    store.prepare_crash()
    store.crash()


def crash_site(cluster, _):
    """In a pair, this is a failover."""
    crash(cluster.site)


def crash_hub(cluster, _):
    crash(cluster.hub)


def restart_site(cluster, random):
    cluster.site.server.stop()
    time.sleep(random.uniform(0, 3))
    stores.start(cluster.site.server)
    if len(cluster.site.members) > 1:
        cluster.site.lead(cluster.site.first)


def save_site(cluster, _):
    cluster.site.save()


def save_hub(cluster, _):
    cluster.hub.save()


def restore_site(cluster, _):
    cluster.restore(cluster.site)


def restore_hub(cluster, _):
    cluster.restore(cluster.hub)


# How often each occurs in one round.
WEIGHTS = {install: 2, reinstall: 2, set_retention: 3, scale: 5, delete_database: 2, retain_claims_too_late: 1,
           delete_claim: 5, delete_namespace: 2, retain_volume: 3, undo_retain: 2, free_volume: 1, keep_for_good: 1,
           delete_kept_volume: 1, undelete: 6, cut_link: 1, open_link: 4, synchronize: 2, crash_site: 1, crash_hub: 1,
           restart_site: 1, save_site: 1, save_hub: 1, restore_site: 1, restore_hub: 1}
