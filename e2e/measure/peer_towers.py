"""Prints the version of PyTorch, and its records per CPU second in the steps of the job beauty-two-tower.

The argument is a NumPy file [records, 21, 2] with the row numbers of item and category: of 20 events, padded with 0, and of the next item.
"""

import sys
import time
from typing import Any

import numpy as np
import torch
from torch import nn
from torch.nn import functional as F

BATCH, DIM, WARM_UP = 1024, 64, 5


def loss(m: Any, histories: Any, candidates: Any) -> Any:
    real = histories[:, :, 0] > 0
    events = F.dropout(m.rows(histories[real]).sum(1), 0.2) * m.recency.masked_fill(~real, -1e9).softmax(1)[real][:, None]
    users = F.normalize(m.start + torch.zeros(BATCH, DIM).index_add(0, real.nonzero()[:, 0], events))
    ids, column = candidates[:, 0].unique(return_inverse=True)
    items = candidates[torch.zeros_like(ids).scatter(0, column, torch.arange(BATCH))]
    return F.cross_entropy(torch.addmm(-m.log_chance[ids], users / 0.1, F.normalize(m.rows(items).sum(1)).T), column)


def main() -> None:
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    records, m = torch.from_numpy(np.load(sys.argv[1])), nn.Module()
    m.rows = nn.Embedding(int(records.max()) + 1, DIM)
    m.start, m.recency = (nn.Parameter(0.01 * torch.randn(size)) for size in (DIM, records.shape[1] - 1))
    m.log_chance = (1 - (1 - records[:, -1, 0].bincount() / len(records)) ** BATCH).log()
    optimizer, times = torch.optim.Adam(m.parameters(), 0.003, fused=True), []
    for batch in records[torch.randperm(len(records))].split(BATCH)[:-1]:
        optimizer.zero_grad()
        loss(m, batch[:, :-1], batch[:, -1]).backward()
        optimizer.step()
        times.append(time.process_time())
    print(torch.__version__, (len(times) - WARM_UP) * BATCH / (times[-1] - times[WARM_UP - 1]))


if __name__ == "__main__":
    main()
