"""Logs a saved model to MLflow."""

import contextlib
import importlib.metadata
import re
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import mlflow
from mlflow.entities import Metric
from mlflow.models import ModelSignature
from mlflow.types.schema import AnyType, ColSpec, Schema

from ._command import Json
from ._draft import column_of, inputs
from ._running import REPORT

HASH_TAG = "fathom.model_hash"
# The column types of MLflow, by patterns for those of Arrow.
TYPES = {r"int\d+|uint(8|16|32)": "long", "float|double": "double", "(large_)?string": "string", "bool": "boolean"}


def _leaves(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    if isinstance(value, dict):
        for key, member in value.items():
            yield from _leaves(member, f"{path}.{key}" if path else key)
    else:
        yield re.sub(r"[^\w.\- ]", "_", path), value  # MLflow refuses names such as recall@10


def interface(spec: Json, dtypes: Mapping[str, str], outputs: Sequence[str]) -> Json:
    """Return the arguments of log_model that describe a model's inputs and outputs.

    MLflow drops the index of a column of the type "any". So if one input needs that type all get it, or their rows would not match,
    and the results are arrays, which pandas cannot align with the wrong rows.
    """
    names = dict.fromkeys(column_of(path, dtypes) for path, fields in inputs(spec).items() if "scoring_value" not in fields[0])
    events = spec["data"].get("events")
    if events:  # the ids stand for all other columns, so none is required
        names = dict.fromkeys([events["user"], events["item"], *names])
    types = {name: kind for name in names for pattern, kind in TYPES.items() if re.fullmatch(pattern, dtypes.get(name, ""))}
    typed = len(types) == len(names)
    # Without dtypes, device.os may be a column or a member of a struct.
    unsure = {part for name in names if "." in name and name not in dtypes for part in (name, name.split(".")[0])}
    optional = set(names) | unsure if events else unsure
    columns = [ColSpec(types[name] if typed else AnyType(), name, name not in optional) for name in names | dict.fromkeys(sorted(unsure))]
    signature = ModelSignature(Schema([*columns]), Schema([ColSpec("float", name) for name in outputs]))
    return {"signature": signature, "model_config": {"arrays": not typed}}


def _requirement() -> str:
    try:
        return f"fathom-train=={importlib.metadata.version('fathom-train')}"
    except importlib.metadata.PackageNotFoundError:  # imported from a source tree, which has no version
        return "fathom-train"


def log(saved: Path, name: str, model_hash: str, spec: Json, result: Json, scores: Json, options: Json) -> str:
    """See Model.log_to_mlflow."""
    points = [(epoch["step"], {"curve": epoch.get("valid", {})}) for epoch in result.get("epochs", [])]
    points.append((result.get("steps", 0), scores))
    spec_only = spec | {"data": {key: value for key, value in spec["data"].items() if key != "fields"}}
    active, now = mlflow.active_run(), int(time.time() * 1000)
    with contextlib.nullcontext(active) if active else mlflow.start_run() as run:
        # A run's parameters cannot change, so the keys of a further model begin with its name.
        taken, prefix, tries = mlflow.get_run(run.info.run_id).data.params, "", 0
        while any(key in taken for key, _ in _leaves(spec_only, prefix)):
            prefix = name if (tries := tries + 1) == 1 else f"{name}-{tries}"
        mlflow.set_tags(dict(_leaves({HASH_TAG: model_hash}, prefix)))
        mlflow.log_params(dict(_leaves(spec_only, prefix)))
        metrics = [Metric(key, v, now, step) for step, point in points for key, v in _leaves(point, prefix) if isinstance(v, int | float)]
        mlflow.MlflowClient().log_batch(run.info.run_id, metrics)
        mlflow.log_dict(spec, str(Path(prefix, "spec.json")))
        if (saved / REPORT).exists():
            mlflow.log_artifact(str(saved / REPORT), prefix or None)
        options = {"pip_requirements": [_requirement()]} | options
        return str(mlflow.pyfunc.log_model(name=name, loader_module="fathom._mlflow", data_path=str(saved), **options).model_uri)
