"""The programs that write a table by days, as a warehouse would. Every write gives its files new names."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pandas as pd


class DuckDB:
    """Parquet files in Hive partitions, or with `flat` all in one folder, where only their records tell the day."""

    def __init__(self, folder: Path, flat: bool = False) -> None:
        self.folder = folder
        self.flat = flat
        self.written: dict[str, list[Path]] = {}
        self.writes = 0

    def append(self, date: str, records: pd.DataFrame, parts: int) -> None:
        import duckdb

        folder = self.folder if self.flat else self.folder / f"dt={date}"
        folder.mkdir(parents=True, exist_ok=True)
        self.writes += 1
        for part in range(parts):
            file = folder / f"part-{part:05}-{self.writes * 2654435761 % 2**32:08x}.parquet"
            duckdb.from_df(records[part::parts].reset_index(drop=True)).write_parquet(str(file))
            self.written.setdefault(date, []).append(file)

    def delete(self, date: str) -> None:
        for file in self.written.pop(date, []):
            file.unlink()

    def overwrite(self, date: str, records: pd.DataFrame, parts: int) -> None:
        self.delete(date)
        self.append(date, records, parts)

    def compact(self, days: dict[str, pd.DataFrame]) -> None:
        for date, records in days.items():
            self.overwrite(date, records, 1)

    def files(self, date: str) -> list[Path]:
        return self.written.get(date, [])


class Spark(DuckDB):
    """The same table by Spark, with its markers, checksums and dynamic overwrite of partitions."""

    def __init__(self, folder: Path) -> None:
        from pyspark.sql import SparkSession

        super().__init__(folder)
        settings = {"spark.ui.enabled": "false", "spark.driver.host": "127.0.0.1", "spark.sql.sources.partitionOverwriteMode": "dynamic"}
        self.session = SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()

    def write(self, mode: str, date: str, records: pd.DataFrame, parts: int) -> None:
        table = self.session.createDataFrame(records.assign(dt=date)).repartition(parts)
        table.write.mode(mode).partitionBy("dt").parquet(str(self.folder))
        self.written[date] = sorted((self.folder / f"dt={date}").glob("*.parquet"))

    def append(self, date: str, records: pd.DataFrame, parts: int) -> None:
        self.write("append", date, records, parts)

    def overwrite(self, date: str, records: pd.DataFrame, parts: int) -> None:
        self.write("overwrite", date, records, parts)


class Delta(DuckDB):
    """A Delta Lake table by delta-rs. Its folder keeps the files that the log has removed."""

    def table(self) -> Any:
        from deltalake import DeltaTable

        return DeltaTable(self.folder)

    def append(self, date: str, records: pd.DataFrame, parts: int) -> None:
        from deltalake import write_deltalake

        for part in range(parts):
            some = records[part::parts].assign(dt=date).reset_index(drop=True)
            write_deltalake(self.folder, some, mode="append", partition_by=["dt"], schema_mode="merge")

    def delete(self, date: str) -> None:
        if self.folder.exists():
            self.table().delete(f"dt = '{date}'")

    def compact(self, days: dict[str, pd.DataFrame]) -> None:
        self.table().optimize.compact(partition_filters=[("dt", "in", list(days))])

    def files(self, date: str) -> list[Path]:
        return [Path(file) for file in self.table().file_uris([("dt", "=", date)])]


WRITERS: dict[str, Callable[[Path], DuckDB]] = {
    "partitions": DuckDB,
    "flat": lambda folder: DuckDB(folder, flat=True),
    "spark": Spark,
    "delta": Delta,
}
