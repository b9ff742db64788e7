#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""run.py [--long] [--show] [JOURNEY...] : runs the commands of the README and the user pages as they are printed.

A journey, journeys/NAME.steps, lists pages in the order in which a reader follows them. Each journey gets two fresh
machines that are copies of this one (machine.py), each with its own systemd, and a network between them. steps.py
describes the format. For a command inside a sentence, only the command's words and flags are checked.
--long: also run what takes minutes, and install the package instead of its files. --show: print each command's output.
The journeys long/NAME need Kubernetes throughout, and run only with --long or if you name them.
"""
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

from commands import Command, commands_at
from machine import Machine, shell_word
from steps import Step, read_pages, read_steps

RUN_ELSEWHERE = {"docs/tutorials/shop.md", "docs/how-to/add-a-worker.md",
                 "docs/how-to/limit-the-hub.md", "docs/how-to/set-up-kubeadm.md"}  # by tests/shop/scenarios
JOURNEYS = Path("tests/docs/pages/journeys")
# The commands that have subcommands.
GROUPS = ("auth", "config", "conflicts", "fleet", "image", "k3s", "pair", "pending", "rules", "setup", "site",
          "snapshot")
PATIENCE_S = 20.0
COMPILES_S = 600.0  # `make run`, where something has changed
LONG_S = 3600.0
SKIPPED = 77


def patience(step: Step) -> float:
    return float(step.get("within") or PATIENCE_S)


class Walk:
    """Through the pages, with what was found on the way."""

    def __init__(self, machines: dict[str, Machine], journey: Path, is_long: bool, shows: bool) -> None:
        self.machines = machines
        self.steps = read_steps(journey)
        self.is_long = is_long
        self.shows = shows
        self.said = ""  # by the last command
        self.passed = 0
        self.failed = 0
        self.not_run = 0
        self.help: dict[str, tuple[int, str]] = {}

    def fail(self, command: Command, why: str) -> None:
        self.failed += 1
        print(f"FAILED: {command.page}:{command.line}: {command.text.splitlines()[0]}\n{why}\n", flush=True)

    def on(self, machine: str, text: str, patience_s: float, given: bytes = b"") -> tuple[int, str]:
        """In the folder, and with the variables, that the command before it left. "@hub ..." is for that machine."""
        if text.startswith("@"):
            machine, text = text[1:].split(" ", 1)
        after = 'code=$?; { export -p; printf "cd %q\\n" "$PWD"; } >/run/state; exit $code'
        done = self.machines[machine].run(f". /run/state; eval {shell_word(text)}\n{after}", patience_s, given)
        self.said = done.stdout.decode(errors="replace")
        return done.returncode, self.said

    def must(self, command: Command, machine: str, text: str, patience_s: float = PATIENCE_S) -> bool:
        """What the list asks for around a command; tried until it succeeds."""
        end = time.monotonic() + patience_s
        while True:
            status, said = self.on(machine, text, patience_s)
            if not status:
                return True
            if time.monotonic() > end:
                self.fail(command, f"on {machine}, {text}: status {status}\n{said}")
                return False
            time.sleep(0.1)

    def serve(self, command: Command, step: Step, machine: str, text: str) -> bool:
        name = "/run/" + "-".join(re.findall(r"[\w.]+", text)[:2])
        apart = f"setsid bash -c {shell_word(text)} >{name} 2>&1 </dev/null"
        self.on(machine, f"{apart} & echo $! >{name}.pid", PATIENCE_S)
        takes_long = "make" in text or step.has("long")
        return self.must(command, machine, step.get("serves"), COMPILES_S if takes_long else PATIENCE_S)

    def execute(self, command: Command, step: Step, machine: str, text: str) -> bool:
        wanted = int(step.get("status") or 0)
        says = step.get("says")
        shown = "\n".join(command.rest.splitlines()[1:]).partition("\n$ ")[0].strip()
        given = self.on(machine, step.get("typed"), PATIENCE_S)[1] if step.has("typed") else ""
        if step.has("into"):
            text = f"{{ {text}\n}} >{step.get('into')}"
        end = time.monotonic() + patience(step)
        while True:
            status, said = self.on(machine, text, LONG_S if self.is_long else patience(step), given.encode())
            is_good = status == wanted and (not says or re.search(says, said, re.MULTILINE) is not None)
            is_good = is_good and (not step.has("as shown") or said.strip() == shown)
            if is_good or not step.has("until so") or time.monotonic() > end:
                break
            time.sleep(0.1)
        if not is_good:
            self.fail(command, f"on {machine}: status {status}, wanted: {wanted} {says or shown}\n{said}")
        return is_good

    def timed(self, command: Command, step: Step) -> None:
        begun = time.monotonic()
        self.follow(command, step)
        print(f"{time.monotonic() - begun:6.2f} s  {command.text.splitlines()[0]}")
        if self.shows:
            print(self.said)

    def follow(self, command: Command, step: Step) -> None:
        machine = step.get("on") or "site"
        text = command.text
        if step.has("text"):
            return
        if step.has("long") and not self.is_long:
            text = step.get("short")
        if step.has("not here") or not text:
            self.not_run += 1
            return
        for word, with_what in step.replaced():
            text = text.replace(word, with_what)
        if step.has("file"):
            text = f"cat >{step.get('file')} <<'END'\n{command.rest}\nEND"
        if step.has("added to"):
            text = f"cat >>{step.get('added to')} <<'END'\n{command.rest}\nEND"
        if not all(self.must(command, machine, first, patience(step)) for first in step.all("first")):
            return
        is_good = (self.serve if step.has("serves") else self.execute)(command, step, machine, text)
        if is_good and all(self.must(command, machine, then, patience(step)) for then in step.all("then")):
            self.passed += 1

    def look_up(self, command: Command) -> None:
        """A command inside a sentence: the program knows its words."""
        words = command.text.split()
        if words[0] != "kedge" or words[1] in ("...", "help"):
            return
        has_subcommand = len(words) > 2 and words[1] in GROUPS and re.fullmatch("[a-z][a-z0-9-]*", words[2])
        name = " ".join(words[1:3] if has_subcommand else words[1:2])
        status, known = self.help_of(name)
        wanted = [word.split("=")[0] for word in words[2:] if word.startswith("--") and word != "--help"]
        missing = [word for word in wanted if not re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", known)]
        if status or missing:
            self.fail(command, f"kedge {name} --help fails or does not list: {' '.join(missing)}")
        else:
            self.passed += 1

    def help_of(self, name: str) -> tuple[int, str]:
        if name not in self.help:
            done = subprocess.run(["build/kedge", *name.split(), "--help"], stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, check=False)
            self.help[name] = (done.returncode, done.stdout)
        return self.help[name]

    def look_at_version(self, command: Command) -> None:
        """Images are called by the version that is built here."""
        header = Path("shim/base/version.h").read_text(encoding="utf-8")
        built = re.findall(r'KEDGE_VERSION "(.*)"', header)
        for named in re.findall(r"kedge:(\d[\w.]*)", command.text):
            if [named] != built:
                self.fail(command, f"this is kedge {built[0]}")

    def read(self, page: str) -> None:
        steps = [step for step in self.steps if step.page == page]
        done_to = 0
        for command in commands_at(page):
            self.look_at_version(command)
            text = command.text.lstrip()
            step = next((step for step in steps if not step.is_used and text.startswith(step.begins)), None)
            if command.line < done_to or (command.is_inline and not step):
                if command.is_inline:
                    self.look_up(command)
                continue
            if step:
                step.is_used = True
                if step.has("file") or step.has("added to") or step.has("text"):
                    done_to = command.line + len(command.rest.splitlines())
            self.timed(command, step or Step(page, ""))
        for step in steps:
            if not step.is_used:
                self.failed += 1
                print(f"FAILED: {page} no longer has \"{step.begins}\", which its journey expects\n")


def wire(site: Machine, hub: Machine) -> None:
    """Between the two, as if they were far apart; the names of the pages lead to them."""
    script = f"""set -e
        nsenter -t {hub.init} -n ip link add wire type veth peer name wire netns {site.init}
        for number in 5 9; do nsenter -t {hub.init} -n ip addr add 10.0.0.$number/24 dev wire; done
        for number in 1 6; do nsenter -t {site.init} -n ip addr add 10.0.0.$number/24 dev wire; done
        nsenter -t {hub.init} -n ip link set wire up
        nsenter -t {site.init} -n ip link set wire up"""
    subprocess.run(["bash", "-c", script], check=True)
    state = shell_word(f"cd {shell_word(str(Path.cwd()))}; export TREE=$PWD")
    for machine in (site, hub):
        machine.run(f"echo 10.0.0.5 hub.example.com >>/etc/hosts; echo {state} >/run/state", 5)


def forgotten() -> list[str]:
    """User pages that are part of no journey, and commands in the sections that no journey follows."""
    pages = {"README.md", "docs/alerts.md", "tests/bench/README.md"}
    for directory in ("tutorials", "how-to", "reference", "concepts"):
        pages |= {str(page) for page in Path("docs", directory).glob("*.md")}
    pages -= RUN_ELSEWHERE
    places = {place for journey in JOURNEYS.rglob("*.steps") for place in read_pages(journey)}
    listed = {place.partition("#")[0] for place in places}
    followed = {command for place in places for command in commands_at(place)}
    return sorted(pages - listed) + [f"{page}:{command.line}" for page in sorted(pages & listed)
                                     for command in commands_at(page) if command not in followed]


def find_programs(is_long: bool, journeys: list[Path]) -> bool:
    """Those of etcd, kine, Kubernetes and Helm that are built for all tests."""
    slow_builds = ["kube/build", "bench/build", "fleet/clients/build"] if is_long else []
    if not is_long and any(journey.parent != JOURNEYS for journey in journeys):
        slow_builds = ["kube/build"]
    for name in ["kube/build-etcd", "kube/build-etcdutl", *slow_builds]:
        built = subprocess.run([f"tests/{name}.sh"], stdout=subprocess.PIPE, text=True, check=False)
        if built.returncode:
            return False
        places = [Path(line.split("=")[-1]) for line in built.stdout.splitlines()]
        os.environ["PATH"] += "".join(f":{place if place.is_dir() else place.parent}" for place in places)
    return True


def travel(journey: Path, is_long: bool, shows: bool) -> Walk | None:
    """None: this machine cannot be copied."""
    machines = {name: Machine(name) for name in ("site", "hub")}
    try:
        for machine in machines.values():
            problem = machine.wait()
            if problem:
                print(f"skipped: this machine cannot be copied to try the pages in: {problem}")
                return None
        wire(machines["site"], machines["hub"])
        walk = Walk(machines, journey, is_long, shows)
        for page in read_pages(journey):
            begun = time.monotonic()
            walk.read(page)
            print(f"{page}: {time.monotonic() - begun:.1f} s", flush=True)
        return walk
    finally:
        for machine in machines.values():
            machine.stop()


def main() -> int:
    words = sys.argv[1:]
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # and so through `finally`
    is_long = "--long" in words
    named = [JOURNEYS / f"{word}.steps" for word in words if not word.startswith("--")]
    journeys = named or sorted(JOURNEYS.glob("**/*.steps" if is_long else "*.steps"))
    if not find_programs(is_long, journeys):
        return SKIPPED
    if is_long:  # the machines have no network to install it from
        subprocess.run(["deploy/deps.sh", "dist"], check=True)
    passed = failed = not_run = 0
    for page in [] if named else forgotten():
        failed += 1
        print(f"FAILED: no journey in {JOURNEYS} has {page}")
    for journey in journeys:
        walk = travel(journey, is_long, "--show" in words)
        if not walk:
            return SKIPPED
        passed, failed, not_run = passed + walk.passed, failed + walk.failed, not_run + walk.not_run
    print(f"{not_run} commands are for other machines or for make test-long; see {JOURNEYS}")
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
