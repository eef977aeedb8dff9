"""The headline of docs/benchmarks.md: a new user's commands, and four peers with a short and a long training each."""

import shutil
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from statistics import median

import race
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score
from suite import ALL, read

ROUNDS = 3
MILLION = "fathom data synth . --train-rows 1000000 --valid-rows 100000 --test-rows 100000 --vocabulary 10000000"
UNEDITED = "fathom run job.yaml"
ONE_PASS = f"{UNEDITED} --set spec.train.epochs=1"


@dataclass
class Entry:
    program: str
    training: str
    # It gets the training and the test file.
    run: Callable[[Path, Path], race.Run]


def peer(program: str, training: str, **settings: object) -> Entry:
    functions: dict[str, Callable[..., race.Run]] = {
        "PyTorch": race.pytorch,
        "LightGBM": race.lightgbm,
        "CatBoost": race.catboost,
        "Vowpal Wabbit": race.vowpalwabbit,
    }
    return Entry(program, training, lambda train, test: functions[program](train, test, **settings))


def fathom(sh: Shell, training: str, command: str) -> Entry:
    def run(train: Path, _: Path) -> race.Run:
        (sh.work / "job.yaml").unlink(missing_ok=True)
        seconds = sh.cpu_seconds(f"fathom init {train.name}") + sh.cpu_seconds(f"{command} --workdir run")
        scores = sh.predictions("run")
        shutil.rmtree(sh.work / "run")
        return seconds, scores, ""

    return Entry("fathom", training, run)


def compare(sh: Shell, peers: list[Entry]) -> Iterator[Result]:
    """Every round runs all programs, so that a slow spell of the machine hits them alike."""
    entries = [fathom(sh, "one pass", ONE_PASS), fathom(sh, "unedited", UNEDITED), *peers]
    train, test = sh.work / "train.csv", sh.work / "test.csv"
    labels = read(test)["label"].astype(int)
    rounds = [[entry.run(train, test) for entry in entries] for _ in range(ROUNDS)]
    for entry, runs in zip(entries, zip(*rounds, strict=True), strict=True):
        seconds, scores, versions = zip(*runs, strict=True)
        yield {
            "program": f"{entry.program} {versions[0]}".strip(),
            "training": entry.training,
            "test AUC": median(float(roc_auc_score(labels, each)) for each in scores),
            "CPU s": median(seconds),
            "lowest": min(seconds),
            "highest": max(seconds),
        }


# Each peer has the best of a few settings on the validation records.


def million(sh: Shell) -> Iterator[Result]:
    sh(MILLION)
    cautious = {"min_count": 200, "colsample_bytree": 0.3, "cat_smooth": 100, "max_cat_threshold": 4}
    peers = [
        peer("PyTorch", "one pass"),
        peer("PyTorch", "4 epochs", epochs=4, batch_size=2048, weight_decay=5e-5),
        peer("LightGBM", "120 trees", trees=120, learning_rate=0.3, **cautious),
        peer("LightGBM", "900 trees", trees=900, learning_rate=0.1, **cautious),
        peer("CatBoost", "30 trees", trees=30, learning_rate=0.7, min_count=200, max_ctr_complexity=1),
        peer("CatBoost", "100 trees", trees=100, learning_rate=0.7, min_count=200, max_ctr_complexity=1),
        peer("Vowpal Wabbit", "one pass", flags="-l 0.15"),
        peer("Vowpal Wabbit", "10 passes", flags="-l 0.05 -c -k --passes 10 --holdout_off"),
    ]
    return compare(sh, peers)


def movielens(sh: Shell) -> Iterator[Result]:
    for file in ALL["movielens-1m"].prepare(sh.places).values():
        shutil.copyfile(file, sh.work / file.name)
    peers = [
        peer("PyTorch", "one pass", weight_decay=1e-5),
        peer("PyTorch", "10 epochs", epochs=10, batch_size=8192, learning_rate=0.04, weight_decay=6e-5),
        peer("LightGBM", "100 trees", trees=100, learning_rate=0.3, min_count=1),
        peer("LightGBM", "600 trees", trees=600, learning_rate=0.1, min_count=1),
        peer("CatBoost", "30 trees", trees=30, learning_rate=0.5, min_count=1),
        peer("CatBoost", "150 trees", trees=150, learning_rate=0.3, min_count=1),
        peer("Vowpal Wabbit", "one pass", flags="-l 0.5"),
        peer("Vowpal Wabbit", "10 passes", flags="-l 0.5 -c -k --passes 10 --holdout_off"),
    ]
    return compare(sh, peers)
