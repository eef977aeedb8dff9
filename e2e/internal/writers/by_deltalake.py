"""delta-rs writes a Delta Lake table."""

from pathlib import Path

from deltalake import DeltaTable, write_deltalake
from judge import clicks, keeps_its_version, same


def check(step):
    expected = DeltaTable("table").to_pandas()
    same(step, "table", expected)
    same(f"{step}, by a pattern", "table/day=*-0[12]/*.parquet", expected[expected["day"] < "2026-03-03"])


for day in 0, 1, 1, 2:
    write_deltalake("table", clicks(day), mode="append", partition_by=["day"])
check("appends")
DeltaTable("table").delete('"user" in (3, 4, 5)')
write_deltalake("table", clicks(1, 200), mode="overwrite", predicate="day = '2026-03-02'")
check("a deletion and an overwrite")
merge = DeltaTable("table").merge(clicks(0, 350).assign(clicked=1)[250:], "s.id = t.id", source_alias="s", target_alias="t")
merge.when_matched_update_all().when_not_matched_insert_all().execute()
write_deltalake("table", clicks(0, 10).assign(site="web"), mode="append", schema_mode="merge")
DeltaTable("table").optimize.compact()
DeltaTable("table").create_checkpoint()
check("a merge, a new column, a compaction and a checkpoint")
write_deltalake("table", clicks(1, 50).assign(site="app"), mode="append")
max(Path("table/_delta_log").glob("*.json")).unlink()  # as if the job had died just before its commit
check("a killed job")
same("an earlier version", "table?version=3", DeltaTable("table", version=3).to_pandas())


def rewrite():
    DeltaTable("large").delete('"user" in (3, 4, 5)')
    DeltaTable("large").optimize.compact()
    DeltaTable("large").create_checkpoint()


for day in 0, 1, 1, 2:
    write_deltalake("large", clicks(day, 10_000), mode="append", partition_by=["day"])
keeps_its_version("large", rewrite, lambda: DeltaTable("large").vacuum(0, dry_run=False, enforce_retention_duration=False))
