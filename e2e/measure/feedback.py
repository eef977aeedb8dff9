"""Replays real logs against fathom serve --events, whose labels arrive late, and prints the figures of docs/benchmarks.md.

    feedback.py --fathom bin/fathom --data DIR gain harm cost
    feedback.py --fathom bin/fathom --data DIR --valkey PROGRAM nights

The unedited job of fathom init trains on the first 70 % of a log, and validates on the next 10 %. Each later record is scored at its
time, and its label is sent at the first full minute after the log's delay.

gain    the AUC and the log loss with all labels
harm    the same with labels drawn from the frozen model, and with streams that lose labels
cost    the server's CPU time for requests and for labels, and its memory and the time of a restart with the most labels that it keeps
nights  two servers share a folder and Valkey, a follower trains on the folder every night, and one server is killed on the way
"""

import argparse
import http.client
import json
import os
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from sklearn.metrics import log_loss, roc_auc_score

MINUTE, HOUR, DAY = 60, 3600, 86400
REQUEST_MAX = 1000
Record = dict[str, Any]


def kuairand(data: Path) -> pd.DataFrame:
    table = pd.concat(pd.read_parquet(data / f"kuairand/rank-{split}.parquet") for split in ("train", "valid", "test"))
    columns = ["user", "item", "author", "category", "tab", "activity", "duration_ms"]
    return table[columns].assign(label=table["click"].astype(int), time=pd.to_datetime(table["time"] + 8 * HOUR, unit="s"))


def flights(data: Path) -> pd.DataFrame:
    return pd.read_parquet(data / "new-york-flights/flights.parquet").drop(columns="dt")


def movielens(data: Path) -> pd.DataFrame:
    table = pd.concat(map(pd.read_csv, sorted(data.glob("movielens-days/part-*.csv"))))
    return table.assign(time=pd.to_datetime(table["timestamp"], unit="s")).drop(columns="timestamp")


# How each log is read, and the seconds after which its labels can be known.
LOGS = {"kuairand": (kuairand, 5 * MINUTE), "flights": (flights, 6 * HOUR), "movielens": (movielens, 5 * MINUTE)}

# Which labels are sent, given the labels and a random number for each.
STREAMS: dict[str, Callable[[np.ndarray, np.ndarray], np.ndarray]] = {
    "stops": lambda y, u: np.arange(len(y)) < len(y) // 2,
    "a tenth": lambda y, u: u < 0.1,
    "only positives": lambda y, u: y == 1,
    "half of the negatives": lambda y, u: (y == 1) | (u < 0.5),
}


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        if time.monotonic() > deadline:
            raise SystemExit(f"not within a minute: {what}")
        time.sleep(0.2)


class Server:
    def __init__(self, fathom: Path, work: Path, *flags: str) -> None:
        self.command = [str(fathom), "serve", "--listen=127.0.0.1:0", "--grpc=127.0.0.1:0", *flags]
        self.work = work
        self.start()

    def start(self) -> None:
        with (self.work / "serve.log").open("a") as log:
            self.process = subprocess.Popen(self.command, cwd=self.work, stdout=subprocess.PIPE, stderr=log, text=True)
        if not (ready := re.search(r" http=(\S+)", self.process.stdout.readline() if self.process.stdout else "")):
            raise SystemExit(f"fathom serve failed:\n{(self.work / 'serve.log').read_text()}")
        self.address = ready[1]
        self.connection = http.client.HTTPConnection(self.address)
        self.used = time.monotonic()

    def close(self) -> None:
        """Kill the server."""
        self.connection.close()
        self.process.kill()
        self.process.communicate()

    def ask(self, route: str, body: bytes | None = None) -> Any:
        if time.monotonic() - self.used > MINUTE:  # the server closes idle connections
            self.connection.close()
        self.used = time.monotonic()
        self.connection.request("POST" if body else "GET", f"/v1/{route}", body)
        answer = self.connection.getresponse()
        if answer.status != 200:
            raise SystemExit(f"/v1/{route} failed with status {answer.status}: {answer.read().decode()}")
        self.version = answer.getheader("Fathom-Model-Version")
        return json.load(answer)

    def post(self, route: str, records: list[Record]) -> list[Any]:
        bodies = ({"records": records[first : first + REQUEST_MAX]} for first in range(0, len(records), REQUEST_MAX))
        return [self.ask(route, json.dumps(body).encode()) for body in bodies]

    def score(self, records: list[Record]) -> list[float]:
        return [p for answer in self.post("predict", records) for p in answer["predictions"]]

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def peak_megabytes(self) -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) // 1024


@dataclass
class Trial:
    fathom: Path
    work: Path
    table: pd.DataFrame
    delay: int

    def __post_init__(self) -> None:
        table = self.table.sample(frac=1, random_state=1).sort_values("time", kind="stable")
        place = np.asarray(table["time"].rank(pct=True))
        self.splits = {"train": table[place <= 0.7], "valid": table[(place > 0.7) & (place <= 0.8)], "test": table[place > 0.8]}
        test = self.splits["test"]
        self.times = np.asarray((test["time"] - pd.Timestamp(0)) // pd.Timedelta(seconds=1))
        self.labels = np.asarray(test["label"])
        self.records: list[Record] = json.loads(test.drop(columns="label").astype({"time": str}).to_json(orient="records"))

    def run(self, *args: str, allowed: tuple[int, ...] = (0,)) -> None:
        env = os.environ | {"FATHOM_RUNS": str(self.work / "runs")}
        done = subprocess.run([self.fathom, *args], cwd=self.work, env=env, capture_output=True, text=True, check=False)
        if done.returncode not in allowed:
            raise SystemExit(f"fathom {' '.join(args)} failed:\n{done.stderr}")

    def train(self) -> np.ndarray:
        """Return the frozen scores."""
        for split, part in self.splits.items():
            part.to_csv(self.work / f"{split}.csv", index=False)
        if not (self.work / "run/artifact").exists():
            self.run("init", "train.csv", "valid.csv", "--label=label")
            self.run("run", "job.yaml", "--workdir=run", "--page=off", "--set=spec.train.seed=0")
        with self.serving("--model=run/artifact") as server:
            return np.asarray(server.score(self.records))

    def serving(self, *flags: str) -> closing[Server]:
        return closing(Server(self.fathom, self.work, *flags))

    @contextmanager
    def learning(self) -> Iterator[Server]:
        with (
            tempfile.TemporaryDirectory(dir=self.work) as folder,
            self.serving("--model=run/artifact", f"--events={folder}", "--events-rate=1000000") as server,
        ):
            yield server

    def rounds(self, labels: np.ndarray, sent: np.ndarray) -> Iterator[tuple[list[Record], np.ndarray]]:
        """Yield the labelled records that are due, and the rows that are scored after them."""
        rows = np.flatnonzero(sent)
        known = np.searchsorted((self.times[rows] + self.delay) // MINUTE * MINUTE + MINUTE, self.times, "right")
        delivered = 0
        for scored in np.split(np.arange(len(known)), np.flatnonzero(np.diff(known)) + 1):
            due = rows[delivered : known[scored[0]]]
            delivered = known[scored[0]]
            yield [self.records[r] | {"label": int(labels[r]), "fathom_id": int(r)} for r in due], scored

    def replay(self, labels: np.ndarray, sent: np.ndarray) -> np.ndarray:
        scores = []
        with self.learning() as server:
            for due, scored in self.rounds(labels, sent):
                server.post("feedback", due)
                scores += server.score([self.records[r] for r in scored])
        return np.asarray(scores)


def compared(labels: np.ndarray, frozen: np.ndarray, corrected: np.ndarray) -> Record:
    return {
        "frozen auc": round(roc_auc_score(labels, frozen), 4),
        "corrected auc": round(roc_auc_score(labels, corrected), 4),
        "log loss ratio": round(log_loss(labels, corrected) / log_loss(labels, frozen), 4),
    }


def gain(t: Trial, _: argparse.Namespace) -> Iterator[Record]:
    yield compared(t.labels, t.train(), t.replay(t.labels, t.labels >= 0))


def harm(t: Trial, _: argparse.Namespace) -> Iterator[Record]:
    frozen, n = t.train(), len(t.labels)
    drawn = (np.random.default_rng(2).random(n) < frozen).astype(int)
    yield {"stream": "no drift"} | compared(drawn, frozen, t.replay(drawn, drawn >= 0))
    for name, sends in STREAMS.items():
        scores = t.replay(t.labels, sends(t.labels, np.random.default_rng(1).random(n)))
        counted = slice(n // 2 if name == "stops" else 0, None)  # only what comes after the last label
        yield {"stream": name} | compared(t.labels[counted], frozen[counted], scores[counted])


def cost(t: Trial, _: argparse.Namespace) -> Iterator[Record]:
    t.train()
    n, held, requests = len(t.records), 500_000, 4000

    def feed(server: Server, first: int, end: int) -> float:
        """Send labels in requests of 100, going round the log, and return how many a CPU second has taken."""
        before = server.cpu_seconds()
        for at in range(first, end, 100):
            server.post("feedback", [t.records[i % n] | {"label": int(t.labels[i % n]), "fathom_id": i} for i in range(at, at + 100)])
        return round((end - first) / (server.cpu_seconds() - before), -2)

    def ranking(last: int) -> bytes:
        context = {column: value for column, value in t.records[last].items() if column == "time" or column.startswith("user")}
        candidates = [{column: value for column, value in r.items() if column not in context} for r in t.records[last - 100 : last]]
        return json.dumps({"context": context, "candidates": candidates}).encode()

    bodies = [ranking(last) for last in range(n - 1, n // 2, -100)]
    with t.learning() as server, t.serving("--model=run/artifact") as plain:
        yield {"labels per cpu second, in order": feed(server, 0, n // 100 * 100)}
        for _round in ("warming up", "measured"):  # the first use of memory costs more than the requests
            before = {one: one.cpu_seconds() for one in (server, plain)}
            for i in range(requests):
                for one in before:  # in turns, so that both meet the same load of the machine
                    one.ask("predict", bodies[i % len(bodies)])
        spent = {one: one.cpu_seconds() - before[one] for one in before}
        yield {
            "cpu µs of a request": round(1e6 * spent[plain] / requests),
            "times that with feedback": round(spent[server] / spent[plain], 3),
        }
        yield {
            "labels per cpu second, out of order, beyond the most that it keeps": feed(server, n, n + held),
            "peak MB": server.peak_megabytes(),
        }
        server.close()
        server.start()
        yield {"cpu seconds of a restart": server.cpu_seconds(), "peak MB": server.peak_megabytes()}


def nights(t: Trial, options: argparse.Namespace) -> Iterator[Record]:
    (t.work / "table").mkdir()
    earlier = pd.concat([t.splits["train"], t.splits["valid"]])
    for day, part in earlier.groupby(earlier["time"].dt.date):
        part.to_csv(t.work / f"table/{day}.csv", index=False)

    def night(gate: str = "{enabled: true, label_rate_ratio: 10}") -> str:
        """Return the current version."""
        t.run("run", "table/", "--label=label", "--follow", "--once", "--page=off", f"--set=spec.gate={gate}", allowed=(0, 65))
        with t.serving("--model=table-run/models") as server:
            server.score(t.records[:1])
            return str(server.version)

    def serve_all(servers: list[Server], version: str) -> bool:
        return all(server.score(t.records[:1]) and server.version == version for server in servers)

    first = night("{enabled: false}")  # the gate would take the blizzard of 8 February for corrupt data
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    with ExitStack() as stack:
        valkey = [options.valkey, "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
        stack.callback(stack.enter_context(subprocess.Popen(valkey, cwd=t.work, stdout=subprocess.DEVNULL)).terminate)
        flags = ["--model=table-run/models", "--events=table", f"--events-redis=redis://127.0.0.1:{port}"]
        pair = [stack.enter_context(t.serving(*flags)) for _ in range(2)]
        nightly = stack.enter_context(t.serving(flags[0]))
        frozen = np.asarray(nightly.score(t.records))
        alone: list[float] = []
        corrected: list[float] = []
        versions, today, killed = {first}, t.times[0] // DAY, False
        for i, (due, scored) in enumerate(t.rounds(t.labels, t.labels >= 0)):
            pair[i % 2].post("feedback", due)
            if not killed and scored[0] > len(t.records) // 2:
                pair[i % 2].close()
                pair[i % 2].start()
                killed = True
            if t.times[scored[0]] // DAY > today:  # the first flight of a day leaves when the last label of the day before has come
                today = t.times[scored[0]] // DAY
                versions.add(version := night())
                wait_until("all servers have the new model", lambda version=version: serve_all([*pair, nightly], version))  # type: ignore[misc]
            records = [t.records[r] for r in scored]
            corrected += pair[i // 2 % 2].score(records)
            alone += nightly.score(records)
        last = t.records[-2000:]
        with t.serving(*flags) as new:
            wait_until(
                "both servers and a new one have the same scores", lambda: pair[0].score(last) == pair[1].score(last) == new.score(last)
            )
        if pair[0].score(last) == nightly.score(last):
            raise SystemExit("the servers agree only because they correct nothing")
    stored = sum(len(file.read_text().splitlines()) for file in (t.work / "table").glob("feedback-*"))
    aucs = {
        name: round(roc_auc_score(t.labels, p), 4)
        for name, p in {"frozen": frozen, "nightly": alone, "nightly with feedback": corrected}.items()
    }
    yield aucs | {"models": len(versions), "stored labels": stored, "same scores": True}


FIGURES = {"gain": gain, "harm": harm, "cost": cost, "nights": nights}
# These are measured on one log.
ONLY = {"cost": "kuairand", "nights": "flights"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("figures", nargs="+", choices=FIGURES)
    parser.add_argument("--fathom", type=Path, default=Path("bin/fathom"))
    parser.add_argument("--data", type=Path, required=True, help="the folder with the data sets of README.md")
    parser.add_argument("--logs", nargs="+", choices=LOGS, default=list(LOGS))
    parser.add_argument("--valkey", default="valkey-server", help="the program of Valkey or Redis")
    parser.add_argument("--keep", type=Path, help="work in this folder, and use the models that it has already")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        for name in options.logs:
            read, delay = LOGS[name]
            work = (options.keep or Path(folder)).resolve() / name
            work.mkdir(parents=True, exist_ok=True)
            trial = Trial(options.fathom.resolve(), work, read(options.data), delay)
            for figure in options.figures:
                for row in FIGURES[figure](trial, options) if ONLY.get(figure, name) == name else []:
                    print(json.dumps({"log": name} | row, ensure_ascii=False), flush=True)


if __name__ == "__main__":
    main()
