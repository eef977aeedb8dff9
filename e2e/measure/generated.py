"""Generated data. Each table has the column TRUTH with the best possible prediction, which no program gets to see."""

import numpy as np
import pandas as pd

TRUTH = "truth"
Random = np.random.Generator


def _labelled(rng: Random, columns: dict[str, np.ndarray], logit: np.ndarray) -> pd.DataFrame:
    p = 1 / (1 + np.exp(-logit))
    return pd.DataFrame({"label": (rng.random(len(p)) < p).astype(np.int8), **columns, TRUTH: p})


def _zipf(rng: Random, values: int, n: int) -> np.ndarray:
    weights = np.arange(1, values + 1) ** -1.1
    return rng.permutation(values).astype(np.int32)[rng.choice(values, n, p=weights / weights.sum())]


def tastes(rng: Random, n: int) -> pd.DataFrame:
    """Users and items have a bias and three latent factors each."""
    user, item = rng.integers(500, size=n), rng.integers(250, size=n)
    u, v = rng.normal(size=(500, 4))[user], rng.normal(size=(250, 4))[item]
    return _labelled(rng, {"user": user, "item": item}, (u[:, 1:] * v[:, 1:]).sum(1) + 0.5 * (u[:, 0] + v[:, 0]) - 1)


def wide(rng: Random, n: int) -> pd.DataFrame:
    """Of 200 columns, 187 are flags that are seldom set, so nearly all records read the same embeddings."""
    user, item = rng.integers(150, size=(2, n))
    u, v = rng.normal(size=(150, 2))[user], rng.normal(size=(150, 2))[item]
    flags, x = rng.random((187, n)) < 0.05, rng.normal(size=(11, n)).round(3)
    logit = 0.7 * (u[:, 0] + v[:, 0]) + u[:, 1] * v[:, 1] + rng.normal(size=20) @ flags[:20] + 0.5 * x[0] + 0.5 * x[1] * x[2]
    columns = {f"flag{i}": np.where(flag, "yes", "no") for i, flag in enumerate(flags)} | {f"x{i}": of for i, of in enumerate(x)}
    return _labelled(rng, {"user": user, "item": item, **columns}, logit)


def clicks(rng: Random, n: int, bias: float = -1.5) -> pd.DataFrame:
    """Six integer ids follow Zipf's law. They matter alone, in pairs and through a hidden layer."""
    columns, logit, total, hidden = {}, np.full(n, bias), np.zeros((n, 3), np.float32), np.zeros((n, 6), np.float32)
    for i, values in enumerate((100_000, 10_000, 1000, 200, 40, 10)):
        ids = columns[f"c{i}"] = _zipf(rng, values, n)
        factors = rng.standard_normal((values, 3), np.float32)[ids]
        logit += rng.normal(0, 0.35, values)[ids] + 0.1 * (total * factors).sum(1)
        total += factors
        hidden += factors @ rng.standard_normal((3, 6), np.float32) / 4
    return _labelled(rng, columns, logit + (np.abs(hidden) - 0.8) @ rng.normal(0, 0.5, 6))


def rare(rng: Random, n: int) -> pd.DataFrame:
    """Less than one of these clicks in a hundred is positive."""
    return clicks(rng, n, bias=-6.0)


def prices(rng: Random, n: int) -> pd.DataFrame:
    """A price is nearly a straight line of one number, beside a number that means nothing."""
    area, district = rng.uniform(30, 200, n).round(1), rng.integers(8, size=n)
    price = area * rng.normal(3, 0.2, 8)[district]
    columns = {"area": area, "floor": rng.integers(1, 30, n), "district": district}
    return pd.DataFrame({"label": price + rng.normal(0, 15, n), **columns, TRUTH: price})


def ads(rng: Random, n: int) -> pd.DataFrame:
    """A log of 30 days, newest first. An ad runs for about a week, and what users like drifts. Their signup date is no clock."""
    days, users, count = 30, 2000, 600
    day = np.sort(rng.uniform(0, days, n))[::-1]
    user, site = _zipf(rng, users, n), _zipf(rng, 50, n)
    ad = (count * (day + rng.uniform(0, 7, n)) / (days + 7)).astype(int)
    topic = rng.integers(8, size=count)[ad]
    first, last = rng.normal(0, 0.7, (2, users, 8))[:, user, topic]
    taste = first * np.cos(day / days) + last * np.sin(day / days)
    logit = -1.5 + taste + rng.normal(0, 0.8, count)[ad] + rng.normal(0, 0.5, users)[user] + rng.normal(0, 0.3, 50)[site]
    start = pd.Timestamp("2026-03-01")
    signup = (start - pd.to_timedelta(rng.integers(1, 900, users)[user], "D")).strftime("%Y-%m-%d")
    time = (start + pd.to_timedelta(day, "D")).strftime("%Y-%m-%d %H:%M:%S")
    return _labelled(rng, {"user": user, "signup": signup, "time": time, "ad": ad, "topic": topic, "site": site}, logit)


def feed(rng: Random, n: int, days: int = 31) -> pd.DataFrame:
    """A log of some days, oldest first. Items tire within ten days, a third of the users only pass by, and weekends have more clicks.

    The users' tastes for topics are too weak to show in the first days.
    """
    regulars, topics, sites = 1500, 12, 8
    day = np.sort(rng.uniform(0, days, n))
    passing = regulars + 300 * (day + rng.uniform(0, 3, n))
    user = np.where(rng.random(n) < 1 / 3, passing, regulars * rng.power(0.5, n)).astype(int)
    age = rng.triangular(0, 0, 10, n)
    item = (40 * (day - age + 10)).astype(int)
    topic, site = rng.integers(topics, size=item.max() + 1)[item], rng.integers(sites, size=n)
    markup = rng.normal(0, 0.5, n)
    time = pd.Timestamp("2026-03-02") + pd.to_timedelta(day, "D")
    early, late = rng.normal(0, 0.6, (2, user.max() + 1))[:, user] + rng.normal(0, 0.6, (2, sites, topics))[:, site, topic]
    logit = -1.8 + 0.2 * (time.dayofweek >= 5) - 0.8 * markup - 0.05 * age + rng.normal(0, 0.7, item.max() + 1)[item]
    logit += early * np.cos(day / 20) + late * np.sin(day / 20)
    logit += rng.normal(0, 0.5, user.max() + 1)[user] * rng.normal(size=topics)[topic]
    columns = {"user": user, "item": item, "topic": topic, "site": site, "price": (20 * np.exp(markup + day / 100)).round(2)}
    return _labelled(rng, {"time": time.strftime("%Y-%m-%d %H:%M:%S"), **columns}, logit)
