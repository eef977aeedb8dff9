"""Turns a sparse matrix into a table, without making a wide one dense."""

from dataclasses import dataclass
from typing import Any

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

from ._command import Json, warn

# A matrix with up to so many columns is read like an array. A wider one gets up to so many plain columns, and as many groups.
COLUMNS = 64
VALUES_MAX = 65535  # the limit of max_values


def canonical(matrix: Any) -> Any:
    """Return a copy in CSR format with ascending columns in each row, and without stored zeros or missing values."""
    from scipy.sparse import csr_array  # scikit-learn needs SciPy

    matrix = csr_array(matrix, dtype=np.float64, copy=True)
    matrix.sum_duplicates()
    matrix.data[np.isnan(matrix.data)] = 0
    matrix.eliminate_zeros()
    return matrix


def _starts(matrix: Any) -> NDArray[np.int64]:
    """Cut the columns into runs of which no row has two, as the columns of one category in a one-hot encoding."""
    rows = np.repeat(np.arange(matrix.shape[0]), np.diff(matrix.indptr))
    neighbors = rows[1:] == rows[:-1]
    previous = np.full(matrix.shape[1], -1)  # the last column before each that shares a row with it
    np.maximum.at(previous, matrix.indices[1:][neighbors], matrix.indices[:-1][neighbors])
    starts = [0]
    for column in np.flatnonzero(previous >= 0):
        if previous[column] >= starts[-1]:
            starts.append(int(column))
    return np.array(starts)


def _is_one_hot(matrix: Any) -> bool:
    return bool(np.all(matrix.data == 1) and np.all(np.diff(matrix.indptr) <= 1))


def _category(name: str, rows: Any, part: NDArray[np.int64]) -> pa.Array:
    """Return the name of the column that each row has in a group."""
    if not _is_one_hot(rows):
        warn(f"the columns {name} were one-hot in training and are not now, so only the first of them in each row counts, as a 1")
    first = np.append(part[rows.indices], 0)[rows.indptr[:-1]]
    return pa.array(np.char.add("x", first.astype(str)), mask=np.diff(rows.indptr) == 0)


@dataclass
class Layout:
    """How the columns of a wide matrix become those of a table.

    A column that most rows have stays a number. The others form groups, and the group of a one-hot encoding is a category again.
    Any other group is a map from its columns to their values, which a field reads as weighted tags.
    """

    plain: NDArray[np.int64]
    grouped: NDArray[np.int64]
    starts: NDArray[np.int64]  # of the groups, in grouped
    counts: NDArray[np.int64]  # of the rows that have each column
    scales: NDArray[np.float64]  # the largest magnitude of each column, or 1 if that is less
    tags: list[str]  # the groups that are no categories

    @classmethod
    def of(cls, matrix: Any) -> "Layout":
        """Find the layout of the training data."""
        matrix = canonical(matrix)
        counts = np.bincount(matrix.indices, minlength=matrix.shape[1])
        scales = np.ones(matrix.shape[1])
        np.maximum.at(scales, matrix.indices, np.abs(matrix.data))
        fullest = np.argsort(-counts, kind="stable")[:COLUMNS]
        plain = np.sort(fullest[2 * counts[fullest] > matrix.shape[0]])
        grouped = np.setdiff1d(np.arange(matrix.shape[1]), plain)
        starts = _starts(canonical(matrix[:, grouped]))
        if len(starts) > COLUMNS:  # as the words of a text: groups with about equally many values
            before = np.concatenate([[0], np.cumsum(counts[grouped])])
            _, first = np.unique(before[starts] * COLUMNS // (before[-1] + 1), return_index=True)
            starts = starts[first]
        layout, by_column = cls(plain, grouped, starts, counts, scales, []), matrix.tocsc()
        layout.tags = [name for name, part in layout.groups().items() if not _is_one_hot(canonical(by_column[:, part]))]
        return layout

    def groups(self) -> dict[str, NDArray[np.int64]]:
        """Return the columns of each group, by its name in the table."""
        return {f"x{part[0]}_to_x{part[-1]}": part for part in np.split(self.grouped, self.starts[1:])}

    def table(self, matrix: Any) -> pa.Table:
        """Return the table of a matrix, which may be dense."""
        from scipy.sparse import csc_array

        by_column = csc_array(matrix)
        columns = {
            f"x{at}": pa.array(values, from_pandas=True)
            for at, values in zip(self.plain, by_column[:, self.plain].toarray().T, strict=True)
        }
        for name, part in self.groups().items():
            rows = canonical(by_column[:, part])
            if name not in self.tags:
                columns[name] = _category(name, rows, part)
                continue
            keys = part[rows.indices]
            columns[name] = pa.MapArray.from_arrays(rows.indptr, pa.array(keys).cast(pa.string()), pa.array(rows.data / self.scales[keys]))
        return pa.table(columns)

    def settings(self) -> Json:
        """Return the settings of the fields of weighted tags."""
        settings: Json = {}
        groups = self.groups()
        for name in self.tags:
            field = {"weights": "plain", "pooling": "sum", "max_values": min(len(groups[name]), VALUES_MAX)}
            settings |= {f"data.fields.{name}.{key}": value for key, value in field.items()}
        return settings

    def spread(self, shares: dict[str, float]) -> NDArray[np.float64]:
        """Give each column of the matrix its part of the share of its group, by how many rows have it."""
        spread = np.zeros(len(self.counts))
        spread[self.plain] = [shares[f"x{at}"] for at in self.plain]
        for name, part in self.groups().items():
            spread[part] = shares[name] * self.counts[part] / max(int(self.counts[part].sum()), 1)
        return spread
