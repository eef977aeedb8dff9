"""The peers of the headline. Each trains on a CSV file, and returns its CPU seconds and its predictions for another."""

import json
import os
import subprocess
import time
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import polars as pl
from suite import ROOT

# These columns of the generated records and of MovieLens are numbers. All others are categories.
COUNTS, NUMBERS = pl.col(r"^i\d+$"), pl.col(r"^(i\d+|age|year)$")
# The usual bins for Criteo's counts. They are also those of the model that generates the labels, which favors the peers.
BINS = pl.when(COUNTS > 2).then(COUNTS.log() ** 2 + 3).otherwise(COUNTS).cast(pl.Int64)
VW = """import sys, time, vowpalwabbit as vw
began = time.process_time()
vw.Workspace(arg_list=["--quiet", *sys.argv[1:]]).finish()
print(time.process_time() - began, vw.__version__)"""

# PyTorch is much faster if malloc keeps what was freed.
TORCH_ENV = os.environ | {
    "MALLOC_MMAP_THRESHOLD_": str(32 << 20),
    "MALLOC_TRIM_THRESHOLD_": str(8 << 30),
    "MALLOC_TOP_PAD_": str(256 << 20),
}

# The CPU seconds, the predictions, and the version of the program.
Run = tuple[float, np.ndarray, str]


@cache
def python_of(tools: str) -> str:
    return subprocess.check_output([ROOT / ".ci/tools", tools], text=True).strip() + "/bin/python"


def read(file: Path) -> pl.DataFrame:
    return pl.read_csv(file, schema_overrides={"zip_code": pl.String})


def binned(file: Path) -> pl.DataFrame:
    return read(file).with_columns(BINS).fill_null(-1)


def frequent(table: pl.DataFrame, least: int) -> list[pl.Expr]:
    """Number the values of each column that occur at least so often from 1, and give 0 to all others."""
    kept = (column.value_counts().filter(pl.col("count") >= least)[column.name].sort() for column in table)
    return [pl.col(values.name).replace_strict(values, np.arange(1, len(values) + 1), default=0) for values in kept]


def script(tools: str, name: str, settings: dict[str, Any], train: np.ndarray, test: np.ndarray, folder: Path) -> Run:
    """Run a peer in an environment of its own. The training records begin with their label."""
    np.save(folder / "train.npy", train)
    np.save(folder / "test.npy", test)
    command: list[str | Path] = [python_of(tools), "-B", ROOT / "e2e/measure" / name, json.dumps(settings)]
    seconds, version = subprocess.check_output(command, cwd=folder, env=TORCH_ENV, text=True).split()
    return float(seconds), np.load(folder / "scores.npy"), version


def pytorch(train: Path, test: Path, **settings: Any) -> Run:
    began = time.process_time()
    table = binned(train)
    codes = frequent(table.drop("label"), 10)
    records = table.select("label", *codes).cast(pl.Int32).to_numpy(order="c")
    reading = time.process_time() - began
    scored = binned(test).select(codes).to_numpy(order="c")
    seconds, scores, version = script("torch", "peer_pytorch.py", settings, records, scored, train.parent)
    return reading + seconds, scores, version


def trees(train: Path, test: Path, min_count: int, **settings: Any) -> Run:
    began = time.process_time()
    table = read(train)
    codes = frequent(table.drop("label", *table.select(NUMBERS).columns), min_count)
    records = table.select("label", *codes, NUMBERS).cast(pl.Float32).to_numpy()
    reading = time.process_time() - began
    scored = read(test).select(*codes, NUMBERS).cast(pl.Float32).to_numpy()
    seconds, scores, version = script("trees", "peer_trees.py", settings | {"categories": len(codes)}, records, scored, train.parent)
    return reading + seconds, scores, version


def lightgbm(train: Path, test: Path, **settings: Any) -> Run:
    return trees(train, test, library="lightgbm", **settings)


def catboost(train: Path, test: Path, **settings: Any) -> Run:
    return trees(train, test, library="catboost", **settings)


def vw(csv: Path, *arguments: str) -> tuple[float, str]:
    """Return the CPU seconds of Vowpal Wabbit on a copy of the file in its own format, and its version."""
    if not (text := csv.with_suffix(".vw")).exists():
        table = binned(csv)
        values = {name: pl.col(name).cast(pl.String).str.replace_all("[|: ]", "_") for name in table.drop("label").columns}
        features = (pl.format(name + "={}", value).alias(name) for name, value in values.items())
        table.select(2 * pl.col("label") - 1, pl.lit("|").alias("bar"), *features).write_csv(text, separator=" ", include_header=False)
    seconds, version = subprocess.check_output([python_of("vw"), "-c", VW, "-d", text, *arguments], cwd=csv.parent, text=True).split()
    return float(seconds), version


def vowpalwabbit(train: Path, test: Path, flags: str) -> Run:
    seconds, version = vw(train, "--loss_function", "logistic", "-b", "22", "-f", "model", *flags.split())
    vw(test, "-t", "-i", "model", "-p", "scores")
    return seconds, np.loadtxt(test.with_name("scores")), version
