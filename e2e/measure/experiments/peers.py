"""The programs that peers_table.py compares fathom with. Each needs only its own library, and prints its version and its figure.

Usage: python e2e/measure/experiments/peers.py steps | frappe DIR | vw ARGUMENTS... | onnx
"""

import itertools
import sys
import time
from collections.abc import Callable
from typing import Any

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
    import numpy as np

    random, columns = np.random.default_rng(1), []
    for size, end in zip(SIZES, itertools.accumulate(SIZES)):
        chances = np.arange(1.0, size + 1) ** -1.05
        columns.append(random.choice(end - 1 - random.permutation(size), records, p=chances / chances.sum()))
    return np.column_stack(columns)


def pairs(e: Any) -> Any:
    return (e.sum(1) ** 2 - (e**2).sum(1)).sum(1) / 2


def step_of(model: str, compiled: bool) -> Callable[[int], None]:
    import torch
    from torch import nn

    width, m = FIELDS * DIM, nn.Module()
    table = nn.Embedding.from_pretrained(0.01 * torch.randn(ROWS, DIM + (model != "dcnv2")), freeze=False, sparse=True)
    m.deep = nn.Sequential(*(layer for n in (width, HIDDEN, HIDDEN) for layer in (nn.Linear(n, HIDDEN), nn.ReLU())))
    m.cross, m.bias = nn.ModuleList(nn.Linear(width, width) for _ in range(3)), nn.Parameter(torch.zeros(1))
    m.top = nn.Linear(HIDDEN + width * (model == "dcnv2"), 1)

    def logits(rows: Any) -> Any:
        e = rows[..., :DIM]
        if model != "dcnv2":
            return m.bias + rows[..., DIM].sum(1) + pairs(e) + (0 if model == "fm" else m.top(m.deep(e.flatten(1)))[:, 0])
        first = x = rows.flatten(1)
        for layer in m.cross:
            x = torch.addcmul(x, first, layer(x))
        return m.top(torch.cat([x, m.deep(first)], 1))[:, 0]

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
    import torch

    torch.set_num_threads(1)
    torch.set_flush_denormal(True)
    forms: dict[str, list[Callable[[int], None]]] = {}
    for model in map(str.strip, sys.stdin):
        if model not in forms:
            forms[model] = [step_of(model, compiled) for compiled in (False, True)]
        print("PyTorch", torch.__version__, BATCH * max(map(per_cpu_second, forms[model])), flush=True)


def frappe(folder: str) -> None:
    """Trains three epochs of deploy/jobs/frappe-deepfm.yaml, and scores the same splits. The caller takes the time."""
    import numpy as np
    import torch
    from torch import nn

    torch.set_flush_denormal(True)
    train, valid, test = (torch.from_numpy(np.loadtxt(f"{folder}/{s}.csv", int, delimiter=",", skiprows=1)) for s in ("train", "valid", "test"))
    table = nn.Embedding.from_pretrained(1e-4 * torch.randn(int(torch.cat([train, valid, test]).max()) + 1, 11), freeze=False)
    blocks = ((nn.Linear(n, HIDDEN), nn.BatchNorm1d(HIDDEN), nn.ReLU(), nn.Dropout(0.2)) for n in (100, HIDDEN, HIDDEN))
    deep = nn.Sequential(*itertools.chain(*blocks), nn.Linear(HIDDEN, 1))
    optimizer = torch.optim.Adam([{"params": table.parameters(), "weight_decay": 0.05}, {"params": deep.parameters()}], fused=True)

    def loss(records: Any) -> Any:
        linear, e = table(records[:, 1:]).split([1, 10], 2)
        return nn.functional.binary_cross_entropy_with_logits(linear.sum((1, 2)) + pairs(e) + deep(e.flatten(1))[:, 0], records[:, 0].float())

    for scored in valid, valid, torch.cat([valid, test]):
        deep.train()
        for records in train[torch.randperm(len(train))].split(BATCH):
            optimizer.zero_grad()
            loss(records).backward()
            nn.utils.clip_grad_norm_([table.weight, *deep.parameters()], 10)
            optimizer.step()
        deep.eval()
        with torch.no_grad():
            mean = np.mean([loss(records).item() for records in scored.split(BATCH)])
    print("PyTorch", torch.__version__, mean)


def vw(*arguments: str) -> None:
    """Times the library's own reader and learner, without the start of Python."""
    import vowpalwabbit

    began = time.perf_counter()
    learner = vowpalwabbit.Workspace(arg_list=["--quiet", "--loss_function=logistic", "--bit_precision=22", *arguments])
    records = learner.get_weighted_examples()
    learner.finish()
    print("Vowpal Wabbit", vowpalwabbit.__version__, records / (time.perf_counter() - began))


def onnx() -> None:
    """Scores requests of 100 candidates in this process, from row numbers that need no hashing."""
    import numpy as np
    import onnxruntime
    from onnx import numpy_helper, parser

    model = parser.parse_model("""<ir_version: 8, opset_import: ["": 12]> deepfm (int64[100, 39] ids) => (float[100, 1] score) {
        e = Gather(table, ids)    w = Gather(linear, ids)    first = ReduceSum<axes = [1]>(w)
        x = Flatten(e)    squares = ReduceSumSquare<axes = [1]>(x)
        sums = ReduceSum<axes = [1], keepdims = 0>(e)    square = ReduceSumSquare<axes = [1]>(sums)
        twice = Sub(square, squares)    second = Mul(twice, half)
        z0 = Gemm(x, w0, b)    h0 = Relu(z0)    z1 = Gemm(h0, w1, b)    h1 = Relu(z1)    z2 = Gemm(h1, w2, b)    h2 = Relu(z2)
        deep = MatMul(h2, w3)    logit = Sum(first, second, deep)    score = Sigmoid(logit) }""")
    shapes = {"table": [ROWS, DIM], "linear": [ROWS], "half": [1], "b": [HIDDEN]}
    shapes |= {"w0": [FIELDS * DIM, HIDDEN], "w1": [HIDDEN, HIDDEN], "w2": [HIDDEN, HIDDEN], "w3": [HIDDEN, 1]}
    random = np.random.default_rng(1)
    model.graph.initializer.extend(numpy_helper.from_array(random.normal(0, 0.05, s).astype("float32"), name) for name, s in shapes.items())
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    runtime, requests = onnxruntime.InferenceSession(model.SerializeToString(), options), np.split(zipf_ids(25_600), 256)
    print("onnxruntime", onnxruntime.__version__, 100 * per_cpu_second(lambda i: runtime.run(None, {"ids": requests[i % 256]})))


if __name__ == "__main__":
    programs: dict[str, Callable[..., None]] = {"steps": steps, "frappe": frappe, "vw": vw, "onnx": onnx}
    programs[sys.argv[1]](*sys.argv[2:])
