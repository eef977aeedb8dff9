"""Turns results into tables for the terminal and for the manual."""

import re
from collections.abc import Callable
from statistics import mean

import cluster
from figures import FIGURES
from programs import Result
from suite import GROUPS, HELD_OUT, TUNING, DataSet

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
    first, *numbers = (column for column in stored["rows"][0] if column not in (*described, "curve"))
    texts = [first, *described]
    columns = texts + numbers
    table = _markdown([columns, *([cell(column, row[column]) for column in columns] for row in stored["rows"])], len(texts))
    runs = {None: "", 1: " Each row is a single run."}.get(stored.get("rounds"), " Each row is the median of {rounds} runs.")
    return table + ("\nMeasured at commit {commit}, on {cores} cores ({processor}, {simd})." + runs + "\n").format_map(stored)


def _leads(sets: list[DataSet], results: list[Result], peer: str) -> list[float]:
    """Return by how much fathom is better on each set that the peer has a score for."""
    header, *lines = _rows(sets, SCORES, results)
    scores = [dict(zip(header, line, strict=True)) for line in lines]
    return [(float(s["fathom"]) - float(s[peer])) * (1 if s["metric"] == "AUC" else -1) for s in scores if s["fathom"] and s[peer]]


def _wins(results: list[Result]) -> str:
    rows = [["data sets on which fathom's defaults score better", "than LightGBM", "than CatBoost", "than VW"]]
    for title, sets in ("set aside while the defaults were chosen", HELD_OUT), ("used to choose the defaults", TUNING):
        rows.append([title])
        for peer in "LightGBM", "CatBoost", "VW":
            leads = _leads(sets, results, peer)
            rows[-1].append(f"{sum(lead > 0 for lead in leads)} of {len(leads)}")
    return _markdown(rows, 1)


def _headline(results: list[Result], figures: list[Result]) -> str:
    """The figures of the README, from the tables that explain them."""
    rows = {one["table"]: one["rows"] for one in figures}
    ours, catboost = (mean(r["score"] for r in results if (r["set"], r["program"]) == ("ratings", name)) for name in ("fathom", "catboost"))
    by_gain = sorted(rows["budgets"], key=lambda row: row["full, KB"] / row["KB"])
    sizes = by_gain[(len(by_gain) - 1) // 2]
    race = [[row for row in rows["movielens"] if row["program"].startswith(name)][-1] for name in ("fathom", "PyTorch")]
    leads = _leads(HELD_OUT, results, "CatBoost")
    wins = sum(lead > 0 for lead in leads)
    table = [
        ["figure", "compared with", "fathom", "the other"],
        ["[AUC on later ratings](docs/benchmarks.md#scores)", "CatBoost", f"{ours:.3f}", f"{catboost:.3f}"],
        ["[wins on data sets that were set aside](docs/benchmarks.md#model-quality)", "CatBoost", str(wins), str(len(leads) - wins)],
        [
            "[KB of a model with `--budget auto`](docs/benchmarks.md#size-and-accuracy)",
            "the full model",
            f"{sizes['KB']:,}",
            f"{sizes['full, KB']:,}",
        ],
        ["its change of AUC", "the full model", f"{sizes['change of AUC']:.4f}", ""],
        ["MB of its inference server", "the full model", str(sizes["MB served"]), str(sizes["full, MB served"])],
        [
            "[CPU seconds for MovieLens 1M](docs/benchmarks.md#from-a-csv-file-to-an-auc)",
            "tuned PyTorch",
            *(f"{r['CPU s']:.0f}" for r in race),
        ],
        ["the AUC of those trainings", "tuned PyTorch", *(f"{r['test AUC']:.3f}" for r in race)],
        [
            "[MB of the parameter server for 100 million generated records of four fields](docs/benchmarks.md#large-tables)",
            "",
            str(rows["hundred_million"][0]["peak of a server, MB"]),
            "",
        ],
    ]
    for row in [row for row in rows.get("cluster busiest", []) if row["replicas"] == 3][-1:]:
        name = f"speed that the busiest of {row['workers']} workers and {row['servers']} servers with three replicas allows"
        table.append([f"[{name}](docs/scaling.md#measured-speed)", "one of each", f"{row['speed-up']:.1f}", "1.0"])
    for row in rows["failures"]:
        pause = row["longest pause, s"]
        fault = f"a leader {row['the leader of a shard']} (n = {row['faults']})"
        name = f"[longest pause after {fault}, s](docs/benchmarks.md#pauses-after-a-failure)"
        table.append([name, "", pause if isinstance(pause, str) else f"{pause:.1f}", ""])
    return _markdown(table, 2)


def manual(page: str, results: list[Result], figures: list[Result]) -> str:
    """Replace what the page has between the marks of each table."""
    origins = {(r["program"], r.get("version", r["commit"]), r["processor"]) for r in results if r["program"] != "truth"}
    made = {
        "held out": _markdown(_rows(HELD_OUT, SCORES, results), 2),
        "tuning": _markdown(_rows(TUNING, SCORES, results), 2),
        "costs": _markdown([[row[0], *row[2:]] for row in _rows(HELD_OUT + TUNING, COSTS | PEER_COSTS, results)], 1),
        "time": _markdown([[row[0], *row[2:]] for row in _rows(GROUPS["time"], APART, results)], 1),
        "origins": _markdown([["program", "version or commit", "processor"], *map(list, sorted(origins))], 3),
        "wins": _wins(results),
        "headline": _headline(results, figures),
    }
    made |= dict.fromkeys([*FIGURES, "phases", *(f"cluster {name}" for name in cluster.TABLES)], "No measurement is stored.\n")
    made |= {one["table"]: figure(one) for one in figures}
    return re.sub(r"(<!-- table: (.*?) -->\n).*?(<!-- end -->)", lambda m: m[1] + made[m[2]] + m[3], page, flags=re.DOTALL)
