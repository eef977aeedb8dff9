"""Runs `fathom run` and `fathom tune` in a working directory."""

import shutil
from typing import Any

from ._command import FathomError, InputError, StrPath, flags, run
from ._data import Data
from ._folders import Folder
from ._job import RECIPE_FILE, Label, Recipe, new_folder, prepare
from ._progress import Progress

RUN = "run"  # the working directory of the binary, inside ours
RESULT, REPORT = "result.json", "report.html"
PUBLICATION = "publish.json"  # it is there until the store has taken or refused the model
EXIT_GATE = 65


def begin(command: str, workdir: StrPath | None, progress: bool, data: Data, label: Label, /, **options: Any) -> Folder:
    """Prepare a job in a new working directory, and run it."""
    for name in ("follow", "no_export"):
        if options.get(name):
            raise InputError(f"{name} leaves no model to return: use the command line, or fathom.catch_up or fathom.launch to follow files")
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


def execute(folder: Folder, recipe: Recipe, progress: bool, **options: Any) -> Folder:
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
        if isinstance(error, FathomError) and error.code == EXIT_GATE:
            accepting = " With fail_on_gate=False, the call returns such a model."
            accepting = " With force_publish=True, the call publishes such a model." if "not published" in str(error) else accepting
            error.add_note(f"The report is {directory / REPORT}.{accepting}")
        else:
            error.add_note(f"To continue, call fathom.resume({str(folder.path)!r}). Otherwise delete that directory.")
        raise
    return folder
