#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Builds container images from the programs of a run. Pushes them, or prints them in the format of "docker save"."""
import argparse
import base64
import hashlib
import io
import json
import subprocess
import sys
import tarfile
import urllib.request
from pathlib import Path

OCI = "application/vnd.oci.image"
MANIFEST = f"{OCI}.manifest.v1+json"
SERVE = "hostname >/tmp/index.html && exec httpd -f -p 80 -h /tmp"
Files = dict[str, bytes | str | None]  # the content of a file, the target of a link, or None for a directory


def tar(files: Files) -> bytes:
    output = io.BytesIO()
    with tarfile.open(fileobj=output, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.mode = 0o1777 if name == "tmp" else 0o755
            if content is None:
                entry.type = tarfile.DIRTYPE
            elif isinstance(content, str):
                entry.type, entry.linkname = tarfile.SYMTYPE, content
            else:
                entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content) if isinstance(content, bytes) else None)
    return output.getvalue()


def contents(work: Path, kind: str) -> tuple[Files, dict[str, list[str]]]:
    busybox = work / "base/bin/busybox"
    init = {"bin": None, "bin/catatonit": (work / "base/usr/bin/catatonit").read_bytes()}
    if kind == "pause":
        return init, {"Entrypoint": ["catatonit", "-P"]}
    if kind == "coredns":
        return {"coredns": (work / "k3s/coredns").read_bytes()}, {"Entrypoint": ["/coredns"]}
    if kind == "local-path":
        return {"bin": None, "bin/local-path-provisioner": (work / "local-path").read_bytes()}, {}
    if kind == "etcd" or kind.startswith("kube-"):
        return {"bin": None, f"bin/{kind}": (work / ("etcd" if kind == "etcd" else "kube") / kind).read_bytes()}, {}
    if kind == "exits":
        return {"true": busybox.read_bytes()}, {"Entrypoint": ["/true"]}
    if kind == "no-shell":
        return ({**init, "bin/httpd": busybox.read_bytes(), "index.html": "/etc/hostname"},
                {"Entrypoint": ["catatonit", "--", "httpd", "-f", "-h", "/"]})
    if kind == "box":
        links = {f"bin/{name}": "busybox" for name in subprocess.check_output([busybox, "--list"], text=True).split()}
        return ({**init, **links, "bin/busybox": busybox.read_bytes(), "tmp": None},
                {"Cmd": ["catatonit", "--", "sh", "-c", SERVE]})
    sys.exit(f"there is no kind of image {kind}")


def digest(blob: bytes) -> str:
    return "sha256:" + hashlib.sha256(blob).hexdigest()


def build(work: Path, name: str, kind: str) -> tuple[bytes, bytes]:
    """Returns the configuration and the only layer. The file /image-name makes that layer unique."""
    files, config = contents(work, kind)
    layer = tar({**files, "image-name": name.encode()})
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    return json.dumps({"architecture": architecture, "os": "linux", "config": {"Env": ["PATH=/bin"], **config},
                       "rootfs": {"type": "layers", "diff_ids": [digest(layer)]}}).encode(), layer


def push(registry: str, login: str, name: str, config: bytes, layer: bytes) -> None:
    path, tag = name.rsplit(":", 1)
    host, _, rest = path.partition("/")
    repository = f"library/{path}" if not rest else rest if "." in host else path
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def send(method: str, url: str, body: bytes, media_type: str = "application/octet-stream") -> str:
        headers = {"Content-Type": media_type, "Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
        with opener.open(urllib.request.Request(url, body, headers, method=method), timeout=120) as response:
            return str(response.headers["Location"])

    def upload(blob: bytes, media_type: str) -> dict[str, object]:
        location = send("POST", f"{registry}/v2/{repository}/blobs/uploads/", b"")
        send("PUT", f"{location}&digest={digest(blob)}", blob)
        return {"mediaType": media_type, "digest": digest(blob), "size": len(blob)}

    manifest = {"schemaVersion": 2, "mediaType": MANIFEST,
                "config": upload(config, f"{OCI}.config.v1+json"), "layers": [upload(layer, f"{OCI}.layer.v1.tar")]}
    send("PUT", f"{registry}/v2/{repository}/manifests/{tag}", json.dumps(manifest).encode(), MANIFEST)


def save(images: dict[str, tuple[bytes, bytes]]) -> bytes:
    files, manifest = {}, []
    for number, (name, (config, layer)) in enumerate(images.items()):
        files.update({f"{number}.json": config, f"{number}.tar": layer})
        manifest.append({"Config": f"{number}.json", "RepoTags": [name], "Layers": [f"{number}.tar"]})
    return tar({"manifest.json": json.dumps(manifest).encode(), **files})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("work", type=Path)
    parser.add_argument("--push", metavar="URL")
    parser.add_argument("--login", metavar="USER:PASSWORD", default="")
    parser.add_argument("images", nargs="+",
                        metavar="NAME:TAG=box|no-shell|pause|exits|coredns|local-path|etcd|kube-NAME")
    options = parser.parse_args()
    images = {name: build(options.work, name, kind) for name, kind in (item.split("=") for item in options.images)}
    if options.push:
        for name, image in images.items():
            push(options.push, options.login, name, *image)
    else:
        sys.stdout.buffer.write(save(images))


if __name__ == "__main__":
    main()
