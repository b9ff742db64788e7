#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Makes pairs of ordinary edits at a site and in its twin during an outage, with a real kube-apiserver as the oracle.

If two edits give the same object in either order on one API server, both sides must end with that object and without
a conflict, unless refusals.txt lists the pair. Smaller manifests must then remove the same fields as on that server.
For every pair, the sides must be equal, the object must be valid, and an edit may be missing only if kedge lists a
conflict. tests/sync/README.md describes the variants. KUBE_BIN names another build of Kubernetes."""
import argparse
import itertools
import os
import pathlib
import random
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / "lib"), str(HERE.parent / "controllers")]
if len(sys.argv) < 2:  # machines.py reads the first argument.
    sys.exit("usage: pairs.py KEDGE [--all] [--seed N] [--variants NAME...] [--kinds KIND...] [--modes MODE...]")
import pair_oracle  # noqa: E402
from checks import Failed, Skipped, check, finish  # noqa: E402
from machines import Site, old_program  # noqa: E402
from pair_client import MODES  # noqa: E402
from pair_cluster import SIDES, Cluster  # noqa: E402
from pair_edits import EDITS, FIXED, history  # noqa: E402
from pair_judge import Judge  # noqa: E402
from pair_kinds import KINDS, WORKLOADS  # noqa: E402
from pair_run import INTERRUPTIONS, Case, Run  # noqa: E402
from programs import kube_bin  # noqa: E402

# The first variant runs before the site has a signer.
VARIANTS = ("no-credential", "outage", "restart", *INTERRUPTIONS, "resync", "restored-hub", "gate", "old-hub",
            "old-site")
SLOW = "api-server-down", "resync"
LARGE_SAMPLE, SAMPLE, SMALL_SAMPLE = 8, 4, 1  # unordered pairs of each kind
OUTAGE_CASES_MAX = 400  # kedge must combine them before its wait for the API server ends, also on a busy machine


def choose_pairs(options, variant):
    """The smaller samples are prefixes of the larger ones, so the variants share the oracle's results."""
    if variant == "outage":
        size = None if options.all else SAMPLE
    else:
        size = LARGE_SAMPLE if options.all else SMALL_SAMPLE
    for kind in options.kinds:
        generator = random.Random(f"{options.seed} {kind}")
        modes = [mode for mode in options.modes if mode != "cleared" or kind in WORKLOADS]
        pairs = [pair_oracle.Pair(kind, generator.choice(modes), *names)
                 for names in itertools.combinations_with_replacement(sorted(EDITS[kind]), 2) if modes]
        generator.shuffle(pairs)
        yield from pairs[:size]


def choose_cases(options, variant):
    generator = random.Random(f"{options.seed} {variant}")
    fixed = [pair_oracle.Pair(*row) for row in FIXED if row[0] in options.kinds and row[1] in options.modes]
    for pair in dict.fromkeys([*fixed, *choose_pairs(options, variant)]):
        # The creator wins a conflict, so each edit wins once. The twin has too few node ports to create Services.
        names, creator = pair[2:], "site" if pair.kind == "NodePortService" else generator.choice(SIDES)
        for at_site, in_twin in dict.fromkeys([names, names[::-1]]):
            preparer = generator.choice(SIDES) if pair.kind in WORKLOADS and history(pair.kind, names)[1] else "site"
            if not in_twin.startswith("status"):
                yield Case(pair, {"site": at_site, "twin": in_twin}, creator, preparer)


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kedge")
    parser.add_argument("--all", action="store_true", help="run every pair, and a larger sample in every variant")
    parser.add_argument("--seed", type=int, default=1, help="selects the samples, and how each object is created")
    parser.add_argument("--variants", nargs="+", choices=VARIANTS)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=list(KINDS))
    parser.add_argument("--modes", nargs="+", choices=MODES, default=MODES, help="the ways to create objects")
    options = parser.parse_args()
    chosen = options.variants or [
        name for name in VARIANTS
        if options.all or (name not in SLOW and (os.environ.get("OLD_KEDGE") or not name.startswith("old")))]
    options.variants = [name for name in VARIANTS if name in chosen]
    return options


def run_variants(machines, options):
    kube_bin()
    if any(name.startswith("old") for name in options.variants):
        old_program()
    cluster = Cluster(machines, [pair_oracle.NAMESPACE])
    judge = Judge(cluster.apis["site"])
    for variant in options.variants:
        cluster.configure(variant)
        cases = list(choose_cases(options, variant))
        for number, start in enumerate(range(0, len(cases), OUTAGE_CASES_MAX)):
            run = Run(cluster, variant, f"{variant}-{number}", cases[start:start + OUTAGE_CASES_MAX])
            run.prepare()
            combined = {name for name, case in run.cases.items() if judge.must_combine(variant, case)}
            run.edit_apart()
            run.reconnect(combined)
            judge.judge(run, combined)
        judge.summarize(variant)
    for machine in machines.machines:
        machine.require_no_assertion()
        machine.require_listed_files()


def main():
    options = parse_options()
    print(f"seed {options.seed}", flush=True)
    with tempfile.TemporaryDirectory() as work:
        machines = Site(pathlib.Path(work, "pairs"))
        try:
            run_variants(machines, options)
        except Skipped as reason:
            print(f"skipped: {reason}")
            sys.exit(77)
        except (Failed, OSError, subprocess.SubprocessError) as error:
            logs = [f"  {each.log.stem}: {line[:300]}" for each in machines.machines if each.log.exists()
                    for line in each.log.read_text().splitlines()[-15:]]
            check("the run completes", False, "\n".join([str(error), *logs]))
        finally:
            for machine in machines.machines:
                machine.kill()
    finish()


if __name__ == "__main__":
    main()
