"""The same numbers as columns, a map, a vector and libsvm must give equally good models, with the same scores in serve and ONNX.

Run this file to check that for one seed, which also draws the numbers' count, scales and effects.
"""

import argparse
import json
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import Places

SUFFIXES = {"columns": "csv", "map": "parquet", "vector": "jsonl", "libsvm": "libsvm", "map in a CSV file": "csv"}
TRAINED, UPDATED, SCORED, SERVED = 6000, 1000, 10_000, 50
USERS, ITEMS = 100, 30
AUC_FLOOR = -0.01


def drawn(seed: int) -> pd.DataFrame:
    """The numbers are uniform, long-tailed or whole. They have any size, act along curves, and one is sometimes missing."""
    rng, n = np.random.default_rng(seed), TRAINED + UPDATED + SCORED
    user, item = rng.integers(USERS, size=n), rng.integers(ITEMS, size=n)
    logit = rng.normal(0, 0.6, USERS)[user] + rng.normal(0, 0.6, ITEMS)[item] - 0.5
    table = pd.DataFrame({"user": [f"u{u}" for u in user], "item": [f"i{i}" for i in item]})
    for k in range(rng.integers(3, 9)):
        rank, size = rng.random(n), 10.0 ** rng.integers(-2, 6)
        logit += rng.choice([-0.8, 0.8]) * np.cos(rng.uniform(2, 6) * rank)
        table[f"x{k}"] = [rank * size, np.exp(5 * rank) * size, (18 + 60 * rank).round()][k % 3].round(6)
    return table.assign(x0=table["x0"].mask(rng.random(n) < 0.1), label=(rng.logistic(size=n) < logit).astype(int))


def packed(table: pd.DataFrame, container: str) -> list[dict[str, Any]]:
    """Return the records as a request has them."""
    records = []
    for row in table.to_dict("records"):
        ids = {"user": row["user"], "item": row["item"]}
        every = {name: None if np.isnan(x) else x for name, x in row.items() if name.startswith("x")}
        numbers = {name: x for name, x in every.items() if x is not None}
        hot = {str(100 + int(row["item"][1:])): 1, str(200 + int(row["user"][1:])): 1}
        forms: dict[str, dict[str, Any]] = {
            "columns": ids | every,
            "map": ids | {"numbers": every},
            "vector": ids | {"numbers": list(every.values())},
            "libsvm": {"*": {name[1:]: x for name, x in numbers.items()} | hot},
            "map in a CSV file": ids | {"numbers": str(numbers)},
        }
        records.append(forms[container])
    return records


def write(table: pd.DataFrame, container: str, file: Path) -> None:
    frame = pd.DataFrame(packed(table, container)).assign(label=table["label"].to_numpy())
    if container == "libsvm":
        features = frame["*"].map(lambda entries: " ".join(f"{index}:{x}" for index, x in entries.items()))
        file.write_text("".join(frame["label"].astype(str) + " " + features + "\n"))
    elif container == "map":
        types = {"user": pa.string(), "item": pa.string(), "numbers": pa.map_(pa.string(), pa.float64()), "label": pa.int8()}
        frame.to_parquet(file, schema=pa.schema(types), index=False)
    elif container == "vector":
        file.write_text("".join(json.dumps(record) + "\n" for record in frame.to_dict("records")))
    else:
        frame.to_csv(file, index=False)


def onnx_scores(file: Path, table: pd.DataFrame) -> np.ndarray:
    import onnxruntime  # only this check needs it

    session = onnxruntime.InferenceSession(file)
    given = {}
    for port in session.get_inputs():
        if port.name == "features":  # all indices of a line, of which the model must skip those that have fields of their own
            given[port.name] = np.array([list(record["*"])[-3:] for record in packed(table, "libsvm")])
        elif port.name == "features.weight":
            given[port.name] = np.ones((len(table), 3), np.float32)
        elif port.name in ("user", "item"):
            given[port.name] = table[[port.name]].to_numpy(object)
        else:
            numbers = table[["x" + port.name.removesuffix("_id")[-1]]]
            given[port.name] = numbers.to_numpy(np.float32) if "float" in port.type else numbers.map("{:g}".format).to_numpy(object)
    return np.asarray(session.run(None, given)[0])


def aucs(sh: Shell, table: pd.DataFrame, container: str, seed: int) -> tuple[float, float]:
    """Return the AUC of the unedited job and of an update with a budget, and check the other ways to score."""
    sh.work.mkdir()
    later, suffix = table[-SCORED:], SUFFIXES[container]
    for name, part in {"first": table[:TRAINED], "second": table[TRAINED:-SCORED], "later": later}.items():
        write(part, container, sh.work / f"{name}.{suffix}")
    sh(f"fathom run first.{suffix} --workdir model --page off --set train.seed={seed}")
    sh(f"fathom run second.{suffix} --from model --workdir update --page off --fail-on-gate --workers 1 --shards 1")
    sh("fathom export --model update --serving-budget 40KB --out small")
    sh(f"fathom export --model model --format onnx --values first.{suffix} --out onnx")
    scores, small = (sh.predictions(model, Path(f"later.{suffix}")) for model in ("model", "small"))
    with sh.serving("--model model") as server:
        served = server.post("predict", {"records": packed(later[:SERVED], container)})["predictions"]
    np.testing.assert_allclose(served, scores[:SERVED], atol=1e-7, err_msg=f"serve, {container}")
    np.testing.assert_allclose(onnx_scores(sh.work / "onnx/model.onnx", later), scores, atol=1e-5, err_msg=f"ONNX, {container}")
    return roc_auc_score(later["label"], scores), roc_auc_score(later["label"], small)


def containers(sh: Shell, seeds: tuple[int, ...] = (1, 2, 3)) -> Iterator[Result]:
    found = {}
    for place, name in enumerate(SUFFIXES):
        found[name] = np.array([aucs(Shell(sh.places, sh.work / f"{place}-{seed}"), drawn(seed), name, seed) for seed in seeds])
        first, small = (found[name] - found["columns"]).T
        yield {
            "container": name,
            "AUC": found[name][:, 0].mean(),
            "AUC minus columns": first.mean(),
            "AUC minus columns, worst seed": first.min(),
            "AUC minus columns, small update": small.mean(),
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fathom", type=Path, required=True, help="the binary")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        for row in containers(Shell(Places(str(args.fathom.resolve()), [], Path(work)), Path(work)), (args.seed,)):
            print(json.dumps(row))
            if min(row["AUC minus columns"], row["AUC minus columns, small update"]) < AUC_FLOOR:
                raise SystemExit(f"the container {row['container']} gives a worse model than columns")


if __name__ == "__main__":
    main()
