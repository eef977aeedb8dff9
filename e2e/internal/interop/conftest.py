"""Checks of fathom by other programs. .ci/interop installs these and runs the checks."""

import json
import os
import subprocess

import pytest


@pytest.fixture(scope="session")
def fathom(tmp_path_factory):
    """Runs the program in $FATHOM with -o json unless told otherwise, and returns what it printed."""
    home = tmp_path_factory.mktemp("home")
    env = os.environ | {"FATHOM_RUNS": str(home / "runs"), "FATHOM_DATA_CACHE": f"{home}/cache,1GB"}

    def run(*args, output="json"):
        flags = ["-o", output] if output else []
        done = subprocess.run([os.environ["FATHOM"], *map(str, args), *flags], env=env, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout) if output == "json" else done.stdout

    return run


@pytest.fixture(scope="session")
def write_job():
    def write(path, **spec):
        path.write_text(json.dumps({"apiVersion": "fathom.dev/v1alpha1", "kind": "TrainingJob", "metadata": {"name": "interop"}, "spec": spec}))
        return path

    return write
