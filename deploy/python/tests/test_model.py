import gc
import io
import json
import multiprocessing
import pickle
import re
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
from fathom._draft import inputs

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
    of_table, of_file = (model.update(data, fail_on_gate=False).hash for data in (clicks, csv))  # the same records again
    assert of_table == of_file == json.loads(again)["model_hash"] != model.hash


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
    with pytest.raises(fathom.InputError, match="nothing says which is positive.*positive_label"):
        fathom.train(clicks.assign(clicked=np.where(clicks.clicked, "red", "blue")), "clicked")
    with pytest.warns(fathom.FathomWarning, match="(?s)positive is .*a guess"):
        fathom.train(clicks.assign(clicked=1 + 3 * clicks.clicked + clicks.user_id % 2), "clicked", types={"price": "drop"}, settings=QUICK)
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
    vectors = model.embeddings({"page": ["p3", "unknown", "p1", "p3"]}, "page")
    assert vectors["page"].to_pylist() == ["p3", "p1"] and len(vectors["vector"][0]) == 4


def test_the_result_of_a_search_can_be_taken_along(clicks, tmp_path):
    noisy = clicks.assign(noise=[f"n{i % 7}" for i in range(len(clicks))])
    noisy.to_parquet(log := tmp_path / "log.parquet")
    small = fathom.train(log, "clicked", settings=QUICK, budget="auto", workdir=tmp_path / "small")
    run = tmp_path / "small/run"
    fields = {field["name"]: field for field in json.loads(cli("search", "explain", run, "-o", "json"))["fields"]}
    assert list(fields) == [field["name"] for field in small.result["fields"]]
    text = cli("search", "explain", run)
    widths = {table["name"].split(".")[0]: table["width"] for table in small.result["budget"]["tables"]}
    for name, field in fields.items():
        assert re.search(rf"(?m)^{name} +{'removed' if field['removed'] else field['dimension']} ", text)
        assert widths.get(name, field["dimension"]) == field["dimension"]


def test_embeddings_have_the_width_of_their_field(clicks, tmp_path):
    clicks.to_parquet(log := tmp_path / "log.parquet")
    narrow = {"embedding": {"min_count": 15, "fields": [{"name": "user_id", "width": 3}]}}
    model = fathom.train(log, "clicked", types={"user_id": "categorical"}, settings=QUICK | narrow)
    cli("embed", "--model", model.path, "--field", "user_id", "--data", log, "--rare", "other", "--out", out := tmp_path / "users.parquet")
    users = pd.read_parquet(out)
    vectors = np.stack(users.vector)
    assert users.user_id[0] == "other" and users.user_id.is_unique and 100 < len(users) < 300
    assert vectors.shape[1] == 3 and vectors[0].all()
    assert np.array_equal(vectors, np.stack(model.embeddings(clicks, "user_id", rare="other").vector))


def test_shrink(model, clicks):
    small = model.shrink("20%")
    smaller = small.shrink("1%")
    assert smaller.size < small.size < model.size / 2 and smaller.hash == small.hash == model.hash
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
    assert len(best.result["trials"]) == 4 and best.result["metric"] == "log_loss"
    assert best.metrics["valid"]["logloss"] <= model.metrics["valid"]["logloss"]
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
    kept = towers.recommend(users, catalog, 2, keep="user_id")
    assert kept.user_id.tolist() == users.user_id.repeat(2).tolist()
    assert towers.recommend(users[:0], catalog, keep="user_id").equals(kept[:0])
    users.to_csv(tmp_path / "users.csv")
    assert towers.recommend(tmp_path / "users.csv", file, 2, keep="user_id")["user_id"].to_pylist() == kept.user_id.astype(str).tolist()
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
    signature = mlflow.models.get_model_info(uri).signature
    assert {c.name: c.type.name for c in signature.inputs} == {"user_id": "long", "page": "string", "price": "double"}
    assert signature.outputs.input_names() == ["prediction"]

    categories = clicks.astype({"page": "category"})  # for which MLflow has no type
    other = fathom.train(categories, settings=QUICK, epochs=1)
    with mlflow.start_run(run.info.run_id):
        uri = other.log_to_mlflow("other")
    both = mlflow.get_run(run.info.run_id).data
    assert both.params["other.train.epochs"] == "1" and both.metrics["test.auc"] == run.data.metrics["test.auc"]
    assert clicks.assign(score=mlflow.pyfunc.load_model(uri).predict(categories)).score.equals(other.predict(clicks))


def test_ordinary_frames_are_scored(model, clicks, tmp_path):
    scores = model.predict(clicks)
    assert model.predict(clicks[:0]).equals(scores[:0]) and len(model.predict([])) == 0
    mixed = clicks.user_id.astype(object).mask(clicks.user_id > 99, clicks.user_id.astype(str))
    assert model.predict(clicks.assign(note=[1, object()] * 2500, user_id=mixed, price=pd.arrays.SparseArray(clicks.price))).equals(scores)
    assert model.predict(clicks, keep=["user_id", "clicked"]).equals(clicks[["user_id", "clicked"]].assign(prediction=scores))
    clicks.to_csv(file := tmp_path / "clicks.csv")
    assert model.predict(file, keep="page").to_pydict() == {"page": clicks.page.tolist(), "prediction": scores.tolist()}


def test_categories_stay_categories(clicks):
    table = clicks.assign(band=pd.cut(clicks.price, 5), price=clicks.price.round(), leak=clicks.clicked * 2).astype("category")
    with pytest.warns(fathom.FathomWarning, match="left out leak"):
        model = fathom.train(table, "clicked", settings=QUICK)
    assert {inputs(model.spec)[name][0]["type"] for name in ("band", "price")} == {"categorical"}
    assert model.predict(table.assign(band=table.band.cat.reorder_categories(table.band.cat.categories[::-1]))).equals(model.predict(table))


def test_weights_and_groups_are_no_features(clicks):
    table = clicks.assign(w=1 + clicks.clicked + np.arange(5000) % 7 / 3)
    model = fathom.train(table, "clicked", weight="w", group="user_id", epochs=1, seed=7, settings=QUICK)
    assert (model.spec["train"]["epochs"], model.spec["train"]["seed"]) == (1, 7)
    updated = model.update(table, fail_on_gate=False)  # the same records again
    assert model.spec["data"]["holdout"]["group"] == updated.spec["data"]["holdout"]["group"] == "user_id"
    for each in (model, updated, fathom.train(table, "clicked", settings=QUICK | {"data": {"weight": "w", "group": "user_id"}})):
        assert (each.spec["data"]["weight"], each.spec["data"]["group"], set(inputs(each.spec))) == ("w", "user_id", {"page", "price"})
        assert each.predict(table[["page", "price"]]).equals(each.predict(table))


def test_a_budget_gives_the_metrics_of_the_small_model(clicks):
    small = fathom.train(clicks, settings=QUICK, budget="50%")
    for split in "valid", "test":
        assert small.metrics[split]["auc"] == small.result["metrics"][split]["auc"] != small.result["full_model_metrics"][split]["auc"]


def test_one_record_of_a_list_cannot_leave_out_a_needed_column(model):
    whole = {"user_id": 3, "page": "p1", "price": 2.5}
    for call in (model.predict, model.explain):
        with pytest.raises(fathom.InputError, match=r'record 2\b.*"page"'):
            call([whole, whole, {"user_id": 3, "pgae": "p1", "price": 2.5}])
    # Training has had records without a price.
    assert model.predict([whole, {"user_id": 3, "page": "p1"}]) == model.predict([whole, whole | {"price": None}])
