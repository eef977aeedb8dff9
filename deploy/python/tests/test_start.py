import warnings

import pyarrow as pa
import pytest

import fathom


def test_train_takes_the_arguments_of_the_estimators(clicks):
    model = fathom.train(clicks, "clicked", model="fm", embedding_dim=3, learning_rate=0.02, epochs=2, name="first-try")
    assert (model.spec["model"]["name"], model.spec["model"]["embedding_dim"], model.result["job"]) == ("fm", 3, "first-try")
    assert model.spec["train"]["optimizer"]["learning_rate"] == 0.02
    assert model.best_epoch == min(model.validations, key=lambda one: one["logloss"])["epoch"] == model.result["kept_epoch"]
    assert isinstance(fathom.__version__, str)


def test_errors_name_arguments_and_no_flags(clicks):
    with pytest.raises(fathom.InputError, match=r"^unknown argument 'num_leaves'") as error:
        fathom.train(clicks, "clicked", num_leaves=31)
    assert "--" not in str(error.value)
    with pytest.raises(fathom.InputError, match=r'^`types` names the column "--type"'):
        fathom.train(clicks, "clicked", types={"--type": "numeric"})


def test_save_overwrites_only_a_model(model, tmp_path):
    model.save(path := tmp_path / "model")
    with pytest.raises(fathom.InputError, match="overwrite=True"):
        model.save(path)
    model.save(path, overwrite=True)
    assert fathom.load(path).hash == model.hash
    (path / "notes.txt").write_text("mine")
    for other in path, tmp_path:
        with pytest.raises(fathom.InputError, match="not just a saved model"):
            model.save(other, overwrite=True)
    assert (path / "notes.txt").exists()


def outcome(model, data):
    with warnings.catch_warnings(record=True) as seen:
        warnings.simplefilter("always")
        try:
            return model.predict(data), [str(one.message) for one in seen]
        except fathom.InputError as error:
            return str(error), []


@pytest.mark.parametrize(
    ("change", "fast"),
    [
        ({}, True),
        ({"user_id": 7.0, "price": 3}, True),
        ({"user_id": "7", "price": "2.5", "clicked": 1, "other": [1]}, True),
        ({"user_id": 12345, "page": None, "price": None}, True),
        ({"page": True, "price": 1e-7}, True),
        ({"page": " p3 "}, True),
        ({"user_id": 1e17}, False),
        ({"price": float("nan")}, False),
        ({"price": "cheap"}, False),
        ({"page": ["p1", "p2"]}, False),
    ],
)
def test_a_few_records_get_the_scores_and_warnings_of_a_table(model, change, fast):
    record = {"user_id": 7, "page": "p3", "price": 2.5} | change
    for records in [record], [record, {"user_id": None, "page": None}, record]:
        assert outcome(model, records) == outcome(model, pa.Table.from_pylist(records) if fast else tuple(records))
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        assert (model._predict_few([record]) is not None) == fast


def test_one_new_user_is_no_reason_for_a_warning(model):
    _, said = outcome(model, [{"user_id": 12345, "page": "p3", "price": 2.5}])
    assert said == []
