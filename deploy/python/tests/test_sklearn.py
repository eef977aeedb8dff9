import numpy as np
import pandas as pd
import pytest
from scipy import sparse
from sklearn.base import clone
from sklearn.datasets import load_diabetes, load_iris
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GridSearchCV, cross_val_score
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder
from sklearn.utils.estimator_checks import parametrize_with_checks

from fathom._draft import inputs
from fathom.sklearn import FathomClassifier, FathomRegressor

CANNOT_APPLY = {
    f"check_sample_weight_equivalence_on_{kind}_data": "repeating a record changes the batches, and a weight does not"
    for kind in ("dense", "sparse")
}
# The other checks are about the interface, for which a short training is enough.
JUDGE_ACCURACY = {"check_classifiers_train", "check_regressors_train", "check_classifiers_classes", "check_class_weight_classifiers"}


@parametrize_with_checks([FathomClassifier(), FathomRegressor()], expected_failed_checks=lambda _: CANNOT_APPLY, xfail_strict=True)
def test_estimator_checks(estimator, check):
    check(estimator if check.func.__name__ in JUDGE_ACCURACY else clone(estimator).set_params(epochs=2))


def test_grid_search_on_raw_columns(clicks):
    X, y = clicks.drop(columns="clicked"), np.where(clicks.clicked, "yes", "no")
    search = GridSearchCV(
        FathomClassifier(epochs=3, learning_rate=0.1), {"model": ["lr", "fm"]}, scoring="roc_auc", cv=2, n_jobs=2, error_score="raise"
    )
    assert search.fit(X, y).best_score_ > 0.8 and set(search.predict(X)) == {"yes", "no"}
    assert search.best_estimator_.model_.spec["model"]["name"] == search.best_params_["model"]


def test_pipelines_on_real_tables():
    assert cross_val_score(make_pipeline(SimpleImputer(), FathomClassifier()), *load_iris(return_X_y=True), cv=3).mean() > 0.9
    assert cross_val_score(make_pipeline(SimpleImputer(), FathomRegressor()), *load_diabetes(return_X_y=True), cv=3).mean() > 0.3


@pytest.mark.filterwarnings("error:(?s).*fathom_weight:fathom.FathomWarning")
def test_weights_count(clicks):
    X, y = clicks[["page"]], clicks.clicked
    model = FathomClassifier(model="lr", epochs=3, learning_rate=0.1, validation_fraction=0)
    assert model.fit(X, y, 1 + 9 * y).predict_proba(X)[:, 1].mean() > model.fit(X, y).predict_proba(X)[:, 1].mean() + 0.1


def test_no_column_is_left_out_and_dtypes_count():
    random, n = np.random.default_rng(0), 1200
    kind = random.choice(list("abcdef"), n)
    numbers = {"row": range(n), "one": 1, "shop_id": random.integers(20, size=n), "time": pd.date_range("2024", periods=n, freq="min")}
    others = {"copy": kind, "none": None, "key": [f"k{i}" for i in range(n)], "age": random.integers(90, size=n).astype(str)}
    X, y = pd.DataFrame({"two\nlines": kind, **numbers, **others}), kind < "d"
    fitted = FathomClassifier().fit(X[:1000], y[:1000])
    types = {name: fields[0]["type"] for name, fields in inputs(fitted.model_.spec).items()}
    assert types == dict.fromkeys(numbers, "numeric") | dict.fromkeys(["x0", *others], "categorical")
    assert fitted.score(X[1000:], y[1000:]) > 0.95 and FathomClassifier().fit(X[["copy"]], y).score(X[["copy"]], y) == 1


def test_eval_set_and_class_weight(clicks):
    X, y = clicks[["page", "price"]], np.where(clicks.clicked, "None", "")
    first, valid = (X[:4000], y[:4000]), (X[4000:], y[4000:])
    fitted = FathomClassifier(epochs=2, class_weight={"None": 4}).fit(*first, eval_set=[valid, first])
    assert {split: scores["samples"] for split, scores in fitted.model_.metrics.items()} == {"valid": 1000}
    weights = 1 + 3 * clicks.clicked
    same = FathomClassifier(epochs=2).fit(*first, weights[:4000], eval_set=valid, eval_sample_weight=[weights[4000:]])
    assert np.array_equal(fitted.predict_proba(X), same.predict_proba(X))
    assert "final_stage" not in fitted.model_.result  # which would train on the eval_set
    with pytest.raises(ValueError, match="classes that y lacks"):
        same.fit(*first, eval_set=[(X[:1], ["new"])])
    with pytest.raises(ValueError, match="keys are among"):
        FathomClassifier(class_weight={1: 4}).fit(X, y)


@pytest.mark.parametrize("rows", [300, 1500])
def test_feature_importances_with_and_without_validation(rows):
    X = np.random.default_rng(0).normal(size=(rows, 3))
    value = X @ [1, 0, 2]
    names = np.array(["None", "", "NA", "a,b"])[np.digitize(value, [-1.5, 0, 1.5])]
    for estimator, y in ((FathomRegressor(), value), (FathomClassifier(), names)):
        shares = estimator.fit(X, y).feature_importances_
        assert shares.argsort().tolist() == [1, 0, 2] and shares.sum() == pytest.approx(1) and estimator.score(X, y) > 0.8


def test_balanced_classes_agree_with_a_logistic_regression():
    random = np.random.default_rng(0)
    X = random.normal(size=(5000, 2))
    y = X[:, 0] + random.logistic(size=5000) > 2.5
    ours = FathomClassifier(class_weight="balanced", validation_fraction=0.4).fit(X, y)  # the calibration needs enough positives
    theirs = LogisticRegression(class_weight="balanced").fit(X, y)
    assert np.abs(ours.predict_proba(X) - theirs.predict_proba(X)).mean() < 0.1


def test_a_wide_sparse_matrix_stays_sparse_and_its_categories_interact():
    random, n = np.random.default_rng(0), 6000
    user, item, price = random.integers(40, size=n), random.integers(60, size=n), random.uniform(0, 1e4, n)
    y = (user % 2 == item % 2) & (price < 8000)
    hot = OneHotEncoder().fit_transform(np.column_stack([user, item]))
    X = sparse.hstack([hot, price[:, None], sparse.csr_array((n, 200_000))], format="csr")  # 10 GB as an array
    fitted = FathomClassifier().fit(X[:5000], y[:5000])
    assert list(inputs(fitted.model_.spec)) == ["x100", "x0_to_x39", "x40_to_x200100"]
    assert fitted.score(X[5000:], y[5000:]) > 0.88
    assert fitted.feature_importances_.shape == (X.shape[1],) and fitted.feature_importances_[:101].sum() == pytest.approx(1)
    assert 1 / (1 + np.exp(-fitted.decision_function(X[:50]))) == pytest.approx(fitted.predict_proba(X[:50].tocoo())[:, 1])


def test_the_words_of_texts_share_few_fields():
    X = sparse.random_array((1500, 200), density=0.1, format="csr", rng=0)
    y = X @ np.random.default_rng(0).normal(size=200)
    fitted = FathomRegressor(model="lr").fit(X[:1200], y[:1200])
    assert len(inputs(fitted.model_.spec)) <= 64 and fitted.score(X[1200:], y[1200:]) > 0.6
    assert np.array_equal(fitted.predict(X[:9]), fitted.predict(X[:9].toarray()))
