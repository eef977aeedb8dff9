"""The measurements of docs/benchmarks.md. Each yields the rows of one table, with the command that is behind each row."""

import json
import os
import re
import shlex
import shutil
import subprocess
import textwrap
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice
from math import ceil
from pathlib import Path
from statistics import mean, median

import generated
import numpy as np
import pandas as pd
import race
import simulated
from programs import Result, call
from sklearn.metrics import roc_auc_score
from suite import ALL, ROOT, DataSet, Places, drawn, read

PAIRS = 5


@dataclass
class Shell:
    """Runs fathom in an empty directory, so that its commands can be printed as they were run."""

    places: Places
    work: Path

    def __call__(self, command: str) -> str:
        return call(self.places, self.work, *shlex.split(command)[1:])

    def link(self, data: str) -> None:
        for file in ALL[data].prepare(self.places).values():
            (self.work / file.name).symlink_to(file)

    def kilobytes(self, model: str) -> float:
        """The statistics of the publishing gate are no part of a model."""
        return sum(file.stat().st_size for file in (self.work / model).iterdir() if file.name != "gate.json") / 1000

    def auc(self, data: str, model: str) -> float:
        self(f"fathom predict --model {model} --data test.csv --out {model}.csv")
        scores = pd.read_csv(self.work / f"{model}.csv")["prediction"].to_numpy()
        return ALL[data].score(ALL[data].labels(read(self.work / "test.csv")), scores)["score"]


def budgets(sh: Shell) -> Iterator[Result]:
    for name in "amazon", "movielens", "frappe", "anime":
        d, runs = ALL[name], []
        (here := Shell(sh.places, sh.work / name)).work.mkdir()
        here.link(name)
        here(f"fathom init train.csv --label {d.label} --positive-label {d.positive}")
        command = "fathom run job.yaml --budget auto"
        for seed in 1, 2, 3:
            found = json.loads(here(f"{command} --set spec.train.seed={seed} --workdir small{seed} -o json"))["frontier"]
            here(f"fathom export --model small{seed} --point 1 --out full{seed}")
            plain = next(point for point in found["points"] if point["method"] == "rows and bits")
            change = here.auc(name, f"small{seed}/artifact") - here.auc(name, f"full{seed}")
            runs.append((here.kilobytes(f"full{seed}"), plain["artifact_bytes"] / 1000, here.kilobytes(f"small{seed}/artifact"), change))
        *kilobytes, changes = zip(*runs, strict=True)
        means = {f"{of}, KB": round(mean(each)) for of, each in zip(("full", "rows and bits", "exported"), kilobytes, strict=True)}
        yield {"data": name, **means, "change of AUC": mean(changes), "worst change of AUC": min(changes), "command": command}


def sizes(sh: Shell) -> Iterator[Result]:
    sh.link("anime")
    sh("fathom init train.csv")
    for method, command in {
        "full model": "run job.yaml --workdir full",
        "budget auto": "export --model full --serving-budget auto --out auto",
        "budget of 30 KB": "export --model full --serving-budget 30KB --out tiny",
        "4 bits per weight": "export --model full --precision int4 --out int4",
        "dimension 4": "run job.yaml --set spec.model.embedding_dim=4 --set spec.embedding.min_count=3 --workdir four",
        "the same in 8 bits": "export --model four --precision int8 --out int8",
    }.items():
        sh(f"fathom {command}")
        model = command.split()[-1] + "/artifact" * command.startswith("run")
        yield {"method": method, "artifact, KB": round(sh.kilobytes(model)), "AUC": sh.auc("anime", model), "command": f"fathom {command}"}


def published(sh: Shell) -> Iterator[Result]:
    sh.link("frappe")
    for model, bars in {"lr": 0.9356, "fm": 0.9671, "deepfm": 0.9842}.items():
        sh(f"fathom init --example frappe-{model}")
        sh(command := f"fathom run frappe-{model}.yaml --workdir {model}")
        yield {"model": model, "AUC": sh.auc("frappe", f"{model}/artifact"), "AUC in BARS": bars, "command": command}


def batches(sh: Shell) -> Iterator[Result]:
    """Train one pass with each batch setting. A curve has the steps, the records and the AUC of each validation."""
    records, validations, target = 50_000_000, 24, 0.0
    files = DataSet("clicks-50m", drawn(generated.clicks, records, 200_000, 1_000_000), suffix="parquet").prepare(sh.places)
    data = {"format": "parquet", "fields": [{"name": f"c{i}"} for i in range(6)]} | {split: [str(file)] for split, file in files.items()}
    job = {"apiVersion": "fathom.dev/v1alpha1", "kind": "TrainingJob", "metadata": {"name": "batches"}}
    spec = {"defaults": 2, "data": data, "model": {"embedding_dim": 8, "hidden": [32]}, "cluster": {"workers": 1, "ps": 1, "shards": 1}}
    (sh.work / "job.yaml").write_text(json.dumps(job | {"spec": spec | {"train": {"monitor": {"per_epoch": validations}}}}))
    for name, settings in {
        "small": "batch_size=4096 lanes=4 batch_doublings=0 pipeline_depth=1 transfer=f32",
        "default": "",
        "largest": "batch_size=262144 lanes=64",
        "largest, constant": "batch_size=262144 lanes=64 batch_doublings=0",
    }.items():
        flags = "".join(f" --set spec.train.{one}" for one in settings.split())
        batch = int(re.findall(r"batch_size: (\d+)", sh(f"fathom job explain job.yaml{flags} --train-rows {records}"))[0])
        command = f"fathom run job.yaml{flags}"
        r = json.loads(sh(f"{command} --no-export --workdir '{name}' -o json"))
        seen = [min(records, batch * ceil(ceil(records / batch) * (i + 1) / validations)) for i in range(validations)]
        curve = [(at["step"], n, round(at["valid"]["auc"], 5)) for at, n in zip(r["epochs"], seen, strict=True)]
        target = target or round(curve[-1][2] - 0.005, 3)
        reached = next((at for at in curve if at[2] >= target), ("never", "never"))
        needs = {f"steps to {target}": reached[0], f"records to {target}": reached[1]}
        row = {"batch": name, "size": batch, "steps": curve[-1][0], "test AUC": r["metrics"]["test"]["auc"]}
        yield row | needs | {"command": command, "curve": curve}


def peer_command(tools: str, script: str) -> list[str | Path]:
    return [race.python_of(tools), ROOT / "e2e/measure" / script]


def compared(ours: list[float], theirs: list[float], peer: str) -> Result:
    ratios = [a / b for a, b in zip(ours, theirs, strict=True)]
    rates = {"fathom": round(median(ours)), peer: round(median(theirs))}
    return rates | {"ratio": median(ratios), "lowest": min(ratios), "highest": max(ratios)}


def on_one_core(rate: Callable[[], float], peer: str, command: list[str | Path]) -> Result:
    """Alternate between fathom and a command that prints its version and its rate."""
    cores, ours, theirs = os.sched_getaffinity(0), [], []
    os.sched_setaffinity(0, {max(cores)})
    for _ in range(PAIRS):
        version, printed = subprocess.check_output(command, text=True, env=race.TORCH_ENV).split()
        theirs.append(float(printed))
        ours.append(rate())
    os.sched_setaffinity(0, cores)
    return compared(ours, theirs, f"{peer} {version}")


def training(sh: Shell) -> Iterator[Result]:
    step, cluster = "step --threads 1 --reps 3", "cluster --epoch-batches 24 --reps 1 --workers 1"
    with subprocess.Popen(
        peer_command("torch", "pytorch.py"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=race.TORCH_ENV
    ) as peer:
        assert peer.stdout
        for name, model, benchmark in (
            ("FM in one process", "fm", step),
            ("DeepFM in one process", "deepfm", step),
            ("DeepFM on a cluster", "deepfm", f"{cluster} --shards 1"),
            ("DeepFM with three replicas", "deepfm", f"{cluster} --replicas 3"),
        ):
            command, ours, theirs = f"fathom bench {benchmark} --model {model}", [], []
            for _ in range(PAIRS):
                print(model, file=peer.stdin, flush=True)
                version, rate = peer.stdout.readline().split()
                theirs.append(float(rate))
                ours.append(json.loads(sh(command))["per_cpu"])
            yield {"training": name, **compared(ours, theirs, f"PyTorch {version}"), "command": command}


def towers(sh: Shell) -> Iterator[Result]:
    for file in "rank-train.parquet", "items.parquet":
        shutil.copyfile(sh.places.find("beauty") / file, sh.work / file)
    positives, events, epochs = read(sh.work / "rank-train.parquet").query("label == 1"), 20, 3
    records = np.zeros((len(positives), events + 1, 2), np.int64)
    for column, field in enumerate(("item", "category")):
        first = records.max() + 1
        for record, history, target in zip(records, positives[f"hist_{field}"], positives[field], strict=True):
            rows = first + np.append(history[-events:], target)
            record[-len(rows) :, column] = rows
    np.save(sh.work / "records.npy", records)
    sh("fathom init --example beauty-two-tower")
    train = f"{{epochs: {epochs}, batch_size: 1024, lanes: 1, optimizer: {{name: adam, learning_rate: 0.003}}}}"
    sets = "data.valid=null", "data.test=null", "cluster={workers: 1, ps: 1, shards: 1}", f"train={train}"
    command = "fathom run beauty-two-tower.yaml --no-export" + "".join(" --set " + shlex.quote(f"spec.{s}") for s in sets)

    def rate() -> float:
        (sh.work / "rank-train.parquet").touch()  # so that no cache saves the first pass
        seconds = json.loads(sh(f"{command} --workdir run{time.time_ns()} -o json"))["cpu_seconds"]
        return float(epochs * len(records) / sum(seconds.values()))

    peer = [*peer_command("torch", "peer_towers.py"), sh.work / "records.npy"]
    yield {"training": "two towers on a cluster", **on_one_core(rate, "PyTorch", peer), "command": command}


def onnxruntime(sh: Shell) -> Iterator[Result]:
    command, peer = "fathom bench serve --candidates 100 --duration 3s", peer_command("onnx", "peer_onnx.py")
    rates = on_one_core(lambda: json.loads(sh(f"{command} -o json"))["candidates_per_cpu_s"], "onnxruntime", peer)
    yield {"serving": "DeepFM over gRPC", **rates, "command": command}


def criteo(sh: Shell, records: int) -> None:
    """Write Criteo-shaped files, and jobs for one pass over them: without other settings, and with those of the peers."""
    sh(f"fathom data synth . --train-rows {records} --valid-rows 100000 --test-rows 100000 --vocabulary 10000000")
    head = "apiVersion: fathom.dev/v1alpha1\nkind: TrainingJob\nmetadata: {name: clicks}\nspec:\n  train: {epochs: 1}\n  data:\n"
    job = head + textwrap.indent((sh.work / "data.yaml").read_text(), "    ")
    (sh.work / "validated.yaml").write_text(job)
    job = job.replace("valid: [valid.csv]", "").replace("test: [test.csv]", "")
    (sh.work / "job.yaml").write_text(job)
    for name, settings in ("like-pytorch", race.LIKE_PYTORCH), ("like-vw", race.LIKE_VW):
        (sh.work / f"{name}.yaml").write_text(job.replace("\n  train: {epochs: 1}", settings))


def timed(sh: Shell, command: str) -> tuple[float, float]:
    """Return the CPU seconds of all processes of a run, and its elapsed seconds."""
    shutil.rmtree(sh.work / "run", ignore_errors=True)
    (sh.work / "train.csv").touch()  # or the disk cache would save the first pass
    cpu, clock = sum(os.times()[2:4]), time.perf_counter()
    sh(f"{command} --workdir run")
    return sum(os.times()[2:4]) - cpu, time.perf_counter() - clock


def predicted(sh: Shell) -> np.ndarray:
    sh("fathom predict --model run --data test.csv --out run/scores.csv")
    return np.asarray(pd.read_csv(sh.work / "run/scores.csv")["prediction"])


def seconds_to(target: float, curve: list[tuple[float, float]]) -> float | str:
    """Interpolate between the first run that reaches an AUC and the one before, in the logarithm of the time."""
    for i, (auc, _) in enumerate(curve):
        if auc >= target:
            aucs, seconds = zip(*curve[max(0, i - 1) : i + 1], strict=True)
            return float(np.exp(np.interp(target, aucs, np.log(seconds))))
    return "not reached"


def headline(sh: Shell) -> Iterator[Result]:
    def defaults(train: Path, test: Path) -> race.Run:
        return timed(sh, "fathom run job.yaml")[0], predicted(sh), ""

    def matched(train: Path, test: Path) -> race.Run:
        steps = train.read_bytes().count(b"\n") // 1024 + 1
        return timed(sh, f"fathom run like-pytorch.yaml --set spec.train.optimizer.decay_steps={steps}")[0], predicted(sh), ""

    criteo(sh, 1_000_000)
    train, test, target = sh.work / "train.csv", sh.work / "test.csv", 0.80
    whole, labels = train.rename(sh.work / "whole.csv"), pd.read_csv(test)["label"]
    for name, program, command in (
        ("fathom, defaults", defaults, "fathom run job.yaml"),
        ("fathom, PyTorch's settings", matched, "fathom run like-pytorch.yaml"),
        ("PyTorch", race.pytorch, "race.pytorch"),
        ("LightGBM", race.lightgbm, "race.lightgbm"),
        ("Vowpal Wabbit", race.vowpalwabbit, f"vw {race.VW_TRAINING}"),
    ):
        curve: list[tuple[float, float]] = []
        for records in 1_000_000, 300_000, 100_000:
            with whole.open("rb") as lines:
                train.write_bytes(b"".join(islice(lines, 1 + records)))
            train.with_suffix(".vw").unlink(missing_ok=True)
            seconds, scores, version = program(train, test)
            curve.insert(0, (float(roc_auc_score(labels, scores)), seconds))
            if curve[0][0] < target or program is defaults:  # which take as long for 300,000 records
                break
        times, (best, seconds) = {f"CPU s to {target:.2f}": seconds_to(target, curve)}, max(curve)
        yield {"program": f"{name} {version}".strip(), **times, "best AUC": best, "CPU s to the best": seconds, "command": command}


def text(sh: Shell) -> Iterator[Result]:
    criteo(sh, 1_000_000)
    train, test = sh.work / "train.csv", sh.work / "test.csv"
    labels, (_, scores, version) = pd.read_csv(test)["label"], race.vowpalwabbit(train, test)
    commands = {"defaults": "fathom run job.yaml --set spec.model.name=lr", "like VW's": "fathom run like-vw.yaml"}
    rounds: list[dict[str, float]] = []
    aucs = {}
    for _ in range(PAIRS):
        rounds.append({"VW": race.vw(train, *race.VW_TRAINING.split())[1]})
        for name, command in commands.items():
            rounds[-1][name] = timed(sh, command)[1]
            if name not in aucs:
                aucs[name] = {"AUC": float(roc_auc_score(labels, predicted(sh))), "AUC of VW": float(roc_auc_score(labels, scores))}
    for name, command in commands.items():
        ours, theirs = ([1_000_000 / seconds[of] for seconds in rounds] for of in (name, "VW"))
        yield {"settings": name, **compared(ours, theirs, f"VW {version}"), **aucs[name], "command": command}


def processes(sh: Shell) -> Iterator[Result]:
    criteo(sh, 1_500_000)
    total, _ = timed(sh, command := "fathom run validated.yaml")
    spent = json.loads((sh.work / "run/result.json").read_text())["cpu_seconds"]
    yield {"records": 1_500_000, "CPU s": total, **{f"{role}, %": round(100 * spent[role] / total) for role in spent}, "command": command}


def serving(sh: Shell) -> Iterator[Result]:
    for load, flags in {
        "100 records per request, at full load": "--candidates 100",
        "100 records per request": "--candidates 100 --rate 200",
        "1 record per request": "--candidates 1 --rate 2000",
    }.items():
        command = f"fathom bench serve {flags}"
        r = json.loads(sh(f"{command} -o json"))
        latency = {"median, ms": float(r["p50_ms"]), "p99, ms": float(r["p99_ms"])}
        yield {"load": load, "requests per second": round(r["requests_per_s"]), **latency, "failed": r["failed"], "command": command}


def failures(sh: Shell) -> Iterator[Result]:
    sh("fathom init --example quickstart")
    command = "fathom chaos quickstart.yaml --leaders --faults 6 --set spec.data.synthetic.train_rows=500000"
    r = json.loads(sh(f"{command} --workdir chaos -o json"))
    pauses = {"median pause, s": float(r["recovery_seconds"]["median"]), "longest pause, s": float(r["recovery_seconds"]["max"])}
    yield {"killed": "the leader of a shard", "kills": r["made"], **pauses, "command": command}


def require_idle_cores() -> None:
    def idle_seconds() -> float:
        return sum(map(int, Path("/proc/stat").read_text().split()[4:6])) / os.sysconf("SC_CLK_TCK")

    before = idle_seconds()
    time.sleep(2)
    if (busy := os.sysconf("SC_NPROCESSORS_ONLN") - (idle_seconds() - before) / 2) > 0.3:
        raise SystemExit(f"other processes use {busy:.1f} cores, so this timing is not stored: stop them, or leave out --store")


TIMED = (headline, text, processes, training, towers, onnxruntime, serving, failures)
FIGURES = {measure.__name__: measure for measure in (budgets, sizes, published, batches, simulated.throughput, simulated.accuracy, *TIMED)}
