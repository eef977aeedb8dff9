import json
from pathlib import Path

import pandas as pd
import pytest
from conftest import cli

import fathom


def test_a_run_of_the_shell_is_updated_as_in_the_shell(clicks: pd.DataFrame, tmp_path: Path) -> None:
    clicks[:2500].to_csv(first := tmp_path / "first.csv", index=False)
    clicks[2500:].to_csv(today := tmp_path / "today.csv", index=False)
    cli("run", first, "--workdir", tmp_path / "run", "--set=train.epochs=2", "--set=model.name=fm", "-o", "json")
    want = json.loads(cli("run", today, "--from", tmp_path / "run", "--workdir", tmp_path / "next", "-o", "json"))["model_hash"]
    updated = fathom.load(tmp_path / "run").update(today)
    assert updated.hash == want
    with pytest.raises(fathom.FathomError, match="(?s)failed the publishing gate.*label rate") as raised:
        updated.update(clicks.assign(clicked=0), workdir=tmp_path / "held")
    assert raised.value.code == 65 and (tmp_path / "held/run/report.html").exists()
    with pytest.raises(fathom.FathomError):
        fathom.load(tmp_path / "held")
    assert not updated.update(clicks.assign(clicked=0), fail_on_gate=False).result["gate"]["passed"]


def test_catch_up_returns_the_newest_model_or_says_what_is_stuck(clicks: pd.DataFrame, tmp_path: Path) -> None:
    (folder := tmp_path / "clicks").mkdir()
    settings = {"model.name": "lr", "train.epochs": 1}
    clicks[:2500].to_csv(folder / "1.csv", index=False)
    model = fathom.catch_up(folder, "clicked", settings=settings)
    assert model.spec["model"]["name"] == "lr"
    clicks[2500:].assign(clicked=0).to_csv(folder / "2.csv", index=False)
    with pytest.raises(fathom.FathomError, match=r"2\.csv: its label rate") as raised:
        fathom.catch_up(folder, "clicked", settings=settings)
    assert raised.value.code == 65
    assert fathom.load(tmp_path / "clicks-run").hash == model.hash


def test_a_model_is_published_during_or_after_its_training(clicks: pd.DataFrame, tmp_path: Path) -> None:
    store = tmp_path / "models"
    first = fathom.train(clicks[:2500], "clicked", model="lr", epochs=1, publish=store)
    second = first.update(clicks[2500:])
    assert second.publish(store, label="canary") == "000002"
    assert (fathom.load(store).hash, fathom.load(store / "canary").hash) == (first.hash, second.hash)
    with pytest.raises(fathom.FathomError, match="(?s)failed the publishing gate.*not published") as raised:
        fathom.train(clicks.assign(clicked=1 - clicks["clicked"]), "clicked", model="lr", epochs=1, publish=store)
    assert raised.value.code == 65
    with pytest.raises(fathom.InputError, match="needs the run"):
        fathom.load(store).publish(tmp_path / "other")
