#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""names.py ROOT METRICS... : every metric that rules and dashboards name is exported or recorded, and every alert
has its section in docs/alerts.md.
names.py --as-rules DASHBOARD : its queries as a rule file, for promtool to parse."""
import json
import pathlib
import re
import sys

NAME = re.compile(r"\b(?:etcd|grpc|kedge|process|os|up)(?:[_:][a-z0-9_:]+)?\b")
# Only with --metrics extensive, or made by Prometheus.
ELSEWHERE = {"up", "grpc_server_handling_seconds_bucket"}


def queries(dashboard):
	for panel in json.loads(dashboard.read_text())["panels"]:
		for target in panel.get("targets", []):
			yield panel["title"], target["expr"]


def names_in(expression):
	bare = re.sub(r'"[^"]*"', '""', expression)
	bare = re.sub(r"\b(?:by|on|ignoring|without|group_left|group_right)\s*\([^)]*\)", "", bare)
	bare = re.sub(r"\{[^}]*\}", "", bare)
	return set(NAME.findall(bare))


def as_rules(path):
	print("groups:\n  - name: dashboard\n    rules:")
	for number, (_, expression) in enumerate(queries(path)):
		print(f"      - {{record: 'query:{number}', expr: {json.dumps(expression)}}}")


def anchors(page):
	return {re.sub(r"[^a-z0-9 -]", "", line.lstrip("# ").lower()).replace(" ", "-")
		for line in page.read_text().splitlines() if line.startswith("#")}


def main():
	if sys.argv[1] == "--as-rules":
		return as_rules(pathlib.Path(sys.argv[2]))
	root = pathlib.Path(sys.argv[1])
	lines = [line for path in sys.argv[2:] for line in pathlib.Path(path).read_text().splitlines() if line]
	exported = {line.split("{")[0].split(" ")[0] for line in lines if line[0] != "#"}
	exported |= {line.split(" ")[2] for line in lines if line.startswith("# TYPE ")}  # there may be none to tell of
	rules = "\n".join(path.read_text() for path in (root / "deploy/prometheus").glob("*.rules.yaml"))
	recorded = set(re.findall(r"record: (\S+)", rules))
	wrong, seen = [], 0
	places = [("a rule", expression) for expression in re.findall(r"expr: (.*)", rules)]
	for path in (root / "deploy/grafana").glob("*.json"):
		places += [(f"{path.name}, {title}", expression) for title, expression in queries(path)]
	for place, expression in places:
		names = names_in(expression)
		seen += len(names)
		wrong += [f"{name} is not exported ({place})" for name in names - exported - recorded - ELSEWHERE]
		if not names:
			wrong.append(f"no metric in: {expression}")
	there = anchors(root / "docs/alerts.md")
	links = re.findall(r'runbook_url: "docs/alerts\.md#([^"]*)"', rules)
	if len(links) != rules.count("alert: "):
		wrong.append("an alert has no runbook_url")
	wrong += [f"docs/alerts.md has no section {link}" for link in links if link not in there]
	print(f"{seen} names, {len(links)} alerts")
	sys.exit("\n".join(sorted(set(wrong))) if wrong or not seen else 0)


if __name__ == "__main__":
	main()
