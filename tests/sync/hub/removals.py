#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""removals.py KEDGE [--long | SCENARIO...] : what a client has removed stays removed, although a repair lost its write.

During an outage, a client writes something, a backup is taken, and the client removes it again. The server then loses
the row of the first write, recovers from its peer, and gets the backup back. A scenario is removal:VICTIM:HISTORY.
"""
import itertools
import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import require  # noqa: E402
from machines import KEDGE, old_program, run_all  # noqa: E402
from recovery import destroy, end_page  # noqa: E402
from returns import Outage, connect, put_back  # noqa: E402

UPDATE_WINS = "profile: twin\nrules:\n  - key: configmaps\n    existence: update-wins\n"


def restart(side, change):
    side.stop()
    change()
    side.start()


# --- histories: each calls back_up() after the writes that will be lost -----------------------------------------------

def deleted(victim, back_up):
    victim.write("subject", "DOOMED")
    back_up()
    victim.delete("subject")


def created_again(victim, back_up):
    """The surviving rows are the first object's creation and the second object's deletion."""
    victim.delete("old")
    victim.write("old", "DOOMED")
    back_up()
    victim.delete("old")


def field(victim, back_up):
    victim.write("old", "old", "DOOMED")
    back_up()
    victim.write("old", "old")


def update_wins(victim, back_up):
    """Each write is a birth of its own, and the deletion ends only the last one."""
    victim.write("subject", "DOOMED")
    back_up()
    victim.write("subject", "intact")
    victim.delete("subject")


def update_wins_lost(victim, back_up):
    """The same, and only the deletion's row survives."""
    victim.write("subject", "DOOMED")
    back_up()
    victim.write("subject", "DOOMED-again")
    end_page(victim.main)
    victim.delete("subject")


def old_release(victim, back_up):
    """The row of the deletion does not name the object."""
    victim.write("subject", "DOOMED")
    back_up()
    restart(victim, lambda: setattr(victim.main, "program", old_program()))
    victim.delete("subject")
    restart(victim, lambda: setattr(victim.main, "program", KEDGE))


def compacted(victim, back_up):
    """A restore of the current snapshot compacts both rows, and the repair follows an unrelated loss."""
    victim.write("subject", "compacted")
    back_up()
    victim.delete("subject")
    victim.back_up(victim.site.directory / "current")
    restart(victim, lambda: put_back(victim, victim.site.directory / "current"))
    end_page(victim.main)
    victim.write("unrelated", "DOOMED")
    end_page(victim.main)


def removal(site, where, history):
    outage = Outage(site, *connect(site, where))
    victim, peer = outage.victim, outage.peer
    if history.startswith("update_wins"):
        (site.directory / "rules.yaml").write_text(UPDATE_WINS)
        for side in victim, peer:
            restart(side, lambda side=side: side.main.flags.extend(["--sync-rules", site.directory / "rules.yaml"]))
    victim.write("old", "old")
    outage.settle()
    peer.stop()
    end_page(victim.main)
    victim.write("created", "DOOMED-created")

    def back_up():
        end_page(victim.main)
        victim.back_up(site.directory / "backup")

    globals()[history](victim, back_up)
    expected = {name: victim.value(name) for name in ("old", "subject")}
    restart(victim, lambda: destroy(victim.main, "DOOMED") or peer.start())
    outage.settle()
    require("the loss has taken a write", not peer.value("created"))
    restart(victim, lambda: put_back(victim, site.directory / "backup"))
    outage.settle()
    for side in victim, peer:
        found = {name: side.value(name) for name in expected}
        require(f"nothing that was removed has returned: {found}", found == expected)
    is_exact = history in ("deleted", "created_again")
    require("the other lost write is served, or listed if the repair could not tell it from a removed one",
            peer.value("created") or not is_exact and "DOOMED-created" in victim.conflict("created"))


HISTORIES = "deleted created_again field update_wins update_wins_lost old_release compacted".split()
ALL = [f"removal:{where}:{history}" for where, history in itertools.product(("site", "hub"), HISTORIES)]
QUICK = [f"removal:{where}:{history}" for where, history in zip(itertools.cycle(("site", "hub")), HISTORIES)]

if __name__ == "__main__":
    sys.exit(run_all(globals(), ALL if sys.argv[2:] == ["--long"] else sys.argv[2:] or QUICK))
