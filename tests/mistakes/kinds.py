# SPDX-License-Identifier: Apache-2.0
"""Runs the kinds of test that a row can name.

A result needs both the exit status and a line of output, so that a test that is skipped or cannot start has none.
"""
import contextlib
import os
import re
import signal
import subprocess
import tempfile

from table import Failed, read

HANG_S = 900


class Test:
    variant = "release"
    names = ()

    def check(self):
        words = re.findall(r"\w+", read(self.source))
        for name in self.names:
            if name not in words:
                raise Failed(f"names no test: {self.source} has no {name}")

    def run(self, program, fuzz_s=0):
        """Returns whether the test passed, and its output."""
        with tempfile.TemporaryDirectory() as work, tempfile.TemporaryFile("w+", errors="replace") as log:
            process = subprocess.Popen(self.command(program, work, fuzz_s), env={**os.environ, "TMPDIR": work},
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
            try:
                status = process.wait(HANG_S + fuzz_s)
            except subprocess.TimeoutExpired as error:
                raise Failed("has no result: the test hangs") from error
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()
            log.seek(0)
            output = log.read()
        is_aborted = status in (77, -signal.SIGKILL, -signal.SIGTERM)
        if is_aborted or not re.search(self.failure if status else self.success, output, re.MULTILINE):
            raise Failed(f"has no result: the test was skipped or did not run (status {status})\n{output[-2000:]}")
        return status == 0, output


class UnitTest(Test):
    success = r"^\[       OK \] "
    failure = r"^\[  FAILED  \] [a-z].*|Assertion .* failed"

    def __init__(self, path, name):
        self.program, self.source, self.names = f"tests/unit/{path}", f"tests/unit/{path}.c", [name]

    def command(self, program, work, fuzz_s):
        return ["env", f"UNIT_TEST={self.names[0]}", program]


class Scenario(Test):
    program = "kedge"
    success = r"^1 passed, 0 failed$"
    failure = r"^FAILED: .*"

    def __init__(self, script, scenario):
        self.source, self.scenario, self.names = script, scenario, scenario.split(":")[:1]

    def command(self, program, work, fuzz_s):
        return [self.source, program, self.scenario]


class CredentialScenario(Scenario):
    program = "tests/sync/credential/caller"

    def __init__(self, scenario):
        super().__init__("tests/sync/credential/run.py", scenario)


class FuzzTarget(Test):
    variant = "fuzz"
    success = r"^Done \d+ runs"
    failure = r"must hold.*|Assertion .* failed|ERROR: \w+Sanitizer.*|runtime error.*|deadly signal|out-of-memory"

    def __init__(self, name):
        self.program, self.source = f"tests/fuzz/fuzz_{name}", f"tests/fuzz/fuzz_{name}.c"
        self.corpus = f"tests/fuzz/corpus/{name}"

    def command(self, program, work, fuzz_s):
        os.mkdir(f"{work}/corpus")
        # The default status after a crash is 77, which other tests use for "skipped".
        return [program, f"-max_total_time={fuzz_s}" if fuzz_s else "-runs=0", "-seed=1", "-max_len=4096",
                "-timeout=60", "-error_exitcode=1", f"-artifact_prefix={work}/", f"{work}/corpus", self.corpus]


class Simulation(Test):
    program, source = "tests/sim/sim", "tests/sim/check.c"
    success = r"^[1-9]\d* passed, 0 failed$"

    def __init__(self, invariant, first, runs):
        self.names, self.failure = [invariant], f"invariant {invariant} broken.*"
        self.flags = ["--seed", first, "--runs", runs]

    def command(self, program, work, fuzz_s):
        return [program, *self.flags, "--first", "--no-shrink"]


def test_of(mistake):
    try:
        kinds = {"unit": UnitTest, "run": Scenario, "api": CredentialScenario, "fuzz": FuzzTarget, "sim": Simulation}
        return kinds[mistake.kind](*mistake.test)
    except TypeError as error:
        raise Failed("names no test: its last line has the wrong number of words") from error
