"""Logs a model to MLflow, and loads it there as a pyfunc model."""

import contextlib
import importlib.metadata
import re
import time
from collections.abc import Iterator
from typing import Any

import mlflow
from mlflow.entities import Metric

from ._data import Folder
from ._model import REPORT, Model, load


def _leaves(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict):
        for key, member in value.items():
            yield from _leaves(member, f"{path}.{key}" if path else key)
    else:
        yield re.sub(r"[^\w.\- ]", "_", path), value  # MLflow refuses names such as recall@10


def log(model: Model, name: str) -> str:
    """See Model.log_to_mlflow."""
    points = [(epoch["step"], {"curve": epoch.get("valid", {})}) for epoch in model.result.get("epochs", [])]
    points.append((model.result.get("steps", 0), model.metrics))
    now = int(time.time() * 1000)
    metrics = [Metric(key, value, now, step) for step, scores in points for key, value in _leaves(scores) if isinstance(value, int | float)]
    folder = Folder()
    saved = folder.path / "fathom"
    model.save(saved)
    active = mlflow.active_run()
    with contextlib.nullcontext(active) if active else mlflow.start_run() as run:
        mlflow.set_tag("fathom.model_hash", model.hash)
        mlflow.log_params({key: value for key, value in _leaves(model.spec) if key != "data.fields"})
        mlflow.log_dict(model.spec, "spec.json")
        mlflow.MlflowClient().log_batch(run.info.run_id, metrics)
        if (saved / REPORT).exists():
            mlflow.log_artifact(str(saved / REPORT))
        requirement = f"fathom-train=={importlib.metadata.version('fathom-train')}"
        return str(
            mlflow.pyfunc.log_model(name=name, loader_module=__name__, data_path=str(saved), pip_requirements=[requirement]).model_uri
        )


class _PyFunc:
    """MLflow passes its own arguments to a predict that takes any, so this one takes none."""

    def __init__(self, model: Model) -> None:
        self.model = model

    def predict(self, data: Any) -> Any:
        return self.model.predict(data)


def _load_pyfunc(path: str) -> _PyFunc:
    return _PyFunc(load(path))
