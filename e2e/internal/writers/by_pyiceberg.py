"""PyIceberg writes, and fathom reads by a metadata file and through a REST catalog."""

import json
import os
import re
import threading
import warnings
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from judge import LONG, WORK, clicks, fathom, night, refused, same, served
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.expressions import EqualTo, In
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import LongType, StringType

warnings.simplefilter("ignore")
TOKEN = "a-secret-token"
catalog = SqlCatalog("own", uri=f"sqlite:///{WORK}/catalog.db", warehouse=f"file://{WORK}/warehouse")
catalog.create_namespace("shop")


class Routes(BaseHTTPRequestHandler):
    """The two routes of a REST catalog that a reader needs. PyIceberg's own client reads the expected records through them."""

    def do_GET(self):
        table = re.match(r"/v1/main/namespaces/shop/tables/(\w+)", self.path)
        status, body = 200, {"defaults": {}, "overrides": {"prefix": "main"}}
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            status = 401
        elif table:
            location = catalog.load_table(f"shop.{table[1]}").metadata_location
            body = {"metadata-location": location, "metadata": json.loads(Path(location.removeprefix("file://")).read_text())}
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Routes)
threading.Thread(target=server.serve_forever, daemon=True).start()
os.environ |= {"FATHOM_CATALOG_OWN_URI": f"http://127.0.0.1:{server.server_port}", "FATHOM_CATALOG_OWN_TOKEN": TOKEN}
reader = RestCatalog("own", uri=os.environ["FATHOM_CATALOG_OWN_URI"], token=TOKEN)


def records(day, rows=300):
    return pa.Table.from_pandas(clicks(day, rows), preserve_index=False)


def check(step, table):
    name = ".".join(table.name())
    expected = reader.load_table(name).scan().to_pandas()
    same(f"{step}, by the catalog", f"iceberg://own/{name}", expected)
    same(f"{step}, by the metadata", table.metadata_location, expected)


def compact(table):
    table.overwrite(table.scan().to_arrow())


def changes(name, properties):
    table = catalog.create_table(f"shop.{name}", records(0).schema, properties=properties)
    table.append(records(0))
    with table.update_spec() as spec:
        spec.add_field("day", IdentityTransform())
    for day in 1, 2, 2:
        table.append(records(day))
    check("appends with two partition specs", table)
    same("one partition", f"iceberg://own/shop.{name}/day=2026-03-02", clicks(1))
    table.delete(In("user", [3, 4, 5]))
    table.overwrite(records(2, 200), EqualTo("day", "2026-03-03"))
    table.transaction().append(records(7))  # a job that dies before its commit
    check("a deletion, an overwrite and a killed job", table)
    table.upsert(records(1, 20).set_column(5, "clicked", pa.array([1] * 20)), join_cols=["id"])
    compact(table)
    check("a merge and a compaction", table)
    with table.update_schema() as schema:
        schema.rename_column("user", "visitor")
    with table.update_schema() as schema:
        schema.add_column("user", LongType())
        schema.add_column("site", StringType())
    newer = records(3).rename_columns({"user": "visitor"})
    table.append(newer.append_column("user", pa.array([7] * 300)).append_column("site", pa.array(["web"] * 300)))
    check("a renamed column, and another under its old name", table)
    refused("the folder", table.location(), "is an Iceberg table")
    refused("its data folder", table.location() + "/data/*", "is an Iceberg table")


def imported():
    table = catalog.create_table("shop.imported", records(0).schema)
    for day in range(2):
        (WORK / f"old{day}").mkdir()
        pq.write_table(records(day), WORK / f"old{day}" / "part-0.parquet")
        table.add_files([f"file://{WORK}/old{day}/part-0.parquet"])
    with table.update_schema() as schema:
        schema.rename_column("user", "visitor")
    check("imported files of one name, without field ids", table)


def nights(count):
    """A follower learns every day once, takes a compaction for no change, and forgets a deleted user."""
    table = catalog.create_table("shop.nightly", records(0).schema, properties={"write.object-storage.enabled": "true"})
    with table.update_spec() as spec:
        spec.add_field("day", IdentityTransform(), "dt")
    for day in range(count + 2):
        table.append(records(day, 1500))
        if day == count - 1:
            compact(table)
        if day == count + 1:
            table.delete(In("user", [3, 4, 5]))
        if day >= 2:
            last = night("iceberg://own/shop.nightly", "follower", "--type=id=drop", "--set=train.epochs=1")
            assert last["newest_day"].startswith(clicks(day)["day"][0]), last
            said = fathom("follow", "follower")
            assert ("has the changes of the table" in said) == (day == count + 1), said
    context = {"user": 1, "time": "2026-03-13 12:00:00", "day": "2026-03-13"}
    scores = served("follower/models", [context | {"item": item} for item in ("i0", "i29")])
    assert scores[0] < scores[1], scores
    print(f"{count} nights, and the served scores {scores}")
    assert not [file for file in WORK.glob("follower/**/*") if file.is_file() and TOKEN.encode() in file.read_bytes()]


changes("hashed", {"write.object-storage.enabled": "true"})
if LONG:
    changes("first", {"format-version": "1"})
    imported()
    nights(10)
