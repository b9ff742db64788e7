#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""first_day.py [--functions] : follows the code tour in a copy of this tree, including its build directory.

Each function that the tour names must be in the file that it names. The flag, the RPC and the command of its exercises
must compile and work, and the test of the RPC must pass. --functions omits the exercises, which need a build.
"""
import re
import subprocess
import sys
import tempfile
from pathlib import Path

PAGE = "docs/internals/code-tour.md"
passed = failed = 0


def ok(name: str, is_so: bool, said: str = "") -> None:
    global passed, failed
    passed += is_so
    failed += not is_so
    if not is_so:
        print(f"FAILED: {name}\n{said}")


def look_up_functions(page: str) -> None:
    """Rows like: | `kv_put()` `shim/rpc/kv.c` | ... |; a file without a folder is beside the one before it."""
    folder = ""
    for row in re.findall(r"^\| (`\w+\(\)`.*?) \|", page, re.MULTILINE):
        names: list[str] = []
        for word in re.findall("`([^`]+)`", row):
            if word.endswith("()"):
                names.append(word[:-2])
                continue
            folder = str(Path(word).parent) if "/" in word else folder
            source = Path(folder, Path(word).name).read_text(encoding="utf-8")
            for name in names:
                ok(f"{name}() is in {word}", re.search(rf"^\w.*\b{name}\(", source, re.MULTILINE) is not None)
            names = []


def look_up_directories(page: str) -> None:
    """Those of the table of symptoms."""
    for name in re.findall("`((?:shim|sync|api|deploy)[^`]*)`", between(page, "| Symptom |", "\n\n")):
        ok(f"{name} is a directory", Path(name).is_dir())


def between(text: str, begin: str, end: str = "") -> str:
    start = text.index(begin)
    return text[start:text.index(end, start)] if end else text[start:]


class Tree:
    """A copy in which the examples are typed."""

    def __init__(self, folder: str) -> None:
        self.folder = folder

    def change(self, path: str, before: str, after: str) -> None:
        file = Path(self.folder, path)
        text = file.read_text(encoding="utf-8")
        if before not in text:
            raise ValueError(f"{path} has no more: {before}")
        file.write_text(text.replace(before, after, 1), encoding="utf-8")

    def make(self, *words: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(["make", "-C", self.folder, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)


def type_flag(tree: Tree, example: str) -> None:
    options = "shim/app/config/options.h"
    tree.change("shim/app/config/etcd_options.h", 'X("warning-unary-request-duration", false)', "/* removed */")
    head = "#define LOG_OPTIONS(X)"
    line = next(line for line in Path(options).read_text(encoding="utf-8").splitlines() if line.startswith(head))
    tree.change(options, line, line + "\n" + between(example, 'X("warning', "\n\n"))
    hooks = "shim/app/serve/hooks.c"
    tree.change(hooks, '#include "', between(example, "#include", "\n") + '\n#include "')
    last = "	slowest_add(&program->slowest, &ended, clock_now_ns(&clock_system));\n"
    tree.change(hooks, last, last + between(example, "if (took_ns"))


def type_rpc(tree: Tree, example: str, test: str) -> None:
    places = re.split(r"^/\* (?=api/|shim/)", example, flags=re.MULTILINE)[1:]
    typed = {place.split(".")[0].split("/")[-1]: place.split("*/\n", 1)[1].strip() for place in places}
    with Path(tree.folder, "api/proto/rpc.proto").open("a", encoding="utf-8") as proto:
        proto.write("\n" + typed["rpc"] + "\n")
    for table in "rpc_methods", "gateway_paths":
        file = {"rpc_methods": "methods"}.get(table, table)
        tree.change(f"shim/rpc/{file}.c", f"{table}[] = {{\n", f"{table}[] = {{\n	{typed[file]}\n")
    declared = "void health_check("
    tree.change("shim/rpc/rpc_internal.h", declared, typed["rpc_internal"] + "\n" + declared)
    Path(tree.folder, "shim/rpc/key_count.c").write_text(typed["key_count"] + "\n", encoding="utf-8")
    tests = "tests/unit/rpc/test_services.c"
    tree.change(tests, "int main(void)", between(test, "static void") + "\nint main(void)")
    tree.change(tests, "		TEST(", "		TEST(test_a_new_store_has_no_keys),\n		TEST(")


def type_command(tree: Tree, example: str) -> None:
    for path, table, row in re.findall(r"/\* (\S+), in (\w+)\[\].*\n((?:.+\n)+)", example):
        tree.change(path, f" {table}[] = {{\n", f" {table}[] = {{\n{row}")
    function = between(example, "static void")
    above = "const struct request_type request_types[]"
    tree.change("shim/app/serve/answers.c", above, function + "\n" + above)


def ask(folder: str) -> tuple[str, str]:
    """Returns the responses of the command and the RPC on a new store."""
    program, data = folder + "/build/kedge", folder + "/data"
    socket = f"unix://{data}/port.sock"
    Path(data).mkdir(mode=0o700)
    with subprocess.Popen([program, "serve", "--data-dir", data, "--listen-client-urls", socket,
                           "--advertise-client-urls", "http://127.0.0.1:1", "--log-level", "fatal"]) as server:
        try:
            count = ["curl", "-s", "--retry", "30", "--retry-connrefused", "--retry-all-errors", "--unix-socket",
                     f"{data}/port.sock", "-d", "{}", "http://x/v3/keycount"]
            keys = subprocess.run(count, stdout=subprocess.PIPE, text=True, check=False).stdout
            said = subprocess.run([program, "leases", "--data-dir", data], stdout=subprocess.PIPE, text=True,
                                  check=False).stdout
            return said.strip(), keys.strip()
        finally:
            server.terminate()


def do_exercises(page: str) -> None:
    flag, rpc, test, command = re.findall(r"^```c\n(.*?)^```", page, re.MULTILINE | re.DOTALL)[:4]
    with tempfile.TemporaryDirectory(prefix="kedge-first-day-") as folder:
        subprocess.run(["cp", "-a", "--reflink=auto", ".", folder], check=True)
        tree = Tree(folder)
        type_flag(tree, flag)
        type_rpc(tree, rpc, test)
        type_command(tree, command)
        built = tree.make("all")
        ok("flag, RPC and command compile", built.returncode == 0, built.stdout[-3000:])
        told = subprocess.run([folder + "/build/kedge", "serve", "--help"], stdout=subprocess.PIPE, check=False).stdout
        ok("the flag is in the help", b"--warning-unary-request-duration '300ms'" in told)
        said = ask(folder)  # a number that is 0 is left out
        ok("command and RPC answer", said == ("leases: 0", "{}"), str(said))
        tested = tree.make("unit", "TEST=rpc/test_services")
        ok("the test of the RPC passes", tested.returncode == 0, tested.stdout[-3000:])


def main() -> int:
    page = Path(PAGE).read_text(encoding="utf-8")
    look_up_functions(page)
    look_up_directories(page)
    if sys.argv[1:] != ["--functions"]:
        do_exercises(page)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
