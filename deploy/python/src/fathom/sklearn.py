"""Estimators for scikit-learn."""

import numbers
from collections.abc import Mapping
from typing import Any, Self

import numpy as np
import pyarrow as pa
from numpy.typing import ArrayLike, NDArray
from sklearn.base import BaseEstimator, ClassifierMixin, RegressorMixin
from sklearn.utils import check_random_state
from sklearn.utils.multiclass import check_classification_targets
from sklearn.utils.validation import check_array, check_consistent_length, check_is_fitted, column_or_1d, validate_data

from . import _data
from ._command import InputError, Json
from ._data import Data
from ._job import merged
from ._training import train

__all__ = ["FathomClassifier", "FathomRegressor"]

LABEL, WEIGHT = "fathom_label", "fathom_weight"
# With fewer records, neither a validation split nor the guesses of init mean much.
SMALL_ROWS = 500


def _measures(column: pa.ChunkedArray) -> bool:
    """Report whether a column is surely a number. Otherwise init decides, because whole numbers may be ids."""
    if not (pa.types.is_floating(column.type) or pa.types.is_integer(column.type)) or column.null_count == len(column):
        return False
    return len(column) < SMALL_ROWS or bool(np.any(column.drop_null().to_numpy() % 1))


class _Estimator(BaseEstimator):
    def __init__(
        self,
        *,
        model: str | None = None,
        embedding_dim: int | None = None,
        hidden: tuple[int, ...] | None = None,
        dropout: float | None = None,
        epochs: int | None = None,
        batch_size: int | None = None,
        learning_rate: float | None = None,
        validation_fraction: float = 0.1,
        budget: str | None = None,
        types: Mapping[str, str] | None = None,
        settings: Mapping[str, Any] | None = None,
        random_state: Any = None,
    ) -> None:
        """Store the parameters. None is fathom's default, also for `random_state`, so fitting is always deterministic.

        `validation_fraction` of the records are held out at random for early stopping and calibration, if there are at least 500.
        A `learning_rate` replaces the default optimizer by Adam. `budget`, `types` and `settings` are those of `fathom.train`.
        The others are settings of the job with the same names.
        """
        self.model = model
        self.embedding_dim = embedding_dim
        self.hidden = hidden
        self.dropout = dropout
        self.epochs = epochs
        self.batch_size = batch_size
        self.learning_rate = learning_rate
        self.validation_fraction = validation_fraction
        self.budget = budget
        self.types = types
        self.settings = settings
        self.random_state = random_state

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.allow_nan = True
        return tags

    def _table(self, X: Data, *, reset: bool) -> pa.Table:
        if hasattr(X, "columns"):
            table = _data.to_arrow(validate_data(self, X, reset=reset, skip_check_array=True))
        else:
            X = validate_data(self, X, reset=reset, ensure_all_finite="allow-nan")
            table = _data.to_arrow(dict(enumerate(X.T)))
        if reset:
            self._columns = table.column_names if hasattr(self, "feature_names_in_") else [f"x{i}" for i in range(table.num_columns)]
        return table.rename_columns(self._columns)

    def _target(self, y: ArrayLike | None, dtype: Any) -> NDArray[Any]:
        if y is None:
            raise InputError(f"{type(self).__name__} requires y to be passed, but the target y is None")
        return np.asarray(column_or_1d(check_array(y, ensure_2d=False, dtype=dtype, input_name="y"), warn=True))

    def _settings(self, rows: int) -> Json:
        seed = self.random_state
        if seed is not None and not isinstance(seed, numbers.Integral):
            seed = check_random_state(seed).randint(2**31 - 1)
        adam = None if self.learning_rate is None else {"name": "adam", "learning_rate": self.learning_rate}
        named = merged(
            {"model": {"name": self.model, "embedding_dim": self.embedding_dim, "hidden": self.hidden, "dropout": self.dropout}},
            {"train": {"epochs": self.epochs, "batch_size": self.batch_size, "seed": seed}},
            {"train.optimizer": adam, "train.dense_optimizer": adam},
        )
        splits: Json = {"data.holdout": {"valid": self.validation_fraction}}
        if rows < SMALL_ROWS or not self.validation_fraction:
            splits = {"data.holdout": None, "train.restore_best": None, "calibration": None}
        return merged(splits, {path: value for path, value in named.items() if value is not None}, self.settings)

    def _fit(self, table: pa.Table, y: NDArray[Any], weights: ArrayLike | None, types: Json) -> Self:
        check_consistent_length(table, y)
        if len(y) < 2:
            raise InputError("fathom cannot learn from 1 sample")
        types |= {name: "numeric" for name in self._columns if _measures(table[name])}
        settings = self._settings(len(y))
        table = table.append_column(LABEL, pa.array(y))
        if weights is not None:
            weights = column_or_1d(check_array(weights, ensure_2d=False, dtype=np.float64, input_name="sample_weight"))
            check_consistent_length(y, weights)
            if not np.any(weights):
                raise InputError("every sample weight is zero")
            table = table.append_column(WEIGHT, pa.array(weights))
            types[WEIGHT], settings["data.weight"] = "drop", WEIGHT
        self.model_ = train(table, LABEL, types=types | dict(self.types or {}), settings=settings, budget=self.budget, progress=False)
        return self

    def _predict(self, X: Data) -> Any:
        check_is_fitted(self, "model_")
        return self.model_.predict(self._table(X, reset=False))


class FathomClassifier(ClassifierMixin, _Estimator):
    """A classifier for two or more classes. After `fit`, `model_` is the `fathom.Model`.

    The columns of a DataFrame need no encoding. Those of an array are named x0, x1 and so on.
    """

    def fit(self, X: Data, y: ArrayLike, sample_weight: ArrayLike | None = None) -> Self:
        """Train a model."""
        table, y = self._table(X, reset=True), self._target(y, None)
        check_classification_targets(y)
        self.classes_, codes = np.unique(y, return_inverse=True)
        if len(self.classes_) < 2:
            raise InputError("y has only one class, and a classifier needs at least two")
        return self._fit(table, codes, sample_weight, {} if len(self.classes_) == 2 else {LABEL: "categorical"})

    def _settings(self, rows: int) -> Json:
        classes = [str(code) for code in range(len(self.classes_))]  # init sees only a sample, which may lack a rare one
        return merged({"data.tasks[0].classes": classes} if len(classes) > 2 else {}, super()._settings(rows))

    def predict_proba(self, X: Data) -> NDArray[np.float64]:
        """Return the probability of each class, in the order of `classes_`."""
        scores = self._predict(X)
        if len(self.classes_) == 2:
            positive = np.asarray(scores, dtype=np.float64)
            return np.column_stack([1 - positive, positive])
        shares = np.column_stack([np.asarray(scores[f"{LABEL}={code}"], dtype=np.float64) for code in range(len(self.classes_))])
        return np.asarray(shares / shares.sum(axis=1, keepdims=True))  # in float32 they add up to 1 only roughly

    def predict(self, X: Data) -> NDArray[Any]:
        """Return the most probable class."""
        best = self.predict_proba(X).argmax(axis=1)
        return np.asarray(self.classes_[best])


class FathomRegressor(RegressorMixin, _Estimator):
    """A regressor. It reads its data like `FathomClassifier`."""

    def fit(self, X: Data, y: ArrayLike, sample_weight: ArrayLike | None = None) -> Self:
        """Train a model."""
        return self._fit(self._table(X, reset=True), self._target(y, np.float64), sample_weight, {LABEL: "numeric"})

    def predict(self, X: Data) -> NDArray[np.float64]:
        """Return the predicted values."""
        return np.asarray(self._predict(X), dtype=np.float64)
