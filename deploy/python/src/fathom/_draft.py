"""Has `fathom init` write a job, and overrides those of its guesses that contradict the dtypes of a table."""

import json
import re
from collections.abc import Collection, Mapping
from pathlib import Path

import pyarrow as pa
import pyarrow.compute as pc

from ._command import InputError, Json, doubts, flags, in_python, run, warn

# With fewer records, neither a validation split nor the guesses of init mean much.
SMALL_ROWS = 500


def inputs(spec: Json) -> dict[str, list[Json]]:
    """Return the fields and dense inputs of a job, by the columns that they read."""
    found: dict[str, list[Json]] = {}
    for field in (*spec["data"].get("fields", []), *spec["data"].get("dense", [])):
        if not field.get("cross"):
            found.setdefault(field.get("column") or field["name"], []).append(field)
        if until := field.get("until"):
            found.setdefault(until, []).append(field)
    return found


def column_of(path: str, columns: Collection[str]) -> str:
    """Return the column of a table that an input reads. Its path may lead into a struct, as device.os does."""
    return path if path in columns else max((name for name in columns if path.startswith(f"{name}.")), key=len, default=path)


def _is_number(kind: pa.DataType) -> bool:
    return bool(pa.types.is_floating(kind) or pa.types.is_integer(kind) or pa.types.is_decimal(kind))


def _measures(column: pa.ChunkedArray) -> bool:
    """Report whether a column is surely a number. Otherwise init decides, because whole numbers may be ids."""
    if not _is_number(column.type) or column.null_count == len(column):
        return False
    values = column.cast(pa.float64(), safe=False)
    return len(column) < SMALL_ROWS or bool(pc.any(pc.not_equal(values, pc.floor(values))).as_py())


def _correction(column: pa.ChunkedArray, fields: list[Json], every_column: bool) -> str | None:
    """Return the type that a column must be given, if the fields that init has made of it do not suit its dtype."""
    kind = column.type
    if not fields:
        ordered = _is_number(kind) or pa.types.is_temporal(kind) and not pa.types.is_interval(kind)
        return None if not every_column else "numeric" if ordered and column.null_count < len(column) else "categorical"
    if every_column and any(field.get("scoring_value") for field in fields):  # predictions would ignore the column
        return "numeric"
    as_category = all(field.get("type") == "categorical" and not field.get("part") for field in fields)
    if pa.types.is_dictionary(kind):
        return None if as_category else "categorical"
    if every_column and as_category and _is_number(kind):
        return "both" if pc.count_distinct(column.cast(pa.float64(), safe=False)).as_py() > 2 else None
    if every_column and not as_category and (pa.types.is_string(kind) or pa.types.is_large_string(kind)):
        return "categorical" if pc.all(pc.utf8_is_digit(column)).as_py() else None  # such as postal codes
    return None


def _kept(error: InputError, columns: Collection[str]) -> dict[str, str]:
    """Return the types that answer the questions of init by keeping these columns as features. Each question ends with that type."""
    asked = dict(re.findall(r'(?m)^- ("(?:[^"\\]|\\.)*") .*=(\w+)$', str(error)))
    return {name: kind for name in columns if (kind := asked.get(json.dumps(name, ensure_ascii=False)))}


def write_job(
    file: Path, arguments: list[str], types: Mapping[str, str], features: Mapping[str, pa.ChunkedArray], every_column: bool
) -> None:
    """Run init. `features` are the columns in memory that have no type and no other role yet. With `every_column`, none is left out.

    Most types are given only where a first guess was wrong, because init does not look for leaks, lists or dates in a typed column.
    """
    features = {name: column for name, column in features.items() if every_column or pa.types.is_dictionary(column.type)}
    typed = {name: "numeric" for name, column in features.items() if _measures(column)} | dict(types)

    def init(more: Mapping[str, str]) -> tuple[str, dict[str, list[Json]]]:
        file.unlink(missing_ok=True)
        summary = run(["init", *arguments, *flags(out=file, type={**typed, **more})])
        made = inputs(json.loads(run(["job", "explain", str(file), "--output=json"]))["spec"]) if features else {}
        return summary, {column_of(path, features): fields for path, fields in made.items()}

    def first_guess() -> tuple[str, dict[str, list[Json]]]:
        try:
            return init({})
        except InputError as error:
            if not every_column or not features:
                raise
            kept = _kept(error, features.keys() - typed.keys())
        if not kept:
            return "", {}  # init may have left out all columns; any other error comes again
        typed.update(kept)  # whoever puts a column into X has answered
        return first_guess()

    summary, made = first_guess()
    if summary.startswith("event log"):  # its columns are no features
        features = {}
    if more := {name: kind for name, column in features.items() if (kind := _correction(column, made.get(name, []), every_column))}:
        summary, made = init(more)
    if every_column and (lost := [name for name in features if name not in made]):
        raise InputError(f"fathom cannot use the columns {lost[:8]}: convert them, or remove them from X\n{doubts(summary)}")
    if text := doubts(summary):
        warn(in_python(text))
