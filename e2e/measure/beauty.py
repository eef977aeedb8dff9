"""The recommender on Amazon Beauty, beside published results. Each user's last item is held out, and all items are ranked."""

import json
from collections.abc import Iterator
from statistics import mean

import numpy as np
import pandas as pd
from logs import K, train
from programs import Result
from shell import Shell

# The recall and the NDCG at 10 in the eSASRec paper (Tikhonovich et al., 2025, arXiv:2508.06450), which quotes the first three.
PUBLISHED = {
    "SASRec": (0.0605, 0.0318),
    "TIGER": (0.0648, 0.0384),
    "DuoRec": (0.0845, 0.0443),
    "SASRec with a sampled softmax": (0.0921, 0.0531),
    "eSASRec": (0.0928, 0.0523),
}


def ranks(sh: Shell, model: str, last: pd.Series) -> np.ndarray:
    """Return the place of each user's last item in their list, from 1, or infinity if the list lacks it."""
    lines = sh(f"fathom recommend --model {model} --data users.parquet -k {K} -o json").splitlines()
    lists = ([found["item"] for found in json.loads(line)["items"]] for line in lines)
    return np.array([found.index(item) + 1 if item in found else np.inf for item, found in zip(last, lists, strict=True)])


def beauty(sh: Shell) -> Iterator[Result]:
    """The data have no times, so each user's events are numbered from 1. There is no catalog, because most published models read none."""
    for model, (recall, ndcg) in PUBLISHED.items():
        yield {"model": f"{model}, as published", "recall@10": recall, "range of recall": "", "NDCG@10": ndcg}
    users = pd.read_parquet(sh.places.find("beauty/rank-test.parquet")).query("label == 1").reset_index(drop=True)
    past = users["hist_item"].explode().rename_axis("user").reset_index(name="item")
    past["time"] = past.groupby("user").cumcount() + 1
    # The published models keep each user's second to last item for validation, and read it only as part of a test history.
    strict = past[past.duplicated("user", keep="last")]
    for title, events in {"fathom": strict, "fathom, also trained on the validation items": past}.items():
        here = Shell(sh.places, sh.work / title)
        here.work.mkdir()
        users[["hist_item"]].to_parquet(here.work / "users.parquet")
        found = [ranks(here, model, users["item"].astype(str)) for model in train(here, events, None)]
        recalls = [float(np.isfinite(places).mean()) for places in found]
        ndcg = mean(float((1 / np.log2(places + 1)).mean()) for places in found)
        yield {"model": title, "recall@10": mean(recalls), "range of recall": max(recalls) - min(recalls), "NDCG@10": ndcg}
