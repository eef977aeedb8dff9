"""ONNX Runtime and TensorBoard read what fathom writes."""

import json
import os
import pathlib
import random
import subprocess

import duckdb
import numpy as np
import onnxruntime as ort
import pandas as pd
import polars as pl
import pytest
from tensorboard.backend.event_processing.event_accumulator import EventAccumulator

SCHEMA = json.loads(subprocess.run([os.environ["FATHOM"], "job", "schema"], capture_output=True, check=True).stdout)
MODELS = SCHEMA["properties"]["spec"]["properties"]["model"]["properties"]["name"]["enum"]
MODELS = [name for name in MODELS if name not in ("custom", "two_tower")]  # these need other jobs
# Go's tests have saved these graphs, with their inputs and what fathom computed.
CASES = sorted(pathlib.Path(os.environ["FATHOM_ONNX_CASES"]).glob("*/case.json"))
# A model that has learned nothing would keep no rows.
BUDGET = ["--budget", "20%", "--set", "spec.train.batch_size=16", "--set", "spec.train.epochs=4"]


@pytest.fixture
def train(fathom, write_job, tmp_path):
    r = random.Random(1)
    rows = [(f"u{r.randrange(40)}", f"i{r.randrange(20)}", r.uniform(0, 99)) for _ in range(2000)]
    records = pd.DataFrame(rows, columns=["user", "item", "price"])
    records["label"] = [int(r.random() < price / 300 + int(user[1:]) / 60) for user, _, price in rows]
    records.to_csv(tmp_path / "train.csv", index=False)

    def run(model, *flags):
        fields = [{"name": "user"}, {"name": "item"}, {"name": "price", "type": "numeric", "transform": "log"}]
        job = write_job(
            tmp_path / "job.yaml",
            data={"format": "csv", "train": ["train.csv"], "holdout": {"valid": 0.3}, "fields": fields},
            model={"name": model},
            train={"epochs": 2, "positive_weight": 2},  # which gives the calibration something to correct
            calibration={"method": "platt"},
            cluster={"shards": 1},
        )
        return fathom("run", job, "--workdir", tmp_path / "run", *flags)

    return run


@pytest.mark.parametrize(("model", "flags"), [(model, []) for model in MODELS] + [("deepfm", BUDGET)])
def test_onnx_runtime_gives_the_scores_of_predict(fathom, train, tmp_path, model, flags):
    train(model, *flags)
    new = pd.DataFrame({"user": ["u1", "u2", "stranger", ""], "item": ["i1", "", "i3", "new"], "price": [1.5, 80, np.nan, 0]})
    new.to_csv(tmp_path / "new.csv", index=False)
    artifact = tmp_path / "run/artifact"
    want = [p["prediction"] for p in fathom("predict", "--model", artifact, "--data", tmp_path / "new.csv")["predictions"]]
    fathom("export", "--format", "onnx", "--model", artifact, "--values", tmp_path / "train.csv", "--out", tmp_path / "onnx")

    session = ort.InferenceSession(tmp_path / "onnx/model.onnx")
    inputs = {name: new[[name]].to_numpy(np.float32 if name == "price" else object) for name in new}
    assert session.run(["prediction"], inputs)[0] == pytest.approx(want, abs=1e-5)
    assert session.run(["prediction"], {name: column[:0] for name, column in inputs.items()})[0].shape == (0,)


def test_transforms_are_those_of_numpy_and_onnx_runtime(fathom, write_job, tmp_path):
    r = np.random.default_rng(1)
    seconds = r.integers(1_600_000_000, 1_800_000_000, 3000)
    records = pd.DataFrame({"user": [f"u{i}" for i in r.integers(0, 40, 3000)], "price": r.lognormal(3, 1, 3000).astype(np.float32)})
    records["time"] = pd.to_datetime(seconds, unit="s", utc=True)
    records["label"] = (r.random(3000) < (records.time.dt.hour + records.price.clip(0, 24)) / 48).astype(int)
    train, new = records[:2400], records[2400:].copy()
    new.loc[2400:2402, "price"] = np.array([np.nan, -1e9, 1e9], np.float32)
    train.to_parquet(tmp_path / "train.parquet")
    new.to_csv(tmp_path / "new.csv", index=False)
    parts = ["year", "week", "weekday", "hour"]
    fields = [
        {"name": "user"},
        {"name": "price", "type": "numeric", "transform": "quantile", "bins": 8, "edge_weight": 0.9},
        {"name": "scaled", "column": "price", "type": "numeric", "transform": "standard"},
        *({"name": part, "column": "time", "part": part} for part in parts),
        {"name": "all", "cross": ["user", "price", "weekday"], "bins": 3},
    ]
    data = {"format": "parquet", "train": ["train.parquet"], "fields": fields}
    fathom("run", write_job(tmp_path / "job.yaml", data=data, train={"epochs": 2}, cluster={"shards": 1}), "--workdir", tmp_path / "run")
    artifact = tmp_path / "run/artifact"
    fitted = json.loads((artifact / "manifest.json").read_text())["manifest"]["spec"]["spec"]["data"]["fields"]
    prices = np.sort(train.price.to_numpy(np.float64))
    assert fitted[1]["edges"] == pytest.approx([*prices[::300], prices[-1]])
    assert (fitted[2]["mean"], fitted[2]["deviation"]) == pytest.approx((prices.mean(), prices.std()))

    want = [p["prediction"] for p in fathom("predict", "--model", artifact, "--data", tmp_path / "new.csv")["predictions"]]
    fathom("export", "--format", "onnx", "--model", artifact, "--values", tmp_path / "train.parquet", "--out", tmp_path / "onnx")
    session = ort.InferenceSession(tmp_path / "onnx/model.onnx")
    inputs = {"user": new[["user"]].to_numpy(object)} | dict.fromkeys(["price", "scaled"], new[["price"]].to_numpy(np.float32))
    inputs |= dict.fromkeys(parts, seconds[2400:, None].astype(np.float64))
    assert session.run(["prediction"], inputs)[0] == pytest.approx(want, abs=1e-5)
    assert session.run(["prediction"], {name: column[:0] for name, column in inputs.items()})[0].shape == (0,)


def test_go_has_saved_cases():
    assert len(CASES) > len(MODELS)


@pytest.mark.parametrize("case", CASES, ids=lambda path: path.parent.name)
def test_onnx_runtime_agrees_with_the_go_tests(case):
    def tensor(t):
        return np.array(t["data"], object).astype(object if t["type"] == "string" else t["type"]).reshape(t["dims"])

    saved = json.loads(case.read_text())
    session = ort.InferenceSession(case.with_name("model.onnx"))
    got = session.run(list(saved["outputs"]), {name: tensor(t) for name, t in saved["inputs"].items()})
    for output, want in zip(got, saved["outputs"].values(), strict=True):
        np.testing.assert_allclose(output, tensor(want), rtol=0, atol=1e-5, strict=True)


def test_tensorboard_reads_the_curves(train, tmp_path):
    result = train("fm", "--tensorboard", tmp_path / "board")
    events = EventAccumulator(str(tmp_path / "board/interop")).Reload()
    curve = [(event.step, event.value) for event in events.Scalars("valid/auc")]
    assert curve == [(epoch["step"], pytest.approx(epoch["valid"]["auc"])) for epoch in result["epochs"]]
    assert len(curve) == 2


@pytest.mark.parametrize(("files", "parts"), [(1, 1), (1, 3), (5, 3)])
def test_parts_in_parquet_are_the_whole_in_csv(fathom, train, tmp_path, files, parts):
    train("lr")
    records = pd.read_csv(tmp_path / "train.csv").astype({"label": "Int8"})
    records.loc[7, ["user", "label"]] = None
    (tmp_path / "new").mkdir()
    (tmp_path / "scores").mkdir()
    for i in range(files):
        records[i::files].to_csv(tmp_path / f"new/{i}.csv", index=False)
    predict = ["predict", "--model", tmp_path / "run/artifact", "--data", tmp_path / "new", "--keep", "user,item"]
    fathom(*predict, "--out", tmp_path / "whole.csv", output="csv")
    for i in range(parts):
        fathom(*predict, "--part", f"{i}/{parts}", "--out", tmp_path / f"scores/{i}.parquet", output="parquet")
    want = pd.read_csv(tmp_path / "whole.csv", dtype={"prediction": "float32"})
    assert len(want) == len(records)
    pattern = str(tmp_path / "scores/*.parquet")
    for got in pd.read_parquet(tmp_path / "scores"), pl.read_parquet(pattern).to_pandas(), duckdb.read_parquet(pattern).df():
        pd.testing.assert_frame_equal(got.astype({"label": "float64"}), want, check_dtype=False, check_exact=True)


def read_compact(path, width):
    """Read a compact table by docs/formats/artifact.md alone."""
    stream, at = int.from_bytes(path.read_bytes(), "little"), 0

    def bits(n):
        nonlocal at
        at += n
        return stream >> (at - n) & (1 << n) - 1

    def rice(k):
        high = 0
        while not bits(1):
            high += 1
        return high << k | bits(k)

    def numbers(n):
        return np.array([bits(16) << 16 for _ in range(n)], np.uint32).view(np.float32)

    k, b, g, f, e = (bits(6) for _ in range(5))
    lengths = [rice(4) for _ in range(3)]
    fallback = np.pad(numbers(lengths[0]), (0, width - lengths[0]))
    basis = [numbers(width) for _ in range(lengths[1])] or np.eye(width, dtype=np.float32)
    forms = [[(n := bits(4), *numbers(1), *(numbers(1) if n else [0])) for _ in range(rice(2))] for _ in range(lengths[2])]
    ends, rows = [bits(e) for _ in range(1 << b)], {}
    at = first = -(-at // 8) * 8
    for block, end in enumerate(ends):
        short = block << k - b
        while at < first + end:
            short += rice(g)
            rows[short] = sum(((low + bits(n) * step) * basis[i] for i, (n, low, step) in enumerate(forms[rice(f)])), fallback)
            short += 1
    return lambda key: rows.get(key >> 64 - k, fallback)


def test_a_compact_table_is_as_its_format_says(fathom, train, tmp_path):
    train("fm", *BUDGET)
    guide = {}
    exec((pathlib.Path(__file__).parents[3] / "docs/formats/artifact.md").read_text().split("```python")[1].split("```")[0], guide)  # noqa: S102
    read = read_compact(tmp_path / "run/artifact/tables.bits", 11)
    embed = ["embed", "--model", tmp_path / "run/artifact", "--field", "user", "--data", tmp_path / "train.csv", "--out", tmp_path / "users.csv"]
    subprocess.run([os.environ["FATHOM"], *embed], check=True)
    want = pd.read_csv(tmp_path / "users.csv", index_col=0).astype(np.float32)
    assert len(want.drop_duplicates()) > 1
    np.testing.assert_array_equal([read(guide["key"]("user", user))[1:] for user in want.index], want)
