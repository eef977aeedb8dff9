import contextlib
import os
import re
import subprocess
import time

import numpy as np
import pandas as pd
import pytest

import fathom
from fathom._command import binary

QUICK = {"train.epochs": 2, "model": {"hidden": [16], "embedding_dim": 4}}


@pytest.fixture(scope="session", autouse=True)
def private_home(tmp_path_factory):
    for name in ("XDG_DATA_HOME", "XDG_CACHE_HOME", "IPYTHONDIR"):
        os.environ[name] = str(tmp_path_factory.mktemp("home"))
    os.environ.update(no_proxy="*", MLFLOW_DISABLE_TELEMETRY="true")


@pytest.fixture(scope="session")
def clicks():
    """The page matters most, the price less, and the user a little."""
    random, n = np.random.default_rng(1), 5000
    user, page, price = random.integers(300, size=n), random.integers(20, size=n), random.uniform(0, 10, n).round(2)
    clicked = (page % 2 * 3 - 0.3 * price + 0.5 * (user % 2) + random.logistic(size=n) > 0).astype(int)
    price[::50] = np.nan
    return pd.DataFrame({"user_id": user, "page": [f"p{p}" for p in page], "price": price, "clicked": clicked}, index=range(7, n + 7))


@pytest.fixture(scope="session")
def model(clicks):
    return fathom.train(clicks, "clicked", settings=QUICK)


def cli(*arguments):
    return subprocess.run([binary(), *map(str, arguments)], check=True, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def daemon(*arguments, stop=subprocess.Popen.kill):
    """Yields the members of the line with which a process says that it is ready."""
    with subprocess.Popen([binary(), *map(str, arguments)], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield dict(re.findall(r"(\w+)=(\S+)", next(line for line in process.stdout if line.startswith("ready"))))
        finally:
            stop(process)


def serving(*arguments):
    return daemon("serve", "--listen=127.0.0.1:0", "--grpc=127.0.0.1:0", *arguments, stop=subprocess.Popen.terminate)  # it closes its logs


def until(condition):
    deadline = time.monotonic() + 120
    while not (value := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return value
