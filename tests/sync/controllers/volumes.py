#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes random edits, deletions, outages and restores at a site and in its twin, under a real kube-controller-manager
and a provisioner that is built on the upstream library. No file of a volume may disappear before its expiry, and every
expired volume must be deleted.

A round has each kind of act and fault in a random order, and ends when all its volumes are deleted. The seed fixes
that order, but not the timing. KUBE_BIN names another build of Kubernetes."""
import argparse
import pathlib
import random
import re
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
import volume_acts as acts  # noqa: E402
from checks import Failed, require  # noqa: E402
from machines import ROOT, run_all  # noqa: E402
from programs import kube_bin  # noqa: E402
from run import HUBS, SETUPS, SITES, keep_logs  # noqa: E402
from volume_cluster import VolumeCluster  # noqa: E402

TERM_S = 15
PAUSE_S = 0.5  # The mean between two acts. A round lasts about two terms, so volumes also expire during its faults.


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge")
    parser.add_argument("--rounds", type=int, default=3, help="the number of rounds in each setup")
    parser.add_argument("--seed", type=int, help="default: 1 with --short, and otherwise random")
    parser.add_argument("--short", action="store_true", help="run one round, by default in the setup single-sqlite")
    parser.add_argument("--setups", nargs="+", choices=SETUPS)
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    options.rounds = 1 if options.short else options.rounds
    options.setups = options.setups or (["single-sqlite"] if options.short else SETUPS)
    if options.seed is None:
        options.seed = 1 if options.short else random.randrange(10**6)
    return options


def run_round(cluster, number):
    generator, expired = cluster.random, cluster.oracle.counts["expired"]
    acts.begin_round(cluster, number, generator)
    chosen = [act for act, weight in acts.WEIGHTS.items() for _ in range(weight)]
    for act in generator.sample(chosen, len(chosen)):
        cluster.note(act.__name__)
        act(cluster, random.Random(generator.random()))
        time.sleep(generator.expovariate(1 / PAUSE_S))
        cluster.oracle.check()
    cluster.recover()
    acts.add_volume(cluster, number)  # The acts may have freed or retained all others.
    cluster.drain(is_offline=number % 2 == 1)
    require("a volume expires in each round", cluster.oracle.counts["expired"] > expired)


def run_setup(machines, options, setup):
    kube_bin()
    site, hub = setup.split("-")
    cluster = VolumeCluster(machines, SITES[site](machines), HUBS[hub](machines),
                            random.Random(f"{options.seed} {setup}"), TERM_S)
    step = "the start"
    try:
        cluster.start()
        for number in range(1, options.rounds + 1):
            step, began = f"round {number}", time.monotonic()
            cluster.note(step)
            run_round(cluster, number)
            print(f"ok: {setup}: {step}, {time.monotonic() - began:.0f} s", flush=True)
    except (Failed, OSError) as error:
        logs = ROOT / f"build/volumes-logs/{options.seed}-{setup}"
        keep_logs(machines, cluster, logs)
        volume = re.search(r"pvc-[-0-9a-f]+", str(error))
        story = "".join(f"\n  {line}" for line in cluster.history if volume and volume[0] in line)
        raise Failed(f"seed {options.seed}, {step}: {error}{story}\n  The logs are in {logs}.") from error
    finally:
        cluster.oracle.stopped.set()
    counts = cluster.oracle.counts
    rebound = sum(len(record.claims) > 1 for record in cluster.oracle.records.values())
    print(f"{setup}: {counts['expired']} volumes expired, {counts['freed']} were freed, and {rebound} got a restored "
          f"claim; {counts['undeletes']} undeletes succeeded", flush=True)


def main():
    options = parse_options()
    print(f"seed {options.seed}", flush=True)
    scenarios = {setup: lambda machines, setup=setup: run_setup(machines, options, setup) for setup in options.setups}
    return run_all(scenarios, options.setups, parallel=1)


if __name__ == "__main__":
    sys.exit(main())
