#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""run.py KEDGE [PATTERN...] : opens the data that each release has left. README.md describes the data sets.

OLD_KEDGE is release 0.7.0. A pattern selects the cases whose names contain it, such as `0.5.0`, `resync` or
`revert:*:pair`. A case has the name KIND:RELEASE:SET, and the function KIND says what it checks.
"""
import base64
import fnmatch
import json
import os
import struct
import sys
import tarfile
import urllib.error
import urllib.request

from rig import (BOOTSTRAP, HERE, MADE_AT, TWIN_EVENT, Rig, abridged, config_map, data_of, preload_library, rows, text,
                 wait)
from checks import require
from fleet import Fleet
from machines import HTTP, KEDGE, PREFIX, TWIN, Machine, Member, encode, in_namespaces, old_program, run_all

DAY_S = 86400
REVISION_JUMP = 1000  # A server that takes its data for a restored copy skips more revisions than this.
# Releases up to 0.3.0 list the twin's Event as pending. Later ones ignore it.
NO_LONGER_PENDING = {TWIN_EVENT.removeprefix("/registry/")}
# A hub reports the state of each link in a Site object. It rewrites that object and its definition by itself.
REPORTS = {"/registry/kedge.dev/sites/shop", "/registry/apiextensions.k8s.io/customresourcedefinitions/sites.kedge.dev"}


def require_equal(what, found, expected):
    if found != expected and isinstance(expected, dict):
        names = [name for name in sorted({*found, *expected}) if found.get(name) != expected.get(name)]
        found, expected = ({name: side.get(name) for name in names} for side in (found, expected))
    require(f"{what}: found {found}, expected {expected}", found == expected)


def call(server, path, token="", **message):
    request = urllib.request.Request(f"http://{server.address}/v3/{path}", json.dumps(message).encode(),
                                     {"Authorization": token} if token else {})
    with HTTP.open(request, timeout=60) as response:
        return json.load(response)


def read(server, prefix="", **options):
    end = prefix[:-1] + chr(ord(prefix[-1]) + 1) if prefix else "\0"
    return call(server, "kv/range", key=encode(prefix or "\0"), range_end=encode(end), **options)


def without_reports(keys):
    return {key: row for key, row in keys.items() if key.removeprefix(TWIN) not in REPORTS}


def refusal(function, *arguments, **options):
    try:
        function(*arguments, **options)
    except urllib.error.HTTPError as error:
        return error.read().decode()
    return ""


class DataSet(Rig):
    """An unpacked data set, by default ten minutes after it was made."""

    def __init__(self, place, release, name, age_s=600):
        with tarfile.open(HERE / f"{release}.tar.xz") as archive:
            for entry in archive:
                if entry.name.startswith(name + "/"):
                    entry.name = entry.name.removeprefix(name + "/")
                    archive.extract(entry, place.directory, filter="tar")
        self.name, self.record = name, json.loads((place.directory / "record.json").read_text())
        for server, identity in self.record["identities"].items():
            inode = (place.directory / server / "kedge.db").stat().st_ino
            (place.directory / f"{server}.identity").write_bytes(struct.pack("=2Q2q", inode, *identity))
        super().__init__(place, self.record["machines"], MADE_AT + age_s, self.record["twin"])
        self.expected, self.served = self.record["expected"], self.record["served"]
        if self.etcd:
            self.start_etcd()
            for change in self.record["etcd"]:
                self.replay(**change)
            require_equal("etcd has its keys again", rows(read(self.etcd)), self.served["hub"]["keys"])

    def replay(self, put, delete):
        """Repeats one revision of etcd. No key that had a lease is left at the end."""
        def raw(latin):
            return base64.b64encode(latin.encode("latin-1")).decode()
        call(self.etcd, "kv/txn", success=[
            *({"request_put": {"key": raw(key), "value": raw(value)}} for key, value in put),
            *({"request_delete_range": {"key": raw(key)}} for key in delete)])

    def use(self, program):
        self.stop()
        for machine in self.machines():
            machine.program = program

    def who(self, server):
        return f"{server.directory.name} with {'OLD_KEDGE' if server.program == old_program() else 'KEDGE'}"

    def put(self, side, name, **data):
        server, prefix = self.sides()[side]
        call(server, "kv/put", key=encode(prefix + PREFIX + name), value=encode(config_map(name, **data)))
        self.expected[name] = {field: abridged(value) for field, value in data.items()}

    def delete(self, side, name):
        server, prefix = self.sides()[side]
        call(server, "kv/deleterange", key=encode(prefix + PREFIX + name))
        del self.expected[name]

    def objects(self):
        return {side: without_reports(rows(read(server, prefix + "/registry/")))
                for side, (server, prefix) in self.sides().items()}

    def value(self, side, key):
        server, prefix = self.sides()[side]
        pairs = call(server, "kv/range", key=encode(prefix + key)).get("kvs")
        return text(pairs[0].get("value", "")) if pairs else None


# --- What a server has before any connection --------------------------------------------------------------------------

def check_keys(data, server, served, token=""):
    response = read(server, token=token)
    found, expected = without_reports(rows(response)), without_reports(served["keys"])
    if server is data.etcd:  # The hub keeps its own records there too.
        found, expected = ({key: row for key, row in keys.items() if key.startswith(data.twin + "/")}
                           for keys in (found, expected))
    require_equal(f"{data.who(server)} serves the recorded keys", found, expected)
    header = {field: int(number) for field, number in response["header"].items()}
    require(f"{data.who(server)} continues at its revision: {header}, {served['header']}",
            0 <= header["revision"] - served["header"]["revision"] < REVISION_JUMP)
    for field in {"cluster_id", "member_id"} & served["header"].keys():
        if field == "member_id" and server in data.members:  # Either member may lead.
            continue
        require_equal(f"{data.who(server)} keeps its {field}", header[field], served["header"][field])


def check_lists(data, *sides):
    for side in sides:
        server, recorded = data.site if side == "site" else data.hub, data.record["listed"][side]
        expected = ([entry for entry in recorded["conflicts"] if entry[0] not in NO_LONGER_PENDING],
                    [key for key in recorded["pending"] if key not in NO_LONGER_PENDING])

        def listed():
            return data.conflicts(server), data.pending(server)
        wait(f"{data.who(server)} has the conflicts and pending changes {expected}:", lambda: listed() == expected,
             listed)


def check_unlinked(data):
    data.start()
    for side, (server, _) in data.sides().items():
        check_keys(data, server, data.served[side])
    check_lists(data, "site", *[] if data.etcd else ["hub"])  # A hub on etcd loads a twin when its site connects.
    if data.members:
        check_pair(data)


def check_pair(data):
    """The follower has caught up with the leader's last writes, and can take over."""
    leader, before = data.site, rows(read(data.site))
    leader.must("pair", "switch")
    leader.becomes("follows")
    data.find_leader()
    require_equal("the other member has the same keys", rows(read(data.site)), before)
    check_lists(data, "site")
    for member in data.members:
        require(f"{data.who(member)} has no incident: {member.incidents()}", not member.incidents())
        require("no database was set aside", not list(member.directory.glob("kedge.db.apart-*")))


def log_in(data, server, user):
    return call(server, "auth/authenticate", name=user, password="secret")["token"] if data.record["users"] else ""


def check_leases_and_users(data, server, token):
    leases = {lease["ID"]: int(call(server, "lease/timetolive", token, ID=lease["ID"])["grantedTTL"])
              for lease in call(server, "lease/leases", token).get("leases", [])}
    require_equal(f"{data.who(server)} has the leases", leases, data.record["leases"])
    users = {name: call(server, "auth/user/get", token, name=name)["roles"]
             for name in call(server, "auth/user/list", token).get("users", [])}
    require_equal(f"{data.who(server)} has the users", users, data.record["users"])
    if users:
        reader = log_in(data, server, "reader")
        require("a user reads what its role allows", rows(read(server, "shop/", token=reader)))
        require("it reads nothing else", "permission denied" in refusal(read, server, "large", token=reader))
        require("a client needs a user", refusal(read, server))


def check_single(data):
    data.start()
    server = data.servers["single"]
    token = log_in(data, server, "root")
    check_keys(data, server, data.served["single"], token)
    for revision, keys in data.record["history"].items():
        require_equal(f"revision {revision} is intact", rows(read(server, token=token, revision=revision)), keys)
    require("the compaction is kept",
            "compacted" in refusal(read, server, token=token, revision=data.record["compacted"] - 1))
    check_leases_and_users(data, server, token)
    server.must("check")


# --- What happens when the servers connect ----------------------------------------------------------------------------

def converges(data):
    """Both sides have exactly the expected ConfigMaps, so no deleted one has returned."""
    def differences():
        return {f"{name} at the {side}": (found.get(name), data.expected.get(name))
                for side, found in data.config_maps(read).items() for name in {*found, *data.expected}
                if found.get(name) != data.expected.get(name)}
    for side in data.sides():  # Once these writes have arrived, so have all earlier ones.
        data.put(side, "mark-of-" + side, a=os.urandom(8).hex())
    wait(f"{data.who(data.site)} and its hub converge; (found, expected):",
         lambda: not differences() and data.is_even(), differences)


def connect(data):
    data.hub.stop()
    data.start(data.hub, linked=True)
    if not data.members:  # A restart is quicker than the site's next attempt.
        data.site.stop()
        data.start(data.site, linked=True)
    if data.name in ("twin", "etcd", "pair"):
        wait("the pause is kept", lambda: "paused" in data.status(data.site)["hub"])
        data.site.must("resume")


def edit_arrived(data):
    """The claims must also count for writes after the upgrade."""
    side = "site" if data.name in ("resync-site", "resync-pair") else "hub"
    deleted, edited, *_ = data.record["arrived"]
    data.delete(side, deleted)
    data.put(side, edited, a="edited after the upgrade")


def finish_work(data):
    """Takes the values that only the sync state and the journal have, and decides on the held deletions."""
    hidden, writer = ("hub", "hub") if data.expected["conflict"]["a"] == "site" else ("site", "shop")
    data.site.must("conflicts", "resolve", "configmaps/shop/conflict", "--take", writer)
    lost, = (entry["id"] for entry in data.listed(data.site, "conflicts") if entry["key"].endswith("/resolved"))
    data.site.must("conflicts", "restore", str(lost))
    data.expected["conflict"]["a"] = data.expected["resolved"]["a"] = hidden
    for verb, name in ("approve", "approved"), ("reject", "rejected"):
        require("a held deletion has no effect", data.value("site", "/registry/namespaces/" + name) == "kept")
        data.site.must("pending", verb, "namespaces/" + name)
    converges(data)
    for side in data.sides():
        for name, value in ("approved", None), ("rejected", "kept"):
            wait(f"the namespace {name} is {value} at the {side}",
                 lambda: data.value(side, "/registry/namespaces/" + name) == value)
    require("the site keeps the bootstrap data of k3s", data.value("site", BOOTSTRAP) == "sealed")
    require("the site ignores the twin's Event", data.value("site", TWIN_EVENT) is None)
    for server in data.site, data.hub:
        wait(f"nothing is left open at {data.who(server)}", lambda: not data.pending(server) and all(
            state != "open" for _, state in data.conflicts(server)))


class RecordedFleet(Fleet):
    """A controller for the Placement in the data, whose second release has reached the site."""

    def __init__(self, data):
        Machine.__init__(self, data.place, "fleet")
        self.hub, self.url, self.program, self.release = data.hub, "http://" + data.hub.address, data.hub.program, "2"


def deliver(data):
    """Only the stored revision and the receipt say that the ConfigMap of the previous release has to go."""
    controller, before = RecordedFleet(data), rows(read(data.site, PREFIX + "settings-"))
    controller.start()
    controller.roll_out(3)
    wait("the next release reaches the site", lambda: controller.has_reached([data.site]), controller.status)
    controller.stop()
    require_equal("the unchanged objects were not written again", rows(read(data.site, PREFIX + "settings-")), before)


def check_linked(data, program, successor):
    """One program opens the data and finishes what it has left open. Then the other one takes over."""
    data.use(program)
    check_unlinked(data)
    if "arrived" in data.record:
        edit_arrived(data)
    connect(data)
    if data.name == "fleet":
        deliver(data)
    else:
        if data.name == "rollback":  # It would undo a write at the hub.
            wait("the rollback ends", lambda: data.config_maps(read)["hub"] == data.expected and data.is_even(),
                 lambda: (data.status(data.site).get("peers"), data.config_maps(read)))
        converges(data)
    check_lists(data, *data.record["listed"])
    if "hub" not in data.record["listed"]:
        require_equal("the hub has no conflict", data.conflicts(data.hub), [])
    if "conflict" in data.expected:
        finish_work(data)

    before, lists = data.objects(), (data.conflicts(data.site), data.pending(data.site))
    data.use(successor)
    data.start(linked=True)
    for side, objects in data.objects().items():
        require_equal(f"the {side} serves the result after the change of the program", objects, before[side])
    if data.name == "fleet":
        wait("the site is in sync", data.is_even)
    else:
        converges(data)
    require_equal("the site keeps its lists", (data.conflicts(data.site), data.pending(data.site)), lists)
    for server in data.servers.values():
        if not (data.etcd and server is data.hub):
            server.must("check")


def check(data, program, successor):
    if data.hub:
        check_linked(data, program, successor)
    else:
        for each in program, successor:
            data.use(each)
            check_single(data)


# --- The kinds of cases -----------------------------------------------------------------------------------------------

def upgrade(place, release, name):
    """KEDGE serves the record and syncs to the expected state. Release 0.7.0 then serves the result."""
    check(DataSet(place, release, name), KEDGE, old_program())


def revert(place, release, name):
    """Release 0.7.0 takes over after the first start of KEDGE, before any connection to the hub, and does the same."""
    data = DataSet(place, release, name)
    if data.hub:
        check_unlinked(data)
    else:
        data.start()
    check(data, old_program(), KEDGE)


def restore(place, release, name):
    """KEDGE restores the snapshots of both formats, and release 0.7.0 serves the result too."""
    data = DataSet(place, release, name)
    for kind in "kedge", "etcd":
        server = Member(place, "restored-" + kind)
        server.must("snapshot", "restore", place.directory / f"{kind}.snapshot")
        for server.program in KEDGE, old_program():
            data.start(server)
            token = log_in(data, server, "root")
            require_equal(f"{data.who(server)} serves the recorded keys", rows(read(server, token=token)),
                          data.served["single"]["keys"])
            check_leases_and_users(data, server, token)
            server.stop()


def expired(place, release, name):
    """KEDGE serves the record when even the hub's CA has expired."""
    data = DataSet(place, release, name, 30 * 365 * DAY_S)
    data.start()
    for side, (server, _) in data.sides().items():
        check_keys(data, server, data.served[side])


def unsupported(data, server):
    return [problem for problem in data.status(server).get("problems", [])
            if problem.get("alert") == "KedgeSyncUnsupported"]


def shared(place, release, name):
    """A site and a hub with the profile `shared` serve all their keys without sync, until the site joins again."""
    data = DataSet(place, release, name)
    for program in KEDGE, old_program(), KEDGE:
        data.use(program)
        data.start()
        for side, (server, _) in data.sides().items():
            check_keys(data, server, data.served[side])
            server.must("check")
    data.stop()
    site, hub, rules = data.site, data.hub, place.directory / "rules.yaml"
    rules.write_text("profile: shared\n")
    site.flags = ["--sync-rules", rules]
    data.start(linked=True)
    for server in site, hub:
        wait(f"{data.who(server)} says how to join again",
             lambda: any("kedge site add" in problem["do"] for problem in unsupported(data, server)))
    require("sync is off", data.status(site)["sync"].startswith("off until"))
    require("the site cannot be replaced", "was removed" in hub.command("site", "replace", "shop").stderr)
    at_site, at_hub = (data_of(read(server, PREFIX), PREFIX) for server in (site, hub))
    require("the two have different keys", at_site != at_hub)

    hub.must("site", "remove", "shop")
    token = json.loads(hub.must("site", "add", "shop", "--output", "json"))["token"]
    site.must("join", "--replace", token)
    wait("the rule file stops sync",
         lambda: any("profile: twin" in problem["do"] for problem in unsupported(data, site)))
    require("the twin is empty", not rows(read(hub, TWIN + PREFIX)))
    rules.write_text("profile: twin\n")
    wait("the twin has the site's keys", lambda: data_of(read(hub, TWIN + PREFIX), TWIN + PREFIX) == at_site)
    require_equal("the site keeps its keys", data_of(read(site, PREFIX), PREFIX), at_site)
    require_equal("the hub keeps its keys", data_of(read(hub, PREFIX), PREFIX), at_hub)
    wait("the problem ends", lambda: data.is_even() and not unsupported(data, site) and not unsupported(data, hub))


def rejoin(place, release, name, leaves=False):
    """Joining again changes no object of a shared site, and loses no version that it has listed."""
    def values(server, prefix=""):
        return {key.removeprefix(prefix): row[-1]
                for key, row in without_reports(rows(read(server, prefix + "/registry/"))).items()}
    data = DataSet(place, release, name)
    site, hub = data.site, data.hub
    data.use(KEDGE)
    data.start(hub, linked=True)
    hub.must("site", "remove", "shop")
    token = json.loads(hub.must("site", "add", "shop", "--output", "json"))["token"]
    if leaves:
        site.must("leave")
    site.must("join", *[] if leaves else ["--replace"], token)
    data.start(site, linked=True)
    wait("the twin has the site's objects", lambda: data.is_even() and values(hub, TWIN) == values(site))
    require_equal("the site keeps its objects", values(site),
                  {key: row[-1] for key, row in without_reports(data.served["site"]["keys"]).items()})
    listed = data.record["listed"]["site"]
    keys = {key for key, _ in listed["conflicts"]} | set(listed["pending"])
    keys.remove("replicasets/shop/deleted")  # A deletion has no value to keep.
    require_equal("the journal has the other versions", data.conflicts(site),
                  [[key, "closed"] for key in sorted(keys)])


def leave(place, release, name):
    rejoin(place, release, name, leaves=True)


def cases():
    kinds = {"single": ["upgrade", "revert", "restore"], "twin": ["upgrade", "revert", "expired"], "shared": ["shared"],
             "shared-conflicts": ["rejoin", "leave"]}
    for path in sorted(HERE.glob("*.tar.xz")):
        with tarfile.open(path) as archive:
            names = [name for name in archive.getnames() if "/" not in name]
        for name in names:
            for kind in kinds.get(name, ["upgrade", "revert"]):
                yield f"{kind}:{path.name.removesuffix('.tar.xz')}:{name}"


def main():
    functions = {function.__name__: in_namespaces(function)
                 for function in (upgrade, revert, restore, expired, shared, rejoin, leave)}
    if os.environ.get("IN_NAMESPACES"):
        return run_all(functions, sys.argv[2:])
    old_program()
    known = list(cases())
    matches = {pattern: fnmatch.filter(known, f"*{pattern}*") for pattern in sys.argv[2:] or [""]}
    for pattern, names in matches.items():
        if not names:
            sys.exit(f"no case matches '{pattern}'")
    with preload_library():
        return run_all(functions, [name for name in known if any(name in names for names in matches.values())])


sys.exit(main())
