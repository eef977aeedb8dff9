"""Runs the quality suite or the other measurements of docs/benchmarks.md, and writes the tables of the manual."""

import argparse
import json
import os
import platform
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import chart
import month_chart
import screen
import tables
from figures import FIGURES, TIMED, require_idle_cores
from programs import PROGRAMS, Result, Trial
from shell import Shell
from suite import ALL, BINARY, GROUPS, ROOT, Places

RESULTS, FIGURE_RESULTS = ROOT / "e2e/measure/results.jsonl", ROOT / "e2e/measure/figures.jsonl"
PAGES = [ROOT / "README.md", ROOT / "e2e/measure/README.md", ROOT / "docs/benchmarks.md"]
CHART = ROOT / "docs/images/auc-over-cpu-time.svg"
SCREEN = ROOT / "docs/images/screen.svg"
MONTH = ROOT / "docs/images/month-of-updates.svg"
GENERATED = [*PAGES, CHART, SCREEN, MONTH]
SPIKE_MAX = 0.1


def arguments() -> argparse.Namespace:
    p = argparse.ArgumentParser(description=__doc__)
    p.add_argument("--fathom", type=Path, default=ROOT / "bin/fathom", help="the binary")
    p.add_argument("--data", type=Path, nargs="*", action="extend", default=[], metavar="DIR", help="the folders with the real data sets")
    p.add_argument("--cache", type=Path, default=ROOT / "bin/quality", metavar="DIR", help="where the prepared splits are kept")
    p.add_argument("--sets", nargs="*", choices=[*GROUPS, *ALL], default=["all"], help="data sets, or groups of them")
    p.add_argument("--figures", nargs="+", choices=FIGURES, help="measure these tables of docs/benchmarks.md instead of the suite")
    p.add_argument("--programs", nargs="+", choices=PROGRAMS, default=["fathom"])
    p.add_argument("--seeds", type=int, nargs="+", default=[1])
    p.add_argument("--check", action="store_true", help="fail if a score is beyond its floor, a loss jumps, or the manual is outdated")
    one = p.add_mutually_exclusive_group()
    one.add_argument("--set", action="append", default=[], metavar="PATH=VALUE", help="try a setting in every job")
    one.add_argument("--store", action="store_true", help="replace the stored results of these runs, and rewrite the manual's tables")
    args = p.parse_args()
    if args.figures and args.set:
        p.error("--set applies to the suite, and not to --figures")
    return args


def origin() -> Result:
    """Name the processor, and the commit of this checkout, from which the binary should be built."""
    commit = subprocess.run(["git", "rev-parse", "--short=8", "HEAD"], cwd=ROOT, capture_output=True, text=True, check=False).stdout
    named = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    processor = re.sub(r"\(R\)| Processor", "", named[1]) if named else platform.machine()
    return {"commit": commit.strip() or "unknown", "processor": processor}


def stored(file: Path = RESULTS) -> list[Result]:
    return [json.loads(line) for line in file.read_text().splitlines()]


def store(file: Path, result: Result, *key: str) -> None:
    """Add a result, in place of one that is equal in the members `key`."""
    by_run = {tuple(r[member] for member in key): r for r in [*stored(file), result]}
    file.write_text("".join(json.dumps(by_run[run]) + "\n" for run in sorted(by_run)))


def store_timing(binary: Path, table: str, rows: list[Result], rounds: int) -> None:
    """Replace a table of medians, and rewrite the manual."""
    simd = json.loads(subprocess.check_output([binary, "version", "-o", "json"]))["cpu"]
    machine = origin() | {"cores": len(os.sched_getaffinity(0)), "simd": simd}
    store(FIGURE_RESULTS, {"table": table, "rows": rows, "rounds": rounds} | machine, "table")
    for page in GENERATED:
        page.write_text(current(page))


def current(page: Path) -> str:
    if page == SCREEN:
        return screen.draw(stored(FIGURE_RESULTS))
    if page == MONTH:
        return month_chart.draw(stored(FIGURE_RESULTS))
    if page == CHART:
        return chart.draw(stored(FIGURE_RESULTS))
    return tables.manual(page.read_text(), stored(), stored(FIGURE_RESULTS))


def faults(results: list[Result]) -> list[str]:
    found = []
    for r in results:
        d = ALL[r["set"]]
        if d.floor is not None and not (r["score"] >= d.floor if d.task == BINARY else r["score"] <= d.floor):
            found.append(f"{d.name}: the {d.metric} is {r['score']:.4f}, and its floor is {d.floor}")
        if r.get("spike", 0) > SPIKE_MAX:
            found.append(f"{d.name}: the validation loss rose by {r['spike']:.0%}: {r['curve']}")
    return found + [
        f"the figures of {page} are outdated: --store --sets rewrites them" for page in GENERATED if current(page) != page.read_text()
    ]


def run_figure(name: str, places: Places, keep: bool) -> None:
    guarded = keep and FIGURES[name] in TIMED
    if guarded:
        require_idle_cores()
    with tempfile.TemporaryDirectory() as work:
        shell = Shell(places, Path(work))
        machine = origin() | {"cores": len(os.sched_getaffinity(0)), "simd": json.loads(shell("fathom version -o json"))["cpu"]}
        result = {"table": name, "rows": list(FIGURES[name](shell))} | machine
    print(tables.figure(result), flush=True)
    if guarded:
        require_idle_cores()
    if keep:
        store(FIGURE_RESULTS, result, "table")


def run_suite(args: argparse.Namespace, places: Places) -> list[Result]:
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})  # every program gets one core
    sets = [one for name in args.sets for one in GROUPS.get(name) or [ALL[name]]]
    files, where = {one.name: one.prepare(places) for one in sets}, origin()
    results = []
    for one, program, seed in ((one, program, seed) for one in sets for program in args.programs for seed in args.seeds):
        with tempfile.TemporaryDirectory() as work:
            measured = PROGRAMS[program](Trial(one, files[one.name], places, seed, Path(work), args.set))
        if measured:
            rounded = {name: round(value, 6) if isinstance(value, float) else value for name, value in measured.items()}
            results.append({"program": program, "set": one.name, "seed": seed} | rounded | where)
            print(json.dumps(results[-1]), file=sys.stderr, flush=True)
            if args.store:
                store(RESULTS, results[-1], "program", "set", "seed")
    print(tables.terminal(sets, [r for r in stored() if r["program"] not in args.programs] + results))
    return results


def main() -> None:
    args = arguments()
    places = Places(str(args.fathom.resolve()), args.data, args.cache.resolve())
    for name in args.figures or []:
        run_figure(name, places, args.store)
    results = [] if args.figures else run_suite(args, places)
    if args.store:
        for page in GENERATED:
            page.write_text(current(page))
    if args.check and (found := faults(results)):
        raise SystemExit("\n".join(found))


if __name__ == "__main__":
    main()
