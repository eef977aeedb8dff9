from pathlib import Path

import pandas as pd
import pytest
from conftest import QUICK

import fathom

IDLE_SEPARATOR = {"data.fields.page.separator": "|"}


def test_training_passes_on_the_notices_about_the_data(clicks: pd.DataFrame) -> None:
    with pytest.warns(fathom.FathomWarning, match="field page: its separator"):
        fathom.train(clicks, "clicked", settings=QUICK | IDLE_SEPARATOR)


def test_a_follower_passes_on_its_guesses_and_notices(clicks: pd.DataFrame, tmp_path: Path) -> None:
    (days := tmp_path / "days").mkdir()
    clicks.assign(same="x").to_parquet(days / "1.parquet")
    with pytest.warns(fathom.FathomWarning) as told:
        fathom.catch_up(days, "clicked", settings=QUICK | IDLE_SEPARATOR)
    said = "\n".join(str(warning.message) for warning in told)
    assert "left out same" in said
    assert "field page: its separator" in said


def test_an_export_passes_on_its_warnings(model: fathom.Model, tmp_path: Path) -> None:
    with pytest.warns(fathom.FathomWarning, match="only the last counts"):
        model.export(tmp_path / "small", format=["onnx", "artifact"], precision="int8")
