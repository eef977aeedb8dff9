"""Draws the tables of the headline as AUC over CPU time, in SVG."""

from html import escape
from itertools import groupby
from math import ceil, floor, log10

from programs import Result

TITLES = {"million": "A million generated records", "movielens": "MovieLens 1M"}
# These colors can be told apart with the common kinds of color blindness.
COLORS = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#666666")
# The size of a plot, and the margins around it.
WIDTH, HEIGHT, LEFT, TOP, BOTTOM = 380, 260, 70, 40, 100
SECONDS = (1, 3, 10, 30, 100, 300)


def text(x: float, y: float, words: str, anchor: str = "middle", more: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{more}>{escape(words)}</text>'


def plot(table: Result) -> list[str]:
    aucs: list[float] = [row["test AUC"] for row in table["rows"]]
    low, high = floor(100 * min(aucs)), ceil(100 * max(aucs))  # in hundredths

    def x(seconds: float) -> float:
        return WIDTH * log10(seconds) / log10(SECONDS[-1])

    def y(auc: float) -> float:
        return HEIGHT * (high - 100 * auc) / (high - low)

    parts = [
        text(WIDTH / 2, -16, TITLES[table["table"]], more=' font-weight="bold"'),
        text(WIDTH / 2, HEIGHT + 38, "CPU seconds (logarithmic)"),
        text(-HEIGHT / 2, -46, "test AUC", more=' transform="rotate(-90)"'),
    ]
    for seconds in SECONDS:
        parts.append(f'<path d="M{x(seconds):.1f} 0v{HEIGHT}" stroke="#ddd"/>')
        parts.append(text(x(seconds), HEIGHT + 18, str(seconds)))
    for auc in (hundredths / 100 for hundredths in range(low, high + 1)):
        parts.append(f'<path d="M0 {y(auc):.1f}h{WIDTH}" stroke="#ddd"/>')
        parts.append(text(-8, y(auc) + 4, f"{auc:.2f}", "end"))
    for color, (_, rows) in zip(COLORS, groupby(table["rows"], lambda row: row["program"]), strict=True):
        points = [(x(row["CPU s"]), y(row["test AUC"])) for row in rows]
        line = " ".join(f"{across:.1f},{down:.1f}" for across, down in points)
        parts.append(f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="1.5"/>')
        parts.extend(f'<circle cx="{across:.1f}" cy="{down:.1f}" r="4.5" fill="{color}"/>' for across, down in points)
    return parts


def draw(figures: list[Result]) -> str:
    tables = [table for table in figures if table["table"] in TITLES]
    width, height = len(tables) * (LEFT + WIDTH) + 30, TOP + HEIGHT + BOTTOM
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" font-size="13">',
        f'<rect width="{width}" height="{height}" fill="white"/>',
    ]
    for i, table in enumerate(tables):
        parts += [f'<g transform="translate({LEFT + i * (LEFT + WIDTH)} {TOP})">', *plot(table), "</g>"]
    programs = dict.fromkeys(row["program"] for table in tables[:1] for row in table["rows"])
    for i, program in enumerate(programs):
        parts.append(f'<circle cx="{LEFT + 160 * i}" cy="{height - 38}" r="4.5" fill="{COLORS[i]}"/>')
        parts.append(text(LEFT + 160 * i + 10, height - 34, program, "start"))
    processors = " and ".join(sorted({f"{table['processor']} ({table['simd']})" for table in tables}))
    parts.append(text(width / 2, height - 10, f"Each line joins the trainings of a program. The processor is {processors}."))
    return "\n".join([*parts, "</svg>", ""])
