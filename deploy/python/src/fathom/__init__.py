"""Train and use fathom's recommender and click-through-rate models from Python.

    model = fathom.train(clicks, label="clicked")
    scores = model.predict(new)

The fathom binary does all the work, so the models are those of the command line. The estimators for scikit-learn are in
`fathom.sklearn`.
"""

from ._client import Client
from ._cluster import RemoteJob, launch, submit
from ._command import FathomError, FathomWarning, InputError, version
from ._model import Model, load
from ._training import resume, train, tune

__all__ = [
    "Client",
    "FathomError",
    "FathomWarning",
    "InputError",
    "Model",
    "RemoteJob",
    "launch",
    "load",
    "resume",
    "submit",
    "train",
    "tune",
    "version",
]
