"""Two tables of docs/benchmarks.md: lists on a site whose items live for hours, and what the age of a loop costs."""

import json
import subprocess
import time
from collections.abc import Callable, Iterator
from statistics import median

import numpy as np
import pandas as pd
from programs import Result
from shell import Shell

K, START, HOUR, DAY = 10, 1_700_006_400, 3600, 86_400
USERS, TOPICS, ARTICLES_PER_HOUR, CLICKS_PER_HOUR = 3000, 8, 12, 600
PAST_HOURS, LATER_HOURS = 72, 6
HALF_LIVES = np.array([1, 2, 5, 10, 20, 40, 80, 160, 320]) * 60


def news_log(seed: int) -> pd.DataFrame:
    """Articles differ in appeal, and lose half of it in about an hour. A reader likes one topic three times as much as the others."""
    random, hours = np.random.default_rng(seed), PAST_HOURS + LATER_HOURS
    born = np.sort(random.uniform(-HOUR, hours * HOUR, hours * ARTICLES_PER_HOUR))
    appeal, half_life = random.lognormal(0, 1, len(born)), HOUR * random.lognormal(0, 0.5, len(born))
    topic = random.integers(TOPICS, size=len(born))
    clicks = []
    for at in np.sort(random.integers(hours * HOUR, size=hours * CLICKS_PER_HOUR)):
        user, n = int(random.integers(USERS)), born.searchsorted(at)
        sums = np.cumsum(appeal[:n] * np.exp2((born[:n] - at) / half_life[:n]) * np.where(topic[:n] == user % TOPICS, 3, 1))
        clicks.append((user, sums.searchsorted(random.random() * sums[-1]), START + at))
    return pd.DataFrame(clicks, columns=["user", "item", "time"]).drop_duplicates(["user", "item"])


def counter_recall(log: pd.DataFrame, since: int) -> float:
    """Return that of the live counter with the best half-life, chosen in hindsight. It leaves out what a user has read."""
    counts, last, hits = np.zeros((len(HALF_LIVES), log["item"].max() + 1)), START, []
    read = np.zeros((USERS, counts.shape[1]), bool)
    for user, item, at in log.itertuples(index=False):
        counts *= np.exp2((last - at) / HALF_LIVES)[:, None]
        if at >= since:
            hits.append((counts[:, ~read[user]] >= counts[:, [item]]).sum(axis=1) <= K)
        counts[:, item] += 1
        read[user, item] = True
        last = at
    return float(np.mean(hits, axis=0).max())


def news(sh: Shell) -> Iterator[Result]:
    for seed in 1, 2, 3:
        here, log = Shell(sh.places, sh.work / str(seed)), news_log(seed)
        here.work.mkdir()
        hour = (log["time"] - START) // HOUR - PAST_HOURS
        log[hour < 0].to_csv(here.work / "events.csv", index=False)
        here("fathom init events.csv --events")
        here("fathom run job.yaml --workdir run0")
        live, stale = [], []
        for n in range(LATER_HOURS):
            if n > 0:
                here(f"fathom run job.yaml --workdir run{n} --from run{n - 1} --set data.train=[live{n - 1}]")
            with here.serving(f"--model run{n} --events live{n}") as server:
                clicks = log[hour == n].to_dict("records")
                stale += [str(click["item"]) in server.items(user=click["user"], k=K) for click in clicks]
                sent = log["item"][hour < n].value_counts().to_dict()
                for click in clicks:
                    live.append(str(click["item"]) in server.items(user=click["user"], k=K))
                    server.post("events", {"events": [click], "durable": False})
                    sent[click["item"]] = sent.get(click["item"], 0) + 1
                    if sent[click["item"]] == 2:  # the server needs a moment to list a new item, and real clicks are 6 s apart
                        time.sleep(0.15)
        recalls = {"recall without events": float(np.mean(stale)), "recall with events": float(np.mean(live))}
        yield {"log": f"seed {seed}", "recall, best live counter": counter_recall(log, START + PAST_HOURS * HOUR)} | recalls


AGE_EVENTS, FILES_PER_DAY, UPDATES = 20_000, 24, 12


def until(holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 600
    while not holds():
        if time.monotonic() > deadline:
            raise SystemExit("the follower has published no model for ten minutes")
        time.sleep(0.02)


def aged(sh: Shell, days: int) -> Result:
    """Both ages have equally many events, because the histories of a model grow with the log."""
    random = np.random.default_rng(1)

    def write(name: str, end: int, events: int) -> None:
        drawn = {"user": random.integers(500, size=events), "item": random.integers(300, size=events)}
        pd.DataFrame(drawn | {"time": end - random.integers(HOUR, size=events), "request_id": ""}).to_csv(sh.work / name, index=False)

    def flush(number: int, events: int) -> str:
        at = START + number * DAY // FILES_PER_DAY
        name = time.strftime("served-%Y%m%dT%H%M%S.000Z-server.csv", time.gmtime(at))
        write(f"live/{name}", at, events)
        return name

    def published(file: str) -> Callable[[], bool]:
        def holds() -> bool:
            links = json.loads(state.read_text())["links"] if state.exists() else []
            return any(file in str(link) and (sh.work / f"models/{link['number']:06}/result.json").exists() for link in links)

        return holds

    (sh.work / "live").mkdir(parents=True)
    write("events.csv", START, 3000)
    sh("fathom init events.csv --events")
    files, state, seconds = days * FILES_PER_DAY, sh.work / "models/files.json", []
    names = [flush(n + 1, len(part)) for n, part in enumerate(np.array_split(range(AGE_EVENTS), files))]
    flags = "run job.yaml --follow --publish models --workdir work --page off --set data.train=[events.csv,live] --set train.epochs=1"
    with subprocess.Popen([sh.places.fathom, *flags.split()], cwd=sh.work, stdout=subprocess.DEVNULL) as follower:
        try:
            until(published(names[-1]))
            for n in range(UPDATES):
                began = time.monotonic()
                until(published(flush(files + n + 1, 50)))
                seconds.append(time.monotonic() - began)
        finally:
            follower.terminate()
    starts = []
    for _ in range(5):
        with sh.serving("--model models --events live") as server:
            starts.append(server.cpu_seconds())
    counts = {"files written": files + UPDATES, "files left": len(list(sh.work.glob("live/served-*")))}
    times = {"CPU s of a start": median(starts), "s until a model": median(seconds[-3:])}
    return counts | times | {"KB of state": state.stat().st_size / 1000}


def age(sh: Shell) -> Iterator[Result]:
    for name, days in ("a week", 7), ("a year", 365):
        yield {"age": name} | aged(Shell(sh.places, sh.work / str(days)), days)
