"""Trains on this machine."""

import shutil
import warnings
from collections.abc import Mapping
from typing import Any

from . import _data
from ._command import FathomWarning, InputError, StrPath, flags, run
from ._data import Data, Folder
from ._job import RECIPE_FILE, Label, Recipe, new_folder, prepare
from ._model import RUN, Model
from ._progress import Progress


def train(
    data: Data = None,
    label: Label = None,
    *,
    valid: Data = None,
    test: Data = None,
    settings: Mapping[str, Any] | None = None,
    warm_start: Model | StrPath | None = None,
    workdir: StrPath | None = None,
    progress: bool = True,
    **options: Any,
) -> Model:
    """Train a model, like `fathom init` and `fathom run`.

    Args:
        data: A table of pandas, Polars or Arrow, or paths and URLs.
        label: The column to predict, or a list of them. By default fathom looks for it.
        valid: The validation split. By default it is held out of the data.
        test: The test split, likewise.
        settings: Any settings of the job file, such as {"train.epochs": 3, "model": {"name": "dcnv2"}}.
        warm_start: A model to start from. `Model.update` also takes over its job.
        workdir: A new directory that keeps the job, the logs and the model. By default they are deleted with the Model.
        progress: Whether to show a progress bar in a notebook or on a terminal.
        **options: `types` overrides the types of columns, as in {"zip": "categorical"}. `budget` is a size for the model, such
            as "5%". `job` is a job file or its spec as a dictionary, instead of the guesses of init. `catalog` has the items
            of a retrieval job. All other options are flags of the two commands, such as positive_label="yes" or workers=4.
    """
    if warm_start is not None:
        options["from_"] = warm_start._origin() if isinstance(warm_start, Model) else _data.location(warm_start)
    return _begin("run", workdir, progress, data, label, valid=valid, test=test, settings=settings, **options)


def tune(data: Data = None, label: Label = None, *, workdir: StrPath | None = None, progress: bool = True, **options: Any) -> Model:
    """Search for better settings, like `fathom tune`, and return the best model or ensemble.

    It takes the arguments of `train`, and flags such as time="10m" or trials=20. The trials are in `Model.result`.
    """
    return _begin("tune", workdir, progress, data, label, **options)


def resume(workdir: StrPath, *, progress: bool = True, **options: Any) -> Model:
    """Continue an interrupted or killed `train` or `tune`. Training gives the same model as without the interruption."""
    folder = Folder(workdir)
    recipe = Recipe.read(folder.path)
    if not recipe or not recipe.arguments:
        raise InputError(f"{folder.path} has no training that has begun: start one with fathom.train or fathom.tune")
    if (folder.path / RUN / "result.json").exists() and not options:
        return Model._trained(folder)
    return execute(folder, recipe, progress, **options)


def _begin(command: str, workdir: StrPath | None, progress: bool, data: Data, label: Label, /, **options: Any) -> Model:
    for name in ("follow", "no_export"):
        if options.get(name):
            raise InputError(f"{name} leaves no model to return: use the command line, or fathom.launch for continuous training")
    folder = new_folder(workdir)
    try:
        recipe = prepare(folder.path, data, label, **options)
        recipe.command = command
        return execute(folder, recipe, progress)
    except BaseException as error:
        begun = RUN if isinstance(error, InputError) else RECIPE_FILE
        if not (folder.path / begun).exists():  # there is nothing to resume, so the next call may use the same directory
            for path in list(folder.path.iterdir()):
                shutil.rmtree(path) if path.is_dir() else path.unlink()
        raise


def execute(folder: Folder, recipe: Recipe, progress: bool, **options: Any) -> Model:
    """Run a prepared job, or continue it if it has begun."""
    recipe.write(folder.path)
    directory = folder.path / RUN
    arguments = ["--resume"] if any(directory.glob("*.json")) else recipe.arguments
    try:
        with Progress(progress) as shown:
            run([recipe.command, *arguments, *flags(workdir=directory, output="json", **options)], shown)
    except InputError:
        raise
    except BaseException as error:
        folder.keep()
        error.add_note(f"To continue, call fathom.resume({str(folder.path)!r}). Otherwise delete that directory.")
        raise
    model = Model._trained(folder)
    for text in model.result.get("warnings", []):
        warnings.warn(text, FathomWarning, stacklevel=4)
    return model
