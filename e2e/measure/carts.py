"""The table of docs/benchmarks.md on carts: how often a list has another item of a later basket."""

from collections.abc import Iterator

import logs
import numpy as np
import pandas as pd
from programs import Result
from shell import Shell

QUERIES, SIZES = 2000, (1, 4, 100)

# A question has a user, the other items of a basket in a random order, and the item that is sought.
Question = tuple[int, list[str], str]


def questions(later: pd.DataFrame, known: pd.Index) -> list[Question]:
    """Draw lines of the later baskets. A cart has only items of the past, and a newer item is a miss for every method."""
    random = np.random.default_rng(1)
    baskets = later[later["item"].isin(known)].groupby(["user", "time"])["item"].unique().to_dict()
    drawn = []
    for user, item, at in later[["user", "item", "time"]].drop_duplicates().sample(frac=1, random_state=1).itertuples(index=False):
        if others := [str(other) for other in random.permutation(baskets.get((user, at), [])) if other != item]:
            drawn.append((user, others, item))
    return drawn[:QUERIES]


def pair_counts(past: pd.DataFrame, known: pd.Index) -> np.ndarray:
    """Return for each two items the number of baskets with both."""
    counts = np.zeros((len(known), len(known)), np.float32)
    for items in past.groupby(["user", "time"])["item"].unique():
        places = known.get_indexer(items)
        counts[np.ix_(places, places)] += 1
    return counts


def finds(scores: np.ndarray, known: pd.Index, cart: list[str], item: str) -> bool:
    scores = scores.copy()
    scores[known.get_indexer(cart)] = -1
    return item in known[np.argpartition(-scores, logs.K)[: logs.K]]


def measured(sh: Shell, model: str, past: pd.DataFrame, later: pd.DataFrame) -> Iterator[Result]:
    known = pd.Index(past["item"].unique())
    pairs, asked = pair_counts(past, known), questions(later, known)
    with sh.serving(f"--model {model}") as server:
        for size in SIZES:
            hits = []
            for user, others, item in asked:
                cart = others[:size]
                hit = {
                    "recall, popularity": finds(pairs.diagonal(), known, cart, item),
                    "recall, counting pairs": finds(pairs[known.get_indexer(cart)].sum(axis=0), known, cart, item),
                    "recall, model": item in server.items(item=cart, k=logs.K),
                    "recall, model with the user": item in server.items(item=cart, user=user, k=logs.K),
                }
                hits.append(hit)
            yield {"items in the cart": f"up to {size}"} | pd.DataFrame(hits).mean().to_dict()


def carts(sh: Shell) -> Iterator[Result]:
    events, catalog = logs.LOGS["Online Retail"](sh.places)
    past, later, _ = logs.divide(events)
    yield from measured(sh, next(logs.train(sh, past, catalog)), past, later)
