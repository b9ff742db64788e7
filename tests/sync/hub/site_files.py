#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""site_files.py KEDGE [SCENARIO...] : a connected site recovers after it has failed to read or write a sync file."""
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import require, soon  # noqa: E402
from machines import PREFIX, TWIN, Member, alerts, hub_and_site, run_all  # noqa: E402


def syncs(hub, shop, name):
    shop.put(PREFIX + name)
    soon("the site syncs", lambda: TWIN + PREFIX + name in hub.keys())


def connected(site):
    hub, shop = hub_and_site(site)
    hub.invite(Member(site, "stolen"), "stolen")
    syncs(hub, shop, "first")
    return hub, shop, shop.directory / "sync"


def certificate_not_stored(site):
    hub, shop, files = connected(site)
    old = (files / "site.pem").read_text()
    (files / "site.pem.new").mkdir()
    time.sleep(1)  # Certificates have whole seconds.
    hub.must("site", "rotate-ca", "--begin")
    soon("the site reports it", lambda: "KedgeStateFileInvalid" in alerts(shop))
    (files / "site.pem.new").rmdir()
    soon("the report ends", lambda: "KedgeStateFileInvalid" not in alerts(shop))
    require("the site has a new certificate", (files / "site.pem").read_text() != old)


def removal_not_stored(site):
    hub, shop, files = connected(site)
    (files / "revocations.new").mkdir()
    hub.must("site", "remove", "stolen")
    soon("the site reports it", lambda: "KedgeStateFileInvalid" in alerts(shop))
    (files / "revocations.new").rmdir()
    soon("the site stores the removal", (files / "revocations").exists)


def removal_not_read(site):
    hub, shop, files = connected(site)
    sites, stored = hub.directory / "sync/sites.txt", files / "revocations"
    backup = sites.read_text()
    hub.must("site", "remove", "stolen")
    soon("the site stores the removal", stored.exists)
    hub.stop()
    sites.write_text(backup)
    hidden = stored.rename(files / "hidden")
    stored.symlink_to(stored.name)
    hub.start()
    syncs(hub, shop, "second")
    require("the restored hub admits the removed site", "state: removed" not in sites.read_text())
    require("the site reports it", "KedgeStateFileInvalid" in alerts(shop))
    hidden.rename(stored)
    soon("the hub removes it again", lambda: "state: removed" in sites.read_text())
    soon("the report ends", lambda: "KedgeStateFileInvalid" not in alerts(shop))


sys.exit(run_all(globals(), sys.argv[2:] or ["certificate_not_stored", "removal_not_stored", "removal_not_read"]))
