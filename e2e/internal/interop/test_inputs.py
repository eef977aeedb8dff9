"""Files and columns as other tools write them keep their meaning."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import duckdb
import numpy as np
import pandas as pd
import pytest

QUICK = ("--page=off", "--set=train.epochs=2")


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def said(*args):
    done = subprocess.run([os.environ["FATHOM"], *args], capture_output=True, text=True, check=False)
    return done.returncode, " ".join((done.stderr + done.stdout).split())


def clicks(n=1500):
    rng = np.random.default_rng(1)
    vectors = rng.normal(size=(n, 8)).round(3)
    table = pd.DataFrame({"shop": rng.choice(list("abcde"), n), "price": rng.uniform(1, 100, n).round(2), "title_emb": list(vectors)})
    return table.assign(label=(rng.logistic(size=n) < vectors[:, 0] - table["price"] / 50).astype(int))


def test_scoring_names_numbers_and_vectors_that_differ_from_training(fathom):
    table = clicks()
    table.at[7, "title_emb"] = np.full(8, np.nan)  # one odd value drops no column
    table.to_parquet("first.parquet")
    fathom("run", "first.parquet", "--workdir=model", *QUICK)
    changes = {
        "": {},
        "field price is missing": {"price": np.nan},
        "field price differs": {"price": table["price"] * 100},
        "dense input title_emb is missing": {"title_emb": None},
        "dense input title_emb differs": {"title_emb": table["title_emb"] * 20},
    }
    for wanted, columns in changes.items():
        table.assign(**columns).to_csv("later.csv", index=False)
        for command in ["predict", "--out=scores.csv"], ["evaluate"]:
            status, text = said(*command, "--model=model", "--data=later.csv")
            refused = command[0] == "predict" and wanted.endswith("is missing")
            named = "".join(re.findall(r"(?:field|dense input) \w+ (?:is missing|differs)", text))
            assert (status, named) == (64 if refused else 0, wanted), text


def test_tags_have_one_score_however_they_are_written(fathom):
    rng = np.random.default_rng(1)
    maps = [{f"t{k}": round(rng.random(), 3) for k in rng.choice(40, 4, replace=False)} for _ in range(1500)]
    table = pd.DataFrame({"tags": maps, "label": [int(rng.logistic() < 5 * tags.get("t1", 0)) for tags in maps]})
    bars = table.assign(tags=["|".join(f"{tag}:{weight}" for tag, weight in tags.items()) for tags in maps])
    bars.to_csv("bars.csv", index=False)
    bars.to_csv("windows.csv", index=False, sep=";", lineterminator="\r\n", encoding="utf-16")
    bars.assign(tags=bars["tags"].str.replace(".", ",")).to_csv("commas.csv", index=False, sep=";")
    table.to_csv("pandas.csv", index=False)
    table.to_json("objects.jsonl", orient="records", lines=True)
    for name in "duck.csv", "duck.parquet":
        duckdb.sql(f"COPY (FROM read_json('objects.jsonl', columns={{tags: 'MAP(TEXT, DOUBLE)', label: 'INT'}})) TO '{name}'")
    fathom("run", "bars.csv", "--workdir=model", *QUICK)
    files = "bars.csv", "windows.csv", "pandas.csv", "objects.jsonl", "duck.csv", "duck.parquet"
    assert len({fathom("predict", "--model=model", f"--data={name}", output=None) for name in files}) == 1
    status, text = said("predict", "--model=model", "--data=commas.csv")
    assert status != 0 and "decimal points" in text
    assert "decimal commas" in said("init", "commas.csv")[1]


def test_weights_and_queries_beside_a_file(fathom):
    rng = np.random.default_rng(1)
    x = rng.random(9000).round(3)  # more than one block of records
    grades = rng.binomial(3, x)
    Path("rank.train").write_text(
        "".join(f"{y} 1:{100 * one:.1f} {2 + i % 5}:1\n" for i, (y, one) in enumerate(zip(grades, x, strict=True)))
    )
    Path("rank.train.query").write_text("9\r\n" * 1000)
    for number, weights in enumerate([1 + 9 * (grades == 0), 1 + 9 * (grades == 3)]):  # no cache may keep the first ones
        np.savetxt("rank.train.weight", weights)
        result = fathom("run", "rank.train", f"--workdir=model{number}", *QUICK)
        assert result["splits"]["valid"] % 9 == result["splits"]["test"] % 9 == 0
        fathom("predict", f"--model=model{number}", "--data=rank.train", "--out=scores.csv", output=None)
        level = np.average(pd.read_csv("scores.csv").iloc[:, 0], weights=weights)
        assert level == pytest.approx(np.average(grades, weights=weights), abs=0.1)
    np.savetxt("rank.train.weight", weights[1:])
    status, text = said("run", "rank.train", "--workdir=short", *QUICK)
    assert status != 0 and "exactly the 9000 records" in text


def test_headers_with_numbers_and_late_fields():
    table = clicks()
    vectors = pd.DataFrame(table["title_emb"].tolist())
    vectors.assign(label=table["label"]).to_csv("named.csv", index=False)
    pd.concat([vectors, table["label"].rename(8)], axis=1).to_csv("counted.csv", index=False)
    pd.concat([vectors, table["label"]], axis=1).to_csv("none.csv", index=False, header=False)
    Path("late.ffm").write_text("".join(f"{i % 2} 0:{i % 7}:1" + " 5:9:1" * (i == 29_990) + "\n" for i in range(30_000)))
    for name in "named.csv", "counted.csv", "none.csv", "late.ffm":
        assert said("init", name, f"--out={name}.yaml")[0] == 0
        assert ("header: false" in Path(f"{name}.yaml").read_text()) == (name == "none.csv")
    assert 'column: "5"' in Path("late.ffm.yaml").read_text()


def test_the_conversion_of_vowpal_wabbit_keeps_all_weights():
    lines = "-1 10 7|u:2 a a b:0.5 | c\n\n1 'tag |u a\n"
    Path("log.vw").write_text(lines)
    code = re.search(r'python -c "(.*)" < FILE', said("init", "log.vw")[1])[1]
    converted = subprocess.run([sys.executable, "-c", code], input=lines, capture_output=True, text=True, check=True).stdout
    assert [json.loads(line) for line in converted.splitlines()] == [
        {"label": -1, "sample_weight": 10, "u": {"a": 4, "b": 1}, "features": {"c": 1}},
        {"label": 1, "sample_weight": 1, "u": {"a": 1}},
    ]


def test_short_lived_items_get_a_warning_and_the_query_of_the_manual_sees_only_the_past(fathom):
    rng = np.random.default_rng(1)
    seconds = np.sort(rng.integers(10 * 86400, size=6000)).repeat(2)
    item = (seconds / 86400 * 20 + rng.uniform(0, 15, len(seconds))).astype(int)
    label = (rng.logistic(size=len(item)) < rng.normal(0, 1.5, 300)[item]).astype(int)
    time = pd.Timestamp("2026-03-02") + pd.to_timedelta(seconds, "s")
    log = pd.DataFrame({"time": time, "item": [f"i{i}" for i in item], "site": rng.choice(list("abc"), len(item)), "label": label})
    log.to_parquet("log.parquet")
    assert any("item is important" in warning for warning in fathom("run", "log.parquet", "--workdir=model", *QUICK)["warnings"])
    log["user"] = rng.integers(20, size=len(log))
    log.to_parquet("log.parquet")
    duckdb.sql((Path(__file__).parents[3] / "docs/new-items.md").read_text().split("```sql")[1].split("```")[0])
    for row in pd.read_parquet("past.parquet")[::60].itertuples():
        for column in "item", "user":
            own = log[log[column] == getattr(row, column)]
            ago = (row.time - own["time"]).dt.total_seconds()
            labels = own["label"][ago.between(300, 86400)]
            wanted = ago.max(), ago.between(1, 3600).sum(), (labels.sum() + 1) / (len(labels) + 10)
            assert [getattr(row, f"{column}_{name}") for name in ("age", "count", "click_rate")] == pytest.approx(wanted)
        labels = log["label"][(row.time - log["time"]).dt.total_seconds().between(300, 3600)]
        assert row.log_click_rate == pytest.approx((labels.sum() + 1) / (len(labels) + 10))
