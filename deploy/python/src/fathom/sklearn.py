"""Estimators for scikit-learn."""

import numbers
from collections.abc import Mapping, Sequence
from typing import Any, Self

import numpy as np
import pyarrow as pa
from numpy.typing import ArrayLike, NDArray
from scipy.sparse import issparse
from sklearn.base import BaseEstimator, ClassifierMixin, RegressorMixin
from sklearn.utils import check_random_state
from sklearn.utils.multiclass import check_classification_targets
from sklearn.utils.validation import check_array, check_consistent_length, check_is_fitted, column_or_1d, validate_data

from . import _data, _sparse
from ._command import LABEL, WEIGHT, InputError, Json, warn
from ._data import Data
from ._draft import SMALL_ROWS, column_of
from ._job import NETWORK, merged, network
from ._training import train

__all__ = ["FathomClassifier", "FathomRegressor"]

NAME_BYTES = 128  # the longest name of a field
# Without a validation split, importance is measured on so many records, and on fewer if that would score more than so many values.
PERMUTED_ROWS, PERMUTED_VALUES = 1000, 10_000_000
LEAST_PROBABILITY = float(np.finfo(np.float32).smallest_subnormal) / 2  # it stands for one that was rounded to 0

EvalSet = tuple[Data, ArrayLike] | Sequence[tuple[Data, ArrayLike]] | None


def _field_names(names: Sequence[str]) -> list[str]:
    """Replace the names that a field cannot have by x0, x1 and so on."""
    usable: dict[str, None] = {}
    for i, name in enumerate(names):
        if not (0 < len(name.encode()) <= NAME_BYTES and name.isprintable()) or name in (LABEL, WEIGHT) or name in usable:
            name = f"x{i}"
            while name in names:
                name += "_"
        usable[name] = None
    return list(usable)


def _weights(weights: ArrayLike | None, y: NDArray[Any]) -> NDArray[np.float64]:
    if weights is None:
        return np.ones(len(y))
    weights = column_or_1d(check_array(weights, ensure_2d=False, dtype=np.float64, ensure_non_negative=True, input_name="sample_weight"))
    check_consistent_length(y, weights)
    return np.asarray(weights)


def _validation(X: Data, eval_set: Any, weights: Any) -> tuple[Data, ArrayLike, ArrayLike | None] | None:
    """Choose the validation split. LightGBM's users often list the training data too, to see their curve."""
    if isinstance(eval_set, tuple) and len(eval_set) == 2 and not isinstance(eval_set[0], tuple):
        eval_set = [eval_set]
    pairs = [] if eval_set is None else list(eval_set)
    weights = [None] * len(pairs) if weights is None else list(weights)
    if len(weights) != len(pairs) or not all(isinstance(pair, tuple | list) and len(pair) == 2 for pair in pairs):
        raise InputError("eval_set must be a list of (X, y) pairs, and eval_sample_weight a list with the weights of each pair")
    others = [(pair[0], pair[1], weight) for pair, weight in zip(pairs, weights, strict=True) if pair[0] is not X]
    if len(others) > 1:
        warn("fathom has one validation split, so only the last pair of eval_set is used")
    return others[-1] if others else None


class _Estimator(BaseEstimator):
    _layout: _sparse.Layout | None = None  # that of a wide sparse matrix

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
        tags.input_tags.sparse = True
        return tags

    def _table(self, X: Data, *, reset: bool) -> pa.Table:
        if reset:
            self._layout = None
        if hasattr(X, "columns") and not self._layout:
            table = _data.to_arrow(validate_data(self, X, reset=reset, skip_check_array=True))
        else:
            X = validate_data(self, X, reset=reset, accept_sparse="csr", ensure_all_finite="allow-nan")
            if reset and issparse(X) and X.shape[1] > _sparse.COLUMNS:
                self._layout = _sparse.Layout.of(X)
            if self._layout:
                table = self._layout.table(X)
                self._columns = table.column_names
                return table
            table = _data.to_arrow(dict(enumerate((X.toarray() if issparse(X) else X).T)))
        if reset:
            self._columns = _field_names(table.column_names if hasattr(self, "feature_names_in_") else [""] * table.num_columns)
        return table.rename_columns(self._columns)

    def _target(self, y: ArrayLike | None, dtype: Any) -> NDArray[Any]:
        if y is None:
            raise InputError(f"{type(self).__name__} requires y to be passed, but the target y is None")
        return np.asarray(column_or_1d(check_array(y, ensure_2d=False, dtype=dtype, input_name="y"), warn=True))

    def _settings(self, rows: int, validated: bool) -> Json:
        seed = self.random_state
        if seed is not None and not isinstance(seed, numbers.Integral):
            seed = check_random_state(seed).randint(2**31 - 1)
        named = network(**{key: getattr(self, key) for key in NETWORK}) | {"train.epochs": self.epochs, "train.seed": seed}
        splits: Json = {"data.holdout": {"valid": self.validation_fraction}}
        if validated:  # users predict their eval_set afterwards, for cross-validation and stacking
            splits = {"data.holdout": None, "train.final_stage": None}
        elif rows < SMALL_ROWS or not self.validation_fraction:
            splits = {"data.holdout": None, "train.restore_best": None, "calibration": None}
        return merged(splits, {path: value for path, value in named.items() if value is not None}, self.settings)

    def _labels(self, y: ArrayLike) -> NDArray[Any]:
        return self._target(y, np.float64)

    def _split(self, table: pa.Table, y: ArrayLike, weights: ArrayLike | None, by_class: NDArray[Any] | None) -> pa.Table:
        """Add the labels and the weights to a table."""
        labels = self._labels(y)
        check_consistent_length(table, labels)
        weighted = _weights(weights, labels) * (1 if by_class is None else by_class[labels])
        if not np.any(weighted):
            raise InputError("every sample weight is zero")
        return table.append_column(LABEL, pa.array(labels)).append_column(WEIGHT, pa.array(weighted))

    def _fit(
        self, table: pa.Table, y: ArrayLike, weights: ArrayLike | None, held: Any, types: Json, by_class: NDArray[Any] | None = None
    ) -> Self:
        table = self._split(table, y, weights, by_class)
        if len(table) < 2:
            raise InputError("fathom cannot learn from 1 sample")
        settings, valid, valid_weights = self._settings(len(table), bool(held)), None, None
        if held:
            valid_X, valid_y, valid_weights = held
            valid = self._split(self._table(valid_X, reset=False), valid_y, valid_weights, by_class)
            if weights is not None and valid_weights is None:  # calibrating on records without weights would undo them
                settings = merged({"calibration": {"method": "none"}}, settings)
        if self._layout:
            types |= dict.fromkeys(self._layout.tags, "categorical")
            settings = merged(self._layout.settings(), settings)
        weight = WEIGHT if any(given is not None for given in (weights, valid_weights, by_class)) else None
        names = dict(zip(getattr(self, "feature_names_in_", self._columns), self._columns, strict=True))
        types |= {names.get(name, name): kind for name, kind in (self.types or {}).items()}
        data = table if weight else table.drop_columns(WEIGHT)
        options: Json = {"budget": self.budget, "progress": False, "_every_column": True}
        if held:  # the caller has chosen the splits, and could not answer a question about late labels
            options["label_delay"] = 0
        self.model_ = train(data, LABEL, valid=valid, weight=weight, types=types, settings=settings, **options)
        losses = self.model_.feature_importance() if self.model_.result.get("feature_importance") else self._permuted(table)
        shares = dict.fromkeys(self._columns, 0.0)
        for path, loss in losses.items():
            shares[column_of(path, shares)] += max(loss, 0)
        by_column = self._layout.spread(shares) if self._layout else np.array(list(shares.values()))
        self.feature_importances_ = by_column / (by_column.sum() or 1)
        return self

    def _permuted(self, table: pa.Table) -> dict[str, float]:
        """Measure how much the squared error on training records grows when a column is shuffled. A run does so only in validation."""
        random, width = np.random.default_rng(0), len(self._columns)
        size = min(PERMUTED_ROWS, max(PERMUTED_VALUES // width**2, 10))
        weights = table[WEIGHT].to_numpy()
        rows, donors = random.choice(len(table), (2, size), p=weights / weights.sum())
        # The first block of records is unchanged, and each further one has one column from the donors.
        blocks = np.arange(-1, width)[:, None]
        mixed = pa.table({name: table[name].take(np.where(blocks == i, donors, rows).ravel()) for i, name in enumerate(self._columns)})
        scores = self.model_._ask("predict", mixed, quiet=True, output="arrow")
        self.model_.close()  # a grid search would keep a process for every fit
        labels = table[LABEL].to_numpy()[rows]
        truths = [labels] if scores.num_columns == 1 else [labels == code for code in range(scores.num_columns)]
        errors = np.mean([(p.to_numpy().reshape(-1, size) - y) ** 2 for p, y in zip(scores.columns, truths, strict=True)], axis=(0, 2))
        return dict(zip(self._columns, errors[1:] - errors[0], strict=True))

    def _predict(self, X: Data) -> Any:
        check_is_fitted(self, "model_")
        return self.model_.predict(self._table(X, reset=False), allow_empty="*")  # the interface has no place for that option


class FathomClassifier(ClassifierMixin, _Estimator):
    """A classifier for two or more classes. After `fit`, `model_` is the `fathom.Model`.

    The columns of a DataFrame need no encoding. Those of an array are named x0, x1 and so on.
    """

    class_weight: Mapping[Any, float] | str | None = None  # older pickles lack it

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
        class_weight: Mapping[Any, float] | str | None = None,
    ) -> None:
        """Store the parameters of `FathomRegressor`, and `class_weight`: "balanced", or a factor for the weights of some classes."""
        super().__init__(
            model=model,
            embedding_dim=embedding_dim,
            hidden=hidden,
            dropout=dropout,
            epochs=epochs,
            batch_size=batch_size,
            learning_rate=learning_rate,
            validation_fraction=validation_fraction,
            budget=budget,
            types=types,
            settings=settings,
            random_state=random_state,
        )
        self.class_weight = class_weight

    def fit(
        self,
        X: Data,
        y: ArrayLike,
        sample_weight: ArrayLike | None = None,
        *,
        eval_set: EvalSet = None,
        eval_sample_weight: Sequence[ArrayLike | None] | None = None,
    ) -> Self:
        """Train a model. `eval_set` is the validation split, as [(X, y)], and `eval_sample_weight` has its weights, as [weights]."""
        table, y = self._table(X, reset=True), self._target(y, None)
        check_classification_targets(y)
        self.classes_, codes = np.unique(y, return_inverse=True)
        if len(self.classes_) < 2:
            raise InputError("y has only one class, and a classifier needs at least two")
        types = {} if len(self.classes_) == 2 else {LABEL: "categorical"}
        totals = np.bincount(codes, _weights(sample_weight, codes))
        if np.count_nonzero(totals) == 1:
            raise InputError("only one class has a sample_weight above 0, and a classifier needs at least two")
        by_class = self._class_weights(totals)
        return self._fit(table, y, sample_weight, _validation(X, eval_set, eval_sample_weight), types, by_class)

    def _class_weights(self, totals: NDArray[Any]) -> NDArray[Any] | None:
        if self.class_weight is None:
            return None
        if self.class_weight == "balanced":  # compute_class_weight takes sample weights only from scikit-learn 1.7 on
            return np.asarray(totals.mean() / np.where(totals > 0, totals, np.inf))
        classes = self.classes_.tolist()
        # A fold may lack a class that has a weight, so an unknown class is a mistake only if another has none.
        if not isinstance(self.class_weight, Mapping) or set(self.class_weight) - set(classes) and set(classes) - set(self.class_weight):
            raise InputError(f'class_weight is {self.class_weight!r}: give "balanced", or a dictionary whose keys are among {classes[:20]}')
        return np.array([self.class_weight.get(name, 1) for name in classes], dtype=np.float64)

    def _labels(self, y: ArrayLike) -> NDArray[Any]:
        """Number the classes, so that no name can be taken for a missing value."""
        y = self._target(y, None)
        if unknown := set(np.unique(y).tolist()) - set(self.classes_.tolist()):
            raise InputError(f"eval_set has classes that y lacks: {sorted(unknown)[:20]}")
        return np.asarray(np.searchsorted(self.classes_, y))

    def _settings(self, rows: int, validated: bool) -> Json:
        classes = [str(code) for code in range(len(self.classes_))]  # init sees only a sample, which may lack a rare one
        return merged({"data.tasks[0].classes": classes} if len(classes) > 2 else {}, super()._settings(rows, validated))

    def predict_proba(self, X: Data) -> NDArray[np.float64]:
        """Return the probability of each class, in the order of `classes_`."""
        scores = self._predict(X)
        if len(self.classes_) == 2:
            positive = np.asarray(scores, dtype=np.float64)
            return np.column_stack([1 - positive, positive])
        shares = np.column_stack([np.asarray(scores[f"{LABEL}={code}"], dtype=np.float64) for code in range(len(self.classes_))])
        return np.asarray(shares / shares.sum(axis=1, keepdims=True))  # in float32 they add up to 1 only roughly

    def decision_function(self, X: Data) -> NDArray[np.float64]:
        """Return the logit of the second class, or with more than two classes the logarithm of each one's probability."""
        logs = np.log(np.maximum(self.predict_proba(X), LEAST_PROBABILITY))
        return np.asarray(logs[:, 1] - logs[:, 0] if len(self.classes_) == 2 else logs)

    def predict(self, X: Data) -> NDArray[Any]:
        """Return the most probable class."""
        best = self.predict_proba(X).argmax(axis=1)
        return np.asarray(self.classes_[best])


class FathomRegressor(RegressorMixin, _Estimator):
    """A regressor. It reads its data like `FathomClassifier`."""

    def fit(
        self,
        X: Data,
        y: ArrayLike,
        sample_weight: ArrayLike | None = None,
        *,
        eval_set: EvalSet = None,
        eval_sample_weight: Sequence[ArrayLike | None] | None = None,
    ) -> Self:
        """Train a model. `eval_set` is the validation split, as [(X, y)], and `eval_sample_weight` has its weights, as [weights]."""
        return self._fit(self._table(X, reset=True), y, sample_weight, _validation(X, eval_set, eval_sample_weight), {LABEL: "numeric"})

    def predict(self, X: Data) -> NDArray[np.float64]:
        """Return the predicted values."""
        return np.asarray(self._predict(X), dtype=np.float64)
