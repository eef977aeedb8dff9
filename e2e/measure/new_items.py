"""A feed whose items live for about a day: what columns about the past gain, and what frequent updates do."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd
from life import PERSON
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import ROOT

DAYS, REQUESTS, SHOWN, ITEMS = 5, 5000, 8, 100
START = pd.Timestamp("2026-03-02")
MIDNIGHT = START + pd.Timedelta(days=DAYS - 1)
SCORED_FROM, SCORED_UNTIL = MIDNIGHT + pd.Timedelta(hours=10), MIDNIGHT + pd.Timedelta(hours=14)


def news(rng: np.random.Generator) -> pd.DataFrame:
    """REQUESTS and ITEMS are those of a day. The feed's own ranker prefers young items, and knows a part of their appeal."""
    born = rng.uniform(-2, DAYS, (DAYS + 2) * ITEMS)
    appeal, topic = rng.normal(0, 0.8, len(born)), rng.integers(10, size=len(born))
    day = np.sort(rng.uniform(0, DAYS, DAYS * REQUESTS))
    ages = day[:, None] - born
    chances = np.where(ages < 0, -np.inf, (appeal + rng.normal(0, 0.8, len(born))) / 2 - 2 * ages) + rng.gumbel(size=ages.shape)
    item = np.argpartition(-chances, SHOWN)[:, :SHOWN].ravel()
    request = np.repeat(np.arange(len(day)), SHOWN)
    user = rng.integers(2000, size=len(day))[request]
    logit = -2.2 + appeal[item] - ages[request, item] + rng.normal(0, 0.5, 2000)[user] + rng.normal(0, 0.3, 10)[topic[item]]
    time = (START + pd.to_timedelta(day[request], "D")).floor("s")
    columns = {"time": time, "request": request, "user": user, "item": item, "topic": topic[item], "truth": logit}
    return pd.DataFrame(columns).assign(label=(rng.logistic(size=len(item)) < logit).astype(int))


def with_past(work: Path, log: pd.DataFrame) -> pd.DataFrame:
    """Run the query of the manual."""
    import duckdb

    log.to_parquet(work / "log.parquet", index=False)
    with contextlib.chdir(work):
        duckdb.sql((ROOT / "docs/new-items.md").read_text().split("```sql")[1].split("```")[0])
    return pd.read_parquet(work / "past.parquet").sort_values(["request", "item"], ignore_index=True)


def scores(sh: Shell, model: str, records: pd.DataFrame) -> np.ndarray:
    records.to_parquet(sh.work / "scored.parquet", index=False)
    return sh.predictions(model, Path("scored.parquet"))


def between(log: pd.DataFrame, begin: pd.Timestamp, end: pd.Timestamp) -> pd.DataFrame:
    return log[log["time"].between(begin, end, inclusive="left")]


def followed(sh: Shell, log: pd.DataFrame, minutes: int) -> np.ndarray:
    """Deliver one file for each interval, and score the next interval with the model that is served then."""
    step = pd.Timedelta(minutes=minutes)
    table = sh.work / f"table{minutes}"
    table.mkdir()
    begin, found = START, []
    for end in pd.date_range(MIDNIGHT - step, SCORED_UNTIL, freq=step, inclusive="left"):
        between(log, begin, end).to_parquet(table / f"{end:%Y-%m-%dT%H%M}.parquet", index=False)
        if begin == START or end + step > SCORED_FROM:
            command = [
                sh.places.fathom,
                "run",
                table.name,
                "--follow",
                "--once",
                f"--workdir=follower{minutes}",
                "--workers=1",
                "--shards=1",
            ]
            done = subprocess.run(command, cwd=sh.work, capture_output=True, text=True, check=False)
            if done.returncode not in (0, PERSON):  # a file that the gate holds back only costs accuracy
                raise SystemExit(done.stderr)
        if end + step > SCORED_FROM:
            found.append(scores(sh, f"follower{minutes}/models", between(log, max(end, SCORED_FROM), min(end + step, SCORED_UNTIL))))
        begin = end
    return np.concatenate(found)


def new_items(sh: Shell) -> Iterator[Result]:
    log = with_past(sh.work, news(np.random.default_rng(1)))
    later = between(log, SCORED_FROM, SCORED_UNTIL)

    def row(model: str, p: np.ndarray) -> Result:
        within = [roc_auc_score(r["label"], r["p"]) for _, r in later.assign(p=p).groupby("request") if r["label"].nunique() > 1]
        error = np.std(within) / np.sqrt(len(within))
        return {"model": model, "AUC": roc_auc_score(later["label"], p), "AUC within requests": np.mean(within), "standard error": error}

    raw = ["time", "user", "item", "topic", "label"]
    past = ["item_age", "item_count", "item_click_rate"]
    for model, added in {"raw columns": 0, "with the age and the count": 2, "with the click rate too": 3}.items():
        between(log, START, MIDNIGHT)[raw + past[:added]].to_parquet(sh.work / f"first{added}.parquet", index=False)
        sh(f"fathom run first{added}.parquet --workdir model{added} --page off")
        yield row(model, scores(sh, f"model{added}", later))
    for model, minutes in {"a follower, every day": 1440, "a follower, every hour": 60, "a follower, every five minutes": 5}.items():
        yield row(model, followed(sh, log[raw], minutes))
    yield row("the generator itself", later["truth"].to_numpy())
