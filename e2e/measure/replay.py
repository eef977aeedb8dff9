"""Replays real logs with the nightly command: untouched, with their real sizes and rates, and with nobody to help.

Each night's served model is scored on the next period. Its level is compared with that of a LightGBM which is trained every night on all
periods so far, and its AUC with that of a fresh fathom model at a few points.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

import lightgbm
import numpy as np
import pandas as pd
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import ALL, Places

SMALL = "--label=label --workers=1 --shards=1"
# The mean of a smaller period is mostly chance, so no model is scored on it. It is still delivered.
SCORED_FROM = 30
COMPARISONS = 6


@dataclass
class Log:
    name: str
    # The records, with the label in `label`, and the time in `time` as a datetime.
    records: Callable[[Places], pd.DataFrame]
    # The first night has the periods from `begin` to `first`, and the last one brings `last`.
    begin: str
    first: str
    last: str
    hourly: bool = False
    binary: bool = True
    # Columns of numbers that are ids, for LightGBM.
    ids: tuple[str, ...] = ()
    # The flag that answers the question of the first night, if it has one.
    answer: str = ""

    def periods(self, places: Places) -> dict[pd.Timestamp, pd.DataFrame]:
        table = self.records(places).sort_values("time", kind="stable")
        starts = table["time"].dt.floor("h" if self.hourly else "D")
        return {start: table[starts == start] for start in starts[starts.between(self.begin, self.last)].unique()}

    def folder(self, start: pd.Timestamp) -> str:
        return f"dt={start:%Y-%m-%d}/hour={start:%H}" if self.hourly else f"dt={start:%Y-%m-%d}"


def _trips(places: Places) -> pd.DataFrame:
    return pd.read_parquet(places.find("bicycles/trips.parquet")).drop(columns="dt").rename(columns={"minutes": "label"})


def _long_trips(places: Places) -> pd.DataFrame:
    table = _trips(places)
    return table.assign(label=(table["label"] > 10).astype(int))


def _kuairand(places: Places) -> pd.DataFrame:
    """The histories are left out, because LightGBM cannot read them. The app's day is that of Beijing."""
    table = pd.concat(ALL["kuairand"].source(places).values())
    columns = ["user", "item", "author", "category", "tab", "activity", "duration_ms"]
    return table[columns].assign(label=table["click"], time=pd.to_datetime(table["time"] + 8 * 3600, unit="s"))


def _ratings(places: Places) -> pd.DataFrame:
    table = pd.concat(ALL["ratings"].source(places).values())
    return table.drop(columns="timestamp").assign(time=pd.to_datetime(pd.to_numeric(table["timestamp"]), unit="s"))


def _hotel(places: Places) -> pd.DataFrame:
    """A booking is logged on its day of arrival, when it is known whether it was cancelled."""
    table = pd.concat(pd.read_csv(places.find(f"tables/hotel/{split}.csv.gz")) for split in ("train", "valid", "test"))
    date = table["arrival_date_year"].astype(str) + table["arrival_date_month"] + table["arrival_date_day_of_month"].astype(str)
    others = table.drop(columns=table.filter(regex="^arrival_date|^reservation_status").columns)
    return others.rename(columns={"is_canceled": "label"}).assign(time=pd.to_datetime(date, format="%Y%B%d"))


def _flights(places: Places) -> pd.DataFrame:
    return pd.read_parquet(places.find("new-york-flights/flights.parquet")).drop(columns="dt")


VIDEOS = ("user", "item", "author", "category", "tab")
LOGS = {
    log.name: log
    for log in (
        Log("minutes-spring", _trips, "2020-02-17", "2020-03-01", "2020-03-27", binary=False),
        Log("minutes-winter", _trips, "2020-11-09", "2020-11-22", "2020-12-20", binary=False),
        Log("long-trips-spring", _long_trips, "2020-02-17", "2020-03-01", "2020-03-27"),
        Log("long-trips-winter", _long_trips, "2020-11-09", "2020-11-22", "2020-12-20"),
        Log("kuairand", _kuairand, "2022-04-25", "2022-04-27", "2022-05-08", ids=VIDEOS),
        Log("kuairand-hourly", _kuairand, "2022-05-03", "2022-05-05 23:00", "2022-05-06 23:00", hourly=True, ids=VIDEOS),
        Log("ratings", _ratings, "2013-10-01", "2014-01-31", "2014-02-28"),
        Log("hotel", _hotel, "2016-03-01", "2016-04-30", "2016-05-28", ids=("agent", "company"), answer=ALL["hotel"].answer),
        Log("flights", _flights, "2013-01-01", "2013-01-20", "2013-03-17"),
    )
}


def trees(log: Log, learned: pd.DataFrame, later: pd.DataFrame) -> np.ndarray:
    """Return the predictions of LightGBM with its defaults. It gets the time, its hour and its weekday."""
    both = pd.concat([learned, later]).drop(columns="label")
    times = both["time"]
    both = both.assign(time=times.astype("int64"), hour=times.dt.hour, weekday=times.dt.weekday)
    both = both.astype({name: "category" for name in both if name in log.ids or not pd.api.types.is_numeric_dtype(both[name])})
    settings = {"objective": "binary" if log.binary else "regression", "num_threads": 1, "verbose": -1}
    model = lightgbm.train(settings, lightgbm.Dataset(both[: len(learned)], learned["label"]))
    return np.asarray(model.predict(both[len(learned) :]))


def level_error(p: np.ndarray, records: pd.DataFrame) -> float:
    return float(p.mean() / records["label"].mean() - 1)


def root_mean_square(errors: list[float]) -> float:
    return float(np.sqrt(np.mean(np.square(errors))))


@dataclass
class Replay:
    """A nightly follower on one log, and what is measured on it."""

    sh: Shell
    log: Log
    statuses: list[int] = field(default_factory=list)
    levels: list[float] = field(default_factory=list)
    levels_of_trees: list[float] = field(default_factory=list)
    # The served model's AUC minus a fresh model's.
    gaps: list[float] = field(default_factory=list)

    def deliver(self, start: pd.Timestamp, records: pd.DataFrame) -> None:
        """The export has ended an hour before the night's run."""
        file = self.sh.work / "days" / self.log.folder(start) / "part-00000.parquet"
        file.parent.mkdir(parents=True)
        records.to_parquet(file, index=False)
        os.utime(file, (time.time() - 3600,) * 2)

    def follow(self, start: pd.Timestamp) -> None:
        command = [self.sh.places.fathom, "run", "days/", "--follow", "--once", *SMALL.split(), *self.log.answer.split()]
        env = os.environ | {"FATHOM_RUNS": str(self.sh.work / "runs")}
        done = subprocess.run(command, cwd=self.sh.work, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.statuses.append(done.returncode)
        with (self.sh.work / "nights.txt").open("a") as said:
            said.write(f"== {start}, status {done.returncode}\n{done.stdout}")

    def predict(self, model: str, start: pd.Timestamp, records: pd.DataFrame) -> np.ndarray:
        partitions = dict(part.split("=") for part in self.log.folder(start).split("/"))
        records.assign(**partitions).to_parquet(self.sh.work / "next.parquet", index=False)
        self.sh(f"fathom predict --model {model} --data next.parquet --out scores.csv")
        return np.asarray(pd.read_csv(self.sh.work / "scores.csv").iloc[:, 0])  # a regression's column has the name of its label

    def score(self, learned: pd.DataFrame, start: pd.Timestamp, later: pd.DataFrame, compare: bool) -> None:
        p = self.predict("days-run/models", start, later)
        self.levels.append(level_error(p, later))
        self.levels_of_trees.append(level_error(trees(self.log, learned, later), later))
        if compare and self.log.binary:
            workdir = f"fresh{len(self.gaps)}"
            self.sh(f"fathom run days/ --workdir={workdir} {SMALL} {self.log.answer}")
            fresh = self.predict(f"{workdir}/artifact", start, later)
            self.gaps.append(float(roc_auc_score(later["label"], p) - roc_auc_score(later["label"], fresh)))

    def play(self, comparisons: int) -> Result:
        periods = self.log.periods(self.sh.places)
        starts = list(periods)
        nights = [i for i, start in enumerate(starts) if start >= pd.Timestamp(self.log.first)]
        scored = [i for i in nights[:-1] if len(periods[starts[i + 1]]) >= SCORED_FROM]
        points = {scored[round(at)] for at in np.linspace(0, len(scored) - 1, comparisons + 1)[1:]}
        for i, start in enumerate(starts):
            self.deliver(start, periods[start])
            if i in nights:
                self.follow(start)
            if i in scored:
                self.score(pd.concat(periods[one] for one in starts[: i + 1]), starts[i + 1], periods[starts[i + 1]], i in points)
        levels = f"level {np.round(self.levels, 2).tolist()}, LightGBM's {np.round(self.levels_of_trees, 2).tolist()}"
        figures = f"{levels}, AUC minus fresh {np.round(self.gaps, 4).tolist()}"
        print(f"{self.log.name}: statuses {self.statuses}, {figures}", file=sys.stderr)
        return {
            "log": self.log.name,
            "nights": len(self.statuses),
            "nights with an exit code other than 0": sum(map(bool, self.statuses)),
            "mean prediction off by, %": 100 * root_mean_square(self.levels),
            "LightGBM's off by, %": 100 * root_mean_square(self.levels_of_trees),
            "AUC minus fresh": float(np.mean(self.gaps)) if self.gaps else "",
        }


def nights(sh: Shell) -> Iterator[Result]:
    """The logs run side by side, because a night often waits for its processes."""
    with ThreadPoolExecutor(2 * (os.cpu_count() or 1)) as pool:
        yield from pool.map(lambda log: Replay(Shell(sh.places, sh.work / log.name), log).play(COMPARISONS), LOGS.values())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fathom", type=Path, required=True, help="the binary")
    parser.add_argument("--data", type=Path, action="append", required=True, help="a folder with real data sets")
    parser.add_argument("--logs", nargs="+", choices=LOGS, default=list(LOGS))
    parser.add_argument("--comparisons", type=int, default=COMPARISONS, help="the number of fresh trainings on each log")
    parser.add_argument("--work", type=Path, help="an empty folder that is kept, with the output of all nights in LOG/nights.txt")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        places = Places(str(args.fathom.resolve()), args.data, Path(scratch))
        for name in args.logs:
            work = (args.work or Path(scratch)).resolve() / name
            print(json.dumps(Replay(Shell(places, work), LOGS[name]).play(args.comparisons)), flush=True)


if __name__ == "__main__":
    main()
