"""Turns the arguments of train, tune, submit and launch into a job file and a command line."""

import json
import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

import pyarrow as pa

from . import _data
from ._command import InputError, Json, StrPath, flags, quoted, warn
from ._data import Data
from ._draft import write_job
from ._folders import Folder

Label = str | Sequence[str] | None

SideTables = Sequence[Data] | Mapping[str, Data]

RECIPE_FILE = "recipe.json"
# These options belong to fathom init.
READING = ("positive_label", "format", "delimiter", "encoding", "decimal", "quotes", "no_header")
NETWORK = ("model", "embedding_dim", "hidden", "dropout", "batch_size", "learning_rate")


@dataclass
class Recipe:
    """How a model was trained. Unlike the job in an artifact, it leaves the defaults open, which differ in a warm start."""

    text: str
    settings: Json = field(default_factory=dict)
    command: str = "run"
    arguments: list[str] = field(default_factory=list)
    dtypes: dict[str, str] = field(default_factory=dict)  # of a training table in memory

    def write(self, directory: Path) -> None:
        (directory / RECIPE_FILE).write_text(json.dumps(asdict(self), default=plain, indent=1), encoding="utf-8")

    @staticmethod
    def read(directory: Path) -> "Recipe | None":
        stored = read_json(directory / RECIPE_FILE)
        return Recipe(**stored) if stored else None

    @staticmethod
    def of_run(directory: Path) -> "Recipe | None":
        """Return the job that `fathom tune` or `fathom run` has left in its working directory."""
        file = next((directory / name for name in ("best.yaml", "job.yaml") if (directory / name).is_file()), None)
        return Recipe(file.read_text(encoding="utf-8"), arguments=[str(file)]) if file else None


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


def spelled(settings: Json) -> dict[str, str]:
    """Return merged settings as the values of --set."""
    return {path: json.dumps(value, default=plain, ensure_ascii=False) for path, value in settings.items()}


def network(**arguments: Any) -> Json:
    """Return the settings that the arguments in NETWORK stand for. A learning rate replaces the default optimizer by Adam."""
    rate = arguments["learning_rate"]
    adam = None if rate is None else {"name": "adam", "learning_rate": rate}
    named = {f"model.{key}": arguments[key] for key in ("embedding_dim", "hidden", "dropout")}
    named |= {"model.name": arguments["model"], "train.batch_size": arguments["batch_size"]}
    named |= {"train.optimizer": adam}
    return {path: value for path, value in named.items() if value is not None}


def new_folder(path: StrPath | None) -> Folder:
    """Make a working directory."""
    folder = Folder(path)
    folder.path.mkdir(parents=True, exist_ok=True)
    if any(folder.path.iterdir()):
        raise InputError(f"working directory {folder.path} is not empty: name a new one, or continue its training with fathom.resume")
    return folder


def _setting(settings: Json, path: str) -> Any:
    """Return the value that merged settings give to a path, also from within a mapping."""
    found = None
    for key, value in settings.items():
        if f"{path}.".startswith(f"{key}."):
            for name in path[len(key) :].split(".")[1:]:
                value = value.get(name) if isinstance(value, Mapping) else None
            found = value
    return found


def _draft(file: Path, splits: Json, table: pa.Table | None, settings: Json, every_column: bool, guesses: Json) -> None:
    """Write a first job. `guesses` are the flags of init, and the files that the job names are taken out of `splits`."""
    types, label = dict(guesses.pop("type") or {}), guesses["label"]
    labels = [str(name) for name in (label if isinstance(label, list | tuple) else [label])]
    weight = _setting(settings, "spec.data.weight")
    for path in ("spec.data.group", "spec.data.holdout.group"):
        if (name := _setting(settings, path)) and name not in (*types, guesses["group"]):
            types[name] = "drop"  # and not --group, which would make both settings
            warn(f"left out {name}: it names the groups; to use it as a feature too, give it a type in types")
    columns = {} if table is None else dict(zip(table.column_names, table.columns, strict=True))
    for name in labels[guesses["positive_label"] is not None :]:
        if name in columns and pa.types.is_dictionary(columns[name].type) and len(columns[name].drop_null().unique()) > 2:
            types.setdefault(name, "categorical")
    features = {name: column for name, column in columns.items() if name not in (*types, *labels, weight, guesses["group"])}
    others = {name: [quoted(path) for path in splits.pop(name, [])] for name in ("valid", "test")}
    if label is None or not _setting(settings, "spec.data.tasks"):  # else the catalog is that of a retrieval task on records
        others["catalog"] = splits.pop("catalog", [])
    write_job(file, [*splits.pop("train"), *flags(weight=weight, **others, **guesses)], types, features, every_column)


def _side_files(side_tables: SideTables, folder: Path) -> dict[str, str]:
    """Return the location of each side table, by the records' column with its keys. The tables of a list are numbered instead."""
    if not isinstance(side_tables, Mapping | list | tuple):
        raise InputError('side_tables is a list of tables, or a dictionary such as {"item_id": items}')
    given = side_tables.items() if isinstance(side_tables, Mapping) else enumerate(side_tables)
    sides = {str(column): _data.files(table, folder / f"side-{i}.arrow") for i, (column, table) in enumerate(given)}
    if any(len(files) != 1 for files in sides.values()):
        raise InputError("a side table is a table in memory, or one file, folder, glob or URL")
    return {column: files[0] for column, files in sides.items()}


def _replaced(known: Sequence[Json], files: Mapping[str, str]) -> list[Json]:
    """Return the side tables of an earlier model, with other files for those that join the given columns."""
    columns = [table.get("column") or table["key"] for table in known]
    if not files.keys() <= set(columns):
        raise InputError(f"side_tables must be a dictionary with keys among {columns}; a job file names its own side tables")
    settings = [{name: value for name, value in table.items() if name != "digest"} for table in known]
    return [table | {"files": [files[column]]} if column in files else table for column, table in zip(columns, settings, strict=True)]


def _format(files: Sequence[str]) -> Json:
    """Return the settings with which a job reads other files than its own, if their names tell the format."""
    named = re.search(r"\.(csv|tsv|jsonl|parquet|arrow)(\.gz|\.zst)?($|\?)", files[0]) if files else None
    if not named:
        return {}
    of_text = () if named[1] in ("csv", "tsv") else ("delimiter", "decimal", "quotes", "header")
    return {"data": {"format": named[1], **dict.fromkeys(of_text)}}


def prepare(
    directory: Path,
    data: Data,
    label: Label,
    *,
    valid: Data = None,
    test: Data = None,
    catalog: Data = None,
    side_tables: SideTables = (),
    job: StrPath | Mapping[str, Any] | Recipe | None = None,
    types: Mapping[str, str] | None = None,
    settings: Mapping[str, Any] | None = None,
    budget: str | int | None = None,
    weight: str | None = None,
    group: str | None = None,
    epochs: int | None = None,
    seed: int | None = None,
    name: str | None = None,
    _every_column: bool = False,
    _known_tables: Sequence[Json] = (),
    **options: Any,
) -> Recipe:
    """Write the tables and the job into a directory. Options that init does not take become flags of the command."""
    for role, column in {"weight": weight, "group": group}.items():
        if not isinstance(column, str | None):
            raise InputError(f"{role} must be the name of a column: add its values to the data")
    tables = directory / "table"
    tables.mkdir()
    table = _data.to_arrow(data, lambda name: job is None and name not in (*(types or {}), group)) if _data.in_memory(data) else None
    given = {"train": data if table is None else table, "valid": valid, "test": test, "catalog": catalog}
    splits = {name: _data.files(split, tables / f"{name}.arrow") for name, split in given.items() if split is not None}
    guesses = {"label": label, "type": types, "group": group} | {name: options.pop(name, None) for name in (*READING, "events", "clock")}
    sides = _side_files(side_tables, tables)
    if job is not None and sides:
        settings = merged(settings, {"data.side_tables": _replaced(_known_tables, sides)})
    elif isinstance(side_tables, Mapping):
        guesses["join"] = [f"{column}={file}" for column, file in sides.items()]
    elif sides and data is not None:
        splits["train"] += sides.values()
    guesses["column"] = options.pop("columns", None)
    guesses["label_delay"] = options.pop("label_delay", None)
    named = {"data.weight": weight, "train.epochs": epochs, "train.seed": seed, "metadata.name": name}
    named |= network(**{key: options.pop(key, None) for key in NETWORK})
    if isinstance(holdout := merged(settings).get("spec.data.holdout"), Mapping) and not holdout.keys() & {"column", "group"}:
        named["data.holdout.group"] = group  # this holdout replaces the one that init writes
    settings = merged(settings, {path: value for path, value in named.items() if value is not None})
    options["publish"] = options.get("publish") and _data.location(options["publish"])
    file = directory / "job.yaml"
    if job is None:
        if data is None:
            raise InputError("there is nothing to train on: give data or a job")
        _draft(file, splits, table, settings, _every_column, guesses)
        if table is not None:  # init has named the job after a temporary directory
            settings = merged({"metadata.name": "table"}, settings)
    elif unused := flags(**guesses):
        raise InputError(f"a job names its own label, types, groups and format, so use settings instead of {' '.join(unused)}")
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
    return Recipe(
        file.read_text(encoding="utf-8"),
        settings,
        arguments=[str(file), *flags(set=spelled(sets), budget=budget, **options)],
        dtypes={} if table is None else _data.dtypes(table),
    )
