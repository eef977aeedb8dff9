"""A job on three tables against the same job on their join, and requests with ids against requests with whole records."""

import json
from collections.abc import Callable, Iterator
from statistics import median
from typing import Any

import pandas as pd
from programs import Result
from shell import Shell
from suite import ALL, read

PAIRS, REQUESTS, CANDIDATES = 7, 1000, 100
OF_USERS, OF_ITEMS = ["activity", "follows", "fans", "account_days"], ["author", "category", "duration_ms"]


def paired(case: str, pair: Callable[[], tuple[float, float]]) -> Result:
    times = [pair() for _ in range(PAIRS)]
    ratios = sorted(a / b for a, b in times)
    seconds = {"CPU s": median(a for a, _ in times), "CPU s, joined": median(b for _, b in times)}
    return {"case": case, **seconds, "ratio": median(ratios), "range": f"{ratios[0]:.2f} to {ratios[-1]:.2f}"}


def compare(sh: Shell, facts: pd.DataFrame, users: pd.DataFrame, items: pd.DataFrame) -> Iterator[Result]:
    """The first column of a side table is its key."""
    user, item = users.columns[0], items.columns[0]
    joined = facts.merge(users, on=user, how="left").merge(items, on=item, how="left")
    for name, table in {"impressions": facts, "users": users, "items": items, "joined": joined}.items():
        table.to_parquet(sh.work / f"{name}.parquet", index=False)

    def train(files: str, workdir: str) -> float:
        for file in sh.work.glob("*.parquet"):
            file.touch()  # or the disk cache of an earlier run would save the first pass
        return sh.cpu_seconds(f"fathom run {files} --workdir {workdir}{len(list(sh.work.iterdir()))} --page off")

    yield paired("training", lambda: (train("impressions.parquet users.parquet items.parquet", "three"), train("joined.parquet", "one")))
    three, one = (next(sh.work.glob(f"{name}[0-9]*")) for name in ("three", "one"))
    if len({json.loads((run / "result.json").read_text())["model_hash"] for run in (three, one)}) > 1:
        raise SystemExit("the three tables and their join give different models")

    records = json.loads(joined.sample(50 * CANDIDATES, random_state=1).to_json(orient="records"))
    context = [name for name in facts.columns if name not in (item, "label")]

    def bodies(of_user: list[str], of_item: list[str]) -> list[dict[str, Any]]:
        return [
            {"context": {name: some[0][name] for name in of_user}, "candidates": [{name: r[name] for name in of_item} for r in some]}
            for some in (records[start : start + CANDIDATES] for start in range(0, len(records), CANDIDATES))
        ]

    ids, whole = bodies(context, [item]), bodies(context + list(users.columns[1:]), list(items.columns))

    def serve() -> tuple[float, float]:
        """The servers take turns, so that changes in the machine's speed reach both."""
        with sh.serving(f"--model {three.name}") as first, sh.serving(f"--model {one.name}") as second:
            began = first.cpu_seconds(), second.cpu_seconds()
            for i in range(REQUESTS):
                first.post("predict", ids[i % len(ids)])
                second.post("predict", whole[i % len(whole)])
            return first.cpu_seconds() - began[0], second.cpu_seconds() - began[1]

    yield paired(f"{REQUESTS:,} requests of {CANDIDATES} candidates", serve)


def side_tables(sh: Shell) -> Iterator[Result]:
    log = pd.concat(read(file) for file in ALL["kuairand"].prepare(sh.places).values())
    users, items = (log[[key, *columns]].drop_duplicates(key) for key, columns in (("user", OF_USERS), ("item", OF_ITEMS)))
    yield from compare(sh, log[["time", "user", "item", "tab", "hour", "label"]], users, items)
