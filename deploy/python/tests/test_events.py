"""A recommender from an event log."""

import numpy as np
import pandas as pd
import pytest
from conftest import serving

import fathom


def log(day: int) -> pd.DataFrame:
    """Each user keeps to one of five aisles, and each day brings new users."""
    random, n = np.random.default_rng(day), 3000
    user = random.integers(200, size=n) + 20 * day
    time = pd.Timestamp("2026-01-01") + pd.to_timedelta(86400 * day + np.arange(n), unit="s")
    return pd.DataFrame({"who": user, "item": user % 5 * 20 + random.integers(20, size=n), "time": time})


def test_an_event_log_becomes_a_recommender() -> None:
    catalog = pd.DataFrame({"item": range(100), "aisle": [f"a{i // 20}" for i in range(100)]})
    model = fathom.train(log(0), catalog=catalog, columns={"user": "who"}, epochs=4)
    best = model.recommend([7, 215]).to_pandas()
    own = best.item[:10].tolist()
    assert best.known_user.tolist() == [True] * 10 + [False] * 10
    assert {int(item) // 20 for item in own} == {2}
    assert all(model.update(log(1)).recommend([7, 215])["known_user"].to_pylist())
    with serving("--model", model.path) as ready:
        client = fathom.Client(f"http://{ready['http']}")
        assert [x["item"] for x in client.recommend(7)] == own
        assert [x["item"] for x in client.recommend(215, events=[{"item": 3}], seen="only")] == ["3"]
        assert [x["item"] for x in client.recommend({"hist_item": [4]}, user=7, seen="only")] == ["4"]
        assert [x["item"] for x in client.recommend(item=3)] == model.recommend([3], similar=True)["item"].to_pylist()
        with pytest.raises(fathom.InputError, match="no user"):
            client.recommend(7, item=3)
