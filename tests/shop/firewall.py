#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""firewall.py PAGE MACHINE : prints nftables rules that admit only what the section "Firewall rules" lists.

A machine whose name begins with "witness" gets the rows for the witness, and any other gets those for the nodes.
"""
import re
import sys
from pathlib import Path


def rows(page: str) -> list[list[str]]:
    section = page.split("\n## Firewall rules\n")[1].split("\n## ")[0].replace("`", "")
    table = [re.split(r" *\| *", line)[1:4] for line in section.splitlines() if line.startswith("| ")]
    return [row for row in table if row[0] != "From"]


def role(destination: str) -> str:
    return next((word for word in ("hub", "witness") if word in destination), "node")


def match(source: str, port: str) -> str:
    if port == "All" and (networks := re.findall(r"[\d.]+/\d+", source)):
        return f"ip saddr {{ {', '.join(networks)} }}"
    if found := re.search(r"protocol (\d+)", port):
        return f"meta l4proto {found[1]}"
    if found := re.fullmatch(r"(?:(TCP|UDP) )?(\d+(?:-\d+)?)", port):
        # The original port also matches a node port after its translation to a Pod's port.
        return f"meta l4proto {(found[1] or 'tcp').lower()} ct original proto-dst {found[2]}"
    sys.exit(f'cannot make a firewall rule from the port "{port}"')


def main() -> None:
    wanted = "witness" if sys.argv[2].startswith("witness") else "node"
    matches = ["iifname lo", "ct state established,related"]
    for source, destination, ports in rows(Path(sys.argv[1]).read_text(encoding="utf-8")):
        if role(destination) == wanted:
            matches += [match(source, port) for port in ports.split(", ")]
    print("add table inet firewall")
    for hook in ("input", "forward"):
        print(f"add chain inet firewall {hook} {{ type filter hook {hook} priority 0; policy drop; }}")
        for rule in dict.fromkeys(matches):
            print(f"add rule inet firewall {hook} {rule} counter accept")


if __name__ == "__main__":
    main()
