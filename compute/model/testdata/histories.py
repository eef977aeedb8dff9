"""Writes histories.json: results and gradients of the history encoders and of two towers, by PyTorch in float64."""

import torch
from tasks import Tensors, draw, flat, write
from torch.nn import functional as F

LENGTHS, LAST, DIM = [3, 4, 0, 1, 2, 3], 4, 4
IDS = [5, 2, 5, 9, 1, 2]  # item i has i % of the training records


def norm(p, name, x):
    return F.layer_norm(x, [DIM], p.tensor(f"{name}.weight", DIM), p.tensor(f"{name}.bias", DIM))


def attention(p, name, x, last):
    """Two heads over all positions, as usual. In the last layer, keys and values have no bias."""
    k, v = (x @ p.tensor(f"{name}.{w}", DIM, DIM).T if last else p.linear(f"{name}.{w}", x, DIM) for w in ("key", "value"))
    q, k, v = (t.view(-1, 2, DIM // 2).transpose(0, 1) for t in (p.linear(f"{name}.query", x, DIM), k, v))
    return F.scaled_dot_product_attention(q, k, v, is_causal=True).transpose(0, 1).reshape(-1, DIM)


def pool(p, events, _):
    return (p.tensor("h.recency", LAST) - torch.arange(LAST).double().log1p())[: len(events)].flip(0).softmax(0) @ events


def transformer(p, events, q):
    x = torch.cat([events + p.tensor("h.position", LAST, DIM)[: len(events)].flip(0), q[None]])
    x = norm(p, "h.norm1", x + p.linear("h.out", attention(p, "h.attention", x, True), DIM))
    return norm(p, "h.norm2", x + p.mlp("h.mlp", x, [DIM], DIM))[-1]


def causal_encoder(p, events, _):
    x = events * DIM**0.5 + p.tensor("h.position", LAST, DIM)[: len(events)]
    for i in range(2):
        seen = attention(p, f"h.{i}.attention", norm(p, f"h.{i}.norm1", x), i == 1)
        if i == 1 and not len(events):
            x = seen = torch.zeros(1, DIM).double()
        x = x + p.linear(f"h.{i}.out", seen, DIM)
        x = x + p.mlp(f"h.{i}.mlp", norm(p, f"h.{i}.norm2", x), [DIM], DIM)
    return norm(p, "h.norm", x)[-1]


def din(p, k, candidates, softmax):
    q = candidates.repeat_interleave(torch.tensor(LENGTHS), 0)
    s = F.linear(torch.cat([q, k, q * k], 1), torch.cat([p.tensor(f"h.{w}", 3, DIM) for w in ("query", "key", "product")], 1), p.tensor("h.shift", 3))
    gate = F.batch_norm(s, None, None, training=True).sigmoid()
    scores = s * (gate + p.tensor("h.dice.alpha", 3) * (1 - gate)) @ p.tensor("h.score", 3)
    u = torch.stack([(a.softmax(0) if softmax else a) @ own for a, own in zip(scores.split(LENGTHS), k.split(LENGTHS))])
    return torch.cat([u, u * candidates, torch.tensor(LENGTHS).double().log1p()[:, None]], 1)


def case(kind, **settings):
    p, columns, events = Tensors(), draw(len(LENGTHS), 3, DIM), draw(sum(LENGTHS), DIM)
    if kind == "target_attention":
        encoded = din(p, events, columns[:, 1], not settings.get("no_softmax"))
    else:
        encoded = torch.stack([globals()[kind](p, own, q) for own, q in zip(events.split(LENGTHS), columns[:, 1])])
    user, item = (F.normalize(x) for x in (p.linear("user", torch.cat([encoded, columns[:, 1]], 1), DIM), columns[:, 0]))
    distinct = sorted(set(IDS))
    chance = 1 - (1 - torch.tensor(distinct).double() / 100) ** len(IDS)
    logits = user @ item[[IDS.index(i) for i in distinct]].T / 0.5 - chance.log()
    loss = F.cross_entropy(logits, torch.tensor([distinct.index(i) for i in IDS]))
    loss.backward()
    tensors = p | {"input0": columns, "input1": events}
    return {
        "Block": settings | {"name": "h", "type": kind}, "Vectors": flat(torch.cat([user, item], 1)), "Loss": loss.item(),
        "Values": {k: flat(v) for k, v in tensors.items()}, "Gradients": {k: flat(v.grad) for k, v in tensors.items()},
    }


torch.manual_seed(1)
write("histories.json", [
    case("pool", inputs=["events"]),
    case("causal_encoder", inputs=["events"], layers=2, heads=2),
    case("transformer", inputs=["events", "query"], heads=2),
    case("target_attention", inputs=["events", "query"], attention_dim=3),
    case("target_attention", inputs=["events", "query"], attention_dim=3, no_softmax=True),
])
