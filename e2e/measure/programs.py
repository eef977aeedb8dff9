"""Trains one program on one data set, with one thread or core. Each function returns what it measured."""

import json
import os
import re
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import sklearn
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import KFold
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import TargetEncoder
from suite import BINARY, CLASSES, POWER, REGRESSION, DataSet, Places, read

Result = dict[str, Any]
TREES, PATIENCE = 1000, 50
# The target encoding pulls each mean towards the overall one with the weight of so many records. scikit-learn's own choice would not
# pull a category whose few labels are all equal.
SMOOTHING, FOLDS = 20, 5


@dataclass
class Trial:
    data: DataSet
    files: dict[str, Path]
    places: Places
    seed: int
    work: Path
    settings: list[str]


def spike(losses: list[float]) -> float:
    """Return the largest rise of a loss above the best one before it, as a share of that."""
    return max((loss / best - 1 for loss, best in zip(losses, accumulate(losses, min), strict=True)), default=0)


def call(places: Places, work: Path, *args: str) -> str:
    env = os.environ | {"FATHOM_RUNS": str(work / "runs")}
    done = subprocess.run([places.fathom, *args], cwd=work, env=env, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"fathom {' '.join(args)} failed:\n{done.stderr}")
    return done.stdout


def fathom(t: Trial) -> Result:
    d, began = t.data, sum(os.times()[2:4])
    task = f"--positive-label={d.positive}" if d.task == BINARY else f"--type={d.label}={'categorical' if d.task == CLASSES else 'numeric'}"
    call(t.places, t.work, "init", *map(str, t.files.values()), f"--label={d.label}", task, *d.answer.split())
    settings = [f"spec.train.seed={t.seed}", *["spec.train.epochs=1"] * d.one_pass, *t.settings]
    call(t.places, t.work, "run", "job.yaml", "--workdir=run", "--page=off", *(f"--set={one}" for one in settings))
    seconds = sum(os.times()[2:4]) - began
    call(t.places, t.work, "predict", "--model=run/artifact", f"--data={t.files['test']}", "--out=scores.csv")
    scores = pd.read_csv(t.work / "scores.csv")
    p = np.asarray(scores.filter(like="=") if d.task == CLASSES else scores.iloc[:, 0])
    told = json.loads((t.work / "run/result.json").read_bytes())
    curve = [round(epoch["valid"]["logloss"], 5) for epoch in told["epochs"] if "valid" in epoch]
    compared = told.get("baseline_scores", {}).get("test", {}) if d.task == BINARY else {}
    return d.score_apart(t.files, p) | {
        "cpu_seconds": seconds,
        "bytes": sum(file.stat().st_size for file in (t.work / "run/artifact").rglob("*")),
        "records": told["splits"]["train"],
        "linear": compared.get("linear", {}).get("auc"),
        "before": compared.get("model", {}).get("auc"),
        "spike": spike(curve),
        "curve": curve,
    }


def truth(t: Trial) -> Result:
    """Score the model that has generated the data, if there is one."""
    file = t.files["test"].with_name("truth.npy")
    return t.data.score_apart(t.files, np.load(file)) if file.exists() else {}


def _typed(t: Trial) -> tuple[dict[str, pd.DataFrame], dict[str, np.ndarray]]:
    """Return the features and labels of each split. The peers cannot read histories, so these are left out."""
    parts = {split: read(file) for split, file in t.files.items()}
    if "valid" not in parts:
        tenth = len(parts["train"]) // 10
        if t.data.clock:
            parts["valid"], parts["train"] = parts["train"][-tenth:], parts["train"][:-tenth]
        else:
            parts["valid"], parts["train"] = parts["train"][:tenth], parts["train"][tenth:]
    x = pd.concat(parts).drop(columns=t.data.label).filter(regex="^(?!hist_)")
    for name in x:
        sample = x[name][:10_000].replace("", "0")
        if sample.astype(str).str.match(r"\d{4}-\d\d-\d\d").all():
            x[name] = (pd.to_datetime(x[name]) - pd.Timestamp(0)).dt.total_seconds()
        elif re.fullmatch(t.data.ids, name) or pd.to_numeric(sample, errors="coerce").isna().mean() > 0.05:
            x[name] = pd.Categorical(x[name].factorize(use_na_sentinel=False)[0])
        else:
            x[name] = pd.to_numeric(x[name], errors="coerce").astype(float)
    return {split: x.loc[split] for split in parts}, {split: t.data.labels(part) for split, part in parts.items()}


def _scored(t: Trial, model: Any, test: pd.DataFrame, began: float) -> Result:
    """Score fitted trees on the test split. Their training began at the CPU time `began`."""
    seconds = time.process_time() - began
    p = model.predict(test) if t.data.task == REGRESSION else model.predict_proba(test)
    return t.data.score_apart(t.files, p[:, 1] if t.data.task == BINARY else p) | {"cpu_seconds": seconds}


def _encoded(t: Trial, train: pd.DataFrame, y: np.ndarray, other: pd.DataFrame) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Return both tables with each category replaced by its mean label and its count in `train`.

    No record of `train` sees itself: its means are those of the other folds, and its counts are those of the other records.
    """
    ids = list(train.select_dtypes("category"))
    target = {BINARY: "binary", CLASSES: "multiclass", REGRESSION: "continuous"}[t.data.task]
    encoder = TargetEncoder(target_type=target, smooth=SMOOTHING, cv=KFold(FOLDS, shuffle=True, random_state=t.seed))
    counts = {name: train[name].value_counts(sort=False).to_numpy() for name in ids}

    def joined(part: pd.DataFrame, means: np.ndarray, own: int) -> pd.DataFrame:
        counted = [counts[name][part[name].cat.codes] - own for name in ids]
        return pd.DataFrame(np.column_stack([part.drop(columns=ids), means, *counted]))

    return joined(train, encoder.fit_transform(train[ids], y), 1), joined(other, encoder.transform(other[ids]), 0)


def lightgbm(t: Trial, may_encode: bool = True) -> Result:
    """Let the validation split choose the number of trees, and between raw and encoded categories. Then fit on both splits."""
    import lightgbm as peer  # only who measures a peer needs it

    x, y = _typed(t)
    kind = peer.LGBMRegressor if t.data.task == REGRESSION else peer.LGBMClassifier
    make = partial(kind, n_jobs=1, verbose=-1, random_state=t.seed)
    if t.data.amount:
        make = partial(make, objective="tweedie", tweedie_variance_power=POWER)

    def tried(encode: bool) -> tuple[float, bool, int]:
        train, valid = _encoded(t, x["train"], y["train"], x["valid"]) if encode else (x["train"], x["valid"])
        model = make(n_estimators=TREES, early_stopping_rounds=PATIENCE).fit(train, y["train"], eval_set=[(valid, y["valid"])])
        (loss,) = model.best_score_["valid_0"].values()
        return loss, encode, model.best_iteration_

    began = time.process_time()
    has_categories = not x["train"].select_dtypes("category").empty
    _, encode, trees = min(map(tried, (False, True) if may_encode and has_categories else (False,)))
    both, labels = pd.concat([x["train"], x["valid"]]), np.concatenate([y["train"], y["valid"]])
    both, test = _encoded(t, both, labels, x["test"]) if encode else (both, x["test"])
    return _scored(t, make(n_estimators=trees).fit(both, labels), test, began) | {"encoded": encode, "version": peer.__version__}


def catboost(t: Trial) -> Result:
    import catboost as peer

    x, y = _typed(t)
    kind = peer.CatBoostRegressor if t.data.task == REGRESSION else peer.CatBoostClassifier
    ids = list(x["train"].select_dtypes("category"))
    make = partial(kind, cat_features=ids, thread_count=1, verbose=0, allow_writing_files=False, random_seed=t.seed)
    if t.data.amount:
        make = partial(make, loss_function=f"Tweedie:variance_power={POWER}")
    began = time.process_time()
    first = make(early_stopping_rounds=PATIENCE).fit(x["train"], y["train"], eval_set=[(x["valid"], y["valid"])])
    # The refit keeps the settings that CatBoost chooses by the number of trees, because it takes weaker ones for fewer.
    chosen = first.get_all_params()
    kept = {name: chosen[name] for name in ("learning_rate", "max_ctr_complexity", "leaf_estimation_iterations") if name in chosen}
    model = make(iterations=first.tree_count_, **kept).fit(pd.concat([x["train"], x["valid"]]), np.concatenate([y["train"], y["valid"]]))
    return _scored(t, model, x["test"], began) | {"version": peer.__version__}


def vowpalwabbit(t: Trial) -> Result:
    """Train a linear model on categories and 16 quantile bins of each number. Validation chooses one of two learning rates."""
    import polars as pl
    import vowpalwabbit as peer

    x, y = _typed(t)
    x["both"], y["both"] = pd.concat([x["train"], x["valid"]]), np.concatenate([y["train"], y["valid"]])
    task, classes = t.data.task, np.unique(y["train"])
    mean, unit = (y["train"].mean(), y["train"].std()) if task == REGRESSION else (0, 1)
    for split, part in x.items():
        labels = (
            np.searchsorted(classes, y[split]) + 1 if task == CLASSES else 2 * y[split] - 1 if task == BINARY else (y[split] - mean) / unit
        )
        columns = {"label": pl.Series(labels).cast(pl.String) + " |"}
        for i, (name, of) in enumerate(part.items()):
            codes = of if of.dtype == "category" else np.searchsorted(np.nanquantile(x["train"][name], np.arange(1, 17) / 16), of)
            columns[str(i)] = f"f{i}=" + pl.Series(np.asarray(codes)).cast(pl.String)
        lines = pl.DataFrame(columns).sample(fraction=1, shuffle=split in ("train", "both"), seed=t.seed)
        lines.write_csv(t.work / split, separator=" ", include_header=False, quote_style="never")
    loss = {BINARY: "--loss_function logistic --link logistic", CLASSES: f"--loss_function logistic --oaa {len(classes)} --probabilities"}

    passes = "-c --passes 20" if len(y["train"]) < 1_000_000 else ""

    def predicted(rate: float, train: str, split: str) -> np.ndarray:
        peer.Workspace(f"--quiet -b 22 -l {rate} -d {t.work}/{train} -f {t.work}/model {passes} {loss.get(task, '')}").finish()
        peer.Workspace(f"--quiet -t -d {t.work}/{split} -i {t.work}/model -p {t.work}/scores {loss.get(task, '')}").finish()
        return np.asarray(mean + unit * np.loadtxt(re.sub(r"\d+:", "", (t.work / "scores").read_text()).splitlines()))

    began = time.process_time()
    best = min((0.15, 0.5), key=lambda rate: t.data.score(y["valid"], predicted(rate, "train", "valid"))["loss"])
    p = predicted(best, "both", "test")
    seconds = time.process_time() - began
    return t.data.score_apart(t.files, p) | {"cpu_seconds": seconds, "version": peer.__version__}


def tfidf(t: Trial) -> Result:
    """Fit a logistic regression to the TF-IDF of the words, in a set that has text. Validation chooses the penalty."""
    parts = {split: read(file) for split, file in t.files.items()}
    if "text" not in parts["train"]:
        return {}
    parts["both"] = pd.concat([parts["train"], parts["valid"]])

    def predicted(strength: float, train: str, split: str) -> np.ndarray:
        model = make_pipeline(TfidfVectorizer(sublinear_tf=True), LogisticRegression(C=strength, max_iter=1000))
        p = np.asarray(model.fit(parts[train]["text"], t.data.labels(parts[train])).predict_proba(parts[split]["text"]))
        return p[:, 1] if t.data.task == BINARY else p

    began = time.process_time()
    best = min((1, 2, 4, 8, 16), key=lambda c: t.data.score(t.data.labels(parts["valid"]), predicted(c, "train", "valid"))["loss"])
    p = predicted(best, "both", "test")
    return t.data.score_apart(t.files, p) | {"cpu_seconds": time.process_time() - began, "version": sklearn.__version__}


PROGRAMS: dict[str, Callable[[Trial], Result]] = {one.__name__: one for one in (fathom, lightgbm, catboost, vowpalwabbit, tfidf, truth)}
