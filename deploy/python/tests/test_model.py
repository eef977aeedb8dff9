import gc
import io
import json
import multiprocessing
import pickle
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import onnxruntime
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from conftest import QUICK, cli, serving
from sklearn.metrics import roc_auc_score

import fathom

SETS = ["--set=spec.train.epochs=2", "--set=spec.model.hidden=[16]", "--set=spec.model.embedding_dim=4"]


def test_the_command_line_gives_the_same_models_and_scores(model, clicks, tmp_path):
    csv, job, run = tmp_path / "clicks, all.csv", tmp_path / "job.yaml", tmp_path / "run"
    clicks.to_csv(csv, index=False)
    cli("init", csv, "--out", job)
    result = json.loads(cli("run", job, *SETS, "--workdir", run, "-o", "json"))
    assert model.hash == result["model_hash"] == fathom.load(run).hash
    assert model.metrics["test"]["auc"] == result["metrics"]["test"]["auc"] > 0.75
    assert result["versions"]["fathom"] == fathom.version()
    assert fathom.train(csv, settings=QUICK).hash == fathom.train(clicks, job=job, settings=QUICK).hash == model.hash
    scores = pd.read_csv(io.StringIO(cli("predict", "--model", run / "artifact", "--data", csv)), dtype="float32")
    assert model.predict(clicks).tolist() == model.predict(csv).to_pylist() == scores.iloc[:, 0].tolist()

    again = cli("run", job, *SETS, "--set=spec.data.holdout={valid: 0.1}", "--from", run, "--workdir", tmp_path / "2", "-o", "json")
    assert model.update(clicks).hash == model.update(csv).hash == json.loads(again)["model_hash"] != model.hash


@pytest.mark.parametrize(
    "convert, kind",
    [
        (lambda f: f.astype({"page": "category", "user_id": "Int32"}), pd.Series),
        (pl.from_pandas, pl.Series),
        (lambda f: pl.from_pandas(f).lazy().cast({"page": pl.Categorical}), pl.Series),
        (lambda f: pa.Table.from_pandas(f, preserve_index=False).to_reader(700), pa.ChunkedArray),
        (lambda f: f.to_dict("records"), pa.ChunkedArray),
    ],
)
def test_every_kind_of_table(model, clicks, convert, kind):
    assert fathom.train(convert(clicks), settings=QUICK).hash == model.hash
    scores = model.predict(convert(clicks))
    assert isinstance(scores, kind) and np.array_equal(np.asarray(scores), model.predict(clicks))


def test_predictions_follow_the_rows_from_one_process(model, clicks):
    scores = model.predict(clicks)
    process = model._resident._process
    samples = [clicks.sample(n, random_state=n).iloc[:, ::-1] for n in range(1, 12)]
    with ThreadPoolExecutor(4) as pool:
        for sample, got in zip(samples, pool.map(model.predict, samples), strict=True):
            assert got.equals(scores[sample.index])
    with pytest.raises(fathom.InputError, match="page"):
        model.predict(clicks.drop(columns="page"))
    fork = multiprocessing.get_context("fork").Process(target=lambda: np.testing.assert_array_equal(model.predict(clicks), scores))
    fork.start()
    fork.join()
    assert fork.exitcode == 0
    assert model.predict(clicks).equals(scores) and model._resident._process is process
    process.kill()
    process.wait()
    assert model.predict(clicks).equals(scores)


def test_saved_and_pickled_models_outlive_the_original(clicks, tmp_path):
    model = fathom.train(clicks, settings=QUICK)
    daily = QUICK | {"data.holdout": {"valid": 0.1}}
    scores, pickled = model.predict(clicks), pickle.dumps(model)
    updated = fathom.train(clicks[:900], job=model.path.parents[1] / "job.yaml", settings=daily, warm_start=model.path).hash
    model.save(tmp_path / "saved")
    with pytest.raises(fathom.InputError, match="does not exist yet"):
        model.save(tmp_path / "saved")
    path, process = model.path, model._resident._process
    del model
    gc.collect()
    assert not path.exists() and process.poll() is not None
    for copy in (pickle.loads(pickled), fathom.load(tmp_path / "saved")):
        assert copy.predict(clicks).equals(scores) and copy.update(clicks[:900]).hash == updated
        assert "&lt;svg" in copy._repr_html_()


def test_errors_have_the_message_of_fathom(clicks, tmp_path):
    for data, options, message in [
        (clicks, {"label": "click"}, "clicked"),
        (clicks, {"settings": {"train.epoch": 1}}, "did you mean epochs"),
        (clicks, {"wrokers": 2}, "wrokers"),
        (clicks, {"job": tmp_path / "absent.yaml"}, "absent.yaml"),
        (clicks.to_numpy(), {}, "named columns"),
        (pd.DataFrame({"mixed": [1, "a"], "y": [0, 1]}), {}, "column 'mixed'"),
        (tmp_path / "absent.csv", {}, "no such file"),
    ]:
        with pytest.raises(fathom.InputError, match=message):
            fathom.train(data, workdir=tmp_path / "same", **options)
    with pytest.raises(fathom.InputError, match="manifest"):
        fathom.load(tmp_path)


@pytest.mark.filterwarnings("error:(?s).*(numbers|held out|left out price):fathom.FathomWarning")
def test_what_looks_wrong_is_a_warning(clicks):
    with pytest.warns(fathom.FathomWarning, match="(?s)positive is .*a guess"):
        fathom.train(clicks.assign(clicked=np.where(clicks.clicked, "red", "blue")), "clicked", types={"price": "drop"}, settings=QUICK)
    with pytest.warns(fathom.FathomWarning, match="left out leak"):
        model = fathom.train(clicks.assign(leak=clicks.clicked * 2), "clicked", settings=QUICK)
    with pytest.warns(fathom.FathomWarning, match="page 100%"):
        model.predict(clicks.assign(page="other"))


def test_tasks_have_a_column_each(clicks):
    model = fathom.train(clicks.assign(size=np.where(clicks.user_id % 3, clicks.page.str[:2], "none")), ["clicked", "size"], settings=QUICK)
    scores = model.predict(clicks)
    assert roc_auc_score(clicks.clicked, scores.pop("clicked")) > 0.75
    assert "size=none" in scores and scores.index.equals(clicks.index) and np.allclose(scores.sum(axis=1), 1)


def test_importance_and_embeddings(model, clicks):
    assert list(model.feature_importance())[:2] == list(model.feature_importance(clicks))[:2] == ["page", "price"]
    vectors = model.embeddings({"page": ["p3", "unknown", "p1"]}, "page")
    assert vectors["page"].to_pylist() == ["p3", "p1"] and len(vectors["vector"][0]) == 4


def test_shrink(model, clicks):
    small = model.shrink("20%")
    smaller = small.shrink("1%")
    assert smaller.size < small.size < model.size / 2 and smaller.hash == small.hash
    assert roc_auc_score(clicks.clicked, smaller.predict(clicks)) > 0.75
    assert small.update(clicks[:900]).size < model.size / 2


def test_onnx_runtime_agrees(model, clicks, tmp_path):
    model.export(tmp_path / "onnx", format="onnx", values=clicks)
    runtime, rows = onnxruntime.InferenceSession(tmp_path / "onnx" / "model.onnx"), clicks[1:40]
    types = {"tensor(string)": str, "tensor(float)": "float32", "tensor(double)": "float64"}
    inputs = {i.name: rows[i.name].to_numpy().astype(types[i.type]).reshape(-1, *[1] * (len(i.shape) - 1)) for i in runtime.get_inputs()}
    assert np.allclose(runtime.run(None, inputs)[0].ravel(), model.predict(rows), atol=1e-5)


def test_tune(model, clicks):
    best = model.tune(trials=4)
    assert len(best.result["trials"]) == 4 and best.metrics["valid"]["auc"] >= model.metrics["valid"]["auc"]
    assert pickle.loads(pickle.dumps(best)).predict(clicks).equals(best.predict(clicks))
    single = fathom.tune(clicks, settings=QUICK, trials=4, ensemble=1)
    assert single.hash == best.result["best"]["model_hash"] != single.update(clicks[:900]).hash


def test_recommendations_equal_those_of_the_server(model, clicks, tmp_path):
    catalog, users = clicks[["page", "price"]].dropna().drop_duplicates("page"), clicks[["user_id"]][:3]
    task = {"name": "next", "type": "retrieval", "column": "clicked", "item": ["page"]}
    job = {"data": {"tasks": [task], "fields": [{"name": "user_id"}, {"name": "page"}]}, "model": {"name": "two_tower"}}
    towers = fathom.train(clicks, job=job, catalog=catalog, settings={"train.epochs": 2})
    found = towers.recommend(users, catalog, 4, exclude=["p1"])
    catalog.to_csv(file := tmp_path / "catalog.csv", index=False)
    with serving("--model", towers.path, "--catalog", file) as server:
        served = fathom.Client(f"http://{server['http']}").recommend(users.iloc[2], 4, exclude=["p1"])
    assert found[found.row == 2].item.tolist() == [item["item"] for item in served] and len(found) == 12
    assert set(towers.recommend(users, file, filter={"page": ["p2", "p5"]}, rank=model).item) == {"p2", "p5"}
    catalog[:2].to_csv(file, index=False)
    assert set(towers.recommend(users, file).item) == set(towers.recommend(users, catalog[:2]).item) == set(catalog.page[:2])
    assert np.allclose(np.linalg.norm(np.stack(towers.embeddings(catalog, tower="item").vector), axis=1), 1)


def test_client_with_mutual_tls(model, clicks, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    cli("certs", "create", "--ca=ca", "--cluster=shop")
    cli("certs", "issue", "serve", "serve", "--ca=ca", "--host=127.0.0.1")
    cli("certs", "issue", "client", "ads", "--ca=ca")
    with serving("--model", model.path, "--credentials=serve") as server:
        client, rows = fathom.Client(f"https://{server['http']}", credentials="ads"), clicks[:60]
        assert np.array_equal(np.float32(client.predict(rows)), model.predict(rows))
        assert client.predict([{"page": "p1"}], {"user_id": np.int64(4)}) == client.predict([{"page": "p1", "user_id": 4}])
        with pytest.raises(fathom.InputError, match="price"):
            client.predict([{"price": "cheap"}])
    with pytest.raises(fathom.FathomError, match="does not answer"):
        client.predict(rows)


def test_mlflow(model, clicks, tmp_path, monkeypatch):
    import mlflow

    monkeypatch.chdir(tmp_path)
    mlflow.set_tracking_uri(f"sqlite:///{tmp_path}/runs.db")
    uri = model.log_to_mlflow()
    run = mlflow.last_active_run()
    assert run.data.params["train.epochs"] == "2" and run.data.metrics["test.auc"] == model.metrics["test"]["auc"]
    curve = mlflow.MlflowClient().get_metric_history(run.info.run_id, "curve.auc")
    assert sorted((p.step, p.value) for p in curve) == [(e["step"], e["valid"]["auc"]) for e in model.result["epochs"]]
    assert mlflow.pyfunc.load_model(uri).predict(clicks).equals(model.predict(clicks))
