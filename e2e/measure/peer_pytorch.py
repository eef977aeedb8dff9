"""Trains a DeepFM of fathom's default size on train.npy, in PyTorch. It prints its times, and scores test.npy."""

import json
import os
import sys
import time
from typing import Any

import numpy as np
import torch
from torch import nn

DIM = 10


def pairs(e: Any) -> Any:
    return (e.sum(1) ** 2 - (e**2).sum(1)).sum(1) / 2


def main(
    epochs: int = 1,
    batch_size: int = 1024,
    learning_rate: float = 0.01,
    weight_decay: float = 0,
    threads: int = 1,
    compiled: bool = False,
) -> None:
    torch.set_num_threads(threads)
    torch.set_flush_denormal(True)
    torch.manual_seed(1)
    records = torch.from_numpy(np.load("train.npy"))
    sizes = records[:, 1:].amax(0) + 1
    starts = sizes.cumsum(0) - sizes
    # Without the rare values, the table is small enough for a fused update of all rows.
    table = nn.Parameter(0.01 * torch.randn(int(sizes.sum()), DIM + 1))
    deep = nn.Sequential(nn.Linear(len(sizes) * DIM, 128), nn.ReLU(), nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 1))
    groups = [{"params": [table], "weight_decay": weight_decay}, {"params": deep.parameters()}]
    optimizer = torch.optim.Adam(groups, learning_rate, fused=True)
    decay = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, epochs * (len(records) // batch_size + 1))

    def logits(ids: Any) -> Any:
        e, linear = table.index_select(0, (ids + starts).flatten()).view(len(ids), -1, DIM + 1).split(DIM, 2)
        e = e.contiguous()
        return linear.sum((1, 2)) + pairs(e) + deep(e.flatten(1))[:, 0]

    def loss(batch: Any) -> Any:
        return nn.functional.binary_cross_entropy_with_logits(logits(batch[:, 1:]), batch[:, 0].float())

    loss_of_full_batch = loss
    compiling = 0.0
    if compiled:
        before = sum(os.times()[:4])  # with the C++ compiler
        loss_of_full_batch = torch.compile(loss, dynamic=False)
        loss_of_full_batch(records[:batch_size]).backward()
        optimizer.zero_grad()
        compiling = sum(os.times()[:4]) - before

    began, clock = time.process_time(), time.monotonic()
    for epoch in range(epochs):
        if epoch > 0:  # the files are in a random order already
            records = records[torch.randperm(len(records))]
        for batch in records.split(batch_size):
            (loss_of_full_batch if len(batch) == batch_size else loss)(batch).backward()
            optimizer.step()
            optimizer.zero_grad()
            decay.step()
    print(time.process_time() - began, time.monotonic() - clock, compiling, torch.__version__)
    with torch.no_grad():
        np.save("scores.npy", torch.cat([logits(ids) for ids in torch.from_numpy(np.load("test.npy")).split(batch_size)]).numpy())


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
