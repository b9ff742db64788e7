# SPDX-License-Identifier: Apache-2.0
"""An operator who runs the commands that kedge prints, and knows nothing about the fault."""
import json
import os
import re
import shlex
import subprocess

from machines import status

REMEDY = r"^(D=.*)?kedge (check|repair|resume|pair acknowledge|pair promote|snapshot restore)"
# The operator prefers the commands that give up the least.
DESTRUCTIVE = "--give-up", "restore", "--accept-loss", "--force"


def problems(member):
    """The test's own requests without a password cause the lockout alert."""
    return [problem for problem in status(member).get("problems", [])
            if problem["severity"] != "info" and problem["alert"] != "KedgeClientsLockedOut"]


def advice_of(member):
    """The problems in the status, or else the end of the log."""
    if found := problems(member):
        return " ".join(f"{problem['says']} {problem['do']}" for problem in found)
    lines = member.log.read_text(errors="replace").rpartition("ready to serve")[2].splitlines()[1:]
    return " ".join(" ".join(map(str, json.loads(line).values())) if line.startswith("{") else line
                    for line in [line for line in lines if '"level":"info"' not in line][-3:])


class Operator:
    def __init__(self, stage):
        self.stage, self.commands = stage, []  # the commands that have changed something
        self.given_up = set()

    def has_run(self, *words):
        return any(word in command for command in self.commands for word in words)

    def cost(self, command):
        """Where a pair offers a choice between its members' data, the seed decides."""
        order = DESTRUCTIVE + ("acknowledge",) * (self.stage.plan.seed % 4 > 1)
        return self.commands.count(command), max((order.index(word) for word in order if word in command), default=-1)

    def visit(self, member):
        """Tries the advised commands, and those that they advise in turn, until one succeeds."""
        text, tried = advice_of(member), set()
        self.stage.note(f"{member.directory.name} advises: {text}")
        while commands := [command for command in re.findall(r"`([^`]+)`", text)
                           if re.search(REMEDY, command) and command not in tried]:
            command = min(commands, key=self.cost)
            tried.add(command)
            done = self.execute(member, command, "stop the other member" in text)
            if not done:
                continue
            self.stage.note(f"{command}: status {done.returncode}: {done.stdout}{done.stderr}")
            text += " ".join((done.stdout + done.stderr).split())
            if done.returncode == 0 and command != "kedge check" and "--dry-run" not in command:
                self.commands.append(command)
                return True
        return "does not get in sync" in text and self.rescue(member)

    def rescue(self, member):
        """A leader cannot copy a deleted database to a corrupt follower. Its next start uses the saved copy."""
        member.stop()
        member.delete_database()
        self.commands.append("the rescue of a deleted database")
        return True

    def execute(self, member, command, stops_peer):
        """Returns None if the operator has nothing to put in the place of a placeholder."""
        snapshot = self.stage.snapshot
        # The manual verifies a snapshot before it moves the data directory away.
        if snapshot and ("restore" not in command or not self.shell(
                member, f"kedge snapshot restore {shlex.quote(str(snapshot))} --data-dir trial --dry-run").returncode):
            command = command.replace("SNAPSHOT", shlex.quote(str(snapshot)))
        if re.search(r" [A-Z_]{3,}\b", command):
            return None
        self.given_up.update(re.findall(r"--give-up '?([^' ]+)", command))
        if re.search("kedge (repair|snapshot)", command):
            for peer in set(self.stage.members) - {member} if stops_peer else []:
                peer.stop()
            member.stop()
        return self.shell(member, command)

    def shell(self, member, command):
        return subprocess.run(["sh", "-c", 'kedge() { "$KEDGE" "$@"; }; ' + command], cwd=self.stage.site.directory,
                              env={**os.environ, "KEDGE": member.program, "ETCD_DATA_DIR": str(member.directory)},
                              capture_output=True, text=True, errors="replace", timeout=120)
