"""A trained model."""

import hashlib
import html
import json
import shutil
import tempfile
import uuid
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pyarrow as pa

from . import _data
from ._command import FathomWarning, InputError, Json, Resident, StrPath, flags, quoted, run
from ._data import Data, Folder
from ._job import Recipe, merged, new_folder, read_json

RUN = "run"  # the working directory of the binary, inside ours
MANIFEST, RESULT, REPORT = "manifest.json", "result.json", "report.html"


class Model:
    """A trained model, from `fathom.train` or `fathom.load`. It can be pickled, and shows its report in a notebook.

    Attributes:
        path: The directory of the artifact, which `fathom serve --model` takes. Use `save` to keep it.
        hash: The model hash, which is the same on the command line and on any cluster.
        spec: The settings of the job, with all defaults. For an ensemble, they are those of its first member.
        result: What the training reported, as in result.json. It is empty if that was not saved with the model.
    """

    def __init__(self, path: Path, records: Path, recipe: Recipe | None = None, folders: Iterable[Folder] = ()) -> None:
        self.path = path
        self._manifest = read_json(path / MANIFEST)["manifest"]
        self.hash: str = self._manifest["state_hash"]
        single = read_json(path / "member-1" / MANIFEST)["manifest"] if "members" in self._manifest else self._manifest
        self.spec: Json = single["spec"]["spec"]
        self.result = read_json(records / RESULT)
        self._records = records  # has the result, the report and the checkpoints
        self._recipe = recipe
        self._folders = list(folders)  # temporary ones must live as long as the model
        self._resident = Resident()
        self._scratch = Folder()
        self._catalog: Folder | None = None
        self._warned = False

    @classmethod
    def _trained(cls, folder: Folder) -> "Model":
        records, recipe = folder.path / RUN, Recipe.read(folder.path)
        if recipe and recipe.command == "tune":
            best = records / "best.yaml"
            recipe = Recipe(best.read_text(encoding="utf-8"), arguments=[str(best)])
        elif recipe and (root := read_json(records / "job.json").get("spec", {}).get("data", {}).get("root")):
            recipe.settings["spec.data.root"] = root  # a copy of the job lies elsewhere
        if not (path := _artifact(records)):
            folder.keep()
            raise InputError(f"{records} has no single model; after a job with several seeds, load each from there with fathom.load")
        return cls(path, records, recipe, [folder])

    @property
    def metrics(self) -> dict[str, Json]:
        """The scores by split, such as metrics["test"]["auc"]."""
        names = {"samples": "samples", "auc": "auc", "gauc": "gauc", "log_loss": "logloss"}  # as in result.json
        return {s["split"]: {names[key]: s[key] for key in s if key in names} | s.get("values", {}) for s in self._manifest["scores"]}

    @property
    def size(self) -> int:
        """The bytes of the tables and the network on disk. A budget also counts the manifest."""
        return sum(file.stat().st_size for file in self.path.rglob("*") if file.is_file() and file.suffix not in (".json", ".html"))

    @contextmanager
    def _exchange(self) -> Iterator[tuple[Path, Path]]:
        """Provide the names of a command's input and output."""
        given, out = (self._scratch.path / f"{uuid.uuid4().hex}{suffix}" for suffix in (".arrow", ""))
        try:
            yield given, out
        except InputError as error:
            raise InputError(str(error).replace(str(given), "the table")) from None
        finally:
            given.unlink(missing_ok=True)
            out.unlink(missing_ok=True)

    def _ask(self, command: str, /, **options: Any) -> None:
        messages = self._resident.run([command, *flags(model=self.path, **options)])
        notices = [line.removeprefix("data: ") for line in messages if line.startswith("data: ")]
        if notices and not self._warned:
            self._warned = True
            warnings.warn("\n".join(notices), FathomWarning, stacklevel=3)

    def predict(self, data: Data, **options: Any) -> Data:
        """Score records, like `fathom predict`. The first call loads the model, and later ones reuse it.

        The result is a Series for pandas and Polars, and otherwise an Arrow array. A model with several tasks or classes
        gives a table, with a column for each. Options are flags that say how to read files, such as delimiter=";".
        """
        job = self.spec["data"]
        labels = {job.get("label"), *(task.get("column") for task in job.get("tasks", []))} - {f.get("column") for f in job["fields"]}
        with self._exchange() as (given, out):
            self._ask("predict", data=_data.files(data, given, labels), out=out, output="arrow", **options)
            table = _data.read(out)
        return _data.like(data, table.select([f.name for f in table.schema if not f.nullable]), aligned=True)  # labels are nullable

    def recommend(
        self, users: Data, catalog: Data, k: int = 10, *, exclude: Iterable[object] = (), rank: "Model | None" = None, **options: Any
    ) -> Data:
        """Find the k best items of a catalog for each user, like `fathom recommend`.

        The result has the columns row (the user's position, from 0), rank (from 1), item (its id as text) and score. `rank` is
        a model that reorders the candidates. Options are flags, such as filter={"genre": ["Drama", "Comedy"]}.
        """
        with self._exchange() as (given, out):
            items = _data.files(catalog, given)
            if given.exists():  # the vectors of a file are computed only once, so equal tables must be one file
                name, folder = f"{hashlib.sha256(given.read_bytes()).hexdigest()}.arrow", self._catalog
                if not folder or not (folder.path / name).exists():
                    self._catalog = folder = Folder()
                    shutil.move(given, folder.path / name)
                items = [str(folder.path / name)]
            options |= {
                "exclude": [quoted(item) for item in ([exclude] if isinstance(exclude, str) else exclude)],
                "rank": rank and rank.path,
            }
            self._ask("recommend", data=_data.files(users, given), catalog=items, top=k, out=out, output="json", **options)
            answers = [json.loads(line)["items"] or [] for line in out.read_bytes().splitlines()]
        rows = [{"row": row, "rank": place, **item} for row, found in enumerate(answers) for place, item in enumerate(found, 1)]
        schema = pa.schema({"row": pa.int64(), "rank": pa.int64(), "item": pa.string(), "score": pa.float32()})
        return _data.like(users, pa.Table.from_pylist(rows, schema))

    def embeddings(self, data: Data, field: str | None = None, *, tower: str | None = None, **options: Any) -> Data:
        """Return the embeddings of the values that a field has in the data, like `fathom embed`.

        The result has a column with the values as text, and the column vector. Values that the model does not know are left out.
        With tower="user" or "item", it has the vector of each record instead.
        """
        with self._exchange() as (given, out):
            self._ask("embed", data=_data.files(data, given), field=field, tower=tower, out=out, output="arrow", **options)
            return _data.like(data, _data.read(out))

    def feature_importance(self, data: Data = None, **options: Any) -> dict[str, float]:
        """Return how much AUC is lost when each feature is shuffled, the most important first.

        Without data, these are the figures of the report, by column. With labelled data, `fathom diagnose` measures each field.
        """
        if data is not None:
            with self._exchange() as (given, _):
                found = json.loads(run(["diagnose", *flags(model=self.path, data=_data.files(data, given), output="json", **options)]))
            losses = {field["name"]: -field["shuffled"]["auc"] for field in found["fields"] if "shuffled" in field}
        else:
            losses = {f["name"]: f["auc_loss"] for f in self.result.get("feature_importance", {}).get("features", [])}
        if not losses:
            raise InputError("the importance of this model's features is not known: give data with labels to measure it")
        return dict(sorted(losses.items(), key=lambda item: -item[1]))

    def _known_recipe(self) -> Recipe:
        if not self._recipe:
            raise InputError("this model was saved without its job: call fathom.train with job=FILE, and warm_start=model to continue")
        return self._recipe

    def _origin(self) -> Path:
        """Return where a warm start finds the most of the model."""
        return self._records if (self._records / "checkpoints").exists() and (self._records / "job.json").exists() else self.path

    def update(self, data: Data, *, valid: Data = None, settings: Mapping[str, Any] | None = None, **options: Any) -> "Model":
        """Continue training on new data, like `fathom run --from`, and return the new model.

        It takes the arguments of `fathom.train`. Without `valid`, a tenth of the data is held out if the model had a validation split.
        """
        from ._training import train

        job = self.spec["data"]
        validated = job.get("valid") or any(job.get("holdout", {}).get(key) for key in ("valid", "valid_from"))
        splits: Json = {"valid": None, "test": None, "holdout": {"valid": 0.1} if validated and valid is None else None}
        settings = merged({"data": splits}, settings)
        return train(data, valid=valid, job=self._known_recipe(), settings=settings, warm_start=self, **options)

    def _again(self, command: str, workdir: StrPath | None, progress: bool, **options: Any) -> "Model":
        from ._training import execute

        recipe = self._known_recipe()
        if not recipe.arguments:
            raise InputError("a saved model lacks its training data: load its working directory, or call fathom.train or fathom.tune")
        settings = merged(recipe.settings, {"budget.serving": options["budget"]} if "budget" in options else {})
        model = execute(new_folder(workdir), Recipe(recipe.text, settings, command, recipe.arguments + flags(**options)), progress)
        model._folders += self._folders
        return model

    def tune(self, *, workdir: StrPath | None = None, progress: bool = True, **options: Any) -> "Model":
        """Search for better settings on this model's data, like `fathom.tune`. Options are flags, such as time="10m"."""
        return self._again("tune", workdir, progress, **options)

    def shrink(self, budget: str | int, *, progress: bool = True) -> "Model":
        """Return a model that fits a size such as "200MB", or whose tables take a share such as "5%".

        This needs the frequencies of the values, which only a job with a budget counts. Any other model is trained once more.
        """
        if not any(self.spec.get("budget", {}).values()) or self._origin() == self.path:
            return self._again("run", None, progress, budget=str(budget))
        folder = Folder()
        run(["export", *flags(checkpoint=self._records / "checkpoints", serving_budget=budget, out=folder.path / "artifact")])
        recipe = self._recipe and replace(self._recipe, settings=merged(self._recipe.settings, {"budget.serving": str(budget)}))
        return Model(folder.path / "artifact", self._records, recipe, [folder, *self._folders])

    def export(self, path: StrPath, *, values: Data = None, data: Data = None, **options: Any) -> None:
        """Write the model to a new directory or URL, like `fathom export --model`.

        Options are its flags. For ONNX, give format="onnx" and the training data as `values`. To quantize, give precision="int8",
        or budget="10%" with labelled `data`.
        """
        with self._exchange() as (given, _), self._exchange() as (known, _):
            options |= {"values": _data.files(values, known), "data": _data.files(data, given)}
            run(["export", *flags(model=self.path, out=_data.location(path), **options)])

    def save(self, path: StrPath) -> None:
        """Copy the artifact to a new directory, with its job, result and report. `fathom.load` and all commands can read it."""
        target = Path(_data.location(path))
        if not target.is_absolute() or target.exists():
            raise InputError(f"cannot save to {path}: name a local directory that does not exist yet, or use export for a URL")
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=".fathom-") as partial:  # a model appears whole or not at all
            copy = shutil.copytree(self.path, Path(partial, "model"))
            if self.result:
                (copy / RESULT).write_text(json.dumps(self.result, indent=1))
            if (self._records / REPORT).exists():
                shutil.copy(self._records / REPORT, copy)
            if self._recipe:
                replace(self._recipe, arguments=[]).write(copy)
            copy.rename(target)

    def log_to_mlflow(self, name: str = "model") -> str:
        """Log the settings, curves, scores, report and model to the active MLflow run or a new one. Return the model's URI."""
        from . import _mlflow

        return _mlflow.log(self, name)

    def close(self) -> None:
        """End the process that holds the model in memory. The next prediction starts it again."""
        self._resident.close()

    def __reduce__(self) -> tuple[Any, ...]:
        with tempfile.TemporaryDirectory() as directory:
            self.save(out := Path(directory, "model"))
            return _unpickle, ({str(file.relative_to(out)): file.read_bytes() for file in sorted(out.rglob("*")) if file.is_file()},)

    def __repr__(self) -> str:
        return (
            f"<fathom.Model {'ensemble' if 'members' in self._manifest else self.spec['model']['name']} {self.hash}, {self.size:,} bytes>"
        )

    def _repr_html_(self) -> str | None:
        if not (self._records / REPORT).exists():
            return None
        page = html.escape((self._records / REPORT).read_text(encoding="utf-8"))
        return f'<iframe title="Training report" sandbox="allow-scripts" style="width:100%;height:40em;border:0" srcdoc="{page}"></iframe>'


def _artifact(directory: Path) -> Path | None:
    return next((path for path in (directory / "ensemble", directory / "artifact", directory) if (path / MANIFEST).exists()), None)


def _unpickle(files: Mapping[str, bytes]) -> Model:
    folder = Folder()
    for name, content in files.items():
        (folder.path / name).parent.mkdir(parents=True, exist_ok=True)
        (folder.path / name).write_bytes(content)
    return Model(folder.path, folder.path, Recipe.read(folder.path), [folder])


def fetch(source: list[str], recipe: Recipe | None = None) -> Model:
    """Have `fathom export` copy a model to this machine."""
    folder = Folder()
    run(["export", *source, f"--out={folder.path / 'artifact'}"])
    return Model(folder.path / "artifact", folder.path, recipe, [folder])


def load(path: StrPath) -> Model:
    """Open a saved model, an artifact, a working directory, or the newest model of a model store. A URL is downloaded."""
    directory = Path(_data.location(path))
    if (directory / RUN / RESULT).exists():
        return Model._trained(Folder(directory))
    if found := _artifact(directory):
        tables = read_json(found / MANIFEST).get("manifest", {}).get("tables", [])
        if not any("layers" in table for table in tables):  # else it shares files with other models of its store
            return Model(found, directory, Recipe.read(directory))
    return fetch(flags(model=_data.location(path)))
