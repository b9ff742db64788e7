#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""file_damage.py KEDGE [--long | SCENARIO...] : a server reacts to damage as the table of its files says.

The short run applies one kind of damage to each file, and the long run applies all kinds.
"""
import fnmatch
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import eventually, happens, require, soon  # noqa: E402
from data_files import TABLE, row_of, unlisted  # noqa: E402
from machines import (PREFIX, ROOT, TWIN, Etcd, Member, alerts, becomes_healthy, encode, hub_and_site,  # noqa: E402
                      old_program, run_all, single, start_hub, status, values)

INVALID = "KedgeStateFileInvalid"
DAMAGE = {"garbage": lambda content: random.Random(1).randbytes(len(content) or 100),
          "empty": lambda content: b"",
          "truncated": lambda content: content[:min(len(content) // 2, 200)]}
# The settings in which the files are damaged. The first matching entry counts.
SETTINGS = [
    (("cert.pem", "key.pem"), ["single"]),
    (("kedge.db", "kedge.db-wal", "kedge.db-shm", "kedge.seen", "kedge.users"), ["single", "site", "hub", "member"]),
    (("pair/*", "[*]/*", "kedge.db.copy", "kedge.donor[*]", "kedge.stand-in", "sync/follows", "sync/pair-*"),
     ["member"]),
    (("sync/sites.agreed", "sync/sites.epoch", "mirrors"), ["etcd"]),
    (("sync/ca.*", "sync/hub.pem", "sync/sites.txt", "sync/advertise", "sync/box.[*]", "sync/paused.[*]",
      "kedge.sock.pods"), ["hub"]),
    (("sync/last-rules", "sync/witness[*]", "sync/enrol.lock", "sync/audit.left", "sync/[*].*"), ["site", "hub"]),
    (("sync/*",), ["site"]),
    (("*",), ["single"]),
]
# These have no content of their own. Other rows and scenarios damage the files in the first three.
NO_CONTENT = "sync", "pair", "witness", "kedge.sock", "kedge.sock.pods", "interrupted-repair-*"
EXAMPLES = {"sync/witness*": {"site": "sync/witness", "hub": "sync/witness.shop"},
            "sync/box.*": {"hub": "sync/box.shop"}, "sync/paused.*": {"hub": "sync/paused.other"},
            "*/*.kedge.part": {"member": "pair/term.kedge.part"}, "kedge.db*.part*": {"single": "kedge.db.part"},
            "kedge.donor*": {"member": "kedge.donor"}, "kedge.stand-in": {"member": "kedge.stand-in/kedge.db"},
            "mirrors": {"etcd": "mirrors/1"}, "kedge.db.repaired": {"single": "kedge.db.repaired/kedge.db"}}


def settings_of(row):
    return next(kinds for patterns, kinds in SETTINGS if any(fnmatch.fnmatchcase(row, each) for each in patterns))


def is_up(server):
    return happens(lambda: not server.is_running() or status(server), pause_s=0.02) and server.is_running()


def is_stopped(server):
    return status(server).get("sync", "").startswith("off until the damaged file") and INVALID in alerts(server)


def delete(server, key):
    server.call("kv/deleterange", key=encode(key))


class Setting:
    """`victim` is the server whose files are damaged. In a pair, it is the follower."""

    def __init__(self, site, kind):
        self.site, self.kind, self.written, self.hub = site, kind, {}, None
        if kind == "single":
            self.victim = self.writer = Member(site, "single")
            self.victim.flags = ["--auto-tls", "--listen-client-urls",
                                 f"http://{self.victim.address},https://{site.new_address()}"]
            self.victim.start()
        elif kind == "member":
            self.hub = start_hub(site)
            self.writer, self.victim = site.create(hub=self.hub)
        else:
            self.etcd = Etcd(site, "etcd") if kind == "etcd" else None
            if self.etcd:
                self.etcd.start()
            flags = ["--sync-etcd", "http://" + self.etcd.address] if self.etcd else []
            self.hub, self.writer = hub_and_site(site, *flags)
            self.victim = self.writer if kind == "site" else self.hub
        self.works()

    def write(self):
        name = f"key-{len(self.written)}"
        self.written[name] = f"value-of-{name}-" + "x" * 100
        self.writer.put(PREFIX + name, self.written[name])

    def works(self):
        """The victim serves every write, and a new one reaches the hub."""
        require("the server starts", is_up(self.victim))
        if self.kind == "member":
            self.site.in_sync()
        self.write()
        soon("every write is served", lambda: values(self.writer, PREFIX) == self.written)
        if self.hub:
            twin = self.etcd if self.kind == "etcd" else self.hub
            eventually("the hub has every write", lambda: values(twin, TWIN + PREFIX) == self.written)

    def damage(self, row, how):
        path = self.victim.directory / EXAMPLES.get(row, {}).get(self.kind, row.replace("*", "1"))
        require(f"{path} is an example of the row", row in (row_of(str(name.relative_to(self.victim.directory)))
                                                            for name in (path, path.parent)))
        if row == "kedge.db-wal":  # A clean stop would remove it.
            self.works()
            self.victim.kill()
        else:
            self.victim.stop()
        before = path.read_bytes() if path.exists() else None
        if row in ("kedge.db", "kedge.db-wal"):  # tests/faults/corruption covers the damage that loses data.
            at = before.rindex(list(self.written.values())[-1].encode())
            damaged = before[:at] + bytes([before[at] ^ 1]) + before[at + 1:]
        else:
            damaged = DAMAGE[how](before or b"a file that the scenario had not created\n")
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(damaged)
        if row == "sync/kept-out":  # The site would wait for a minute after the time of this file.
            os.utime(path, (0, 0))
        self.victim.start()
        return path, before, damaged

    def check(self, row, how):
        path, before, damaged = self.damage(row, how)
        reaction = TABLE[row]

        def put_right():
            path.write_bytes(before) if before is not None else path.unlink()
        if reaction == "stops server":
            require("the server does not start", self.victim.process.wait(60) and path.read_bytes() == damaged)
            put_right()
            self.victim.start()
        elif reaction == "stops sync":
            soon("the server reports that sync is stopped", lambda: is_stopped(self.victim))
            self.victim.put("served")
            self.write()
            require("the file is not replaced", path.read_bytes() == damaged)
            put_right()
        elif reaction == "reported":
            self.works()
            soon("the damage is reported", lambda: alerts(self.victim))
            put_right()
            self.victim.stop()
            self.victim.start()
        elif row == "sync/paused":  # Only its existence counts.
            require("the server starts", is_up(self.victim))
            self.victim.must("resume")
        self.works()
        if row == "kedge.db.copy":  # The member gets the leader's data, which need not count as a repair.
            soon("the copy is gone", lambda: not path.exists())
        elif reaction == "repaired":
            log = self.victim.directory / "kedge.repairs"
            soon("the repair is recorded", log.exists)
            log.unlink()
        eventually("no file is reported", lambda: status(self.victim) and INVALID not in alerts(self.victim))
        if before is None and path.exists() and path.read_bytes() == damaged:
            path.unlink()


def each_file(site, kind, *kinds_of_damage):
    setting = Setting(site, kind)
    rows = [row for row in TABLE if kind in settings_of(row) and row not in NO_CONTENT]
    for number, row in enumerate(rows):
        for how in kinds_of_damage or [list(DAMAGE)[number % len(DAMAGE)]]:
            try:
                setting.check(row, how)
            except Exception as error:
                require(f"{row}, {how}: {TABLE[row]}: {error!r}", False)


def damaged_votes(site):
    """The hub cannot know whom it has voted for, so it must not let the follower take over."""
    require("the table says so", TABLE["witness"] == "stops votes")
    hub = start_hub(site)
    a, _ = site.create(hub=hub)
    eventually("the hub becomes the witness", lambda: a.command("pair", "set", "--witness", "hub").returncode == 0)
    leader, follower = site.in_sync()
    soon("the hub has an entry", lambda: list(hub.directory.glob("witness/" + "?" * 32)))
    hub.stop()
    site.crash()
    for path in hub.directory.glob("witness/" + "?" * 32):
        path.write_bytes(DAMAGE["garbage"](path.read_bytes()))
    hub.start()
    follower.start()
    hub.put("served")
    follower.keeps_waiting(8)
    leader.start()
    site.in_sync()


def manual_lists_each_file(site):
    working = (ROOT / "docs/internals/storage.md").read_text().partition("### Working files")[2].partition("\n#")[0]
    text = (ROOT / "docs/reference/data-directory.md").read_text() + working
    rows = re.findall(r"^\| (`[^|]+`) \| ([A-Z][a-z ]+) \|", text, re.MULTILINE)
    listed = sorted((name, damage.lower()) for names, damage in rows for name in re.findall(r"`([^`]+)`", names))
    require(f"the manual has each row once: {set(listed) ^ set(TABLE.items())}", listed == sorted(TABLE.items()))


def unlisted_file_is_found(site):
    server = single(site)
    (server.directory / "notes").touch()
    require("a file of the test is ignored", not unlisted(server.directory))
    server.stop()
    config = site.directory / "config.yaml"
    config.write_text(f"audit-log-path: {server.directory}/unknown\ndata-dir: {server.directory}\n"
                      f"listen-client-urls: http://{server.address}\nadvertise-client-urls: http://{server.address}\n")
    server.spawn("serve", "--config-file", config)
    soon("a file of the server is found", lambda: unlisted(server.directory) == ["unknown"])
    server.stop()
    (server.directory / "unknown").unlink()


def stop_sync(server, name, content=b"damaged\n"):
    """Returns a function that puts the file back. Without content, the file is removed."""
    path = server.directory / "sync" / name
    before = path.read_bytes()
    server.stop()
    path.write_bytes(content) if content else path.unlink()
    server.start()
    soon("sync is stopped", lambda: is_stopped(server))
    return lambda: path.write_bytes(before)


def writes_arrive_later(site, where, name, how="corrupt", compacts=""):
    """Both sides create, change and delete keys while one of them has no sync."""
    hub, shop = hub_and_site(site)
    sides = {"site": (shop, PREFIX), "hub": (hub, TWIN + PREFIX)}
    expected = {f"{fate}-at-{side}": "old" for side in sides for fate in ("kept", "changed", "deleted")}
    for key in expected:
        shop.put(PREFIX + key, "old")
    soon("the hub has the keys", lambda: values(hub, TWIN + PREFIX) == expected)
    victim = sides[where][0]
    put_back = stop_sync(victim, name, None if how == "missing" else b"damaged\n")
    require("the server is not healthy", victim.command("status", "--check").returncode != 0)
    for side, (server, prefix) in sides.items():
        for key in f"changed-at-{side}", f"created-at-{side}":
            server.put(prefix + key, "new")
            expected[key] = "new"
        delete(server, f"{prefix}deleted-at-{side}")
        del expected[f"deleted-at-{side}"]
    if compacts:
        victim.put("later")
        victim.call("kv/compaction", revision=victim.revision(), physical=True)
    put_back()
    eventually("both sides have all changes", lambda: values(shop, PREFIX) == values(hub, TWIN + PREFIX) == expected)
    becomes_healthy(hub, shop)


def deletions_survive_a_repair(site):
    """Keys are deleted and compacted while sync is stopped. The hub still has them when the site recovers from it."""
    hub, shop = hub_and_site(site)
    expected = {f"key-{number}": f"value-{number}-" + "x" * 300 for number in range(60)}
    for key, value in expected.items():
        shop.put(PREFIX + key, value)
    soon("the hub has the keys", lambda: values(hub, TWIN + PREFIX) == expected)
    put_back = stop_sync(shop, "site.pem")
    for number in range(40, 50):
        delete(shop, f"{PREFIX}key-{number}")
        del expected[f"key-{number}"]
    shop.put("later")
    shop.call("kv/compaction", revision=shop.revision(), physical=True)
    shop.stop()
    with open(shop.directory / "kedge.db", "r+b") as file:
        content = file.read()
        for old_value in b"value-20-", b"value-45-":  # Of the second key, only the row of its deletion remains.
            file.seek(content.rindex(old_value) // 2048 * 2048)
            file.write(bytes(2048))
    put_back()
    shop.start()
    eventually("the lost keys return, and the deleted ones do not",
               lambda: values(shop, PREFIX) == values(hub, TWIN + PREFIX) == expected)
    require("the site has lost rows", "rows are destroyed" in (shop.directory / "kedge.loss").read_text())


def copy_reuses_no_dot(site):
    """The original site has sent writes with the revisions that its old copy then uses without sync."""
    hub, shop = hub_and_site(site)
    expected = {"before": ""}
    shop.put(PREFIX + "before")
    soon("the site syncs", lambda: values(hub, TWIN + PREFIX) == expected)
    shop.stop()
    copy = Member(site, "copy")
    shutil.copytree(shop.directory, copy.directory, ignore=shutil.ignore_patterns("*.sock"))
    shop.start()
    for number in range(5):
        shop.put(f"{PREFIX}original-{number}")
        expected[f"original-{number}"] = ""
    soon("the site syncs", lambda: values(hub, TWIN + PREFIX) == expected)
    shop.stop()
    identity = copy.directory / "sync/site.pem"
    identity.write_bytes(b"")
    copy.start()
    for number in range(10):
        copy.put(f"{PREFIX}copy-{number}")
        expected[f"copy-{number}"] = ""
    shutil.copy(shop.directory / "sync/site.pem", identity)
    eventually("both sides have all writes", lambda: values(copy, PREFIX) == values(hub, TWIN + PREFIX) == expected)


def replacement_still_waits(site):
    """k3s would generate new keys if it found no bootstrap data."""
    _, shop = hub_and_site(site)
    require("the site starts", is_up(shop))
    stop_sync(shop, "site.pem")
    (shop.directory / "sync/box._replacing").touch()
    require("the read fails", not happens(lambda: shop.call("kv/range", key=encode("/bootstrap")), 1))


def site_joins_again(site):
    hub, shop = hub_and_site(site)
    shop.put(PREFIX + "before")
    soon("the site syncs", lambda: values(hub, TWIN + PREFIX))
    stop_sync(shop, "site.pem")
    shop.put(PREFIX + "meanwhile")
    shop.must("join", "--replace", hub.ask("site", "replace", "shop", "--address", hub.sync_address)["token"])
    eventually("the hub has both writes", lambda: set(values(hub, TWIN + PREFIX)) == {"before", "meanwhile"})


def member_gets_the_peers_copy(site, role, name, how="corrupt"):
    """The damage appears while the member runs, and must not reach the other member."""
    if name == "site.pem":
        hub = start_hub(site)
        members = site.create(hub=hub)
        members[0].put(PREFIX + "before")
        soon("the site syncs", lambda: values(hub, TWIN + PREFIX))
    else:
        site.flags = {member: ["--sync-listen", site.new_address()] for member in "ab"}
        members = site.create()
        members[0].must("site", "add", "shop", "--address", site.new_address())
    paths = [member.directory / "sync" / name for member in members]
    soon("both have the file", lambda: paths[0].read_bytes() == paths[1].read_bytes())
    path, before = paths[role == "follower"], paths[0].read_bytes()
    path.unlink() if how == "missing" else path.write_bytes(b"damaged\n")
    soon("both have the intact file", lambda: paths[0].read_bytes() == paths[1].read_bytes() == before)
    if how != "missing":
        require("the damaged file is kept", path.with_name(name + ".replaced-1").read_bytes() == b"damaged\n")
    require("no loss is reported", not (path.parents[1] / "kedge.loss").exists())


def lone_member_serves(site, peer="current"):
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    a.put(PREFIX + "before")
    soon("the site syncs", lambda: values(hub, TWIN + PREFIX))
    b.stop()
    a.becomes("leads alone")
    stop_sync(a, "site.pem")
    a.put(PREFIX + "meanwhile")
    require("the next incarnation is a new one", not list(a.directory.glob("sync/witness*")))
    if peer == "old":
        b.program = old_program()
    b.start()
    eventually("the hub has both writes", lambda: set(values(hub, TWIN + PREFIX)) == {"before", "meanwhile"})
    site.in_sync()


def outdated_list_is_reported(site):
    """Only the leader knows that a site was removed, and its list is damaged."""
    site.flags = {member: ["--sync-listen", site.new_address()] for member in "ab"}
    a, b = site.create()
    a.must("site", "add", "shop", "--address", site.new_address())
    soon("the follower has the site", lambda: "shop" in (b.directory / "sync/sites.txt").read_text())
    b.stop()
    a.becomes("leads alone")
    a.must("site", "remove", "shop")
    stop_sync(a, "sites.txt")
    b.start()
    soon("the leader records the doubt", lambda: "sites.txt" in (a.directory / "kedge.loss").read_text())


def newer_files_stay(site):
    """The leader takes only the damaged file from a follower whose other files are outdated."""
    site.flags = {member: ["--sync-listen", site.new_address()] for member in "ab"}
    a, b = site.create()
    soon("the follower has the list", (b.directory / "sync/sites.txt").exists)
    b.stop()
    a.becomes("leads alone")
    a.must("site", "add", "newer", "--address", site.new_address())
    stop_sync(a, "ca.pem")
    b.start()
    eventually("sync resumes", lambda: status(a) and not is_stopped(a))
    site.in_sync()
    lists = [each.directory / "sync/sites.txt" for each in (a, b)]
    soon("both list the site", lambda: all("newer" in path.read_text() for path in lists))


EMPTY_RULES = [b"", b" \t\r\n", b"\xef\xbb\xbf", bytes(4096), b"# rules: []\n", b"# cut\n\0\0", b"---\n", b"{}\n",
               "# \u010a rules\n".encode("utf-16")]
SECRETS = "/registry/secrets/shop/"


class SecretsStay:
    """Only one side has a rule file. It keeps the Secrets at the site, or at the hub."""

    def __init__(self, site, where, text="rules: [{key: secrets, flow: never}]"):
        self.path, self.count = site.directory / "rules.yaml", 0
        self.path.write_text(text)
        site.flags["shop"] = ["--sync-rules", self.path] if where == "site" else []
        hub, shop = hub_and_site(site, *(["--sync-rules", self.path] if where == "hub" else []))
        sides = (shop, ""), (hub, TWIN)
        (self.server, self.here), (self.peer, self.there) = sides if where == "site" else reversed(sides)
        self.sends_secret()

    def sends_secret(self):
        self.count += 1
        for prefix in SECRETS, PREFIX:
            self.server.put(f"{self.here}{prefix}{self.count}")
        eventually("a later write arrives", lambda: str(self.count) in values(self.peer, self.there + PREFIX))
        return str(self.count) in values(self.peer, self.there + SECRETS)

    def reload(self, content):
        def reloads():
            return len(re.findall("cannot reload the rule file|new rules are in effect", self.server.log.read_text()))
        before = reloads()
        self.path.write_bytes(content)
        self.server.process.send_signal(signal.SIGHUP)
        soon("the server reads the file", lambda: reloads() > before)

    def restart(self, content):
        self.server.stop()
        self.path.write_bytes(content)
        self.server.start()
        require("the server starts", is_up(self.server))

    def warns(self):
        return "rule-warnings" in status(self.server)


def empty_rule_file(site, where):
    rules = SecretsStay(site, where)
    for content in EMPTY_RULES:
        rules.reload(content)
        require(f"a reload of {content[:20]} keeps the rules", not rules.sends_secret() and rules.warns())
        checked = subprocess.run([rules.server.program, "rules", "check", rules.path], capture_output=True, text=True)
        require("`kedge rules check` refuses it too", checked.returncode != 0 and "is empty" in checked.stderr)
    for content in b"", bytes(100):
        rules.restart(content)
        require(f"a start with {content[:20]} keeps the rules", not rules.sends_secret() and rules.warns())
    rules.reload(b"profile: twin\n")
    require("the user can choose the built-in rules", rules.sends_secret() and not rules.warns())
    rules.reload("rules: [{key: secrets, flow: never}]".encode("utf-16"))
    rules.restart(b"")
    require("a reload is recorded too", not rules.sends_secret())
    server, snapshot = rules.server, site.directory / "night.db"
    server.must("snapshot", "save", snapshot)
    server.stop()
    old = server.directory.rename(site.directory / "old")
    server.must("snapshot", "restore", snapshot)
    shutil.copytree(old / "sync", server.directory / "sync")
    server.start()
    require("a restored server keeps the rules", is_up(server) and not rules.sends_secret())


def empty_rule_file_without_record(site):
    rules = SecretsStay(site, "site", "# no rules yet\n")
    require("a file that never had rules selects the built-in ones", rules.sends_secret() and rules.warns())
    for content in bytes(100), b"":
        if not content:  # The newest rules cannot be recorded, and the previous ones are outdated.
            (rules.server.directory / "sync/last-rules.kedge.part").mkdir()
            rules.reload(b"rules: [{key: secrets, flow: never, why: newer}]")
        rules.restart(content)
        soon("sync is stopped", lambda: INVALID in alerts(rules.server))
        rules.server.put(SECRETS + "meanwhile")
        rules.path.write_text("rules: [{key: secrets, flow: never}]")
        rules.sends_secret()
        require("sync resumes with the rules", "meanwhile" not in values(rules.peer, TWIN + SECRETS))


def half_written_rule_file(site):
    """The wait is longer than the period of the server's self-check."""
    rules = SecretsStay(site, "site", "")
    rules.restart(bytes(100))
    rules.path.write_text("rules: [{key: secrets, flow: nev")
    require("the server keeps serving", not happens(lambda: not rules.server.is_running(), 10))


def empty_rule_file_in_pair(site):
    path = site.directory / "rules.yaml"
    path.write_text("rules: [{key: secrets, flow: never}]")
    site.flags = {member: ["--sync-rules", path] for member in "ab"}
    hub = start_hub(site)
    a, b = site.create(hub=hub)
    soon("both record the rules", lambda: all((each.directory / "sync/last-rules").exists() for each in (a, b)))
    site.stop()
    path.write_bytes(bytes(100))
    site.start()
    site.lead(b)
    for prefix in SECRETS, PREFIX:
        b.put(prefix + "new")
    eventually("the later write arrives", lambda: values(hub, TWIN + PREFIX))
    require("the Secret stays", not values(hub, TWIN + SECRETS))


KINDS = "site", "hub", "single", "member"
SHORT = [*(f"each_file:{kind}" for kind in KINDS), "manual_lists_each_file", "unlisted_file_is_found", "damaged_votes",
         "writes_arrive_later:site:site.pem", "writes_arrive_later:hub:ca.pem:missing:compacts", "copy_reuses_no_dot",
         "replacement_still_waits", "site_joins_again", "member_gets_the_peers_copy:leader:site.pem",
         "member_gets_the_peers_copy:leader:sites.txt:missing", "lone_member_serves", "outdated_list_is_reported",
         "newer_files_stay", "deletions_survive_a_repair", "empty_rule_file:site", "empty_rule_file:hub",
         "empty_rule_file_without_record"]
LONG = [*(f"each_file:{kind}:{how}" for kind in (*KINDS, "etcd") for how in DAMAGE),
        "writes_arrive_later:site:site.pem:missing:compacts", "writes_arrive_later:hub:sites.txt",
        "lone_member_serves:old", "empty_rule_file_in_pair", "half_written_rule_file",
        *(f"member_gets_the_peers_copy:{role}:{name}" for role in ("leader", "follower")
          for name in ("site.pem", "ca.pem", "sites.txt"))]
sys.exit(run_all(globals(), LONG if sys.argv[2:] == ["--long"] else sys.argv[2:] or SHORT))
