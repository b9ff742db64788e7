#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""commands.py [KEDGE] : walks the command table, and checks what all commands share: parsing, help, completion,
output formats, the data directory, file ownership, dry runs and `status --check`."""
import binascii
import glob
import json
import os
import pathlib
import pty
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

import yaml

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from ports import free_port  # noqa: E402

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
KEDGE = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else "build/kedge")
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD_", "KEDGE_"))}
OWNER = 12345
counts = {True: 0, False: 0}
servers = []


def ok(name, is_so, detail=""):
    counts[bool(is_so)] += 1
    if not is_so:
        print(f"FAILED: {name} {detail}")


def kedge(*words, stdin="", before=(), **variables):
    return subprocess.run([*before, KEDGE, *words], input=stdin, capture_output=True, text=True, timeout=60,
                          env=ENVIRONMENT | variables, check=False)


def result(*words, **options):
    done = kedge(*words, "-o", "json", **options)
    ok(f"{words} succeeds", done.returncode == 0, done.stderr)
    return json.loads(done.stdout or "{}")


def tree(top="."):
    """Every path below top, with the content of regular files."""
    found = {}
    for directory, names, files in os.walk(top):
        for path in (os.path.join(directory, name) for name in names + files):
            found[path] = None
            if os.path.isfile(path):
                with open(path, "rb") as file:
                    found[path] = file.read()
    return found


def eventually(condition):
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.1)
    return True


def free_address():
    return f"127.0.0.1:{free_port()}"


class Server:
    def __init__(self, directory, *flags):
        self.url = "http://" + free_address()
        self.process = subprocess.Popen([KEDGE, "serve", "--data-dir", directory, "--listen-client-urls", self.url,
                                         "--advertise-client-urls", self.url, *flags],
                                        env=ENVIRONMENT, stderr=subprocess.DEVNULL)
        servers.append(self.process)
        assert eventually(lambda: kedge("status", "--data-dir", directory).returncode == 0), directory

    def post(self, path, **fields):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                f"{self.url}/v3/{path}", json.dumps(fields).encode(), 30) as answer:
            return json.load(answer)

    def put(self, key, value):
        self.post("kv/put", key=base64(key), value=base64(value))

    def value(self, key):
        return self.post("kv/range", key=base64(key)).get("kvs", [{}])[0].get("value")

    def stop(self):
        self.process.terminate()
        self.process.wait()


def base64(text):
    return binascii.b2a_base64(text.encode(), newline=False).decode()


class Recorder:
    """A control socket that records each request, and sends the same answer to all."""

    def __init__(self, path):
        self.requests = []
        self.last = None
        self.answer = "{}\n"
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(path)
        self.listener.listen()
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            with self.listener.accept()[0] as connection:
                request = b""
                while not request.endswith(b"\0\0") and (part := connection.recv(4096)):
                    request += part
                self.requests.append(" ".join(request[:-2].decode().split("\0")))
                connection.sendall(b"0\n" + self.answer.encode())

    def sent(self, line):
        """The last request that a command line causes; None if it causes none."""
        self.requests.clear()
        self.last = kedge(*shlex.split(line))
        return self.requests[-1] if self.requests else None


def valid_words(command, name):
    words = name.split() + (["x"] if command["argument"] else [])
    return words + [word for flag in command["flags"] if flag["required"] for word in (flag["name"], "x")]


def walk_table(commands, recorder):
    before = tree()
    for command in commands:
        for name in [command["name"]] + command["aliases"]:
            words = valid_words(command, name)
            mistakes = [["--no-such-flag"], ["--no-such-flag=1"], ["-Z"]]
            mistakes += [] if "..." in (command["argument"] or "") else [["stray"]]
            mistakes += [] if any(flag["name"] == "--dry-run" for flag in command["flags"]) else [["--dry-run"]]
            for flag in command["flags"] if name == command["name"] else []:
                if not flag["value"]:
                    mistakes.append([flag["name"] + "=perhaps"])
                elif flag["choices"]:
                    mistakes.append([flag["name"], "perhaps"])
                elif "[" + flag["value"] not in flag["label"]:
                    mistakes.append([flag["name"]])
            for mistake in mistakes:
                done = kedge(*words, *mistake)
                ok(f"{words + mistake} is refused", done.returncode == 2 and done.stderr.startswith("kedge: "),
                   done.stderr)
            told = kedge(*name.split(), "--help")
            ok(f"{name} has help", told.returncode == 0 and f"  kedge {command['name']}" in told.stdout)
            ok(f"help {name} is the same", name[0] == "-" or kedge("help", *name.split()).stdout == told.stdout)
    ok("no refused command reaches the server", not recorder.requests, recorder.requests)
    ok("no refused command changes a file", tree() == before)
    ok("a typo gets a suggestion", "--hold" in kedge("resume", "--hlod").stderr)
    ok("so does a mistyped command", "pair switchover" in kedge("pair", "swich").stderr)


def check_overview(commands):
    """The main help lists each command once: first those of a new user, and last those that the units run."""
    sections = [re.findall(r"^  (\S+)", section, re.M) for section in kedge("--help").stdout.split("\n\n")
                if section.splitlines()[0].endswith(":")]
    listed = sorted(name for section in sections for name in section)
    ok("the overview lists each command once",
       listed == sorted(command["name"] for command in commands if " " not in command["name"]), listed)
    ok("the overview has no empty section", all(sections), sections)
    ok("the overview begins with a few commands for a new user",
       len(sections[0]) < 10 and {"setup", "status", "site", "join", "twin"} <= set(sections[0]), sections[0])
    in_units = {name for unit in glob.glob(f"{TOP}/deploy/systemd/*.service")
                for name in re.findall(r"^ExecStart=\S*/kedge (\S+)", pathlib.Path(unit).read_text(), re.M)}
    ok("the overview ends with commands that the units run", "k3s" in sections[-1] and set(sections[-1]) <= in_units,
       sections[-1])


def check_examples(commands, recorder):
    """An example sends a request, or succeeds without one. The file and the site that examples name must exist."""
    with open("token", "w", encoding="utf-8") as file:
        file.write("0123456789abcdef" * 4)
    result("site", "add", "berlin", "--address", "127.0.0.1:1")
    for command in commands:
        names = [flag["name"] for flag in command["flags"]]
        ok(f"{command['name']} has an example", command["group"] or command["examples"])
        ok(f"{command['name']} has --output", "--output" in names or command["group"]
           or command["name"].startswith("k3s ")  # systemd runs these, and they print only log lines.
           or command["name"] == "fleet kubeconfig"  # It prints a file, which is always JSON.
           or command["name"] in ("serve", "witness", "completion", "twin", "fleet serve", "fleet init"))
        # `kedge twin` and `kedge fleet serve` use the flag only to find the socket for Pod access.
        asks_server = "--control-socket" in names and command["name"] not in ("twin", "fleet serve")
        for line in command["examples"].splitlines() if asks_server else []:
            ok(f"the example `{line}` is accepted",
               line[0] == "#" or recorder.sent(line.removeprefix("kedge ")) or recorder.last.returncode == 0)


def check_requests(recorder):
    recorder.answer = '{"version": "0.7.0"}'
    for line, request in {
        "resume --hold=true": "resume --hold",
        "resume --hold true --site=a": "resume --hold --site a",
        "resume --hold=false": "resume",
        "resume --hold --hold false": "resume",
        "conflicts --site a list -n shop --json": "conflicts list --site a --namespace shop --output json",
        "conflicts resolve k --take=a --field f": "conflicts resolve k --take a --column f",
        "conflicts resolve --column f --take a -- k": "conflicts resolve k --column f --take a",
        "diff --peer": "diff peer",
        "diff peer --site a": "diff peer --site a",
        "diff --peer a --full": "diff peer --site a --full",
        "position -ojson": "token --output json",
        "token -w yaml": "token --output json",
        "pair switch": "pair switch",
        "pair switchover": "pair switch",
        "pair switch --dry-run": "pair switch --dry-run",
        "pair replace": "pair replace",
        "pair replace --dry-run": "pair replace-preview",
        "pair go-on": "pair go-on",
        "pair go-on --dry-run": "pair go-on --dry-run",
        "pair promote": "pair promote",
        "pair promote --site a --force --peer-is-off": "pair promote-site --site a --peer-is-off",
        "pair promote --force": "pair go-on",
        "pair promote --force --dry-run=true": "pair go-on --dry-run",
        "pair go-on --data-dir --dry-run": None,
        "pair go-on --data-dir ''": None,
        "resume --site --hold": None,
        "pending reject k --all": None,
    }.items():
        ok(f"`{line}` sends `{request}`", recorder.sent(line) == request, recorder.requests)
    ok("--check fails on a server that reports no problems", kedge("status", "--check").returncode == 1)


def check_yaml(recorder):
    texts = ["", "no", "Null", "~", "1e3", "0x10", "2026-01-01", "a: b", "a #b", "- a", " a", "a ", "'\"\\", "a\nb",
             "\0\x1b\x85\u2028", "\u00fc\U0001f600", "plain text", "x" * 5000 + ":"]
    value = {"texts": texts, "keys": {text: 1 for text in texts[:-1] if "\0" not in text},
             "numbers": [0, -1, 2**63 - 1, 1.5],
             "nested": [[], {}, [[1, 2], [{"a": None, "b": [True, {"c": False}]}]]]}
    recorder.answer = json.dumps(value)
    ok("YAML has the content of the JSON", yaml.safe_load(kedge("peers", "-o", "yaml").stdout) == value)
    recorder.answer = 'one\n"two"\n'
    lines = [{"text": "one"}, {"text": '"two"'}]
    ok("trace prints JSON lines", list(map(json.loads, kedge("trace", "-o", "json").stdout.splitlines())) == lines)
    ok("trace prints YAML documents", list(yaml.safe_load_all(kedge("trace", "-o", "yaml").stdout)) == lines)


def check_generators():
    script = 'source <("$0" completion bash); COMP_WORDS=("$0" "$@"); COMP_CWORD=$#; _kedge; echo "${COMPREPLY[*]}"'
    for line, offered in {"snap": "snapshot", "pair pro": "promote", "help site rem": "remove",
                          "serve --data-d": "--data-dir", "resume --ho": "--hold", "status -o y": "yaml",
                          "status --output = j": "json", "snapshot status b": "", "completion z": "zsh"}.items():
        got = kedge(*line.split(), before=["bash", "-c", script]).stdout.strip()
        ok(f"bash completes `{line}`", got == offered, got)
    ok("the manual pages are generated", not subprocess.call([f"{TOP}/deploy/man/pages.py", KEDGE, "pages"]))
    with open("commands.md", "w", encoding="utf-8") as file:
        subprocess.call([f"{TOP}/deploy/man/reference.py", KEDGE], stdout=file)
    check = [f"{TOP}/deploy/man/reference.py", KEDGE, "--check", "commands.md"]
    ok("a fresh reference passes", not subprocess.call(check, stdout=subprocess.DEVNULL))
    os.truncate("commands.md", 1000)
    ok("a stale reference fails", subprocess.call(check, stdout=subprocess.DEVNULL) == 1)


def on_terminal(*words):
    """What the command writes to stderr if that is a terminal."""
    ours, theirs = pty.openpty()
    subprocess.run([KEDGE, *words], stdout=subprocess.DEVNULL, stderr=theirs, env=ENVIRONMENT | {"TERM": "xterm"},
                   check=False)
    os.write(theirs, b".")
    return os.read(ours, 65536)


def check_store():
    server = Server("data")
    server.put("a", "1")
    server.put("b", "1")
    status = result("status", "--check", "--data-dir", "data")
    ok("a notice needs no operator", status["problems"][0]["severity"] == "info" and not status["needs-operator"])
    ok("a snapshot reports its keys", result("snapshot", "save", "s.db", ETCD_DATA_DIR="data")["totalKey"] == 2)
    ok("check reports no corruption", result("check", "--data-dir", "data")["corrupt"] is False)
    for words in (["version"], ["snapshot", "status", "s.db"], ["rules", "show"], ["config", "show", "--name=a"]):
        ok(f"{words} prints YAML", yaml.safe_load(kedge(*words, "-o", "yaml").stdout) == result(*words))
    ok("a terminal shows progress", b"\r" in on_terminal("check", "--data-dir", "data"))
    ok("a pipe does not", not kedge("check", "--data-dir", "data").stderr)

    os.mkdir("kept")
    for day in "123":
        shutil.copy("s.db", f"kept/kedge-2020010{day}T000000Z.db")
    before = tree("kept")
    rotate = ["snapshot", "save", "kept", "--keep", "3", "--data-dir", "data"]
    predicted = result(*rotate, "--dry-run")["would-delete"]
    ok("a dry run deletes no snapshot", tree("kept") == before)
    ok("and predicts the real run", predicted == result(*rotate)["deleted"] == ["kedge-20200101T000000Z.db"])
    for policy in ("resync", "rollback"):
        trial = ["snapshot", "restore", "s.db", "--data-dir", "copy", "--dry-run", "--policy", policy]
        for said in (kedge(*trial).stdout, " ".join(result(*trial)["notes"])):
            ok("only a rollback warns of unrelated writes", ("unrelated" in said) == (policy == "rollback"), said)
            ok("a dry run says what to restart", "kube-controller-manager" in said, said)
    ok("a dry run restores nothing", not os.path.exists("copy"))
    ok("and fails as the real run would",
       kedge("snapshot", "restore", "s.db", "--data-dir", "kept", "--dry-run").returncode == 1)
    result("snapshot", "restore", "s.db", "--data-dir", "copy", "--policy", "resync")
    before = tree("copy")
    result("repair", "--from", "s.db", "--data-dir", "copy", "--dry-run")
    ok("a dry run repairs nothing", tree("copy").keys() == before.keys())
    port = server.url.rsplit(":")[-1]
    for i, form in enumerate([f"HTTP://127.0.0.1:{port}/", f" http://u@127.0.0.1:{port}/v3 , :{port}"]):
        result("import", "--endpoints", form, "--data-dir", f"imported{i}")
    server.put("a", "2")
    export = ["export", "--data-dir", "copy", "--endpoints", server.url, "--dry-run"]
    ok("a dry run counts the keys to replace", result(*export, "--overwrite")["replaced-keys"] == 1)
    ok("and replaces none", server.value("a") == base64("2"))
    ok("and needs --overwrite too", kedge(*export).returncode == 1)

    server.post("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE",
                memberID=server.post("maintenance/status")["header"]["member_id"])
    ok("an alarm fails --check", kedge("status", "--check", "--data-dir", "data").returncode == 1)
    done = kedge("status", "--check", "--data-dir", "data", "-o", "json")
    ok("and is the first problem", json.loads(done.stdout)["problems"][0]["alert"] == "KedgeDatabaseFull")
    result("status", "--data-dir", "data")
    server.stop()


def check_decisions(hub, site):
    def at_site(*words):
        return result(*words, "--data-dir", "rome")

    def config_map(name, value):
        return json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "data": {"k": value},
                           "metadata": {"name": name, "namespace": "shop", "uid": name}})

    key = "/registry/configmaps/shop/"
    site.put(key + "a", config_map("a", "old"))
    assert eventually(lambda: hub.value(f"/sites/rome{key}a"))
    at_site("pause")
    assert eventually(lambda: at_site("status")["peers"][0]["state"] == "not linked")
    site.put(key + "a", config_map("a", "site"))
    for name in "abc":
        hub.put(f"/sites/rome{key}{name}", config_map(name, "hub"))
    at_site("resume", "--hold=true")
    assert eventually(lambda: at_site("status")["peers"][0]["state"] == "even")
    held = len(at_site("pending", "list")["pending"])
    ok("--hold=true holds the changes", held >= 2)
    for word in "approve", "reject":
        ok(f"a dry run counts what to {word}", at_site("pending", word, "--all", "--dry-run")["would-" + word] == held)
    ok("and decides nothing", at_site("pending", "approve", "--all")["approved"] == held)
    before = site.value(key + "a")
    resolve = ["conflicts", "resolve", key + "a", "--take", "hub" if b"site" in binascii.a2b_base64(before) else "rome"]
    ok("a dry run says so in JSON", at_site(*resolve, "--dry-run")["dry-run"])
    ok("and once in text", kedge(*resolve, "--dry-run", "--data-dir", "rome").stdout.lower().count("dry") == 1)
    ok("a dry run resolves nothing", site.value(key + "a") == before)
    at_site(*resolve)
    ok("unlike the real run", site.value(key + "a") != before)


def check_sites():
    address = free_address()
    hub = Server("hub", "--sync-listen", address)
    token = result("site", "add", "rome", "--data-dir", "hub", "--address", address)["token"]
    ok("the site joins", eventually(lambda: not kedge("join", "-", "--data-dir", "rome", stdin=token).returncode))
    hub.stop()  # A hub that has seen the invitation would allow minutes for the site's first start.
    hub = Server("hub", "--sync-listen", address)
    ok("the hub reports a site that is not connected", eventually(lambda: any(
        problem.get("site") == "rome" for problem in result("status", "--data-dir", "hub")["problems"])))
    before = result("site", "list", "--data-dir", "hub")
    for word in "remove", "replace":
        result("site", word, "rome", "--dry-run", "--data-dir", "hub")
        ok(f"a dry run of site {word} changes nothing", result("site", "list", "--data-dir", "hub") == before)
        ok("and needs the site", kedge("site", word, "oslo", "--dry-run", "--data-dir", "hub").returncode == 1)
    result("site", "remove", "rome", "--dry-run", "--data-dir", "hub", "--control-socket", "hub/kedge.sock")
    other = result("site", "add", "oslo", "--data-dir", "hub", "--address", address)["token"]
    before = tree("rome")
    join = ["join", other, "--dry-run", "--data-dir", "rome"]
    ok("a dry run of join names the identity to replace", result(*join, "--replace")["would-replace-site"] == "rome")
    ok("and needs --replace too", kedge(*join).returncode == 1)
    ok("and changes nothing", tree("rome") == before)
    result("join", other, "--data-dir", "oslo")
    check_decisions(hub, Server("rome"))
    hub.stop()


def check_pair():
    token = result("pair", "create", "--address", "127.0.0.1:1", "--data-dir", "first")["token"]
    result("snapshot", "restore", "s.db", "--data-dir", "second")
    join = ["pair", "join", token, "--overwrite", "--data-dir", "second"]
    before = tree("second")
    ok("a dry run of pair join warns", result(*join, "--dry-run")["would-replace-database"])
    ok("and changes nothing", tree("second") == before)
    result(*join)
    renamed = result("pair", "leave", "--dry-run", "--data-dir", "second")["would-rename-database-to"]
    ok("a dry run of pair leave renames nothing", not os.path.exists(renamed))
    result("pair", "leave", "--data-dir", "second")
    ok("and predicts the real run", os.path.exists(renamed))


def owners(top):
    return {os.lstat(path).st_uid for path in [top, *tree(top)]}


def check_ownership():
    os.mkdir("home")
    os.chown("home", OWNER, OWNER)
    result("pair", "create", "--address", "127.0.0.1:1", "--data-dir", "home/pair")
    result("site", "add", "rome", "--address", "127.0.0.1:1", "--data-dir", "home/pair")
    result("snapshot", "restore", "s.db", "--data-dir", "home/data")
    result("repair", "--from", "s.db", "--data-dir", "home/data")
    result("snapshot", "save", "home/snapshots", "--keep", "1", "--data-dir", "home/data")
    ok("root's new files go to the directory's owner", owners("home") == {OWNER})


def check_service():
    """/etc is replaced in a mount namespace of the command's own."""
    os.makedirs("installed/etc/kedge")
    os.chdir("installed")
    with open("etc/kedge/kedge.yaml", "w", encoding="utf-8") as file:
        file.write(f"data-dir: {os.getcwd()}/service\ncontrol-socket: {os.getcwd()}/control\n")
    installed = ["unshare", "--mount", "sh", "-c", 'mount --bind etc /etc && exec "$0" "$@"']
    add = ["site", "add", "rome", "--address", "127.0.0.1:1"]
    create = ["pair", "create", "--address", "127.0.0.1:1"]
    result(*create, before=installed)
    result(*add, before=installed)
    ok("commands use the service's directory", sorted(os.listdir()) == ["etc", "service"])
    result(*create, before=installed, ETCD_DATA_DIR="variable")
    result(*create, "--data-dir", "flag", before=installed, ETCD_DATA_DIR="unused")
    ok("the flag and the variable override it", sorted(os.listdir()) == ["etc", "flag", "service", "variable"])
    recorder = Recorder("control")
    kedge("pair", "status", before=installed)
    ok("commands find the service's control socket", recorder.requests == ["pair status"])
    os.mkdir("default.kedge")
    ok("two candidates are refused", kedge(*add, before=installed).returncode == 2)
    os.rmdir("default.kedge")
    with open("etc/kedge/kedge.yaml", "w", encoding="utf-8") as file:
        file.write("data-dir: [\n")
    ok("a broken configuration starts no second store",
       kedge(*create, before=installed).returncode == 2 and not os.path.exists("default.kedge"))


def main():
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        os.mkdir("default.kedge")
        recorder = Recorder("default.kedge/kedge.sock")
        commands = result("help")["commands"]
        try:
            walk_table(commands, recorder)
            check_overview(commands)
            check_examples(commands, recorder)
            check_requests(recorder)
            check_yaml(recorder)
            check_generators()
            check_store()
            check_sites()
            check_pair()
            if os.geteuid() or subprocess.call(["unshare", "--mount", "true"], stderr=subprocess.DEVNULL):
                print("skipped: file ownership and the installed service need root and a mount namespace")
            else:
                check_ownership()
                check_service()
        finally:
            for process in servers:
                process.kill()
                process.wait()
    print(f"{counts[True]} passed, {counts[False]} failed")
    return int(counts[False] > 0)


sys.exit(main())
