"""Inference asks about a suspected leak, unless the caller has chosen the features."""

import numpy as np
import pandas as pd
import pytest

import fathom
from fathom.sklearn import FathomClassifier


def test_a_leak_is_a_question_but_not_in_x() -> None:
    random = np.random.default_rng(1)
    y = random.integers(2, size=1000)
    X = pd.DataFrame({"site": random.choice(list("abc"), 1000), "seconds on page": 100 * y + random.integers(50, size=1000)})
    with pytest.raises(fathom.InputError, match="seconds on page.*`types`"):
        fathom.train(X.assign(clicked=y), "clicked")
    assert FathomClassifier(epochs=2).fit(X, y).feature_importances_[1] > 0.5
