# SPDX-License-Identifier: Apache-2.0
"""Builds copies of programs outside the checkout, with the commands that make would use."""
import os
import shlex
import subprocess

from table import Failed, read

SELECTOR = "tests/mistakes/select_test"


def execute(command):
    done = subprocess.run(command, capture_output=True, text=True, errors="replace")
    if done.returncode:
        raise Failed(f"does not build:\n{done.stderr[-2000:]}")
    return done.stdout


def is_built_from(object_file, source):
    return source in map(os.path.normpath, read(object_file.removesuffix(".o") + ".d").split())


class Variant:
    """A directory in build/. The constructor brings its programs up to date, without any mistake."""

    def __init__(self, name, programs, sources, jobs):
        self.out = f"build/{name}"
        make = ["make", "--no-print-directory", "FUZZ=1" if name == "fuzz" else "FUZZ="]
        make += [f"{self.out}/{target}" for target in (*programs, f"{SELECTOR}.o")]
        execute([*make, f"-j{jobs}"])
        recipes = execute([*make, "--dry-run", *(f"--what-if={source}" for source in sources)])
        commands = [line.split(" ") for line in recipes.replace("\\\n", " ").splitlines() if " -o " in line]
        self.commands = {words[words.index("-o") + 1]: words for words in commands}

    def build(self, target, output, replacements, flags):
        """Runs the target's command with some words replaced, and writes only beside `output`."""
        if target not in self.commands:
            raise Failed(f"does not build: make has no command for {target}")
        replacements = {**replacements, target: [output], f"-Wl,-Map={target}.map": []}
        quoted = {word: shlex.join(map(str, words)) for word, words in replacements.items()}
        recipe = " ".join(quoted.get(word, word) for word in self.commands[target])
        execute(["bash", "-c", f"{recipe} {shlex.join(map(str, flags))}"])
        return output

    def link(self, program, output, replacements):
        # Without debug information, linking is several times faster.
        flags = ["-Wl,--strip-debug"]
        if program.startswith("tests/unit/"):
            flags += [f"{self.out}/{SELECTOR}.o"]
        return self.build(f"{self.out}/{program}", output, replacements, flags)

    def link_with(self, mistake, program, directory):
        source = directory / mistake.file
        source.parent.mkdir(parents=True)
        source.write_text(mistake.changed_source())

        def compile_changed(target):
            output = directory / target.replace("/", "-")
            return self.build(target, output, {mistake.file: [source]}, ["-w", "-iquote", directory])

        # A test may include the file. Otherwise the new object precedes the library, and so replaces its member.
        replacements = {word: [compile_changed(word)] for word in self.commands[f"{self.out}/{program}"]
                        if word.endswith(".o") and is_built_from(word, mistake.file)}
        if not replacements:
            library = f"{self.out}/libkedge.a"
            replacements = {library: [compile_changed(f"{self.out}/{mistake.file.removesuffix('.c')}.o"), library]}
        return self.link(program, directory / "faulty", replacements)
