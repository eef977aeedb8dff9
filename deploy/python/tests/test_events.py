"""A recommender from an event log."""

from pathlib import Path

import duckdb
import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
from conftest import serving

import fathom


def log(day: int) -> pd.DataFrame:
    """Each user keeps to one of five aisles, and each day brings new users."""
    random, n = np.random.default_rng(day), 3000
    user = random.integers(200, size=n) + 20 * day
    time = pd.Timestamp("2026-01-01") + pd.to_timedelta(86400 * day + np.arange(n), unit="s")
    return pd.DataFrame({"who": user, "item": user % 5 * 20 + random.integers(20, size=n), "time": time})


def test_an_event_log_becomes_a_recommender(tmp_path: Path) -> None:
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
        rules = {"filter": {"item": ">= 10"}, "boost": [{"filter": {"aisle": "a4"}, "by": 1e4}], "limit": {"aisle": 3}, "offset": 10}
        page = [x["item"] for x in client.recommend(7, **rules)]
        assert page == model.recommend([7], **rules)["item"].to_pylist()
        assert [int(item) // 20 for item in page[:3]] == [4, 4, 4]
        with pytest.raises(fathom.InputError, match="no user"):
            client.recommend(item=3, seen="only")

    logged = ["--events", tmp_path / "events", "--log-requests", tmp_path / "log", "--log-sample", "1"]
    with serving("--model", model.path, *logged) as ready:
        client = fathom.Client(f"http://{ready['http']}")
        for user in range(40):
            shown = client.recommend(user, k=5)
            assert client.send_events([{"user": user, "item": x["item"]} for x in shown[: user % 2]]) == user % 2
        assert client.send_events(pd.DataFrame({"user": [300], "item": [9], "time": [pd.Timestamp("2026-01-03")]}), durable=True) == 1
        assert [x["item"] for x in client.recommend(300, seen="only")] == ["9"]
    check_click_rates(tmp_path)


def check_click_rates(folder: Path) -> None:
    """Half of 40 users have clicked one of five items. One more has been shown one item."""
    db = duckdb.connect()
    db.register("served", pa.concat_tables(pa.ipc.open_stream(file).read_all() for file in folder.glob("events/served-*")))
    db.sql(f"""
        CREATE VIEW shown AS SELECT *, who AS user_id FROM '{folder}/log/*.shown/*.parquet';
        CREATE VIEW events AS SELECT who::VARCHAR AS user_id, item::VARCHAR AS item, time::TIMESTAMPTZ AS time, request_id
        FROM served""")
    db.sql((Path(__file__).parents[2] / "sql/click_rates.sql").read_text())
    ((users, shown, rate, low, high),) = db.sql("SELECT users, shown, click_rate, low, high FROM click_rates").fetchall()
    clicks, items = np.array([0, 1] * 20 + [0]), np.array([5] * 40 + [1])
    margin = 1.96 * np.linalg.norm(clicks - 20 / 201 * items) / 201
    assert (users, shown) == (41, 201)
    assert (rate, low, high) == pytest.approx((20 / 201, 20 / 201 - margin, 20 / 201 + margin))
    rows = db.sql("SELECT user_id, hist_item, item, label FROM labelled").to_arrow_table()
    assert len(fathom.train(rows, label="label", epochs=1).predict(rows)) == 201


def test_impressions_without_a_time_give_a_model_that_takes_ids() -> None:
    shown = log(0).drop(columns="time").rename(columns={"who": "user_id", "item": "item_id"}).assign(clicked=1)
    shown = pd.concat([shown, shown.assign(item_id=shown.item_id % 3 + 100, clicked=0)])
    catalog = pd.DataFrame({"id": range(103), "aisle": [f"a{i // 20}" for i in range(103)]})
    with pytest.warns(fathom.FathomWarning, match="only the events with"):
        model = fathom.train(shown, label="clicked", catalog=catalog, epochs=4)
    assert model.metrics["test"]["recall@10"] == model.result["recommender"]["methods"][0]["recall"] > 0.5

    best = model.recommend([7, 8], k=3)["item"].to_pylist()
    assert [int(item) // 20 for item in best] == [2, 2, 2, 3, 3, 3]
    for ids in np.array([7, 8]), np.array([7.0, 8.0]), range(7, 9), iter("78"), pd.Index([7, 8]), pa.chunked_array([[7], [8]]):
        assert model.recommend(ids, k=3)["item"].to_pylist() == best
    assert model.recommend(pd.Series([7, 8]), k=3)["item"].tolist() == best

    pairs = pd.DataFrame({"user_id": [7, 7, 8], "item_id": [41, 61, 61]})
    scores = model.predict(pairs)
    assert scores[0] > scores[1] < scores[2]
    users = np.array(model.embeddings(pairs.user_id, tower="user")["vector"].tolist())
    items = np.array(model.embeddings(pairs.item_id, tower="item")["vector"].tolist())
    assert (users * items).sum(axis=1) == pytest.approx(scores.tolist(), abs=1e-5)
    with pytest.raises(fathom.InputError, match="the log has no time"):
        model.update(shown)


def test_the_manuals_sql_compares_the_arms(tmp_path, monkeypatch):
    root = Path(__file__).parents[3]
    monkeypatch.chdir(tmp_path)
    log(0)[:1000].set_axis(["user_id", "Stock Code", "at"], axis=1).to_csv("log.csv", index=False)
    model = fathom.train("log.csv", epochs=1)
    flags = "--events events --events-flush 1s --log-requests log --log-sample 1 --split 1=50,current=50"
    with serving("--model", model.path, *flags.split()) as ready:
        client = fathom.Client(f"http://{ready['http']}")
        for user in range(40):
            client.send_events([{"user": user, "item": client.recommend(user)[0]["item"]}])
    sql = (root / "docs/shop.md").read_text().split("```sql")[1].split("```")[0]
    script = "deploy/sql/click_rates.sql"
    sql = sql.replace(f".read {script}", (root / script).read_text())
    with pytest.raises(duckdb.BinderException):
        duckdb.connect().execute(sql)
    for old, new in ("user", "user_id"), ("item", "Stock Code"), ("time", "at"):
        sql = sql.replace(f": '{old}'", f": '{new}'", 1)
    db = duckdb.connect().execute(sql)
    assert {"user_id", "Stock Code", "label"} <= set(pd.read_parquet("ranker.parquet").columns)
    assert db.sql("SELECT version, click_rate FROM click_rates").fetchall() == [("1", 0.1), ("current", 0.1)]
