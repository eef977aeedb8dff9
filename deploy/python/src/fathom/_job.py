"""Turns the arguments of train, tune, submit and launch into a job file and a command line."""

import json
import os
import re
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from . import _data
from ._command import FathomWarning, InputError, Json, StrPath, flags, quoted, run
from ._data import Data, Folder

Label = str | Sequence[str] | None

RECIPE_FILE = "recipe.json"
# These options belong to fathom init.
READING = ("positive_label", "format", "delimiter", "encoding", "decimal", "quotes", "no_header")


@dataclass
class Recipe:
    """How a model was trained. Unlike the job in an artifact, it leaves the defaults open, which differ in a warm start."""

    text: str
    settings: Json = field(default_factory=dict)
    command: str = "run"
    arguments: list[str] = field(default_factory=list)

    def write(self, directory: Path) -> None:
        (directory / RECIPE_FILE).write_text(json.dumps(asdict(self), default=plain, indent=1), encoding="utf-8")

    @staticmethod
    def read(directory: Path) -> "Recipe | None":
        stored = read_json(directory / RECIPE_FILE)
        return Recipe(**stored) if stored else None


def read_json(path: Path) -> Json:
    """Read a file that need not exist."""
    return dict(json.loads(path.read_bytes())) if path.exists() else {}


def plain(value: Any) -> Any:
    """Convert what the json module does not know: the values of NumPy, paths, dates and decimals."""
    return value.tolist() if hasattr(value, "tolist") else str(value)


def by_path(settings: Mapping[str, Any] | None) -> Json:
    """Key settings by their whole paths. A section, such as {"train": {"epochs": 2}}, keeps the members that it does not name."""
    paths: Json = {}
    for key, value in (settings or {}).items():
        if key == "spec":
            paths |= by_path(value)
        elif "." not in key and isinstance(value, Mapping) and value:
            paths |= by_path({f"{key}.{name}": member for name, member in value.items()})
        else:
            paths[key if key.startswith(("spec.", "metadata.")) else f"spec.{key}"] = value
    return paths


def merged(*settings: Mapping[str, Any] | None) -> Json:
    """Join settings. Later ones also come later on the command line, so that they win over a mapping around them."""
    joined: Json = {}
    for later in map(by_path, settings):
        joined = {path: value for path, value in joined.items() if path not in later} | later
    return joined


def new_folder(path: StrPath | None) -> Folder:
    """Make a working directory."""
    folder = Folder(path)
    folder.path.mkdir(parents=True, exist_ok=True)
    if any(folder.path.iterdir()):
        raise InputError(f"working directory {folder.path} is not empty: name a new one, or continue its training with fathom.resume")
    return folder


def _doubts(summary: str) -> str:
    """Return what a user must know of the output of init: which columns it left out, and which label it took for positive."""
    lines = summary.split("\n\n")[0].splitlines()
    usual = ("numbers:", "categories:", "vectors:", "crosses", "validation", "test split", *([] if "is a guess" in summary else ["label "]))
    return "\n".join(line for line in lines if not line.startswith(usual) and not line.endswith("by --type"))


def _format(files: Sequence[str]) -> Json:
    """Return the settings with which a job reads other files than its own, if their names tell the format."""
    named = re.search(r"\.(csv|tsv|jsonl|parquet|arrow)(\.gz|\.zst)?($|\?)", files[0]) if files else None
    if not named:
        return {}
    of_text = () if named[1] in ("csv", "tsv") else ("delimiter", "encoding", "decimal", "quotes", "header")
    return {"data": {"format": named[1], **dict.fromkeys(of_text)}}


def prepare(
    directory: Path,
    data: Data,
    label: Label,
    *,
    valid: Data = None,
    test: Data = None,
    catalog: Data = None,
    job: StrPath | Mapping[str, Any] | Recipe | None = None,
    types: Mapping[str, str] | None = None,
    settings: Mapping[str, Any] | None = None,
    budget: str | int | None = None,
    **options: Any,
) -> Recipe:
    """Write the tables and the job into a directory. Options that init does not take become flags of the command."""
    tables = directory / "table"
    tables.mkdir()
    given = {"train": data, "valid": valid, "test": test, "catalog": catalog}
    splits = {name: _data.files(table, tables / f"{name}.arrow") for name, table in given.items() if table is not None}
    guesses = flags(label=label, type=types, **{name: options.pop(name, None) for name in READING})
    settings = merged(settings, {} if budget is None else {"budget.serving": str(budget)})
    file = directory / "job.yaml"
    if job is None:
        if data is None:
            raise InputError("there is nothing to train on: give data or a job")
        others = flags(**{name: [quoted(path) for path in splits.pop(name, [])] for name in ("valid", "test")})
        if doubts := _doubts(run(["init", *splits.pop("train"), f"--out={file}", *others, *guesses])):
            warnings.warn(doubts, FathomWarning, stacklevel=4)
        if not _data.locations(data):  # init has named the job after a temporary directory
            settings = merged({"metadata.name": "table"}, settings)
    elif guesses:
        raise InputError(f"a job names its own label, types and format, so use settings instead of {' '.join(guesses)}")
    elif isinstance(job, Recipe):
        file.write_text(job.text, encoding="utf-8")
        settings = merged(job.settings, settings)
    elif isinstance(job, Mapping):
        whole = {"apiVersion": "fathom.dev/v1alpha1", "kind": "TrainingJob", "metadata": {"name": "table"}}
        whole |= job if "spec" in job else {"spec": job}
        file.write_text(json.dumps(whole, default=plain, ensure_ascii=False, indent=1), encoding="utf-8")
        settings = merged({"data.root": _data.location(job.get("spec", job).get("data", {}).get("root", os.curdir))}, settings)
    elif not (file := Path(_data.location(job))).is_file():
        raise InputError(f"there is no job file {file}")
    sets = merged(_format(splits.get("train", [])), settings, {f"data.{name}": paths for name, paths in splits.items()})
    values = {path: json.dumps(value, default=plain, ensure_ascii=False) for path, value in sets.items()}
    return Recipe(file.read_text(encoding="utf-8"), settings, arguments=[str(file), *flags(set=values, **options)])
