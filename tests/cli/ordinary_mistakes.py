#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""ordinary_mistakes.py KEDGE [SCENARIO...] : a join on a hub, leaving a hub, a changed prefix, and a missing sudo."""
import os
import pathlib
import shutil
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import Skipped, eventually, require  # noqa: E402
from machines import (PREFIX, TWIN, alerts, becomes_healthy, encode, hub_and_site, run_all,  # noqa: E402
                      start_hub, status)
from restore import STOPPED, refuses, replicate  # noqa: E402


def token(hub, name):
    return hub.ask("site", "add", name, "--address", hub.sync_address)["token"]


def delete(member, key):
    member.call("kv/deleterange", key=encode(key))


def join_on_hub(site):
    hub, shop = hub_and_site(site)
    refuses(hub, "is itself a hub", "join", token(hub, "oslo"))
    hub.stop()
    refuses(hub, "is a hub", "leave")
    # An earlier release has let the hub join.
    shutil.copy(shop.directory / "sync/site.pem", hub.directory / "sync")
    hub.must("leave")
    hub.start()
    replicate(shop, hub, "after")


def leave(site):
    hub, shop = hub_and_site(site)
    # The hub may not have acknowledged the last write when the site stops, and its deletion would then be undone.
    for name in "goes", "stays":
        replicate(shop, hub, name)
    refuses(shop, "a server is using", "leave")
    shop.stop()
    shop.must("leave")
    refuses(shop, "has not joined", "leave")
    twin = hub.keys()
    shop.start()
    require("the site keeps its objects", {PREFIX + "stays", PREFIX + "goes"} <= shop.keys())
    delete(shop, PREFIX + "goes")
    shop.put(PREFIX + "alone", "x")
    becomes_healthy(shop)
    require("the server is no site", status(shop).get("role") != "site")
    require("the twin is unchanged", {key for key in twin if key.startswith(TWIN + PREFIX)} <= hub.keys())

    hub.must("site", "remove", "shop")
    shop.must("join", token(hub, "shop"))
    shop.stop()
    shop.start()
    eventually("after another join, the twin has the changes", lambda: {
        key.removeprefix(TWIN + PREFIX) for key in hub.keys() if key.startswith(TWIN + PREFIX)} == {"stays", "alone"})


def pair_leaves(site):
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    replicate(a, hub, "stays")
    eventually("both members are the site", (b.directory / "sync/site.pem").exists)
    site.in_sync()
    a.must("pair", "set", "--witness", "hub")
    refuses(a, "is the witness", "leave", STOPPED)
    a.must("pair", "set", "--witness", "none")
    b.stop()
    refuses(b, "is running", "leave", STOPPED)
    a.stop()
    for member in a, b:
        member.must("leave", STOPPED)
    site.start()
    becomes_healthy(a, b)
    require("the pair keeps its objects, and is no site",
            PREFIX + "stays" in b.keys() and status(a).get("role") != "site")


def changed_prefix(site, old, new):
    hub, shop = hub_and_site(site)

    def start_api_server(prefix):
        for key in "masterleases/10.0.0.1", "ranges/servicenodeports", "configmaps/shop/a":
            shop.put(f"/{prefix}/{key}", "x")

    start_api_server(old)
    eventually("the first cluster replicates", lambda: TWIN + PREFIX + "a" in hub.keys())
    delete(shop, f"/{old}/masterleases/10.0.0.1")
    start_api_server(new)
    for member in shop, hub:
        eventually("the change is reported", lambda: "KedgePrefixMismatch" in alerts(member))
    shop.stop()
    shop.start()
    eventually("also after a restart", lambda: "KedgePrefixMismatch" in alerts(shop))
    start_api_server(old)
    becomes_healthy(shop, hub)


def without_sudo(site):
    if os.geteuid():
        raise Skipped("only root can become another user")
    hub, shop = hub_and_site(site)
    replicate(shop, hub, "a")
    program = shutil.copy(site.program, site.directory)
    site.directory.parent.chmod(0o755)
    for words in ("status", "check", "repair", "leave", "site list", "site add oslo --address a:1", "pair leave",
                  "pair create --address 127.0.0.1:1", "join --hub a:1", "snapshot save b.db", "export b.db",
                  "snapshot restore b.db --replace", "import b.db", "auth reset-root-password", "conflicts list"):
        done = subprocess.run([program, *words.split(), "--data-dir", shop.directory], user=65534, cwd="/",
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        require(f"`kedge {words}` suggests sudo: {done.stderr}", done.returncode == 1 and "sudo" in done.stderr)


if __name__ == "__main__":
    sys.exit(run_all(globals(), sys.argv[2:] or [
        "changed_prefix:registry:k0s", "changed_prefix:k0s:registry", "changed_prefix:registry:a/b", "join_on_hub",
        "leave", "pair_leaves", "without_sudo"]))
