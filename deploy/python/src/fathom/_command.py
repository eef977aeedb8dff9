"""Runs the fathom binary."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
import weakref
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

Json = dict[str, Any]
StrPath = str | os.PathLike[str]

EXIT_INPUT = 64
STOP_SECONDS = 20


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


def _start(arguments: Sequence[str], **streams: Any) -> subprocess.Popen[str]:
    # The child ends when this process dies. It has its own process group, so that Ctrl-C reaches it only once, through us.
    environment = os.environ | {"FATHOM_PARENT": str(os.getpid())}
    return subprocess.Popen([binary(), *arguments], env=environment, process_group=0, encoding="utf-8", errors="replace", **streams)


def _check(code: int, lines: Sequence[str]) -> None:
    if code != 0:
        told = [line.removeprefix("fathom: ") for line in lines if line.startswith("fathom: ")]
        message = "\n".join(told or [f"fathom ended with status {code}", *lines[:40]])
        raise (InputError if code == EXIT_INPUT else FathomError)(message, code)


def run(arguments: Sequence[str], on_event: Callable[[Json], None] | None = None) -> str:
    """Run a command and return its output. An interruption stops it, with all its processes."""
    lines = []
    with tempfile.TemporaryFile() as out, _start(arguments, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.PIPE) as process:
        assert process.stderr
        try:
            for line in process.stderr:
                if on_event and line.startswith('{"'):
                    on_event(json.loads(line))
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
        _check(process.returncode, lines)
        out.seek(0)
        return out.read().decode(errors="replace")


class Resident:
    """A process that keeps models loaded between commands. It starts at the first command, and again after a failure or a fork."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._process: subprocess.Popen[str] | None = None
        self.close: Callable[[], object] = lambda: None

    def run(self, arguments: Sequence[str]) -> list[str]:
        """Run a command and return its messages."""
        with self._lock:
            if self._process is None or self._process.poll() is not None:  # after a fork, it is not our child and counts as ended
                self.close()
                self._process = _start(["resident"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                self.close = weakref.finalize(self, _end, self._process)
            assert self._process.stdin and self._process.stdout
            try:
                print(json.dumps(arguments), file=self._process.stdin, flush=True)
                line = self._process.stdout.readline()
            except BaseException:
                self.close()  # its late answer would be taken for that of the next command
                raise
            if not line:
                raise FathomError(f"the process that holds the model ended with status {self._process.wait()}")
        answer = json.loads(line)
        messages: list[str] = answer["messages"].splitlines()
        _check(answer["code"], messages)
        return messages


def _end(process: subprocess.Popen[str]) -> None:
    with contextlib.suppress(BrokenPipeError), process:
        process.kill()
