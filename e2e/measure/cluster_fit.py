"""Fits the prices of `fathom job explain` to measured CPU times, and checks them on a job of another shape."""

import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from statistics import median

import cluster_runs
from cluster_jobs import JOBS, Cluster

ROOT = Path(__file__).resolve().parents[2]
MEASURED = ROOT / "proto/job/cost/testdata/steps.jsonl"
CLUSTERS = [Cluster(1, 1, 1), Cluster(4, 1, 1), Cluster(4, 3, 3), Cluster(8, 8, 3)]
FITTED = [JOBS["million"], JOBS["wide"], JOBS["narrow"], JOBS["fields"], replace(JOBS["large"], window=(4, 18))]
CHECKED = JOBS["other"]


def measure(binary: Path, cache: Path, clusters: list[Cluster], rounds: int) -> None:
    """Write a line for each job, with the median CPU times of the busiest processes on each cluster."""
    lines = []
    for job in [*FITTED, CHECKED]:
        file = job.prepare(binary, cache)
        runs = []
        # The clusters of a round run in turn, so that a slow spell of the machine hits them alike.
        every = [cluster_runs.steps(cluster_runs.Trial(binary, job, file, on, share=0, cgroup=None)) for on in clusters * rounds]
        for place, on in enumerate(clusters):
            times = every[place :: len(clusters)]
            print(job.name, on, json.dumps(times), file=sys.stderr, flush=True)
            busiest = {f"{role}_ms": median(max(one[f"{role}s"]) for one in times) for role in ("worker", "server")}
            runs.append({"sets": job.sets(on), "relayed": times[0]["relay_calls"] > 0} | busiest)
        text = "".join(line.partition("  #")[0].rstrip() + "\n" for line in file.read_text().splitlines() if not line.startswith("#"))
        lines.append({"name": job.name, "fitted": job is not CHECKED, "records": job.records, "runs": runs, "job": text})
    MEASURED.write_text("".join(json.dumps(line) + "\n" for line in lines))


def fit() -> None:
    """The first test writes the prices, and the others are compiled with them. They renew the golden files, and print the errors."""
    cost, explain = "./proto/job/cost", "./proto/job/explain"
    for package, flags in (cost, "-run=TestFitPrices -fit"), (explain, "-update"), (cost, "-v -run=TestTheEstimateMeets"):
        if subprocess.run(["go", "test", "-vet=off", package, *flags.split()], cwd=ROOT, check=False).returncode != 0:
            raise SystemExit(f"go test {package} {flags} has failed: if the estimate is off, measure with more --rounds on idle cores")
