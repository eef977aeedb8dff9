"""Weighted metrics are those of scikit-learn, in a run and in predict."""

import io

import numpy as np
import onnxruntime as ort
import pandas as pd
import pytest
from sklearn import metrics

CLASSES = ["Low", "N/A", "None"]
TASKS = [{"name": "size", "type": "multiclass", "classes": CLASSES}, {"name": "amount", "type": "regression"}, {"name": "label"}]


def table(seed, n):
    r = np.random.default_rng(seed)
    item = r.integers(30, size=n)
    label = r.random(n) < item / 40
    return pd.DataFrame({
        "user": r.integers(20, size=n), "item": [f"i{i}" for i in item], "label": label.astype(int), "amount": item + r.integers(9, size=n),
        "size": np.array(CLASSES)[(item + (r.random(n) < 0.3)) % 3], "w": r.integers(5, size=n) * (1 + 7 * label) / 4096,
    })  # fmt: skip


@pytest.mark.parametrize("tasks", [[], TASKS, TASKS[1:]], ids=["binary", "classes first", "amount first"])
def test_weighted_metrics_are_those_of_scikit_learn(fathom, write_job, tmp_path, tasks):
    table(1, 2000).to_csv(tmp_path / "train.csv", index=False)
    test = table(2, 3000)
    test.to_csv(tmp_path / "test.csv", index=False)
    data = {"format": "csv", "train": ["train.csv"], "test": ["test.csv"], "holdout": {"valid": 0.2}, "weight": "w", "group": "user",
            "fields": [{"name": "item", "statistic": "target"}]} | ({"tasks": tasks} if tasks else {})  # fmt: skip
    job = write_job(tmp_path / "job.yaml", defaults=2, data=data, model={"name": "shared_bottom" if tasks else "dnn"}, train={"epochs": 4})
    reported = fathom("run", job, "--workdir", tmp_path / "run", "--page", "off")["metrics"]["test"]
    ask = ["predict", "--model", tmp_path / "run/artifact", "--data", tmp_path / "test.csv"]
    p = pd.read_csv(io.StringIO(fathom(*ask, output="csv")))
    click, w = p["label" if tasks else "prediction"], {"sample_weight": test.w}

    groups = [(metrics.roc_auc_score(g.label, click[g.index], sample_weight=g.w), g.w.sum()) for _, g in test.groupby("user")]
    want = {"label": {
        "auc": metrics.roc_auc_score(test.label, click, **w), "logloss": metrics.log_loss(test.label, click, **w),
        "gauc": sum(auc * weight for auc, weight in groups) / test.w.sum(),
        "mean_label": np.average(test.label, weights=test.w), "mean_prediction": np.average(click, weights=test.w),
    }}  # fmt: skip
    if tasks:
        want["amount"] = {"rmse": metrics.root_mean_squared_error(test.amount, p.amount, **w), "mae": metrics.mean_absolute_error(test.amount, p.amount, **w)}
    if tasks == TASKS:
        sizes = p[[f"size={c}" for c in CLASSES]].to_numpy(np.float32)
        want["size"] = {"logloss": metrics.log_loss(test["size"], sizes, **w), "accuracy": metrics.accuracy_score(test["size"], np.array(CLASSES)[sizes.argmax(1)], **w)}
        assert want["size"]["accuracy"] > 0.65  # the statistic tells all classes apart
    elif tasks:
        assert want["amount"]["rmse"] < 3  # and more than whether an amount is above the mean
    for scores in (reported, fathom(*ask)):
        for task in scores.get("tasks", [scores]):
            wanted, got = want[task.get("task", "label")], task | task.get("values", {})
            assert {name: got[name] for name in wanted} == pytest.approx(wanted, rel=1e-6)

    fathom("export", "--format", "onnx", "--model", tmp_path / "run/artifact", "--values", tmp_path / "train.csv", "--out", tmp_path / "onnx")
    session = ort.InferenceSession(tmp_path / "onnx/model.onnx")
    assert session.run([click.name], {"item": test[["item"]].to_numpy(object)})[0] == pytest.approx(click, abs=1e-5)
