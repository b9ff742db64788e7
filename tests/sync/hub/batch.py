#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""batch.py KEDGE [SCENARIO...] : batch tokens and `kedge join --wait`, on a hub with its own database and on etcd.

OLD_KEDGE names the previous release. tests/cli/image.py tests `kedge image prepare`, and the journey `image` of the
manual runs the unit.
"""
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import Skipped, eventually, require  # noqa: E402
from machines import (KEDGE, PREFIX, Etcd, Hub, Machine, Member, becomes_healthy, in_namespaces,  # noqa: E402
                      is_healthy, old_program, run_all, single, start_hub, status, values)

NOBODY = 65534


def tills(count):
    return [f"till-{number:02}" for number in range(count)]


def add(hub, names, *flags):
    path = hub.directory.parent / "names.txt"
    path.write_bytes(names if isinstance(names, bytes) else "\n".join(names).encode())
    return hub.command("site", "add", "--from", path, "--address", hub.sync_address, "--output", "json", *flags)


def batch(hub, names, *flags):
    done = add(hub, names, *flags)
    require(f"the names are added: {done.stderr}", done.returncode == 0)
    return json.loads(done.stdout)


def named(hub, state):
    return [row["name"] for row in hub.ask("site", "list") if row["state"] == state]


def refuses(done, words, exit_status=1):
    require(f"the command fails with '{words}': {done.returncode} {done.stderr}",
            done.returncode == exit_status and words in done.stderr)


def second_hub(site, *flags):
    hub = Hub(site)
    hub.directory, hub.log = site.directory / "hub2", site.directory / "hub2.log"
    hub.flags += flags
    hub.start()
    eventually("the second hub runs", lambda: status(hub))
    return hub


def start_hubs(site, kind):
    if kind == "sqlite":
        return [start_hub(site)]
    etcd = Etcd(site, "etcd")
    etcd.start()
    flags = "--sync-etcd", "http://" + etcd.address
    first = start_hub(site, *flags)
    hubs = [first, second_hub(site, *flags, "--sync-ca", first.directory / "sync/ca.pem")]
    eventually("the hubs reach their etcd", lambda: all(status(hub).get("etcd") == "good" for hub in hubs))
    return hubs


def many_machines(site, kind):
    hubs, names = start_hubs(site, kind), tills(24)
    hub = hubs[0]
    token = batch(hub, names)["token"]
    eventually("every hub has the names", lambda: named(hubs[-1], "invited") == names)
    eventually("the status marks them", lambda: [row.get("invited") for row in status(hub)["sites"]] == [True] * 24)
    require("its text only counts them", "24 sites" in hub.must("status") and "till" not in hub.must("status"))
    becomes_healthy(hub)

    wanted = names[:7] + [names[7]] * 6
    machines = [Member(site, f"machine-{number}") for number in range(len(wanted))]
    with concurrent.futures.ThreadPoolExecutor(len(wanted)) as pool:
        results = list(pool.map(lambda machine, name, at: machine.command(
            "join", token, "--name", name, "--hub", at.sync_address), machines, wanted, itertools.cycle(hubs)))
    winners = [name for name, done in zip(wanted, results) if done.returncode == 0]
    require(f"one machine gets each name: {[done.stderr for done in results]}", winners == names[:8])
    eventually("the hub lists them", lambda: named(hub, "joined") == names[:8])

    late = Member(site, "late")
    hub.must("site", "remove", names[2])
    hub.must("site", "replace", names[3])
    hub.must("site", "add", "berlin")
    for name in names[2], names[3], "berlin", "unlisted":
        refuses(late.command("join", token, "--name", name), "does not know this token")
    again = batch(hub, [names[0], names[3], names[8], "zurich"])
    require(f"a new batch spares joined and replaced sites: {again}",
            (again["skipped"], again["reissued"], again["added"]) == ([names[0], names[3]], [names[8]], ["zurich"]))
    refuses(hub.command("site", "remove", "--unused", names[3]), "token of its own")
    for flags in ["--dry-run"], []:
        require("the unused names are listed",
                hub.ask("site", "remove", "--unused", names[0], *flags)["unused"] == names[9:])
    eventually("other tokens stay", lambda: named(hubs[-1], "invited") == ["berlin", names[3], names[8], "zurich"])
    for name in names[8], names[9]:
        refuses(late.command("join", token, "--name", name, "--hub", hubs[-1].sync_address), "does not know")
    late.must("join", again["token"], "--name", names[8])

    for machine, name in zip(machines[:2], names):
        machine.start()
        machine.put(PREFIX + name)
        store = site.machines[0]  # the hub, or its etcd
        eventually("the site has its own twin", lambda: list(values(store, f"/sites/{name}{PREFIX}")) == [name])


def lists(site):
    hub = start_hub(site)
    for text, words in [(b"", "empty"), (b"a\nb\nA.example.com", "lines 1 and 3"), (b"a\nb_c", "line 2"),
                        ("a\nb".encode("utf-16-le"), "NUL"), (b"a;Berlin", "columns"), (b"a\njournal", "journal"),
                        (b"localhost", "placeholder"), ("a\u00a0".encode(), "no-break"), (b"x" * 999, "63"),
                        (tills(2001), "2000")]:
        refuses(add(hub, text), words)
    refuses(add(hub, b"00:1a:2b:3c:4d", "--name-from", "mac"), "MAC address")
    refuses(add(hub, b"a", "berlin"), "not both", 2)
    refuses(add(hub, b"a", "--profile", "shared"), "shared", 2)
    require("a refused list adds nothing", not named(hub, "invited"))
    for source, text, names in [
            ("hostname", b"\xef\xbb\xbfB.example.com\r\n\r\n# tills\r\n 007 # first\r\n1e3", ["007", "1e3", "b"]),
            ("serial", b"/7XK/CN 12/\nPF_2.A", ["7xk-cn-12", "pf-2-a"]),
            ("mac", b"00:1A:2B:3C:4D:5E\n001a.2b3c.4d5f", ["00-1a-2b-3c-4d-5e", "00-1a-2b-3c-4d-5f"])]:
        require(f"{text} gives {names}", batch(hub, text, "--name-from", source)["added"] == names)
    refuses(Member(site, "rome").command("join", hub.ask("site", "add", "berlin")["token"], "--name", "rome"), "berlin")


@in_namespaces
def hardware_names(site):
    """An empty file system stands in for /sys."""
    def write(files):
        for name, text in files.items():
            pathlib.Path("/sys", name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path("/sys", name).write_text(text)
    hub, till = start_hub(site), Member(site, "till")
    subprocess.run(["mount", "-t", "tmpfs", "none", "/sys"], check=True)
    join = "join", "--replace", batch(hub, ["PF 2A", "10ab", "00:00:00:00:00:04"], "--name-from", "serial")["token"]
    refuses(till.command(*join), "no readable serial")
    write({"class/dmi/id/product_serial": "To Be Filled By O.E.M.\n"})
    refuses(till.command(*join), "placeholder")
    write({"firmware/devicetree/base/serial-number": "10AB\0"})
    require("the device tree gives the name", till.ask(*join)["site"] == "10ab")
    write({"class/dmi/id/product_serial": "PF 2A \n"})
    require("DMI gives the name", till.ask(*join)["site"] == "pf-2a")
    refuses(till.command(*join, "--name-from", "mac"), "no Ethernet port")
    port = {"device": ""}
    for number, files in enumerate([{}, port | {"phy80211": ""}, port | {"addr_assign_type": "1"}, port, port], 1):
        write({f"class/net/en{number}/{name}": text
               for name, text in (files | {"type": "1\n", "address": f"00:00:00:00:00:0{number}\n"}).items()})
    require("the first wired port gives the name", till.ask(*join, "--name-from", "mac")["site"].endswith("-04"))


def conditions(member):
    return {problem.get("condition"): problem["says"] + problem["do"] for problem in status(member)["problems"]}


def waits(site, obstacle):
    hub, till, path = start_hub(site), single(site, "till"), site.directory / "join-token"
    token = batch(hub, tills(2), "--valid", "1s" if obstacle == "expired" else "1h")["token"]
    if obstacle == "unreachable":
        hub.stop()
    elif obstacle == "expired":
        time.sleep(2)
    elif obstacle == "used":
        Member(site, "other").must("join", token, "--name", "till-00")
    elif obstacle == "foreign":
        other = second_hub(site)
        other.sync_address = hub.sync_address
        token = batch(other, tills(2))["token"]
    path.write_text(token[:-9] if obstacle == "incomplete" else token + "\r\n", encoding="utf-8-sig")
    join = Machine(site, "join")
    join.directory, join.launcher = till.directory, ["sh", "-c", 'exec "$@" >&2', "sh"]
    join.spawn("join", "--token-file", path, "--wait", "--name", "till-00")

    condition = "join-waiting" if obstacle in ("unreachable", "foreign") else "join-refused"
    words = {"unreachable": hub.sync_address, "foreign": "another hub"}.get(obstacle, obstacle)
    eventually("the status gives the cause", lambda: words in conditions(till).get(condition, ""))
    require("the server is not healthy", not is_healthy(till))
    findings = json.loads(till.command("doctor", "--output", "json").stdout)["findings"]
    require("doctor gives the cause", any("join" in found.values() and words in str(found) for found in findings))
    till.put(PREFIX + "early")
    require("the command waits, and keeps the token", join.is_running() and path.exists())

    if obstacle == "unreachable":
        hub.start()
    else:
        path.write_text(hub.ask("site", "replace", "till-00")["token"])
    eventually("the command ends", lambda: not join.is_running())
    require("it has succeeded, and deleted the token", join.process.returncode == 0 and not path.exists())
    require("the problem has ended", condition not in conditions(till))
    till.stop()
    till.start()
    eventually("the early write arrives", lambda: f"/sites/till-00{PREFIX}early" in hub.keys())


def is_killed(command, trace):
    """When strace has killed one of the command's processes, the others are killed too."""
    trace.write_text("")
    with subprocess.Popen(command, start_new_session=True, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as process:
        try:
            eventually("the command ends", lambda: process.poll() is not None or "SIGKILL" in trace.read_text())
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    return "SIGKILL" in trace.read_text()


def killed(site, process, calls):
    """Kills the command before each of these system calls in turn, and repeats it as the unit would."""
    if not shutil.which("strace") or subprocess.run(["strace", "true"], capture_output=True).returncode:
        raise Skipped("strace is not available")
    hub, path, trace = start_hub(site), site.directory / "join-token", site.directory / "trace"
    token, owner = batch(hub, tills(50))["token"], os.geteuid() or NOBODY
    site.directory.parent.chmod(0o711)
    for step, name in enumerate(tills(50), 1):
        till, join = Member(site, name), ["join", "--token-file", path, "--wait", "--name", name]
        till.directory.mkdir()
        os.chown(till.directory, owner, -1)
        path.write_text(token)
        if not is_killed(["strace", *["-f"] * (process == "attempt"), "-o", trace, "-e", f"trace=/^{calls}", "-e",
                          f"inject=/^{calls}:signal=KILL:when={step}", KEDGE, *join, "--data-dir", till.directory],
                         trace):
            break
        require("no file belongs to root", {file.stat().st_uid for file in till.directory.rglob("*")} <= {owner})
        if path.exists():
            till.must(*join)
        require(f"step {step} leaves no secret", not path.exists() and not list(till.directory.rglob("joining.key")))
        till.start()
        eventually(f"the site connects after step {step}", lambda: status(till).get("hub") == "linked")
        till.kill()
    require(f"every step was tried: {step}", 1 < step < 50 and named(hub, "joined") == tills(step))


def previous_release(site):
    site.program = old_program()
    hub, till = start_hub(site), Member(site, "till")
    hub.program = KEDGE
    token = batch(hub, tills(2))["token"]
    if "--name-from" not in till.command("join", "--help").stdout:
        refuses(till.command("join", token), "version")
        require("nothing was written", not till.files() and not named(hub, "joined"))
    till.program = KEDGE
    till.must("join", token, "--name", "till-01")
    require("the old hub admits a name of the batch", named(hub, "joined") == ["till-01"])


SCENARIOS = """many_machines:etcd many_machines:sqlite killed:attempt:fsync killed:attempt:(rename|fchown)
    killed:command:unlink killed:command:fsync waits:unreachable waits:expired waits:used waits:foreign waits:incomplete
    lists hardware_names previous_release""".split()

sys.exit(run_all(globals(), sys.argv[2:] or SCENARIOS))
