"""The picture on the README's first screen: what some commands have printed."""

from collections.abc import Iterator
from html import escape

from programs import Result
from shell import Shell

WIDTH, LINE, MARGIN = 720, 17, 18


def screen(sh: Shell) -> Iterator[Result]:
    sh("fathom init --example quickstart")
    for command, first, last in (
        ("fathom run quickstart.yaml --budget auto --workdir run", "quickstart: done", "exported"),
        ("fathom search explain run", "frontier", "Point"),
        ("fathom chaos quickstart.yaml --faults 3 --set data.synthetic.train_rows=400000", "", "expected"),
    ):
        lines = sh(command).splitlines()
        begin = next(i for i, line in enumerate(lines) if line.startswith(first))
        end = next(i for i, line in enumerate(lines) if line.startswith(last))
        yield {"command": command, "output": "\n".join(lines[begin : end + (last != "Point")])}


def draw(figures: list[Result]) -> str:
    """Return the stored output as a terminal's window."""
    shown: list[tuple[str, str]] = []
    for row in (row for figure in figures if figure["table"] == "screen" for row in figure["rows"]):
        shown += [(f"$ {row['command']}", "#7ee787"), *((line, "#e6edf3") for line in row["output"].splitlines()), ("", "")]
    height = LINE * len(shown) + MARGIN
    texts = (
        f'<text x="{MARGIN}" y="{MARGIN + LINE * (i + 0.6):.0f}" fill="{color}" xml:space="preserve">{escape(line)}</text>\n'
        for i, (line, color) in enumerate(shown)
        if line
    )
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="monospace" font-size="13">\n'
        f'<rect width="100%" height="100%" rx="8" fill="#0d1117"/>\n{"".join(texts)}</svg>\n'
    )
