"""Puts the fathom binary into the wheel: the one that $FATHOM_WHEEL_BINARY names, or else one that Go builds now.

A source distribution gets the Go sources instead, so that a wheel can be built from it alone.
"""

import gzip
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# The binary is static, so one wheel serves both C libraries. Go 1.27 needs macOS 13.
PLATFORMS = {
    "linux/amd64": "manylinux_2_17_x86_64.musllinux_1_1_x86_64",
    "linux/arm64": "manylinux_2_17_aarch64.musllinux_1_1_aarch64",
    "darwin/amd64": "macosx_13_0_x86_64",
    "darwin/arm64": "macosx_13_0_arm64",
}
LEAN = "s3only,nooperator"  # as in the README, so that what it has compiled is used again
SOURCES = "go"  # the folder of the Go module in a source distribution


def go_sources(repository: Path) -> Iterator[Path]:
    """Yield the files that the binary is built from."""
    yield from (repository / name for name in ("go.mod", "go.sum", "LICENSE"))
    for folder in ("cmd", "compute", "coordinator", "deploy", "proto", "ps", "shard", "worker"):
        for parent, folders, names in os.walk(repository / folder):
            folders[:] = sorted(set(folders) - {"python", "testdata"})
            for file in (Path(parent, name) for name in sorted(names) if re.search(r"(?<!_test)\.(go|s|h|pgo)$", name)):
                yield file
                for patterns in re.findall(rb"^//go:embed (.+)", file.read_bytes(), re.MULTILINE):
                    yield from (embedded for pattern in patterns.decode().split() for embedded in sorted(file.parent.glob(pattern)))


class BinaryHook(BuildHookInterface[Any]):
    """Adds the binary and the licenses, and names the wheel after the binary's platform."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        repository = Path(self.root, SOURCES) if Path(self.root, SOURCES).exists() else Path(self.root).parents[1]
        if self.target_name == "sdist":
            build_data["force_include"] |= {str(file): str(SOURCES / file.relative_to(repository)) for file in go_sources(repository)}
            return
        if not shutil.which("go"):
            raise SystemExit("building fathom needs Go on the PATH: install it from https://go.dev/dl, or install a wheel of fathom")
        self.scratch = tempfile.TemporaryDirectory()
        binary = os.environ.get("FATHOM_WHEEL_BINARY")
        if not binary:
            binary = os.path.join(self.scratch.name, "fathom")
            tags = os.environ.get("FATHOM_BUILD_TAGS", LEAN)
            build = ["go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s", f"-tags={tags}", "-o", binary, "./cmd/fathom"]
            if not (repository / ".git").exists():  # Go would stamp it with the revision of any repository around the tree
                build.insert(2, "-buildvcs=false")
            subprocess.run(build, cwd=repository, env=os.environ | {"CGO_ENABLED": "0", "GOGC": "400"}, check=True)
        built = dict(re.findall(r"\t(GOOS|GOARCH)=(\w+)", subprocess.check_output(["go", "version", "-m", binary], text=True)))
        platform = f"{built['GOOS']}/{built['GOARCH']}"
        if platform not in PLATFORMS:
            raise SystemExit(f"fathom has no wheel for {platform}, only for {', '.join(PLATFORMS)}")
        notices = Path(self.scratch.name, "notices")
        notices.write_bytes(gzip.decompress((repository / "cmd/internal/licenses/licenses.txt.gz").read_bytes()))
        build_data.update(
            tag=f"py3-none-{PLATFORMS[platform]}",
            pure_python=False,
            force_include={binary: "fathom/bin/fathom", repository / "LICENSE": "fathom/LICENSE", notices: "fathom/THIRD_PARTY_LICENSES"},
        )

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        if self.target_name != "sdist":
            self.scratch.cleanup()
