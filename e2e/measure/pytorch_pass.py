"""One pass of a DeepFM of fathom's default size over train.npy, in PyTorch. It prints its CPU seconds, and scores test.npy."""

import time
from typing import Any

import numpy as np
import torch
from pytorch import pairs
from torch import nn

DIM, BATCH, RATE = 10, 1024, 0.01


def main() -> None:
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    torch.manual_seed(1)
    records = torch.from_numpy(np.load("train.npy"))
    sizes = records[:, 1:].amax(0) + 1
    starts = sizes.cumsum(0) - sizes
    # Without the rare values, the table is small enough for a fused update of all rows.
    table = nn.Parameter(0.01 * torch.randn(int(sizes.sum()), DIM + 1))
    deep = nn.Sequential(nn.Linear(len(sizes) * DIM, 128), nn.ReLU(), nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 1))
    optimizer = torch.optim.Adam([table, *deep.parameters()], RATE, fused=True)
    decay = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, len(records) // BATCH + 1)

    def logits(ids: Any) -> Any:
        e, linear = table.index_select(0, (ids + starts).flatten()).view(len(ids), -1, DIM + 1).split(DIM, 2)
        e = e.contiguous()
        return linear.sum((1, 2)) + pairs(e) + deep(e.flatten(1))[:, 0]

    began = time.process_time()
    for batch in records.split(BATCH):
        nn.functional.binary_cross_entropy_with_logits(logits(batch[:, 1:]), batch[:, 0].float()).backward()
        optimizer.step()
        optimizer.zero_grad()
        decay.step()
    print(time.process_time() - began, torch.__version__)
    with torch.no_grad():
        np.save("scores.npy", torch.cat([logits(ids) for ids in torch.from_numpy(np.load("test.npy")).split(BATCH)]).numpy())


if __name__ == "__main__":
    main()
