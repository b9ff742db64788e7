#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""removed_invitations.py KEDGE [SCENARIO...] : a site is removed while its newest token is unused."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import require, soon  # noqa: E402
from machines import PREFIX, TWIN, Member, hub_and_site, run_all  # noqa: E402

HISTORIES = {
    "replaced": ["replace stolen", "replace stolen", "remove stolen"],
    "added_again": ["remove stolen", "add stolen", "remove stolen"],
    # Sites store only the 64 newest removals, so names that never joined must not count.
    "many_invitations": ["remove stolen"] + [f"{verb} new-{i}" for i in range(64) for verb in ("add", "remove")],
}


def restored_list(site, history):
    hub, shop = hub_and_site(site)
    hub.invite(Member(site, "stolen"), "stolen")
    shop.stop()
    sites = hub.directory / "sync/sites.txt"
    backup = sites.read_text()
    for command in HISTORIES[history]:
        hub.must("site", *command.split())
    require("unused names leave no entry", "new-" not in sites.read_text())
    shop.start()
    soon("the other site stores the removal", (shop.directory / "sync/revocations").exists)
    hub.stop()
    sites.write_text(backup)
    hub.start()
    soon("the restored hub removes the site again", lambda: "state: removed" in sites.read_text())


def purge(site):
    hub, shop = hub_and_site(site)
    shop.put(PREFIX + "prices")
    soon("the site syncs", lambda: TWIN + PREFIX + "prices" in hub.keys())
    hub.must("site", "replace", "shop")
    hub.must("site", "remove", "shop", "--purge")
    require("the twin is deleted", not [key for key in hub.keys() if key.startswith(TWIN)])


sys.exit(run_all(globals(), sys.argv[2:] or [f"restored_list:{name}" for name in HISTORIES] + ["purge"]))
