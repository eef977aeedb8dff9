import gc

import numpy as np
import pandas as pd
import pytest
from conftest import QUICK

import fathom


def test_side_tables_from_training_to_an_update(clicks, tmp_path):
    facts = clicks.drop(columns="price")
    users = pd.DataFrame({"user_id": range(300), "plan": [f"plan{user % 2}" for user in range(300)]})
    pages = pd.DataFrame({"name": [f"p{page}" for page in range(20)], "section": [f"s{page % 4}" for page in range(20)]})
    joined = facts.merge(users, how="left").merge(pages, how="left", left_on="page", right_on="name").drop(columns="name")
    model = fathom.train(facts, "clicked", side_tables=[users, pages], settings=QUICK)
    assert model.hash == fathom.train(joined, "clicked", settings=QUICK).hash

    want = model.predict(joined).to_numpy()
    np.testing.assert_array_equal(model.predict(facts), want)
    np.testing.assert_array_equal(model.predict(facts[["user_id", "page"]][:3].to_dict("records")), want[:3])
    newer = pages.assign(section="s1")
    np.testing.assert_array_equal(model.predict(facts, catalog=newer), model.predict(joined.assign(section="s1")))
    with pytest.raises(fathom.InputError, match="is repeated"):
        model.predict(facts, catalog=[users, pd.concat([pages, pages])])

    model.save(tmp_path / "model")
    del model  # and with it the files of its tables
    gc.collect()
    updated = fathom.load(tmp_path / "model").update(facts[:1000], side_tables={"page": newer}, fail_on_gate=False)
    np.testing.assert_array_equal(updated.predict(facts), updated.predict(joined.assign(section="s1")))
