"""The manual's loop: serve, log, join the clicks, train a ranker, and compare two of them."""

import json
import subprocess
import urllib.request
from pathlib import Path

import duckdb
import numpy as np
import pandas as pd
from conftest import serving

from fathom._command import binary

ROOT = Path(__file__).parents[3]
SCRIPT = "deploy/sql/click_rates.sql"
LOGGED = ["--log-requests", "log", "--log-sample", "1"]


def run(command):
    done = subprocess.run([binary(), *command.split()], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return " ".join(done.stdout.split())


def post(ready, route, body):
    with urllib.request.urlopen(f"http://{ready['http']}/v1/{route}", json.dumps(body).encode()) as answer:
        return json.load(answer), answer.headers["Fathom-Model-Hash"]


def joined(folder="*.shown"):
    sql = (ROOT / "docs/shop.md").read_text().split("```sql")[1].split("```")[0].replace("*.shown", folder)
    if folder != "*.shown":
        sql = sql.split("COPY")[0]
    return duckdb.connect().execute(sql.replace(f".read {SCRIPT}", (ROOT / SCRIPT).read_text()))


def logged(folder):
    return duckdb.sql(f"FROM read_parquet('log/{folder}/*.parquet', union_by_name = true)")


def test_the_loop_gives_a_ranker_whose_scores_the_log_repeats(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    random = np.random.default_rng(1)
    user = random.integers(200, size=3000)
    item = [f"p{i}" for i in user % 5 * 20 + random.integers(20, size=3000)]
    pd.DataFrame({"user": user, "item": item, "time": 1_700_000_000 + 600 * np.arange(3000)}).to_csv("events.csv", index=False)
    prices = {f"p{i}": 1.25 + i * 37 % 100 for i in range(100)}
    pd.DataFrame({"item": list(prices), "price": list(prices.values()), "label": "acme"}).to_csv("items.csv", index=False)
    run("init events.csv --catalog items.csv")
    run("run job.yaml --workdir shop --page off --set train.epochs=1")
    served = ["--model", "shop=shop", "--catalog", "items.csv", "--events", "events", *LOGGED]

    def wish(i):
        return {"user": i % 200, "context": {"device": "phone"} if i % 3 else {}}

    with serving(*served) as ready:
        for i in range(400):  # users click the cheapest item, of which the retrieval model knows nothing
            answer, _ = post(ready, "recommend", wish(i))
            cheapest = min((x["item"] for x in answer["items"]), key=prices.get)
            post(ready, "events", {"events": [{"user": f"other{i}", "item": cheapest, "request": answer["id"]}]})
    assert joined().sql("SELECT sum(clicks) FROM click_rates").fetchone() == (400,)
    Path("log").rename("first-log")
    rows = pd.read_parquet("ranker.parquet")
    assert rows["price"].astype(float).equals(rows["item"].map(prices))
    assert rows["device"].notna().sum() == 10 * sum(i % 3 > 0 for i in range(400))
    assert rows["fathom_retrieval_score"].equals(rows["fathom_score"])

    said = run("run ranker.parquet --workdir good --page off --set train.epochs=6")
    assert "logged order" in said
    assert "worse than the order" not in said
    rows["label"] = (rows["fathom_position"] == 1).astype(int)
    rows.filter(regex="^(?!fathom_retrieval)").to_parquet("first.parquet")
    assert "worse than the order that it replaces" in run("run first.parquet --workdir bad --page off --set train.epochs=1")

    for name, version in ("bad", "000001"), ("good", "000002"):
        Path("rankers").mkdir(exist_ok=True)
        Path(name, "artifact").rename(f"rankers/{version}")
    Path("rankers/newest").write_text("000002\n")
    run("store label rankers stable 1")
    with serving(*served, "--model", "ranker=rankers", "--split", "ranker/stable=50,ranker/current=50") as ready:
        hashes = {}
        for i in range(40):
            answer, _ = post(ready, "recommend", wish(i) | {"rank": {"model": "ranker"}})
            assert set(answer.get("missing", [])) <= {"device"}
            _, hashes[str(i)] = post(ready, "predict?model=ranker", {"records": [dict.fromkeys(rows.columns) | {"user": i, "item": "p3"}]})
    shown = logged("shop.shown")
    assert dict(shown.select('"user", fathom_ranker').fetchall()) == hashes
    for arm, version in ("stable", "000001"), ("current", "000002"):
        own = shown.filter(f"fathom_arm = '{arm}'").select("* EXCLUDE (label)")  # predict would take the catalog's for the clicks
        own.to_parquet("rows.parquet")
        run(f"predict --model rankers/{version} --data rows.parquet --out scores.parquet")
        scores = pd.read_parquet("scores.parquet")["prediction"]
        assert len(scores) > 100
        assert scores.to_numpy("float32").tobytes() == pd.read_parquet("rows.parquet")["fathom_score"].to_numpy().tobytes()
    for folder in "*.shown", "ranker":
        assert joined(folder).sql("SELECT version FROM click_rates").fetchall() == [("current",), ("stable",)]
