"""Trains on a cluster that runs elsewhere."""

import json
from dataclasses import replace
from typing import Any

from . import _data
from ._command import InputError, Json, StrPath, flags, run
from ._data import Data
from ._job import Label, Recipe, new_folder, prepare
from ._model import Model, fetch
from ._progress import Progress

KUBERNETES = ("namespace", "context", "kubeconfig")
CONNECTION = ("coordinator", "credentials", "insecure", "on", "cluster", *KUBERNETES)


class RemoteJob:
    """A job on a cluster. It goes on when Python is interrupted or ends.

    To find a job again, give its name and the flags that reach its cluster: coordinator and credentials, or on="kubernetes"
    with namespace and cluster. A name of None is the newest job.
    """

    def __init__(self, name: str | None = None, **connection: Any) -> None:
        self.name = name
        self._connection = connection
        self._recipe: Recipe | None = None

    def _arguments(self) -> list[str]:
        return [*([self.name] if self.name else []), *flags(**self._connection)]

    def status(self) -> Json:
        """Return the phase and the progress, like `fathom status -o json`."""
        return dict(json.loads(run(["status", *self._arguments(), "--output=json"])))

    def wait(self, *, progress: bool = True) -> Json:
        """Wait until the job has ended, and return its result. A failed or cancelled job raises FathomError."""
        with Progress(progress) as shown:
            return dict(json.loads(run(["watch", *self._arguments(), "--output=json"], shown)))

    def model(self, *, progress: bool = True) -> Model:
        """Wait for the job, and download its model."""
        result = self.wait(progress=progress)
        model = fetch([result["job"], *flags(**self._connection)], self._recipe and replace(self._recipe, arguments=[]))
        model.result = result
        return model

    def cancel(self) -> None:
        """Cancel the job. Its cluster stays."""
        run(["cancel", self.name or self.status()["job"], *flags(**self._connection)])

    def __repr__(self) -> str:
        return f"fathom.RemoteJob({', '.join([repr(self.name), *(f'{k}={v!r}' for k, v in self._connection.items())])})"


def _in_memory(data: Data, options: Json) -> bool:
    return any(_data.in_memory(table) for table in (data, *map(options.get, ("valid", "test", "catalog"))))


def submit(data: Data = None, label: Label = None, *, workdir: StrPath | None = None, **options: Any) -> RemoteJob:
    """Submit a job to a running cluster, like `fathom submit`.

    It takes the arguments of `train`, and flags such as coordinator and credentials. The workers must be able to read the data.
    Tables in memory are written to `workdir`, which must therefore be on a file system that they share.
    """
    if workdir is None and _in_memory(data, options):
        raise InputError("the cluster cannot read a table in memory: give a path or URL, or a workdir that its workers can read")
    folder = new_folder(workdir)
    recipe = prepare(folder.path, data, label, **options)
    name = json.loads(run(["submit", *recipe.arguments, "--output=json"]))["job"]
    job = RemoteJob(None if options.get("follow") else name, **{flag: options[flag] for flag in CONNECTION if flag in options})
    job._recipe = recipe
    return job


def launch(data: Data = None, label: Label = None, *, name: str, image: str, **options: Any) -> RemoteJob:
    """Start a cluster for a job on Kubernetes, like `fathom launch`, and return once its pods are ready.

    It takes the arguments of `train`, and flags such as namespace, rows, env_secret and publish. `name` names the job and its
    cluster, which stays until `fathom delete NAME`.
    """
    if _in_memory(data, options):
        raise InputError("the pods cannot read a table in memory: write it to an object store, and give its URL")
    folder = new_folder(None)
    recipe = prepare(folder.path, data, label, image=image, **options)
    run(["launch", "--wait=ready", *recipe.arguments, f"--set=metadata.name={json.dumps(name)}"])
    job = RemoteJob(None, on="kubernetes", cluster=name, **{flag: options[flag] for flag in KUBERNETES if flag in options})
    job._recipe = recipe
    return job
