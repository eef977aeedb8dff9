"""Spark writes Parquet folders, in batches and as a stream. Its connectors for Iceberg and Delta Lake are not in conda-forge."""

import os
import shutil
import threading
import time
from pathlib import Path

from judge import WORK, clicks, night, same
from pyspark.sql import SparkSession
from pyspark.sql import functions as F

settings = {
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.sources.partitionColumnTypeInference.enabled": "false",
    "spark.sql.streaming.fileSink.log.compactInterval": "3",
    "spark.hadoop.mapreduce.fileoutputcommitter.algorithm.version": "2",
}
spark = SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()
spark.sparkContext.setLogLevel("OFF")


def frame(day, rows=300):
    return spark.createDataFrame(clicks(day, rows))


def read(folder):
    return spark.read.parquet(folder).drop("time").toPandas()


def batches():
    for day in 0, 1, 1:
        frame(day).repartition(2).write.mode("append").partitionBy("day").parquet("table")
    same("appends", "table", read("table"))
    frame(1, 200).write.mode("overwrite").option("partitionOverwriteMode", "dynamic").partitionBy("day").parquet("table")
    same("an overwrite", "table", read("table"))


def stream():
    def run():
        source = spark.readStream.schema(frame(0).schema).option("maxFilesPerTrigger", 1).parquet("incoming")
        sink = source.writeStream.partitionBy("day").option("checkpointLocation", "state").trigger(availableNow=True)
        sink.format("parquet").start("sink").awaitTermination()

    for day in range(5):
        frame(day).coalesce(1).write.mode("append").parquet("incoming")
    run()
    # The state is now that of a crash between the files of the last batch and its commit.
    for folder in "sink/_spark_metadata", "state/commits":
        Path(folder, "4").unlink()
        Path(folder, ".4.crc").unlink()
    same("a stream that has died", "sink", read("sink"))
    run()
    expected = read("sink")
    assert len(expected) == 1500 and len(list(Path("sink").glob("*/*.parquet"))) == 6
    same("the stream after its restart", "sink", expected)
    same("a pattern in it", "sink/day=*/*.parquet", expected)


def write_day(day, hold=None):
    def slowly(part):
        while hold and part == 5 and hold.exists():
            time.sleep(0.1)
        return True

    rows = frame(day, 1600).drop("day").repartition(8).withColumn("part", F.spark_partition_id())
    rows = rows.where(F.udf(slowly, "boolean").asNondeterministic()("part")) if hold else rows
    rows.drop("part").write.mode("overwrite").parquet(f"days/dt={clicks(day)['day'][0]}")


def follow():
    return night("days", "follower", "--type=id=drop", "--set=train.epochs=1")


def unfinished_day():
    for day in range(4):
        write_day(day)
    before = follow()["newest"]
    hold, folder = WORK / "hold", Path("days/dt=2026-03-05")
    hold.touch()
    job = threading.Thread(target=write_day, args=(4, hold))
    job.start()
    while job.is_alive() and len(list(folder.glob("*.parquet"))) < 5:
        time.sleep(0.1)
    shutil.copytree(folder, "killed")
    waiting = follow()
    hold.unlink()
    job.join()
    assert waiting["newest"] == before and len(waiting["growing"]) == 6, waiting
    assert follow()["newest_day"].startswith("2026-03-05")
    print("a follower has waited for the commit")

    shutil.move("killed", "days/dt=2026-03-06")
    for file in Path("days/dt=2026-03-06").glob("*.parquet"):
        file.unlink()
    for path in Path("days/dt=2026-03-06").glob("**/*"):
        os.utime(path, (time.time() - 25 * 3600,) * 2)
    assert follow()["abandoned"] == ["days/dt=2026-03-06/_temporary"]
    print("a follower has named a job that died a day ago")


batches()
stream()
unfinished_day()
