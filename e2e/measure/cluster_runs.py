"""Watches one `fathom run`, and returns its times."""

import contextlib
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import linear_regression
from typing import Any

import cgroups
from cluster_jobs import Cluster, Job

PAUSE_SECONDS = 0.1
# A run that takes longer than this is stuck.
RUN_SECONDS_MAX = 3600
# The counters of all servers that are reported for each step. They explain its CPU time.
COUNTERS = {
    "rows": "fathom_ps_pull_rows_total",
    "pulls": "fathom_ps_pulls_total",
    "pushes": "fathom_ps_pushes_total",
    "relay_calls": "fathom_ps_relay_calls_total",
    "push_bytes": "fathom_ps_push_bytes_total",
    "leader_changes": "fathom_replica_leader_changes_total",
}


@dataclass(frozen=True)
class Trial:
    binary: Path
    job: Job
    file: Path
    cluster: Cluster
    # The share of a core that each process gets, or 0 for no limit.
    share: float
    cgroup: Path | None


@dataclass
class Process:
    pid: int
    metrics: str
    connection: http.client.HTTPSConnection | None = None

    def cpu_seconds(self) -> float:
        ticks = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


class Run:
    """A running command, with its processes by name."""

    def __init__(self, command: subprocess.Popen[bytes], work: Path, shares: cgroups.Shares | None) -> None:
        self.command = command
        self.work = work
        self.shares = shares
        self.began = time.monotonic()
        self.processes: dict[str, Process] = {}

    def goes_on(self) -> bool:
        """Wait a moment, and note and limit the processes that have started."""
        if self.shares:
            self.shares.limit(self.command.pid)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.command.wait(PAUSE_SECONDS)
            return False
        if time.monotonic() - self.began > RUN_SECONDS_MAX:
            raise self.failure(f"has not ended within {RUN_SECONDS_MAX} s")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread or a process has just ended
            for children in Path(f"/proc/{self.command.pid}/task").glob("*/children"):
                for pid in children.read_text().split():
                    self._note(int(pid))
        return True

    def _note(self, pid: int) -> None:
        words = Path(f"/proc/{pid}/cmdline").read_text().split("\0")
        if "--name" not in words:  # it is still a copy of the command
            return
        known = self.processes.setdefault(words[words.index("--name") + 1], Process(pid, words[words.index("--metrics") + 1]))
        if known.pid != pid:
            raise self.failure("has restarted a process, so its times mean nothing")
        if self.shares:
            self.shares.limit(pid)

    def of_role(self, role: str) -> list[Process]:
        return [process for name, process in sorted(self.processes.items()) if name.startswith(role)]

    def metrics(self, process: Process) -> str:
        if not process.connection:
            keys = self.work / "run/credentials/admin"
            context = ssl.create_default_context(cafile=keys / "ca.crt")
            context.load_cert_chain(keys / "tls.crt", keys / "tls.key")
            process.connection = http.client.HTTPSConnection(process.metrics, context=context, timeout=60)
        try:
            process.connection.request("GET", "/metrics")
            return process.connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException):
            process.connection.close()
            raise

    def step(self) -> int:
        with contextlib.suppress(ConnectionError):  # the coordinator does not listen yet
            return int(sum(value(self.metrics(one), "fathom_coordinator_job_step") for one in self.of_role("coordinator")))
        return 0

    def counters(self) -> dict[str, float]:
        texts = [self.metrics(server) for server in self.of_role("ps")]
        for server in self.of_role("ps"):
            if server.connection:
                server.connection.close()  # the server would close it before the next request
        return {name: sum(value(text, metric) for text in texts) for name, metric in COUNTERS.items()}

    def failure(self, what: str) -> SystemExit:
        return SystemExit(f"fathom run {what}:\n{(self.work / 'output.txt').read_text()[-2000:]}")


def value(metrics: str, name: str) -> float:
    return sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)$", metrics, re.MULTILINE)))


@contextlib.contextmanager
def running(t: Trial, *flags: str, cache: Path | None = None) -> Iterator[Run]:
    """Unless it is given one, a run has an empty disk cache, so that it does not find the first pass of another."""
    with contextlib.ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=t.file.parent)))
        shares = stack.enter_context(cgroups.shares(t.share, t.cgroup)) if t.share else None
        output = stack.enter_context((work / "output.txt").open("w"))
        env = os.environ | {"FATHOM_RUNS": str(work / "runs"), "FATHOM_DATA_CACHE": str(cache or work / "cache")}
        sets = [f"--set={one}" for one in t.job.sets(t.cluster)]
        words: list[str | Path] = [t.binary, "run", t.file, "--workdir=run", "--page=off", *sets, *flags]
        command = subprocess.Popen(words, cwd=work, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            yield Run(command, work, shares)
        finally:
            command.send_signal(signal.SIGINT)
            try:
                command.wait(60)
            except subprocess.TimeoutExpired:
                command.kill()
                command.wait()


def steps(t: Trial) -> dict[str, Any]:
    """Return the milliseconds of a step: on the clock, and on the processors of each worker and server.

    The coordinator hears of a step up to half a second late. So each time is the slope of a line through all that it has told.
    """
    first, last = t.job.window
    seen: list[int] = []
    times: list[list[float]] = []
    with running(t, cache=t.file.parent / f"cache-{t.binary.name}") as run:
        while not seen or seen[-1] < last:
            if not run.goes_on():
                raise run.failure(f"has ended before step {last}")
            step = run.step()
            if step < first or step in seen:
                continue
            seen.append(step)
            times.append([time.monotonic(), *(one.cpu_seconds() for one in run.of_role("worker") + run.of_role("ps"))])
            if len(seen) == 1:
                before = run.counters()
        if len(seen) < 3:
            raise run.failure(f"was too fast to be timed between the steps {first} and {last}")
        counted = {name: round((after - before[name]) / (seen[-1] - seen[0]), 2) for name, after in run.counters().items()}
    clock, *cpu = (round(1000 * linear_regression(seen, column).slope, 2) for column in zip(*times, strict=True))
    return {"clock": clock, "workers": cpu[: t.cluster.workers], "servers": cpu[t.cluster.workers :]} | counted


def _finish(run: Run) -> dict[str, Any]:
    while run.goes_on():
        pass
    if run.command.returncode != 0:
        raise run.failure("has failed")
    seconds = time.monotonic() - run.began
    result = json.loads((run.work / "run/result.json").read_text())
    return {"seconds": round(seconds, 2), "train_seconds": round(result["train_seconds"], 2), "hash": result["model_hash"]}


def whole(t: Trial) -> dict[str, Any]:
    """Return the seconds from the start of the command to its end, and those of its steps."""
    with running(t) as run:
        return _finish(run)


def search(t: Trial) -> dict[str, Any]:
    """Also return the seconds from the last checkpoint to the last scores that the search has left beside it."""
    with running(t, "--budget=auto", "--no-export") as run:
        times = _finish(run)
        folder = max(run.work.glob("run/checkpoints/*/*/search"))
        ended = max(file.stat().st_mtime for file in folder.iterdir())
        return times | {"search_seconds": round(ended - (folder.parent / "manifest.json").stat().st_mtime, 2)}
