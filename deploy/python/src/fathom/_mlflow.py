"""Loads a model for mlflow.pyfunc. Logged models name this module, so it must keep its name."""

from typing import Any

from ._command import Json
from ._model import Model, load


class _PyFunc:
    """MLflow passes its own arguments to a predict that takes any, so this one takes none."""

    def __init__(self, model: Model, arrays: bool) -> None:
        self.model = model
        self._arrays = arrays

    def predict(self, data: Any) -> Any:
        scores = self.model.predict(data)
        if not self._arrays:
            return scores
        return {name: scores[name].to_numpy() for name in scores.columns} if hasattr(scores, "columns") else scores.to_numpy()


def _load_pyfunc(path: str, model_config: Json | None = None) -> _PyFunc:
    return _PyFunc(load(path), (model_config or {}).get("arrays", False))
