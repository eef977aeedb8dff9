"""Compares the speed of history models with PyTorch, and of the top-k search with Faiss, in alternating runs.

Usage: python e2e/measure/experiments/histories_table.py FATHOM BEAUTY_DIR PAIRS [din] [bst] [towers] [search]
It needs torch, faiss-cpu and pyarrow. See docs/benchmarks.md.
"""

import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

import faiss
import pyarrow.parquet as pq
import torch
from torch import nn
from torch.nn import functional as F

EVENTS, BATCH, STEPS, EPOCHS = 20, 1024, 60, 3
FATHOM, DATA, PAIRS, *KINDS = sys.argv[1:]


def read() -> tuple[Any, Any, Any]:
    """Returns labels, candidates [n, 2] and histories [n, EVENTS, 2]. Both fields are in one table, whose row 0 is the padding."""
    table = pq.read_table(f"{DATA}/rank-train.parquet")  # type: ignore[no-untyped-call]
    t, items = table.take(torch.randperm(len(table))[: 3 * STEPS * BATCH].numpy()).to_pydict(), int(table["item"].to_numpy().max()) + 2
    histories = [[[0] * (EVENTS - len(h)) + [v + first for v in h[-EVENTS:]] for h in t[c]] for c, first in (("hist_item", 1), ("hist_category", items))]
    candidates = torch.tensor([t["item"], t["category"]]).T + torch.tensor([1, items])
    return torch.tensor(t["label"]).float(), candidates, torch.tensor(histories).permute(1, 2, 0).contiguous()


def ranking_loss(m: Any, kind: str, labels: Any, candidates: Any, histories: Any) -> Any:
    q, k, real = m.rows(candidates).flatten(1), m.rows(histories).flatten(2), histories[:, :, 0] > 0
    if kind == "din":
        wide = q[:, None].expand_as(k)
        s = m.hidden(torch.cat([wide, k, wide * k], 2)).flatten(0, 1)
        scores = m.score(s * (m.alpha + (1 - m.alpha) * m.dice(s).sigmoid())).view_as(real)
        u = ((scores.masked_fill(~real, -1e9).softmax(1) * real)[:, None] @ k)[:, 0]
        x = torch.cat([q, u, u * q, real.sum(1, keepdim=True).log1p()], 1)
    else:  # as in fathom, only the candidate's state is computed
        tokens = torch.cat([k + m.position, q[:, None]], 1)
        x = m.norm1(q + m.attention(q[:, None], tokens, tokens, F.pad(~real, (0, 1)), need_weights=False)[0][:, 0])
        x = torch.cat([q, m.norm2(x + m.feed(x))], 1)
    return F.binary_cross_entropy_with_logits(m.top(x)[:, 0], labels)


def towers_loss(m: Any, candidates: Any, histories: Any) -> Any:
    real = histories[:, :, 0] > 0  # these are not padded
    events = F.dropout(m.rows(histories[real]).sum(1), 0.2) * m.position[:, 0].masked_fill(~real, -1e9).softmax(1)[real][:, None]
    users = F.normalize(m.start + torch.zeros(BATCH, 64).index_add(0, real.nonzero()[:, 0], events))
    ids, column = candidates[:, 0].unique(return_inverse=True)
    items = candidates[torch.zeros_like(ids).scatter(0, column, torch.arange(BATCH))]
    return F.cross_entropy(torch.addmm(-m.log_chance[ids], users / 0.1, F.normalize(m.rows(items).sum(1)).T), column)


def pytorch_rate(kind: str, data: tuple[Any, ...]) -> float:
    """Times only the steps, with batches that are ready."""
    m = nn.Module()
    m.rows = nn.Embedding(int(max(data[1].max(), data[2].max())) + 1, 64 if kind == "towers" else 16, padding_idx=0)
    m.hidden, m.dice, m.score = nn.Linear(96, 32), nn.BatchNorm1d(32, affine=False), nn.Linear(32, 1)
    m.alpha, m.start, m.position = (nn.Parameter(0.01 * torch.randn(size)) for size in ([32], [64], [EVENTS, 32]))
    m.attention, m.norm1, m.norm2 = nn.MultiheadAttention(32, 2, batch_first=True), nn.LayerNorm(32), nn.LayerNorm(32)
    m.feed = nn.Sequential(nn.Linear(32, 32), nn.ReLU(), nn.Linear(32, 32))
    m.top = nn.Sequential(nn.Linear(97 if kind == "din" else 64, 128), nn.ReLU(), nn.Linear(128, 64), nn.ReLU(), nn.Linear(64, 1))
    if kind == "towers":
        data = tuple(t[data[0] == 1] for t in data)
        m.log_chance = (1 - (1 - data[1][:, 0].bincount() / len(data[0])) ** BATCH).log()
    optimizer, times = torch.optim.Adam(m.parameters(), 0.003, fused=True), []
    for labels, candidates, histories in zip(*(t.split(BATCH)[: STEPS + 5] for t in data)):
        optimizer.zero_grad()
        (towers_loss(m, candidates, histories) if kind == "towers" else ranking_loss(m, kind, labels, candidates, histories)).backward()
        optimizer.step()
        times.append(time.process_time())
    return STEPS * BATCH / (times[-1] - times[4])


def fathom_rate(kind: str) -> float:
    """Counts the CPU time of all processes of the cluster, with their start and the reading of the data."""
    sets = [f"data.root={DATA}", "data.valid=null", "data.test=null", "cluster={workers: 1, ps: 1, shards: 1}",
            f"train={{epochs: {EPOCHS}, batch_size: {BATCH}, lanes: 1, optimizer: {{name: adam, learning_rate: 0.003}}}}"]
    if kind != "towers":
        sets += [f"model.history={kind}", "model.hidden=[128, 64]"]
    job = f"deploy/jobs/beauty-{'two-tower' if kind == 'towers' else 'din'}.yaml"
    with tempfile.TemporaryDirectory() as work:
        result = json.loads(output(FATHOM, "run", job, "--workdir", work, "-o", "json", *(f"--set=spec.{s}" for s in sets)))
    return float(EPOCHS * result["splits"]["train"] / sum(result["cpu_seconds"].values()))


def output(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def search_rates(index: Any, queries: int) -> tuple[float, float]:
    text = output("go", "test", "./worker/scoring/internal/nearest", "-run=^$", f"-bench=/queries={queries}$", "-benchtime=0.5s")
    batch, began, done = torch.randn(queries, 64).numpy(), time.perf_counter(), 0
    while time.perf_counter() < began + 0.5:
        index.search(batch, 10)
        done += queries
    return queries * 1e9 / float(re.findall(r"(\d+) ns/op", text)[0]), done / (time.perf_counter() - began)


def report(name: str, pairs: list[tuple[float, float]]) -> None:
    ratios = [ours / theirs for ours, theirs in pairs]
    ours, theirs = (statistics.median(rates) for rates in zip(*pairs))
    print(f"| {name} | {ours:,.0f} | {theirs:,.0f} | {statistics.median(ratios):.2f} | {min(ratios):.2f} | {max(ratios):.2f} |", flush=True)


def main() -> None:
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # both sides get the same single core
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    faiss.omp_set_num_threads(1)
    print("PyTorch", torch.__version__, "Faiss", faiss.__version__)
    data = read()
    for kind in KINDS:
        if kind != "search":
            report(kind, [(fathom_rate(kind), pytorch_rate(kind, data)) for _ in range(int(PAIRS))])
            continue
        index = faiss.IndexFlatIP(64)
        index.add(torch.randn(1_000_000, 64).numpy())
        for queries in 1, 256:
            report(f"{queries} queries", [search_rates(index, queries) for _ in range(int(PAIRS))])


if __name__ == "__main__":
    main()
