"""The process that keeps a model loaded between predictions."""

import json
import os
import subprocess
import threading
import weakref
from collections.abc import Callable, Collection, Sequence
from pathlib import Path

from ._command import FathomError, Json, check, start


class Resident:
    """Runs commands in one `fathom resident`. It starts at the first command, and again after a failure or a fork."""

    def __init__(self) -> None:
        self._locks: dict[int, threading.RLock] = {}
        self._process: subprocess.Popen[bytes] | None = None
        self._owner = 0
        self._loaded: set[Path] = set()
        self._end: Callable[[], object] = lambda: None

    def _lock(self) -> "threading.RLock":
        """Return the lock of this process. One that a fork has inherited may be held by a thread that the fork does not have."""
        return self._locks.setdefault(os.getpid(), threading.RLock())

    def close(self) -> None:
        """End the process, after the command that it is running."""
        with self._lock():
            self._process, self._loaded = None, set()
            self._end()

    def run(self, arguments: Sequence[str], models: Collection[Path]) -> list[str]:
        """Run a command that opens some models, and return its messages."""
        answer = self.ask(arguments, models)
        messages: list[str] = answer["messages"].splitlines()
        check(answer["code"], messages)
        return messages

    def ask(self, arguments: Sequence[str] | Json, models: Collection[Path]) -> Json:
        """Return the answer to a command, or to a few records."""
        with self._lock():
            if self._owner != os.getpid() or not all(path.exists() for path in self._loaded):  # a deleted model would stay in memory
                self.close()
            line = self._send(arguments) or self._send(arguments)  # the process may have been killed since the last command
            self._loaded.update(models)
        if not line:
            raise FathomError("the process that holds the model has died twice: check that the machine has enough memory")
        return dict(json.loads(line))

    def _send(self, arguments: Sequence[str] | Json) -> bytes | None:
        """Return the answer to a command, or None if the process has died."""
        if self._process is None:  # without buffers, because a fork would inherit their locks and repeat their contents
            self._process, self._owner = start(["resident"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0), os.getpid()
            self._end = weakref.finalize(self, _end, self._process, self._owner)
            self._end.atexit = False  # type: ignore[misc]  # it ends with its parent, and exit handlers may still predict
        to, back = self._process.stdin, self._process.stdout
        assert to and back
        request, line = json.dumps(arguments).encode() + b"\n", b""
        try:
            while request:
                request = request[to.write(request) :]
            while part := back.read(65536):
                if (line := line + part).endswith(b"\n"):
                    return line
            return None
        except BrokenPipeError:
            return None
        finally:
            if not line.endswith(b"\n"):
                self.close()  # a late answer would be taken for that of the next command


def _end(process: subprocess.Popen[bytes], owner: int) -> None:
    if os.getpid() != owner:
        process.returncode = 0  # a fork only closes its copies of the pipes
    with process:
        process.kill()
