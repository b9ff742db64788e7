#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Corrupts the database or the WAL of real servers at random, and compares what they serve with a ledger.

README.md has the rules. The directory of a failed run is kept.
"""
import argparse
import collections
import concurrent.futures
import itertools
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from checks import Failed  # noqa: E402
from machines import Site  # noqa: E402
from ports import free_address  # noqa: E402
from recovery import TARGET_S, Recovery  # noqa: E402
from stage import SETUPS, Plan, Stage  # noqa: E402

COLUMNS = "runs", "unattended", "operator", "reported loss", "undetectable", "resent", "failed"
worker = threading.local()
preparing = threading.Semaphore(8)  # the set-up needs most of the CPU time, and must not starve the recoveries


def addresses():
    """Finding a free port costs more than starting a server, so each thread reuses its ports."""
    known = vars(worker).setdefault("addresses", [])
    for index in itertools.count():
        if index == len(known):
            known.append(free_address())
        yield known[index]


def run(work, plan):
    """Returns the columns in which the run counts."""
    site = Site(work / str(plan.seed))
    site.new_address = addresses().__next__
    stage = Stage(site, plan)
    try:
        with preparing:
            stage.start()
            stage.fill()
            stage.damage()
        recovery = Recovery(stage)
        recovery.run()
    except (Failed, OSError, subprocess.SubprocessError) as error:
        print(f"FAILED: --only {plan.seed} ({plan}) in {site.directory}\n  {error}", flush=True)
        return {"runs", "failed"}
    finally:
        for machine in site.machines:
            machine.kill()
        stage.disconnect()
    is_unattended = recovery.outage_s <= TARGET_S
    if plan.has_intact_copy() and (recovery.operator.commands or not is_unattended):
        print(f"{'served, but needed an operator' if is_unattended else 'missed the target'}: --only {plan.seed} "
              f"({plan}): {recovery.operator.commands}", flush=True)
    return set(itertools.compress(COLUMNS, (True, is_unattended, recovery.operator.commands,
                                            recovery.has_lost and not recovery.is_undetectable,
                                            recovery.is_undetectable, recovery.has_resent)))


def summarize(results):
    print(" " * 24, *COLUMNS, sep="  ")
    for setup in *SETUPS, "all":
        counts = collections.Counter(column for plan, columns in results.items() if setup in (plan.setup, "all")
                                     for column in columns)
        print(setup.ljust(24), *(str(counts[column]).rjust(len(column)) for column in COLUMNS), sep="  ")
    if met := ["unattended" in columns for plan, columns in results.items() if plan.has_intact_copy()]:
        print(f"With an intact copy, {sum(met)} of {len(met)} runs ({sum(met) / len(met):.1%}) served again within "
              f"{TARGET_S} s without an operator.")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge")
    parser.add_argument("--runs", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first run")
    parser.add_argument("--only", type=int, nargs="+", metavar="SEED", help="run these seeds")
    parser.add_argument("--setup", default="", help="skip the runs whose set-up lacks this text, such as pair")
    parser.add_argument("--jobs", type=int, default=48, help="the number of concurrent runs")
    parser.add_argument("--keep", action="store_true", help="also keep the directories of runs that pass")
    options = parser.parse_args()
    plans = [plan for plan in map(Plan, options.only or range(options.seed, options.seed + options.runs))
             if options.setup in plan.setup]
    work, began = pathlib.Path(tempfile.mkdtemp(prefix="kedge-corruption-")), time.monotonic()

    def run_and_clean(plan):
        columns = run(work, plan)
        if "failed" not in columns and not options.keep:
            shutil.rmtree(work / str(plan.seed))
        return columns
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = dict(zip(plans, pool.map(run_and_clean, plans)))
    summarize(results)
    failed = sum("failed" in columns for columns in results.values())
    print(f"The runs took {time.monotonic() - began:.0f} s.")
    if failed or options.keep:
        print(f"Their logs and files are in {work}.")
    else:
        work.rmdir()
    print(f"{len(plans) - failed} passed, {failed} failed")
    return bool(failed) or not plans


if __name__ == "__main__":
    sys.exit(main())
