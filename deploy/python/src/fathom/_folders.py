"""Temporary directories, and a copy of a model's files that does not depend on any directory."""

import contextlib
import os
import shutil
import tempfile
import weakref
from pathlib import Path

CHUNK_BYTES = 1 << 20


def temporary_root() -> str:
    """Return the directory for temporary files. It may have been deleted since this process first used it."""
    os.makedirs(root := tempfile.gettempdir(), 0o700, exist_ok=True)
    return root


class Folder:
    """A directory. Without a path it is temporary, and is removed when nothing refers to it any more."""

    def __init__(self, path: str | os.PathLike[str] | None = None) -> None:
        self.path = Path(path or tempfile.mkdtemp(prefix="fathom-", dir=temporary_root())).expanduser().absolute()
        self.removal = None if path else weakref.finalize(self, _remove, self.path, os.getpid())

    def keep(self) -> None:
        """Leave the directory in place."""
        if self.removal:
            self.removal.detach()

    def __enter__(self) -> Path:
        return self.path

    def __exit__(self, *_: object) -> None:
        if self.removal:
            self.removal()


def _remove(path: Path, owner: int) -> None:
    if os.getpid() == owner:  # and not a fork of it
        shutil.rmtree(path, ignore_errors=True)


class Watched:
    """A file, or the files of a directory, as they are now."""

    def __init__(self, path: Path, files: list[Path] | None = None) -> None:
        self.path = path
        found = (Path(parent, name) for parent, _, names in os.walk(path, followlinks=True) for name in names)
        self.files = files or sorted(found) or [path]
        self._state = self._look()

    def _look(self) -> list[tuple[int, int, int]] | None:
        with contextlib.suppress(OSError):
            return [(status.st_ino, status.st_size, status.st_mtime_ns) for status in map(os.stat, self.files)]
        return None

    def intact(self) -> bool:
        """Report whether all of them are there and unchanged."""
        return self._state is not None and self._state == self._look()


class Snapshot:
    """The files of a directory, copied into an open file without a name. Nobody can delete or replace that, and a fork inherits it.

    The binary needs a directory, so they are also in a temporary one. If the source lies in a temporary `folder`, it serves as that.
    """

    def __init__(self, source: Watched, folder: Folder | None) -> None:
        self._ranges: dict[Path, tuple[int, int]] = {}
        with tempfile.TemporaryFile(dir=temporary_root()) as store:
            for file in source.files:
                start = store.tell()
                with file.open("rb") as content:
                    shutil.copyfileobj(content, store, CHUNK_BYTES)
                self._ranges[file.relative_to(source.path)] = start, store.tell()
            self._store = os.dup(store.fileno())
        weakref.finalize(self, os.close, self._store).atexit = False  # type: ignore[misc]  # exit handlers may still predict
        self._copies = {0: (source, folder) if folder and folder.removal else self._copy()}

    def write(self, directory: Path) -> None:
        """Write the files into a directory."""
        for name, (start, end) in self._ranges.items():
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            with (directory / name).open("wb") as file:  # threads and forks share the position of the store, which pread ignores
                file.writelines(os.pread(self._store, min(CHUNK_BYTES, end - at), at) for at in range(start, end, CHUNK_BYTES))

    def _copy(self) -> tuple[Watched, Folder]:
        self.write((folder := Folder()).path)
        return Watched(folder.path, [folder.path / name for name in self._ranges]), folder  # some may be gone already

    def directory(self) -> Path:
        """Return the temporary directory. If it was deleted or changed, this is a new one."""
        newest = len(self._copies) - 1
        copy, _ = self._copies[newest]
        if not copy.intact():  # setdefault lets threads agree on one copy without a lock, which a fork could inherit while it is held
            copy, _ = self._copies.setdefault(newest + 1, self._copy())
        return copy.path
