"""The peers on the files of fathom data synth. Each trains on a file, and returns its CPU seconds and its predictions for another."""

import os
import subprocess
import time
from functools import cache
from pathlib import Path

import numpy as np
import polars as pl
from suite import ROOT

NUMBERS, IDS = pl.col("^i.*$"), pl.col("^c.*$")
# The usual bins for Criteo's counts, which the job of fathom has, too.
BINS = pl.when(NUMBERS > 2).then(NUMBERS.log() ** 2 + 3).otherwise(NUMBERS).cast(pl.Int64)
VW = """import sys, time, vowpalwabbit as vw
cpu, clock = time.process_time(), time.perf_counter()
vw.Workspace(arg_list=["--quiet", *sys.argv[1:]]).finish()
print(time.process_time() - cpu, time.perf_counter() - clock, vw.__version__)"""

# PyTorch is much faster if malloc keeps what was freed.
TORCH_ENV = os.environ | {
    "MALLOC_MMAP_THRESHOLD_": str(32 << 20),
    "MALLOC_TRIM_THRESHOLD_": str(8 << 30),
    "MALLOC_TOP_PAD_": str(256 << 20),
}

# The settings of a job that come closest to those of a peer. In version 1 of the defaults, a learning rate turns the others off.
LIKE_PYTORCH = """
  defaults: 1
  model: {hidden: [128, 64]}
  embedding: {min_count: 10}
  gate: {enabled: false}
  train:
    epochs: 1
    batch_size: 1024
    lanes: 1
    pipeline_depth: 0
    optimizer: {name: adam, learning_rate: 0.01, schedule: linear, decay_steps: 977}"""
LIKE_VW = """
  defaults: 1
  model: {name: lr}
  gate: {enabled: false}
  train:
    epochs: 1
    batch_size: 16384
    lanes: 2
    pipeline_depth: 0
    optimizer: {name: adagrad, learning_rate: 0.1, epsilon: 0.0001}"""

# The CPU seconds, the predictions, and the version of the program.
Run = tuple[float, np.ndarray, str]


@cache
def python_of(tools: str) -> str:
    return subprocess.check_output([ROOT / ".ci/tools", tools], text=True).strip() + "/bin/python"


def frequent(table: pl.DataFrame, least: int) -> list[pl.Expr]:
    """Number the values of each column that occur at least so often from 1, and give 0 to all others."""
    kept = (column.value_counts().filter(pl.col("count") >= least)[column.name].sort() for column in table)
    return [pl.col(values.name).replace_strict(values, np.arange(1, len(values) + 1), default=0) for values in kept]


def pytorch(train: Path, test: Path) -> Run:
    began = time.process_time()
    table = pl.read_csv(train).with_columns(BINS).fill_null(-1)
    codes = frequent(table.drop("label"), 10)
    records = table.select("label", *codes).cast(pl.Int32).to_numpy(order="c")
    reading = time.process_time() - began
    np.save(train.with_name("train.npy"), records)
    np.save(train.with_name("test.npy"), pl.read_csv(test).with_columns(BINS).fill_null(-1).select(codes).to_numpy(order="c"))
    seconds, version = subprocess.check_output(
        [python_of("torch"), "-B", ROOT / "e2e/measure/pytorch_pass.py"], cwd=train.parent, env=TORCH_ENV, text=True
    ).split()
    return reading + float(seconds), np.load(train.with_name("scores.npy")), version


def lightgbm(train: Path, test: Path) -> Run:
    import lightgbm as peer  # only who measures a peer needs it

    began = time.process_time()
    table = pl.read_csv(train)
    codes = frequent(table.select(IDS), 200)
    x = table.select(*codes, NUMBERS).cast(pl.Float32).to_numpy()
    settings = {"objective": "binary", "learning_rate": 0.3, "feature_fraction": 0.3, "cat_smooth": 100, "max_cat_threshold": 4}
    settings |= {"num_threads": 1, "verbose": -1}
    model = peer.train(settings, peer.Dataset(x, table["label"].to_numpy(), categorical_feature=list(range(len(codes)))), 120)
    seconds = time.process_time() - began
    return seconds, np.asarray(model.predict(pl.read_csv(test).select(*codes, NUMBERS).to_numpy(), num_threads=1)), peer.__version__


def vw(csv: Path, *arguments: str) -> tuple[float, float, str]:
    """Return the CPU and the elapsed seconds of Vowpal Wabbit on a copy of the file in its own format, and its version."""
    if not (text := csv.with_suffix(".vw")).exists():
        table = pl.read_csv(csv).with_columns(BINS).fill_null(-1)
        features = (pl.format(name + "={}", name).alias(name) for name in table.columns[1:])
        table.select(2 * pl.col("label") - 1, pl.lit("|").alias("bar"), *features).write_csv(text, separator=" ", include_header=False)
    cpu, clock, version = subprocess.check_output([python_of("vw"), "-c", VW, "-d", text, *arguments], cwd=csv.parent, text=True).split()
    return float(cpu), float(clock), version


VW_TRAINING = "--loss_function logistic -b 22 -l 0.15 -f model"


def vowpalwabbit(train: Path, test: Path) -> Run:
    seconds, _, version = vw(train, *VW_TRAINING.split())
    vw(test, "-t", "-i", "model", "-p", "scores")
    return seconds, np.loadtxt(test.with_name("scores")), version
