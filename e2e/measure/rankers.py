"""The table of rankers: the loop of docs/shop.md serves, logs, joins the clicks and trains a ranker on public logs."""

from collections.abc import Iterator
from typing import Any

import numpy as np
import pandas as pd
from logs import LOGS, K, standard_error
from programs import Result
from shell import Server, Shell
from suite import ROOT

LISTS, SHOWN, QUERIES = 6000, 20, 4000
SERVED = "--model shop=shop --events events --events-rate 1000000"


def replay(server: Server, events: pd.DataFrame, queries: int) -> Iterator[dict[str, Any]]:
    """Yield a sample of the events, each when the server has all earlier ones. Those that got a `request` are sent with it."""
    rows, sent = events.to_dict("records"), 0
    for i in np.sort(np.random.default_rng(1).permutation(len(rows))[:queries]):
        if (due := int(events["time"].searchsorted(rows[i]["time"]))) > sent:
            server.post("events", {"events": rows[sent:due], "durable": False})
            sent = due
        yield rows[i]
    server.post("events", {"events": rows[sent:], "durable": False})


def join_clicks(sh: Shell) -> int:
    """Run the query of the manual, and return the clicks that it finds."""
    import duckdb  # only who measures this table needs it

    script = "deploy/sql/click_rates.sql"
    sql = (ROOT / "docs/shop.md").read_text().split("```sql")[1].split("```")[0].replace(f".read {script}", (ROOT / script).read_text())
    for path in "log/", "events/", "ranker.parquet":
        sql = sql.replace(f"'{path}", f"'{sh.work}/{path}")
    duckdb.connect().execute(sql)
    return int(pd.read_parquet(sh.work / "ranker.parquet", columns=["label"])["label"].sum())


def loop(sh: Shell, events: pd.DataFrame) -> Result:
    first, second = events["time"].quantile([0.8, 0.9])
    events[events["time"] < first].to_csv(sh.work / "events.csv", index=False)
    sh("fathom init events.csv --catalog items.csv")
    sh("fathom run job.yaml --workdir shop")
    with sh.serving(f"{SERVED} --log-requests log --log-sample 1") as server:
        for event in replay(server, events[events["time"].between(first, second, inclusive="left")], LISTS):
            event["request"] = server.post("recommend", {"user": event["user"], "k": SHOWN})["id"]
    clicks = join_clicks(sh)
    sh("fathom run ranker.parquet --workdir ranker")
    users, plain, ranked = [], [], []
    with sh.serving(f"{SERVED} --model ranker=ranker") as server:
        for event in replay(server, events[events["time"] >= second], QUERIES):
            users.append(event["user"])
            plain.append(event["item"] in server.items(user=event["user"], k=K))
            ranked.append(event["item"] in server.items(user=event["user"], k=K, rank={"model": "ranker"}))
    gain = np.array(ranked, float) - plain
    recalls = {"recall without a ranker": float(np.mean(plain)), "recall with it": float(np.mean(ranked))}
    return {"clicks": clicks} | recalls | {"standard error": standard_error(gain, pd.Series(users))}


def rankers(sh: Shell) -> Iterator[Result]:
    for name in "MovieTweetings", "Online Retail", "MovieLens":
        here = Shell(sh.places, sh.work / name)
        here.work.mkdir()
        events, catalog = LOGS[name](sh.places)
        assert catalog is not None
        catalog.to_csv(here.work / "items.csv", index=False)
        yield {"log": name} | loop(here, events[["user", "item", "time"]].sort_values("time", kind="stable"))
