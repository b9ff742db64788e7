#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""older_releases.py KEDGE [SCENARIO...] : upgrades from the releases before 0.7.0, as docs/CHANGELOG.md describes them.

A peer of 0.6.0 is still accepted, so that a site can receive its upgrade. A peer of 0.5.0 is refused, without a loss.
"""
import pathlib
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, require, soon  # noqa: E402
from machines import (KEDGE, PREFIX, ROOT, TWIN, Member, alerts, becomes_healthy, encode, run_all,  # noqa: E402
                      start_hub, status, values, writing)

UNSUPPORTED = "KedgeSyncUnsupported"
REFUSAL_S = 8  # long enough for a refused member to ask its witness for a vote


def build(version):
    built = subprocess.run([ROOT / "tests/upgrade/build.sh", version], stdout=subprocess.PIPE, text=True)
    if built.returncode:
        sys.exit(built.returncode)
    return built.stdout.strip()


ACCEPTED, REFUSED = build("0.6.0"), build("0.5.0")


def upgrade(server):
    server.stop()
    server.program = KEDGE
    server.start()
    soon("the upgraded server runs", lambda: status(server))


class Link:
    """A hub and a site of one release, and the values that both must have in the end."""

    def __init__(self, site, program):
        site.program = program
        self.hub, self.site, self.expected = start_hub(site), Member(site, "shop"), {}
        self.hub.invite(self.site)
        self.site.start()
        self.prefixes = {self.hub: TWIN + PREFIX, self.site: PREFIX}
        self.write("first")
        self.converges()

    def write(self, value):
        """Each side creates one key, edits another, and deletes the one that it has created before."""
        for server, prefix in self.prefixes.items():
            side = server.directory.name
            for name in [name for name in self.expected if name.startswith(side + "-created")]:
                soon(f"{side} deletes a key", lambda: server.call("kv/deleterange", key=encode(prefix + name)))
                del self.expected[name]
            for name in f"{side}-created-{value}", f"{side}-edited":
                server.put(prefix + name, value)
                self.expected[name] = value

    def converges(self):
        for server, prefix in self.prefixes.items():
            eventually(f"{server.directory.name} has every write", lambda: values(server, prefix) == self.expected)


def accepted_site(site):
    link = Link(site, ACCEPTED)
    for server in link.hub, link.site:
        upgrade(server)
        link.write(server.directory.name)
        link.converges()
        becomes_healthy(link.hub, link.site)


def accepted_member(site):
    """The witness is older still, and its votes count."""
    site.program = ACCEPTED
    a, b = site.create(witness=True)
    site.witness.stop()
    site.witness.program = REFUSED
    site.witness.start()
    upgrade(b)
    keys = ["old"]
    for leader in a, b:
        site.lead(leader)
        for member in a, b:
            keys.append(f"key-{len(keys)}")
            member.put(keys[-1])
        site.fail_over()
        site.serves(*keys)
    upgrade(a)
    site.serves(*keys)
    site.reports_nothing()


def refused_peer(site, old_side):
    link = Link(site, REFUSED)
    old, new = (link.site, link.hub) if old_side == "site" else (link.hub, link.site)
    upgrade(new)
    eventually("the new release reports the old one", lambda: UNSUPPORTED in alerts(new))
    problem = next(problem for problem in status(new)["problems"] if problem["alert"] == UNSUPPORTED)
    require(f"the problem is critical, and names the {old_side}: {problem}", problem["severity"] == "critical" and
            f"The {old_side} runs kedge 0.5.0 or older" in str(problem) and (old is link.hub or "shop" in str(problem)))
    link.write("meanwhile")
    for server, prefix in link.prefixes.items():
        require(f"{server.directory.name} serves its own writes, and gets no others",
                [name for name in values(server, prefix) if name.endswith("meanwhile")] ==
                [server.directory.name + "-created-meanwhile"])
    upgrade(old)
    link.converges()
    for server in old, new:
        eventually("the problem ends", lambda: status(server) and UNSUPPORTED not in alerts(server))
        require("there is no conflict", not server.ask("conflicts", "list")["conflicts"])
    becomes_healthy(old, new)


def refused_member(site, witness, leads):
    """The follower is upgraded first. The old leader serves alone until its own upgrade."""
    site.program = REFUSED
    a, b = site.create(witness=witness == "witness")
    leader, follower = (a, b) if leads == "a" else (b, a)
    site.lead(leader)
    acknowledged = set()
    with writing((a, b), acknowledged):
        upgrade(follower)
        soon("the new member refuses the old one", lambda: "too old" in follower.log.read_text())
        deadline, count = time.monotonic() + REFUSAL_S, len(acknowledged)
        while time.monotonic() < deadline:
            roles = leader.role(), follower.role()
            require(f"only the old leader serves: {roles}", roles == ("leads alone", "waits"))
            time.sleep(0.5)
        require("it acknowledges writes", len(acknowledged) > count)
        upgrade(leader)
        site.in_sync()
    for member in a, b:
        lost = acknowledged - values(member, "/load/").keys()
        require(f"no acknowledged write is lost: {lost}", not lost)
    site.reports_nothing()


SCENARIOS = """accepted_site accepted_member refused_peer:site refused_peer:hub refused_member:witness:a
    refused_member:witness:b refused_member:none:a refused_member:none:b""".split()
sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS, parallel=4))
