"""PyIceberg writes to the REST catalog and the bucket of SeaweedFS, and fathom trains on that table."""

import json
import os
import socket
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pyarrow as pa
from judge import WORK, clicks, keeps_its_version, same
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.expressions import In

ID, SECRET, REGION = "made-up-id", "made-up-secret", "us-east-1"
os.environ |= {"AWS_ACCESS_KEY_ID": ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": REGION, "AWS_DEFAULT_REGION": REGION}


def free_ports(names):
    with ExitStack() as held:
        return {name: held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for name in names}


ports = free_ports([f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")] + ["s3.port.iceberg"])
store, uri = (f"http://127.0.0.1:{ports[name]}" for name in ("s3.port", "s3.port.iceberg"))


def start():
    identity = {"name": "admin", "credentials": [{"accessKey": ID, "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}
    Path("s3.json").write_text(json.dumps({"identities": [identity]}))
    flags = [f"-{name}={port}" for name, port in ports.items()] + [f"-{part}.localSocket={WORK}/{part}.sock" for part in ("filer", "s3")]
    flags += ["-ip=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32", "-s3", "-s3.config=s3.json"]
    with open("weed.log", "w") as log:
        return subprocess.Popen(["weed", "server", f"-dir={WORK}", *flags], stdout=log, stderr=log)


def wait_for_the_catalog():
    deadline = time.monotonic() + 120
    while True:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", ports["s3.port.iceberg"])) == 0:
                return
        assert time.monotonic() < deadline, Path("weed.log").read_text()
        time.sleep(0.2)


def check():
    shell = ["weed", "shell", f"-master=127.0.0.1:{ports['master.port']}.{ports['master.port.grpc']}"]
    subprocess.run(shell, input="s3tables.bucket -create -name warehouse -account admin\n", text=True, check=True, timeout=60)
    signing = {"rest.sigv4-enabled": "true", "rest.signing-name": "s3", "rest.signing-region": REGION}
    catalog = RestCatalog("weed", uri=uri, **signing, **{"s3.endpoint": store, "s3.region": REGION})
    catalog.create_namespace("shop")
    days = [pa.Table.from_pandas(clicks(day, 10_000), preserve_index=False) for day in range(4)]
    table = catalog.create_table("shop.clicks", days[0].schema)
    for day in days:
        table.append(day)

    name = f"iceberg://weed/shop.clicks?endpoint={store}&use_path_style=true"
    os.environ["FATHOM_CATALOG_WEED_URI"] = uri
    same("no login", name, table.scan().to_pandas())
    os.environ["FATHOM_CATALOG_WEED_SIGV4"] = "s3"
    same("signed requests", name, table.scan().to_pandas())

    def expire():
        old = [snapshot for snapshot in table.snapshots() if snapshot != table.current_snapshot()]
        table.maintenance.expire_snapshots().by_ids([snapshot.snapshot_id for snapshot in old]).commit()
        for snapshot in old:  # PyIceberg leaves the files
            table.io.delete(snapshot.manifest_list)

    keeps_its_version(name, lambda: table.delete(In("user", [3, 4, 5])), expire)
    written = [file for workdir in ("undisturbed", "resumed", "stranded") for file in Path(workdir).rglob("*") if file.is_file()]
    assert not [file for file in written if SECRET.encode() in file.read_bytes()]


with start() as weed:
    try:
        wait_for_the_catalog()
        check()
    finally:
        weed.kill()
