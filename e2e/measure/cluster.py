"""Measures with real processes how much faster more workers and servers make a job, and writes the tables of docs/benchmarks.md."""

import argparse
import json
import os
import signal
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median
from typing import Any

import cgroups
import cluster_fit
import cluster_runs
from cluster_jobs import JOBS, Cluster
from cluster_runs import Trial

ROOT = Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))
Result = dict[str, Any]


@dataclass(frozen=True)
class Table:
    job: str
    # Speeds are in times that of the first.
    clusters: str
    share: float
    measure: Callable[[Trial], Result]
    # The figures of one run. The speed follows from the last of them.
    figures: Callable[[Result], dict[str, float]]
    estimated: bool = False


def cpu_of_step(r: Result) -> dict[str, float]:
    every = r["workers"] + r["servers"]
    return {"all processes, ms": sum(every), "worker, ms": max(r["workers"]), "server, ms": max(r["servers"]), "busiest, ms": max(every)}


def clock_of_step(r: Result) -> dict[str, float]:
    return {"CPU of a worker, ms": max(r["workers"]), "CPU of a server, ms": max(r["servers"]), "step, ms": r["clock"]}


def clock_of_job(r: Result) -> dict[str, float]:
    return {"steps, s": r["train_seconds"], "whole job, s": r["seconds"]}


def clock_of_search(r: Result) -> dict[str, float]:
    return {"whole job, s": r["seconds"], "search, s": r["search_seconds"]}


TABLES = {
    "busiest": Table("large", "1,1,1 2,2,1 4,4,3 8,8,3 8,8,1", 0, cluster_runs.steps, cpu_of_step, estimated=True),
    "steps": Table("million", "1,1,1 4,1,1 4,3,3 4,6,3", 0.15, cluster_runs.steps, clock_of_step, estimated=True),
    "whole": Table("million", "1,1,1 4,3,3", 0.25, cluster_runs.whole, clock_of_job),
    "search": Table("small", "1,1,1 4,1,1", 0.4, cluster_runs.search, clock_of_search),
}


def cluster(text: str) -> Cluster:
    return Cluster(*map(int, text.split(",")))


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("tables", nargs="+", choices=[*TABLES, "fit"], help="e2e/measure/README.md describes them")
    p.add_argument("--fathom", type=Path, default=ROOT / "bin/fathom", help="the binary")
    p.add_argument("--reference", type=Path, help="another binary, which is paired with the first one on every cluster in every round")
    p.add_argument("--reference-alone", action="store_true", help="to save time, run the reference only on the first cluster")
    p.add_argument("--rounds", type=int, default=3, help="the figures are the medians of so many runs")
    p.add_argument("--clusters", type=cluster, nargs="+", metavar="WORKERS,SERVERS,REPLICAS", help="instead of those of the table")
    p.add_argument("--job", choices=JOBS, help="instead of that of the table")
    p.add_argument("--share", type=float, help="of a core for each process, instead of that of the table; 0 is no limit")
    p.add_argument("--cgroup", type=Path, metavar="DIR", help="the cgroup below which the limits are made (default the root)")
    p.add_argument("--cache", type=Path, default=ROOT / "bin/cluster", metavar="DIR", help="where the data are kept")
    p.add_argument("--store", action="store_true", help="replace the stored tables, and rewrite the manual")
    args = p.parse_args()
    if args.rounds < 1:
        p.error("--rounds must be at least 1")
    if args.share and args.share < cgroups.LEAST_SHARE:
        p.error(f"--share must be 0, or at least {cgroups.LEAST_SHARE}")
    if args.store and (args.job or args.share is not None):
        p.error("the manual names the job and the share of each table, so --store takes neither --job nor --share")
    return args


def cores_of(t: Trial) -> float:
    return t.share * (t.cluster.workers + t.cluster.servers)


def trials(args: argparse.Namespace, table: Table) -> list[Trial]:
    job = JOBS[args.job or table.job]
    file = job.prepare(args.fathom.resolve(), args.cache.resolve())
    share = table.share if args.share is None else args.share
    clusters = args.clusters or map(cluster, table.clusters.split())
    planned = [Trial(args.fathom.resolve(), job, file, one, share, args.cgroup) for one in clusters]
    for t in planned:
        if cores_of(t) > CORES:
            raise SystemExit(f"this machine has too few cores to give {share} to each process of {t.cluster}: lower --share")
    return planned


def measured(args: argparse.Namespace, table: Table) -> list[Result]:
    """The clusters of a round run in turn, so that a slow spell of the machine hits them alike.

    Limited processes leave cores idle, so the two binaries run side by side if there is room for all their shares.
    """
    planned = trials(args, table)
    paired = (planned[:1] if args.reference_alone else planned) if args.reference else []
    references = {t: replace(t, binary=args.reference.resolve()) for t in paired}
    runs: dict[Trial, list[Result]] = {}
    for t in planned * args.rounds:
        pair = [one for one in (references.get(t), t) if one]
        with ThreadPoolExecutor(len(pair) if 0 < len(pair) * cores_of(t) <= CORES else 1) as pool:
            for one, result in zip(pair, pool.map(table.measure, pair), strict=True):
                runs.setdefault(one, []).append(result)
                print(one.binary.name, one.job.name, one.cluster, json.dumps(result), file=sys.stderr, flush=True)
    if len(hashes := {r.get("hash") for t in planned for r in runs[t]}) > 1:
        raise SystemExit(f"the runs of one job have trained different models: {hashes}")

    def figures(t: Trial) -> dict[str, float]:
        each = [table.figures(r) for r in runs[t]]
        return {name: median(one[name] for one in each) for name in each[0]}

    def speed(t: Trial, base: Trial) -> float:
        return list(figures(base).values())[-1] / list(figures(t).values())[-1]

    def estimate(t: Trial) -> float:
        return t.job.estimate(t.binary, t.file, t.cluster)

    rows = []
    first = planned[0]
    for t in planned:
        row: Result = {"workers": str(t.cluster.workers), "servers": t.cluster.servers, "replicas": t.cluster.replicas}
        row |= {name: round(figure) for name, figure in figures(t).items()}
        row["speed-up"] = speed(t, first)
        if table.estimated:
            row["estimated"] = estimate(t) / estimate(first)
        if references:
            row["over the reference"] = speed(t, references[first])
        if len(references) > 1:
            row["speed-up of the reference"] = speed(references[t], references[first])
        rows.append(row)
    return rows


def show(name: str, rows: list[Result]) -> None:
    print(f"\n{name}\n" + "  ".join(rows[0]))
    for row in rows:
        print("  ".join(format(cell, f">{len(column)}" + ".2f" * isinstance(cell, float)) for column, cell in row.items()), flush=True)


def store(args: argparse.Namespace, name: str, table: Table) -> None:
    import quality  # only the manual needs more than Python's own library
    from figures import require_idle_cores

    require_idle_cores()
    rows = measured(args, table)
    show(name, rows)
    require_idle_cores()
    quality.store_timing(args.fathom.resolve(), f"cluster {name}", rows, args.rounds)


def main() -> None:
    args = arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the run ends and its cgroups go
    for name in args.tables:
        if name == "fit":
            cluster_fit.measure(args.fathom.resolve(), args.cache.resolve(), args.clusters or cluster_fit.CLUSTERS, args.rounds)
            cluster_fit.fit()
        elif args.store:
            store(args, name, TABLES[name])
        else:
            show(name, measured(args, TABLES[name]))


if __name__ == "__main__":
    main()
