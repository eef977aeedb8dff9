"""Limits processes to a share of a core each, so that a few cores stand in for many slow machines."""

import contextlib
import os
import signal
import threading
import time
from collections.abc import Iterator
from pathlib import Path

MOUNT = Path("/sys/fs/cgroup")
# The shorter the period, the more a limited process resembles a slow one. The kernel wants a quota of at least a millisecond.
PERIOD_MICROSECONDS = 20_000
LEAST_SHARE = 1000 / PERIOD_MICROSECONDS


class Shares:
    """A cgroup for each process, below one folder."""

    def __init__(self, folder: Path, share: float) -> None:
        self.folder = folder
        self.quota = round(share * PERIOD_MICROSECONDS)

    def limit(self, pid: int) -> None:
        """Move a process into a cgroup of its own, unless it has one."""
        group = self.folder / str(pid)
        if group.exists():
            return
        group.mkdir()
        if (group / "cpu.max").exists():
            (group / "cpu.max").write_text(f"{self.quota} {PERIOD_MICROSECONDS}")
        else:
            (group / "cpu.cfs_period_us").write_text(str(PERIOD_MICROSECONDS))
            (group / "cpu.cfs_quota_us").write_text(str(self.quota))
        with contextlib.suppress(ProcessLookupError):  # it has just ended
            (group / "cgroup.procs").write_text(str(pid))

    def remove(self) -> None:
        """End what a failed run has left in the cgroups, because only empty ones can be removed."""
        for group in (entry for entry in self.folder.iterdir() if entry.is_dir()):
            for _ in range(100):
                left = (group / "cgroup.procs").read_text().split()
                if not left:
                    break
                for pid in left:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(int(pid), signal.SIGKILL)
                time.sleep(0.1)
            group.rmdir()
        self.folder.rmdir()


@contextlib.contextmanager
def shares(share: float, parent: Path | None) -> Iterator[Shares]:
    """The cgroups are made below `parent`, or else below the root of version 2 or of the CPU controller of version 1."""
    parent = parent or (MOUNT if (MOUNT / "cgroup.controllers").exists() else MOUNT / "cpu")
    made = Shares(parent / f"fathom-measure-{threading.get_native_id()}", share)
    advice = "run as root, or name with --cgroup one that you may write to and that passes the cpu controller on"
    try:
        made.folder.mkdir()
    except OSError as error:
        raise SystemExit(f"cannot make a cgroup in {parent}: {error.strerror}: {advice}") from error
    try:
        if (made.folder / "cgroup.controllers").exists():
            if "cpu" not in (made.folder / "cgroup.controllers").read_text().split():
                raise SystemExit(f"the cgroups in {parent} cannot limit CPU time: {advice}")
            (made.folder / "cgroup.subtree_control").write_text("+cpu")
        yield made
    finally:
        made.remove()
