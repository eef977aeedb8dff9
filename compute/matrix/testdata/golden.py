# Writes golden.json: python3 golden.py > golden.json (Debian's python3-numpy)
import json

import numpy as np

cases = []
rng = np.random.default_rng(1)
for n, rank in [(1, 1), (4, 4), (9, 9), (8, 3)]:
    m = rng.normal(size=(n, rank)) @ rng.normal(size=(rank, n))
    u, s, vt = np.linalg.svd(m)
    case = {"m": m.ravel().tolist(), "singular": s.tolist()}
    if rank == n:
        case["rotation"] = (u @ vt).ravel().tolist()
    cases.append(case)
json.dump(cases, __import__("sys").stdout)
print()
