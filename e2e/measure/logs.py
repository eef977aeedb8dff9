"""The table of event logs: the unedited job trains on nine tenths of a public log, and is asked for the events of the rest."""

import json
from collections.abc import Callable, Iterator
from statistics import mean

import baselines
import numpy as np
import pandas as pd
from programs import Result
from shell import Shell
from suite import Places

K, QUERIES, SEEDS = 10, 6000, (1, 2, 3)

# A log has the events (user, item, time in seconds) and perhaps a catalog.
Log = tuple[pd.DataFrame, pd.DataFrame | None]


def prepared(name: str) -> Callable[[Places], Log]:
    def read(places: Places) -> Log:
        folder = places.find(f"events/{name}")
        return pd.read_csv(folder / "events.csv.gz", dtype={"item": str}), pd.read_csv(folder / "items.csv.gz", dtype=str)

    return read


def movielens(places: Places) -> Log:
    ratings = pd.concat(pd.read_csv(part, dtype={"movieId": str}) for part in sorted(places.find("movielens-days").glob("part-*.csv")))
    ratings = ratings.rename(columns={"userId": "user", "movieId": "item", "timestamp": "time"})
    return ratings[["user", "item", "time"]], ratings[["item", "year", "genres"]].drop_duplicates("item").convert_dtypes()


def messages(places: Places) -> Log:
    return pd.read_csv(places.find("CollegeMsg.txt"), sep=" ", names=["user", "item", "time"], dtype={"item": str}), None


def groceries(places: Places) -> Log:
    bought = pd.read_csv(places.find("Groceries_dataset.csv"), header=0, names=["user", "date", "item"])
    seconds = (pd.to_datetime(bought.pop("date"), format="%d-%m-%Y") - pd.Timestamp(0)) // pd.Timedelta(seconds=1)
    return bought.assign(time=seconds, item=bought["item"].str.strip()), None


LOGS = {
    "MovieTweetings": prepared("tweetings"),
    "Online Retail": prepared("retail"),
    "MovieLens": movielens,
    "CollegeMsg": messages,
    "Groceries": groceries,
}


def divide(events: pd.DataFrame) -> tuple[pd.DataFrame, pd.DataFrame, pd.DataFrame]:
    """Return the past, the later events, and a sample of those with the strictly earlier items of their users."""
    events = events.sort_values(["user", "time", "item"], ignore_index=True)
    later = events["time"] >= events["time"].quantile(0.9)
    queries = events.loc[np.sort(np.random.default_rng(1).permutation(events.index[later])[:QUERIES])]
    first = events.index - events.groupby("user").cumcount()
    end = events.index - events.groupby(["user", "time"]).cumcount()
    items = events["item"].to_list()
    queries = queries.assign(hist_item=[items[first[i] : end[i]] for i in queries.index]).reset_index(drop=True)
    return events[~later].sort_values("time", kind="stable"), events[later], queries


def hits(sh: Shell, model: str, queries: pd.DataFrame, column: str) -> np.ndarray:
    """Ask by one column, and return for each query whether its list has the item."""
    queries[[column]].to_parquet(sh.work / "queries.parquet")
    lines = sh(f"fathom recommend --model {model} --data queries.parquet -k {K} -o json").splitlines()
    lists = ([found["item"] for found in json.loads(line)["items"]] for line in lines)
    return np.array([item in found for item, found in zip(queries["item"], lists, strict=True)])


def replayed(sh: Shell, model: str, later: pd.DataFrame, queries: pd.DataFrame) -> np.ndarray:
    """Ask by id alone, and send the server each later event once its time has passed."""
    events = later[["user", "item", "time"]].sort_values("time", kind="stable")
    rows, sent, hit = events.to_dict("records"), 0, np.zeros(len(queries), bool)
    with sh.serving(f"--model {model} --events {model}-events --events-rate 1000000") as server:
        for query in queries.sort_values("time").itertuples():
            if (due := int(events["time"].searchsorted(query.time))) > sent:
                server.post("events", {"events": rows[sent:due], "durable": False})
                sent = due
            hit[query.Index] = query.item in server.items(user=query.user, k=K)
    return hit


def standard_error(hit: np.ndarray, users: pd.Series) -> float:
    """The events of one user are not independent."""
    return float(np.linalg.norm(pd.Series(hit - hit.mean()).groupby(users).sum()) / len(hit))


def train(sh: Shell, past: pd.DataFrame, catalog: pd.DataFrame | None) -> Iterator[str]:
    """Yield the model of each seed. The catalog has only items of the past, so a newer one is a miss for every method."""
    past.to_csv(sh.work / "events.csv", index=False)
    if catalog is not None:
        past[["item"]].drop_duplicates().merge(catalog, how="left").to_csv(sh.work / "items.csv", index=False)
    sh("fathom init events.csv" + " --catalog items.csv" * (catalog is not None))
    for seed in SEEDS:
        sh(f"fathom run job.yaml --set spec.train.seed={seed} --workdir run{seed}")
        yield f"run{seed}"


def logs(sh: Shell) -> Iterator[Result]:
    loaded = {name: read(sh.places) for name, read in LOGS.items()}  # a missing file is reported before the first training
    for name, (events, catalog) in loaded.items():
        (here := Shell(sh.places, sh.work / name)).work.mkdir()
        past, later, queries = divide(events)
        models = list(train(here, past, catalog))
        current = np.mean([hits(here, model, queries, "hist_item") for model in models], axis=0)
        baseline, _ = baselines.best_recall(past, queries, past.duplicated(["user", "item"]).mean() >= 0.01, K)
        yield {
            "log": name,
            "events": len(events),
            "recall, best baseline": baseline,
            "recall, model": float(current.mean()),
            "standard error": standard_error(current, queries["user"]),
            "recall by id": mean(float(hits(here, model, queries, "user").mean()) for model in models),
            "recall by id, with events": mean(float(replayed(here, model, later, queries).mean()) for model in models),
        }
