"""The measurements of docs/benchmarks.md. Each yields the rows of one table, with the command that is behind each row."""

import json
import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from math import ceil
from pathlib import Path
from statistics import median

import carts
import containers
import generated
import headline
import large
import life
import logs
import long_tail
import loop
import new_items
import race
import rankers
import ranking
import replay
import screen
import shop
import side_tables
import updates
import width
from beauty import beauty
from budgets import autoint, budgets, shapes
from programs import Result
from shell import Shell
from suite import ROOT, DataSet, drawn

PAIRS = 5


def sizes(sh: Shell) -> Iterator[Result]:
    sh.link("anime")
    sh("fathom init train.csv")
    for method, command in {
        "full model": "run job.yaml --workdir full",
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
    spec = {"data": data, "model": {"embedding_dim": 8, "hidden": [32]}, "cluster": {"workers": 1, "ps": 1, "shards": 1}}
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


def onnxruntime(sh: Shell) -> Iterator[Result]:
    command = "fathom bench serve --candidates 100 --duration 3s"
    peer: list[str | Path] = [race.python_of("onnx"), ROOT / "e2e/measure/peer_onnx.py"]
    rates = on_one_core(lambda: json.loads(sh(f"{command} -o json"))["candidates_per_cpu_s"], "onnxruntime", peer)
    yield {"serving": "DeepFM over gRPC", **rates, "command": command}


def processes(sh: Shell) -> Iterator[Result]:
    sh(headline.MILLION)
    sh("fathom init train.csv")
    single = 0.0
    for replicas, flags in (1, " --ps 1"), (3, " --ps 3"):
        command = headline.ONE_PASS + flags
        total = sh.cpu_seconds(f"{command} --workdir run{replicas}")
        single = single or total
        spent = json.loads((sh.work / f"run{replicas}/result.json").read_text())["cpu_seconds"]
        shares = {f"{role}, %": round(100 * spent[role] / total) for role in spent}
        yield {"replicas": replicas, "relative CPU time": total / single, **shares, "command": command}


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
    for fault, flags in ("is killed", ""), ("stops responding", " --hang 5s"):
        command = f"fathom chaos quickstart.yaml --leaders --faults 12{flags} --set data.synthetic.train_rows=3000000"
        r = json.loads(sh(f"{command} -o json"))
        pauses = [one.get("recovery_seconds", 0) for one in r["faults"] if one["made"]]
        told = {"median pause, s": float(median(pauses)) or "under 0.2", "longest pause, s": float(max(pauses)) or "under 0.2"}
        yield {"the leader of a shard": fault, "faults": r["made"], **told, "command": command}


def require_idle_cores() -> None:
    def idle_seconds() -> float:
        return sum(map(int, Path("/proc/stat").read_text().split()[4:6])) / os.sysconf("SC_CLK_TCK")

    before = idle_seconds()
    time.sleep(2)
    if (busy := os.sysconf("SC_NPROCESSORS_ONLN") - (idle_seconds() - before) / 2) > 0.3:
        raise SystemExit(f"other processes use {busy:.1f} cores, so this timing is not stored: stop them, or leave out --store")


RACES = (headline.pytorch, headline.million, headline.kuairand, headline.movielens)
TIMED = (*RACES, processes, onnxruntime, serving, failures, large.large, screen.screen, shop.shop, width.width, side_tables.side_tables)
UNTIMED = (budgets, sizes, published, beauty, batches, logs.logs, carts.carts, rankers.rankers, ranking.ranking, updates.updates)
INPUTS = (containers.containers, new_items.new_items)
SEARCHES = (shapes, autoint)
LONG = (life.life, replay.nights, long_tail.ten_million, long_tail.hundred_million)
FIGURES = {measure.__name__: measure for measure in (*UNTIMED, *INPUTS, *SEARCHES, *LONG, loop.news, loop.age, *TIMED)}
