#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""image.py KEDGE [SCENARIO...] : `kedge image prepare` in a chroot that has neither systemd nor /proc."""
import json
import pathlib
import re
import shutil
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
from checks import eventually, require  # noqa: E402
from machines import KEDGE, Member, becomes_healthy, in_namespaces, run_all, start_hub, status  # noqa: E402
from ports import free_address  # noqa: E402


class Image(Member):
    """The server runs outside the chroot, on the directories inside it."""

    def __init__(self, site):
        super().__init__(site, "image")
        self.root = self.directory
        self.directory, self.tls = self.root / "var/lib/kedge/data", self.root / "var/lib/kedge/tls"
        self.flags = ["--cert-dir", self.tls, "--listen-client-urls", f"http://{self.address},https://{free_address()}"]
        self.write("etc/kedge/kedge.yaml", "data-dir: /var/lib/kedge/data\ncert-dir: /var/lib/kedge/tls\n")
        self.directory.mkdir(0o700, parents=True)
        for path in KEDGE, *re.findall(r"\s(/\S+)", subprocess.check_output(["ldd", KEDGE], text=True)):
            shutil.copy(path, self.write(path[1:]))

    def write(self, name, text=""):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        return self.root / name

    def boot(self):
        """Returns what copies must not share."""
        self.start()
        eventually("the server runs", lambda: status(self))
        header = self.call("kv/range", key="AA==")["header"]
        return {header["cluster_id"], header["member_id"], *(path.read_text() for path in self.tls.iterdir())}

    def state(self):
        return {path for path in self.root.glob("var/**/*") if not path.name.endswith(("-wal", "-shm"))}

    def prepare(self, *flags):
        return subprocess.run(["unshare", "--root", self.root, KEDGE, "image", "prepare", "-o", "json", *flags],
                              capture_output=True, text=True, timeout=60)

    def deletes(self, *flags):
        done = self.prepare(*flags)
        require(f"the image is prepared: {done.stderr}", done.returncode == 0)
        return json.loads(done.stdout)["deleted"]

    def refuses(self, words, *flags):
        before, done = self.state(), self.prepare(*flags)
        require(f"the command fails with '{words}': {done.stderr}", done.returncode == 1 and words in done.stderr)
        require("it has deleted nothing", self.state() == before)


@in_namespaces
def copies_share_nothing(site):
    image = Image(site)
    require("a server that never ran has no state", not image.deletes())
    first = image.boot()
    image.refuses("in use")
    image.kill()
    image.write("var/lib/kedge/data/notes.txt")
    for name in "kedge.repairs", "kedge.donor", "kedge.donor-wal", "kedge.stand-in/kedge.db":
        image.write("var/lib/kedge/data/" + name)
    image.write("var/lib/rancher/k3s/server/manifests/web.yaml")
    before, planned = image.state(), image.deletes("--dry-run")
    require("a dry run deletes nothing", image.state() == before)
    require("it names what the command deletes", image.deletes() == planned)
    left = {path.name for path in image.state() if not path.is_dir()}
    require(f"only the operator's files and the lock stay: {left}", left == {"notes.txt", "web.yaml", "kedge.lock"})
    require("the command can be repeated", not image.deletes())
    require("the next start creates new keys and IDs", len(first) == 8 and not first & image.boot())
    becomes_healthy(image)


@in_namespaces
def data_is_protected(site):
    image, hub = Image(site), start_hub(site)
    image.boot()
    image.put("precious")
    image.kill()
    image.refuses("1 key")
    shutil.copy(hub.directory / "sync/hub.pem", image.tls / "server.crt")
    image.deletes("--discard-data")
    require("a foreign certificate stays", {path.name for path in image.tls.iterdir()} == {"server.crt", "server.key"})
    for name in "kedge.db", "kedge.db.left-1", "kedge.db.damaged", "kedge.db.repaired/kedge.db":
        image.write("var/lib/kedge/data/" + name, "unreadable")
        image.refuses("--discard-data")
        image.deletes("--discard-data")
    hub.invite(image)
    image.refuses("identity")
    image.deletes("--discard-data")
    require("the identity is gone", not (image.directory / "sync").exists())


@in_namespaces
def used_machines_are_refused(site):
    image = Image(site)
    token = image.ask("site", "add", "berlin", "--address", free_address(), "--valid", "1s")["token"]
    image.refuses("is a hub", "--discard-data")
    shutil.rmtree(image.directory / "sync")
    time.sleep(2)
    image.write("var/lib/kedge-setup/k3s-token", "")  # kedge saves it when k3s has started.
    for name, text, words in [("var/lib/rancher/k3s/server/token", "", "k3s has already started"),
                              ("var/lib/kedge-setup/k3s-token", "", "secrets of a pair or of k3s"),
                              ("etc/kedge/join-token", token[:-9], "incomplete"),
                              ("etc/kedge/join-token", token, "expired")]:
        path = image.write(name, text)
        image.refuses(words, "--discard-data")
        path.unlink()
    image.must("pair", "create", "--address", free_address())
    image.refuses("member of a pair", "--discard-data")


sys.exit(run_all(globals(), sys.argv[2:] or ["copies_share_nothing", "data_is_protected", "used_machines_are_refused"]))
