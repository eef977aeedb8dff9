"""Scores and levels belong to the model that ships. pandas makes the logs, and scikit-learn judges on later records."""

import io
import json

import numpy as np
import onnxruntime as ort
import pandas as pd
import pytest
from sklearn.metrics import roc_auc_score

START, DAY = pd.Timestamp("2026-01-05"), pd.Timedelta(days=1)


@pytest.fixture(autouse=True)
def in_a_folder_of_its_own(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def log(seed, n, first=0, last=30, sale=0):
    """From the day of the sale on, offers are clicked far more often."""
    r = np.random.default_rng(seed)
    day, item, offer = np.sort(r.uniform(first, last, n)), r.integers(400, size=n), r.integers(2, size=n)
    logit = np.sin(item) - 1 + 3 * (offer - 0.5) * (day >= sale)
    columns = {"item": [f"i{i}" for i in item], "offer": np.array(["plain", "cut"])[offer], "price": r.random(n).round(4)}
    return pd.DataFrame(columns | {"time": START + pd.to_timedelta(day, unit="D").round("s"), "label": (r.logistic(size=n) < logit).astype(int)})


def predictions(fathom, model, records):
    records.to_csv("scored.csv", index=False)
    return pd.read_csv(io.StringIO(fathom("predict", "--model", model, "--data", "scored.csv", output=None)))["prediction"]


def test_a_budget_keeps_what_the_final_stage_has_learned(fathom):
    log(1, 20_000, sale=24).to_csv("log.csv", index=False)
    fathom("init", "log.csv", output=None)
    fathom("run", "job.yaml", "--budget", "auto", "--workdir", "run")
    fathom("export", "--model", "run", "--point", 1, "--out", "full")
    later = log(2, 10_000, 30, 32)
    full, small = (roc_auc_score(later.label, predictions(fathom, model, later)) for model in ("full", "run"))
    assert small > full - 0.003 > 0.75

    fathom("export", "--model", "run", "--format", "onnx", "--values", "log.csv", "--out", "onnx")
    assert "offer" in [one.name for one in ort.InferenceSession("onnx/model.onnx").get_inputs()]

    later[:3000].to_csv("next.csv", index=False)
    fathom("run", "job.yaml", "--from", "run", "--workdir", "next", "--set", "data.train=[next.csv]")
    fathom("export", "--model", "next", "--point", 1, "--out", "next-full")
    full, small = (roc_auc_score(later.label[3000:], predictions(fathom, model, later[3000:])) for model in ("next-full", "next"))
    assert small > full - 0.003 > 0.75


def test_learned_records_are_recognized_in_any_order_and_format(fathom):
    train, valid, fresh = (log(seed, 2000).drop(columns="time") for seed in (1, 2, 3))
    train.to_csv("train.csv", index=False)
    valid.to_csv("valid.csv", index=False)
    fathom("run", "train.csv", "--workdir", "run")
    for records, learned in (valid, True), (pd.concat([train[:700], fresh]), True), (fresh, False):
        records.sample(frac=1, random_state=1).assign(theirs=0.3).to_parquet("other.parquet")
        flags = "evaluate", "--model", "run", "--data", "other.parquet", "--against-column", "theirs"
        assert ("has trained on" in json.dumps(fathom(*flags))) == learned
        assert ("better" in fathom(*flags, output=None)) != learned


def test_late_labels_keep_the_level_and_lose_no_record(fathom):
    whole = log(1, 36_000, 0, 36)
    known = whole.time + np.random.default_rng(1).exponential(2, len(whole)) * DAY

    def export(file, first, last, today):
        part = whole.assign(label=whole.label * (known < START + today * DAY))
        part[(part.time >= START + first * DAY) & (part.time < START + last * DAY)].to_csv(file, index=False)

    def window(model):
        with open(f"{model}/artifact/manifest.json") as manifest:
            return json.load(manifest)["manifest"]["spec"]["spec"]["data"]["label_delay"]["window"]

    export("month.csv", 0, 30, 30)
    fathom("init", "month.csv", output=None)
    fathom("run", "job.yaml", "--workdir", "run", "--set", "train.epochs=3")
    export("month.csv", 0, 30, 33)
    export("days.csv", 30, 33, 33)
    fathom("run", "job.yaml", "--workdir", "next", "--from", "run", "--set", "data.train=[days.csv]", "--fail-on-gate")
    for model in "run", "next":
        assert predictions(fathom, model, whole[-3000:]).mean() == pytest.approx(whole.label.mean(), rel=0.13)
    assert window("next")["from"] == window("run")["until"]
    assert window("next")["earlier"] == ["month.csv"]


def test_the_final_stage_keeps_the_level_of_resampled_files(fathom):
    train, valid, later = (log(seed, 12_000, sale=99).drop(columns="time") for seed in (1, 2, 3))
    train[(train.label == 1) | (train.index % 5 == 0)].to_csv("train.csv", index=False)
    valid[:4000].to_csv("valid.csv", index=False)
    assert "diverged" not in json.dumps(fathom("run", "train.csv", "--workdir", "run"))
    assert predictions(fathom, "run", later).mean() == pytest.approx(later.label.mean(), rel=0.08)
