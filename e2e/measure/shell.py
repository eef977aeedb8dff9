"""The directory in which a measurement runs fathom."""

import http.client
import json
import os
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from programs import call
from suite import ALL, Places, read


@dataclass
class Server:
    """A running fathom serve."""

    pid: int
    connection: http.client.HTTPConnection

    def post(self, route: str, body: dict[str, Any]) -> Any:
        self.connection.request("POST", f"/v1/{route}", json.dumps(body).encode())
        answer = json.load(self.connection.getresponse())
        if "error" in answer:
            raise SystemExit(f"POST /v1/{route} failed: {answer['error']}")
        return answer

    def items(self, **request: Any) -> list[str]:
        return [found["item"] for found in self.post("recommend", request)["items"]]

    def cpu_seconds(self) -> float:
        return sum(int(task.read_text().split()[0]) for task in Path(f"/proc/{self.pid}/task").glob("*/schedstat")) / 1e9

    def resident_megabytes(self) -> float:
        return int(Path(f"/proc/{self.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


@dataclass
class Shell:
    """Runs fathom in an empty directory, so that its commands can be printed as they were run."""

    places: Places
    work: Path

    def __call__(self, command: str) -> str:
        return call(self.places, self.work, *shlex.split(command)[1:])

    @contextmanager
    def serving(self, flags: str) -> Iterator[Server]:
        command = [self.places.fathom, "serve", "--listen=127.0.0.1:0", "--grpc=127.0.0.1:0", *shlex.split(flags)]
        with (
            tempfile.TemporaryFile("w+") as log,
            subprocess.Popen(command, cwd=self.work, stdout=subprocess.PIPE, stderr=log, text=True) as process,
        ):
            try:
                ready = re.search(r" http=(\S+)", process.stdout.readline() if process.stdout else "")
                if not ready:
                    log.seek(0)
                    raise SystemExit(f"fathom serve {flags} failed:\n{log.read()}")
                yield Server(process.pid, http.client.HTTPConnection(ready[1]))
            finally:
                process.terminate()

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

    def predictions(self, model: str, data: Path = Path("test.csv"), flags: str = "") -> np.ndarray:
        self(f"fathom predict --model {model} --data {data} --out {model}.csv {flags}".strip())
        return np.asarray(pd.read_csv(self.work / f"{model}.csv")["prediction"])

    def auc(self, data: str, model: str) -> float:
        return ALL[data].score(ALL[data].labels(read(self.work / "test.csv")), self.predictions(model))["score"]
