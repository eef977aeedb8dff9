"""Data and models of unusual shapes: few records, texts, lists, histories, hundreds of columns, and dozens of fields."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import lightgbm
import numpy as np
import pandas as pd
import race
from generated import Random
from programs import Result
from shell import Shell
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from suite import ROOT
from threadpoolctl import threadpool_limits

RECORDS, FEW_RECORDS = 30_000, 300
WORDS, TAGS, EVENTS, COLUMNS, FIELDS = 40, 15, 30, 300, 45
ITEMS, CATEGORIES = 8000, 40
BATCH = 1024
# The rows of the models give the time for so many records.
STEPPED = 1_000_000

# Some columns, and what they add to the logit of each record.
Part = tuple[dict[str, object], np.ndarray]
# A peer gets the file and the number of records that fathom has trained on in all epochs. It returns its name and its CPU seconds.
Peer = Callable[[Path, int], tuple[str, float]]


def popular(rng: Random, values: int, *shape: int) -> np.ndarray:
    return (rng.zipf(1.2, shape) - 1) % values


def named(prefix: str, numbers: np.ndarray) -> np.ndarray:
    return np.asarray(np.char.add(prefix, numbers.astype(str)))


def purchases(rng: Random, items: np.ndarray) -> Part:
    n = len(items)
    users = rng.integers(n // 15, size=n)
    ids = {"user": named("u", users), "item": named("i", items), "category": named("c", items % CATEGORIES)}
    return {**ids, "price": rng.lognormal(3, size=n).round(2)}, rng.normal(size=ITEMS)[items] + rng.normal(size=n // 15)[users]


def words(rng: Random, n: int, each: int, different: int, separator: str) -> Part:
    letters = list("abcdefghiklmnoprstu")
    spelled = np.array(["".join(rng.choice(letters, length)) for length in rng.integers(3, 9, different)])
    chosen = popular(rng, different, n, each)
    return {"words": [separator.join(row) for row in spelled[chosen]]}, 2 * rng.normal(size=different)[chosen].sum(1) / each**0.5


def history(rng: Random, items: np.ndarray) -> Part:
    """A user prefers the categories of the items in the history."""
    earlier = popular(rng, ITEMS, len(items), EVENTS)
    alike = (earlier % CATEGORIES == items[:, None] % CATEGORIES).mean(1)
    return {"hist_item": named("i", earlier).tolist(), "hist_category": named("c", earlier % CATEGORIES).tolist()}, 3 * alike**0.5


def measurement(rng: Random, n: int, column: int) -> Part:
    """Every third column has categories, and the others numbers. Later columns matter less."""
    weight = 1 / (1 + column / 20)
    if column % 3:
        logarithms = rng.normal(size=n)
        return {f"x{column}": np.exp(logarithms).round(3)}, weight * rng.normal() * logarithms
    values = int(rng.choice([4, 12, 40, 300]))
    chosen = popular(rng, values, n)
    return {f"c{column}": named("v", chosen)}, weight * rng.normal(size=values)[chosen]


def labelled(rng: Random, *parts: Part) -> pd.DataFrame:
    logit = np.sum([effect for _, effect in parts], axis=0)
    chance = 1 / (1 + np.exp(0.7 - 1.5 * (logit - logit.mean()) / logit.std()))
    columns = {name: values for part, _ in parts for name, values in part.items()}
    return pd.DataFrame({"label": (rng.random(len(chance)) < chance).astype(np.int8), **columns})


def trees(file: Path, _: int) -> tuple[str, float]:
    began = time.process_time()
    table = pd.read_csv(file)
    labels = table.pop("label")
    table = table.astype(dict.fromkeys(table.select_dtypes(exclude="number"), "category"))
    lightgbm.train({"objective": "binary", "verbose": -1, "num_threads": 1}, lightgbm.Dataset(table, labels), 100)
    return "LightGBM", time.process_time() - began


def tfidf(file: Path, _: int) -> tuple[str, float]:
    with threadpool_limits(1):
        began = time.process_time()
        table = pd.read_csv(file)
        terms = TfidfVectorizer().fit_transform(table["words"] + " " + table["user"] + " " + table["item"])
        LogisticRegression().fit(terms, table["label"])
        return "TF-IDF", time.process_time() - began


def pytorch(records: int, model: str, fields: int, events: int = 0) -> tuple[str, float]:
    case = json.dumps({"model": model, "fields": fields, "events": events, "batch": BATCH})
    command: list[str | Path] = [race.python_of("torch"), "-B", ROOT / "e2e/measure/peer_steps.py", case]
    return "PyTorch", records * float(subprocess.check_output(command, env=race.TORCH_ENV))


def attention(_: Path, trained: int) -> tuple[str, float]:
    return pytorch(trained, "deepfm", fields=6, events=EVENTS)


def row(case: str, seconds: float, peer: str, peer_seconds: float, auc: float | str = "") -> Result:
    return {
        "case": case,
        "test AUC": auc,
        "CPU s": seconds,
        "peer": peer,
        "CPU s of the peer": peer_seconds,
        "ratio": seconds / peer_seconds,
    }


def job(sh: Shell, case: str, table: pd.DataFrame, peer: Peer) -> Result:
    own = Shell(sh.places, sh.work / f"job{len(list(sh.work.iterdir()))}")
    own.work.mkdir()
    if "hist_item" in table:
        file = own.work / "train.parquet"
        table.to_parquet(file)
    else:
        file = own.work / "train.csv"
        table.to_csv(file, index=False)
    began = sum(os.times()[2:4])
    own(f"fathom init {file.name}")
    result = json.loads(own("fathom run job.yaml --workdir run --page off -o json"))
    seconds = sum(os.times()[2:4]) - began
    trained = result["splits"]["train"] * max(one["epoch"] for one in result["epochs"])
    return row(f"{len(table):,} records{case}", seconds, *peer(file, trained), result["metrics"]["test"]["auc"])


def steps(sh: Shell, model: str) -> Result:
    sizes = f"--fields {FIELDS} --batch {BATCH} --lanes 4 --dim 10 --hidden 128,64"
    printed = sh(f"fathom bench step --model {model} {sizes} --threads 1 --reps 2 --batches 3 -o json")
    seconds = STEPPED / json.loads(printed.splitlines()[-1])["per_cpu"]
    return row(f"steps of `{model}` with {FIELDS} fields", seconds, *pytorch(STEPPED, model, FIELDS))


def width(sh: Shell) -> Iterator[Result]:
    rng = np.random.default_rng(7)
    items = popular(rng, ITEMS, RECORDS)
    common = purchases(rng, items)
    yield job(sh, "", labelled(rng, purchases(rng, items[:FEW_RECORDS])), trees)
    yield job(sh, f" with {WORDS} words", labelled(rng, common, words(rng, RECORDS, WORDS, 30_000, " ")), tfidf)
    yield job(sh, f" with {TAGS} tags", labelled(rng, common, words(rng, RECORDS, TAGS, 3000, "|")), tfidf)
    yield job(sh, f" with histories of {EVENTS} events", labelled(rng, common, history(rng, items)), attention)
    yield job(sh, f" with {COLUMNS} columns", labelled(rng, *(measurement(rng, RECORDS, i) for i in range(COLUMNS))), trees)
    for model in "lr", "fm", "dlrm", "autoint":
        yield steps(sh, model)
