"""Measures how much faster more cores make each phase of a job, and writes that table of docs/benchmarks.md."""

import argparse
import json
import os
import re
import resource
import shutil
import subprocess
import sys
import time
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import cores
import criteo
import quality
from cluster import ROOT, Result, show
from cluster_jobs import fathom
from figures import require_idle_cores

# These are the defaults for 45 million records.
LARGE = "train.batch_size=16384 train.lanes=16 train.pipeline_depth=2 train.transfer=bf16-rows train.epochs=1"
SYNTHETIC = {
    "million": "--train-rows 1000000 --valid-rows 100000 --test-rows 100000 --vocabulary 10000000",
    "small": "--train-rows 200000 --valid-rows 25000 --test-rows 25000 --categorical 10 --numeric 2 --vocabulary 100000",
}
CRITEO_RECORDS = 1_600_000
# A line of the progress begins each phase.
PHASES = {"training": "steps", "evaluating": "validations", "done": "export and report"}
CPU = "CPU time"
Seconds = dict[str, float]
Lines = list[tuple[float, str]]


@dataclass(frozen=True)
class Work:
    title: str
    data: str
    # They run in a folder with links to the data and their job.
    commands: tuple[str, ...]
    phases: tuple[str, ...] = ()


WORKS = {
    # The export is too short for an estimate, so it has no row.
    "million": Work(
        "a million records", "million", ("init train.csv --out new.yaml", "run new.yaml"), ("init", "first pass", "steps", "validations")
    ),
    "criteo": Work("Criteo's shape", "criteo", ("run job.yaml --set " + " --set ".join(LARGE.split()),), ("steps",)),
    "predict": Work("`fathom predict`", "million", ("predict --model model --data train.csv --out scores.csv",)),
    "budget": Work("`--budget auto`", "small", ("run job.yaml --budget auto",)),
}


@dataclass(frozen=True)
class Machine:
    cores: int
    real: bool

    def __str__(self) -> str:
        return f"{self.cores} {'real' if self.real else 'estimated'}"


def prepare(binary: Path, cache: Path, data: str) -> Path:
    """Return a folder with data, their job and its model. It is written once, so that all binaries get the same."""
    folder = cache / data
    if not (folder / "model/result.json").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        if data in SYNTHETIC:
            fathom(binary, folder, "data", "synth", ".", *SYNTHETIC[data].split())
        else:
            criteo.write(folder / "train.csv", CRITEO_RECORDS)
        fathom(binary, folder, "init", "train.csv")
        fathom(binary, folder, "run", "job.yaml", "--workdir", "model", "--set", "train.epochs=1")
    return folder


def by_the_clock(command: list[str], count: int) -> tuple[int, Lines]:
    """Return the exit status, and the lines with their seconds from the start. The last line is empty, and marks the end."""
    chosen = sorted(os.sched_getaffinity(0))[-count:]
    began = time.monotonic()
    pinned = ["taskset", "--cpu-list", ",".join(map(str, chosen)), *command]
    with subprocess.Popen(pinned, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as child:
        lines = [(time.monotonic() - began, line.rstrip()) for line in child.stdout or ()]
    return child.returncode, [*lines, (time.monotonic() - began, "")]


def by_the_estimate(command: list[str], count: int) -> tuple[int, Lines]:
    result = cores.measure(command, count)
    lines = [(result.at(moment).clock, line) for moment, line in result.lines]
    return result.status, [*lines, (result.times[-1].clock, "")]


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_once(binary: Path, work: Work, data: Path, on: Machine) -> tuple[Seconds, str]:
    """Return the seconds of each phase, of the whole under the empty name, and of the processors; and the model's hash."""
    seconds: Seconds = defaultdict(float)
    model = ""
    timed = by_the_clock if on.real else by_the_estimate
    with TemporaryDirectory() as folder:
        for file in data.iterdir():
            (Path(folder) / file.name).symlink_to(file)
        os.chdir(folder)
        os.environ["FATHOM_DATA_CACHE"] = f"{folder}/cache"  # or a second run would skip the first pass
        before = cpu_seconds()
        for command in work.commands:
            status, lines = timed([str(binary), *command.split()], on.cores)
            if status != 0:
                raise SystemExit(f"fathom {command} failed:\n" + "\n".join(line for _, line in lines))
            phase, since = "init" if command.startswith("init") else "first pass", 0.0
            for moment, line in lines:
                seconds[phase] += moment - since
                since = moment
                if found := re.match(r"[\d:]{8} (\w+)", line):
                    phase = PHASES.get(found[1], phase)
                if found := re.match(r"model +(\w{32})", line):
                    model = found[1]
            seconds[""] += since
        seconds[CPU] = cpu_seconds() - before
        os.chdir(ROOT)
    return seconds, model


def measured(args: argparse.Namespace, work: Work) -> list[Result]:
    """The machines and the binaries of a round run in turn, so that a slow spell hits them alike."""
    data = prepare(args.fathom, args.cache, work.data)
    machines = [*(Machine(n, True) for n in args.real), *(Machine(n, False) for n in args.estimated)]
    trials = [(args.fathom, on) for on in machines]
    if args.reference:
        trials += [(args.reference, on) for on in machines if on.real or on.cores == 1]
    runs: dict[tuple[Path, Machine], list[Seconds]] = {}
    models = set()
    for binary, on in trials * args.rounds:
        seconds, model = run_once(binary, work, data, on)
        runs.setdefault((binary, on), []).append(seconds)
        models.add(model)
        print(binary.name, work.title, on, json.dumps({name: round(s, 2) for name, s in seconds.items()}), file=sys.stderr, flush=True)
    if len(models) > 1:
        raise SystemExit(f"the runs of one job have trained different models: {models}")

    def took(binary: Path, on: Machine, phase: str) -> float:
        return median(run[phase] for run in runs[binary, on])

    def row(name: str, phase: str, base: Path) -> Result:
        """An estimate is compared with that for one core, because the method slows both alike."""
        speeds = {str(on): took(base, Machine(1, on.real), phase) / took(args.fathom, on, phase) for on in machines if on.cores > 1}
        return {"phase": name, "one core, s": float(took(base, machines[0], phase))} | speeds

    rows = [row(work.title, "", args.fathom), *(row(f"its {phase}", phase, args.fathom) for phase in work.phases)]
    if args.reference:
        show("in times the reference on one core", [row(work.title, "", args.reference)])
        cpu = {str(on): took(args.fathom, on, CPU) / took(args.reference, on, CPU) for on in machines if on.real}
        show("CPU time in times that of the reference", [cpu])
    return rows


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("--works", nargs="+", choices=WORKS, default=list(WORKS), help="measure only these")
    p.add_argument("--fathom", type=Path, default=ROOT / "bin/fathom", help="the binary")
    p.add_argument("--reference", type=Path, help="another binary, which is paired with the first one in every round")
    p.add_argument("--real", type=int, nargs="*", default=[2], metavar="CORES", help="time the commands on so many real cores")
    p.add_argument("--estimated", type=int, nargs="*", default=[4, 16, 64], metavar="CORES", help="estimate them for so many, as root")
    p.add_argument("--rounds", type=int, default=3, help="the figures are the medians of so many runs")
    p.add_argument("--cache", type=Path, default=ROOT / "bin/phases", metavar="DIR", help="where the data are kept")
    p.add_argument("--store", action="store_true", help="replace the stored table, and rewrite the manual")
    args = p.parse_args()
    if args.rounds < 1 or not args.real + args.estimated:
        p.error("there is nothing to measure: give --rounds and --real or --estimated a number of at least 1")
    if max(args.real, default=1) > len(os.sched_getaffinity(0)):
        p.error("this machine has fewer cores than --real names")
    if args.estimated and os.geteuid() != 0:
        p.error("the estimate needs root; give --estimated without a number to leave it out")
    if args.store and len(args.works) < len(WORKS):
        p.error("--store replaces the whole table, so it takes no --works")
    for name in "real", "estimated":
        if counts := getattr(args, name):
            setattr(args, name, sorted({1, *counts}))
    for name in "fathom", "reference", "cache":
        if path := getattr(args, name):
            setattr(args, name, path.resolve())
    return args


def main() -> None:
    args = arguments()
    if args.store:
        require_idle_cores()
    rows = [row for name in args.works for row in measured(args, WORKS[name])]
    show("in times one core", rows)
    if args.store:
        require_idle_cores()
        quality.store_timing(args.fathom, "phases", rows, args.rounds)


if __name__ == "__main__":
    main()
