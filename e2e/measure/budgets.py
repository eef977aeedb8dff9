"""What --budget auto makes of unedited jobs. The test files are out of fathom's sight."""

import json
from collections.abc import Iterator
from statistics import mean, median

import pandas as pd
from programs import Result
from shell import Shell
from sklearn.metrics import log_loss, roc_auc_score
from suite import ALL, SPLITS, read

SETS = ["amazon", "movielens", "frappe", "anime", "kuairand", "ads", "movielens-time", "ratings"]
SERVED_RECORDS, REQUEST_RECORDS, ROUNDS = 20_000, 100, 10


def served(sh: Shell, full: str, small: str, test: pd.DataFrame) -> Result:
    """Send both models the same records in turns, and each only once, so that no cache knows them."""
    records = json.loads(test[:SERVED_RECORDS].to_json(orient="records", date_format="iso"))
    requests = [{"records": records[at : at + REQUEST_RECORDS]} for at in range(0, len(records), REQUEST_RECORDS)]
    with sh.serving(f"--model {full}") as first, sh.serving(f"--model {small}") as second:
        ratios = []
        for turn in range(ROUNDS):
            seconds = {}
            for server in (first, second) if turn % 2 else (second, first):
                began = server.cpu_seconds()
                for request in requests[turn::ROUNDS]:
                    server.post("predict", request)
                seconds[server.pid] = server.cpu_seconds() - began
            ratios.append(seconds[second.pid] / seconds[first.pid])
        return {"CPU time served": median(ratios), "full, MB served": first.resident_megabytes(), "MB served": second.resident_megabytes()}


def budgets(sh: Shell) -> Iterator[Result]:
    for name in SETS:
        d, runs = ALL[name], []
        files = d.prepare(sh.places)
        test = read(files["test"])
        here = Shell(sh.places, sh.work / name)
        here.work.mkdir()
        here.link(name)
        (here.work / files["test"].name).unlink()
        here(f"fathom init {files['train'].name} --label {d.label} --positive-label {d.positive}")
        for seed in 1, 2, 3:
            full, small = f"full{seed}", f"run{seed}/artifact"
            here(f"fathom run job.yaml --budget auto --set train.seed={seed} --workdir run{seed} --page off")
            here(f"fathom export --model run{seed} --point 1 --out {full}")
            before, after = (d.score(d.labels(test), here.predictions(model, files["test"]))["score"] for model in (full, small))
            sizes = {"full, KB": here.kilobytes(full), "KB": here.kilobytes(small)}
            frontier = json.loads((here.work / f"run{seed}/result.json").read_text())["frontier"]
            costs = [point["prediction_nanoseconds"] for point in frontier["points"]]
            found = {"change of AUC": after - before, "estimated cost": costs[frontier["chosen"] - 1] / costs[0]}
            runs.append(sizes | found | served(here, full, small, test.drop(columns=d.label)))
        means = {column: mean(run[column] for run in runs) for column in runs[0]}
        yield {"data": name} | {column: round(value) if "KB" in column or "MB" in column else value for column, value in means.items()}


def factors(sh: Shell, run: str) -> Result:
    """Divide what a budget has gained into the part of rows and bits, and that of the shape."""
    frontier = json.loads((sh.work / run / "result.json").read_text())["frontier"]
    full, chosen = (frontier["points"][place]["artifact_bytes"] for place in (0, frontier["chosen"] - 1))
    plain = min(p["artifact_bytes"] for p in frontier["points"] if p["method"] == "rows and bits")
    return {"times smaller by rows and bits": full / plain, "times smaller again by the shape": plain / chosen}


def shapes(sh: Shell) -> Iterator[Result]:
    for name in "amazon", "movielens", "ads", "ratings":
        d = ALL[name]
        sh(f"fathom run {d.prepare(sh.places)['train']} --label {d.label} --budget auto --workdir {name} --page off")
        yield {"data": name} | factors(sh, name)


def autoint(sh: Shell) -> Iterator[Result]:
    """The task of AutoInt (Song et al., 2019) on MovieLens 1M, without its time field."""
    for split, name in zip(SPLITS, ("train", "valid", "later"), strict=True):
        part = read(sh.places.find(f"movielens-1m/{split}.parquet")).query("rating != 3")
        labels = (part["rating"] > 3).astype(int)
        part[["gender", "age", "occupation", "zip_code", "year", "genres"]].assign(label=labels).to_csv(
            sh.work / f"{name}.csv", index=False
        )
    sh("fathom init train.csv")
    (sh.work / "later.csv").rename(sh.work / "test.csv")  # init would have taken it into the job
    for seed in 1, 2, 3:
        sh(f"fathom run job.yaml --budget auto --set train.seed={seed} --workdir run{seed} --page off")
        sh(f"fathom export --model run{seed} --point 1 --out full{seed}")
    yield {"model": "AutoInt, as published", "AUC": 0.8456, "range of AUC": "", "log loss": "0.3797", "KB": ""}
    for title, pattern in {"fathom": "full{}", "fathom with `--budget auto`": "run{}/artifact"}.items():
        models = [pattern.format(seed) for seed in (1, 2, 3)]
        scores = [sh.predictions(model) for model in models]
        aucs = [roc_auc_score(labels, p) for p in scores]
        yield {
            "model": title,
            "AUC": mean(aucs),
            "range of AUC": max(aucs) - min(aucs),
            "log loss": f"{mean(log_loss(labels, p) for p in scores):.4f}",
            "KB": round(mean(map(sh.kilobytes, models))),
        }
