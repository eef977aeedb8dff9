"""Writes tasks.json: predictions, losses and gradients of models with tasks and dense inputs, by PyTorch in float64."""

import json
import pathlib

import torch
from torch.nn import functional as F

N, FIELDS, DIM, DENSE = 6, 3, 2, 2
MIXED = [
    {"name": "click", "mean": 0.25, "deviation": 1},
    {"name": "price", "type": "regression", "mean": 3, "deviation": 2, "weight": 0.5},
    {"name": "grade", "type": "multiclass", "classes": ["a", "b", "c"], "weight": 2},
]
AMOUNTS = [
    {"name": "visits", "type": "regression", "loss": "poisson", "mean": 2, "deviation": 1},
    {"name": "revenue", "type": "regression", "loss": "tweedie", "power": 1.25, "mean": 4, "deviation": 1},
]
FUNNEL = [{"name": "click"}, {"name": "cart", "given": "click"}, {"name": "buy", "given": "cart"}]
LABELS = {
    "click": [1, 0, 1, 1, None, 0], "cart": [1, 0, 0, 1, None, 0], "buy": [1, 0, 0, 0, 0, 0], "grade": [0, 2, 1, None, 2, 0],
    "price": [-1, None, 2.5, 7, 3, 0], "visits": [0, 1, 5, 2, None, 3], "revenue": [0, 0, 12.5, 3, 0.5, None],
}


def draw(*shape):
    return (torch.randn(*shape, dtype=torch.float64) * 0.6).round(decimals=2).requires_grad_()


class Tensors(dict):
    """Makes each tensor when it is first used, under the name that fathom gives it."""

    def tensor(self, name, *shape):
        return self.setdefault(name, draw(*shape))

    def linear(self, name, x, out, bias=True):
        return F.linear(x, self.tensor(f"{name}.weight", out, x.shape[-1]), self.tensor(f"{name}.bias", out) if bias else None)

    def mlp(self, name, x, hidden, out=None):
        for i, width in enumerate(hidden):
            x = self.linear(f"{name}.{i}", x, width).relu()
        return self.linear(f"{name}.{len(hidden)}", x, out) if out else x

    def mix(self, name, x, experts):
        return torch.einsum("ne,neh->nh", self.linear(f"{name}.gate", x, len(experts), bias=False).softmax(1), torch.stack(experts, 1))


def logits_of(p, spec, sizes, embeddings, dense):
    x, hidden = torch.cat([embeddings.flatten(1), dense], 1), spec["hidden"]
    if spec["name"] == "dlrm":
        bottom = p.mlp("bottom", dense, spec["bottom_hidden"] + [DIM])
        vectors = torch.cat([embeddings, bottom[:, None]], 1)
        i, j = torch.triu_indices(FIELDS + 1, FIELDS + 1, 1)
        return [p.mlp("mlp", torch.cat([(vectors @ vectors.mT)[:, i, j], bottom], 1), hidden, 1)]
    if spec["name"] == "esmm":
        return [p.mlp(f"tower.{task}", x, hidden, size) for task, size in sizes.items()]
    own = dict.fromkeys(sizes, p.mlp("bottom", x, hidden) if spec["name"] == "shared_bottom" else x)
    levels = spec.get("levels", int(spec["name"] == "mmoe"))
    for level in range(1, levels + 1):
        shared, every = [p.mlp(f"level{level}.expert{e + 1}", x, hidden) for e in range(spec["experts"])], []
        for task in sizes:
            mine = [p.mlp(f"level{level}.{task}.expert{e + 1}", own[task], hidden) for e in range(spec.get("task_experts", 0))]
            own[task], every = p.mix(f"level{level}.{task}", own[task], mine + shared), every + mine
        if level < levels:
            x = p.mix(f"level{level}", x, every + shared)
    return [p.mlp(f"tower.{task}", own[task], spec["task_hidden"], size) for task, size in sizes.items()]


def predict(task, z, y, earlier):
    """Returns the predictions and the loss of each record."""
    if "classes" in task:
        return z.softmax(1), F.cross_entropy(z, y.long(), reduction="none")
    z, mean = z[:, 0], task.get("mean", 0.5)
    if "type" not in task:
        p = (z + torch.tensor(mean).double().logit()).sigmoid() * earlier.get(task.get("given"), 1)
        return p, F.binary_cross_entropy(p, y, reduction="none")
    if "loss" not in task:
        return mean + task["deviation"] * z, F.mse_loss(z, (y - mean) / task["deviation"], reduction="none") / 2
    y, mu, r = y / mean, z.exp(), task.get("power")
    if r is None:
        return mean * mu, F.poisson_nll_loss(z, y, reduction="none") + y.xlogy(y) - y
    return mean * mu, y ** (2 - r) / (1 - r) / (2 - r) - y * mu ** (1 - r) / (1 - r) + mu ** (2 - r) / (2 - r)


def flat(x):
    return [round(v, 8) for v in x.flatten().tolist()]


def case(tasks, **spec):
    p, embeddings, dense, weights = Tensors(), draw(N, FIELDS, DIM), draw(N, DENSE), torch.tensor([1, 2, 1, 0.5, 1, 3])
    logits = logits_of(p, spec, {t["name"]: len(t.get("classes", [1])) for t in tasks}, embeddings, dense)
    predictions, loss = {}, 0
    for task, z in zip(tasks, logits):
        labels = LABELS[task["name"]]
        predictions[task["name"]], losses = predict(task, z, torch.tensor([y or 0 for y in labels]).double(), predictions)
        loss = loss + task.get("weight", 1) * (weights * losses)[[y is not None for y in labels]].sum()
    (loss / N).backward()
    conditional = [predictions[t["name"]] / predictions[t["given"]] for t in tasks if "given" in t]
    return {
        "Spec": spec | {"embedding_dim": DIM}, "Tasks": tasks, "Embeddings": flat(embeddings), "Dense": flat(dense), "Weights": flat(weights),
        "Labels": [LABELS[t["name"]][i] for i in range(N) for t in tasks], "Params": {k: flat(v) for k, v in p.items()},
        "Predictions": flat(torch.column_stack([*predictions.values(), *conditional])), "Loss": loss.item() / sum(t.get("weight", 1) for t in tasks),
        "Gradients": {k: flat(v.grad) for k, v in (p | {"": embeddings}).items()},
    }


def write(name, cases):
    pathlib.Path(__file__).with_name(name).write_text("[\n" + ",\n".join(json.dumps(c, separators=(",", ":")) for c in cases) + "\n]\n")


if __name__ == "__main__":
    torch.manual_seed(1)
    write("tasks.json", [
        case(AMOUNTS, name="shared_bottom", hidden=[4], task_hidden=[3]),
        case(MIXED, name="mmoe", hidden=[4], task_hidden=[3], experts=3),
        case(MIXED, name="ple", hidden=[3], task_hidden=[3], experts=2, task_experts=1, levels=2),
        case(FUNNEL, name="esmm", hidden=[4]),
        case(MIXED[1:2], name="dlrm", hidden=[4], bottom_hidden=[5]),
    ])
