"""Measures a recommender on a generated event log: the CPU time and memory of training, and the latency of a request by id."""

import argparse
import http.client
import json
import os
import resource
import socket
import subprocess
import time
from pathlib import Path

import numpy as np

EVENTS_PER_USER, TASTES, CHUNK, YEAR = 25, 100, 100_000, 365 * 86400


def generate(file: Path, events: int, items: int) -> None:
    """Write a log in which each user chooses from one group of items, whose popularity has a long tail."""
    random = np.random.default_rng(1)
    with file.open("w") as to:
        to.write("user,item,time\n")
        for _ in range(events // CHUNK):
            user = random.integers(events // EVENTS_PER_USER, size=CHUNK)
            item = (random.random(CHUNK) ** 2 * (items // TASTES)).astype(int) * TASTES + user % TASTES
            at = 1_700_000_000 + random.integers(YEAR, size=CHUNK)
            to.writelines(map("{},{},{}\n".format, user.tolist(), item.tolist(), at.tolist()))


def train(fathom: str, folder: Path, flags: list[str]) -> dict[str, float]:
    """Return the CPU seconds of all processes, and the peak memory of the largest."""
    subprocess.run([fathom, "init", "events.csv"], cwd=folder, check=True)
    subprocess.run([fathom, "run", "job.yaml", "--workdir=run", "--page=off", *flags], cwd=folder, check=True)
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return {"cpu_seconds": used.ru_utime + used.ru_stime, "largest_process_mib": used.ru_maxrss / 1024}


def ask(fathom: str, folder: Path, users: int) -> dict[str, float]:
    """Send one request after the other to a server with one processor."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = [fathom, "serve", "--model=run", f"--listen=127.0.0.1:{port}", "--grpc=127.0.0.1:0"]
    server = subprocess.Popen(command, cwd=folder, env=os.environ | {"GOMAXPROCS": "1"})
    connection, seconds = http.client.HTTPConnection("127.0.0.1", port), list[float]()
    try:
        while len(seconds) < 3000 and server.poll() is None:
            start = time.perf_counter()
            try:
                connection.request("POST", "/v1/recommend", json.dumps({"user": len(seconds) % users}).encode())
            except ConnectionRefusedError:  # it is still loading
                connection.close()
                time.sleep(0.2)
                continue
            if len(json.load(connection.getresponse())["items"]) != 10:
                raise SystemExit("an answer lacks items")
            seconds.append(time.perf_counter() - start)
    finally:
        server.terminate()
        server.wait()
    return {f"p{p}_ms": 1000 * float(np.percentile(seconds, p)) for p in (50, 99)}


def main() -> None:
    """Train unless the folder exists, and then ask."""
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other flags go to fathom run.")
    parser.add_argument("fathom", type=os.path.abspath)
    parser.add_argument("folder", type=Path, help="if it exists, only the latency of its model is measured")
    parser.add_argument("--events", type=int, default=CHUNK)
    parser.add_argument("--items", type=int, default=10_000)
    args, flags = parser.parse_known_args()
    if not args.folder.exists():
        args.folder.mkdir()
        generate(args.folder / "events.csv", args.events, args.items)
        print(json.dumps(train(args.fathom, args.folder, flags)), flush=True)
    print(json.dumps(ask(args.fathom, args.folder, args.events // EVENTS_PER_USER)))


if __name__ == "__main__":
    main()
