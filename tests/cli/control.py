#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""control.py KEDGE [SCENARIO...] : the requests on the control socket, also between this release and $OLD_KEDGE."""
import json
import pathlib
import socket
import subprocess
import sys
import threading

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import KEDGE, PREFIX, TWIN, hub_and_site, old_program, run_all, values  # noqa: E402

KEY = "configmaps/shop/a"
VALUES = {"--site": "shop", "--peer": "shop", "--kind": "configmaps", "--limit": "5", "--timeout": "1s",
          "--address": "127.0.0.1:1", "--witness": "127.0.0.1:1", "--witness-token-file": "token", "--output": "json",
          "--valid": "1m", "--peer-address": "127.0.0.1:2", "--policy": "safe"}
LOCATION_FLAGS = {"--data-dir", "--config-file", "--control-socket"}
OFFLINE_FLAGS = {"--unused"}  # With these, the command only works on files.
UNLISTED_FLAGS = {"status": "--site", "pending list": "--all"}  # accepted, but not in the help of every release
# The words without which a command does not reach the server.
NEEDS = {"conflicts resolve": [KEY, "--take", "shop"], "pair set": ["--witness", "127.0.0.1:1"],
         "site remove": ["shop", "--purge", "--dry-run"], "site set": ["shop", "--namespaces", "x", "--dry-run"]}
HUB_PROMOTION_FLAGS = {"--peer-is-off", "--valid", "--cancel"}  # They need --site.


def send(member, words):
    """Returns the exit status and the text of the server's answer."""
    with socket.socket(socket.AF_UNIX) as control:
        control.settimeout(60)
        control.connect(str(member.directory / "kedge.sock"))
        control.sendall("".join(word + "\0" for word in [*words, ""]).encode())
        status, _, text = control.makefile().read().partition("\n")
    require(f"the server answers {words}", status)
    return int(status), text


class Relay:
    """Stands between commands and a server, and records the requests."""

    def __init__(self, member):
        self.member, self.requests = member, []
        self.config = member.directory.with_suffix(".yaml")
        self.config.write_text(f"data-dir: {member.directory}\ncontrol-socket: {member.directory}.relay\n")
        self.listener = socket.create_server(f"{member.directory}.relay", family=socket.AF_UNIX)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            with self.listener.accept()[0] as connection:
                request = b""
                while not request.endswith(b"\0\0") and (part := connection.recv(4096)):
                    request += part
                words = request[:-2].decode().split("\0")
                self.requests.append(words)
                status, text = send(self.member, words)
                connection.sendall(f"{status}\n{text}".encode())

    def run(self, program, words):
        self.requests.clear()
        return subprocess.run([program, *words, "--config-file", self.config], cwd=self.config.parent, env={},
                              capture_output=True, text=True, timeout=120)


def command_lines(program):
    """A command line for each flag of each command that asks the server, by command and flag."""
    lines = {}
    for command in json.loads(subprocess.check_output([program, "help", "--output", "json"]))["commands"]:
        name, flags = command["name"], command["flags"]
        if command["group"] or name in ("serve", "twin", "fleet serve") or not (
                name in NEEDS or any(flag["name"] == "--control-socket" for flag in flags)):
            continue
        words = name.split() + NEEDS.get(name, [KEY] if (command["argument"] or "[")[0] != "[" else [])
        if command["argument"] == "[KEY]":
            lines[name, KEY] = words + [KEY]
        if unlisted := UNLISTED_FLAGS.get(name):
            flags.append({"name": unlisted, "value": unlisted in VALUES, "choices": None})
        for flag in flags:
            value = VALUES.get(flag["name"], (flag["choices"] or ["x"])[-1])
            if flag["name"] not in LOCATION_FLAGS | OFFLINE_FLAGS:
                lines[name, flag["name"]] = words + [flag["name"]] + ([value] if flag["value"] else [])
            if name == "pair promote" and flag["name"] in HUB_PROMOTION_FLAGS:
                lines[name, flag["name"]] += ["--site", "shop"]
    return lines


def synced_hub(site):
    hub, shop = hub_and_site(site)
    shop.put(PREFIX + "a")
    eventually("the site syncs", lambda: values(hub, TWIN + PREFIX))
    return hub


def table(site, client, server):
    """The server accepts every flag of the command table, unless the flag is newer than the server."""
    program, site.program = (KEDGE if age == "new" else old_program() for age in (client, server))
    (site.directory / "token").write_text("0123456789abcdef" * 4)
    hub, member = Relay(synced_hub(site)), Relay(site.create()[0])
    lines, known = command_lines(program), command_lines(site.program)
    require(f"the table is complete: {len(lines)} lines", len(lines) > 80)
    for (name, flag), words in lines.items():
        relay = member if words[0] in ("pair", "trace") else hub  # Without sync, a trace ends by itself.
        done = relay.run(program, words)
        if (name, flag) in known or server == "new":
            require(f"{words} reaches the server: {done.stderr}",
                    any((request[0] == "status") == (name == "status") for request in relay.requests))
            require(f"{words} is accepted: {done.stderr}", done.returncode in (0, 1))
        elif done.returncode == 2 or any(flag in request for request in relay.requests):
            require(f"{words} is refused with a remedy: {done.stderr}",
                    done.returncode == 2 and "restart the server" in done.stderr.lower())
        if client == server:
            for mistake in ["--future"], ["--future=1"], ["surplus", "words"]:
                request = relay.requests[-1] + mistake
                require(f"{request} is refused", send(relay.member, request)[0] == 2)


def refusals(site):
    hub = synced_hub(site)
    for line in ["pause --dry-run", "pause shop", "pause --hold", "pause --site", "pause --output yaml",
                 "pause  --dry-run", "pause" + " --site=shop" * 300 + " --dry-run", "resume --hold=false", "--site a",
                 "site-purge", "site-confirm-restore --dry-run", "conflicts", "conflicts show", "conflicts list a",
                 "conflicts list --limit 0", "conflicts list --limit 5x", "conflicts list --kind confgmaps",
                 "pending approve --all --limit 1", "wait", f"wait {KEY} --for ever", f"wait {KEY} --timeout soon"]:
        require(f"`{line[:50]}` is refused", send(hub, line.split(" "))[0] == 2)
    require("a refusal has the requested form", json.loads(send(hub, ["pause", "-x", "--output", "json"])[1])["error"])
    require("no refused request has paused the site", not list(hub.directory.glob("sync/paused*")))
    hub.must("pause")
    require("a valid request pauses it", list(hub.directory.glob("sync/paused*")))
    send(hub, ["resume", "--witness-token=s3cret"])
    eventually("a refused change is audited", lambda: "--witness-token=hidden" in hub.log.read_text())
    require("the audit trail has no token", "s3cret" not in hub.log.read_text())


sys.exit(run_all(globals(), sys.argv[2:] or ["table:new:new", "table:old:new", "table:new:old", "refusals"],
                 parallel=2))
