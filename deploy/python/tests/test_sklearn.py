import numpy as np
from sklearn.datasets import load_diabetes, load_iris
from sklearn.impute import SimpleImputer
from sklearn.model_selection import GridSearchCV, cross_val_score
from sklearn.pipeline import make_pipeline
from sklearn.utils.estimator_checks import parametrize_with_checks

from fathom.sklearn import FathomClassifier, FathomRegressor

CANNOT_APPLY = {"check_sample_weight_equivalence_on_dense_data": "repeating a record changes the batches, and a weight does not"}


@parametrize_with_checks([FathomClassifier(), FathomRegressor()], expected_failed_checks=lambda _: CANNOT_APPLY, xfail_strict=True)
def test_estimator_checks(estimator, check):
    check(estimator)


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


def test_weights_count(clicks):
    X, y = clicks[["page"]], clicks.clicked
    model = FathomClassifier(model="lr", epochs=3, learning_rate=0.1, validation_fraction=0)
    assert model.fit(X, y, 1 + 9 * y).predict_proba(X)[:, 1].mean() > model.fit(X, y).predict_proba(X)[:, 1].mean() + 0.1
