#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""sbom.py [--static-built-using] PROGRAM MAP : what a program is linked with, from dpkg's records.

An SPDX 2.3 document (JSON) on standard output, or the value of Debian's field Static-Built-Using.  MAP is
the linker's map; SYSROOT names the root that the libraries were taken from, where it is not this machine's.
"""
import hashlib
import json
import os
import re
import subprocess
import sys

SYSROOT = os.environ.get("SYSROOT", "")
# What SPDX calls the licences of the libraries kedge uses, as their copyright files state them.
LICENCES = {
    "openssl": "Apache-2.0", "sqlite3": "blessing", "libuv1": "MIT AND BSD-2-Clause AND BSD-3-Clause AND ISC",
    "nghttp2": "MIT", "protobuf-c": "BSD-2-Clause", "zlib": "Zlib", "libzstd": "BSD-3-Clause OR GPL-2.0-only",
    "libyaml": "MIT", "http-parser": "MIT", "jansson": "MIT", "glibc": "LGPL-2.1-or-later",
    "gcc": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "grpc": "Apache-2.0", "abseil": "Apache-2.0", "re2": "BSD-3-Clause", "c-ares": "MIT",
    "libxcrypt": "LGPL-2.1-or-later",
}


def recorded():
    """What deploy/archives-of.sh knows of SYSROOT: path, then package, source, version, homepage."""
    if not SYSROOT:
        return {}
    with open(f"{SYSROOT}/kedge-archives") as lines:
        return {fields[0]: tuple(fields[1:]) for fields in (line.rstrip("\n").split("\t") for line in lines)}


def archives(map_path):
    """Archives of the system of which a member was linked."""
    found = set()
    with open(map_path, errors="replace") as lines:
        for line in lines:
            if line.startswith("Discarded input sections") or line.startswith("Memory Configuration"):
                break  # before it stands: which member came for which symbol
            match = re.match(r"^(/\S+\.a)\(", line)
            if match:
                found.add(os.path.realpath(match.group(1)))
    return found


def package_of(path, records):
    """Package, source, version and homepage; dpkg may know a path with or without /usr."""
    known = path[len(SYSROOT):] if SYSROOT and path.startswith(SYSROOT) else None
    for name in (path, re.sub(r"^/usr/lib/", "/lib/", path), re.sub(r"^/lib/", "/usr/lib/", path)):
        if known is not None:
            name = name.replace(SYSROOT, "")
            if name in records:
                return records[name]
            continue
        found = subprocess.run(["dpkg-query", "-S", name], capture_output=True, text=True).stdout
        if found:
            owner = found.split(": ")[0].split(",")[0].strip()
            fields = subprocess.run(["dpkg-query", "-W", "-f", "${Package}\t${source:Package}\t${source:Version}\t"
                                     "${Homepage}\n", owner], capture_output=True, text=True).stdout
            return tuple(fields.splitlines()[0].split("\t"))
    sys.exit(f"sbom.py: no package owns {path}")


def spdx(program, packages):
    with open(program, "rb") as file:
        digest = hashlib.sha256(file.read()).hexdigest()
    version = os.environ.get("DIST_VERSION", "unknown")
    listed = [{
        "SPDXID": "SPDXRef-kedge", "name": "kedge", "versionInfo": version, "downloadLocation": "NOASSERTION",
        "licenseDeclared": "Apache-2.0", "licenseConcluded": "NOASSERTION", "copyrightText": "NOASSERTION",
        "filesAnalyzed": False, "checksums": [{"algorithm": "SHA256", "checksumValue": digest}]}]
    relations = [{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES",
                  "relatedSpdxElement": "SPDXRef-kedge"}]
    for name, source, source_version, homepage in packages:
        ident = "SPDXRef-" + re.sub(r"[^A-Za-z0-9.-]", "-", name)
        listed.append({
            "SPDXID": ident, "name": name, "versionInfo": source_version, "filesAnalyzed": False,
            "sourceInfo": f"Debian source package {source} {source_version}",
            "downloadLocation": "NOASSERTION", "homepage": homepage or "NOASSERTION",
            "licenseDeclared": LICENCES.get(re.sub(r"^gcc-.*", "gcc", source), "NOASSERTION"),
            "licenseConcluded": "NOASSERTION",
            "copyrightText": "NOASSERTION", "externalRefs": [{
                "referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                "referenceLocator": f"pkg:deb/debian/{source}@{source_version}?arch=source"}]})
        relations.append({"spdxElementId": "SPDXRef-kedge", "relationshipType": "STATIC_LINK",
                          "relatedSpdxElement": ident})
    when = int(os.environ.get("SOURCE_DATE_EPOCH", "0"))
    stamp = subprocess.run(["date", "-u", "-d", f"@{when}", "+%Y-%m-%dT%H:%M:%SZ"], capture_output=True, text=True)
    return {"spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT",
            "name": f"kedge-{version}", "documentNamespace": f"https://kedge.invalid/spdx/{version}/{digest}",
            "creationInfo": {"created": stamp.stdout.strip(), "creators": ["Tool: kedge-sbom"]},
            "packages": listed, "relationships": relations}


def main():
    arguments = [a for a in sys.argv[1:] if not a.startswith("--")]
    program, map_path = arguments
    records = recorded()
    packages = sorted({package_of(path, records) for path in archives(map_path)})
    if "--static-built-using" in sys.argv:
        print(", ".join(sorted({f"{source} (= {version})" for _, source, version, _ in packages})))
    else:
        json.dump(spdx(program, packages), sys.stdout, indent=1, sort_keys=True)
        print()


main()
