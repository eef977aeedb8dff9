from pathlib import Path

import pandas as pd

import fathom


def test_a_file_url_may_have_one_slash(model: fathom.Model, clicks: pd.DataFrame, tmp_path: Path) -> None:
    """Hadoop and Iceberg spell local files in this way."""
    file = tmp_path / "clicks.parquet"
    clicks[:50].drop(columns="clicked").to_parquet(file, index=False)
    assert list(model.predict(f"file:{file}")) == list(model.predict(file))
