"""A model in a process that lives for long."""

import gc
import multiprocessing
import pickle
import shutil
import tempfile
import threading
import warnings

import pytest
from conftest import QUICK

import fathom

FORK = multiprocessing.get_context("fork")


def succeeds(child):
    child.join(60)
    child.kill()
    return child.exitcode == 0


def test_a_model_does_not_change_with_its_folder(model, clicks, tmp_path):
    fathom.train(clicks.assign(clicked=1 - clicks.clicked), settings=QUICK, workdir=(folder := tmp_path / "work"))
    used, unused = fathom.load(folder), fathom.load(folder)
    scores, report = used.predict(clicks), used._repr_html_()
    assert used.path == folder / "run/artifact"
    shutil.copytree(model.path.parents[1], folder, dirs_exist_ok=True)  # overwrites the files in place
    assert fathom.load(folder).hash == model.hash != used.hash
    for same in (used, unused, fathom.load(used.path), pickle.loads(pickle.dumps(used))):
        assert same.predict(clicks).equals(scores)
    assert used._repr_html_() == report
    with pytest.warns(fathom.FathomWarning, match="without its optimizer state"):
        assert used.update(clicks[:900], fail_on_gate=False).spec["from"]["state_hash"] == used.hash
    with pytest.raises(fathom.InputError, match="deleted or replaced"):
        used.shrink("10%")


def test_a_model_outlives_all_temporary_files(model, clicks, tmp_path, monkeypatch):
    scores = model.predict(clicks)
    monkeypatch.setattr(tempfile, "tempdir", str(temporary := tmp_path / "tmp"))
    copy = pickle.loads(pickle.dumps(model))
    monkeypatch.chdir(temporary)
    for _ in range(2):
        shutil.rmtree(temporary)
        assert copy.predict(clicks).equals(scores)
        (copy.path / "dense.safetensors").unlink()
        copy.close()
        assert copy.predict(clicks).equals(scores)
    del copy
    gc.collect()
    assert not list(temporary.iterdir())


def test_a_fork_needs_neither_the_threads_nor_the_files_of_its_parent(model, clicks):
    models, scores = [pickle.loads(pickle.dumps(model))], model.predict(clicks)
    stop, dropped, answers = threading.Event(), FORK.Event(), []

    def busy():
        while not stop.is_set():
            answers.append(models[0].predict(clicks).equals(scores))

    def work():
        assert models[0].predict(clicks).equals(scores)
        models[0].close()
        assert dropped.wait(60) and models[0].predict(clicks).equals(scores)

    threads, children = [threading.Thread(target=busy) for _ in range(3)], [FORK.Process(target=work) for _ in range(3)]
    for each in threads + children:
        each.start()
        answers.append(models[0].predict(clicks).equals(scores))
    stop.set()
    for thread in threads:
        thread.join()
    models.clear()
    gc.collect()
    dropped.set()
    assert [succeeds(child) for child in children] == [True] * 3 and all(answers)


def test_every_new_warning_is_shown_at_the_caller(model, clicks):
    with warnings.catch_warnings(record=True) as told:
        warnings.simplefilter("default")
        for changed in ({"user_id": -1}, {"user_id": -1}, {"page": "other"}):
            model.predict(clicks.assign(**changed))
    assert [("page" in str(w.message), w.filename) for w in told] == [(False, __file__), (True, __file__)]
