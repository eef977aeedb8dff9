"""The directory in which a measurement runs fathom."""

import os
import shlex
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from programs import call
from suite import ALL, Places, read


@dataclass
class Shell:
    """Runs fathom in an empty directory, so that its commands can be printed as they were run."""

    places: Places
    work: Path

    def __call__(self, command: str) -> str:
        return call(self.places, self.work, *shlex.split(command)[1:])

    def cpu_seconds(self, command: str) -> float:
        """Run a command, and return the CPU time of all its processes."""
        (self.work / "train.csv").touch()  # or the disk cache of an earlier run would save the first pass
        began = sum(os.times()[2:4])
        self(command)
        return sum(os.times()[2:4]) - began

    def link(self, data: str) -> None:
        for file in ALL[data].prepare(self.places).values():
            (self.work / file.name).symlink_to(file)

    def kilobytes(self, model: str) -> float:
        """The statistics of the publishing gate are no part of a model."""
        return sum(file.stat().st_size for file in (self.work / model).iterdir() if file.name != "gate.json") / 1000

    def predictions(self, model: str) -> np.ndarray:
        self(f"fathom predict --model {model} --data test.csv --out {model}.csv")
        return np.asarray(pd.read_csv(self.work / f"{model}.csv")["prediction"])

    def auc(self, data: str, model: str) -> float:
        return ALL[data].score(ALL[data].labels(read(self.work / "test.csv")), self.predictions(model))["score"]
