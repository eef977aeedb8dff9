"""The columns of --keep come back as pyarrow wrote them, and catalogs are read as the flags say."""

from decimal import Decimal

import duckdb
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
from pyarrow import feather

VALUES = {
    pa.int8(): [-128, 1],
    pa.uint16(): [65535, 1],
    pa.int64(): [2**63 - 1, -1],
    pa.uint64(): [2**64 - 1, 1],
    pa.float32(): [9.9, 1e-30],
    pa.float64(): [0.1, float("inf")],
    pa.bool_(): [True, False],
    pa.string(): ["007", ""],
    pa.binary(): [b"\xff", b""],
    pa.date32(): [-1, 20000],
    pa.time32("ms"): [0, 1500],
    pa.time64("us"): [0, 1500],
    pa.timestamp("ns"): [-1, 1772344800123456789],
    pa.timestamp("ms", "Asia/Tokyo"): [-1, 1772344800123],
    pa.duration("us"): [-5, 7],
    pa.decimal128(38, 2): [Decimal("9" * 36 + ".99"), Decimal("-0.10")],
    pa.list_(pa.int32()): [[1, None], []],
    pa.list_(pa.struct({"id": pa.string(), "n": pa.int64()})): [[{"id": "a", "n": None}], []],
    pa.map_(pa.string(), pa.float64()): [[("a", 0.5), ("b", None)], []],
}


def test_kept_columns_have_their_types(fathom, write_job, tmp_path):
    want = pa.table({f"k{i}": pa.array([*values, None] * 2, kind) for i, (kind, values) in enumerate(VALUES.items())})
    table = want.append_column("label", [[0, 1] * 3])
    pq.write_table(table, tmp_path / "new.parquet")
    feather.write_feather(table, tmp_path / "new.arrow")
    data = {"format": "parquet", "train": [str(tmp_path / "new.parquet")], "fields": [{"name": "k0"}]}
    job = write_job(tmp_path / "job.yaml", data=data, model={"name": "lr"}, train={"epochs": 1})
    fathom("run", job, "--workdir", tmp_path / "run")
    predict = ["predict", "--model", tmp_path / "run/artifact", "--keep", ",".join(want.column_names), "--part", "1/2"]
    for source in "new.parquet", "new.arrow":
        for output, read in ("parquet", pq.read_table), ("arrow", feather.read_table):
            fathom(*predict, "--data", tmp_path / source, "--out", tmp_path / f"out.{output}", output=output)
            got = read(tmp_path / f"out.{output}")
            for name in want.column_names:
                assert got[name].equals(want[name][3:]), (source, output, want[name].type, got[name].type)
    for read in pl.read_parquet, lambda path: pa.table(duckdb.read_parquet(path)):
        before, after = (read(str(tmp_path / name)).select(want.column_names) for name in ("new.parquet", "out.parquet"))
        assert after.equals(before[3:])


def test_towers_read_decimal_commas_and_keep_typed_ids(fathom, write_job, tmp_path):
    items = pl.DataFrame({"item": [f"日{i}" for i in range(10)], "price": [i + 0.5 for i in range(10)]})
    users = pl.DataFrame({"user": range(20), "age": [i + 0.25 for i in range(20)]})
    for name, table in {"items": items, "users": users, "train": users.join(items, how="cross").with_columns(y=1)}.items():
        table.write_parquet(tmp_path / f"{name}.parquet")
        text = table.write_csv(separator=";").replace(".", ",")
        (tmp_path / f"{name}.csv").write_text(text, encoding="shift_jis")
        (tmp_path / f"{name}.txt").write_text(text, encoding="utf-8-sig")  # the mark overrides --encoding
    fields = [{"name": "item"}, {"name": "price", "type": "numeric"}, {"name": "age", "type": "numeric"}]
    task = {"name": "next", "type": "retrieval", "column": "y", "item": ["item", "price"]}
    data = {"format": "parquet", "root": str(tmp_path), "train": ["train.parquet"], "catalog": ["items.parquet"]}
    job = write_job(tmp_path / "job.yaml", data=data | {"fields": fields, "tasks": [task]}, train={"epochs": 1})
    fathom("run", job, "--workdir", tmp_path / "run")
    out = tmp_path / "out"
    model = ["--model", tmp_path / "run/artifact", "--root", tmp_path, "--out", out]
    fathom("recommend", *model, "--data", "users.parquet", "--catalog", "items.parquet", output="csv")
    want = out.read_bytes()
    for catalog in "items.csv", "items.txt", "items.parquet":
        flags = ["--decimal", ",", "--delimiter", ";", "--encoding", "shift_jis", "--format", "csv"]
        fathom("recommend", *model, "--data", "users.csv", "--catalog", catalog, *flags, output="csv")
        assert out.read_bytes() == want
    fathom("embed", *model, "--tower", "user", "--keep", "user", "--data", "users.parquet", output="arrow")
    assert feather.read_table(out)["user"].to_pylist() == list(range(20))
