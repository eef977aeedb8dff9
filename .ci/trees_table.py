#!/usr/bin/env python3
"""Compare fathom with LightGBM and CatBoost on one table, for docs/benchmarks.md.

DIR has train.csv, valid.csv and test.csv. Every program runs on the same single core, and scikit-learn computes
all scores from the programs' predictions. One line of JSON is printed for each seed and program.
"""

import argparse
import json
import os
import subprocess
import tempfile
from pathlib import Path

import catboost
import lightgbm
import numpy as np
import pandas as pd
from sklearn.metrics import log_loss, roc_auc_score

PROGRAMS = ["lightgbm", "catboost", "run", "lr", "tune"]
PATIENCE = 50
TUNE_TIMES_CATBOOST = 5


class Table:
    """The three splits of a table. The peers are told which columns are numbers, and fathom has to find out."""

    def __init__(self, folder: Path, label: str, positive: str, numeric: list[str]) -> None:
        self.folder, self.label, self.positive = folder.resolve(), label, positive
        self.x: dict[str, pd.DataFrame] = {}
        self.y: dict[str, pd.Series] = {}
        for split in ("train", "valid", "test"):
            x = pd.read_csv(folder / f"{split}.csv", dtype=str, keep_default_na=False)
            self.y[split] = (x.pop(label).str.strip() == positive).astype(int)
            self.x[split] = x.assign(**{c: pd.to_numeric(x[c].str.strip(), errors="coerce") for c in numeric})
        self.categories = [c for c in self.x["train"] if c not in numeric]

    def lightgbm(self, seed: int) -> np.ndarray:
        known = {c: self.x["train"][c].unique() for c in self.categories}
        x = {s: of.assign(**{c: pd.Categorical(of[c].where(of[c].isin(v)), v) for c, v in known.items()}) for s, of in self.x.items()}
        model = lightgbm.LGBMClassifier(n_estimators=1000, n_jobs=1, verbose=-1, random_state=seed)
        stop = lightgbm.early_stopping(PATIENCE, verbose=False)
        model.fit(x["train"], self.y["train"], eval_set=[(x["valid"], self.y["valid"])], callbacks=[stop])
        return np.asarray(model.predict_proba(x["test"]))[:, 1]

    def catboost(self, seed: int) -> np.ndarray:
        model = catboost.CatBoostClassifier(thread_count=1, verbose=0, allow_writing_files=False, early_stopping_rounds=PATIENCE, random_seed=seed)
        model.fit(self.x["train"], self.y["train"], cat_features=self.categories, eval_set=(self.x["valid"], self.y["valid"]))
        return np.asarray(model.predict_proba(self.x["test"], thread_count=1))[:, 1]

    def fathom(self, seed: int, command: str, *flags: str) -> np.ndarray:
        with tempfile.TemporaryDirectory() as work:

            def call(*args: str) -> None:
                done = subprocess.run(["fathom", *args], cwd=work, capture_output=True, text=True, check=False)
                if done.returncode != 0:
                    raise SystemExit(f"fathom {args[0]} failed:\n{done.stderr}")

            call("init", str(self.folder), "--label", self.label, "--positive-label", self.positive)
            call(command, "job.yaml", "--workdir", "out", "--page", "off", "--set", f"spec.train.seed={seed}", *flags)
            model = "out/ensemble" if Path(work, "out/ensemble").exists() else "out/artifact"
            call("predict", "--model", model, "--data", str(self.folder / "test.csv"), "--out", "scores.csv")
            return np.asarray(pd.read_csv(Path(work, "scores.csv"))["prediction"])


def cpu_seconds() -> float:
    """Return the CPU time of this process and of its children that have ended."""
    return sum(os.times()[:4])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, metavar="DIR")
    parser.add_argument("--label", default="label")
    parser.add_argument("--positive", default="1")
    parser.add_argument("--numeric", nargs="*", default=[], metavar="COLUMN")
    # A tuning gives its trials consecutive seeds, so these are far apart.
    parser.add_argument("--seeds", nargs="+", type=int, default=[100, 200, 300])
    parser.add_argument("--programs", nargs="+", choices=PROGRAMS, default=PROGRAMS)
    parser.add_argument("--catboost-seconds", type=float, help="its CPU time in an earlier run, from which the time of tune follows")
    args = parser.parse_args()
    if "tune" in args.programs and "catboost" not in args.programs and not args.catboost_seconds:
        parser.error("tune needs catboost among the programs, or --catboost-seconds")
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    table = Table(args.folder, args.label, args.positive, args.numeric)
    for seed in args.seeds:
        took: dict[str, float] = {"catboost": args.catboost_seconds}
        for program in sorted(args.programs, key=PROGRAMS.index):
            began = cpu_seconds()
            match program:
                case "lightgbm":
                    scores = table.lightgbm(seed)
                case "catboost":
                    scores = table.catboost(seed)
                case "run":
                    scores = table.fathom(seed, "run")
                case "lr":
                    scores = table.fathom(seed, "run", "--set", "spec.model.name=lr")
                case _:
                    scores = table.fathom(seed, "tune", "--time", f"{TUNE_TIMES_CATBOOST * took['catboost']:.0f}s")
            took[program] = cpu_seconds() - began
            row = {"table": table.folder.name, "program": program, "seed": seed, "cpu_seconds": round(took[program], 1)}
            print(json.dumps(row | {"auc": roc_auc_score(table.y["test"], scores), "log_loss": log_loss(table.y["test"], scores)}), flush=True)


if __name__ == "__main__":
    main()
