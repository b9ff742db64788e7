#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""volumes.py KEDGE [SCENARIO...] : sites and pairs keep released volumes, whatever arrives from the twin."""
import base64
import ctypes
import json
import os
import shutil
import signal
import subprocess
import sys

from objects import LONG_AGO, Side, bind, connect, disconnect, in_sync, is_kept, policy, release  # isort: skip
from checks import Skipped, eventually, require
from machines import becomes_healthy, encode, in_namespaces, run_all, single, status

VOLUME = "persistentvolumes/v"
FREE = {"persistentVolumeReclaimPolicy": "Delete"}
MANIFEST = {"managedFields": [{"manager": "helm", "fieldsV1": {"f:spec": {
    "f:accessModes": {}, "f:persistentVolumeReclaimPolicy": {}}}}]}


def require_never_destroyed(side, since):
    """No revision of the volume would have let a provisioner delete it."""
    for revision in range(since, side.store.revision() + 1):
        for pair in side.store.call("kv/range", key=encode(side.prefix + VOLUME), revision=revision).get("kvs", []):
            volume = json.loads(base64.b64decode(pair["value"]))
            require(f"revision {revision} is harmless: {volume}", "deletionTimestamp" not in volume["metadata"] and (
                volume["status"]["phase"], policy(volume)) != ("Released", "Delete"))


def from_twin(site, store):
    """A release, a manifest and a deletion from the twin leave the data. A patch frees it."""
    twin, shop = connect(site, store)
    bind(shop, "v", "data")
    since = shop.store.revision()
    twin.shows(VOLUME)
    twin.patch(VOLUME, status={"phase": "Released"})
    twin.shows(VOLUME, is_kept)
    for server in twin.server, shop.server:
        eventually("the status lists the volume", lambda server=server: [
            (row["volume"], row["claim"], row["size"]) for row in status(server)["kept-volumes"]] == [
                ("v", "shop/data", "1Gi")])
        require("the status has both commands",
                all(word in server.must("status") for word in ("kubectl patch pv", "kubectl annotate pv")))
    twin.patch(VOLUME, spec=FREE, metadata=MANIFEST)
    twin.shows(VOLUME, is_kept)
    refusal = twin.patch(VOLUME, metadata={"deletionTimestamp": LONG_AGO})
    require("a hub's own database refuses the deletion", store == "etcd" or "kubectl patch pv" in refusal)
    twin.shows(VOLUME, lambda volume: "deletionTimestamp" not in volume["metadata"])
    require_never_destroyed(shop, since)
    becomes_healthy(twin.server, shop.server)
    twin.patch(VOLUME, spec=FREE, metadata={"managedFields": []})
    shop.shows(VOLUME, lambda volume: policy(volume) == "Delete")


def lost_retain(site, order):
    """The twin's Retain loses a conflict, before or after the site keeps the volume."""
    twin, shop = connect(site)
    bind(shop, "v", "data")
    bind(shop, "w", "other")
    twin.shows("persistentvolumes/w")
    disconnect(twin, shop)
    twin.patch(VOLUME, spec={"persistentVolumeReclaimPolicy": "Retain"})
    twin.patch("persistentvolumes/w", metadata={"labels": {"by": "twin"}})
    shop.patch(VOLUME, metadata={"labels": {"by": "site"}})
    release(shop, "w", "other")
    if order == "before":
        shop.server.must("resume")
        twin.shows(VOLUME, lambda volume: policy(volume) == "Delete")
        in_sync(shop)
        shop.patch(VOLUME, metadata={"labels": {"ends": "conflict"}})
    release(shop, "v", "data")
    shop.server.must("resume")
    shop.shows(VOLUME, lambda volume: policy(volume) == "Retain" and not is_kept(volume))
    require("a label from the twin does not cancel an expiry", is_kept(shop.get("persistentvolumes/w")))


def plain_pair(site):
    """A pair without a hub keeps a volume, and the other member ends its term."""
    site.flags = {name: ["--keep-volumes", "8s"] for name in "ab"}
    a, b = map(Side, site.create())
    bind(a, "v", "data")
    release(b, "v", "data")
    require("the volume is kept", is_kept(a.get(VOLUME)))
    site.lead(b.store)
    a.store.kill()
    a.store.start()
    b.shows(VOLUME, lambda volume: policy(volume) == "Delete")


def restored(site):
    """The volume may have been in use again after the snapshot, so its old term no longer counts."""
    _, shop = connect(site)
    bind(shop, "v", "data")
    release(shop, "v", "data")
    snapshot = str(site.directory / "snapshot.db")
    shop.server.must("snapshot", "save", snapshot)
    shop.server.stop()
    shop.server.must("snapshot", "restore", snapshot, "--replace")
    shop.server.log.write_text("")
    shop.server.start()
    eventually("a new term begins", lambda: "keeping a volume" in shop.server.log.read_text())


def like_etcd(site):
    server = Side(single(site))
    server.create("namespaces/kube-system")
    bind(server, "v", "data")
    require("a single server accepts the release", server.patch(VOLUME, status={"phase": "Released"}) is None)
    require("and a range deletion", server.refusal("kv/deleterange", key="AA==", range_end="AA==") is None)


def cleared(site):
    twin, shop = connect(site)
    shop.create("namespaces/kube-system")
    shop.create("configmaps/shop/a")
    twin.shows("configmaps/shop/a")
    for side in shop, twin:
        for key, end in ("\0", "\0"), (side.prefix, side.prefix[:-1] + "0"):
            request = {"key": encode(key), "range_end": encode(end)}
            for refusal in (side.refusal("kv/deleterange", **request),
                            side.refusal("kv/txn", success=[{"request_delete_range": request}])):
                require(f"the refusal names the commands: {refusal}",
                        refusal and "kedge leave" in refusal and "--purge" in refusal)
        require("nothing is deleted", side.get("configmaps/shop/a"))
    prefix = shop.prefix + "configmaps"
    require("a smaller range can be deleted",
            shop.refusal("kv/deleterange", key=encode(prefix + "/"), range_end=encode(prefix + "0")) is None)


@in_namespaces
def full_disk(site, where):
    """Volumes on a disk with under 20% free are freed one by one, also if only the follower has that disk."""
    disk = site.directory / "disk"
    disk.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=10m", "none", str(disk)]
    a, b = site.create()
    if where == "leader":
        subprocess.run(mount, check=True)
    else:
        b.stop()
        b.launcher = ["unshare", "--mount", "sh", "-c", " ".join(mount) + ' && exec "$@"', "sh"]
        b.start()
        site.lead(a)
    disk = site.directory.joinpath(f"/proc/{b.process.pid}/root{disk}")
    side, names = Side(a), ["elsewhere", "z", "y", "x"]
    for name in names:
        (disk / name).write_bytes(b"x" * (0 if name == "elsewhere" else 1 << 20))
        path = "/not/on/this/machine" if name == "elsewhere" else str(site.directory / "disk" / name)
        bind(side, name, name, hostPath={"path": path})
        release(side, name, name)
    (disk / "filler").write_bytes(b"x" * (13 << 19))  # 95% in all
    for name in "z", "y":
        side.shows("persistentvolumes/" + name, lambda volume: policy(volume) == "Delete")
        require("the next volume waits for this one's deletion", is_kept(side.get("persistentvolumes/x")))
        (disk / name).unlink()
        side.delete("persistentvolumes/" + name)
    bind(side, "probe", "probe")
    release(side, "probe", "probe")
    eventually("the others stay kept",
               lambda: sorted(row["volume"] for row in status(a)["kept-volumes"]) == ["elsewhere", "probe", "x"])
    require("the log has the cause", "less than 20% of its disk is free" in a.log.read_text())


@in_namespaces
def shared_disk(site):
    """A kept volume has filled the server's own disk to the last byte that clients may use."""
    disk = site.directory / "shop"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m,mode=700", "none", disk], check=True)
    _, shop = connect(site)
    bind(shop, "v", "data", hostPath={"path": str(disk)})
    release(shop, "v", "data")
    shop.server.process.send_signal(signal.SIGSTOP)
    filler = disk / "filler"
    filler.write_bytes(bytes(shutil.disk_usage(disk).free - (1 << 20)))
    shop.server.process.send_signal(signal.SIGCONT)
    shop.shows(VOLUME, lambda volume: policy(volume) == "Delete")
    filler.unlink()


@in_namespaces
def hung_disk(site):
    """A volume on a mount that never answers stops neither the other volumes nor a shutdown."""
    if not os.access("/dev/fuse", os.W_OK):
        raise Skipped("FUSE is not available")
    mount = site.directory / "hung"
    mount.mkdir()
    with open("/dev/fuse", "r+b", buffering=0) as device:
        options = f"fd={device.fileno()},rootmode=40000,user_id=0,group_id=0".encode()
        if ctypes.CDLL(None).mount(b"none", bytes(mount), b"fuse", 0, options):
            raise Skipped("FUSE is not available")
        _, shop = connect(site)
        bind(shop, "v", "data", hostPath={"path": str(mount / "v")})
        release(shop, "v", "data")
        eventually("the keeper has looked at it", lambda: status(shop.server)["kept-volumes"])
        bind(shop, "w", "other")
        release(shop, "w", "other")
        shop.server.stop()


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "from_twin:own", "from_twin:etcd", "lost_retain:before", "lost_retain:after", "plain_pair", "restored",
        "like_etcd", "cleared", "full_disk:leader", "full_disk:follower", "shared_disk", "hung_disk"]))
