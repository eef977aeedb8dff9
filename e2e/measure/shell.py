"""The directory in which a measurement runs fathom."""

import http.client
import json
import os
import shlex
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from programs import call
from suite import ALL, Places, read


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


def answers(connection: http.client.HTTPConnection) -> bool:
    try:
        connection.request("GET", "/v2/health/ready")
        connection.getresponse().read()
    except OSError:
        connection.close()
        return False
    return True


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
        port = free_port()
        command = [self.places.fathom, "serve", f"--listen=127.0.0.1:{port}", "--grpc=127.0.0.1:0", *shlex.split(flags)]
        with subprocess.Popen(command, cwd=self.work, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                connection = http.client.HTTPConnection("127.0.0.1", port)
                while not answers(connection):
                    if process.poll() is not None:
                        raise SystemExit(f"fathom serve {flags} failed")
                    time.sleep(0.1)
                yield Server(process.pid, connection)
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

    def predictions(self, model: str, data: Path = Path("test.csv")) -> np.ndarray:
        self(f"fathom predict --model {model} --data {data} --out {model}.csv")
        return np.asarray(pd.read_csv(self.work / f"{model}.csv")["prediction"])

    def auc(self, data: str, model: str) -> float:
        return ALL[data].score(ALL[data].labels(read(self.work / "test.csv")), self.predictions(model))["score"]
