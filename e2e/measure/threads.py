"""Measures how much of a training only one thread can do, on a machine with few cores."""

import os
import subprocess
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import headline
from programs import Result
from shell import Shell

THREADS = 16


def status(task: Path) -> list[str]:
    """Return the state of a thread, its parent, and more."""
    return (task / "stat").read_text().rpartition(") ")[2].split()


def runnable(pid: int) -> int:
    """Count the threads of a process and its descendants that run, or wait for a core."""
    family, count = {pid}, 0
    for other in sorted(int(folder.name) for folder in Path("/proc").glob("[0-9]*")):  # children begin after their parents
        with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            if other == pid or int(status(Path(f"/proc/{other}"))[1]) in family:
                family.add(other)
                count += sum(status(task)[0] == "R" for task in Path(f"/proc/{other}/task").iterdir())
    return count


def threads(sh: Shell) -> Iterator[Result]:
    """fathom is told of more cores than there are. Time in which just one thread wants a core is serial on any machine."""
    sh(headline.MILLION)
    for command in "fathom init train.csv", headline.UNEDITED:
        began, clock = sum(os.times()[2:4]), time.monotonic()
        counts = []
        words = ["nice", "-n", "19", sh.places.fathom, *command.split()[1:]]  # so that the samples are taken on time
        env = os.environ | {"GOMAXPROCS": str(THREADS)}
        with subprocess.Popen(words, cwd=sh.work, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            while process.poll() is None:
                counts.append(runnable(process.pid))
                time.sleep(0.1)
        if process.returncode:
            raise SystemExit(f"{command} failed")
        total = sum(os.times()[2:4]) - began
        serial = (time.monotonic() - clock) * counts.count(1) / len(counts)
        yield {"threads": THREADS, "CPU s": total, "serial s": serial, "serial, %": round(100 * serial / total), "command": command}
