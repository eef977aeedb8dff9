"""Trains boosted trees on train.npy, with one thread. It prints its times, and scores test.npy."""

import json
import sys
import time
from typing import Any

import catboost
import lightgbm
import numpy as np
import pandas as pd


def table(x: np.ndarray, categories: int) -> pd.DataFrame:
    return pd.DataFrame(x).astype(dict.fromkeys(range(categories), np.int32))


def main(library: str, categories: int, trees: int, **settings: Any) -> None:
    """The first columns after the label are categories."""
    records, ids = np.load("train.npy"), list(range(categories))
    began, clock = time.process_time(), time.monotonic()
    x, y = table(records[:, 1:], categories), records[:, 0]
    if library == "lightgbm":
        model = lightgbm.LGBMClassifier(n_estimators=trees, n_jobs=1, verbose=-1, **settings).fit(x, y, categorical_feature=ids)
    else:
        model = catboost.CatBoostClassifier(trees, cat_features=ids, thread_count=1, verbose=0, allow_writing_files=False, **settings)
        model.fit(x, y)
    print(time.process_time() - began, time.monotonic() - clock, sys.modules[library].__version__)
    np.save("scores.npy", np.asarray(model.predict_proba(table(np.load("test.npy"), categories)))[:, 1])


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
