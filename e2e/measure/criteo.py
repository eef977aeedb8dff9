"""Writes records like those of Criteo on Kaggle: 13 counts with missing values, and 26 ids with long tails."""

from pathlib import Path

import numpy as np
import polars as pl

MISSING = [0.45, 0, 0.21, 0.22, 0.03, 0.22, 0.04, 0, 0.04, 0.45, 0.04, 0.77, 0.22]
VALUES = [1460, 583, 10131227, 2202608, 305, 24, 12517, 633, 3, 93145, 5683, 8351593, 3194]
VALUES += [27, 14992, 5461306, 10, 5652, 2173, 4, 7046547, 18, 15, 286181, 105, 142572]
INTERACTING = (0, 2), (4, 9), (6, 13), (1, 17), (5, 23), (10, 21)


def _hashed(x: np.ndarray, seed: int) -> np.ndarray:
    x = (x.astype(np.uint64) + np.uint64(seed)) * np.uint64(0x9E3779B97F4A7C15)
    x ^= x >> np.uint64(29)
    x *= np.uint64(0xBF58476D1CE4E5B9)
    return np.asarray(x ^ (x >> np.uint64(32)))


def _effect(hashes: np.ndarray) -> np.ndarray:
    """Return uniform numbers with a mean of 0 and a variance of 1."""
    return np.asarray(((hashes >> np.uint64(40)).astype(np.float32) / 2**24 - 0.5) * 3.46)


def write(file: Path, n: int) -> None:
    rng = np.random.default_rng(1)
    columns = {}
    logit = np.full(n, -1.35, np.float32)
    for i, missing in enumerate(MISSING):
        normal = rng.standard_normal(n, np.float32)
        logit += 0.12 * np.tanh(normal) * (-1) ** i
        counts = pl.Series(np.exp(normal * 1.4 + i % 4).astype(np.int32))
        columns[f"I{i + 1}"] = counts.scatter(np.flatnonzero(rng.random(n, np.float32) < missing), None)
    factors = []
    for i, values in enumerate(VALUES):
        power = 1 - (1.03 if values > 1e5 else 1.15)
        ranks = ((rng.random(n) * ((values + 1) ** power - 1) + 1) ** (1 / power)).astype(np.int64)
        ids = _hashed(ranks, i << 40)
        logit += 0.17 * _effect(ids)
        factors.append(_effect(_hashed(ids, 7)))
        digits = (ids & np.uint64(0xFFFFFFFF)).astype(">u4").tobytes().hex().encode()
        columns[f"C{i + 1}"] = pl.Series(np.frombuffer(digits, "S8")).cast(pl.String)
    for a, b in INTERACTING:
        logit += 0.25 * factors[a] * factors[b]
    label = (rng.random(n) < 1 / (1 + np.exp(-logit))).astype(np.int8)
    pl.DataFrame({"label": label, **columns}).write_csv(file)
