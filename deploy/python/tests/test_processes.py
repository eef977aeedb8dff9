import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import nbformat
import psutil
import pytest
from conftest import QUICK, daemon, until
from jupyter_client.manager import KernelManager
from nbclient import NotebookClient
from traitlets.config import Config

import fathom

# Jupyter chooses TCP ports before the kernel binds them, and another test's connection may take one meanwhile.
KERNEL = Config(KernelManager={"transport": "ipc", "ip": f"{tempfile.gettempdir()}/fathom-kernel-{os.getpid()}"})


def alive(process):
    with contextlib.suppress(psutil.NoSuchProcess):
        return process.status() != psutil.STATUS_ZOMBIE


@pytest.mark.parametrize("how", ["interrupt", "kill"])
def test_a_stopped_kernel_leaves_no_process_and_can_be_resumed(clicks, tmp_path, how):
    clicks.to_parquet(tmp_path / "clicks.parquet", index=False)
    settings = QUICK | {"train": {"epochs": 25, "early_stopping": {"patience": 25}, "batch_size": 64, "restore_best": False}}
    manager = KernelManager(config=KERNEL)
    manager.start_kernel(cwd=tmp_path)
    kernel = manager.client()
    kernel.start_channels()
    try:
        kernel.wait_for_ready(timeout=120)
        kernel.execute(f"import fathom, pandas; fathom.train(pandas.read_parquet('clicks.parquet'), settings={settings}, workdir='w')")
        until(lambda: "</progress> epoch" in str(kernel.get_iopub_msg(timeout=120)["content"].get("data")))
        python = psutil.Process(manager.provisioner.pid)
        children = python.children(recursive=True)
        assert len(children) >= 3  # the command, the coordinator with etcd, and the worker with the server
        if how == "interrupt":
            manager.interrupt_kernel()
            error = until(lambda: kernel.get_iopub_msg(timeout=120)["content"].get("traceback"))
            assert "fathom.resume" in error[-1] and not any(map(alive, children))
        else:
            python.kill()
            until(lambda: not any(map(alive, children)))
    finally:
        kernel.stop_channels()
        manager.shutdown_kernel(now=True)
    assert not (tmp_path / "w/run/result.json").exists()
    assert fathom.resume(tmp_path / "w").hash == fathom.train(clicks, settings=settings).hash == fathom.load(tmp_path / "w").hash


def free_address():
    with socket.create_server(("127.0.42.1", 0)) as listener:
        return "{}:{}".format(*listener.getsockname())


def test_submit_to_a_running_cluster(model, clicks, tmp_path):
    coordinator, server = free_address(), free_address()
    with (
        daemon("coordinator", "--insecure", "--name=c", "--listen", coordinator, "--embedded-etcd", tmp_path / "etcd"),
        daemon("ps", "--insecure", "--name=p", "--listen", server, "--coordinator", coordinator, "--data-dir", tmp_path / "p"),
        daemon("worker", "--insecure", "--name=w", "--coordinator", coordinator),
    ):
        settings = QUICK | {"cluster": {"ps": 1, "replicas": 1, "workers": 1}, "checkpoint.dir": tmp_path / "checkpoints"}
        cluster = {"coordinator": coordinator, "insecure": True}
        with pytest.raises(fathom.InputError, match="cannot read a table in memory"):
            fathom.submit(clicks, **cluster)
        job = fathom.submit(clicks, settings=settings, workdir=tmp_path / "shared", **cluster)
        assert job.wait()["model_hash"] == model.hash
        assert fathom.RemoteJob(job.name, **cluster).model().predict(clicks).equals(model.predict(clicks))

        settings |= {"metadata.name": "endless", "train": {"epochs": 10000, "early_stopping": {"patience": 10000}, "restore_best": False}}
        job = fathom.submit(clicks, settings=settings, workdir=tmp_path / "second", **cluster)
        fathom.RemoteJob(**cluster).cancel()
        with pytest.raises(fathom.FathomError, match="cancelled"):
            job.wait()


def test_the_example_notebook(tmp_path):
    notebook = nbformat.read(Path(__file__).parents[1] / "example.ipynb", 4)
    checks = "assert scores['fathom'] > scores['LightGBM'] - 0.03 > 0.6 and small.size < model.size and 0 < served[0] < 1"
    notebook.cells.append(nbformat.v4.new_code_cell(checks))
    shown = str(NotebookClient(notebook, timeout=900, config=KERNEL).execute(cwd=tmp_path))
    assert "<progress" in shown and "<iframe" in shown


def test_the_examples_of_the_manual(clicks, tmp_path):
    root = Path(__file__).parents[3]
    guide, readme = (re.findall(r"```python\n(.*?)```", (root / page).read_text(), re.DOTALL) for page in ("docs/python.md", "README.md"))
    clicks[:1500].to_csv(tmp_path / "clicks.csv", index=False)
    script = [*guide[:2], "saved = clicks.pop('score'); new = clicks", *readme, "assert scores.equals(saved)"]  # the others need a cluster
    subprocess.run([sys.executable, "-c", "\n".join(script)], cwd=tmp_path, check=True)
