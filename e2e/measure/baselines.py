"""Simple recommenders, with which the model of an event log is compared. None of them is tuned."""

from collections.abc import Callable, Iterator

import numpy as np
import pandas as pd
from scipy import linalg, sparse

# A method takes the histories of some users, as numbers of items with the oldest first, and returns a score for each user and item.
Method = Callable[[list[np.ndarray]], np.ndarray]

EASE_ITEMS, EASE_PENALTY = 4000, 200


def faded(histories: list[np.ndarray], items: int, decay: float) -> sparse.csr_matrix:
    """Return a row for each history, in which an event weighs less by `decay` than the one after it."""
    rows = np.repeat(np.arange(len(histories)), [len(h) for h in histories])
    weights = np.concatenate([decay ** np.arange(len(h))[::-1] for h in histories])
    return sparse.csr_matrix((weights, (rows, np.concatenate(histories))), (len(histories), items), np.float32)


def freshness(past: pd.DataFrame, half_life: float) -> np.ndarray:
    """Return a weight for each event. The half-life is a share of the log's duration."""
    age = (past["time"].max() - past["time"]) / (past["time"].max() - past["time"].min())
    return np.asarray(0.5 ** (age / half_life))


def popularity(past: pd.DataFrame, items: int, half_life: float) -> Method:
    counts = np.bincount(past["number"], freshness(past, half_life), items)
    return lambda histories: np.tile(counts / counts.sum(), (len(histories), 1))


def covisitation(past: pd.DataFrame, items: int) -> Method:
    """Count which items follow one another within 20 events of a user."""
    pairs, weights = sparse.csr_matrix((items, items)), freshness(past, 0.25)
    for distance in range(1, 21):
        earlier = past.groupby("user")[["number", "time"]].shift(distance)
        valid = (earlier["time"] < past["time"]).to_numpy()
        places = earlier["number"][valid].astype(int), past["number"][valid]
        pairs += sparse.csr_matrix((0.2 * 0.8 ** (distance - 1) * weights[valid], places), (items, items))
    pairs += pairs.T / 2
    shares = sparse.diags(1 / (np.ravel(pairs.sum(axis=1)) + 5)) @ pairs
    return lambda histories: (faded(histories, items, 0.8) @ shares).toarray()


def item_knn(chosen: sparse.csr_matrix) -> Method:
    scaled = chosen @ sparse.diags(1 / np.sqrt(chosen.getnnz(axis=0) + 10))
    cosines = scaled.T @ scaled
    return lambda histories: (faded(histories, chosen.shape[1], 0.95) @ cosines).toarray()


def ease(chosen: sparse.csr_matrix) -> Method:
    """EASE (Steck, 2019) on the most frequent items."""
    frequent = np.argsort(-chosen.getnnz(axis=0), kind="stable")[:EASE_ITEMS]
    part = chosen[:, frequent]
    precision = linalg.inv((part.T @ part).toarray() + EASE_PENALTY * np.eye(len(frequent), dtype=np.float32))
    weights = np.eye(len(frequent), dtype=np.float32) - precision / precision.diagonal()

    def scores(histories: list[np.ndarray]) -> np.ndarray:
        found = np.zeros((len(histories), chosen.shape[1]))
        found[:, frequent] = faded(histories, chosen.shape[1], 1).sign()[:, frequent] @ weights
        return found

    return scores


def methods(past: pd.DataFrame, items: int) -> Iterator[tuple[str, Method]]:
    """Fit each method on events that are sorted by time, and have the number of their item."""
    chosen = faded([events.to_numpy() for _, events in past.groupby("user")["number"]], items, 1).sign()
    yield "popularity", popularity(past, items, np.inf)
    yield "recent popularity", popularity(past, items, 0.02)
    yield "own history", lambda histories: faded(histories, items, 0.995).toarray()
    yield "own recent history", lambda histories: faded(histories, items, 0.95).toarray()
    yield "item kNN", item_knn(chosen)
    yield "covisitation", covisitation(past, items)
    yield "EASE", ease(chosen)


def best_recall(past: pd.DataFrame, queries: pd.DataFrame, repeats: bool, k: int) -> tuple[float, str]:
    """Return the highest recall of any method, and its name. Recent popularity fills short lists."""
    ids = pd.Index(past["item"].unique())
    past = past.assign(number=ids.get_indexer(past["item"]))
    histories = [numbers[numbers >= 0] for numbers in map(ids.get_indexer, queries["hist_item"])]
    right, filler = ids.get_indexer(queries["item"]), popularity(past, len(ids), 0.02)(histories[:1])
    recalls = []
    for name, method in methods(past, len(ids)):
        found = 0
        for first in range(0, len(histories), 500):
            some = histories[first : first + 500]
            scores = method(some) + 1e-6 * filler
            if not repeats:
                scores[faded(some, len(ids), 1).nonzero()] = -np.inf
            found += int((np.argpartition(-scores, k, axis=1)[:, :k] == right[first : first + 500, None]).sum())
        recalls.append((found / len(histories), name))
    return max(recalls)
