#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""compare.py ETCD_URL KEDGE_URL: asks both the same in JSON (cases.txt) and compares status, headers
and body, byte by byte but for what two servers cannot have in common."""
import pathlib
import re
import subprocess
import sys

# Ids, terms, sizes and hashes are each server's own, and so is what the member list tells.
OWN = re.compile(
    r'"(cluster_id|member_id|raft_term|dbSize|dbSizeInUse|leader|raftIndex|raftTerm|hash|ID|memberID'
    r'|raftAppliedIndex|dbSizeQuota|name|peerURLs|clientURLs|grantedTTL|TTL)":'
    r'("[^"]*"|[0-9]+|\[[^]]*\])')


# Their order means nothing, and an answer may have its length or end in chunks.
FREE = ("date:", "content-length:", "transfer-encoding:")

# Depending on a hash of the etcd program, protobuf puts a space after commas, and a no-break space after "proto:".
STRING_OR_SPACE = re.compile(r'("(?:[^"\\]|\\.)*")|(?<=,) ')


def ask(url: str, path: str, patience: str, body: str) -> str:
    """Status, headers and body of one answer."""
    command = ["curl", "-s", "-i", "--max-time", "20", "-X", "POST", f"{url}/v3/{path}", "--data-binary", "@-"]
    if patience:
        command += ["-H", f"Grpc-Timeout: {patience}"]
    data = b"" if body == "-" else body.encode()
    done = subprocess.run(command, input=data, stdout=subprocess.PIPE, check=False)
    head, _, rest = done.stdout.decode().partition("\r\n\r\n")
    status, *headers = head.split("\r\n")
    kept = sorted(header for header in headers if not header.lower().startswith(FREE))
    # etcd's gateway, a client itself, may hear of its deadline from the server first.
    rest = rest.replace("stream terminated by RST_STREAM with error code: CANCEL", "context deadline exceeded")
    if rest.startswith("{"):
        rest = STRING_OR_SPACE.sub(r"\1", rest).replace("proto:\u00a0", "proto: ")
    return OWN.sub(r'"\1":_', "\n".join([status, *kept, rest]))


def main() -> int:
    """The number of differences is told, and none is success."""
    etcd, kedge = sys.argv[1:3]
    cases = pathlib.Path(__file__).with_name("cases.txt").read_text(encoding="utf-8").splitlines()
    asked = differences = 0
    for case in cases:
        if case.startswith("#"):
            continue
        path, body = case.split(" ", 1)
        path, _, patience = path.partition("@")
        ours, theirs = ask(kedge, path, patience, body), ask(etcd, path, patience, body)
        asked += 1
        if ours != theirs:
            differences += 1
            print(f"{case}\n  etcd:  {theirs}\n  kedge: {ours}")
    print(f"{asked} requests, {differences} answered in another way")
    return 1 if differences or not asked else 0


if __name__ == "__main__":
    sys.exit(main())
