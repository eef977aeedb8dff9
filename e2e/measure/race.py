"""The peers of the headline. Each trains on a file, and returns its times and its predictions for another."""

import json
import os
import subprocess
import time
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import polars as pl
from suite import ROOT

# These columns of the generated records, of KuaiRand and of MovieLens are numbers. All others are categories.
COUNTS = pl.col(r"^(i\d+|duration_ms|follows|fans|account_days)$")
NUMBERS = pl.col(r"^(i\d+|age|year)$")
VW = """import sys, time, vowpalwabbit as vw
began, clock = time.process_time(), time.monotonic()
vw.Workspace(arg_list=["--quiet", *sys.argv[1:]]).finish()
print(time.process_time() - began, time.monotonic() - clock, vw.__version__)"""

# PyTorch is much faster if malloc keeps what was freed.
TORCH_ENV = os.environ | {
    "MALLOC_MMAP_THRESHOLD_": str(32 << 20),
    "MALLOC_TRIM_THRESHOLD_": str(8 << 30),
    "MALLOC_TOP_PAD_": str(256 << 20),
    "TORCHINDUCTOR_COMPILE_THREADS": "1",  # or a pool of processes would compile, whose time is not counted
}


@dataclass
class Run:
    # The CPU seconds, and those by the clock.
    seconds: np.ndarray
    scores: np.ndarray
    version: str = ""
    # fathom's CPU seconds for init, the gate, the export and the report.
    fixed: float = 0
    # The CPU seconds of torch.compile, which are no part of the others.
    compiling: float = 0


def now() -> np.ndarray:
    return np.array([time.process_time(), time.monotonic()])


@cache
def python_of(tools: str) -> str:
    return subprocess.check_output([ROOT / ".ci/tools", tools], text=True).strip() + "/bin/python"


def read(file: Path) -> pl.DataFrame:
    if file.suffix == ".parquet":  # the peers read neither histories nor times
        return pl.scan_parquet(file).select(pl.exclude("^(hist_.*|time|date)$")).collect()
    return pl.read_csv(file, schema_overrides={"zip_code": pl.String})


def quantile_bins(table: pl.DataFrame, bins: int) -> list[pl.Expr]:
    """Replace each count by its bin among the quantiles of the first training records, and a missing one by -1."""
    found = []
    for column in table.head(200_000).select(COUNTS):
        edges = pl.Series(np.unique(np.quantile(column.drop_nulls(), np.arange(1, bins) / bins, method="lower")))
        count = pl.col(column.name)
        place = pl.lit(edges).search_sorted(count).cast(pl.Int64)
        found.append(pl.when(count.is_null()).then(-1).otherwise(place).alias(column.name))
    return found


def frequent(table: pl.DataFrame, least: int) -> list[pl.Expr]:
    """Number the values of each column that occur at least so often from 1, and give 0 to all others."""
    kept = (column.value_counts().filter(pl.col("count") >= least)[column.name].sort() for column in table)
    return [pl.col(values.name).replace_strict(values, np.arange(1, len(values) + 1), default=0) for values in kept]


def script(tools: str, name: str, settings: dict[str, Any], train: np.ndarray, test: np.ndarray, folder: Path) -> Run:
    """Run a peer in an environment of its own. The training records begin with their label."""
    np.save(folder / "train.npy", train)
    np.save(folder / "test.npy", test)
    command: list[str | Path] = [python_of(tools), "-B", ROOT / "e2e/measure" / name, json.dumps(settings)]
    env = TORCH_ENV | {"TORCHINDUCTOR_CACHE_DIR": str(folder / "compiled")}
    *seconds, version = subprocess.check_output(command, cwd=folder, env=env, text=True).split()
    return Run(np.array(seconds[:2], float), np.load(folder / "scores.npy"), version, compiling=sum(map(float, seconds[2:])))


def pytorch(train: Path, test: Path, bins: int = 0, min_count: int = 10, **settings: Any) -> Run:
    began = now()
    table = read(train)
    binned = quantile_bins(table, bins)
    table = table.with_columns(binned).fill_null(-1)
    codes = frequent(table.drop("label"), min_count)
    records = table.select("label", *codes).cast(pl.Int32).to_numpy(order="c")
    reading = now() - began
    scored = read(test).with_columns(binned).fill_null(-1).select(codes).to_numpy(order="c")
    run = script("torch", "peer_pytorch.py", settings, records, scored, train.parent)
    run.seconds += reading
    return run


def trees(train: Path, test: Path, min_count: int, **settings: Any) -> Run:
    began = now()
    table = read(train)
    codes = frequent(table.drop("label", *table.select(NUMBERS).columns), min_count)
    records = table.select("label", *codes, NUMBERS).cast(pl.Float32).to_numpy()
    reading = now() - began
    scored = read(test).select(*codes, NUMBERS).cast(pl.Float32).to_numpy()
    run = script("trees", "peer_trees.py", settings | {"categories": len(codes)}, records, scored, train.parent)
    run.seconds += reading
    return run


def lightgbm(train: Path, test: Path, **settings: Any) -> Run:
    return trees(train, test, library="lightgbm", **settings)


def catboost(train: Path, test: Path, **settings: Any) -> Run:
    return trees(train, test, library="catboost", **settings)


def vw(csv: Path, binned: list[pl.Expr], *arguments: str) -> list[str]:
    """Run Vowpal Wabbit on a copy of the file in its own format, and return its two times and its version."""
    table = read(csv).with_columns(binned).fill_null(-1)
    values = {name: pl.col(name).cast(pl.String).str.replace_all("[|: ]", "_") for name in table.drop("label").columns}
    features = (pl.format(name + "={}", value).alias(name) for name, value in values.items())
    text = csv.with_suffix(".vw")
    table.select(2 * pl.col("label") - 1, pl.lit("|").alias("bar"), *features).write_csv(text, separator=" ", include_header=False)
    return subprocess.check_output([python_of("vw"), "-c", VW, "-d", text, *arguments], cwd=csv.parent, text=True).split()


def vowpalwabbit(train: Path, test: Path, flags: str, bins: int = 0) -> Run:
    binned = quantile_bins(read(train), bins)
    *seconds, version = vw(train, binned, "--loss_function", "logistic", "-b", "22", "-f", "model", *flags.split())
    vw(test, binned, "-t", "-i", "model", "-p", "scores")
    return Run(np.array(seconds, float), np.loadtxt(test.with_name("scores")), version)
