"""Turns results into tables for the terminal and for the manual."""

import re
from collections.abc import Callable
from itertools import batched
from statistics import mean

from programs import Result
from suite import GROUPS, HELD_OUT, HELD_OUT_LOGS, TUNING, DataSet

# A column has a program, a member of its results, what sums up the seeds, and a format.
Columns = dict[str, tuple[str, str, Callable[[list[float]], float], str]]

SCORES: Columns = {
    "fathom": ("fathom", "score", mean, ".4f"),
    "range": ("fathom", "score", lambda all: max(all) - min(all), ".4f"),
    "before": ("fathom", "before", mean, ".4f"),
    "linear": ("fathom", "linear", mean, ".4f"),
    "LightGBM": ("lightgbm", "score", mean, ".4f"),
    "CatBoost": ("catboost", "score", mean, ".4f"),
    "VW": ("vowpalwabbit", "score", mean, ".4f"),
    "TF-IDF": ("tfidf", "score", mean, ".4f"),
    "truth": ("truth", "score", mean, ".4f"),
}
COSTS: Columns = {
    "records": ("fathom", "records", mean, ",.0f"),
    "CPU s": ("fathom", "cpu_seconds", mean, ".0f"),
    "MB": ("fathom", "bytes", lambda all: mean(all) / 1e6, ".1f"),
    "spike": ("fathom", "spike", max, ".1%"),
}
APART: Columns = {"unknown ids": ("fathom", "unknown_share", mean, ".0%")} | {
    f"{name}, {ids}": (SCORES[name][0], ids, mean, ".4f") for ids in ("known", "unknown") for name in ("fathom", "LightGBM", "CatBoost")
}
PEER_COSTS: Columns = {f"CPU s of {name}": (SCORES[name][0], "cpu_seconds", mean, ".1f") for name in ("LightGBM", "CatBoost", "VW")}
# A gain of AUC below this is within the range of the seeds on many sets.
SMALL_GAIN = 0.002


def _rows(sets: list[DataSet], columns: Columns, results: list[Result]) -> list[list[str]]:
    rows = [["data set", "metric", *columns]]
    for one in sets:
        rows.append([one.name, one.metric])
        for program, member, summary, form in columns.values():
            values = [r[member] for r in results if (r["set"], r["program"]) == (one.name, program) and r.get(member) is not None]
            rows[-1].append(format(summary(values), form) if values else "")
    return rows


def terminal(sets: list[DataSet], results: list[Result]) -> str:
    rows = _rows(sets, SCORES | COSTS, results)
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join("  ".join(cell.rjust(widths[i]) if i > 1 else cell.ljust(widths[i]) for i, cell in enumerate(row)) for row in rows)


def _markdown(rows: list[list[str]], texts: int) -> str:
    lines = ["| " + " | ".join(row) + " |\n" for row in rows]
    return lines[0] + "|---" * texts + "|---:" * (len(rows[0]) - texts) + "|\n" + "".join(lines[1:])


def figure(stored: Result) -> str:
    def cell(column: str, value: str | float) -> str:
        if isinstance(value, str):
            return f"`{value}`" if column == "command" else value
        return format(value, "," if isinstance(value, int) else ".4f" if re.search("AUC|NDCG|recall|error", column) else ".2f")

    described = [column for column in ("training", "command") if column in stored["rows"][0]]
    first, *numbers = (column for column in stored["rows"][0] if column not in (*described, "curve") and "reference" not in column)
    texts = [first, *described]
    columns = texts + [column for column in numbers if any(row[column] != "" for row in stored["rows"])]
    table = _markdown([columns, *([cell(column, row[column]) for column in columns] for row in stored["rows"])], len(texts))
    runs = {None: "", 1: " Each row is a single run."}.get(stored.get("rounds"), " Each row is the median of {rounds} runs.")
    cores = "one core" if stored["cores"] == 1 else "{cores} cores"
    return table + ("\nMeasured at commit {commit}, on " + cores + " ({processor}, {simd})." + runs + "\n").format_map(stored)


def _leads(sets: list[DataSet], results: list[Result], peer: str) -> list[float]:
    """Return by how much fathom is better on each set that the peer has a score for."""
    header, *lines = _rows(sets, SCORES, results)
    scores = [dict(zip(header, line, strict=True)) for line in lines]
    return [(float(s["fathom"]) - float(s[peer])) * (1 if s["metric"] == "AUC" else -1) for s in scores if s["fathom"] and s[peer]]


def _wins(results: list[Result]) -> str:
    rows = [["data sets on which fathom's defaults score better", "than LightGBM", "than CatBoost", "than VW"]]
    for title, sets in {
        "held-out real logs with ids": HELD_OUT_LOGS,
        "other held-out sets": [one for one in HELD_OUT if one not in HELD_OUT_LOGS],
        "used to choose the defaults": TUNING,
    }.items():
        rows.append([title])
        for peer in "LightGBM", "CatBoost", "VW":
            leads = _leads(sets, results, peer)
            rows[-1].append(f"{sum(lead > 0 for lead in leads)} of {len(leads)}")
    return _markdown(rows, 1)


def _listed(names: list[str]) -> str:
    return " and ".join(filter(None, [", ".join(names[:-1]), *names[-1:]]))


def _linear(results: list[Result]) -> str:
    """Name the sets on which the default model gains little or nothing over the linear baseline, with the same training records."""
    gains: dict[str, list[float]] = {}
    for r in results:
        if r.get("linear") is not None:
            gains.setdefault(r["set"], []).append(r["before"] - r["linear"])
    enough = [f"`{name}`" for name in gains if mean(gains[name]) < SMALL_GAIN]
    claim = f"On {len(enough)} of the {len(gains)} sets with a binary label, *linear* is better than *before* or within {SMALL_GAIN} AUC"
    return f"{claim}: {_listed(enough)}.\n"


def _origins(results: list[Result]) -> str:
    """Name the peers' versions, and the sets whose run of LightGBM could not choose the encoding."""
    peers = []
    for name in "LightGBM", "CatBoost", "VW":
        versions = {r["version"] for r in results if r["program"] == SCORES[name][0]}
        peers.append(f"{name} {' or '.join(sorted(versions))}")
    raw = [f"`{r['set']}`" for r in results if r["program"] == "lightgbm" and "encoded" not in r]
    exception = f" On {_listed(raw)}, LightGBM was measured only with raw categories." if raw else ""
    runs = "[results.jsonl](../e2e/measure/results.jsonl) has each run's commit and processor"
    return f"The peers are {_listed(peers)}, and {runs}.{exception}\n"


def _races(figures: list[Result]) -> str:
    """Return the README's comparison with PyTorch."""
    stored = next(one for one in figures if one["table"] == "pytorch")
    table = [["data set", "AUC, fathom", "AUC, PyTorch", "CPU seconds, fathom", "CPU seconds, PyTorch"]]
    for pair in batched(stored["rows"], 2):
        table.append([pair[0]["data set"], *(f"{r['test AUC']:.3f}" for r in pair), *(f"{r['CPU s']:.0f}" for r in pair)])
    return _markdown(table, 1) + f"\nThe processor was an {stored['processor']}.\n"


def _headline(results: list[Result], figures: list[Result]) -> str:
    """Return the README's other figures, from the tables that explain them."""
    rows = {one["table"]: one["rows"] for one in figures}
    shrunk = sorted(row["full, KB"] / row["KB"] for row in rows["budgets"])
    leads = _leads(HELD_OUT, results, "CatBoost")
    logs = len(_leads(HELD_OUT_LOGS, results, "CatBoost"))
    killed = rows["failures"][0]
    pause = killed["longest pause, s"]
    served = rows["serving"][1]
    large = [row for row in rows["cluster busiest"] if row["replicas"] == 3][-1]
    whole = rows["cluster whole"][-1]
    table = [
        ["measure", "condition", "result"],
        [
            "[Data sets with a better score than CatBoost](docs/benchmarks.md#model-quality)",
            f"Held out from all tuning: {logs} real logs with ids and {len(leads) - logs} small tables",
            f"{sum(lead > 0 for lead in leads)} of {len(leads)}",
        ],
        [
            "[Compression by `--budget auto`](docs/benchmarks.md#size-and-accuracy)",
            f"Median of {len(shrunk)} data sets",
            f"{shrunk[(len(shrunk) - 1) // 2]:.0f} times",
        ],
        [
            "[Longest pause after a parameter server is killed](docs/benchmarks.md#pauses-after-a-failure)",
            f"{killed['faults']} kills",
            f"{pause} s" if isinstance(pause, str) else f"{pause:.1f} s",
        ],
        ["[Serving latency, p99](docs/benchmarks.md#serving)", "100 candidates, 200 requests a second", f"{served['p99, ms']:.1f} ms"],
        [
            f"[Speed-up on {large['workers']} workers and {large['servers']} servers](docs/benchmarks.md#a-large-job)",
            "Steps of a large job, estimated from CPU times on one host",
            f"{large['speed-up']:.1f} times",
        ],
        [
            f"[Speed-up on {whole['workers']} workers and {whole['servers']} servers](docs/benchmarks.md#a-million-records)",
            "Whole job of a million records, on one host with a quarter of a core for each process",
            f"{whole['speed-up']:.1f} times",
        ],
    ]
    return _markdown(table, 2)


def manual(page: str, results: list[Result], figures: list[Result]) -> str:
    """Replace what the page has between the marks of each table."""
    made = {
        "held out": _markdown(_rows(HELD_OUT, SCORES, results), 2),
        "tuning": _markdown(_rows(TUNING, SCORES, results), 2),
        "costs": _markdown([[row[0], *row[2:]] for row in _rows(HELD_OUT + TUNING, COSTS | PEER_COSTS, results)], 1),
        "time": _markdown([[row[0], *row[2:]] for row in _rows(GROUPS["time"], APART, results)], 1),
        "origins": _origins(results),
        "linear": _linear(results),
        "wins": _wins(results),
        "races": _races(figures),
        "headline": _headline(results, figures),
    }
    made |= {one["table"]: figure(one) for one in figures}
    marked = re.compile(r"(<!-- table: (.*?) -->\n).*?(<!-- end -->)", re.DOTALL)
    return marked.sub(lambda m: m[1] + made.get(m[2], "No measurement is stored.\n") + m[3], page)
