"""The metrics of fathom evaluate are those of scikit-learn, and ONNX Runtime scores a field with a scoring value as fathom does."""

import io

import numpy as np
import onnxruntime as ort
import pandas as pd
import pytest
from sklearn import metrics

TASKS = [{"name": "click"}, {"name": "grade", "type": "regression"}, {"name": "size", "type": "multiclass", "classes": ["L", "M", "S"]}]


def table(seed, n, items):
    r = np.random.default_rng(seed)
    item, position = r.integers(items, size=n), 1 + np.arange(n) % 15
    return pd.DataFrame({
        "request": np.arange(n) // 15, "item": [f"i{i}" for i in item], "position": position, "slot": position,
        "shop": np.array(["north", "<b>south</b>"])[np.arange(n) // 15 % 2], "price": r.random(n).round(3), "w": 1 + np.arange(n) // 15 % 3,
        "click": (r.random(n) < item / 40 / position**0.3).astype(int), "grade": item % 3 + r.integers(2, size=n),
        "size": np.array(["L", "M", "S"])[(item + (r.random(n) < 0.3)) % 3],
        "theirs": (0.05 + item / 50 + r.random(n) / 10).round(2), "guess": (item % 3 + r.normal(size=n)).round(1),
    })  # fmt: skip


def within_groups(part, label, scores):
    aucs, ndcgs = [], []
    for _, g in part.groupby("request"):
        if g[label].nunique() > 1:
            ndcgs.append((metrics.ndcg_score([2.0 ** g[label] - 1], [scores[g.index]], k=10), g.w.mean()))
            aucs.append((metrics.roc_auc_score(g.click, scores[g.index]) if label == "click" else 0, g.w.sum()))
    means = {name: np.average([v for v, _ in each], weights=[w for _, w in each]) for name, each in (("gauc", aucs), ("ndcg", ndcgs))}
    return means if label == "click" else {"ndcg": means["ndcg"]}


def expected(part, task, p):
    w, y = {"sample_weight": part.w}, part[task]
    if task == "size":
        sizes = p.loc[part.index, ["size=L", "size=M", "size=S"]].to_numpy(np.float32)
        likeliest = np.array(["L", "M", "S"])[sizes.argmax(1)]
        return {"log_loss": metrics.log_loss(y, sizes, labels=["L", "M", "S"], **w), "accuracy": metrics.accuracy_score(y, likeliest, **w)}
    scores = p.loc[part.index, task]
    want = within_groups(part, task, scores) | {"mean_prediction": np.average(scores, weights=part.w)}
    if task == "grade":
        return want | {"rmse": metrics.root_mean_squared_error(y, scores, **w), "mae": metrics.mean_absolute_error(y, scores, **w)}
    for name, score in ("precision", metrics.precision_score), ("recall", metrics.recall_score), ("f1", metrics.f1_score):
        want[f"{name}@0.205"] = score(y, scores >= 0.205, zero_division=np.nan, **w)
    return want | {
        "auc": metrics.roc_auc_score(y, scores, **w),
        "average_precision": metrics.average_precision_score(y, scores, **w),
        "log_loss": metrics.log_loss(y, scores, **w),
    }


def test_evaluate_has_the_metrics_of_scikit_learn(fathom, write_job, tmp_path):
    table(1, 3000, 30).to_csv(tmp_path / "train.csv", index=False)
    test = table(2, 1500, 36).assign(third=1 / 3)
    test.to_parquet(tmp_path / "test.parquet")
    fields = [{"name": "position", "scoring_value": "1"}, {"name": "slot", "type": "numeric", "scoring_value": "2"}, {"name": "item"}]
    data = {"format": "csv", "train": ["train.csv"], "weight": "w", "group": "request", "tasks": TASKS, "fields": fields}
    job = write_job(tmp_path / "job.yaml", defaults=2, data=data, model={"name": "shared_bottom"}, train={"epochs": 4, "listwise": 1})
    fathom("run", job, "--workdir", tmp_path / "run", "--page", "off")
    ask = ["--model", tmp_path / "run", "--data", tmp_path / "test.parquet"]
    p = pd.read_csv(io.StringIO(fathom("predict", *ask, output="csv")))
    theirs = pd.DataFrame({"click": test.theirs, "grade": test.guess, "size=L": 1 / 3, "size=M": 1 / 3, "size=S": 1 / 3})
    against = [f"--against-column={column}" for column in ("theirs", "guess", "third", "third", "third")]
    ask += ["--by=shop", "--by=price", "--threshold=0.205", *against]
    found = pd.DataFrame(fathom("evaluate", *ask)["metrics"]).set_index(["task", "by", "segment", "metric"]).sort_index()

    cheap = next(segment for _, _, segment, _ in found.index if segment.startswith("< "))
    new = test["item"].str[1:].astype(int) >= 30
    parts = {("", ""): test, ("shop", "north"): test[test.shop == "north"], ("item", "(new)"): test[new], ("item", "(known)"): test[~new]}
    parts["price", cheap] = test[test.price < float(cheap[2:])]
    for task in "click", "grade", "size":
        for (by, segment), part in parts.items():
            rows = found.loc[task, by, segment]
            assert set(rows.records) == {len(part)}
            for column, scores in ("value", p), ("other", theirs):
                want = expected(part, task, scores)
                assert rows[column][list(want)].to_dict() == pytest.approx(want, rel=1e-5, nan_ok=True), (task, by, segment, column)
    rmse = found.loc["grade", "", "", "rmse"]
    assert rmse.low < rmse.value < rmse.high and rmse.difference_low < rmse.value - rmse.other < rmse.difference_high < 0
    page = fathom("evaluate", *ask, output="html")
    assert "ROC curve" in page and "&lt;b&gt;south" in page and "NaN" not in page

    fathom("export", "--format", "onnx", "--model", tmp_path / "run", "--values", tmp_path / "train.csv", "--out", tmp_path / "onnx")
    session = ort.InferenceSession(tmp_path / "onnx/model.onnx")
    assert session.run(["click"], {"item": test[["item"]].to_numpy(object)})[0] == pytest.approx(p.click, abs=1e-5)
