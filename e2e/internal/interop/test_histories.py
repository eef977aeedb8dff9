"""DuckDB builds histories. NumPy and ONNX Runtime check what fathom computes from them."""

import collections
import contextlib
import io
import json
import os
import pathlib
import re
import select
import shutil
import subprocess
import time
import urllib.error
import urllib.request

import duckdb
import numpy as np
import onnxruntime as ort
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

SQL = pathlib.Path(__file__).parents[3] / "deploy/sql"
LISTS = ["hist_item", "hist_kind", "hist_age"]
FIELDS = [
    {"name": "item"},
    {"name": "kind"},
    {"name": "hist_item", "sequence": "h", "max_values": 30, "share": "item"},
    {"name": "hist_kind", "sequence": "h", "max_values": 30, "share": "kind"},
    {"name": "hist_age", "sequence": "h", "max_values": 30, "type": "numeric"},
]


def event_log():
    r = np.random.default_rng(1)
    rows = [(user, (5 * user + step + r.integers(20)) % 300, int(t)) for user in range(60) for step, t in enumerate(np.sort(r.integers(100, size=user + 1)))]
    return pd.DataFrame(rows, columns=["user_id", "item", "time"]).drop_duplicates()


def check_records(records, events):
    """Checks what either file of SQL has made of the events."""
    assert records.label.sum() == len(events) < 1.5 * (records.label == 0).sum()
    users = {user: sorted(zip(own.time, own["item"])) for user, own in events.groupby("user_id")}
    first = events.groupby("item").time.min()
    for r in records.itertuples():
        earlier = [(r.time - t, item) for t, item in users[r.user_id] if t < r.time]
        assert list(r.hist_age) == [age for age, _ in earlier[-50:]]
        assert collections.Counter(zip(r.hist_age, r.hist_item, strict=True)) <= collections.Counter(earlier)  # a basket has no order
        assert r.label == any(item == r.item and t <= r.time for t, item in users[r.user_id])
        assert first[r.item] <= r.time


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    root, db = tmp_path_factory.mktemp("events"), duckdb.connect()
    db.register("events", event_log())
    db.sql((SQL / "duckdb.sql").read_text())
    db.sql("CREATE TABLE r AS SELECT *, nullif(item % 7, 0) AS kind, [nullif(i % 7, 0) FOR i IN hist_item] AS hist_kind FROM records ORDER BY user_id, time, item")
    db.sql(f"COPY (FROM r WHERE user_id % 19 != 0) TO '{root}/train.parquet'")
    db.sql(f"COPY r TO '{root}/all.parquet'; COPY (SELECT item, nullif(item % 7, 0) AS kind FROM items ORDER BY item) TO '{root}/items.parquet'")
    for ending in "parquet", "csv", "jsonl":
        db.sql(f"COPY (FROM r WHERE label = 1 AND user_id % 19 = 0) TO '{root}/test.{ending}'")
    return root


def test_sql_leaks_nothing(data):
    check_records(pd.read_parquet(data / "all.parquet"), event_log())


@pytest.fixture
def train(fathom, write_job, data, tmp_path):
    def run(name, history, *flags):
        spec = {"root": str(data), "format": "parquet", "train": ["train.parquet"], "test": ["test.parquet"], "fields": FIELDS}
        if name == "two_tower":
            spec |= {"catalog": ["items.parquet"], "tasks": [{"name": "next", "type": "retrieval", "column": "label", "item": ["item", "kind"]}]}
        model = {"name": name, "embedding_dim": 8} | ({"history": history, "history_length": 3} if history else {})
        job = write_job(tmp_path / "job.yaml", data=spec, model=model, train={"epochs": 3, "batch_size": 128}, cluster={"shards": 1})
        return tmp_path / name / "artifact", fathom("run", job, "--workdir", tmp_path / name, *flags)

    return run


def table(fathom, *args):
    return pd.read_csv(io.StringIO(fathom(*args, output="csv")))


@pytest.mark.parametrize(("name", "history"), [("deepfm", None), ("deepfm", "din"), ("dcnv2", "bst"), ("dnn", "sim"), ("two_tower", "pool"), ("two_tower", "sasrec")])
def test_all_formats_and_onnx_runtime_agree(fathom, train, data, tmp_path, name, history):
    model, _ = train(name, history)
    want, *others = (table(fathom, "predict", "--model", model, "--data", data / f"test.{ending}").iloc[:, 0].tolist() for ending in ("parquet", "csv", "jsonl"))
    assert others == [want, want]
    fathom("export", "--format", "onnx", "--model", model, "--values", data / "train.parquet", "--out", tmp_path / "onnx")
    session, records = ort.InferenceSession(tmp_path / "onnx/model.onnx"), pq.read_table(data / "test.parquet").to_pylist()
    for some in records, records[:1]:  # the first history is empty
        length = max(len(r["hist_item"]) for r in some)
        inputs = {c: [[r[c]] for r in some] for c in ("item", "kind")} | {c: [r[c] + [None] * (length - len(r[c])) for r in some] for c in LISTS}
        ages = np.array(inputs.pop("hist_age"), np.float32)
        inputs = {c: np.array([["" if v is None else str(v) for v in row] for row in rows], object) for c, rows in inputs.items()}
        assert session.run(None, inputs | {"hist_age": ages})[0] == pytest.approx(want[: len(some)], abs=1e-5)


def test_numpy_finds_the_same_items_and_metrics(fathom, train, data):
    model, result = train("two_tower", "pool")
    items, users = (table(fathom, "embed", "--model", model, "--tower", tower, "--data", data / f"{file}.parquet") for tower, file in [("item", "items"), ("user", "test")])
    ids, records = items["item"].to_numpy(), pd.read_parquet(data / "test.parquet")
    scores, counts = users.to_numpy()[:, 1:] @ items.to_numpy()[:, 1:].T, pd.read_parquet(data / "train.parquet").query("label == 1")["item"].value_counts()
    seen = np.array([np.isin(ids, history[-30:]) for history in records.hist_item])
    found = table(fathom, "recommend", "--model", model, "--catalog", data / "items.parquet", "--data", data / "test.jsonl")
    had = np.array([np.isin(ids, history) for history in records.hist_item])  # the metrics below see only max_values of them
    np.testing.assert_array_equal(found.recommended, ids[np.argsort(np.where(had, 9, -scores))[:, :10]].ravel())
    for prefix, by in ("", scores), ("popularity_", counts.reindex(ids, fill_value=0).to_numpy()):
        open_scores = np.where(seen, -9, by)
        ranks = (open_scores >= open_scores[ids == records[["item"]].to_numpy()][:, None]).sum(1)
        values = result["metrics"]["test"]["tasks"][0]["values"]
        assert (values[prefix + "recall"], values[prefix + "ndcg"]) == pytest.approx((np.mean(ranks <= 10), np.mean((ranks <= 10) / np.log2(1 + ranks))))


def until(condition):
    end = time.monotonic() + 120
    while True:
        with contextlib.suppress(urllib.error.URLError):
            if condition():
                return
        assert time.monotonic() < end
        time.sleep(0.05)


@contextlib.contextmanager
def server(*flags):
    def post(route, body):
        try:
            answer = json.load(urllib.request.urlopen(f"http://{address}/v1/{route}", json.dumps(body).encode()))
            return {name: value for name, value in answer.items() if name != "id"}  # a list that is logged gets a random one
        except urllib.error.HTTPError as refusal:
            return json.load(refusal)

    command = [os.environ["FATHOM"], "serve", "--listen=127.0.0.1:0", "--grpc=127.0.0.1:0", *flags]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert select.select([process.stdout], [], [], 120)[0], "the server is not ready after 120 s"
            address = re.search(r" http=(\S+)", process.stdout.readline())[1]
            until(lambda: post("recommend", {}))
            yield post
        finally:
            process.terminate()


@contextlib.contextmanager
def serving(*flags):
    with server(*flags) as post:
        yield lambda **body: post("recommend", body)


def publish(model, store, name):
    shutil.copytree(model, store / name)
    (store / "link").symlink_to(name)
    (store / "link").rename(store / "newest")


def test_serve_retrieves_and_ranks(fathom, train, data, tmp_path):
    towers, _ = train("two_tower", "pool")
    publish(towers, tmp_path / "store", "000001")
    ranker, _ = train("dnn", "sim")
    catalog, user = tmp_path / "items.csv", {c: pq.read_table(data / "test.parquet")[c][-1].as_py() for c in LISTS}
    pd.read_parquet(data / "items.parquet").to_csv(catalog, index=False)

    def from_files(*flags):
        last = table(fathom, "recommend", "--model", towers, "--catalog", catalog, "--data", data / "test.csv", *flags)[-10:]
        return {"items": [{"item": str(r.recommended), "score": pytest.approx(r.score, abs=1e-9)} for r in last.itertuples()]}

    with serving("--model", tmp_path / "store", "--model", f"ranker={ranker}", "--catalog", catalog, "--force-catalog", "--log-requests", tmp_path / "log", "--log-sample", "1") as ask:
        assert ask(context=user) == from_files()
        assert ask(context=user, rank={"model": "ranker"}) == from_files("--rank", ranker)
        wanted = [hit for hit in ask(context=user, k=300)["items"] if int(hit["item"]) % 7 in (1, 2)]
        assert ask(context=user, k=3, filter={"kind": [1, "2"]}, exclude=[int(wanted[0]["item"])])["items"] == wanted[1:4]
        assert ask(context=user, filter={"kind": 99}, rank={"model": "ranker"}) == {"items": []}
        assert ask(context={"hist_item": [1, 2]})["missing"] == LISTS[1:]
        for body, why in ({"k": 0}, "at least 1"), ({"filter": {"color": 1}}, "color"), ({"top": 3}, "top"), ({"context": user | {"hist_age": [1]}}, "side by side"):
            assert why in ask(**body)["error"]
        catalog.write_text("item,kind\nnew,1\n")
        train("two_tower", "sasrec", "--workdir", tmp_path / "next")
        publish(tmp_path / "next/artifact", tmp_path / "store", "000002")
        until(lambda: [hit["item"] for hit in ask(context=user)["items"]] == ["new"])
    (log,) = (tmp_path / "log/ranker").glob("*.parquet")
    again = table(fathom, "predict", "--model", ranker, "--data", log, "--keep", "fathom_score").astype(np.float32)
    assert len(again) == 100
    assert again.prediction.tolist() == again.fathom_score.tolist()


def test_tasks_and_vectors_in_onnx_runtime(fathom, write_job, tmp_path):
    looks = np.random.default_rng(1).normal(size=(900, 3)).astype(np.float32)
    users = np.array([f"u{i % 9}" for i in range(900)], object)
    columns = {"user": users, "click": looks[:, 0] > 0, "seconds": np.exp(looks[:, 1]), "size": looks.argmax(1)}
    pq.write_table(pa.table(columns | {"look": pa.FixedSizeListArray.from_arrays(looks.ravel(), 3)}), tmp_path / "train.parquet", row_group_size=100)
    tasks = [{"name": "click"}, {"name": "seconds", "type": "regression", "loss": "tweedie"}, {"name": "size", "type": "multiclass", "classes": ["0", "1", "2"]}]
    spec = {"format": "parquet", "train": ["train.parquet"], "holdout": {"valid": 0.3}, "tasks": tasks, "fields": [{"name": "user"}], "dense": [{"name": "look", "size": 3}]}
    fathom("run", write_job(tmp_path / "job.yaml", data=spec, model={"name": "mmoe", "hidden": [8]}, cluster={"shards": 1}), "--workdir", tmp_path / "run")
    want = table(fathom, "predict", "--model", tmp_path / "run/artifact", "--data", tmp_path / "train.parquet").to_numpy()[:, :5]
    fathom("export", "--format", "onnx", "--model", tmp_path / "run/artifact", "--values", tmp_path / "train.parquet", "--out", tmp_path / "onnx")
    got = ort.InferenceSession(tmp_path / "onnx/model.onnx").run(["click", "seconds", "size"], {"user": users[:, None], "look": looks})
    np.testing.assert_allclose(np.column_stack(got), want, rtol=1e-4, atol=1e-5)
