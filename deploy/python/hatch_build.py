"""Puts the fathom binary into the wheel: the one that $FATHOM_WHEEL_BINARY names, or else one that Go builds now."""

import gzip
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# The binary is static, so one wheel serves both C libraries. Go 1.26 needs macOS 12.
PLATFORMS = {
    "linux/amd64": "manylinux_2_17_x86_64.musllinux_1_1_x86_64",
    "linux/arm64": "manylinux_2_17_aarch64.musllinux_1_1_aarch64",
    "darwin/amd64": "macosx_12_0_x86_64",
    "darwin/arm64": "macosx_12_0_arm64",
}


class BinaryHook(BuildHookInterface[Any]):
    """Adds the binary and the licenses, and names the wheel after the binary's platform."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if not shutil.which("go"):
            raise SystemExit("building fathom needs Go on the PATH: install it from https://go.dev/dl, or install a wheel of fathom")
        repository = Path(self.root).parents[1]
        self.scratch = tempfile.TemporaryDirectory()
        binary = os.environ.get("FATHOM_WHEEL_BINARY")
        if not binary:
            binary = os.path.join(self.scratch.name, "fathom")
            build = ["go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-o", binary, "./cmd/fathom"]
            subprocess.run(build, cwd=repository, env=os.environ | {"CGO_ENABLED": "0"}, check=True)
        built = dict(re.findall(r"\t(GOOS|GOARCH)=(\w+)", subprocess.check_output(["go", "version", "-m", binary], text=True)))
        platform = f"{built['GOOS']}/{built['GOARCH']}"
        if platform not in PLATFORMS:
            raise SystemExit(f"fathom has no wheel for {platform}, only for {', '.join(PLATFORMS)}")
        notices = Path(self.scratch.name, "notices")
        notices.write_bytes(gzip.decompress((repository / "cmd/internal/platform/licenses/licenses.txt.gz").read_bytes()))
        build_data.update(
            tag=f"py3-none-{PLATFORMS[platform]}",
            pure_python=False,
            force_include={binary: "fathom/bin/fathom", repository / "LICENSE": "fathom/LICENSE", notices: "fathom/THIRD_PARTY_LICENSES"},
        )

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.scratch.cleanup()
