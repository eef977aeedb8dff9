"""A trained model."""

import csv
import hashlib
import html
import json
import os
import re
import shutil
import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq

from . import _data
from ._command import FathomError, InputError, Json, StrPath, flags, quoted, run, warn, warnings_in
from ._data import Data
from ._draft import inputs
from ._folders import Folder, Snapshot, Watched
from ._job import RECIPE_FILE, Recipe, merged, new_folder, plain, read_json
from ._resident import Resident
from ._running import REPORT, RESULT, RUN, begin, execute

MANIFEST = "manifest.json"
ATTEMPTS = 3
PUBLISHING = ("--publish", "--force-publish", "--keep-models")  # flags of run that tune lacks
SHORT_JOB = "data: {}\n"  # with --from, it stands for the job of that run


class Model:
    """A trained model, from `fathom.train` or `fathom.load`. It can be pickled, and shows its report in a notebook.

    Attributes:
        hash: The model hash, which is the same on the command line and on any cluster.
        spec: The settings of the job, with all defaults. For an ensemble, they are those of its first member.
        result: What the training reported, as in result.json. It is empty if that was not saved with the model.
    """

    def __init__(self, path: Path, records: Path, recipe: Recipe | None = None, folders: Iterable[Folder] = ()) -> None:
        self._folders = list(folders)  # temporary ones must live as long as the model; the first has the artifact
        self._source = Watched(path)
        self._snapshot = Snapshot(self._source, next(iter(self._folders), None))
        path = self._snapshot.directory()
        self._manifest = read_json(path / MANIFEST)["manifest"]
        self.hash: str = self._manifest["state_hash"]
        single = read_json(path / "member-1" / MANIFEST)["manifest"] if "members" in self._manifest else self._manifest
        self.spec: Json = single["spec"]["spec"]
        self._keys = [table.get("column") or table["key"] for table in self.spec["data"].get("side_tables", [])]
        self._columns = list(dict.fromkeys([*inputs(self.spec), *self._keys]))
        self.result = read_json(records / RESULT)
        self._report = (records / REPORT).read_text(encoding="utf-8") if (records / REPORT).exists() else None
        # The training data and the checkpoints are too large to copy. They are used only while they are those of this model.
        self._run = Watched(records / RESULT)
        self._checkpoints = (
            Watched(records / "checkpoints") if (records / "checkpoints").exists() and (records / "job.json").exists() else None
        )
        self._has_workdir = any((records / name).exists() for name in ("job.json", "tuning.json"))
        self._of_shell = recipe is None and self._has_workdir
        self._recipe = Recipe.of_run(records) if self._of_shell else recipe
        self._resident = Resident()
        self._catalogs: dict[str, Folder] = {}  # the tables in memory that the last call has given, by their checksums
        if not self._source.intact():
            raise FathomError(f"{self._source.path} has changed while it was being loaded: load it again")

    @classmethod
    def _trained(cls, folder: Folder) -> "Model":
        records, recipe = folder.path / RUN, Recipe.read(folder.path)
        if recipe and recipe.command == "tune":
            best = records / "best.yaml"
            recipe = Recipe(best.read_text(encoding="utf-8"), arguments=[str(best)], dtypes=recipe.dtypes)
        elif recipe and recipe.text == SHORT_JOB:  # the run has the whole job
            recipe = None
        elif recipe and (root := read_json(records / "job.json").get("spec", {}).get("data", {}).get("root")):
            recipe.settings["spec.data.root"] = root  # a copy of the job lies elsewhere
        if not (path := _artifact(records)):
            folder.keep()
            raise InputError(f"{records} has no single model; after a job with several seeds, load each from there with fathom.load")
        return cls(path, records, recipe, [folder])

    @property
    def path(self) -> Path:
        """A directory with the artifact, which `fathom serve --model` takes. It may be temporary, so use `save` to keep it."""
        return self._source.path if self._source.intact() else self._snapshot.directory()

    @property
    def metrics(self) -> dict[str, Json]:
        """The scores by split, such as metrics["test"]["auc"]. Those of records that the final stage has trained on are from before it.

        For an event log, metrics["test"]["recall@10"] is that of the served lists on the held-out events, as in the report.
        With a serving budget, they are the scores of the small model, and result["full_model_metrics"] has the full model's.
        """
        names = {"samples": "samples", "auc": "auc", "gauc": "gauc", "log_loss": "logloss"}  # as in result.json
        scores = [*self._manifest.get("measured_scores", []), *self._manifest["scores"]]
        by_split = {s["split"]: {names[key]: s[key] for key in s if key in names} | s.get("values", {}) for s in scores}
        if "full_model_metrics" in self.result and self.result["model_hash"] == self.hash:  # the manifest has one split at most
            for split, q in self.result["metrics"].items():
                by_split[split] = {key: q[key] for key in names.values() if q.get(key) is not None} | q.get("values", {})
        if (lists := self.result.get("recommender", {})).get("events") and lists["methods"][0]["method"] == "model":
            served, k = lists["methods"][0], lists["k"]
            by_split["test"] = {"samples": lists["events"], f"recall@{k}": served["recall"], f"ndcg@{k}": served["ndcg"]}
        return by_split

    @property
    def validations(self) -> list[Json]:
        """The validation curve, with the epoch, the step and the metrics of each validation. `pandas.DataFrame` makes a table of it."""
        curve = [({"epoch": e["epoch"], "step": e["step"]}, e.get("valid", {})) for e in self.result.get("epochs", [])]
        return [at | {name: value for name, value in q.items() if name != "values"} | q.get("values", {}) for at, q in curve]

    @property
    def best_epoch(self) -> int | None:
        """The epoch whose model was kept, counted from 1. It is None without validations, or if the result was not saved."""
        best = [e["epoch"] for e in self.result.get("epochs", []) if e.get("best") or not self.spec["train"].get("restore_best")]
        return int(best[-1]) if best else None

    @property
    def size(self) -> int:
        """The bytes of the tables and the network on disk. A budget also counts the manifest."""
        return sum(file.stat().st_size for file in self.path.rglob("*") if file.is_file() and file.suffix not in (".json", ".html"))

    @contextmanager
    def _exchange(self) -> Iterator[tuple[Path, Path]]:
        """Provide the names of a command's input and output."""
        with Folder() as scratch:
            try:
                yield (given := scratch / "table.arrow"), scratch / "out"
            except InputError as error:
                raise InputError(str(error).replace(str(given), "the table")) from None

    def _location(self, command: str, data: Data) -> Path:
        """Return the model's directory. To evaluate a split, that is the run's, which has the model from before the final stage."""
        whole = self._checkpoints and self._checkpoints.intact() and self._run.intact()
        if command == "evaluate" and data is None and whole and self._source.path.parent == self._run.path.parent:
            return self._run.path.parent
        return self._snapshot.directory()

    def _ask(
        self,
        command: str,
        data: Data,
        /,
        *,
        without: Collection[str] = (),
        others: Mapping[str, "Model | None"] | None = None,
        quiet: bool = False,
        **options: Any,
    ) -> pa.Table:
        """Run a command on files or an Arrow table, and return its output. `others` has further models by their flags."""
        models = {"model": self} | {flag: model for flag, model in (others or {}).items() if model}
        if empty := isinstance(data, pa.Table) and not len(data):  # a record without values tells the columns of the result
            names = [*data.column_names, *(name for model in models.values() for name in inputs(model.spec))]
            data = pa.table(dict.fromkeys(names, pa.nulls(1, pa.string())))
        if "catalog" in options:
            options["catalog"] = self._catalog_files(options["catalog"])
        if data is not None:
            options.setdefault("root", os.sep)  # all paths are absolute, and the current directory may have been deleted
        for attempt in range(1, ATTEMPTS + 1):  # temporary files may be deleted during this very call
            with suppress(FileNotFoundError) if attempt < ATTEMPTS else nullcontext(), self._exchange() as (given, out):
                paths = {flag: model._location(command, data) for flag, model in models.items()}
                arguments = flags(data=_data.files(data, given, without), out=out, **paths, **options)
                try:
                    messages = self._resident.run([command, *arguments], paths.values())
                except FathomError:
                    moved = any(paths[flag] != model._location(command, data) for flag, model in models.items())
                    if attempt < ATTEMPTS and (moved or not (given if isinstance(data, pa.Table) else out.parent).exists()):
                        continue
                    raise
                table = {"recommend": _recommended, "evaluate": _evaluated}.get(command, _data.read)(out)
                break
        if not (empty or quiet):
            for text in warnings_in(messages):
                warn(text.replace(str(given), "the table"))
        return table.slice(0, 0) if empty else table

    def _catalog_files(self, catalog: Data) -> list[str]:
        """Return the files of a table or of a list of tables. A file is read only once, so equal tables in memory must be one file."""
        several = isinstance(catalog, list | tuple) and not any(isinstance(table, Mapping) for table in catalog)
        files, kept = [], {}
        for table in catalog if several else [catalog]:
            with self._exchange() as (given, _):
                named = _data.files(table, given)
                if given.exists():
                    name = f"{hashlib.sha256(given.read_bytes()).hexdigest()}.arrow"
                    folder = self._catalogs.get(name)
                    if not folder or not (folder.path / name).exists():
                        folder = Folder()
                        shutil.move(given, folder.path / name)
                    kept[name] = folder
                    named = [str(folder.path / name)]
            files += named
        self._catalogs = kept or self._catalogs
        return files

    def evaluate(
        self, data: Data = None, *, by: str | Iterable[str] = (), against: "Model | str | Iterable[str] | None" = None, **options: Any
    ) -> Data:
        """Measure the model on labelled records, like `fathom evaluate`. Without data, it takes the test split of the training.

        If a final stage has trained on that split, it measures the model from before that stage, which only the run's directory has.

        The result has a row for each task, segment and metric, with the value and the ends of its 95 % confidence interval, low and
        high. `by` names columns whose values are measured apart. `against` is a second model, or the column with the scores of
        another program, and adds the paired difference. Options are flags, such as group="request" or threshold=[0.1, 0.3].
        """
        self._check_keys(data)
        other = against if isinstance(against, Model) else None
        if against is not None and not isinstance(against, Model):
            options["against_column"] = [against] if isinstance(against, str) else list(against)
        if data is None:
            options.setdefault("split", "test")
            options.setdefault("root", read_json(self._run.path.parent / "job.json").get("spec", {}).get("data", {}).get("root"))
        columns = [by] if isinstance(by, str) else list(by)
        return _data.like(data, self._ask("evaluate", _records(data), others={"against": other}, by=columns, output="json", **options))

    def explain(self, data: Data, *, background: Data = None, keep: str | Iterable[str] | None = None, **options: Any) -> Data:
        """Say why each record gets its prediction, like `fathom predict --explain`.

        The result has the columns prediction, base, and contribution.NAME for each input column. The last two add up to the logit.
        `background` has typical records to compare with, of which 32 are taken. The default is one record of missing values.
        """
        self._check_keys(data)
        with self._exchange() as (given, _):
            files = _data.files(background, given, self._labels())
            return self._score(data, keep, explain=True, background=files, **options)

    def predict(self, data: Data, *, keep: str | Iterable[str] | None = None, **options: Any) -> Data:
        """Score records, like `fathom predict`. The first call loads the model, and later ones reuse it.

        The result is a Series for pandas and Polars, and otherwise an Arrow array. A model with several tasks or classes
        gives a table, with a column for each, and so does `keep`, which names columns of the data to copy.
        Options are flags that say how to read files, such as missing="-". The model of an event log needs only the log's columns
        of the user and the item. A model with side tables needs only their keys, and `catalog` is a newer table or a list of them.
        """
        self._check_keys(data)
        if keep is None and not options and (scores := self._predict_few(data)) is not None:
            return scores
        return self._score(data, keep, **options)

    def _check_keys(self, data: Data) -> None:
        """Refuse a list in which a record lacks a column that the model needs. A table would hide that as a missing value."""
        firsts = _data.differing_keys(data, self._columns)
        if not firsts:
            return
        labels = self._labels()
        lines = (json.dumps({str(key): None for key in data[index] if key not in labels}) + "\n" for index in firsts)
        with Folder() as scratch:
            file = scratch / "keys.jsonl"  # the binary has the rules, and applies them to JSON Lines
            file.write_text("".join(lines))
            try:
                self._ask("predict", file, quiet=True, output="arrow")
            except InputError as error:
                where = re.escape(str(file)) + r":(\d+)"
                raise InputError(re.sub(where, lambda found: f"record {firsts[int(found[1]) - 1]}", str(error))) from None

    def _labels(self) -> set[str]:
        job = self.spec["data"]
        return {job.get("label"), *(task.get("column") for task in job.get("tasks", []))} - set(inputs(self.spec))

    def _score(self, data: Data, keep: str | Iterable[str] | None, **options: Any) -> Data:
        records = _records(data)
        kept, asked = _kept(records, keep)
        table = self._ask("predict", records, without=self._labels(), keep=asked, output="arrow", **options)
        table = table.select([i for i, f in enumerate(table.schema) if i < len(asked) or not f.nullable])  # labels are nullable
        return _data.like(data, _beside(kept, table), aligned=True)

    def _predict_few(self, data: Data) -> Data:
        """Score a short list of plain records without files. Return None if they need the command."""
        if (columns := _data.few(data, self._columns)) is None:
            return None
        path = self._snapshot.directory()
        answer = self._resident.ask({"model": str(path), "records": len(data), "columns": columns}, [path])
        if "scores" not in answer:
            return None
        for text in answer["notices"] or []:
            warn(text)
        scores = [pa.chunked_array([output], pa.float32()) for output in answer["scores"]]
        if len(scores) == 1:
            return scores[0]
        return pa.table(scores, schema=pa.schema(pa.field(name, pa.float32(), nullable=False) for name in answer["outputs"]))

    def recommend(
        self,
        users: Data,
        catalog: Data = None,
        k: int = 10,
        *,
        exclude: Iterable[object] = (),
        rank: "Model | None" = None,
        keep: str | Iterable[str] | None = None,
        **options: Any,
    ) -> Data:
        """Find the k best items of a catalog for each user, like `fathom recommend`.

        The result has the columns row (the user's position, from 0), rank (from 1), item (its id as text) and score. `rank` is
        a model that reorders the candidates, and `keep` names columns of the users to copy.
        Options are flags, such as filter={"genre": ["Drama", "Comedy"]}, seen="exclude", limit={"brand": 2} or similar=True. A boost
        is as in a request, such as boost=[{"filter": {"brand": "acme"}, "by": 2}].

        The model of an event log needs no catalog, and adds the column known_user. It also takes any sequence of ids, such as
        a list, an array or a Series.
        """
        records = self._records_or_ids(users, "item" if options.get("similar") else "user")
        options["exclude"] = [quoted(item) for item in ([exclude] if isinstance(exclude, str) else exclude)]
        options["boost"] = [json.dumps(boost, default=plain) for boost in options.get("boost", [])]
        kept, asked = _kept(records, keep)
        table = self._ask("recommend", records, others={"rank": rank}, catalog=catalog, top=k, keep=asked, output="json", **options)
        return _data.like(users, _beside({name: column.take(table["row"]) for name, column in kept.items()}, table))

    def _records_or_ids(self, data: Data, role: str | None) -> Data:
        """Convert data as _records does. For the model of an event log, a sequence has the ids of its users or items."""
        events = self.spec["data"].get("events")
        if not events or role not in ("user", "item") or not _data.is_sequence(data):
            return _records(data)
        values = _data.plain_values(data)
        if values and all(isinstance(value, Mapping | os.PathLike) for value in values):
            return _records(values)
        return pa.table({events[role]: _data.ids(values)})

    def embeddings(
        self, data: Data, field: str | None = None, *, tower: str | None = None, rare: str | None = None, **options: Any
    ) -> Data:
        """Return the embeddings of the values that a field has in the data, like `fathom embed`.

        The result has each value once, as text, and the column vector. Values without an embedding of their own are left out.
        `rare` is a name for the vector that those share, which then comes first.
        With tower="user" or "item", it has the vector of each record instead. The model of an event log then needs only the ids.
        """
        records = self._records_or_ids(data, tower)
        return _data.like(data, self._ask("embed", records, field=field, tower=tower, rare=rare, output="arrow", **options))

    def feature_importance(self, data: Data = None, **options: Any) -> dict[str, float]:
        """Return how much worse the model's metric is when each feature is shuffled, the most important first.

        Without data, these are the figures of the report, by column. With labelled data, `fathom diagnose` measures each field.
        """
        if data is not None:
            with self._exchange() as (given, _):
                found = json.loads(run(["diagnose", *flags(model=self.path, data=_data.files(data, given), output="json", **options)]))
            losses = {field["name"]: field["shuffled"]["importance"] for field in found["fields"] if "shuffled" in field}
        else:
            losses = {f["name"]: f.get("importance", f["auc_loss"]) for f in self.result.get("feature_importance", {}).get("features", [])}
        if not losses:
            raise InputError("the importance of this model's features is not known: give data with labels to measure it")
        return dict(sorted(losses.items(), key=lambda item: -item[1]))

    def _known_recipe(self) -> Recipe:
        if not self._recipe:
            raise InputError("this model was saved without its job: call fathom.train with job=FILE, and warm_start=model to continue")
        return self._recipe

    def _origin(self) -> Path:
        """Return where a warm start finds the most of the model."""
        if self._checkpoints and self._checkpoints.intact() and self._run.intact():
            return self._run.path.parent
        if self._checkpoints:
            warn(f"the run in {self._run.path.parent} was deleted or replaced, so training continues without its optimizer state")
        return self.path

    def update(self, data: Data, *, valid: Data = None, settings: Mapping[str, Any] | None = None, **options: Any) -> "Model":
        """Continue training on new data, like `fathom run --from`, and return the new model.

        It takes the arguments of `fathom.train`. Without `valid`, a tenth of the data is held out if the model had a validation split.
        `side_tables` has newer tables by the columns with their keys, such as {"item_id": items}.
        If the data or the new model fail the publishing gate, it raises a FathomError. fail_on_gate=False accepts the model.
        """
        recipe = self._known_recipe()
        if self._of_shell and self._run.intact():
            options.update(valid=valid, job=Recipe(SHORT_JOB), settings=settings, from_=self._run.path.parent)
        else:
            job = self.spec["data"]
            validated = job.get("valid") or any(job.get("holdout", {}).get(key) for key in ("valid", "valid_from"))
            splits: Json = {"data.valid": None, "data.test": None}
            splits |= {"data.holdout.updates": 0.1} if validated and valid is None else {"data.holdout": None}
            options.update(valid=valid, job=recipe, settings=merged(splits, settings), from_=self._origin())
        if known := self.spec["data"].get("side_tables"):
            given = options.get("side_tables", {})
            options.update(side_tables=self._lost_tables() | dict(given) if isinstance(given, Mapping) else given, _known_tables=known)
        workdir, progress, label = options.pop("workdir", None), options.pop("progress", True), options.pop("label", None)
        return Model._trained(begin("run", workdir, progress, data, label, **options))

    def _lost_tables(self) -> dict[str, pa.Table]:
        """Return the artifact's copies of the side tables that training has got in memory, whose temporary files do not last."""
        folder = self.path / "member-1" if "members" in self._manifest else self.path
        tables = zip(self._keys, self.spec["data"]["side_tables"], strict=True)
        return {
            key: pq.read_table(folder / f"side-table-{i}.parquet")
            for i, (key, table) in enumerate(tables)
            if re.search(r"[\\/]table[\\/]side-\d+\.arrow$", table["files"][0])
        }

    def tune(self, *, workdir: StrPath | None = None, progress: bool = True, **options: Any) -> "Model":
        """Search for better settings on this model's data, like `fathom.tune`. Options are flags, such as time="10m"."""
        recipe = self._known_recipe()
        if not recipe.arguments:
            raise InputError("a saved model lacks its training data: load its working directory, or call fathom.train or fathom.tune")
        self._workdir()
        of_job = [argument for argument in recipe.arguments if not argument.startswith(PUBLISHING)]
        recipe = replace(recipe, command="tune", arguments=of_job + flags(**options))
        model = Model._trained(execute(new_folder(workdir), recipe, progress))
        model._folders += self._folders
        return model

    def _workdir(self) -> Path:
        """Return the working directory, which must still be that of this model."""
        if not self._run.intact():
            raise InputError(f"the run in {self._run.path.parent} was deleted or replaced: give the data to fathom.train or fathom.tune")
        return self._run.path.parent

    def publish(self, store: StrPath, *, label: str | None = None, **options: Any) -> str:
        """Put the model into a model store, like `fathom store publish`, and return its version, such as "000012".

        If it fails the publishing gate, this raises a FathomError with the code 65, unless you give force_publish=True.
        With a `label` such as "canary", the store's current model stays in place.
        """
        if not self._has_workdir or self._source.path.parent != self._run.path.parent:
            raise InputError("the gate needs the run that has trained this model: publish the model of fathom.train, or load its workdir")
        arguments = [*flags(label=label, output="json", **options), "--", _data.location(store), str(self._workdir())]
        versions = json.loads(run(["store", "publish", *arguments]))["versions"]
        own = [version for version in versions if version.get("state_hash") == self.hash]
        if not own:
            raise FathomError(f"{store} has had this model before, and has deleted it since: force_publish=True publishes it again")
        return str(own[-1]["version"])

    def shrink(self, budget: str | int, *, progress: bool = True, **options: Any) -> "Model":
        """Return a model within a budget such as "auto", "5%" or "200KB,cost=50%", like `fathom export --serving-budget`.

        It reads the training data, but does not train again, so `progress` has no effect. Of a tuning, it takes the best trial.
        Options are flags, such as root="data" for the files of a saved model.
        """
        folder, source = Folder(), self._workdir() if self._has_workdir else self.path
        run(["export", *flags(model=source, serving_budget=budget, out=folder.path / "artifact", **options)])
        small = Model(folder.path / "artifact", self._run.path.parent, self._recipe, [folder, *self._folders])
        if self._recipe:  # update keeps the budget
            small._recipe = replace(self._recipe, settings=merged(self._recipe.settings, {"budget": small.spec.get("budget", {})}))
        return small

    def export(self, path: StrPath, *, values: Data = None, data: Data = None, **options: Any) -> None:
        """Write the model to a new directory or URL, like `fathom export --model`.

        Options are its flags. For ONNX, give format="onnx" and the training data as `values`. To quantize, give precision="int8",
        or budget="10%" with labelled `data`.
        """
        with self._exchange() as (given, _), self._exchange() as (known, _):
            options |= {"values": _data.files(values, known), "data": _data.files(data, given)}
            run(["export", *flags(model=self.path, out=_data.location(path), **options)])

    def save(self, path: StrPath, *, overwrite: bool = False) -> None:
        """Copy the artifact to a new directory, with its job, result and report. `fathom.load` and all commands can read it.

        With `overwrite`, it replaces a model that was saved there. It never replaces a directory that has other files.
        """
        target = Path(_data.location(path))
        if not target.is_absolute() or (target.exists() and not overwrite):
            raise InputError(
                f"cannot save to {path}: name a local directory that does not exist yet, or give overwrite=True; export takes a URL"
            )
        target = target.resolve()
        if target.exists() and not _holds_only_model(target):
            raise InputError(f"cannot overwrite {path}, because it is not just a saved model: name another directory")
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=".fathom-") as partial:  # a model appears whole or not at all
            self._snapshot.write(copy := Path(partial, "model"))
            if self.result:
                (copy / RESULT).write_text(json.dumps(self.result, indent=1))
            if self._report:
                (copy / REPORT).write_text(self._report, encoding="utf-8")
            if self._recipe:
                replace(self._recipe, arguments=[]).write(copy)
            if target.exists():
                target.rename(old := Path(partial, "old"))
                try:
                    copy.rename(target)
                except BaseException:
                    old.rename(target)
                    raise
            else:
                copy.rename(target)

    def log_to_mlflow(self, name: str = "model", **options: Any) -> str:
        """Log the settings, curves, scores, report and model to the active MLflow run or a new one. Return the model's URI.

        Options go to `mlflow.pyfunc.log_model`. The signature has the dtypes of an `input_example`, or else of the training table.
        """
        from . import _tracking  # MLflow is optional

        dtypes = self._recipe.dtypes if self._recipe else {}
        if (example := options.get("input_example")) is not None:
            dtypes = _data.dtypes(_data.to_arrow(example))
        if "signature" not in options and self.spec["data"]["format"] not in ("libsvm", "libffm", "synthetic"):  # these have no columns
            outputs = [f.name for f in self._ask("predict", pa.table({}), output="arrow").schema if not f.nullable]
            options |= _tracking.interface(self.spec, dtypes, outputs)
        with Folder() as directory:
            self.save(directory / "fathom")
            return _tracking.log(directory / "fathom", name, self.hash, self.spec, self.result, self.metrics, options)

    def close(self) -> None:
        """End the process that holds the model in memory. The next prediction starts it again."""
        self._resident.close()

    def __reduce__(self) -> tuple[Any, ...]:
        with Folder() as directory:
            self.save(out := Path(directory, "model"))
            return _unpickle, ({str(file.relative_to(out)): file.read_bytes() for file in sorted(out.rglob("*")) if file.is_file()},)

    def __repr__(self) -> str:
        return (
            f"<fathom.Model {'ensemble' if 'members' in self._manifest else self.spec['model']['name']} {self.hash}, {self.size:,} bytes>"
        )

    def _repr_html_(self) -> str | None:
        if not self._report:
            return None
        page = html.escape(self._report)
        return f'<iframe title="Training report" sandbox="allow-scripts" style="width:100%;height:40em;border:0" srcdoc="{page}"></iframe>'


def _records(data: Data) -> Data:
    return _data.to_arrow(data) if _data.in_memory(data) else data


def _kept(records: Data, keep: str | Iterable[str] | None) -> tuple[dict[str, pa.ChunkedArray], list[str]]:
    """Return the columns to keep of a table, which thus keep their types. For files, return the values of --keep instead."""
    names = next(csv.reader([keep])) if isinstance(keep, str) else [] if keep is None else list(keep)
    if not isinstance(records, pa.Table):
        return {}, [quoted(name) for name in names]
    if missing := [name for name in names if name not in records.column_names]:
        raise InputError(f"keep names {missing}, but the columns are {records.column_names}")
    return {name: records[name] for name in names}, []


def _beside(kept: Mapping[str, Any], table: pa.Table) -> pa.Table:
    for position, (name, column) in enumerate(kept.items()):
        if name in table.column_names:
            raise InputError(f"keep names {name!r}, but the result has a column of that name already: rename it in the data")
        table = table.add_column(position, name, column)
    return table


def _evaluated(path: Path) -> pa.Table:
    """Read the output of `fathom evaluate -o json`. What is not defined is null."""
    rows = json.loads(path.read_bytes())["metrics"]
    kinds = dict.fromkeys(("task", "by", "segment", "metric"), pa.string()) | {"records": pa.int64()}
    return pa.Table.from_pylist(rows, pa.schema({name: kinds.get(name, pa.float64()) for name in rows[0]}))


def _recommended(path: Path) -> pa.Table:
    """Read the output of `fathom recommend -o json`."""
    answers = [json.loads(line) for line in path.read_bytes().splitlines()]
    if answers and "stage" in answers[0]:  # of measure=True
        return pa.Table.from_pylist(answers)
    rows = [{"row": row, "rank": place, **item} for row, found in enumerate(answers) for place, item in enumerate(found["items"] or [], 1)]
    table = pa.Table.from_pylist(rows, pa.schema({"row": pa.int64(), "rank": pa.int64(), "item": pa.string(), "score": pa.float32()}))
    if answers and "known_user" in answers[0]:
        table = table.append_column("known_user", pa.array([found["known_user"] for found in answers]).take(table["row"]))
    kept = pa.Table.from_pylist([found.get("keep", {}) for found in answers])
    return _beside({name: kept[name].take(table["row"]) for name in kept.column_names}, table)


def _artifact(directory: Path) -> Path | None:
    return next((path for path in (directory / "ensemble", directory / "artifact", directory) if (path / MANIFEST).exists()), None)


def _holds_only_model(directory: Path) -> bool:
    """Report whether a directory is empty, or has nothing but what `save` writes."""
    if not directory.is_dir():
        return False
    named = json.dumps(read_json(directory / MANIFEST))
    usual = (MANIFEST, RESULT, REPORT, RECIPE_FILE, "gate.json")
    others = [path for path in directory.iterdir() if path.name not in usual and json.dumps(path.name) not in named]
    members = all(path.name.startswith("member-") and _holds_only_model(path) for path in others)
    return members and ("state_hash" in named or not any(directory.iterdir()))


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
    return fetch(flags(model=_data.location(path)), Recipe.of_run(directory))
