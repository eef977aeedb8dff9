"""Prints the CPU seconds that a record takes in a training step of PyTorch, on one thread and with fathom's default sizes."""

import json
import sys
import time
from collections.abc import Callable
from typing import Any

import numpy as np
import torch
from peer_pytorch import DIM, pairs
from torch import nn

ROWS = 20_000
# These are the width of AutoInt's attention, and that of the layer which scores an event.
HEAD, SCORER = 8, 32
WARM_STEPS, TIMED_SECONDS = 2, 0.6

# A network has its layers, and a function of the embeddings and of the sum of the first-order weights that gives the logits.
Network = tuple[list[Any], Callable[[Any, Any], Any]]


def mlp(inputs: int) -> Any:
    return nn.Sequential(nn.Linear(inputs, 128), nn.ReLU(), nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 1), nn.Flatten(0))


def dlrm(fields: int) -> Network:
    first, second = torch.triu_indices(fields, fields, 1)
    places, top = first * fields + second, mlp(len(first))
    return [top], lambda e, _: top(torch.bmm(e, e.transpose(1, 2)).flatten(1).index_select(1, places))


def autoint(fields: int) -> Network:
    """Only the first of the two layers has to project its residual."""
    layers = [nn.Linear(DIM, 4 * HEAD, bias=False), nn.Linear(HEAD, 3 * HEAD, bias=False)]
    output = nn.Linear(HEAD * fields, 1)

    def logits(e: Any, _: Any) -> Any:
        for layer in layers:
            queries, keys, values, *projected = layer(e).split(HEAD, 2)
            weights = torch.bmm(queries, keys.transpose(1, 2)).softmax(2)
            e = torch.relu(torch.bmm(weights, values) + (projected[0] if projected else e))
        return output(e.flatten(1))[:, 0]

    return [*layers, output], logits


def deepfm(fields: int, events: Callable[[], Any]) -> Network:
    """DIN weighs the events by the first two fields, which are the candidate's."""
    of_candidate, of_event = nn.Linear(2 * DIM, SCORER), nn.Linear(4 * DIM, SCORER)
    dice, score, top = nn.BatchNorm1d(SCORER), nn.Linear(SCORER, 1), mlp((fields + 4) * DIM)

    def logits(e: Any, linear: Any) -> Any:
        candidate, history = e[:, :2].flatten(1), events()
        hidden = of_event(torch.cat([history, history * candidate[:, None]], 2)) + of_candidate(candidate)[:, None]
        hidden = hidden.flatten(0, 1)
        weights = score(hidden * torch.sigmoid(dice(hidden))).view(len(e), 1, -1).softmax(2)
        interest = torch.bmm(weights, history)[:, 0]
        return linear + pairs(e) + top(torch.cat([e.flatten(1), interest, interest * candidate], 1))

    return [of_candidate, of_event, dice, score, top], logits


def main(model: str, fields: int, events: int, batch: int) -> None:
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    rng = np.random.default_rng(1)
    ids, event_ids = (torch.from_numpy(rng.zipf(1.1, batch * n) % ROWS) for n in (fields, 2 * events))
    labels = torch.from_numpy(rng.random(batch) < 0.3).float()
    dim = 0 if model == "lr" else DIM
    table = nn.Parameter(0.01 * torch.randn(ROWS, dim + 1))
    networks: dict[str, Callable[[], Network]] = {
        "lr": lambda: ([], lambda _, linear: linear),
        "fm": lambda: ([], lambda e, linear: linear + pairs(e)),
        "dlrm": lambda: dlrm(fields),
        "autoint": lambda: autoint(fields),
        "deepfm": lambda: deepfm(fields, lambda: table.index_select(0, event_ids)[:, :DIM].reshape(batch, events, -1)),
    }
    layers, logits = networks[model]()
    optimizer = torch.optim.Adam([table, *nn.ModuleList(layers).parameters()], fused=True)

    def step() -> None:
        e, linear = table.index_select(0, ids).view(batch, fields, -1).split([dim, 1], 2)
        nn.functional.binary_cross_entropy_with_logits(logits(e.contiguous(), linear.sum((1, 2))), labels).backward()
        optimizer.step()
        optimizer.zero_grad()

    for _ in range(WARM_STEPS):
        step()
    records, began = 0, time.process_time()
    while time.process_time() - began < TIMED_SECONDS:
        step()
        records += batch
    print((time.process_time() - began) / records)


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
