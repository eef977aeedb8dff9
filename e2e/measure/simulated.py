"""The tables of docs/scaling.md, from the timed simulation in e2e/sim. They do not depend on the speed of this machine."""

import json
import re
import subprocess
from collections.abc import Iterator
from functools import cache

from programs import Result
from suite import ROOT


@cache
def step(**scenario: str | float) -> Result:
    flag = f"-sim.timed={json.dumps(scenario)}"
    printed = subprocess.check_output(["go", "test", "-v", "-timeout=0", "./e2e/sim", "-run=TestTimed$", flag], cwd=ROOT, text=True)
    found: Result = json.loads(next(line for line in printed.splitlines() if line.startswith("{")))
    return found


def throughput(_: object) -> Iterator[Result]:
    alone = step(Workers=1)
    cases: list[tuple[str, int, Result]] = [
        *(("defaults", workers, {}) for workers in (1, 4, 16, 64)),
        ("transfer: bf16", 64, {"Set": "train.transfer=bf16"}),
    ]
    for name, workers, more in cases:
        r = step(Workers=workers, **more)
        rate = r["Batch"] / r["Simulated"]
        yield {
            "settings": name,
            "workers": workers,
            "simulated step, ms": 1000 * r["Simulated"],
            "estimated step, ms": 1000 * r["Estimated"],
            "million records per second": rate / 1e6,
            "efficiency, %": round(100 * rate / workers / (alone["Batch"] / alone["Simulated"])),
        }


def accuracy(_: object) -> Iterator[Result]:
    """Multiply the steps that the real trainings of the table of batches have needed by their simulated times."""
    stored = map(json.loads, (ROOT / "e2e/measure/figures.jsonl").read_text().splitlines())
    for row in next(table for table in stored if table["table"] == "batches")["rows"]:
        column = next(name for name in row if name.startswith("steps to "))
        if row[column] == "never":
            continue
        records, settings = row["curve"][-1][1], " ".join(re.findall(r"--set spec\.(\S+)", row["command"]))
        job = step(Workers=1, Records=records, Set=settings)
        seconds, left = dict.fromkeys((1, job["Lanes"]), 0.0), row[column]
        for stage in job["Stages"]:
            steps = min(left, stage["Steps"])
            left -= steps
            constant = f"{settings} train.batch_size={stage['Batch']} train.lanes={job['Lanes']} train.batch_doublings=0"
            for workers in seconds:
                seconds[workers] += steps * step(Workers=workers, Records=records, Set=constant)["Simulated"]
        times = {"seconds with one worker": seconds[1], "seconds with a worker for each lane": seconds[job["Lanes"]]}
        yield {"batch": row["batch"], "lanes": job["Lanes"], column: row[column]} | times
