"""The training step of fathom bench, in PyTorch. It runs in an environment of its own, and stays so that it compiles each model once."""

import itertools
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np
import torch
from torch import nn

FIELDS, ROWS, DIM, HIDDEN, BATCH = 39, 1_000_000, 16, 400, 4096
# The numbers of values of the fields, as in fathom bench.
SIZES = [64] * 13 + [302_931, 250_000, 150_000, 100_000, 80_000, 40_000, 30_000, 15_000, 10_000, 8000, 5000, 4000, 2000, 1000]
SIZES += [600, 300, 100, 100, 50, 30, 20, 15, 10, 5, 4, 3]


def per_cpu_second(work: Callable[[int], object]) -> float:
    """Returns the calls per CPU second, after a warm-up."""
    for calls in range(3):
        work(calls)
    began, calls = time.process_time(), 0
    while time.process_time() < began + 1.5:
        work(calls)
        calls += 1
    return calls / (time.process_time() - began)


def zipf_ids(records: int) -> Any:
    random, columns = np.random.default_rng(1), []
    for size, end in zip(SIZES, itertools.accumulate(SIZES)):
        chances = np.arange(1.0, size + 1) ** -1.05
        columns.append(random.choice(end - 1 - random.permutation(size), records, p=chances / chances.sum()))
    return np.column_stack(columns)


def pairs(e: Any) -> Any:
    return (e.sum(1) ** 2 - (e**2).sum(1)).sum(1) / 2


def step_of(model: str, compiled: bool) -> Callable[[int], None]:
    width, m = FIELDS * DIM, nn.Module()
    table = nn.Embedding.from_pretrained(0.01 * torch.randn(ROWS, DIM + 1), freeze=False, sparse=True)
    m.deep = nn.Sequential(*(layer for n in (width, HIDDEN, HIDDEN) for layer in (nn.Linear(n, HIDDEN), nn.ReLU())))
    m.top, m.bias = nn.Linear(HIDDEN, 1), nn.Parameter(torch.zeros(1))

    def logits(rows: Any) -> Any:
        e = rows[..., :DIM]
        return m.bias + rows[..., DIM].sum(1) + pairs(e) + (0 if model == "fm" else m.top(m.deep(e.flatten(1)))[:, 0])

    network = torch.compile(logits, dynamic=False) if compiled else logits
    optimizers = torch.optim.SparseAdam(table.parameters()), torch.optim.Adam(m.parameters(), fused=True)
    ids, labels = torch.from_numpy(zipf_ids(8 * BATCH)).split(BATCH), (torch.rand(8, BATCH) < 0.25).float()

    def step(i: int) -> None:
        nn.functional.binary_cross_entropy_with_logits(network(table(ids[i % 8])), labels[i % 8]).backward()
        for optimizer in optimizers:
            optimizer.step()
            optimizer.zero_grad()

    return step


def steps() -> None:
    """Answers the name of a model with the records per CPU second of its faster form, eager or compiled."""
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    forms: dict[str, list[Callable[[int], None]]] = {}
    for model in map(str.strip, sys.stdin):
        if model not in forms:
            forms[model] = [step_of(model, compiled) for compiled in (False, True)]
        print(torch.__version__, BATCH * max(map(per_cpu_second, forms[model])), flush=True)


if __name__ == "__main__":
    steps()
