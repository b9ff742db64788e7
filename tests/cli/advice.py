#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""advice.py KEDGE [SCENARIO...] : kedge accepts the examples in its own error messages.

Each option of the server and each flag of a command gets bad values, and then each value that the error suggests.
The commands run in namespaces without a network, a configuration or systemd. VERBOSE=1 prints the examples.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TOP / "tests/lib"), str(TOP / "deploy/man")]
import table  # noqa: E402
from checks import require  # noqa: E402
from machines import KEDGE, Member, in_namespaces, run_all, start_hub  # noqa: E402

BAD = "?!"
KEY = "/run/key.pem"
URL = "https://127.0.0.1:2390"
VALUE = r"[^\s;]*[^\s;,.:]"
EXAMPLES = [rf"(?:such as|as in|for example|Example:|the default is|one of|: write|must be(?= \w+ or )) "
            rf"({VALUE}(?:, (?!or |not |but ){VALUE})*(?: or {VALUE})?)",
            rf"\b[Uu]se ({VALUE}(?:, {VALUE})* or {VALUE})$", r", or (?:to (none)|\"(\*)\")",
            r"(?:from|between) (\d\w*) (?:to|and) (\d\w*)"]

# The settings without which an option is not examined.
TLS = "--auto-tls --listen-client-urls=https://127.0.0.1:2379"
OPTION_NEEDS = {"cipher-suites": TLS, "self-signed-cert-validity": TLS, "sync-advertise": "--sync-listen=:2390",
                "sync-etcd": "--sync-listen=:2390", "sync-hub-promotion": "--pair-virtual-ip=none"}
MORE_BAD = {"commit-delay": ["5s"], "max-txn-ops": ["0"], "max-request-bytes": ["0"], "sync-listen": [URL, "2390"],
            "listen-client-urls": ["unix://"], "self-signed-cert-validity": ["0"]}

# Words that take a command beyond the validation of its flags. Other commands get only their required words.
PAIR = "--virtual-ip=10.0.0.10 --witness=none --pod-access=logs --pod-access-namespaces=a"
COMMAND_NEEDS = {"setup k3s": PAIR, "setup kubeadm": PAIR,
                 "site add": "new --address=127.0.0.1:1",
                 "pair promote": "--site=shop", "get": "pods", "witness": "--listen=127.0.0.1:2393",
                 "fleet status": "--wait shop", "pair set": "--policy=safe"}
REQUIRED = {"--address": "10.0.0.1:2390", "--service-cluster-ip-range": "10.96.0.0/24"}
OWN_DIRECTORY = {"pair create", "pair join", "join", "witness", "import", "export", "repair", "snapshot restore"}
AT_MEMBER = {"pair set", "pair replace"}
# Names of things have no examples, and --endpoints has the parser of sync-etcd, but would connect.
UNTRIED = {"--user", "--password", "--site", "--namespace", "--kind", "--context", "--endpoints"}
APISERVER = "/var/opt/bin/kube-apiserver"  # It only prints the version in the example of --emulated-version.
MACHINE = f"""ip address add 10.0.0.1/24 dev lo; ip address add fd00::1/64 dev lo
mkdir -p /run/systemd/system /var/opt/bin
printf '#!/bin/sh\\n[ "$1" = --version ] && echo Kubernetes v1.34.0' >{APISERVER}; chmod +x {APISERVER}"""


def examples_in(message):
    lists = [part for pattern in EXAMPLES for found in re.finditer(pattern, message, re.M) for part in found.groups()]
    return {value.replace("HOST:PORT", "127.0.0.1:2399").replace("HOST", "127.0.0.1").replace("FILE", KEY)
            for part in lists if part for value in re.split(r", | or |\|", part)}


def isolate():
    for directory in "/etc", "/run", "/var/lib", "/var/opt":
        subprocess.run(["mount", "-n", "-t", "tmpfs", "none", directory], check=True)
    pathlib.Path("/etc/hosts").write_text("127.0.0.1 localhost hub.example.com\n")


def error_of(words):
    """Returns the output of a failed command, or "". A server that logs its start is stopped."""
    with tempfile.TemporaryDirectory(dir="/run") as directory, subprocess.Popen(
            [KEDGE, *words], cwd=directory, env={}, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT) as process:
        output = ""
        for line in process.stdout:
            if not re.search(r"\dT\d\d:", line):  # Log lines differ in each run.
                output += line
            if words[0] == "witness" and "ready to witness" in line:
                process.kill()
                return ""
        return output.replace(directory, "") if process.wait() else ""


def follow_advice(words, flag, bad_values, baseline=""):
    """Returns each example with its error. `baseline` is how the command fails with valid flags."""
    errors = {error_of([*words, f"{flag}={bad}"]) for bad in bad_values} - {baseline}
    results = {value: error_of([*words, f"{flag}={value}"]) for value in examples_in("".join(errors))}
    if os.environ.get("VERBOSE"):
        print(*words, flag, list(results) or errors or "unchecked: " + baseline)
    return {value: "" if error == baseline else error for value, error in results.items()}


def judge(results, expected):
    """`expected` names one case of each kind, so that a reworded message cannot disable the test."""
    problems = [f"{name} suggests {value}: {error}" for name, tried in results.items()
                for value, error in tried.items() if error]
    problems += [f"{name} gives no example" for name in expected if not results.get(name)]
    require("\n".join(problems), not problems)


@in_namespaces
def options(site):
    def follow(name):
        words = "config check --advertise-client-urls=http://127.0.0.1:2379 " + OPTION_NEEDS.get(name, "")
        return name, follow_advice(words.split(), f"--{name}", [BAD, *MORE_BAD.get(name, [])])
    names = [row[0] for row in table.serve_options()]
    subprocess.run(["openssl", "ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", site.directory / "key"],
                   check=True)
    isolate()
    os.symlink(site.directory / "key", KEY)
    results = dict(map(follow, names))
    judge(results, [*MORE_BAD, "listen-admin-urls", "cipher-suites", "log-level", "light-writes", "sync-proxy"])


def words_of(command, hub, member):
    name, flags = command["name"], {flag["name"]: flag for flag in command["flags"]}
    words = name.split() + COMMAND_NEEDS.get(name, "shop" if command["argument"][:1].isalpha() else "").split()
    words += [f"{flag}={REQUIRED.get(flag, 'shop')}" for flag in flags if flags[flag]["required"]]
    common = {"--dry-run": "true", "--endpoints": hub.address, "--dir": "dir", "--kube-apiserver": APISERVER,
              "--oidc-issuer-url": "https://127.0.0.1:1", "--oidc-client-id": "kedge",
              "--data-dir": "." if name in OWN_DIRECTORY else (member if name in AT_MEMBER else hub).directory}
    return words + [f"{flag}={value}" for flag, value in common.items() if flag in flags]


@in_namespaces
def flags(site):
    isolate()
    subprocess.run(["sh", "-ec", MACHINE], check=True)
    hub, results = start_hub(site, "--unsafe-no-fsync"), {}
    pathlib.Path("/run/names").write_text("shop")
    token = hub.ask("site", "add", "--from", "/run/names", "--address", hub.sync_address)["token"]
    COMMAND_NEEDS["join"] = token + " --name=shop"
    member = Member(site, "member")
    COMMAND_NEEDS["pair join"] = member.ask("pair", "create", "--address", "10.0.0.1:2392")["token"]
    member.start()
    member.becomes("leads alone")
    for command in json.loads(subprocess.check_output([KEDGE, "help", "--output", "json"]))["commands"]:
        # One list gives both the choices and their message, so one such flag stands for all.
        names = [flag["name"] for flag in command["flags"] if flag["value"] not in (None, "", "FILE", "DIR")
                 and flag["name"] not in UNTRIED and (not flag["choices"] or command["name"] == "version")]
        if command["group"] or not names:
            continue
        words = words_of(command, hub, member)
        baseline = error_of(words)
        for name in names:
            results[f"{command['name']} {name}"] = follow_advice(words, name, [BAD], baseline)
    judge(results, ["site add --address", "site add --namespaces", "pair create --address", "pair promote --valid",
                    "witness --listen", "fleet serve --service-cluster-ip-range", "setup hub --service-range",
                    "setup k3s --virtual-ip", "conflicts list --limit", "version --output",
                    "pair set --peer-address", "fleet serve --listen-metrics-urls"])


sys.exit(run_all(globals(), sys.argv[2:] or ["options", "flags"]))
