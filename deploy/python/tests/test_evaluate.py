import json
import urllib.error
import urllib.request

import numpy as np
import pytest
from conftest import QUICK, serving
from sklearn.metrics import roc_auc_score

import fathom


def test_evaluate_by_segment_and_against_others(model, clicks):
    scores = model.predict(clicks)
    found = model.evaluate(clicks.assign(theirs=-clicks.price.fillna(5)), by="page", against="theirs").set_index(["segment", "metric"])
    on_page = clicks.page == "p3"
    assert found.value["p3", "auc"] == pytest.approx(roc_auc_score(clicks.clicked[on_page], scores[on_page]))
    assert found.difference_low["", "auc"] > 0 and np.isnan(found.other["", "log_loss"])
    same = model.evaluate(clicks, against=model, group="user_id").set_index("metric")
    assert same.difference["ndcg"] == same.difference_high["auc"] == 0
    held_out = model.evaluate(by="page").to_pandas().query("metric == 'auc' and by == 'page'")
    assert held_out.records.sum() == model.metrics["test"]["samples"]

    for data, options, message in (
        (clicks.drop(columns="clicked"), {}, "no labels"),
        (clicks, {"by": "country"}, "no column"),
        (clicks, {"group": "country"}, "no column"),
        (clicks, {"against": "price"}, "a finite score for every record"),
        (clicks, {"against": fathom.train(clicks, "clicked", positive_label="0", settings=QUICK)}, "different labels"),
    ):
        with pytest.raises(fathom.InputError, match=message):
            model.evaluate(data, **options)


def test_explanations_add_up_and_are_those_of_the_server(model, clicks):
    some, background = clicks[1:4], clicks[10:20]
    found = model.explain(some, background=background)
    assert list(found.index) == list(some.index) and list(found.prediction) == list(model.predict(some))
    assert found.drop(columns="prediction").sum(axis=1).tolist() == pytest.approx(
        np.log(found.prediction / (1 - found.prediction)), abs=1e-5
    )
    typical = model.predict(background)
    assert found.base.tolist() == pytest.approx([np.log(typical / (1 - typical)).mean()] * 3, abs=1e-5)

    with serving("--model", model.path) as server:

        def ask(**request):
            with urllib.request.urlopen(f"http://{server['http']}/v1/predict", json.dumps(request).encode()) as answer:
                return json.load(answer)

        records = some.to_dict("records")
        for table, more in (found, {"background": background.to_dict("records")}), (model.explain(some), {}):
            answers = ask(records=records, explain=True, **more)["explanations"]
            assert [np.float32(x["contributions"]["page"]) for x in answers] == list(table["contribution.page"])
            assert [np.float32(x["base"]) for x in answers] == list(table.base)
        with pytest.raises(urllib.error.HTTPError) as refused:
            ask(records=records * 5000, explain=True, background=records * 10)
        assert b"explain takes at most" in refused.value.read()
