# SPDX-License-Identifier: Apache-2.0
"""Compares the delivery of Helm charts with Helm itself. charts.sh starts the clusters, and describes the arguments.

Each step runs Helm for all charts at once, at the fleet and at the cluster `direct`. The sites `berlin` and `rome` must
then have the objects of `direct`, and must have run the same hook Jobs in the same order. `rome` is disconnected during
the upgrade. A chart that fails a step takes no part in the later steps. In a diff, "-" is expected and "+" is found.
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import urllib.error

import yaml

import charts_compare as compare
from charts_cluster import Cluster, serve_api_services

HERE = pathlib.Path(__file__).resolve().parent
PATIENCE_S = int(os.environ.get("PATIENCE_SECONDS", 300))
SETTLE_S = PATIENCE_S / 10  # for the controllers of a cluster, after a rollout has completed
FLEET_API = "/apis/kedge.dev/v1alpha1"
BAD_PHASES = ("Halted", "Invalid", "Refused", "Conflict", "NamespaceDeleted")

parser = argparse.ArgumentParser()
for flag in ("--kedge", "--helm", "--work"):
    parser.add_argument(flag, type=pathlib.Path, required=True)
parser.add_argument("--late", action="store_true")
parser.add_argument("charts", type=pathlib.Path, nargs="*",
                    default=sorted(path.parent for path in HERE.glob("charts/*/Chart.yaml")))
options = parser.parse_args()
fleet, direct, berlin, rome = (Cluster(options.work / name) for name in ("fleet", "direct", "berlin", "rome"))
sites, clusters = (berlin, rome), (direct, berlin, rome)


def say(text):
    print(time.strftime("%T"), text, flush=True)


def kedge(*words):
    return subprocess.run([options.kedge, "fleet", *words], capture_output=True, text=True, check=False)


class Chart:
    """The directory's name is also that of the release, its namespace and its Placement."""

    def __init__(self, path):
        self.path = path.resolve()
        self.name = self.path.name
        self.results, self.processes, self.has_failed = {}, {}, False
        self.approved_revision = None
        command = [*self.helm_command(direct, "template"), *self.arguments("upgrade"), "--include-crds",
                   "--kube-version", direct.request("/version")["gitVersion"]]
        rendered = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout
        items = list(filter(None, yaml.load_all(rendered, getattr(yaml, "CBaseLoader", yaml.BaseLoader))))
        self.names = {item["metadata"]["name"] for item in items if "metadata" in item}

    def owns(self, key):
        if any(key.namespace == chart.name for chart in charts):
            return key.namespace == self.name
        return key.name == self.name or key.name.removesuffix("-*") in self.names

    def arguments(self, operation):
        def values(*suffixes):
            return [f"--values={path}" for suffix in suffixes if os.path.exists(path := f"{self.path}.{suffix}.yaml")]
        first = previous if os.path.exists(previous := f"{self.path}.previous") else self.path
        return {"install": [first, "--create-namespace", *values("values")],
                "upgrade": [self.path, *values("values", "upgrade")]}.get(operation, [])

    def helm_command(self, cluster, operation):
        return [options.helm, operation, self.name, "--namespace", self.name, "--kubeconfig", cluster.kubeconfig]

    def helm_log(self, cluster):
        return cluster.directory / f"helm-{self.name}.log"

    def start_helm(self, cluster, operation):
        with self.helm_log(cluster).open("w") as log:
            self.processes[cluster] = subprocess.Popen(
                [*self.helm_command(cluster, operation), *self.arguments(operation), "--wait",
                 f"--timeout={PATIENCE_S}s"], stdout=log, stderr=log)

    def stop_helm(self):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def status(self):
        return fleet.request(f"{FLEET_API}/placements/{self.name}").get("status", {})

    def site_state(self, site):
        done = kedge("status", self.name, "--site", site.name, "--output", "json")
        status = json.loads(done.stdout or "{}")
        return status.get("upToDate") and status["revision"] == status["currentRevision"] and status["state"]

    def fail(self, *problems):
        self.has_failed = True
        say(f"FAILED: {self.name}: " + "\n  ".join(problems[:6]))
        if problems[6:]:
            print(f"  There are {len(problems) - 6} more differences.")
        for flags in ([], *(["--site", site.name] for site in sites)):
            done = kedge("status", self.name, *flags)
            for line in filter(None, (done.stdout + done.stderr).splitlines()[:25]):
                print("  |", line, flush=True)
        self.stop_helm()


class Failure(Exception):
    """Waiting longer cannot help."""


def active():
    return [chart for chart in charts if not chart.has_failed]


def wait_for(find_obstacle):
    """Waits until FIND_OBSTACLE returns nothing for each chart, and fails the charts for which that does not happen."""
    waiting, deadline = active(), time.monotonic() + PATIENCE_S
    while waiting:
        for chart in list(waiting):
            try:
                if (obstacle := find_obstacle(chart)) and time.monotonic() > deadline:
                    raise Failure(f"after {PATIENCE_S} s, {obstacle}")
                if obstacle:
                    continue
            except Failure as failure:
                chart.fail(str(failure))
            waiting.remove(chart)
        for cluster in clusters:  # On a busy machine, a controller can lose its lease and exit.
            subprocess.run([HERE / "../kube/cluster.sh", "revive", cluster.directory], check=True)
        time.sleep(1)


def running_helm(chart):
    for cluster, process in chart.processes.items():
        if process.poll():
            raise Failure(f"Helm fails at {cluster.name}: {chart.helm_log(cluster).read_text()[-1500:]}")
    return [cluster.name for cluster, process in chart.processes.items() if process.returncode is None]


def approve_held_changes():
    """Uninstalling three charts at once may open a site's mass-deletion breaker. Other held changes fail the test."""
    may_open_breaker = sum(bool(chart.approved_revision) for chart in charts) >= 3
    for site in sites:
        command, flags = [options.kedge, "pending"], ["--data-dir", site.directory / "data", "--output", "json"]
        if pending := json.loads(subprocess.check_output([*command, "list", *flags]))["pending"]:
            if not may_open_breaker or not all("cluster-scoped kind" in change["why"] for change in pending):
                holding_sites.add(site)
            say(f"{site.name} holds {len(pending)} changes, such as {pending[0]['key']}: {pending[0]['why']}")
            subprocess.check_output([*command, "approve", "--all", *flags])


def wait_for_rollouts(*ready_sites):
    def find_obstacle(chart):
        status = chart.status()
        phase = status.get("phase")
        if phase in BAD_PHASES or phase == "NeedsApproval" and status["pendingRevision"] != chart.approved_revision:
            raise Failure(f"the phase is {phase}: {status['message']}")
        if status.get("sites", {}).get("held"):
            approve_held_changes()
        if running := running_helm(chart):
            return f"Helm still runs at {' and '.join(running)}"
        if phase != "Complete":
            return f"the phase is {phase}"
        for site in ready_sites:  # The label can lag, but is much cheaper to read.
            labels = fleet.request(f"{FLEET_API}/sites/{site.name}")["metadata"]["labels"]
            label = labels.get(f"placement.kedge.dev/{chart.name}")
            if label not in ("Ready", "Modified") or chart.site_state(site) != label:
                return f"{site.name} is not ready"
        return None
    wait_for(find_obstacle)


def snapshot(cluster):
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            return {key: texts for key, texts in compare.snapshot(cluster).items() if key not in initial_keys}
        except urllib.error.HTTPError as error:  # A custom resource has just been defined or removed.
            if error.code not in (404, 429, 503) or time.monotonic() > deadline:
                raise
            time.sleep(1)


def snapshots():
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return dict(zip(clusters, pool.map(snapshot, clusters)))


def site_problems(chart, site, expected, found):
    """An object that belongs to no chart counts for all of them."""
    def select(objects):
        return {key: texts for key, texts in objects.items()
                if chart.owns(key) or not any(other.owns(key) for other in charts)}
    problems = compare.history_differences(compare.history(direct, chart.owns), compare.history(site, chart.owns))
    problems += compare.shared_versions(site, chart.owns)
    problems += compare.differences(select(expected), select(found))
    return [f"{site.name}: {problem}" for problem in problems]


def status_problems(chart):
    problems = [f"{site.name} is {state}" for site in sites if (state := chart.site_state(site)) != "Ready"]
    if warning := chart.status().get("warning"):
        problems.append(f"there is a warning: {warning}")
    return problems


def compare_clusters():
    kept.update(item for item in latest.get(direct, {}).items() if item[0].kind in compare.NEVER_DELETED)
    deadline = None
    while active():
        is_last = deadline and time.monotonic() > deadline
        latest.update(snapshots())
        expected = {**kept, **latest[direct]}
        problems = {chart: status_problems(chart) + [problem for site in sites for problem in
                                                     site_problems(chart, site, expected, latest[site])]
                    for chart in active()}
        if is_last or not any(problems.values()):
            for chart in filter(problems.get, problems):
                chart.fail(*problems[chart])
            return
        deadline = deadline or time.monotonic() + SETTLE_S
        time.sleep(3)


def start_helm(operation, targets=(fleet, direct)):
    for chart in active():
        for cluster in targets:
            chart.start_helm(cluster, operation)


def select_site(site):
    fleet.request(f"{FLEET_API}/sites/{site.name}", "PATCH", {"metadata": {"labels": {"charts": "yes"}}})


def set_link(site, command):
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(f"{site.directory}.wire")
        control.sendall(command.encode() + b"\n")
        control.shutdown(socket.SHUT_WR)
        control.makefile().read()


def install():
    for chart in charts:
        fleet.request(f"{FLEET_API}/placements", "POST", {
            "apiVersion": "kedge.dev/v1alpha1", "kind": "Placement", "metadata": {"name": chart.name},
            "spec": {"siteSelector": {"matchLabels": {"charts": "yes"}}}})
    select_site(berlin)
    if not options.late:
        select_site(rome)
    start_helm("install")
    wait_for_rollouts(berlin)
    select_site(rome)
    wait_for_rollouts(*sites)
    for cluster in clusters:
        cluster.inject_ca_bundles()
    compare_clusters()


def upgrade():
    set_link(rome, "cut")
    start_helm("upgrade")
    wait_for_rollouts(berlin)
    for chart in active():
        if chart.site_state(rome) == "Ready":
            chart.fail(f"rome has missed nothing; change a value in {chart.path}.upgrade.yaml")
    say("rome reconnects")
    set_link(rome, "up")
    wait_for_rollouts(*sites)
    compare_clusters()


def rollback():
    start_helm("rollback")
    wait_for_rollouts(*sites)
    compare_clusters()


def unapproved():
    """Helm uninstalls only at the fleet, so the sites must remain equal to `direct`."""
    def find_obstacle(chart):
        jobs = fleet.request(f"/apis/batch/v1/namespaces/{chart.name}/jobs")["items"]
        if running_helm(chart) and not any("-delete" in compare.hook_events(job) for job in jobs):
            return "Helm neither ends nor waits for a hook"
        return chart.status()["phase"] != "NeedsApproval" and "the uninstall needs no approval"
    start_helm("uninstall", [fleet])
    wait_for(find_obstacle)
    time.sleep(5)  # A delivery that must not happen gets time to arrive.
    wait_for(find_obstacle)
    latest.update(snapshots())
    expected = {**kept, **latest[direct]}
    for chart in active():
        if problems := [text for site in sites for text in site_problems(chart, site, expected, latest[site])]:
            chart.fail(*problems)


def uninstall():
    for chart in active():
        chart.approved_revision = chart.status()["pendingRevision"]
        if (done := kedge("approve", chart.name)).returncode:
            chart.fail(done.stderr)
    start_helm("uninstall", [direct])
    wait_for_rollouts(*sites)
    compare_clusters()
    for chart in active():
        if kinds := [key.kind for key in kept if chart.owns(key) and key not in latest[direct]]:
            say(f"{chart.name}: the sites keep {len(kinds)} objects that Helm deletes: {', '.join(sorted(set(kinds)))}")


def hooks_run(chart):
    return sum(text.endswith("succeeds") for text, _ in compare.history(direct, chart.owns))


def run_step(step):
    say(step.__name__)
    hooks_before = {chart: hooks_run(chart) for chart in active()}
    step()
    for chart, count in hooks_before.items():
        chart.results[step] = "FAILED" if chart.has_failed else (
            f"ok ({sum(map(chart.owns, latest[berlin]))}, {hooks_run(chart) - count})")


def report(steps):
    print("\nThe numbers are the objects that were compared at each site, and the hook Jobs that ran.\n")
    print("| Chart |", " | ".join(step.__name__ for step in steps), "|\n" + "|---" * (len(steps) + 1) + "|")
    for chart in charts:
        print(f"| {chart.name} |", " | ".join(chart.results.get(step, "not run") for step in steps), "|")
    failed = len(charts) - len(active())
    passed = sum(len(chart.results) for chart in charts) - failed
    for site in holding_sites:
        print(f"\nFAILED: {site.name} needed `kedge pending approve`")
        failed += 1
    print(f"\n{passed} passed, {failed} failed")
    return failed > 0


def main():
    steps = (install, upgrade, rollback, unapproved, uninstall)
    serve_api_services(direct.directory / "pki")
    for cluster in clusters:
        cluster.start_watches()
    initial_keys.update(*snapshots().values())
    try:
        for step in steps:
            if active():
                run_step(step)
    finally:
        for chart in charts:
            chart.stop_helm()
    return report(steps)


charts = [Chart(path) for path in options.charts]
initial_keys = set()  # of the objects that a cluster had before the install
holding_sites = set()
latest = {}  # the last snapshot of each cluster
kept = {}  # the objects that the sites must have even if `direct` has deleted them
sys.exit(main())
