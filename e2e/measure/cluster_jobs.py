"""The jobs with which cluster.py measures clusters."""

import re
import subprocess
from dataclasses import dataclass, replace
from pathlib import Path


@dataclass(frozen=True)
class Cluster:
    workers: int
    servers: int
    replicas: int

    def __str__(self) -> str:
        return f"{self.workers},{self.servers},{self.replicas}"


@dataclass(frozen=True)
class Job:
    """The job of `fathom init` for generated records with long-tailed ids, of which it trains one epoch."""

    name: str
    records: int
    ids: int
    numbers: int
    vocabulary: int
    # The steps between which the time of a step is measured. No validation lies between them.
    window: tuple[int, int]
    settings: str = ""
    # Whether validation and test have small files of their own. Otherwise init holds out a tenth of the records for each.
    split: bool = True
    # The job whose data and job file it shares, if any.
    shares: str = ""

    def prepare(self, binary: Path, cache: Path) -> Path:
        """Return the job file. It is written once, so that all binaries get the same job and data."""
        folder = cache / (self.shares or self.name)
        file = folder / "job.yaml"
        if not file.exists():
            folder.mkdir(parents=True, exist_ok=True)
            shape = f"--categorical {self.ids} --numeric {self.numbers} --vocabulary {self.vocabulary}"
            sizes = f"--train-rows {self.records if self.split else self.records * 5 // 4} --valid-rows 20000 --test-rows 20000"
            fathom(binary, folder, *f"data synth . --long-tail --format parquet {shape} {sizes}".split())
            if not self.split:
                (folder / "valid.parquet").unlink()
                (folder / "test.parquet").unlink()
            fathom(binary, folder, "init", "train.parquet")
        return file

    def sets(self, on: Cluster) -> list[str]:
        """Each server gets a shard, as on a standing cluster. A local run would keep a single one on up to three servers."""
        sizes = [f"cluster.workers={on.workers}", f"cluster.ps={on.servers}", f"cluster.replicas={on.replicas}"]
        return ["train.epochs=1", "train.monitor.per_epoch=1", *self.settings.split(), *sizes, f"cluster.shards={on.servers}"]

    def estimate(self, binary: Path, file: Path, on: Cluster) -> float:
        """Return the records a second that `fathom job explain` promises for machines of one core."""
        flags = [f"--train-rows={self.records}", "--worker-cpu=1000", *(f"--set={one}" for one in self.sets(on))]
        found = re.search(r"([\d,]+) records a second", fathom(binary, file.parent, "job", "explain", file.name, *flags))
        if not found:
            raise SystemExit(f"{binary} job explain tells no speed for {file}")
        return float(found[1].replace(",", ""))


def fathom(binary: Path, folder: Path, *arguments: str) -> str:
    done = subprocess.run([binary, *arguments], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"fathom {' '.join(arguments)} failed:\n{done.stderr}")
    return done.stdout


# These are the defaults of the unedited job of a million records. With train.epochs=1 alone, it would take smaller batches.
UNEDITED = "train.batch_size=8192 train.pipeline_depth=0 train.average_weights=true"
ONLY_STEPS = "train.average_weights=false train.batch_doublings=0 train.final_stage=null train.restore_best=false"
# These are the defaults for 100 million records.
LARGE = f"train.batch_size=65536 train.lanes=32 train.pipeline_depth=2 train.transfer=bf16-rows {ONLY_STEPS}"

MILLION = Job("million", 1_100_000, ids=10, numbers=2, vocabulary=1_000_000, window=(6, 60), settings=UNEDITED, split=False)


def variant(name: str, last_step: int, settings: str) -> Job:
    return replace(MILLION, name=name, shares=MILLION.name, window=(6, last_step), settings=f"{settings} {ONLY_STEPS}")


JOBS = {
    job.name: job
    for job in (
        MILLION,
        Job("large", 34 * 65536, ids=12, numbers=6, vocabulary=1_000_000, window=(6, 30), settings=LARGE),
        Job("small", 100_000, ids=5, numbers=1, vocabulary=100_000, window=(6, 24), split=False),
        # These two tell the cost of the network and of calls from that of rows.
        variant("wide", 50, "train.batch_size=4096 model.hidden=[512,256] model.embedding_dim=32"),
        variant("narrow", 400, "train.batch_size=1024 model.hidden=[32] model.embedding_dim=4"),
        # This one tells the cost of a field from that of a record.
        Job("fields", 500_000, ids=26, numbers=13, vocabulary=50_000, window=(6, 100), settings=f"train.batch_size=4096 {ONLY_STEPS}"),
        # The estimate is checked on this one, and never fitted to it.
        Job("other", 900_000, ids=20, numbers=3, vocabulary=300_000, window=(6, 46), settings=f"train.batch_size=16384 {ONLY_STEPS}"),
    )
}
