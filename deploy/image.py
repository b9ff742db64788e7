#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""image.py PROGRAM ARCH VERSION OUT [FOLDER] : a container image that holds the program and the time zones,
or what is in FOLDER with them; that one is tagged VERSION-etcd.

An archive that `docker load`, `podman load` and `ctr images import` take.  It is written here and not by an
engine, so that the same program gives the same bytes, for any architecture.  As etcd's own image it has no
user and no entry point: kubeadm's manifest says `etcd`, which is the same program, and its folder is root's.
By itself it goes on as OWNER, to whom the folder of the volume belongs, and lets in who has a certificate.
"""
import hashlib
import io
import json
import os
import pathlib
import sys
import time

import tarfile

OWNER = 65532
PORTS = ("--listen-client-urls", "https://0.0.0.0:2379", "--advertise-client-urls", "https://127.0.0.1:2379",
         "--listen-metrics-urls", "http://0.0.0.0:2381")
EPOCH = int(os.environ.get("SOURCE_DATE_EPOCH", "0"))


def entry(name, kind=tarfile.REGTYPE, mode=0o755, size=0, target=""):
    info = tarfile.TarInfo(name)
    info.type, info.mode, info.size, info.mtime, info.linkname = kind, mode, size, EPOCH, target
    return info


def add_time_zones(tar):
    """Adds the zones that a maintenance window can name: those in a folder such as Europe."""
    zones = pathlib.Path("/usr/share/zoneinfo")
    files = [path for path in zones.glob("[A-Z]*/**/*") if path.is_file()]
    if not files:
        sys.exit(f"cannot build the image: {zones} has no time zones. Install the package tzdata.")
    for folder in sorted({zones.parent, zones, *(path.parent for path in files)}):
        tar.addfile(entry(str(folder.relative_to("/")), tarfile.DIRTYPE))
    for path in sorted(files):
        data = path.read_bytes()
        tar.addfile(entry(str(path.relative_to("/")), mode=0o644, size=len(data)), io.BytesIO(data))


def layer(program):
    """The file system, as a tar."""
    with open(program, "rb") as file:
        data = file.read()
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for folder in ("usr", "usr/local", "usr/local/bin", "var", "var/lib"):
            tar.addfile(entry(folder, tarfile.DIRTYPE))
        # Any other user may have it as well (docker run --user); what is made in it is for its maker alone.
        volume = entry("var/lib/kedge", tarfile.DIRTYPE, 0o1777)
        volume.uid = volume.gid = OWNER
        tar.addfile(volume)
        tar.addfile(entry("tmp", tarfile.DIRTYPE, 0o1777))
        tar.addfile(entry("usr/local/bin/kedge", size=len(data)), io.BytesIO(data))
        tar.addfile(entry("usr/local/bin/etcd", tarfile.SYMTYPE, 0o777, target="kedge"))
        add_time_zones(tar)
    return out.getvalue()


def more_layer(folder):
    """The files and links of a folder, as a tar."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for path in sorted(pathlib.Path(folder).rglob("*")):
            name = str(path.relative_to(folder))
            if path.is_symlink():
                tar.addfile(entry(name, tarfile.SYMTYPE, 0o777, target=os.readlink(path)))
            elif path.is_dir():
                tar.addfile(entry(name, tarfile.DIRTYPE))
            else:
                data = path.read_bytes()
                tar.addfile(entry(name, size=len(data)), io.BytesIO(data))
    return out.getvalue()


def main():
    program, arch, version, path, *more = sys.argv[1:]
    layers = [layer(program), *map(more_layer, more)]
    names = ["layer.tar", "more.tar"][:len(layers)]
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH))
    config = json.dumps({
        "architecture": arch, "os": "linux", "created": created,
        "config": {
            "Env": ["PATH=/usr/local/bin" + (":/bin" if more else "")],
            "Cmd": ["kedge", "serve", "--run-as-owner", "--data-dir", "/var/lib/kedge/data",
                    "--cert-dir", "/var/lib/kedge/tls", *PORTS],
            "ExposedPorts": {"2379/tcp": {}, "2381/tcp": {}}, "Volumes": {"/var/lib/kedge": {}},
            "WorkingDir": "/", "StopSignal": "SIGTERM",
            "Labels": {"org.opencontainers.image.title": "kedge", "org.opencontainers.image.version": version,
                       "org.opencontainers.image.licenses": "Apache-2.0"}},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(files).hexdigest() for files in layers]},
        "history": [{"created": created, "comment": "kedge"}] * len(layers)}, sort_keys=True).encode()
    name = hashlib.sha256(config).hexdigest()
    manifest = json.dumps([{"Config": name + ".json", "RepoTags": [f"kedge:{version}" + ("-etcd" if more else "")],
                            "Layers": names}]).encode()
    with tarfile.open(path, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for member, data in ((name + ".json", config), *zip(names, layers), ("manifest.json", manifest)):
            tar.addfile(entry(member, mode=0o644, size=len(data)), io.BytesIO(data))


main()
