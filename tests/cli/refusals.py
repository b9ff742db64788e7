#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""refusals.py KEDGE [SCENARIO...] : a command that refuses, or runs with --dry-run, leaves all files as they were."""
import contextlib
import hashlib
import json
import pathlib
import re
import shutil
import sqlite3
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, require, soon  # noqa: E402
from machines import (KEDGE, PREFIX, TWIN, Etcd, Member, hub_and_site, in_namespaces, run_all, single,  # noqa: E402
                      status, values)

# For each scenario: the data directory, and the command. A command must succeed with --dry-run and fail without it,
# unless it begins with "!", which means that the dry run fails too. The scenario supplies the words in braces.
COMMANDS = {
    "stopped": [
        ("single", "snapshot save backups --keep 1 --dry-run"),
        ("single", "snapshot save garbage"),
        ("single", "snapshot save single/kedge.db"),
        ("new", "snapshot save new.db"),
        ("new", "snapshot restore snapshot --dry-run"),
        ("empty", "snapshot restore snapshot --dry-run"),
        ("bare", "snapshot restore snapshot --dry-run"),
        ("new", "snapshot restore garbage"),
        ("empty", "snapshot restore garbage"),
        ("bare", "snapshot restore garbage"),
        ("bare", "snapshot restore snapshot --bump-revision 9000000000000000000"),
        ("single", "snapshot restore snapshot"),
        ("single", "import snapshot"),
        ("new", "import garbage"),
        ("bare", "import garbage"),
        ("single", "export garbage"),
        ("new", "export new.db"),
        ("new", "check"),
        ("corrupt", "check"),
        ("single", "repair --dry-run"),
        ("single", "repair --from snapshot --dry-run"),
        ("single", "repair --from garbage"),
        ("vacuumed", "repair --dry-run"),
        ("resized", "repair --dry-run"),
        ("resized", "repair --from garbage"),
        ("dumped", "repair --dry-run"),
        ("dumped", "repair --from garbage"),
        ("corrupt", "!repair --dry-run"),
        ("corrupt", "repair"),
        ("bare", "repair"),
        ("empty", "repair"),
        ("new", "repair"),
        ("single", "auth reset-root-password"),
        ("new", "auth reset-root-password"),
        ("member", "auth reset-root-password"),
        ("single", "pair create --address nonsense"),
        ("single", "pair create --address 127.0.0.1:1 --witness hub"),
        ("new", "pair create --address 127.0.0.1:1 --witness hub"),
        ("member", "pair create --address 127.0.0.1:1"),
        ("new", "pair join {pair_token} --dry-run"),
        ("single", "pair join {pair_token} --overwrite --dry-run"),
        ("single", "pair join {pair_token}"),
        ("new", "pair join nonsense"),
        ("member", "pair join {pair_token}"),
        ("member", "pair leave --dry-run"),
        ("single", "pair leave"),
        ("new", "pair leave"),
        ("member", "pair set --address nonsense"),
        ("single", "pair set --policy available"),
        ("member", "pair promote"),
        ("hub", "site add shop"),
        ("hub", "site add Not_A_Name"),
        ("single", "site add Not_A_Name --address 127.0.0.1:1"),
        ("single", "site add shop"),
        ("hub", "site replace shop --address 127.0.0.1:1 --dry-run"),
        ("hub", "site replace unknown --address 127.0.0.1:1"),
        ("hub", "site remove shop --dry-run"),
        ("hub", "site remove shop --purge"),
        ("hub", "site remove unknown"),
        ("single", "site remove shop"),
        ("hub", "site set unknown --namespaces shop"),
        ("hub", "site rotate-ca --end"),
        ("single", "site rotate-ca --begin"),
        ("new", "join {site_token} --dry-run"),
        ("shop", "join {site_token} --replace --dry-run"),
        ("shop", "join {site_token}"),
        ("new", "join nonsense"),
        ("single", "join --hub 127.0.0.1:1"),
        ("shop", "pause"),
    ],
    "syncing": [
        ("hub", "site set shop --namespaces other --dry-run"),
        ("hub", "site remove shop --purge --dry-run"),
        ("hub", "site confirm-restore"),
        ("hub", "pause --site unknown"),
        ("shop", "pending approve --all --dry-run"),
        ("shop", "pending reject --all --dry-run"),
        ("shop", "pending approve configmaps/shop/unknown"),
        ("shop", "conflicts resolve configmaps/shop/edited --take {loser} --dry-run"),
        ("shop", "conflicts resolve configmaps/shop/edited --take nobody"),
        ("shop", "conflicts restore {conflict} --dry-run"),
        ("shop", "conflicts restore 999999"),
        ("shop", "conflicts acknowledge --all --dry-run"),
        ("shop", "undelete configmaps/shop/gone --dry-run"),
        ("shop", "undelete configmaps/shop/gone --forget --dry-run"),
        ("shop", "undelete configmaps/shop/unknown"),
        ("hub", "undelete configmaps/shop/gone --site shop --dry-run"),
        ("shop", "repair"),
        ("shop", "snapshot restore garbage"),
        ("shop", "auth reset-root-password"),
    ],
    "paired": [
        ("a", "pair switchover --dry-run"),
        ("a", "pair promote"),
        ("a", "pair replace"),
        ("a", "pair leave"),
        ("b", "pair set --witness hub"),
    ],
    "waiting": [
        ("b", "pair promote --force --dry-run"),
        ("b", "pair go-on --dry-run"),
        ("b", "pair switchover"),
    ],
    "alone": [("a", "pair replace --dry-run")],
    "exporting": [
        ("single", "export --endpoints {etcd} --overwrite --dry-run"),
        ("single", "export --endpoints {etcd}"),
    ],
    "machine": [
        (None, "setup server --dry-run"),
        (None, "setup witness --dry-run"),
        (None, "setup hub --address 127.0.0.1:2390 --dry-run"),
        (None, "setup hub --address nonsense"),
        (None, "setup k3s --dry-run"),
        (None, "setup k3s nonsense"),
        (None, "setup kubeadm --dry-run"),
        (None, "setup remove"),
        (None, "image prepare --discard-data --dry-run"),
        (None, "image prepare"),
    ],
    "installed": [(None, "setup remove --dry-run")],
}


def is_exempt(path):
    """Even a command that only reads takes the lock and opens the WAL. The audit trail records refusals too."""
    return (path.suffix == ".log" or path.name in ("kedge.lock", "kedge.db-shm", "audit.left") or
            (path.name == "kedge.db-wal" and not path.stat().st_size))


def fingerprint(site):
    """A running server changes some files at any time, so its revision stands for those."""
    running = [each for each in site.machines if each.process and each.is_running()]
    changing = r"kedge\.(db|db-wal|db-shm|seen)|.*\.part|sync/(witness.*|box\.[^_].*|.*\.new)|pair/term|member/.*"
    result = {each.directory.name: status(each).get("revision") if each.program == KEDGE else each.revision()
              for each in running}
    for path in site.directory.rglob("*"):
        if not is_exempt(path) and not any(path.is_relative_to(each.directory) and re.fullmatch(
                changing, str(path.relative_to(each.directory))) for each in running):
            content = hashlib.sha256(path.read_bytes()).digest() if path.is_file() else None
            result[str(path.relative_to(site.directory))] = path.lstat().st_mode, content
    return result


def run_commands(site, scenario, launcher=(), **words):
    failures = []
    for directory, line in COMMANDS[scenario]:
        before = fingerprint(site)
        done = subprocess.run([*launcher, KEDGE, *line.lstrip("!").format(**words).split(),
                               *(["--data-dir", directory] if directory else [])],
                              cwd=site.directory, input="secret\n", capture_output=True, text=True, timeout=60)
        after = fingerprint(site)
        changed = sorted(name for name in {*before, *after} if before.get(name) != after.get(name))
        if changed or done.returncode < 0 or (done.returncode == 0) != ("--dry-run" in line and line[0] != "!"):
            failures.append(f"{directory}: {line}: status {done.returncode}, changed {changed}: {done.stderr[:300]}")
    require("\n  ".join(["each command has its expected result, and changes nothing:", *failures]), not failures)


def every_dry_run_is_listed(site):
    commands = json.loads(subprocess.check_output([KEDGE, "help", "--output", "json"]))["commands"]
    names = {each["name"] for each in commands if any(flag["name"] == "--dry-run" for flag in each["flags"])}
    lines = [line for rows in COMMANDS.values() for _, line in rows if "--dry-run" in line]
    missing = {name for name in names if not any(line.startswith(name + " ") for line in lines)}
    require(f"the table has a successful dry run of {missing}", names and not missing)


def stopped(site):
    top, server = site.directory, single(site)
    hub, shop = hub_and_site(site)
    site_token = hub.ask("site", "add", "other", "--address", hub.sync_address)["token"]
    server.put("key", "value")
    server.must("snapshot", "save", top / "snapshot")
    server.must("snapshot", "save", top / "backups", "--keep", "1")
    soon("the site syncs", (shop.directory / "sync/run").exists)
    for each in shop, hub, server:
        each.stop()
    for name in "bare", "corrupt", "vacuumed", "resized", "dumped", "member":
        shutil.copytree(server.directory, top / name)
    (top / "empty").mkdir()
    (top / "garbage").write_text("not a snapshot\n")
    (top / "bare/kedge.db").unlink()
    (top / "bare/last-backup").unlink()
    shutil.copy(server.directory / "kedge.db", top / "bare/kedge.db.damaged")  # It is no obstacle for a restore.
    (top / "corrupt/last-backup").unlink()
    (top / "corrupt/kedge.db").write_bytes(bytes(100000))
    with contextlib.closing(sqlite3.connect(top / "vacuumed/kedge.db")) as database:
        database.executescript("VACUUM; ANALYZE")
        dump = "\n".join(database.iterdump())
    (top / "dumped/kedge.db").unlink()
    for name, script in (("dumped", dump), ("resized", "PRAGMA journal_mode=DELETE; PRAGMA page_size=8192; "
                                            "PRAGMA auto_vacuum=FULL; VACUUM; PRAGMA journal_mode=WAL")):
        with contextlib.closing(sqlite3.connect(top / name / "kedge.db")) as database:
            database.executescript(script)
    pair_token = Member(site, "member").ask("pair", "create", "--address", site.new_address())["token"]
    run_commands(site, "stopped", pair_token=pair_token, site_token=site_token)
    for converted in Member(site, "resized"), Member(site, "dumped"):
        converted.must("repair")
        converted.start()
        soon("a repair keeps the keys of a file with another layout", lambda: values(converted, "k") == {"ey": "value"})


def config_map(name, value):
    return json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "data": {"k": value},
                       "metadata": {"name": name, "namespace": "shop", "uid": name}})


def syncing(site):
    """The site has a conflict, an entry in its journal, a pending change, and a deleted object."""
    hub, shop = hub_and_site(site)
    shop.put(PREFIX + "gone", config_map("gone", "old").replace(" ", ""))  # as kube-apiserver writes JSON
    soon("the hub has the object", lambda: values(hub, TWIN + PREFIX))
    shop.etcdctl("del", PREFIX + "gone")
    soon("the hub has its deletion", lambda: not values(hub, TWIN + PREFIX))
    for name in "edited", "deleted":
        shop.put(PREFIX + name, config_map(name, "old"))
    soon("the site syncs", lambda: len(values(hub, TWIN + PREFIX)) == 2)
    shop.stop()
    hub.put(TWIN + PREFIX + "edited", config_map("edited", "hub"))
    hub.etcdctl("del", TWIN + PREFIX + "deleted")
    hub.stop()
    shop.start()
    for name in "edited", "deleted":
        shop.put(PREFIX + name, config_map(name, "shop"))
    hub.start()
    eventually("the site has both conflicts", lambda: len(shop.ask("conflicts", "list")["conflicts"]) == 2)
    shop.must("pause")
    hub.put(TWIN + PREFIX + "held", config_map("held", "hub"))
    shop.must("resume", "--hold=true")
    soon("the site holds the change", lambda: shop.ask("pending", "list")["pending"])
    soon("the site is in sync", lambda: status(shop)["peers"][0]["state"] == "even")
    shop.put(PREFIX + "deleted", config_map("deleted", "again"))
    soon("the hub has the new object", lambda: "deleted" in values(hub, TWIN + PREFIX))
    (site.directory / "garbage").write_text("not a snapshot\n")
    conflict = next(each["id"] for each in shop.ask("conflicts", "list")["conflicts"] if "deleted" in each["key"])
    run_commands(site, "syncing", conflict=conflict,
                 loser="hub" if '"k": "shop"' in values(shop, PREFIX)["edited"] else "shop")


def paired(site):
    site.create()
    run_commands(site, "paired")


def waiting(site):
    a, b = site.create()
    a.kill()
    b.becomes("waits")
    eventually("the peer counts as absent", lambda: b.command("pair", "go-on", "--dry-run").returncode == 0)
    run_commands(site, "waiting")


def alone(site):
    a, b = site.create()
    b.stop()
    eventually("the peer counts as absent", lambda: a.command("pair", "replace", "--dry-run").returncode == 0)
    run_commands(site, "alone")


def exporting(site):
    server, etcd = single(site), Etcd(site, "etcd")
    etcd.start()
    for each in server, etcd:
        each.put("key")
    server.stop()
    run_commands(site, "exporting", etcd="http://" + etcd.address)


def make_root(site):
    """A chroot whose server has data. Its systemctl can only print a version."""
    root, server = site.directory / "root", Member(site, "server")
    for path in KEDGE, "/bin/sh", *re.findall(r"\s(/\S+)", subprocess.check_output(["ldd", KEDGE], text=True)):
        (root / path[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, root / path[1:])
    for name in "etc/kedge", "etc/tmpfiles.d", "var/lib/kedge", "usr/bin":
        (root / name).mkdir(parents=True, exist_ok=True)
    (root / "usr/bin/systemctl").write_text('#!/bin/sh\n[ "$1" = --version ] && echo systemd 257\n')
    (root / "usr/bin/systemctl").chmod(0o755)
    (root / "usr/bin/kube-apiserver").touch(0o755)
    (root / "etc/kedge/kedge.yaml").write_bytes(subprocess.check_output([KEDGE, "setup", "show", "kedge.yaml"]))
    server.directory = root / "var/lib/kedge/data"
    server.start()
    server.put("key")
    server.stop()
    return root


@in_namespaces
def machine(site):
    run_commands(site, "machine", ["unshare", "--root", make_root(site)])


@in_namespaces
def installed(site):
    root = make_root(site)
    (root / "etc/tmpfiles.d/kedge.conf").write_text("# Program directory: /usr/local/bin\n"
                                                    "# Unit directory: /etc/systemd/system\n")
    run_commands(site, "installed", ["unshare", "--root", root])


sys.exit(run_all(globals(), sys.argv[2:] or ["every_dry_run_is_listed", *COMMANDS]))
