"""Runs the fathom binary."""

import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import warnings
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from ._folders import temporary_root

Json = dict[str, Any]
StrPath = str | os.PathLike[str]

EXIT_INPUT = 64
STOP_SECONDS = 20
WARNINGS_REMEMBERED = 1000
# The scikit-learn estimators pass y and sample_weight in columns with these names.
LABEL, WEIGHT = "fathom_label", "fathom_weight"

# The flags of init and predict that messages name, and their arguments.
ARGUMENTS = {"type": "types", "column": "columns", "label-delay": "label_delay"} | {
    flag: flag.replace("-", "_")
    for flag in ["label", "positive-label", "clock", "events", "catalog", "weight", "group", "delimiter", "encoding", "decimal"]
    + ["format", "quotes", "missing", "date-order", "allow-empty"]
}
_FLAGS = re.compile(rf'"[^"\n]*"|\bfathom [a-z]+ [^;\n]*|(?<![\w-])--({"|".join(ARGUMENTS)})(?![\w-])')

_shown: dict[Any, Any] = {}
# A fork during the start of a process would inherit pipes whose end we wait for.
_starting = threading.Lock()
os.register_at_fork(before=_starting.acquire, after_in_parent=_starting.release, after_in_child=_starting.release)


class FathomError(Exception):
    """A failure, with fathom's message. `code` is the exit code of the command, or the HTTP status of a request."""

    def __init__(self, message: str, code: int = 1) -> None:
        super().__init__(message)
        self.code = code


class InputError(FathomError, ValueError):
    """The data, a setting or an argument is wrong, so trying again does not help."""

    def __init__(self, message: str, code: int = EXIT_INPUT) -> None:
        super().__init__(message, code)


class FathomWarning(UserWarning):
    """Something about the data or the model that you should look at."""


def warn(text: str) -> None:
    """Warn at the line that has called into this package."""
    frame = sys._getframe()
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        frame = frame.f_back
    if len(_shown) > WARNINGS_REMEMBERED:  # warnings.warn would remember every text for as long as a service runs
        _shown.clear()
    warnings.warn_explicit(text, FathomWarning, frame.f_code.co_filename, frame.f_lineno, frame.f_globals.get("__name__", ""), _shown)


def doubts(summary: str) -> str:
    """Return what a user must know of the guesses of init, such as the columns that it left out and the label that it took for positive."""
    guesses = re.sub(f"(, )?weight: {WEIGHT}", "", summary.split("\n\n")[0])
    lines = filter(None, guesses.splitlines())
    kinds = ("numbers:", "categories:", "texts:", "vectors:", "crosses", "event log with", "repeats:", "returns:", "actions:")
    label_is_plain = "is a guess" not in summary and not summary.startswith("event log")
    usual = (*kinds, "groups of about", "side table ", "validation", "test split", *(["label "] if label_is_plain else []))
    return "\n".join(line for line in lines if not line.startswith(usual) and not line.endswith("by --type"))


def warnings_in(messages: Sequence[str]) -> list[str]:
    """Return the warnings among the lines of a command's standard error, which are text or, with --output=json, events."""
    found = re.findall(r"^warning: (.*(?:\n  .*)*)", "\n".join(messages), re.MULTILINE)
    events = [json.loads(line) for line in messages if line.startswith('{"')]
    found.append(doubts("\n".join(event["text"] for event in events if event["event"] == "guess")))
    found += [event["text"] for event in events if event["event"] == "warning"]
    return [in_python(text) for text in found if text]


def binary() -> str:
    """Return the path of the binary: $FATHOM_BINARY, or the one in the wheel."""
    path = os.environ.get("FATHOM_BINARY") or str(Path(__file__).parent / "bin" / "fathom")
    if not os.access(path, os.X_OK):
        raise FathomError(f"{path} is not executable: install fathom from a wheel, or set FATHOM_BINARY to the path of the binary")
    return path


def main() -> None:
    """Become the binary. This is the `fathom` command that pip installs."""
    os.execv(binary(), ["fathom", *sys.argv[1:]])


def version() -> str:
    """Return the version of the binary, as it stands in results and artifacts."""
    return str(json.loads(run(["version", "--output=json"]))["fathom"])


def flags(**options: Any) -> list[str]:
    """Spell keyword arguments as flags. None is left out, and a list or a dictionary repeats its flag."""

    def values(value: Any) -> list[str]:
        if isinstance(value, Mapping):
            return [f"{key}={text}" for key, member in value.items() for text in values(member)]
        if isinstance(value, list | tuple | set):
            return [text for member in value for text in values(member)]
        return [] if value is None else [str(value).lower() if isinstance(value, bool) else str(value)]

    return [f"--{name.strip('_').replace('_', '-')}={text}" for name, value in options.items() for text in values(value)]


def quoted(text: object) -> str:
    """Protect one value of a flag that would split it at commas."""
    return '"' + str(text).replace('"', '""') + '"'


def start(arguments: Sequence[str], **streams: Any) -> subprocess.Popen[Any]:
    """Start a command. It ends when this process dies, and has its own process group, so that Ctrl-C reaches it only through us."""
    environment = os.environ | {"FATHOM_PARENT": str(os.getpid())}
    with _starting:
        return subprocess.Popen([binary(), *arguments], env=environment, process_group=0, **streams)


def check(code: int, lines: Sequence[str]) -> None:
    """Raise the error of a command that has failed."""
    if code != 0:
        told = [line.removeprefix("fathom: ") for line in lines if line.startswith("fathom: ")]
        message = "\n".join(told or [f"fathom ended with status {code}", *lines[:40]])
        raise (InputError if code == EXIT_INPUT else FathomError)(in_python(message), code)


def in_python(message: str) -> str:
    """Replace the flags in a message by the arguments that stand for them. Those of a whole command, and quoted texts, stay."""
    if unknown := re.match(r"unknown flag: --([\w-]+)", message):
        return f"unknown argument {unknown[1].replace('-', '_')!r}: for a setting of the job, give settings={{PATH: VALUE}}"
    message = re.sub(r"\nusage: .*", "", message)
    return re.sub(_FLAGS, lambda found: f"`{ARGUMENTS[found[1]]}`" if found[1] else found[0], message)


def run(arguments: Sequence[str], on_event: Callable[[Json], None] | None = None) -> str:
    """Run a command, pass on its warnings, and return its output. An interruption stops it, with all its processes."""
    lines = []
    with (
        tempfile.TemporaryFile(dir=temporary_root()) as out,
        start(arguments, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.PIPE, encoding="utf-8", errors="replace") as process,
    ):
        assert process.stderr
        try:
            for line in process.stderr:
                if on_event and line.startswith('{"') and "text" not in (event := json.loads(line)):
                    on_event(event)
                else:
                    lines.append(line.rstrip())
            process.wait()
        except BaseException:
            process.send_signal(signal.SIGINT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.communicate(timeout=STOP_SECONDS)
            raise
        finally:
            process.kill()
        for text in warnings_in(lines):
            warn(text)
        check(process.returncode, lines)
        out.seek(0)
        return out.read().decode(errors="replace")
