"""Trains on this machine."""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from . import _data
from ._command import InputError, StrPath, flags, run
from ._data import Data
from ._folders import Folder
from ._job import Label, Recipe, merged, spelled
from ._model import Model, fetch
from ._running import PUBLICATION, RESULT, RUN, begin, execute


def train(
    data: Data = None,
    label: Label = None,
    *,
    valid: Data = None,
    test: Data = None,
    weight: str | None = None,
    group: str | None = None,
    epochs: int | None = None,
    seed: int | None = None,
    model: str | None = None,
    embedding_dim: int | None = None,
    learning_rate: float | None = None,
    name: str | None = None,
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
        weight: The column of the sample weights. It is not a feature.
        group: The column of the groups within which records are ranked, such as the request. A random holdout keeps them whole.
        epochs: The largest number of passes over the data.
        seed: The random seed of the training.
        model: The network, such as "dcnv2". The default is "deepfm".
        embedding_dim: The number of weights in an embedding.
        learning_rate: Replaces the default optimizer by Adam with this learning rate.
        name: The name of the run in its report and in `fathom runs`: lower-case letters, digits and hyphens.
        settings: Any settings of the job file, such as {"train.epochs": 3, "model": {"name": "dcnv2"}}.
        warm_start: A model to start from. `Model.update` also takes over its job.
        workdir: A new directory that keeps the job, the logs and the model. By default they are deleted with the Model.
        progress: Whether to show a progress bar in a notebook or on a terminal.
        **options: `types` overrides the types of columns, as in {"zip": "categorical"}. `budget` is a size for the model, such
            as "5%". `job` is a job file or its spec as a dictionary, instead of the guesses of init. `catalog` has the items
            of a recommender. `side_tables` are joined to the data: a list of tables, or a dictionary by the columns of the data that
            have their keys, such as {"item_id": items}.
            `events=True` says that the data are an event log, and `columns` names its columns, as in
            {"user": "buyer"}. `clock` names the column with the time of a record. `hidden`, `dropout` and `batch_size` are
            the settings with these names.
            `publish` is a model store that gets the model, and `publish_label` a label such as "canary": see `Model.publish`.
            All other options are flags of the two commands, such as positive_label="yes" or workers=4.
    """
    if isinstance(warm_start, Model):
        options["from_"] = warm_start._origin()
    elif warm_start is not None:
        place = _data.location(warm_start)
        options["from_"] = Path(place, RUN) if Path(place, RUN, RESULT).exists() else place
    options.update(valid=valid, test=test, weight=weight, group=group, epochs=epochs, seed=seed, settings=settings)
    options.update(model=model, embedding_dim=embedding_dim, learning_rate=learning_rate, name=name)
    return Model._trained(begin("run", workdir, progress, data, label, **options))


def tune(data: Data = None, label: Label = None, *, workdir: StrPath | None = None, progress: bool = True, **options: Any) -> Model:
    """Search for better settings, like `fathom tune`, and return the best model or ensemble.

    It takes the arguments of `train`, and flags such as time="10m" or trials=20. The trials are in `Model.result`.
    """
    return Model._trained(begin("tune", workdir, progress, data, label, **options))


def resume(workdir: StrPath, *, progress: bool = True, **options: Any) -> Model:
    """Continue an interrupted or killed `train` or `tune`. Training gives the same model as without the interruption."""
    folder = Folder(workdir)
    recipe = Recipe.read(folder.path)
    if not recipe or not recipe.arguments:
        raise InputError(f"{folder.path} has no training that has begun: start one with fathom.train or fathom.tune")
    if (folder.path / RUN / RESULT).exists() and not (folder.path / RUN / PUBLICATION).exists() and not options:
        return Model._trained(folder)
    return Model._trained(execute(folder, recipe, progress, **options))


def catch_up(
    data: StrPath,
    label: Label = None,
    *,
    workdir: StrPath | None = None,
    types: Mapping[str, str] | None = None,
    settings: Mapping[str, Any] | None = None,
    **options: Any,
) -> Model:
    """Train on the files that are new since the last call, like `fathom run DATA --follow --once`, and return the newest model.

    If files are held back or set aside, it trains on the others, and then raises a FathomError with the code 65 and the reasons.

    Args:
        data: The folder or URL into which the files arrive, or a job file.
        label: The column to predict. By default fathom looks for it.
        workdir: The directory that keeps the job and the models from call to call. The default for a folder is FOLDER-run.
        types: Overrides the types of columns, as in {"zip": "categorical"}.
        settings: Any settings of the job file, as for `train`.
        **options: Flags of the command, such as publish="s3://models/clicks" or keep_models=14. With publish_label="canary" as well,
            the follower keeps a challenger in that store up to date, and returns the challenger.
    """
    if not isinstance(data, str | os.PathLike):
        raise InputError("catch_up follows files: name their folder or a job file, or give a table to Model.update")
    arguments = flags(label=label, type=types, set=spelled(merged(settings)), workdir=workdir and Path(workdir).expanduser(), **options)
    printed = run(["run", "--follow", "--once", "--output=json", *arguments, "--", os.path.expanduser(data)])
    events = [json.loads(line) for line in printed.splitlines()]
    last = events[-1] if events else {}
    if "newest" not in last:
        raise InputError("the follower has no model yet: call catch_up again when a new file is complete")
    return fetch(flags(model=last.get("challenger", last["models"])), Recipe.of_run(Path(last["workdir"])))
