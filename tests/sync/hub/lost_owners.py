#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""lost_owners.py KEDGE [SCENARIO...] : a site keeps the objects whose owners a bad disk has destroyed."""
import json
import pathlib
import re
import sys
import urllib.error

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import PREFIX, TWIN, encode, run_all, values  # noqa: E402
from recovery import (CONTROLLER_KEY, configmap, connect, converge, destroy, end_page, objects, serve,  # noqa: E402
                      start, write)

SECRETS = "/registry/secrets/shop/"
HELM_RELEASE = "sh.helm.release.v1.web.v1"


def lost_owner(site):
    """Objects whose unsent owner is lost are kept. Those of a deleted owner are left to the garbage collector."""
    hub, shop = connect(site)
    sets, claims = "/registry/statefulsets/shop/", "/registry/persistentvolumeclaims/shop/"
    volumes = "/registry/persistentvolumes/"

    def put(prefix, name, *owners, spec=None, **metadata):
        kind = {sets: "StatefulSet", claims: "PersistentVolumeClaim", volumes: "PersistentVolume"}[prefix]
        if owners:
            metadata["ownerReferences"] = [{"kind": "StatefulSet", "name": uid, "uid": uid} for uid in owners]
        shop.put(prefix + name, json.dumps({"apiVersion": "v1", "kind": kind, "spec": spec or {}, "metadata": {
            "name": name, "uid": name, **metadata}}, separators=(",", ":"), sort_keys=True))

    def read(member, twin):
        found = {name: [owner["uid"] for owner in json.loads(value)["metadata"].get("ownerReferences", [])]
                 for name, value in values(member, twin + claims).items()}
        return found | {name: json.loads(value)["spec"]["persistentVolumeReclaimPolicy"]
                        for name, value in values(member, twin + volumes).items()}

    for name in "intact", "deleted", "deleted-at-hub", "reborn":
        put(sets, name)
    end_page(shop)
    put(sets, "sent", spec={"v": "DOOMED"})
    end_page(shop)
    eventually("the hub has the owners", lambda: len(values(hub, TWIN + sets)) == 5)
    hub.stop()
    put(sets, "orphaning", deletionTimestamp="2026-01-01T00:00:00Z", finalizers=["orphan"])
    for name in "deleted", "reborn", "orphaning":
        shop.call("kv/deleterange", key=encode(sets + name))
    end_page(shop)
    shop.put("filler", "DOOMED" * 200)
    put(sets, "unsent", spec={"v": "DOOMED"})
    put(sets, "reborn", spec={"v": "DOOMED"}, uid="second")
    put(claims, "lost", spec={"v": "DOOMED"})
    end_page(shop)
    unchanged = {"of-" + uid: [uid] for uid in ("intact", "deleted", "deleted-at-hub", "sent")}
    changed = {"of-unsent": [], "of-second": [], "of-orphaning": []}
    for name in unchanged | changed:
        put(claims, name, name.removeprefix("of-"))
    put(claims, "of-two", "unsent", "intact")
    for name, claim in ("unbound", "lost"), ("bound", "of-unsent"):
        put(volumes, name, spec={"claimRef": {"uid": claim}, "persistentVolumeReclaimPolicy": "Delete"})
    changed |= {"of-two": ["intact"], "unbound": "Retain"}
    expected = unchanged | changed | {"bound": "Delete"}
    shop.stop()
    destroy(shop, "DOOMED")
    start(hub)
    hub.call("kv/deleterange", key=encode(TWIN + sets + "deleted-at-hub"))
    start(shop)
    eventually("clients are served", lambda: objects(shop))
    first = read(shop, "")
    require(f"the first client sees {expected}, not {first}", first == expected)
    require("only two owners are left", set(values(shop, sets)) == {"intact", "sent"})
    named = re.findall(r"^  /registry/.*/(.*):", (shop.directory / "kedge.loss").read_text(), re.MULTILINE)
    require("the report names the changed objects", set(named) == set(changed))
    eventually("the changes replicate", lambda: read(hub, TWIN) == expected)


def write_object(shop, name, **metadata):
    value = json.loads(configmap(name, "1"))
    value["metadata"].update(metadata)
    shop.put(PREFIX + name, json.dumps(value, separators=(",", ":"), sort_keys=True))


def write_secret(shop, name, text="1"):
    shop.put(SECRETS + name, "k8s:enc:aescbc:v1:key:" + text)


def deletes(shop, key):
    try:
        return shop.call("kv/deleterange", key=encode(key))["deleted"] == "1"
    except urllib.error.HTTPError as error:
        require("the refusal names the remedy", b"change it first" in error.read())
        return False


def encrypted(site):
    """Only an encrypted object that the hub lacked can have an owner that does not return."""
    hub, shop = connect(site)
    write_secret(shop, "sent")
    write(shop, "first", "2")
    serve({"first": "2"}, hub)
    hub.stop()
    end_page(shop)
    write(shop, "owner", "DOOMED")
    end_page(shop)
    write(shop, "readable", "1")
    for name in HELM_RELEASE, "unsent":
        write_secret(shop, name)
    shop.stop()
    destroy(shop, "DOOMED")
    start(hub, shop)
    converge(hub, shop, {"first": "2", "readable": "1"})
    named = re.findall(SECRETS + "(.*?):", (shop.directory / "kedge.loss").read_text())
    require(f"the report names only the Secret at risk, not {named}", named == ["unsent"])
    shop.kill()
    start(shop)
    require("that Secret is kept", not deletes(shop, SECRETS + "unsent") and "unsent" in values(shop, SECRETS))
    write_secret(shop, "unsent", "changed")
    for key in SECRETS + "sent", SECRETS + "unsent", SECRETS + HELM_RELEASE, PREFIX + "readable":
        require(f"{key} can be deleted", deletes(shop, key))


def without_hub(site, flag):
    """An operator does not wait for the hub, which has the owner."""
    hub, shop = connect(site)
    end_page(shop)
    write(shop, "owner", "DOOMED")
    end_page(shop)
    write_secret(shop, "sent")
    write_object(shop, "dependent", ownerReferences=[{"kind": "ConfigMap", "name": "owner", "uid": "owner"}])
    expected = {"first": "1", "owner": "DOOMED", "dependent": "1"}
    serve(expected, hub)
    hub.stop()
    write_secret(shop, "unsent")
    shop.stop()
    shop.launcher, request = ["env", f"RUNTIME_DIRECTORY={site.directory}"], site.directory / "restart-controllers"
    destroy(shop, "DOOMED", whole_page=flag == "accept-loss")
    shop.must("repair", "--" + flag, *[PREFIX + "owner"] * (flag == "give-up"))
    shop.start()
    answers = []
    eventually("clients are served", lambda: answers.append(values(shop, PREFIX)) or True)
    require("the first client sees no reference to the lost owner", "owner" not in answers[0]["dependent"])
    require("the Secret is kept", not deletes(shop, SECRETS + "sent"))
    require("the report asks for a restart", "restart kube-controller" in (shop.directory / "kedge.loss").read_text())
    request.unlink()
    start(hub)
    eventually("the controllers restart again when the owner is back", request.exists)
    converge(hub, shop, expected)
    eventually("the Secret that the hub had is released", lambda: deletes(shop, SECRETS + "sent"))
    require("the other one is kept", not deletes(shop, SECRETS + "unsent"))


def created_again(site):
    """A lost owner is created again before the hub returns the original, so one of two UIDs disappears."""
    hub, shop = connect(site)
    end_page(shop)
    write(shop, "owner", "DOOMED")
    end_page(shop)
    serve({"first": "1", "owner": "DOOMED"}, hub)
    hub.stop()
    shop.stop()
    destroy(shop, "DOOMED")
    shop.must("repair", "--accept-loss")
    start(shop)
    serve({"first": "1"}, shop)
    shop.put(CONTROLLER_KEY, "{}")
    write_object(shop, "owner", uid="second")
    write_object(shop, "dependent", ownerReferences=[{"kind": "ConfigMap", "name": "owner", "uid": "second"}])
    start(hub)
    answers = []
    eventually("the original returns",
               lambda: answers.append(values(shop, PREFIX)) or "second" not in answers[-1]["owner"])
    require("no client sees the dependent without its owner", "second" not in answers[-1]["dependent"])


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "created_again", "lost_owner", "encrypted", "without_hub:accept-loss", "without_hub:give-up"]))
