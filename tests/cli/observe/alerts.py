#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""alerts.py : the table of problems, the collectors, the Prometheus rules and the runbooks agree."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests/lib"))
from checks import check, finish  # noqa: E402

GENERIC = {"KedgeNeedsOperator", "KedgeSiteNeedsOperator"}
# The part of a rule that repeats a value of thresholds.h.
THRESHOLDS = {
    "KedgeDiskAlmostFull": "< 0.{DISK_FREE_PERCENT}\n",
    "KedgeDatabaseAlmostFull": "> 0.{QUOTA_PERCENT}\n",
    "KedgeOutOfFiles": "> 0.{OPEN_FILES_PERCENT}\n",
    "KedgeHubEtcdAlmostFull": "> 0.{ETCD_QUOTA_PERCENT}\n",
    "KedgeSiteDiskSlow": "> {COMMIT_MS}\n",
    "KedgeCertificateExpires": "< {CERTIFICATE_DAYS} * 86400\n",
    "KedgeControlPlaneCertificateExpires": "< {CONTROL_PLANE_DAYS} * 86400\n",
    "KedgeSiteNotRenewed": "< {RENEWAL_DAYS} * 86400\n",
    "KedgeBackupTooOld": "> {BACKUP_DAYS} * 86400\n",
    "KedgeSiteAway": "for: {AWAY_MINUTES}m\n",
    "KedgeLagGrowing": "> {LAG_S} or kedge_site_unsent_seconds > {LAG_S})",
}


def read(*patterns):
    return "\n".join(path.read_text() for pattern in patterns for path in ROOT.glob(pattern))


def at_hub(name):
    return name.replace("Kedge", "KedgeSite", 1)


table = re.findall(r'X\((\w+),[\s\\]+"(\w+)",[\s\\]+(\w+),', read("shim/base/problem_table.h"))
rules = dict(re.findall(r"- alert: (\w+)\n(.*?)runbook_url", read("deploy/prometheus/*.rules.yaml"), re.S))
limits = dict(re.findall(r"#define THRESHOLD_(\w+)[\s\\]+(\d+)", read("shim/base/thresholds.h")))
runbooks = read("docs/alerts.md")
marked = set(re.findall(r"`(Kedge\w+)`", runbooks.split("## Alerts that need Prometheus")[1].split("\n## ")[0]))
used = set(re.findall(r"\b(?:PROBLEM_|VERDICT\()(\w+)", read("shim/**/*.c", "sync/**/*.c", "deploy/**/*.c")))
names = {name for _, name, _ in table}
included = re.search(r'problem=~"(.*?)"', rules["KedgeNeedsOperator"])[1]
excluded = re.search(r'problem!~"(.*?)"', rules["KedgeSiteNeedsOperator"])[1]

for alert in rules.keys() - GENERIC:
    is_problem = alert in names or alert in map(at_hub, names)
    check(f"{alert} is either a problem or marked as needing Prometheus", is_problem != (alert in marked))
check("only alerts are marked", marked <= rules.keys(), marked - rules.keys())

for identifier, name, severity in table:
    check(f"{name} is collected", identifier in used)
    check(f"{name} has a runbook", f"\n### {name}\n" in runbooks)
    if severity == "INFO":
        continue
    check(f"{name} has either its own rule or the generic one", (name in rules) != bool(re.fullmatch(included, name)))
    if name in rules:
        check(f"{name} has the severity of its rule", f"severity: {severity.lower()}" in rules[name])
    if re.fullmatch(excluded, name):
        check(f"{name} has a rule for a hub",
              re.search("kedge[_:](site|sync)_", rules.get(at_hub(name), rules.get(name, ""))))

for name, part in THRESHOLDS.items():
    for alert in {name} | {at_hub(name)} & rules.keys():
        check(f"{alert} uses the threshold of the server", part.format(**limits) in rules[alert])
finish()
