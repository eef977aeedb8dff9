"""A month of daily updates: every model that a follower publishes is scored on the next day, beside models that are trained afresh."""

import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import generated
import numpy as np
import pandas as pd
from programs import Result, Trial, lightgbm
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import ALL, DataSet, Places

SEEDS = (1, 2, 3)
# The seconds after which a follower that has published nothing is given up.
PATIENCE = 3600
SMALL = "--workers=1 --shards=1"


@dataclass
class Log:
    name: str
    days: Callable[[Places], list[pd.DataFrame]]
    # The follower begins with so many days. After the days `points`, fresh models are trained on all days so far.
    first: int
    points: tuple[int, int, int]
    # As in a DataSet, for LightGBM.
    clock: str
    ids: str


def _feed(_: Places) -> list[pd.DataFrame]:
    table = generated.feed(np.random.default_rng(1), 31 * 5000)
    return [day for _, day in table.groupby(table["time"].str[:10])]


def _ratings(places: Places) -> list[pd.DataFrame]:
    """The ratings are too sparse for real days, so the newest ones are cut into 31 equal parts."""
    table = pd.concat(ALL["ratings"].source(places).values())[-31 * 4000 :]
    return [table[begin : begin + 4000] for begin in range(0, len(table), 4000)]


def _kuairand(places: Places) -> list[pd.DataFrame]:
    """The histories are left out, because LightGBM cannot read them."""
    table = pd.concat(ALL["kuairand"].source(places).values()).sort_values("time", kind="stable")
    columns = ["click", "time", "user", "item", "author", "category", "tab", "activity", "duration_ms"]
    return [day[columns].rename(columns={"click": "label"}) for _, day in table.groupby("date")]


LOGS = (
    Log("generated", _feed, 5, (10, 20, 30), "time", "user|item|topic|site"),
    Log("ratings", _ratings, 5, (10, 20, 30), "timestamp", ".*_id|brand"),
    Log("kuairand", _kuairand, 3, (7, 10, 13), "time", "user|item|author|category|tab"),
)


def _children_seconds() -> float:
    return sum(os.times()[2:4])


@dataclass
class Month:
    """The trainings on one log with one seed. Days are numbered from 1."""

    sh: Shell
    log: Log
    days: list[pd.DataFrame]
    seed: int

    def write(self, folder: str, first: int, last: int) -> Path:
        """Write some days into a folder, and return the last file."""
        (self.sh.work / folder).mkdir(parents=True, exist_ok=True)
        for day in range(first, last + 1):
            file = self.sh.work / folder / f"day{day:02}.csv"
            self.days[day - 1].drop(columns=generated.TRUTH, errors="ignore").to_csv(file, index=False)
        return file

    def score(self, model: str, day: int) -> tuple[float, float]:
        """Return the AUC of a model on the day after `day`, and the relative error of its mean prediction."""
        self.write("next", day + 1, day + 1).rename(self.sh.work / "test.csv")
        p = self.sh.predictions(model)
        later = self.days[day]
        return float(roc_auc_score(later["label"], p)), float(p.mean() / later.get(generated.TRUTH, later["label"]).mean() - 1)

    def follow(self) -> tuple[np.ndarray, float]:
        """Return the scores of each day's model, and the CPU seconds of the follower."""
        days = range(self.log.first, len(self.days))
        self.write("log", 1, self.log.first)
        command = f"run log --follow --label=label --keep-models={len(days)} --set=train.seed={self.seed} {SMALL}"
        env = os.environ | {"FATHOM_RUNS": str(self.sh.work / "runs")}
        output = self.sh.work / "follower.txt"
        began = _children_seconds()
        with (
            output.open("w") as out,
            subprocess.Popen([self.sh.places.fathom, *command.split()], cwd=self.sh.work, env=env, stdout=out, stderr=out) as follower,
        ):
            try:
                for number, day in enumerate(days, 1):
                    if number > 1:
                        self.write("log", day, day)
                    deadline = time.monotonic() + PATIENCE
                    while not (self.sh.work / f"log-run/models/{number:06}/result.json").exists():
                        if follower.poll() is not None or "fathom follow retry" in output.read_text() or time.monotonic() > deadline:
                            raise SystemExit(f"the follower has published no model of day {day}:\n{output.read_text()}")
                        time.sleep(0.2)
            finally:
                follower.send_signal(signal.SIGINT)
        seconds = _children_seconds() - began
        return np.array([self.score(f"log-run/models/{number:06}", day) for number, day in enumerate(days, 1)]), seconds

    def fresh(self, day: int) -> tuple[float, float, float]:
        """Return the next day's AUCs of fathom and LightGBM after a training on all days so far, and the CPU seconds of the first."""
        self.write(f"until{day}", 1, day)
        seconds = self.sh.cpu_seconds(f"fathom run until{day} --label=label --workdir=fresh{day} --set=train.seed={self.seed} {SMALL}")
        auc, _ = self.score(f"fresh{day}/artifact", day)
        files = {split: self.sh.work / f"{split}.csv" for split in ("train", "test")}
        pd.concat(self.days[:day]).drop(columns=generated.TRUTH, errors="ignore").to_csv(files["train"], index=False)
        users = next(column for column in self.days[0] if column.startswith("user"))
        data = DataSet(self.log.name, lambda _: {}, ids=self.log.ids, clock=self.log.clock, newcomers=users)
        return auc, lightgbm(Trial(data, files, self.sh.places, self.seed, self.sh.work, []), may_encode=False)["score"], seconds


def measure(sh: Shell, log: Log) -> Result:
    days = log.days(sh.places)
    followed, seconds, trained = [], [], []
    for seed in SEEDS:
        month = Month(Shell(sh.places, sh.work / log.name), log, days, seed)
        scores, spent = month.follow()
        followed.append(scores)
        seconds.append(spent)
        trained.append([month.fresh(day) for day in log.points])
        shutil.rmtree(month.sh.work)
        print(f"{log.name}, seed {seed}: follower {scores[:, 0].round(4)}, fresh {np.round(trained[-1], 4)[:, 0]}", file=sys.stderr)
    aucs, errors = np.moveaxis(np.array(followed), 2, 0)  # by seed and day
    fresh, trees, costs = np.moveaxis(np.array(trained), 2, 0)  # by seed and point
    updated = aucs[:, np.array(log.points) - log.first]
    # What a fresh training would cost on the other days is read from a line through the three points.
    daily = np.polyval(np.polyfit(log.points, costs.mean(0), 1), np.arange(log.first, len(days))).sum()
    return {
        "log": log.name,
        "AUC, follower": float(updated.mean()),
        "AUC, fresh": float(fresh.mean()),
        "AUC, LightGBM": float(trees.mean()),
        "AUC minus fresh, worst seed": float((updated - fresh).mean(1).min()),
        "CPU time / daily fresh training": float(np.mean(seconds) / daily),
        "mean prediction off by, %": float(100 * np.sqrt(np.square(errors).mean())),
        "curve": {
            "follower": list(enumerate(aucs.mean(0).round(4).tolist(), log.first)),
            "fresh fathom": list(zip(log.points, fresh.mean(0).round(4).tolist(), strict=True)),
            "fresh LightGBM": list(zip(log.points, trees.mean(0).round(4).tolist(), strict=True)),
        },
    }


def updates(sh: Shell) -> Iterator[Result]:
    for log in LOGS:
        yield measure(sh, log)
