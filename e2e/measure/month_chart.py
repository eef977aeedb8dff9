"""Draws the next day's AUC of a follower's models and of fresh ones, in SVG."""

from math import ceil, floor

from chart import COLORS, text
from programs import Result

# The size of a plot, and the margins around it.
WIDTH, HEIGHT, LEFT, TOP, BOTTOM = 240, 220, 62, 40, 80


def plot(row: Result) -> list[str]:
    series: dict[str, list[tuple[int, float]]] = row["curve"]
    first, last = series["follower"][0][0], series["follower"][-1][0]
    aucs = [auc for points in series.values() for _, auc in points]
    low, high = floor(50 * min(aucs)), ceil(50 * max(aucs))  # in fiftieths

    def x(day: int) -> float:
        return WIDTH * (day - first) / (last - first)

    def y(auc: float) -> float:
        return HEIGHT * (high - 50 * auc) / (high - low)

    parts = [text(WIDTH / 2, -16, row["log"], more=' font-weight="bold"'), text(WIDTH / 2, HEIGHT + 38, "days trained on")]
    parts += [text(x(day), HEIGHT + 18, str(day)) for day in range(first, last + 1, 5)]
    for auc in (fiftieths / 50 for fiftieths in range(low, high + 1)):
        parts.append(f'<path d="M0 {y(auc):.1f}h{WIDTH}" stroke="#ddd"/>')
        parts.append(text(-8, y(auc) + 4, f"{auc:.2f}", "end"))
    for color, (name, points) in zip(COLORS, series.items(), strict=False):
        if name == "follower":
            line = " ".join(f"{x(day):.1f},{y(auc):.1f}" for day, auc in points)
            parts.append(f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="2"/>')
        else:
            parts += [f'<circle cx="{x(day):.1f}" cy="{y(auc):.1f}" r="4" fill="{color}"/>' for day, auc in points]
    return parts


def draw(figures: list[Result]) -> str:
    rows = next(table["rows"] for table in figures if table["table"] == "updates")
    width, height = len(rows) * (LEFT + WIDTH) + 20, TOP + HEIGHT + BOTTOM
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" font-size="13">',
        f'<rect width="{width}" height="{height}" fill="white"/>',
        text(-TOP - HEIGHT / 2, 16, "AUC on the next day", more=' transform="rotate(-90)"'),
    ]
    for i, row in enumerate(rows):
        parts += [f'<g transform="translate({LEFT + i * (LEFT + WIDTH)} {TOP})">', *plot(row), "</g>"]
    for i, name in enumerate(rows[0]["curve"]):
        parts.append(f'<circle cx="{LEFT + 150 * i}" cy="{height - 18}" r="4" fill="{COLORS[i]}"/>')
        parts.append(text(LEFT + 150 * i + 10, height - 14, name, "start"))
    return "\n".join([*parts, "</svg>", ""])
