"""Measures the table of docs/benchmarks.md that compares fathom with its peers, in alternating runs.

Usage: python e2e/measure/experiments/peers_table.py FATHOM FRAPPE_DIR PAIRS [ROW...]
If the peers are in different environments, $TORCH_PYTHON, $VW_PYTHON and $ONNX_PYTHON name their interpreters.
"""

import functools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import textwrap
import time
from collections.abc import Callable
from pathlib import Path

FATHOM, FRAPPE, PAIRS, *WANTED = sys.argv[1:]
HERE, RECORDS = Path(__file__).parent, 1_000_000
WORK = tempfile.TemporaryDirectory()
# PyTorch is much faster if malloc keeps what was freed.
os.environ.update(MALLOC_MMAP_THRESHOLD_=str(32 << 20), MALLOC_TRIM_THRESHOLD_=str(8 << 30), MALLOC_TOP_PAD_=str(256 << 20))

# The rate of fathom, and the peer's line with its name and its rate.
Pair = tuple[float, str]


def output(*command: str) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"{' '.join(command)} failed:\n{done.stderr}")
    return done.stdout


def peer(kind: str) -> list[str]:
    return [os.environ.get(f"{kind}_PYTHON", sys.executable), str(HERE / "peers.py")]


def seconds_of_run(*arguments: str) -> float:
    with tempfile.TemporaryDirectory() as directory:
        began = time.perf_counter()
        output(FATHOM, "run", *arguments, "--workdir", directory)
        return time.perf_counter() - began


@functools.cache
def pytorch() -> subprocess.Popen[str]:
    """It stays, so that each model is compiled once."""
    return subprocess.Popen([*peer("TORCH"), "steps"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def steps(model: str, benchmark: str) -> Pair:
    process = pytorch()
    assert process.stdout
    print(model, file=process.stdin, flush=True)
    theirs = process.stdout.readline()
    return json.loads(output(FATHOM, "bench", *benchmark.split(), "--model", model))["per_cpu"], theirs


def frappe() -> Pair:
    began, records = time.perf_counter(), 3 * 202_027
    name = output(*peer("TORCH"), "frappe", FRAPPE).rsplit(maxsplit=1)[0]
    theirs = f"{name} {records / (time.perf_counter() - began)}"
    return records / seconds_of_run(f"{HERE}/../../../deploy/jobs/frappe-deepfm.yaml", f"--set=spec.data.root={FRAPPE}", "--set=spec.train.epochs=3"), theirs


@functools.cache
def text_files() -> Path:
    folder = Path(WORK.name)
    output(FATHOM, "data", "synth", WORK.name, f"--train-rows={RECORDS}", "--valid-rows=0", "--test-rows=0")
    head = "apiVersion: fathom.dev/v1alpha1\nkind: TrainingJob\nmetadata: {name: text}\nspec:\n  train: {epochs: 1}\n  data:\n"
    (folder / "job.yaml").write_text(head + textwrap.indent((folder / "data.yaml").read_text(), "    "))
    with open(folder / "train.csv") as csv, open(folder / "train.vw", "w") as vw:
        names = next(csv).strip().split(",")[1:]
        for line in csv:
            label, *values = line.strip().split(",")
            print(2 * int(label) - 1, "|f", " ".join(map("=".join, zip(names, values))), file=vw)
    return folder


def text(model: str, *arguments: str) -> Pair:
    folder = text_files()
    theirs = output(*peer("VW"), "vw", f"--data={folder}/train.vw", f"--final_regressor={folder}/model", *arguments)
    return RECORDS / seconds_of_run(f"{folder}/job.yaml", f"--set=spec.model={model}"), theirs


def serve() -> Pair:
    return json.loads(output(FATHOM, "bench", "serve", "--duration=3s", "-o", "json"))["candidates_per_cpu_s"], output(*peer("ONNX"), "onnx")


STEP, CLUSTER = "step --threads 1 --reps 3", "cluster --epoch-batches 40 --reps 1"
ROWS: dict[str, Callable[[], Pair]] = {
    "deepfm": lambda: steps("deepfm", STEP),
    "dcnv2": lambda: steps("dcnv2", STEP),
    "fm": lambda: steps("fm", STEP),
    "cluster": lambda: steps("deepfm", CLUSTER),
    "replicas": lambda: steps("deepfm", f"{CLUSTER} --replicas 3"),
    "frappe": frappe,
    "lr-text": lambda: text("{name: lr}"),
    # Vowpal Wabbit takes minutes for the whole file with --lrq, so its rate is that of the first records.
    "fm-text": lambda: text("{name: fm, embedding_dim: 8}", "--lrq=ff8", "--examples=20000"),
    "serve": serve,
}

with WORK:
    for row in WANTED or ROWS:
        ours, lines = zip(*(ROWS[row]() for _ in range(int(PAIRS))))
        others = [float(line.split()[-1]) for line in lines]
        ratios = [a / b for a, b in zip(ours, others)]
        cells = [f"{statistics.median(rates):,.0f}" for rates in (ours, others)] + [f"{x:.2f}" for x in (statistics.median(ratios), min(ratios), max(ratios))]
        print(row, lines[0].rsplit(maxsplit=1)[0], *cells, sep=" | ", flush=True)
