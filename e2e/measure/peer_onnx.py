"""Prints the version of onnxruntime, and its records per CPU second with the network and the requests of fathom bench serve."""

import time

import numpy as np
import onnxruntime
from onnx import numpy_helper, parser

FIELDS, ROWS, DIM, HIDDEN, CANDIDATES, REQUESTS = 39, 1_000_000, 16, 400, 100, 64
GRAPH = """<ir_version: 8, opset_import: ["": 12]> deepfm (int64[100, 39] ids) => (float[100, 1] score) {
    e = Gather(table, ids)    w = Gather(linear, ids)    first = ReduceSum<axes = [1]>(w)
    x = Flatten(e)    squares = ReduceSumSquare<axes = [1]>(x)
    sums = ReduceSum<axes = [1], keepdims = 0>(e)    square = ReduceSumSquare<axes = [1]>(sums)
    twice = Sub(square, squares)    second = Mul(twice, half)
    z0 = Gemm(x, w0, b)    h0 = Relu(z0)    z1 = Gemm(h0, w1, b)    h1 = Relu(z1)    z2 = Gemm(h1, w2, b)    h2 = Relu(z2)
    deep = MatMul(h2, w3)    logit = Sum(first, second, deep)    score = Sigmoid(logit) }"""


def main() -> None:
    model, random = parser.parse_model(GRAPH), np.random.default_rng(1)
    shapes = {"table": [ROWS, DIM], "linear": [ROWS], "half": [1], "b": [HIDDEN]}
    shapes |= {"w0": [FIELDS * DIM, HIDDEN], "w1": [HIDDEN, HIDDEN], "w2": [HIDDEN, HIDDEN], "w3": [HIDDEN, 1]}
    for name, shape in shapes.items():
        model.graph.initializer.append(numpy_helper.from_array(random.uniform(-0.1, 0.1, shape).astype("float32"), name))
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    onnxruntime.disable_telemetry_events()
    session = onnxruntime.InferenceSession(model.SerializeToString(), options, providers=["CPUExecutionProvider"])
    requests, times = random.integers(ROWS, size=(REQUESTS, CANDIDATES, FIELDS)), list[float]()
    while not times or times[-1] < times[0] + 3:  # the first round warms up
        for ids in requests:
            session.run(None, {"ids": ids})
        times.append(time.process_time())
    print(onnxruntime.__version__, (len(times) - 1) * REQUESTS * CANDIDATES / (times[-1] - times[0]))


if __name__ == "__main__":
    main()
