"""The headline of docs/benchmarks.md: a new user's commands, and four peers with trainings of about that length or less."""

import json
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np
import race
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import ALL, read

ROUNDS = 3
MILLION = "fathom data synth . --train-rows 1000000 --valid-rows 100000 --test-rows 100000 --vocabulary 10000000"
UNEDITED = "fathom run job.yaml"
ONE_PASS = f"{UNEDITED} --set spec.train.epochs=1"
# These are the settings of "A faster training" in docs/tuning.md. The number of epochs follows.
FAST = f"{UNEDITED} --set model.hidden=[64,32] --set train.batch_size=8192 --set train.epochs="


@dataclass
class Entry:
    program: str
    training: str
    # It gets the training and the test file.
    run: Callable[[Path, Path], race.Run]
    rounds: int


def peer(program: str, training: str, rounds: int = 1, **settings: object) -> Entry:
    functions: dict[str, Callable[..., race.Run]] = {
        "PyTorch": race.pytorch,
        "LightGBM": race.lightgbm,
        "CatBoost": race.catboost,
        "Vowpal Wabbit": race.vowpalwabbit,
    }
    return Entry(program, training, lambda train, test: functions[program](train, test, **settings), rounds)


def fathom(sh: Shell, training: str, command: str, rounds: int = 1) -> Entry:
    def run(train: Path, test: Path) -> race.Run:
        (sh.work / "job.yaml").unlink(missing_ok=True)
        began = time.monotonic()
        init = sh.cpu_seconds(f"fathom init {train.name}")
        seconds = init + sh.cpu_seconds(f"{command} --workdir run")
        clock = time.monotonic() - began
        spent = json.loads((sh.work / "run/result.json").read_text())["cpu_seconds"]
        scores = sh.predictions("run", test)
        shutil.rmtree(sh.work / "run")
        return race.Run(np.array([seconds, clock]), scores, fixed=init + spent["command"])

    return Entry("fathom", training, run, rounds)


def compare(sh: Shell, entries: list[Entry], suffix: str = "csv") -> Iterator[Result]:
    """The programs of a round run in turn, so that a slow spell of the machine hits them alike."""
    train, test = sh.work / f"train.{suffix}", sh.work / f"test.{suffix}"
    labels = read(test)["label"].astype(int)
    done: list[list[race.Run]] = [[] for _ in entries]
    for _ in range(ROUNDS):
        for entry, runs in zip(entries, done, strict=True):
            if len(runs) < entry.rounds:
                runs.append(entry.run(train, test))
                print(entry.program, entry.training, runs[-1].seconds.round(1), round(runs[-1].fixed, 1), file=sys.stderr)
    for entry, runs in zip(entries, done, strict=True):
        seconds = [float(run.seconds[0]) for run in runs]
        yield {
            "program": f"{entry.program} {runs[0].version}".strip(),
            "training": entry.training,
            "test AUC": median(float(roc_auc_score(labels, run.scores)) for run in runs),
            "CPU s": median(seconds),
            "lowest": min(seconds) if len(runs) > 1 else "",
            "highest": max(seconds) if len(runs) > 1 else "",
            "fixed": median(run.fixed for run in runs) or "",
            "compiling": runs[0].compiling or "",
            "clock s": median(float(run.seconds[1]) for run in runs),
        }


# Each peer has the best of a few settings on the validation records. For PyTorch and Vowpal Wabbit, 128 quantile bins lose
# 0.004 and 0.002 AUC, and 2,048 gain at most 0.0002. The trees find their own.
BINS = 512
FOUR_EPOCHS: dict[str, Any] = {"bins": BINS, "epochs": 4, "batch_size": 2048, "weight_decay": 5e-5}
TEN_EPOCHS: dict[str, Any] = {"epochs": 10, "batch_size": 8192, "learning_rate": 0.04, "weight_decay": 6e-5}
CAUTIOUS: dict[str, Any] = {"min_count": 200, "colsample_bytree": 0.3, "cat_smooth": 100, "max_cat_threshold": 4}


def million(sh: Shell) -> Iterator[Result]:
    sh(MILLION)
    entries = [
        fathom(sh, "one pass", ONE_PASS),
        fathom(sh, "fast, 3 epochs", FAST + "3", ROUNDS),
        fathom(sh, "unedited", UNEDITED, ROUNDS),
        peer("PyTorch", "one pass", bins=BINS),
        peer("PyTorch", "4 epochs, compiled", compiled=True, **FOUR_EPOCHS),
        peer("PyTorch", "4 epochs", ROUNDS, **FOUR_EPOCHS),
        peer("PyTorch", "4 epochs, 2 threads", threads=2, **FOUR_EPOCHS),
        peer("LightGBM", "120 trees", trees=120, learning_rate=0.3, **CAUTIOUS),
        peer("LightGBM", "900 trees", trees=900, learning_rate=0.1, **CAUTIOUS),
        peer("CatBoost", "50 trees", trees=50, learning_rate=0.7, min_count=200, max_ctr_complexity=1),
        peer("Vowpal Wabbit", "one pass", bins=BINS, flags="-l 0.15"),  # ten passes gain about 0.001
    ]
    return compare(sh, entries)


def pytorch(sh: Shell) -> Iterator[Result]:
    """The README's four races. PyTorch needs minutes for the last one, which therefore has one round."""

    def against(name: str, rounds: int, **settings: Any) -> Iterator[Result]:
        entries = [fathom(sh, "unedited", UNEDITED, rounds), peer("PyTorch", f"{settings['epochs']} epochs", rounds, **settings)]
        for row in compare(sh, entries):
            program = row.pop("program")
            yield {"data set": name} | row | {"training": f"{program}, {row['training']}"}
        for file in filter(Path.is_file, list(sh.work.iterdir())):
            file.unlink()

    copy_movielens(sh)
    yield from against("MovieLens 1M", ROUNDS, **TEN_EPOCHS)
    sh(MILLION)
    yield from against("1 million generated clicks", ROUNDS, **FOUR_EPOCHS)
    two_epochs: dict[str, Any] = {"bins": BINS, "epochs": 2, "learning_rate": 0.005}
    sh(f"{MILLION} --long-tail")
    yield from against("1 million with long-tailed ids", ROUNDS, batch_size=2048, weight_decay=5e-5, **two_epochs)
    sh(f"{MILLION} --long-tail".replace("--train-rows 1000000", "--train-rows 5000000"))
    yield from against("5 million with long-tailed ids", 1, min_count=15, batch_size=4096, weight_decay=1e-5, **two_epochs)


def kuairand(sh: Shell) -> Iterator[Result]:
    for split, file in ALL["kuairand"].prepare(sh.places).items():
        shutil.copyfile(file, sh.work / f"{split}.parquet")
    entries = [
        fathom(sh, "unedited, with histories", UNEDITED),
        peer("PyTorch", "2 epochs, without histories", bins=32, min_count=3, epochs=2, weight_decay=1e-4),
    ]
    return compare(sh, entries, "parquet")


def copy_movielens(sh: Shell) -> None:
    for file in ALL["movielens-1m"].prepare(sh.places).values():
        shutil.copyfile(file, sh.work / file.name)


def movielens(sh: Shell) -> Iterator[Result]:
    copy_movielens(sh)
    entries = [
        fathom(sh, "one pass", ONE_PASS),
        fathom(sh, "fast, 5 epochs", FAST + "5", ROUNDS),
        fathom(sh, "unedited", UNEDITED, ROUNDS),
        peer("PyTorch", "one pass", weight_decay=1e-5),
        peer("PyTorch", "10 epochs, compiled", compiled=True, **TEN_EPOCHS),
        peer("PyTorch", "10 epochs", ROUNDS, **TEN_EPOCHS),
        peer("LightGBM", "100 trees", trees=100, learning_rate=0.3, min_count=1),
        peer("LightGBM", "600 trees", trees=600, learning_rate=0.1, min_count=1),
        peer("CatBoost", "30 trees", trees=30, learning_rate=0.5, min_count=1),
        peer("CatBoost", "150 trees", trees=150, learning_rate=0.3, min_count=1),
        peer("Vowpal Wabbit", "one pass", flags="-l 0.5"),
        peer("Vowpal Wabbit", "10 passes", flags="-l 0.5 -c -k --passes 10 --holdout_off"),
    ]
    return compare(sh, entries)
