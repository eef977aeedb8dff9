"""A table has one data digest, whichever program wrote it in whichever format."""

import datetime as dt
import decimal
import random
import uuid

import duckdb
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

ROWS = 3000
EPOCH = dt.datetime.fromisoformat("2026-01-01")


def integers(bits, signed):
    low, high = (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if signed else (0, 2**bits - 1)
    return lambda r: r.choice([low, high, r.randint(low, high), r.randint(low, high)])


def word(r):
    return "w" + "".join(r.choices('abcé漢 ,"|', k=r.randint(0, 5))) + "z"


def moment(r):
    return EPOCH + dt.timedelta(seconds=r.randrange(10**7), microseconds=r.choice([0, 0, 500_000, 123_456]))


# Each column has a type and a way to draw a value.
COLUMNS = {f"int{b}": (getattr(pa, f"int{b}")(), integers(b, True)) for b in (8, 16, 32, 64)}
COLUMNS |= {f"uint{b}": (getattr(pa, f"uint{b}")(), integers(b, False)) for b in (8, 16, 32, 64)}
COLUMNS |= {
    "flag": (pa.bool_(), lambda r: r.random() < 0.5),
    "text": (pa.string(), word),
    "single": (pa.float32(), lambda r: r.randint(-4000, 4000) / 8),
    "double": (pa.float64(), lambda r: r.uniform(-1e6, 1e6)),
    "money": (pa.decimal128(12, 2), lambda r: decimal.Decimal(r.randint(-(10**9), 10**9)).scaleb(-2)),
    "day": (pa.date32(), lambda r: moment(r).date()),
    "clock": (pa.time64("us"), lambda r: moment(r).time()),
    "moment": (pa.timestamp("us"), moment),
    "zoned": (pa.timestamp("us", "Europe/Berlin"), lambda r: moment(r).replace(tzinfo=dt.UTC)),
    "span": (pa.duration("us"), lambda r: dt.timedelta(milliseconds=r.randrange(10**7))),
    "uuid": (pa.uuid(), lambda r: uuid.UUID(int=r.getrandbits(128)).bytes),
    "tags": (pa.list_(pa.string()), lambda r: [f"t{r.randrange(50)}" for _ in range(r.randint(1, 4))]),
    "ids": (pa.list_(pa.int64()), lambda r: [r.getrandbits(40) for _ in range(r.randint(1, 4))]),
    "device": (pa.struct({"os": pa.string(), "age": pa.int32()}), lambda r: {"os": word(r), "age": r.randrange(9)}),
}
PATHS = {"device": ["device.os", "device.age"]}
NUMERIC = ["int32", "single", "double", "money", "day", "moment", "zoned", "span"]


def draw(seed):
    r = random.Random(seed)
    columns = {name: pa.array([None if r.random() < 0.05 else value(r) for _ in range(ROWS)], kind) for name, (kind, value) in COLUMNS.items()}
    return pa.table(columns | {"label": [r.randrange(2) for _ in range(ROWS)]})


def frame(table):
    return table.to_pandas(types_mapper=pd.ArrowDtype)  # NumPy's types would turn integers with nulls into floats


def duck(options):
    def write(table, path):
        with duckdb.connect(config={"autoinstall_known_extensions": False}) as db:
            db.register("t", table)
            db.execute(f"COPY t TO '{path}' ({options})")

    return write


def ipc(table, path):
    with pa.ipc.new_file(path, table.schema, options=pa.ipc.IpcWriteOptions(compression="lz4")) as file:
        file.write_table(table, max_chunksize=700)


def encoded(encoding):
    def write(table, path):
        columns = {name: encoding for name in table.column_names if "int" in name}
        pq.write_table(table, path, data_page_version="2.0", use_dictionary=False, column_encoding=columns, compression="zstd", row_group_size=1100)

    return write


NESTED = ["tags", "ids", "device"]

# Each writer has a format, a function, and the columns that it cannot write with their types.
WRITERS = {
    "pyarrow deltas": ("parquet", encoded("DELTA_BINARY_PACKED"), []),
    "pyarrow byte streams": ("parquet", encoded("BYTE_STREAM_SPLIT"), []),
    "pyarrow for Spark": ("parquet", lambda t, p: pq.write_table(t, p, flavor="spark"), []),
    "pyarrow IPC": ("arrow", ipc, []),
    "pandas Parquet": ("parquet", lambda t, p: frame(t).to_parquet(p), []),
    "pandas CSV": ("csv", lambda t, p: frame(t).to_csv(p, index=False), [*NESTED, "uuid", "span", "clock"]),
    "Polars Parquet": ("parquet", lambda t, p: pl.from_arrow(t).write_parquet(p), ["uuid"]),
    "Polars IPC": ("arrow", lambda t, p: pl.from_arrow(t).write_ipc(p, compression="zstd"), ["uuid"]),
    "Polars CSV": ("csv", lambda t, p: pl.from_arrow(t).write_csv(p), [*NESTED, "uuid", "span", "clock"]),
    "Polars JSON Lines": ("jsonl", lambda t, p: pl.from_arrow(t).write_ndjson(p), ["uuid", "span", "clock"]),
    "DuckDB Parquet": ("parquet", duck("FORMAT parquet"), ["span"]),
    "DuckDB Parquet V2": ("parquet", duck("FORMAT parquet, PARQUET_VERSION V2, COMPRESSION zstd"), ["span"]),
    "DuckDB CSV": ("csv", duck("FORMAT csv"), [*NESTED, "span"]),
    "DuckDB TSV": ("tsv", duck("FORMAT csv, DELIMITER '\t'"), [*NESTED, "span"]),
    "DuckDB JSON Lines": ("jsonl", duck("FORMAT json"), ["span", "money"]),
}

# Writers with the same columns share the digest of their reference.
REFERENCE_DIGESTS = {}


@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.parametrize("writer", WRITERS)
def test_one_digest(fathom, write_job, tmp_path, writer, seed):
    file_format, write, lacks = WRITERS[writer]
    table = draw(seed).drop_columns(lacks)
    pq.write_table(table, tmp_path / "reference")
    write(table, tmp_path / "written")

    def same(fields):
        def digest(file_format, name):
            job = write_job(tmp_path / "job.yaml", data={"format": file_format, "train": [name], "fields": fields})
            return fathom("data", "inspect", job)["digest"]

        key = seed, str(fields)
        if key not in REFERENCE_DIGESTS:
            REFERENCE_DIGESTS[key] = digest("parquet", "reference")
        return REFERENCE_DIGESTS[key] == digest(file_format, "written")

    names = [name for name in COLUMNS if name not in lacks]
    fields = [{"name": path.replace(".", "_"), "column": path} for name in names for path in PATHS.get(name, [name])]
    fields += [{"name": name + "_number", "column": name, "type": "numeric", "transform": "log"} for name in names if name in NUMERIC]
    assert same(fields), f"these fields differ: {[f['name'] for f in fields if not same([f])]}"
