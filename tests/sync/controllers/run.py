#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a real kube-controller-manager at a site under random faults. No claim, volume or user's object may be lost or
replaced unless a user's act called for it, and what a user deleted must stay deleted.

The seed fixes the faults and the users' acts, but not their timing. KUBE_BIN names another build of Kubernetes."""
import argparse
import pathlib
import random
import shutil
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
import faults  # noqa: E402
import stores  # noqa: E402
from checks import Failed  # noqa: E402
from cluster import Cluster  # noqa: E402
from machines import ROOT, run_all  # noqa: E402
from programs import kube_bin  # noqa: E402

SITES = {"single": stores.SingleSite, "pair": stores.PairSite}
HUBS = {"sqlite": stores.SqliteHub, "etcd": stores.EtcdHub}
SETUPS = [f"{site}-{hub}" for site in SITES for hub in HUBS]
FAULTS = {fault.__name__: fault for fault in faults.PAIR_WEIGHTS}
SHORT = {"single-etcd": [faults.restore_site, faults.restore_hub, faults.force_resync,
                         faults.replace_after_conflicting_move],
         "pair-sqlite": [faults.split_brain, faults.kill_in_resync, faults.restore_scaled_site, faults.roll_back_move]}


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge")
    parser.add_argument("--faults", type=int, default=200, help="the number of faults in all setups together")
    parser.add_argument("--seed", type=int, help="default: 1 with --short, and otherwise random")
    parser.add_argument("--short", action="store_true", help="run eight fixed faults in two setups")
    parser.add_argument("--setups", nargs="+", choices=SETUPS)
    parser.add_argument("--only", nargs="+", choices=FAULTS, help="run only these kinds of fault")
    options = parser.parse_args()
    options.setups = options.setups or list(SHORT if options.short else SETUPS)
    if options.seed is None:
        options.seed = 1 if options.short else random.randrange(10**6)
    for setup in options.setups:
        if not schedule(options, setup):
            parser.error(f"these options leave no fault for the setup {setup}")
    return options


def schedule(options, setup):
    if options.short:
        return SHORT.get(setup)
    weights = faults.PAIR_WEIGHTS if setup.startswith("pair") else faults.WEIGHTS
    if setup.endswith("etcd"):
        weights = weights | dict.fromkeys(faults.SQLITE_HUB_ONLY, 0)
    one_round = [fault for fault, weight in weights.items() for _ in range(weight)
                 if not options.only or fault.__name__ in options.only]
    chosen, count = [], -(-options.faults // len(options.setups))
    generator = random.Random(f"{options.seed} {setup} faults")
    while one_round and len(chosen) < count:
        chosen += generator.sample(one_round, len(one_round))
    return chosen[:count]


def keep_logs(machines, cluster, directory):
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "history.log").write_text("\n".join(cluster.history) + "\n")
    for log in [*machines.directory.glob("*.log"), *cluster.api_server.directory.glob("*.log")]:
        shutil.move(log, directory / log.name)


def run_setup(machines, options, setup):
    kube_bin()
    site, hub = setup.split("-")
    cluster = Cluster(machines, SITES[site](machines), HUBS[hub](machines), random.Random(f"{options.seed} {setup}"))
    step = "the start"
    try:
        cluster.start()
        cluster.changed = []
        for number, fault in enumerate(schedule(options, setup), 1):
            step, began = f"fault {number}, {fault.__name__}", time.monotonic()
            cluster.note(step)
            fault(cluster)
            cluster.judge()
            cluster.end_fault()
            print(f"ok: {setup}: {step}, {time.monotonic() - began:.0f} s", flush=True)
    except (Failed, OSError) as error:
        logs = ROOT / f"build/controllers-logs/{options.seed}-{setup}"
        keep_logs(machines, cluster, logs)
        raise Failed(f"seed {options.seed}, {step}: {error}\n  The logs are in {logs}.") from error


def main():
    options = parse_options()
    print(f"seed {options.seed}", flush=True)
    scenarios = {setup: lambda machines, setup=setup: run_setup(machines, options, setup) for setup in options.setups}
    return run_all(scenarios, options.setups)


if __name__ == "__main__":
    sys.exit(main())
