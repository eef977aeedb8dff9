"""Compares the records that fathom reads from a table with those that the table's own writer reads. .ci/writers runs the checks."""

import json
import os
import re
import select
import signal
import subprocess
import tempfile
import urllib.request
from pathlib import Path

import numpy as np
import pandas as pd

LONG = os.environ.get("FATHOM_TESTS") == "long"
WORK = Path(tempfile.mkdtemp(prefix="writers-"))
os.environ |= {"FATHOM_RUNS": str(WORK / "runs"), "FATHOM_DATA_CACHE": f"{WORK}/cache,1GB"}
os.chdir(WORK)


def attempt(*args):
    return subprocess.run([os.environ["FATHOM"], *map(str, args)], capture_output=True, text=True, check=False, timeout=300)


def fathom(*args):
    done = attempt(*args)
    assert done.returncode == 0, f"{args}: {done.stdout}{done.stderr}"
    return done.stdout


def clicks(day, rows=300):
    """Every record has an id of its own."""
    rng = np.random.default_rng(day)
    item = rng.integers(0, 30, rows)
    start = pd.Timestamp("2026-03-01") + pd.Timedelta(days=day)
    return pd.DataFrame(
        {
            "id": day * 100_000 + np.arange(rows),
            "time": (start + pd.to_timedelta(np.sort(rng.integers(0, 86_400, rows)), "s")).astype("datetime64[us]"),
            "day": f"{start:%Y-%m-%d}",
            "user": rng.integers(0, 50, rows),
            "item": [f"i{i}" for i in item],
            "clicked": (rng.random(rows) < 0.1 + item / 50).astype("int64"),
        }
    )


def model():
    if not Path("run").exists():
        clicks(0)[["item", "clicked"]].to_csv("small.csv", index=False)
        fathom("run", "small.csv", "--label=clicked", "--workdir=run", "--set=train.epochs=1", "--workers=1", "--shards=1")
    return "run"


def same(step, name, expected):
    """Fails unless fathom reads the records of a frame under a name. Times are left out, because readers differ in their zones."""
    columns = [column for column in expected.columns if column != "time"]
    fathom("predict", "--model", model(), "--data", name, "--keep", ",".join(columns), "--out", "read.csv")
    expected[columns].convert_dtypes().to_csv("expected.csv", index=False)
    read, wanted = (pd.read_csv(file, dtype=str)[columns].sort_values(columns, ignore_index=True) for file in ("read.csv", "expected.csv"))
    pd.testing.assert_frame_equal(read, wanted, obj=step)
    print(f"{step}: {len(read)} records")


def refused(step, name, words):
    done = attempt("predict", "--model", model(), "--data", name, "--out", "read.csv")
    assert done.returncode != 0 and words in " ".join(done.stderr.split()), f"{step}: {done.returncode}, {done.stderr}"
    print(f"{step}: refused")


def night(table, workdir, *flags):
    """Runs the nightly line, and returns its last event."""
    printed = fathom("run", table, "--label=clicked", "--follow", "--once", "--page=off", "--workdir", workdir, "-o", "json", *flags)
    return json.loads(printed.splitlines()[-1])


def served(store, records):
    """Returns the scores that a server of the store gives to some records."""
    command = [os.environ["FATHOM"], "serve", "--model", store, "--listen=127.0.0.1:0", "--grpc=127.0.0.1:0", "--log-level=error"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert select.select([server.stdout], [], [], 30)[0], "the server is not ready after 30 s"
            address = re.search(r" http=(\S+)", server.stdout.readline())[1]
            request = urllib.request.Request(f"http://{address}/v1/predict", json.dumps({"instances": records}).encode())
            return json.load(urllib.request.urlopen(request))["predictions"]
        finally:
            server.terminate()


def result(workdir):
    return json.loads(Path(workdir, "result.json").read_text())


def keeps_its_version(name, rewrite, vacuum):
    """A job is killed, and resumed after its table has been rewritten. It has the model of an undisturbed one, until a vacuum."""
    run = ["run", "--label=clicked", "--type=id=drop", "--set=train.epochs=8", "--workers=1", "--shards=1", "--page=off"]
    said = fathom(*run, name, "--workdir=undisturbed")
    [read] = result("undisturbed")["data_versions"]
    assert json.loads(Path("undisturbed/artifact/manifest.json").read_text())["manifest"]["data_versions"] == [read]
    assert f"version {read['version']} of " in said, said
    versioned = f"{read['table']}{'&' if '?' in name else '?'}version={read['version']}"
    for workdir in "resumed", "stranded":
        command = [os.environ["FATHOM"], *run, name, "--workdir", workdir]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as job:
            next(line for line in job.stdout if re.match(r"[\d:]{8} training", line))
            job.send_signal(signal.SIGINT)
            job.communicate()
        assert job.returncode == 130, f"the job was not interrupted, and has the status {job.returncode}"
    rewrite()
    fathom("run", "--resume", "--workdir=resumed", "--page=off")
    fathom(*run, versioned, "--workdir=again")
    fathom(*run, name, "--workdir=newer")
    same_model = [result(workdir)["model_hash"] == result("undisturbed")["model_hash"] for workdir in ("resumed", "again", "newer")]
    assert same_model == [True, True, False], same_model
    vacuum()
    for done in attempt("run", "--resume", "--workdir=stranded", "--page=off"), attempt(*run, versioned, "--workdir=late"):
        assert done.returncode != 0 and "expired" in done.stderr, f"{done.returncode}, {done.stderr}"
    print(f"{versioned} gives one model, until: {done.stderr.strip()}")
