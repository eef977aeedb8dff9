"""Jobs of fathom init on ten and a hundred million records in part files, most of whose ids are too rare for a row."""

import contextlib
import json
import os
import re
import signal
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow.parquet as pq
from large import Look, capped
from programs import Result
from shell import Shell
from sklearn.metrics import roc_auc_score

PART_RECORDS = 500_000
# No process may take more bytes than this.
CAP = 12 << 30
ONE_EPOCH = "fathom run job.yaml --set=train.epochs=1"
# What init writes if its sample shows no signal in the rare values. Nearly all ids are then only counted.
FEW_ROWS = f"{ONE_EPOCH} --set=embedding.min_count=33"
TEST = Path("data/test.parquet")


def generate(sh: Shell, records: int, ids: int, numbers: int) -> None:
    """Write the folder `clicks` and its job, 3 % more records for an update, and others that no job is given."""
    sh(
        f"fathom data synth data --long-tail --format parquet --categorical {ids} --numeric {numbers} --vocabulary 100000000 "
        f"--train-rows {records} --valid-rows {records * 3 // 100} --test-rows 200000"
    )
    (sh.work / "clicks").mkdir()
    whole = sh.work / "data/train.parquet"
    for part, batch in enumerate(pq.ParquetFile(whole).iter_batches(PART_RECORDS)):  # type: ignore[no-untyped-call]
        file = sh.work / f"clicks/part-{part:05}.parquet"
        with pq.ParquetWriter(file, batch.schema, use_dictionary=False) as writer:  # type: ignore[no-untyped-call]
            writer.write_batch(batch)
    whole.unlink()
    (sh.work / "data/valid.parquet").rename(sh.work / "today.parquet")
    sh("fathom init clicks")


def servers() -> dict[int, int]:
    """Return the peak of resident memory of each process with a parameter server below this one."""
    look = Look(time.time())
    look.add(os.getpid())
    peaks = {}
    for pid in look.memory:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            peak = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
            if peak and "ps" in Path(f"/proc/{pid}/cmdline").read_text().split("\0"):
                peaks[pid] = int(peak[1]) << 10
    return peaks


def result_of(sh: Shell, workdir: str) -> Any:
    return json.loads((sh.work / workdir / "result.json").read_text())


def auc(sh: Shell, model: str) -> float:
    return float(roc_auc_score(pd.read_parquet(sh.work / TEST)["label"], sh.predictions(model, TEST)))


def train(sh: Shell, name: str, command: str, workdir: str, disturb: Callable[[], None] = lambda: None) -> Result:
    peak = 0

    def look() -> bool:
        nonlocal peak
        time.sleep(0.4)
        peak = max([peak, *servers().values()])
        disturb()
        return False

    began = sum(os.times()[2:4])
    capped(sh, f"{command} --workdir={workdir}", CAP, look)
    seconds = sum(os.times()[2:4]) - began
    (sh.work / "output.txt").rename(sh.work / f"{workdir}.txt")
    ids = result_of(sh, workdir)["ids"]
    row = {
        "run": name,
        "AUC": auc(sh, workdir),
        "rows": sum(table["rows"] for table in ids),
        "million ids without a row": round(sum(table.get("waiting", 0) for table in ids) / 1e6),
        "peak of a server, MB": round(peak / 1e6),
        "checkpoints, MB": round(sum(file.stat().st_size for file in (sh.work / workdir).glob("checkpoints/**/*.fck")) / 1e6),
        "model, MB": sh.kilobytes(f"{workdir}/artifact") / 1000,
        "CPU s": round(seconds),
    }
    print(row, file=sys.stderr, flush=True)
    return row


@dataclass
class Faults:
    """After each fifth of a run's steps, it kills another server, and in the middle it also changes the number of shards."""

    sh: Shell
    workdir: str
    done: int = 0

    def __call__(self) -> None:
        address = re.search(r"FATHOM_COORDINATOR=(\S+)", (self.sh.work / "output.txt").read_text())
        if self.done == 4 or not address:
            return
        time.sleep(2)
        at = f"--coordinator={address[1]} --credentials={self.workdir}/credentials/admin"
        jobs = json.loads(self.sh(f"fathom list -o json {at}"))
        if not jobs or jobs[0]["step"] * 5 <= jobs[0]["steps"] * (self.done + 1):
            return
        self.done += 1
        if self.done == 3:
            self.sh(f"fathom reshard --shards=16 {at}")
        else:
            os.kill(min(servers()), signal.SIGKILL)


def ten_million(sh: Shell) -> Iterator[Result]:
    generate(sh, 10_000_000, ids=12, numbers=6)
    yield train(sh, "`min_count: 33`", FEW_ROWS, "first")
    yield train(sh, "its update", "fathom run today.parquet --from=first", "next")
    yield train(sh, "the same with exact counts", f"{FEW_ROWS} --set=embedding.exact_counts=true", "exact")
    faults = Faults(sh, "three")
    yield train(sh, "the same on three servers, with faults", f"{FEW_ROWS} --ps=3 --shards=4", "three", faults)
    if faults.done < 4 or result_of(sh, "three")["model_hash"] != result_of(sh, "first")["model_hash"]:
        raise SystemExit(f"the run on three servers has met {faults.done} of 4 faults, or has another model")
    yield train(sh, "unedited, with `min_count: 5`", ONE_EPOCH, "unedited")
    yield train(sh, "its update", "fathom run today.parquet --from=unedited", "unedited-next")


def hundred_million(sh: Shell) -> Iterator[Result]:
    generate(sh, 100_000_000, ids=3, numbers=1)
    rows = {
        "first": train(sh, "with `--budget auto`", "fathom run job.yaml --budget=auto", "first"),
        "next": train(sh, "its update", "fathom run today.parquet --from=first", "next"),
    }
    records = json.loads(pd.read_parquet(sh.work / TEST, dtype_backend="pyarrow")[:100].drop(columns="label").to_json(orient="records"))
    for model, row in rows.items():
        with sh.serving(f"--model={model}") as server:
            served = np.array(server.post("predict", {"records": records})["predictions"], np.float32)
            if (served != sh.predictions(model, TEST)[:100].astype(np.float32)).any():
                raise SystemExit("fathom serve and fathom predict give different scores")
            yield row | {"MB served": round(server.resident_megabytes())}
