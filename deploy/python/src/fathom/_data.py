"""Moves tables between Python and the binary, as Arrow files."""

import os
import re
import sys
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path
from typing import Any

import pyarrow as pa

from ._command import InputError, StrPath

Data = Any
"""A table of pandas, Polars or Arrow, a dictionary of columns, a list of records, or one or several paths and URLs."""

BATCH_ROWS = 65536
FEW_RECORDS = 64


def location(path: StrPath) -> str:
    """Return a URL as it is, and a path as an absolute one."""
    text = os.fspath(path)
    return text if re.match(r"\w+://|file:/", text) else os.path.abspath(os.path.expanduser(text))


def locations(data: Data) -> list[str]:
    """Return the files that data name; none if they are in memory."""
    names = data if isinstance(data, list | tuple) else [data]
    return [location(name) for name in names] if all(isinstance(name, str | os.PathLike) for name in names) else []


def _is(data: Data, library: str, *types: str) -> bool:
    return library in sys.modules and isinstance(data, tuple(getattr(sys.modules[library], name) for name in types))


def to_arrow(data: Data, guessed: Callable[[str], bool] = lambda _: False) -> pa.Table:
    """Convert a table in memory. The index of pandas is not a column.

    Values of mixed types become texts, as in a CSV file. They are refused in a column whose type has yet to be `guessed`.
    """
    try:
        if _is(data, "pandas", "DataFrame"):
            return pa.table(
                [_column(name, values, guessed(str(name))) for name, values in data.items()], names=[str(name) for name in data.columns]
            )
        if _is(data, "polars", "DataFrame", "LazyFrame"):
            return data.lazy().collect().to_arrow()
        if isinstance(data, list | tuple) and all(isinstance(record, Mapping) for record in data):
            data = {name: [record.get(name) for record in data] for name in dict.fromkeys(name for record in data for name in record)}
        if isinstance(data, Mapping):
            return pa.table({str(name): _column(name, values, guessed(str(name))) for name, values in data.items()})
        if isinstance(data, pa.Table):
            return data
        if hasattr(data, "__arrow_c_stream__"):
            return pa.table(data)
    except pa.ArrowException as error:
        raise InputError(f"the data cannot be converted to an Arrow table: {error}") from error
    raise InputError(f"fathom cannot read data of type {type(data).__name__}: give a table with named columns, or paths and URLs")


def differing_keys(data: Data, names: Collection[str]) -> list[int]:
    """Return the index of the first record with each set of keys, if only some records of a list have one of the named columns."""
    if not isinstance(data, list | tuple) or not all(isinstance(record, Mapping) for record in data):
        return []
    firsts: dict[frozenset[Any], int] = {}
    for index, record in enumerate(data):
        firsts.setdefault(frozenset(record), index)
    return list(firsts.values()) if len({keys.intersection(names) for keys in firsts}) > 1 else []


def few(data: Data, names: Collection[str]) -> dict[str, list[Any]] | None:
    """Return some columns of a short list of records, if JSON carries their values exactly as Arrow would. Otherwise return None."""
    if type(data) is not list or not 0 < len(data) <= FEW_RECORDS or not all(type(record) is dict for record in data):
        return None
    columns = {name: [record.get(name) for record in data] for name in names if any(name in record for record in data)}
    return columns if all(map(_plain, columns.values())) else None


def _plain(values: list[Any]) -> bool:
    present = [value for value in values if value is not None]
    kinds = set(map(type, present))
    if kinds == {float}:
        return all(abs(value) < 2**53 for value in present)  # a larger one may be a rounded id, which is refused with its column's name
    if kinds == {str}:
        return all(map(str.isprintable, present))  # which excludes halves of surrogate pairs
    return kinds in (set(), {int}, {bool})


def _column(name: object, values: Any, strict: bool) -> pa.Array:
    if isinstance(values, str):
        raise InputError(f"column {name!r} is one text and not a list of values: put a single record into a list")
    if isinstance(values, pa.Array | pa.ChunkedArray):
        return values
    if _is(dtype := getattr(values, "dtype", None), "pandas", "SparseDtype"):
        values = values.to_numpy()
    elif _is(dtype, "pandas", "CategoricalDtype", "IntervalDtype"):
        values = sys.modules["pandas"].Categorical(values)
        names = values.categories
        names = _column(name, [str(band) for band in names] if _is(names, "pandas", "IntervalIndex") else names, False)
        names = names.combine_chunks() if isinstance(names, pa.ChunkedArray) else names
        return pa.DictionaryArray.from_arrays(pa.array(values.codes, mask=values.codes < 0), getattr(names, "storage", names))
    try:
        return pa.array(values, from_pandas=True)
    except (pa.ArrowException, TypeError, OverflowError) as error:
        if strict or not isinstance(values, Collection):
            raise InputError(f"column {name!r} needs a list of values of one type, for example by astype(str): {error}") from error
        return pa.array(map(_text, values), pa.string())


def _text(value: object) -> str | None:
    text = str(value)
    return None if not isinstance(value, str) and text in ("None", "nan", "<NA>", "NaT") else text


def is_sequence(data: Data) -> bool:
    """Report whether data are a single column of values, and neither a table nor a path."""
    table = hasattr(data, "columns") or isinstance(data, Mapping | pa.RecordBatchReader)
    return not table and isinstance(data, Iterable) and not isinstance(data, str | bytes)


def plain_values(column: Data) -> list[Any]:
    """Return the values of a sequence of any library as those of Python."""
    convert = getattr(column, "to_pylist", None) or getattr(column, "tolist", None)
    return list(convert() if convert else column)


def ids(values: list[Any]) -> pa.Array:
    """Convert ids to text. Floats and bytes keep their type, so that they are read like those of a table."""
    if any(isinstance(value, list | tuple | Mapping) for value in values):
        raise InputError("an id is a text or a number: give a flat sequence of them, or a table with named columns")
    if any(isinstance(value, float | bytes) for value in values):
        return _column("ids", values, False)
    return pa.array(map(_text, values), pa.string())


def in_memory(data: Data) -> bool:
    """Report whether data are a table, and not the names of files."""
    return data is not None and not locations(data)


def dtypes(table: pa.Table) -> dict[str, str]:
    """Name the type of each column. Missing values change the dtype that pandas gives to integers and booleans, so they are noted."""
    return {
        name: f"nullable {c.type}" if c.null_count and (pa.types.is_integer(c.type) or pa.types.is_boolean(c.type)) else str(c.type)
        for name, c in zip(table.column_names, table.columns, strict=True)
    }


def files(data: Data, path: Path, without: Collection[str] = ()) -> list[str]:
    """Return the files of some data. A table in memory is written to path, without the named columns."""
    if data is None:
        return []
    if named := locations(data):
        return named
    table = to_arrow(data)
    table = table.drop_columns([name for name in table.column_names if name in without])
    with (
        pa.OSFile(str(path), "wb") as sink,
        pa.ipc.new_file(sink, table.schema, options=pa.ipc.IpcWriteOptions(unify_dictionaries=True)) as to,
    ):
        to.write_table(table, BATCH_ROWS)
    return [str(path)]


def read(path: Path) -> pa.Table:
    """Read an Arrow file into memory."""
    return pa.ipc.open_file(path.read_bytes()).read_all()


def like(data: Data, table: pa.Table, *, aligned: bool = False) -> Data:
    """Convert a result to the library of the data. An aligned one has a row for each of theirs, and may be a single column."""
    single = aligned and table.num_columns == 1
    if _is(data, "pandas", "DataFrame", "Series"):
        if single:
            return sys.modules["pandas"].Series(table[0].to_numpy(), index=data.index, name=table.column_names[0], copy=True)
        return table.to_pandas().set_axis(data.index) if aligned else table.to_pandas()
    if _is(data, "polars", "DataFrame", "LazyFrame", "Series"):
        frame = sys.modules["polars"].from_arrow(table)
        return frame.to_series() if single else frame
    return table[0] if single else table
