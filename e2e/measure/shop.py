"""A table of docs/benchmarks.md: what filters, events and a large catalog cost a server."""

import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from statistics import median
from typing import Any

import numpy as np
import pandas as pd
from programs import Result
from shell import Server, Shell
from suite import ROOT

ITEMS, LARGE, USERS, EVENTS, REPEATS = 100_000, 1_000_000, 12_000, 300_000, 5

FILTERS: dict[str, Callable[[int], dict[str, Any]]] = {
    "one brand of 5,000": lambda i: {"brand": f"b{i}"},
    "one category of 200": lambda i: {"category": f"c{i % 200}"},
    "all categories but one": lambda i: {"category": f"!= c{i % 200}"},
    "a range with a tenth of the prices": lambda i: {"price": [f">= {i % 90}", f"< {i % 90 + 10}"]},
    "a range with half of the prices": lambda i: {"price": f"< {45 + i % 10}"},
}


def catalog(items: int) -> pd.DataFrame:
    number = pd.Series(np.arange(items))
    named = {"item": "p" + number.astype(str), "category": "c" + (number % 200).astype(str), "brand": "b" + (number % 5000).astype(str)}
    return pd.DataFrame(named | {"price": number * 7919 % 10_000 / 100})


def train(sh: Shell) -> None:
    """Each user keeps to one category, in which popularity has a long tail."""
    random = np.random.default_rng(1)
    user = random.integers(USERS, size=EVENTS)
    item = (random.random(EVENTS) ** 2 * (ITEMS // 200)).astype(int) * 200 + user % 200
    events = pd.DataFrame({"user": user, "item": [f"p{i}" for i in item], "time": 1_700_000_000 + 60 * np.arange(EVENTS)})
    events.to_csv(sh.work / "events.csv", index=False)
    catalog(ITEMS).to_csv(sh.work / "items.csv", index=False)
    sh("fathom init events.csv --catalog items.csv")
    sh("fathom run job.yaml --workdir run --set spec.train.epochs=1 --set spec.data.events.final_epochs=1")


def row(figure: str, values: list[float]) -> Result:
    kind: Callable[[float], float] = round if min(values) >= 100 else float
    return {"figure": figure, "median": kind(median(values)), "lowest": kind(min(values)), "highest": kind(max(values))}


def request_seconds(server: Server, filtered: Callable[[int], dict[str, Any]]) -> float:
    began = server.cpu_seconds()
    for user in range(300):
        server.items(user=user, filter=filtered(user))
    return (server.cpu_seconds() - began) / 300


def events_per_second(server: Server, batch: int, first: int) -> float:
    began, events = server.cpu_seconds(), 2000 if batch == 1 else 50_000
    for at in range(first, first + events, batch):
        sent = [{"user": i % USERS, "item": f"p{i % ITEMS}"} for i in range(at, at + batch)]
        server.post("events", {"events": sent, "durable": False})
    server.post("events", {"events": [{"user": 1, "item": "p1"}], "durable": True})  # so that writing the file counts
    return events / (server.cpu_seconds() - began)


def milliseconds_until(holds: Callable[[], bool], pause: float) -> float:
    began = time.perf_counter()
    while not holds():
        time.sleep(pause)
    return 1000 * (time.perf_counter() - began)


def sharing(sh: Shell) -> Result:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    tools = subprocess.check_output([ROOT / ".ci/tools", "valkey"], text=True).strip()
    flags = f"--model run --events-redis redis://127.0.0.1:{port} --events shared --events-flush 1h"
    command = [f"{tools}/bin/valkey-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    with subprocess.Popen(command, cwd=sh.work, stdout=subprocess.DEVNULL) as valkey:
        try:
            with sh.serving(flags) as first, sh.serving(flags) as second:

                def delay(user: str) -> float:
                    began = time.perf_counter()
                    first.post("events", {"events": [{"user": user, "item": "p1"}], "durable": False})
                    milliseconds_until(lambda: second.items(user=user, seen="only") == ["p1"], 0)
                    return 1000 * (time.perf_counter() - began)

                return row("ms until an event counts on another server, with Valkey", [delay(f"new{i}") for i in range(200)])
        finally:
            valkey.terminate()


def large_catalog(sh: Shell) -> Iterator[Result]:
    items, resident = catalog(LARGE), []
    items.to_csv(sh.work / "large.csv", index=False)
    with sh.serving("--model run --catalog large.csv") as server:
        for _ in range(REPEATS):
            request_seconds(server, lambda _: {})
            resident.append(server.resident_megabytes())
        yield row("MB resident with a million items", resident)

        def sell_out() -> float:
            best = server.items(user=1)[0]
            items.drop(items.index[items["item"] == best], inplace=True)
            items.to_csv(sh.work / "next.csv", index=False)
            (sh.work / "next.csv").rename(sh.work / "large.csv")
            return milliseconds_until(lambda: best not in server.items(user=1), 0.1) / 1000

        yield row("seconds until a changed catalog of a million items counts", [sell_out() for _ in range(3)])


def shop(sh: Shell) -> Iterator[Result]:
    train(sh)
    with sh.serving("--model run --events events --events-rate 1000000") as server:
        for filtered in FILTERS.values():  # the first request builds the index of its column
            server.items(user=0, filter=filtered(0))
        yield row("CPU ms of a plain request, with 100,000 items", [1000 * request_seconds(server, lambda _: {}) for _ in range(REPEATS)])
        for name, filtered in FILTERS.items():
            ratios = [request_seconds(server, filtered) / request_seconds(server, lambda _: {}) for _ in range(REPEATS)]
            yield row(f"{name}, in times a plain request", ratios)
        for batch in 1, 100:
            rates = [events_per_second(server, batch, 50_000 * i) for i in range(REPEATS)]
            yield row(f"events in a CPU second, with {batch} in a request", rates)
    yield sharing(sh)
    yield from large_catalog(sh)
