"""PyIceberg writes, and fathom reads by a metadata file and through a REST catalog."""

import json
import os
import re
import threading
import warnings
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from judge import LONG, WORK, clicks, fathom, keeps_its_version, night, refused, same, served
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.expressions import EqualTo, In
from pyiceberg.transforms import IdentityTransform
from pyiceberg.types import LongType, StringType

warnings.simplefilter("ignore")
TOKEN = "a-secret-token"
catalog = SqlCatalog("own", uri=f"sqlite:///{WORK}/catalog.db", warehouse=f"file://{WORK}/warehouse")
catalog.create_namespace("shop")
KEYS = Credentials("made-up-id", "made-up-key", "made-up-session")
# That of S3 Tables has escapes, which a signature must escape again.
PREFIX = "arn%3Aaws%3As3tables%3Aeu-west-1%3A1%3Abucket%2Flake"
loads = []


def signed_rightly(request):
    """botocore signs the request again."""
    names = re.search(r"SignedHeaders=([^,]+)", request.headers["Authorization"])[1].split(";")
    again = AWSRequest("GET", f"http://{request.headers['Host']}{request.path}", {name: request.headers[name] for name in names})
    again.context["timestamp"] = request.headers["X-Amz-Date"]
    signer = SigV4Auth(KEYS, "s3tables", "eu-west-1")
    signature = signer.signature(signer.string_to_sign(again, signer.canonical_request(again)), again)
    return request.headers["Authorization"].endswith(f"Signature={signature}") and "x-amz-security-token" in names


class Routes(BaseHTTPRequestHandler):
    """The two routes of a REST catalog that a reader needs. PyIceberg's own client reads the expected records through them."""

    def do_GET(self):
        table = re.match(rf"/v1/{PREFIX}/namespaces/shop/tables/(\w+)", self.path)
        status, body = 200, {"defaults": {}, "overrides": {"prefix": PREFIX}}
        if self.headers["Authorization"].startswith("AWS4") and not signed_rightly(self):
            status = 403
        elif not self.headers["Authorization"].startswith(("AWS4", f"Bearer {TOKEN}")):
            status = 401
        elif table:
            loads.append(table[1])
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


def signs():
    """The catalog demands signed requests."""
    os.environ["FATHOM_CATALOG_AWS_URI"] = os.environ["FATHOM_CATALOG_OWN_URI"]
    os.environ |= {"FATHOM_CATALOG_AWS_SIGV4": "s3tables", "FATHOM_CATALOG_AWS_WAREHOUSE": "arn:aws:s3tables:a b:bucket/lake"}
    os.environ |= {"AWS_ACCESS_KEY_ID": KEYS.access_key, "AWS_SESSION_TOKEN": KEYS.token, "AWS_REGION": "eu-west-1"}
    os.environ["AWS_SECRET_ACCESS_KEY"] = "another-key"
    refused("a wrong signature", "iceberg://aws/shop.hashed", "403 Forbidden")
    os.environ["AWS_SECRET_ACCESS_KEY"] = KEYS.secret_key
    same("signed requests", "iceberg://aws/shop.hashed", reader.load_table("shop.hashed").scan().to_pandas())


def versions():
    table = catalog.create_table("shop.versions", records(0).schema)
    table.append(records(0, 10_000))
    first = table.current_snapshot().snapshot_id
    table.manage_snapshots().create_tag(first, "first").create_branch(first, "trial").commit()
    table.append(records(5), branch="trial")
    for day in 1, 2, 3:
        table.append(records(day, 10_000))
    with table.update_schema() as schema:
        schema.rename_column("user", "visitor")
    name = "iceberg://own/shop.versions"
    same("a tag", f"{name}?version=first", table.scan(snapshot_id=first).to_pandas())
    same("a branch", f"{name}?version=trial", table.scan().use_ref("trial").to_pandas().rename(columns={"user": "visitor"}))
    loads.clear()
    fathom("run", name, "--label=clicked", "--set=train.epochs=1", "--workers=1", "--page=off", "--workdir=counted")
    assert len(loads) == 2, f"the command and its worker have loaded the table {len(loads)} times"

    def rewrite():
        table.delete(In("visitor", [3, 4, 5]))
        compact(table)
        with table.update_schema() as schema:
            schema.rename_column("item", "product")

    last = table.current_snapshot()

    def expire():
        table.maintenance.expire_snapshots().older_than(datetime.now(UTC)).commit()
        table.io.delete(last.manifest_list)  # PyIceberg leaves the files

    keeps_its_version(name, rewrite, expire)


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
signs()
versions()
if LONG:
    changes("first", {"format-version": "1"})
    imported()
    nights(10)
