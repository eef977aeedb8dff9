"""The life of a table: a seeded schedule of all that happens to one in a warehouse, and a nightly follower that nobody helps.

The served model is compared with a fresh training on the table as it then is. Run this file for one life, which fails on any fault.
"""

import argparse
import contextlib
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import generated
import numpy as np
import pandas as pd
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import ALL, Places
from warehouse import WRITERS, DuckDB

START = pd.Timestamp("2026-03-02")
SMALL = "--label=label --workers=1 --shards=1"
# The labels of a table with late labels are complete after so many days.
DELAY = 2
# The exit status of a nightly run that asks for a person.
PERSON = 65
# What a life must reach: the mean of the next day's AUC minus a fresh model's, and the days until the level follows a lasting change.
AUC_FLOOR = -0.004
LEVEL_DAYS = 5
# From then on, the level is watched for so many days.
STEADY_DAYS = 14
# Each day has a few records of a user of its own, whose id is the day plus SOUND, or plus BROKEN while it is damaged. The served model's
# score for that user shows whether it has learned the day, whatever fathom says about itself.
SOUND, BROKEN, NOBODY = 7_000_000, 8_000_000, 9_000_000
MARKED = 30


@dataclass
class Log:
    name: str
    # The records of some days, oldest first.
    days: Callable[[Places, int], list[pd.DataFrame]]
    # The column that goes away for a while.
    passing: str
    user: str


def _feed(_: Places, days: int) -> list[pd.DataFrame]:
    table = generated.feed(np.random.default_rng(1), days * 3000, days)
    return [day for _, day in table.groupby(table["time"].str[:10])]


def _ratings(places: Places, days: int) -> list[pd.DataFrame]:
    """The ratings are too sparse for real days, so they keep their order and are spread evenly over the calendar."""
    table = pd.concat(ALL["ratings"].source(places).values()).drop(columns="timestamp")[-days * 2000 :]
    times = START + pd.to_timedelta(np.arange(len(table)) * days / len(table), "D")
    table = table.assign(time=times.strftime("%Y-%m-%d %H:%M:%S"))
    return [day for _, day in table.groupby(table["time"].str[:10])]


LOGS = {log.name: log for log in (Log("generated", _feed, "topic", "user"), Log("ratings", _ratings, "brand", "user_id"))}


def date(day: int) -> str:
    return f"{START + pd.Timedelta(days=day):%Y-%m-%d}"


def marked(records: pd.DataFrame, column: str, user: int) -> pd.DataFrame:
    users = records[column].copy()
    users.iloc[:: len(users) // MARKED] = user if pd.api.types.is_integer_dtype(users) else str(user)
    return records.assign(**{column: users})


Damage = Callable[[np.random.Generator, pd.DataFrame], pd.DataFrame]
DAMAGES: dict[str, Damage] = {
    "no positives": lambda _, day: day.assign(label=day["label"] * 0),
    "scrambled labels": lambda rng, day: day.assign(label=rng.permutation(day["label"])),
    "exported twice": lambda _, day: pd.concat([day, day]),
}


@dataclass
class Table:
    """What the warehouse does every night. Days count from 0, and the night of a day delivers it."""

    writer: DuckDB
    log: Log
    days: list[pd.DataFrame]
    rng: np.random.Generator
    late: bool
    # The nights before `first` have no follower yet.
    first: int
    # due has the writes of each night. stored has the records that the table has of each day, and broken names the damaged ones.
    due: dict[int, list[Callable[[], None]]] = field(default_factory=lambda: defaultdict(list))
    stored: dict[int, pd.DataFrame] = field(default_factory=dict)
    broken: dict[int, str] = field(default_factory=dict)
    # changes are the first days of lasting changes, that of the rate first. withheld are days that do not come in their night.
    changes: list[int] = field(default_factory=list)
    withheld: set[int] = field(default_factory=set)
    slow: set[int] = field(default_factory=set)
    # misdated has the days that the table has under a wrong date, with that date.
    misdated: dict[int, int] = field(default_factory=dict)
    tonight: int = 0

    def visible(self, records: pd.DataFrame, day: int) -> pd.DataFrame:
        """Return the records as tonight's export has them. With late labels, a positive takes half a day on average."""
        records = records.drop(columns=generated.TRUTH, errors="ignore")
        if self.late:
            arrives = np.minimum(np.random.default_rng(day).exponential(0.5, len(records)), DELAY)
            age = (START + pd.Timedelta(days=self.tonight + 1) - pd.to_datetime(records["time"])) / pd.Timedelta(days=1)
            return records.assign(label=records["label"] * (arrives <= age))
        return records

    def put(self, day: int, records: pd.DataFrame, parts: int = 0) -> None:
        self.stored[day] = records
        self.writer.overwrite(date(day), self.visible(records, day), parts or int(self.rng.choice([1, 2, 3, 5, 8, 20])))

    def repair(self, day: int) -> None:
        self.broken.pop(day, None)
        self.put(day, self.days[day])

    def damage(self, kind: str, day: int) -> None:
        """The day comes broken. Somebody repairs it some nights later."""
        self.withheld.add(day)
        self.due[day].append(lambda: self.broken.update({day: kind}))
        self.due[day].append(lambda: self.put(day, DAMAGES[kind](self.rng, marked(self.days[day], self.log.user, BROKEN + day))))
        self.due[day + DELAY * self.late + int(self.rng.integers(1, 6))].append(partial(self.repair, day))

    def misdate(self, day: int) -> None:
        """The day comes with a date twelve days ahead. The next night's export puts that right."""
        self.withheld.add(day)
        wrong = day + 12

        def ahead() -> None:
            self.misdated[day] = wrong
            records = self.visible(self.days[day], day)
            times = pd.to_datetime(records["time"]) + pd.Timedelta(days=wrong - day)
            self.writer.overwrite(date(wrong), records.assign(time=times.dt.strftime("%Y-%m-%d %H:%M:%S")), 2)

        self.due[day].append(ahead)
        self.due[day + 1].append(lambda: self.writer.delete(date(self.misdated.pop(day))))
        self.due[day + 1].append(partial(self.repair, day))

    def write_slowly(self, day: int) -> None:
        """The night's run finds only a share of the day's parts."""
        self.withheld.add(day)
        self.slow.add(day)
        share = int(self.rng.choice([1, 3]))

        def rest() -> None:
            records = self.days[day]
            self.writer.append(date(day), self.visible(records, day)[np.arange(len(records)) % 4 >= share], 4 - share)
            self.stored[day] = records

        self.due[day].append(lambda: self.put(day, self.days[day][np.arange(len(self.days[day])) % 4 < share], share))
        self.due[day + 1].append(rest)

    def correct(self, night: int) -> None:
        """An earlier day has had a fifth of its labels wrong, which no check finds."""
        day = night - 5
        self.withheld.add(day)

        def wrong() -> None:
            labels = self.days[day]["label"].to_numpy()
            self.put(day, self.days[day].assign(label=np.where(self.rng.random(len(labels)) < 0.2, self.rng.permutation(labels), labels)))

        self.due[day].insert(0, wrong)
        self.due[night].append(partial(self.repair, day))

    def backfill(self, night: int) -> None:
        """The first two days of the table come only now."""
        for day in 0, 1:
            self.withheld.add(day)
            self.due[night].append(partial(self.repair, day))

    def rewrite(self, night: int) -> None:
        """Some days get the same records in other files."""
        for day in range(night - 3, night):
            self.due[night].append(partial(self.write_again, day))

    def write_again(self, day: int) -> None:
        if day in self.stored:
            self.put(day, self.stored[day])

    def compact(self, night: int) -> None:
        def all_older() -> None:
            self.writer.compact({date(day): self.visible(records, day) for day, records in self.stored.items() if day < night - DELAY})

        self.due[night].append(all_older)

    def add_column(self, day: int) -> None:
        for later in range(day, len(self.days)):
            self.days[later] = self.days[later].assign(campaign=self.rng.integers(9, size=len(self.days[later])))

    def drop_column(self, day: int) -> None:
        self.changes.append(day)
        for later in range(day, min(day + 8, len(self.days))):
            self.days[later] = self.days[later].drop(columns=self.log.passing)

    def halve_rate(self, day: int) -> None:
        self.changes.insert(0, day)
        rate = self.days[day]["label"].mean()
        kept = (1 - rate) / (2 - rate)
        for later in range(day, len(self.days)):
            records = self.days[later]
            if generated.TRUTH in records:
                p = records[generated.TRUTH]
                records = records.assign(**{generated.TRUTH: p * kept / (p * kept + 1 - p)})
            self.days[later] = records[(records["label"] == 0) | (self.rng.random(len(records)) < kept)]

    def schedule(self) -> None:
        """Give every kind of event its nights, in a random order. A long life has each of the small ones twice, and its quiet nights."""
        small: list[Callable[[int], None]] = [*(partial(self.damage, kind) for kind in DAMAGES), self.write_slowly, self.misdate]
        nights = len(self.days) - 1 - self.first
        events = [(event, 1) for event in small * (1 + nights // 60)] + [(self.halve_rate, 3), (self.drop_column, 3)]
        slack = max(0, nights - 3 - sum(length for _, length in events))
        night = self.first + 1
        for place in self.rng.permutation(len(events)):
            event, length = events[place]
            event(night)
            night += length + slack // len(events)
        last = len(self.days) - 3
        for event in [self.correct, self.rewrite, self.compact] * (1 + nights // 30) + [self.add_column]:
            free = [n for n in range(self.first + 1, last) if n - 5 not in self.withheld]
            event(int(self.rng.choice(free)))
        self.backfill(int(self.rng.integers(self.first + 1, self.first + nights // 2)))

    def night(self, day: int) -> None:
        self.tonight = day
        if day not in self.withheld:
            self.put(day, self.days[day])
        for write in self.due[day]:
            write()
        for earlier in range(day - DELAY, day) if self.late else ():
            self.write_again(earlier)
        expired = day - 2 * len(self.days) // 3  # the retention
        if self.stored.pop(expired, None) is not None:
            self.writer.delete(date(expired))

    def changing(self, day: int) -> bool:
        return any(0 <= day - change < LEVEL_DAYS for change in self.changes)

    def excuses(self, night: int) -> list[str]:
        """Return the dates and the files of the days that a night's run may name, as they are broken, incomplete or changed."""
        changed = [day for change in self.changes if night - change < LEVEL_DAYS for day in range(change, night + 1)]
        days = {*self.broken, *self.misdated.values(), *(self.slow & {night}), *changed}
        return [name for day in days for name in (date(day), *(file.name for file in self.writer.files(date(day))))]


@dataclass
class Life:
    """A follower on one table, and what is measured on it."""

    sh: Shell
    table: Table
    seed: int
    # How fathom names the table's folder.
    data: str = "table"
    kills: bool = False
    faults: list[str] = field(default_factory=list)
    commands: int = 0
    reached: set[int] = field(default_factory=set)
    seconds: float = 0
    # By the day: the error of the served model's level, its AUC minus a fresh model's, and the CPU seconds of that training.
    levels: dict[int, float] = field(default_factory=dict)
    gaps: dict[int, float] = field(default_factory=dict)
    # The AUC minus that of a new follower's first model, which has the features of time that only a follower gets.
    gaps_to_new: dict[int, float] = field(default_factory=dict)
    costs: dict[int, float] = field(default_factory=dict)

    def run(self, workdir: str, seconds: float | None = None) -> subprocess.CompletedProcess[str]:
        flags = f"--follow --once --workdir={workdir} --set=train.seed={self.seed} {SMALL}"
        command = [self.sh.places.fathom, "run", self.data, *flags.split()]
        env = os.environ | {"FATHOM_RUNS": str(self.sh.work / "runs")}
        return subprocess.run(command, cwd=self.sh.work, env=env, capture_output=True, text=True, check=False, timeout=seconds)

    def follow_with_kill(self, day: int, seconds: float) -> None:
        """A second follower is killed late in the night's run, and started again. It must come to the same model."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.run("killed", seconds * np.random.default_rng(day).uniform(0.6, 1))
        said = self.run("killed").stderr
        manifests = [json.loads((self.sh.work / one / "models/newest/manifest.json").read_text()) for one in ("night", "killed")]
        if manifests[0]["manifest"]["state_hash"] != manifests[1]["manifest"]["state_hash"]:
            raise SystemExit(f"the follower that was killed has another model on {date(day)}:\n{said}")

    def follow(self, day: int) -> None:
        began = os.times()
        done = self.run("night")
        self.seconds += sum(os.times()[2:4]) - sum(began[2:4])
        if self.kills:
            self.follow_with_kill(day, os.times().elapsed - began.elapsed)
        with (self.sh.work / "nights.txt").open("a") as said:
            said.write(f"== {date(day)}, broken: {self.table.broken}\n{done.stdout}{done.stderr}")
        if done.returncode not in (0, PERSON):
            raise SystemExit(f"the run of {date(day)} has failed:\n{done.stderr}")
        if done.returncode == PERSON and not self.is_excused(day, done.stderr):
            self.commands += 1
            self.faults.append(f"the run of {date(day)} asks for a person: {done.stderr[done.stderr.find('fathom: ') :]}")

    def is_excused(self, night: int, said: str) -> bool:
        """A run ends with a heading, a line for each period that needs a person, and its advice."""
        named = [line.split(": ")[1] for line in said.splitlines() if line.startswith("fathom: ")][1:-1]
        excuses = self.table.excuses(night)
        return bool(named) and all(any(excuse in period for excuse in excuses) for period in named)

    def knows(self, users: list[int]) -> list[bool]:
        """Report for each user whether the served model scores them otherwise than a user who is in no record."""
        asked = pd.concat([self.table.days[0][:1]] * (1 + len(users))).drop(columns=generated.TRUTH, errors="ignore")
        asked.assign(dt=date(0), **{self.table.log.user: [NOBODY, *users]}).to_csv(self.sh.work / "test.csv", index=False)
        unknown, *others = self.sh.predictions("night/models")
        return [bool(p != unknown) for p in others]

    def check_served(self, night: int) -> None:
        """The served model must have an ordinary day in that day's night, and no broken day whose labels are complete."""
        t = self.table
        broken = [day for day in t.broken if night - day >= DELAY * t.late and day not in self.reached]
        learned, *spoiled = self.knows([SOUND + night, *(BROKEN + day for day in broken)])
        if not learned and not t.late and night not in t.withheld and not t.changing(night):
            self.faults.append(f"{date(night)} is sound, and has given no model")
        for day in itertools.compress(broken, spoiled):
            self.reached.add(day)
            self.faults.append(f"{date(day)} has reached the server, with {t.broken[day]}")

    def score(self, model: str, day: int) -> tuple[float, float]:
        """Return the AUC of a model on the day after `day`, and the error of its level there, against the true rate if that is known."""
        later = self.table.days[day + 1]
        absent = [column for column in self.table.days[0] if column not in later]
        records = later.drop(columns=generated.TRUTH, errors="ignore")
        records.assign(dt=date(day + 1), **dict.fromkeys(absent, "")).to_csv(self.sh.work / "test.csv", index=False)
        p = self.sh.predictions(model, flags=" ".join(f"--allow-empty={column}" for column in absent))
        return float(roc_auc_score(later["label"], p)), float(p.mean() / later.get(generated.TRUTH, later["label"]).mean() - 1)

    def compare(self, day: int) -> None:
        workdir = f"fresh{day}"
        self.costs[day] = self.sh.cpu_seconds(f"fathom run '{self.data}' --workdir={workdir} --set=train.seed={self.seed} {SMALL}")
        served = self.score("night/models", day)[0]
        self.gaps[day] = served - self.score(f"{workdir}/artifact", day)[0]
        shutil.rmtree(self.sh.work / workdir)
        if (begun := self.run(workdir)).returncode not in (0, PERSON):
            raise SystemExit(f"a new follower has failed on {date(day)}:\n{begun.stderr}")
        self.gaps_to_new[day] = served - self.score(f"{workdir}/models", day)[0]
        shutil.rmtree(self.sh.work / workdir)

    def live(self, comparisons: int) -> None:
        t = self.table
        t.days = [marked(records, t.log.user, SOUND + day) for day, records in enumerate(t.days)]
        t.schedule()
        last = len(t.days) - 2
        points = list(np.linspace(t.first, last, comparisons + 1).round()[1:])
        for day in range(last + 1):
            t.night(day)
            if day < t.first - 1:
                continue
            self.follow(day)
            self.check_served(day)
            if 0 <= day - t.changes[0] < LEVEL_DAYS + STEADY_DAYS:
                self.levels[day] = self.score("night/models", day)[1]
            if points and day >= points[0] and (not t.broken or day == last):  # a broken day would spoil the fresh model
                points.pop(0)
                self.compare(day)
        gaps = {day: round(gap, 4) for day, gap in self.gaps.items()}
        levels = {day: round(error, 2) for day, error in self.levels.items()}
        figures = f"AUC minus fresh {gaps}, level {levels}, cost {self.cost():.2f}"
        print(f"{t.log.name}, seed {self.seed}: {figures}, {self.faults}", file=sys.stderr)

    def days_to_level(self) -> int:
        """Count the days with the new rate that had come when the level was first within 10 %."""
        near = [day for day, error in self.levels.items() if abs(error) <= 0.1]
        return min(near, default=len(self.table.days)) - self.table.changes[0] + 1

    def later_level(self) -> float:
        """Return the worst error of the level once it has had its days to follow."""
        return max((abs(error) for day, error in self.levels.items() if day - self.table.changes[0] >= LEVEL_DAYS - 1), default=0)

    def cost(self) -> float:
        """What a fresh training would cost on the other days is read from the curve through those that were measured, and through zero."""
        nights = np.arange(self.table.first - 1, len(self.table.days) - 1)
        return self.seconds / float(np.interp(nights, [0, *self.costs], [0, *self.costs.values()]).sum())


def born(sh: Shell, log: Log, days: int, seed: int, layout: str, late: bool) -> Life:
    sh.work.mkdir(parents=True, exist_ok=True)
    table = Table(WRITERS[layout](sh.work / "table"), log, log.days(sh.places, days + 1), np.random.default_rng(seed), late, first=10)
    return Life(sh, table, seed)


def summary(name: str, lives: list[Life]) -> Result:
    gaps = [float(np.mean(list(one.gaps.values()))) for one in lives]
    return {
        "log": name,
        "nights that need a command": sum(one.commands for one in lives),
        "broken days served": sum(len(one.reached) for one in lives),
        "AUC minus fresh": float(np.mean(gaps)),
        "AUC minus fresh, worst seed": min(gaps),
        "AUC minus a new follower's": float(np.mean([gap for one in lives for gap in one.gaps_to_new.values()])),
        "days until calibrated, worst seed": max(one.days_to_level() for one in lives),
        "mean prediction then off by at most, %": 100 * max(one.later_level() for one in lives),
        "CPU time / daily fresh training": float(np.mean([one.cost() for one in lives])),
    }


# Each seed has a layout of its own, and says whether the labels come late.
SEEDS = {1: ("partitions", False), 2: ("partitions", True), 3: ("flat", False)}


def long_life(sh: Shell, log: str, seed: int) -> Life:
    lived = born(Shell(sh.places, sh.work / f"{log}{seed}"), LOGS[log], 90, seed, *SEEDS[seed])
    lived.live(comparisons=4)
    lived.table.due.clear()  # its functions cannot be sent to another process
    return lived


def life(sh: Shell) -> Iterator[Result]:
    """Each life has a process of its own, which counts only its own CPU time."""
    ALL["ratings"].source(sh.places)  # a missing file would otherwise be reported only after the generated lives
    with ProcessPoolExecutor(len(LOGS) * len(SEEDS)) as pool:
        lives = {log: [pool.submit(long_life, sh, log, seed) for seed in SEEDS] for log in LOGS}
        for log, seeds in lives.items():
            yield summary(log, [one.result() for one in seeds])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fathom", type=Path, required=True, help="the binary")
    parser.add_argument("--data", type=Path, action="append", default=[], help="a folder with real data sets")
    parser.add_argument("--log", choices=LOGS, default="generated")
    parser.add_argument("--days", type=int, default=90, help="at least 24")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--layout", choices=WRITERS, default="partitions", help="spark needs pyspark, and delta needs deltalake")
    parser.add_argument("--late-labels", action="store_true")
    parser.add_argument("--kills", action="store_true", help="compare with a second follower that is killed every night")
    parser.add_argument("--comparisons", type=int, default=4, help="the number of fresh trainings")
    parser.add_argument("--auc-floor", type=float, default=AUC_FLOOR, help="a few comparisons on small days need room for chance")
    parser.add_argument("--work", type=Path, help="an empty folder that is kept, in which the table is WORK/table")
    parser.add_argument("--url", default="table", help="how fathom names the table, if a server offers WORK as a bucket")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        sh = Shell(Places(str(args.fathom.resolve()), args.data, Path(scratch)), args.work or Path(scratch))
        lived = born(sh, LOGS[args.log], args.days, args.seed, args.layout, args.late_labels)
        lived.data = args.url
        lived.kills = args.kills
        lived.live(args.comparisons)
    result = summary(args.log, [lived])
    print(json.dumps(result))
    if min(result["AUC minus fresh"], result["AUC minus a new follower's"]) < args.auc_floor:
        lived.faults.append("the served models are worse than fresh ones")
    if lived.days_to_level() > LEVEL_DAYS:
        lived.faults.append("the level follows the lasting change too late")
    if lived.faults:
        raise SystemExit("\n".join(lived.faults))


if __name__ == "__main__":
    main()
