"""Shows the events of a training, in a notebook or on a terminal."""

import html
import shutil
import sys
from typing import Any, Self

from ._command import Json

BAR_WIDTH = 20


class Progress:
    """One line that is drawn again at every event. It needs no widgets, so it works in every notebook."""

    def __init__(self, shown: bool) -> None:
        shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
        self._notebook = shown and hasattr(shell, "kernel")
        self._terminal = shown and not self._notebook and sys.stderr.isatty()
        self._handle: Any = None
        self._score = ""

    def __enter__(self) -> Self:
        self._draw(None, "starting")
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self._draw(0 if failure else 1, "stopped" if failure else "done")
        if self._terminal:
            print(file=sys.stderr)

    def __call__(self, event: Json) -> None:
        if event["event"] == "score" and (values := event.get("values") or {"auc": event.get("auc")}):
            name, value = next(iter(values.items()))
            self._score = "" if value is None else f", {event['split']} {name} {value:.4f}"
        if "number" in event:
            self._draw(None, f"trial {event['number']}: {event['changes'] or 'the job as it is'}")
        elif text := event.get("trouble") or event.get("detail"):
            self._draw(event.get("step", 0) / event["steps"] if event.get("steps") else None, text)

    def _draw(self, share: float | None, text: str) -> None:
        text = "".join(c if c.isprintable() else " " for c in text + self._score)
        if self._notebook:
            from IPython.display import display

            value = "" if share is None else f' value="{share:.3f}"'
            bundle = {"text/html": f"<progress{value}></progress> {html.escape(text)}", "text/plain": text}
            if self._handle:
                self._handle.update(bundle, raw=True)
            else:
                self._handle = display(bundle, raw=True, display_id=True)
        elif self._terminal:
            line = f"[{'#' * round(BAR_WIDTH * (share or 0)):{BAR_WIDTH}}] {text}"
            print(f"\r{line[: shutil.get_terminal_size().columns - 1]}\x1b[K", end="", file=sys.stderr, flush=True)
