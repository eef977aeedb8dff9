"""Train and use fathom's recommender and click-through-rate models from Python.

    model = fathom.train(clicks, label="clicked")
    scores = model.predict(new)

The fathom binary does all the work, so the models are those of the command line. The estimators for scikit-learn are in
`fathom.sklearn`.
"""

from importlib import metadata as _metadata

from ._client import Client
from ._cluster import RemoteJob, launch, submit
from ._command import FathomError, FathomWarning, InputError, version
from ._model import Model, load
from ._training import catch_up, resume, train, tune

__all__ = [
    "Client",
    "FathomError",
    "FathomWarning",
    "InputError",
    "Model",
    "RemoteJob",
    "catch_up",
    "launch",
    "load",
    "resume",
    "submit",
    "train",
    "tune",
    "version",
]


def __getattr__(name: str) -> str:
    """Provide `__version__`, which is that of the package, or of the binary if the package is not installed."""
    if name != "__version__":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    try:
        return _metadata.version("fathom-train")
    except _metadata.PackageNotFoundError:
        return version()
