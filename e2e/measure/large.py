"""Takes a model whose tables exceed every process through training, the search, scoring and serving (docs/benchmarks.md)."""

import json
import os
import shutil
import signal
import socket
import subprocess
import time
import urllib.error
import urllib.request
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

from programs import Result
from shell import Shell

# The records that give about so many rows, and the free disk space that the larger model needs.
RECORDS = {100_000_000: 21_600_000, 50_000_000: 10_400_000}
DISK_BYTES = 90e9
# A row takes more than twice this on a parameter server, so the cap is below half of the training state.
CAP_BYTES_PER_ROW = 41

JOB = """apiVersion: fathom.dev/v1alpha1
kind: TrainingJob
metadata: {name: large}
spec:
  embedding: {min_count: 1}
  train: {epochs: 1, restore_best: false, monitor: {per_epoch: 1}}
  data:
    root: data
    cache_bytes: 268435456
"""


@dataclass
class Look:
    """What the processes of a command have used at one moment."""

    time: float
    # By process: its CPU seconds so far, and its resident memory that no file backs.
    cpu: dict[int, float] = field(default_factory=dict)
    memory: dict[int, int] = field(default_factory=dict)

    def add(self, pid: int) -> None:
        """Add a process and all below it."""
        folder = Path(f"/proc/{pid}")
        try:
            times = (folder / "stat").read_text().rpartition(")")[2].split()[11:13]
            resident, shared = map(int, (folder / "statm").read_text().split()[1:3])
            children = [child for task in folder.glob("task/*/children") for child in task.read_text().split()]
        except (FileNotFoundError, ProcessLookupError):  # it has just ended
            return
        self.cpu[pid] = sum(map(int, times)) / os.sysconf("SC_CLK_TCK")
        self.memory[pid] = (resident - shared) * os.sysconf("SC_PAGESIZE")
        for child in children:
            self.add(int(child))


def capped(sh: Shell, command: str, cap: int, done: Callable[[], bool] = lambda: False) -> list[Look]:
    """Run a command until it ends or is done, and fail as soon as one of its processes exceeds the cap."""
    log = sh.work / "output.txt"
    env = os.environ | {"FATHOM_RUNS": str(sh.work / "runs"), "FATHOM_DATA_CACHE": str(sh.work / "cache"), "TMPDIR": str(sh.work)}
    looks = [Look(time.time())]
    with (
        log.open("w") as out,
        subprocess.Popen([sh.places.fathom, *command.split()[1:]], cwd=sh.work, env=env, stdout=out, stderr=out) as p,
    ):
        while p.poll() is None:
            looks.append(look := Look(time.time()))
            look.add(p.pid)
            most = max(look.memory.values(), default=0)
            if most > cap:
                p.kill()
                raise SystemExit(
                    f"{command}: a process has {most / 1e6:.0f} MB, and the cap is {cap / 1e6:.0f} MB:\n{log.read_text()[-2000:]}"
                )
            if done():
                looks.append(last := Look(time.time()))
                last.add(p.pid)
                p.send_signal(signal.SIGTERM)
                return looks
            time.sleep(0.1)
    if p.returncode != 0:
        raise SystemExit(f"{command} failed:\n{log.read_text()[-2000:]}")
    return looks


def step(name: str, looks: list[Look], begin: float = 0, end: float = float("inf")) -> Result:
    """Return the row of the table for the time between two moments."""
    within = [look for look in looks if begin <= look.time <= end]
    used: dict[int, float] = defaultdict(float)
    for before, after in pairwise(within):
        for pid, seconds in after.cpu.items():
            used[pid] += max(0, seconds - before.cpu.get(pid, 0))
    return {
        "step": name,
        "seconds": round(within[-1].time - within[0].time, 1),
        "CPU seconds": round(sum(used.values()), 1),
        "CPU seconds of the busiest process": round(max(used.values(), default=0), 1),
        "peak of a process, MB": round(max(max(look.memory.values(), default=0) for look in within) / 1e6),
    }


def run(sh: Shell, command: str, cap: int) -> Iterator[Result]:
    """The steps of `fathom run` are told apart by the files that they leave in the last checkpoint."""
    checkpoints, begun = sh.work / "run/checkpoints", dict[Path, float]()

    def note_checkpoints() -> bool:
        for folder in checkpoints.glob("*/*"):
            begun.setdefault(folder, time.time())
        return False

    looks = capped(sh, command, cap, note_checkpoints)
    last = max(begun)

    def written(pattern: str) -> list[float]:
        return [file.stat().st_mtime for file in last.glob(pattern)]

    ends = {
        "training": begun[last],
        "checkpoint": max(written("manifest.json")),
        "search: sample": max(written("search/*.sample-*")),
        "search: candidates": max(written("search/*.orders")),
        "search: encoding": max(written("search/*.artifact")),
        "gate and report": looks[-1].time,
    }
    for (name, end), begin in zip(ends.items(), [0, *ends.values()], strict=False):
        yield step(name, looks, begin, end)


def serve(sh: Shell, name: str, flags: str, cap: int) -> Result:
    """Start a server, and stop it once it has scored a record."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    record = json.dumps({"records": [{f"c{i + 1}": i for i in range(12)}]}).encode()
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def answers() -> bool:
        try:
            with direct.open(
                urllib.request.Request(f"http://{address}/v1/predict", record, {"Content-Type": "application/json"}), timeout=0.5
            ):
                return True
        except urllib.error.HTTPError as refusal:
            if refusal.code != 503:  # which means that it is still loading
                raise
        except (urllib.error.URLError, TimeoutError):  # it does not listen yet, or lets requests wait while it loads
            pass
        return False

    return step(name, capped(sh, f"fathom serve {flags} --listen {address} --grpc 127.0.0.1:0", cap, answers))


def large(sh: Shell) -> Iterator[Result]:
    rows = max(RECORDS) if shutil.disk_usage(sh.work).free > DISK_BYTES else min(RECORDS)
    cap = rows * CAP_BYTES_PER_ROW
    sh(
        f"fathom data synth data --long-tail --format parquet --numeric 0 --categorical 12 --vocabulary {1 << 31} --zipf 1 "
        f"--train-rows {RECORDS[rows]} --valid-rows 50000 --test-rows 50000"
    )
    data = (sh.work / "data/data.yaml").read_text().splitlines(keepends=True)
    (sh.work / "job.yaml").write_text(JOB + "".join("    " + line for line in data))
    steps = list(run(sh, "fathom run job.yaml --workdir run --budget auto --workers 4 --ps 4 --replicas 1 --shards 8", cap))
    result = json.loads((sh.work / "run/result.json").read_bytes())
    full, trained = result["frontier"]["points"][0], max(table.get("rows", 0) for table in result["tables"])
    if trained < rows or 2 * cap > full["server_bytes"]:
        raise SystemExit(f"the model has only {trained} rows in {full['server_bytes']} bytes")
    for name, command in {
        "predict with the small model": "predict --model run/artifact --data data/test.parquet --out small.csv",
        "export of the full model": "export --model run --point 1 --out full",
        "predict with the full model, one part of 50": "predict --model full --data data/test.parquet --part 0/50 --out part.csv",
    }.items():
        steps.append(step(name, capped(sh, f"fathom {command}", cap)))
    steps.append(serve(sh, "serve the small model", "--model run/artifact", cap))
    for name in "serve the full model, first start", "serve the full model, restart":
        steps.append(serve(sh, name, "--model full --table-cache tables", cap))
    for one in steps:
        yield one | {"million rows": round(trained / 1e6)}
