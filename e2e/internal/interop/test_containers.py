"""One table with lists, maps, structs, vectors and a history gives the same scores, whoever has written it and whoever scores it.

Spark is among the writers if SPARK names the folder of its Python, as .ci/writers does in the long tier.
"""

import io
import json
import os
import pathlib
import subprocess
import sys

import duckdb
import numpy as np
import onnxruntime as ort
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from sklearn.metrics import roc_auc_score
from test_histories import server

sys.path.insert(0, str(pathlib.Path(__file__).parents[3] / "deploy/python/src"))
import fathom as package

SPARK = os.environ.get("SPARK")
FILES = ["pandas.parquet", "pandas.arrow", "pandas.csv", "pandas.jsonl", "polars.parquet", "polars.arrow", "polars.jsonl", "duckdb.parquet", "duckdb.csv", "duckdb.jsonl"]
FILES += ["spark.parquet", "spark.csv", "spark.jsonl"] if SPARK else []
TRAINED = FILES if SPARK else ["pandas.parquet", "pandas.csv", "polars.jsonl", "duckdb.parquet"]
BY_SPARK = """
import glob, os
from pyspark.sql import SparkSession, functions as F
spark = SparkSession.builder.master("local[1]").config(map={"spark.ui.enabled": "false", "spark.driver.host": "127.0.0.1"}).getOrCreate()
for split in "train", "test":
    table = spark.read.parquet(f"{split}/duckdb.parquet")
    texts = table.select([F.to_json(c).alias(c) if "<" in kind else c for c, kind in table.dtypes])
    table.write.parquet(f"{split}-parquet")
    table.write.json(f"{split}-jsonl")
    texts.write.csv(f"{split}-csv", header=True, escape='"')
    for ending in "parquet", "jsonl", "csv":
        (part,) = glob.glob(f"{split}-{ending}/part-*")
        os.rename(part, f"{split}/spark.{ending}")
"""


def draw(count, seed):
    """Each container has a share in the label. The numbers are exact in 32 bits and in every writer's decimals."""
    r, records, truth = np.random.default_rng(seed), [], []
    for _ in range(count):
        tags, liked, picked = (r.choice(30, r.integers(1, 4), replace=False).tolist() for _ in range(3))
        record = {
            "item": f"i{r.integers(40)}",
            "hist_item": [f"i{i}" for i in r.integers(60, size=r.integers(1, 5))],
            "tags": [f"t{t}" for t in tags],
            "interests": {f"k{k}": float(r.integers(4, 9) / 8) for k in liked},
            "picks": [{"score": float(r.integers(4, 8) / 8), "tag_id": 100 + k} for k in picked],
            "device": {"os": ["ios", "android", "web"][r.integers(3)], "width": float(r.integers(300, 900))},
            "look": (np.round(r.normal(size=16) * 16) / 16).tolist(),
        }
        signs = sum(2 * (k % 2) - 1 for k in tags + liked + picked)
        truth.append(0.7 * signs + (record["device"]["os"] == "ios") + record["look"][0] - 0.3)
        records.append(record | {"label": int(r.random() < 1 / (1 + np.exp(-truth[-1])))})
    return records, truth


def write(records, folder):
    folder.mkdir()
    frame = pd.DataFrame(records)
    frame.to_parquet(folder / "pandas.parquet")
    frame.to_feather(folder / "pandas.arrow")
    frame.to_csv(folder / "pandas.csv", index=False)
    frame.to_json(folder / "pandas.jsonl", orient="records", lines=True)
    with_maps = pa.Table.from_pylist(records).drop(["interests"])
    with_maps = with_maps.add_column(3, "interests", pa.array([list(r["interests"].items()) for r in records], pa.map_(pa.string(), pa.float64())))
    polars = pl.from_arrow(with_maps)
    polars.write_parquet(folder / "polars.parquet")
    polars.write_ipc(folder / "polars.arrow")
    polars.write_ndjson(folder / "polars.jsonl")
    db = duckdb.connect()
    db.register("t", with_maps)
    for ending in "parquet", "csv", "jsonl":
        db.sql(f"COPY t TO '{folder}/duckdb.{ending}'")


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    root = tmp_path_factory.mktemp("containers")
    write(draw(4000, 1)[0], root / "train")
    write(draw(400, 2)[0], root / "test")
    if SPARK:
        subprocess.run([f"{SPARK}/bin/python", "-c", BY_SPARK], cwd=root, env=os.environ | {"JAVA_HOME": f"{SPARK}/lib/jvm"}, check=True)
    return root


def padded(lists, missing, kind):
    length = max(map(len, lists))
    return np.array([values + [missing] * (length - len(values)) for values in lists], kind)


def onnx_inputs(records):
    texts = {name: [r[name] for r in records] for name in ("hist_item", "tags")}
    texts |= {"item": [[r["item"]] for r in records], "device.os": [[r["device"]["os"]] for r in records]}
    texts |= {"interests": [list(r["interests"]) for r in records], "picks": [[str(p["tag_id"]) for p in r["picks"]] for r in records]}
    numbers = {"look": [r["look"] for r in records], "device.width": [[r["device"]["width"]] for r in records]}
    numbers |= {"interests.weight": [list(r["interests"].values()) for r in records], "picks.weight": [[p["score"] for p in r["picks"]] for r in records]}
    return {name: padded(v, "", object) for name, v in texts.items()} | {name: padded(v, 0, np.float32) for name, v in numbers.items()}


@pytest.mark.parametrize("trained", TRAINED)
def test_every_writer_and_every_scorer_agree(fathom, data, tmp_path, trained, monkeypatch):
    fathom("run", data / "train" / trained, "--workdir", tmp_path / "run", "--set", "train.epochs=8")
    model, (records, truth) = tmp_path / "run/artifact", draw(400, 2)
    scores = {file: pd.read_csv(io.StringIO(fathom("predict", "--model", model, "--data", data / "test" / file, output="csv"))).prediction for file in FILES}
    want, labels = pytest.approx(scores[trained].tolist(), abs=1e-5), [r["label"] for r in records]
    assert roc_auc_score(labels, scores[trained]) > roc_auc_score(labels, truth) - 0.04  # one lost container costs more
    assert {file: got.tolist() for file, got in scores.items()} == dict.fromkeys(FILES, want)

    with server("--model", model) as post:
        for file in (name for name in FILES if name.endswith(".jsonl")):
            sent = [json.loads(line) for line in (data / "test" / file).read_text().splitlines()]
            assert post("predict", {"records": sent}).get("predictions") == want, file

    monkeypatch.setenv("FATHOM_BINARY", os.environ["FATHOM"])
    loaded, file = package.load(model), data / "test/duckdb.parquet"
    for frame in pd.DataFrame(records), pd.read_parquet(file), pl.read_parquet(file), pq.read_table(file):
        assert np.asarray(loaded.predict(frame)).tolist() == want
    assert loaded.predict(pd.DataFrame(records[:3])).tolist() == pytest.approx(scores[trained][:3].tolist(), abs=1e-5)

    fathom("export", "--format", "onnx", "--model", model, "--values", data / "train" / trained, "--out", tmp_path / "onnx")
    assert ort.InferenceSession(tmp_path / "onnx/model.onnx").run(None, onnx_inputs(records))[0].tolist() == want
