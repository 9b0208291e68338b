"""Draws throughputs as an SVG bar chart: each contestant against the first one."""
import math
from xml.sax.saxutils import escape

COLOURS = ("#1f5fa8", "#8fbbe6", "#b3541e", "#e8b48c")
WIDTH, LEFT, RIGHT, TOP = 720, 160, 60, 64
BAR, GAP = 13, 12


def text(x: float, y: float, words: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{escape(words)}</text>'


def bar(x: float, y: float, width: float, series: int) -> str:
    return f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.0f}" height="{BAR - 1}" fill="{COLOURS[series % len(COLOURS)]}"/>'


def draw(title: str, names: list[str], rows: dict[str, list[float]]) -> str:
    """`rows` has a value for each of `names`. The first is the baseline, drawn as a line."""
    ratios = {label: [value / values[0] for value in values[1:]] for label, values in rows.items()}
    scale = (WIDTH - LEFT - RIGHT) / max(1, math.ceil(2 * max(max(row) for row in ratios.values())) / 2)
    row_height = BAR * (len(names) - 1) + GAP
    bottom = TOP + row_height * len(rows)
    parts = [text(16, 24, title, 'font-size="15" font-weight="bold"')]
    for series, name in enumerate(names[1:]):
        parts += [bar(LEFT + 150 * series, 38, BAR, series), text(LEFT + 150 * series + BAR + 6, 48, name)]
    baseline = LEFT + scale
    parts += [f'<path d="M{baseline:.0f} {TOP - 6}V{bottom}" stroke="#555" stroke-dasharray="4 3"/>',
              text(baseline, bottom + 15, f"{names[0]} = 1", 'text-anchor="middle"')]
    for number, (label, row) in enumerate(ratios.items()):
        top = TOP + number * row_height
        parts.append(text(LEFT - 10, top + (row_height - GAP) / 2 + 4, label, 'text-anchor="end"'))
        for series, ratio in enumerate(row):
            y = top + series * BAR
            parts += [bar(LEFT, y, ratio * scale, series), text(LEFT + ratio * scale + 5, y + BAR - 3, f"{ratio:.2f}", 'font-size="11"')]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {bottom + 28}" width="{WIDTH}" role="img" '
        'font-family="sans-serif" font-size="13" fill="#222">',
        f"<title>{escape(title)}</title>", '<rect width="100%" height="100%" fill="#fff"/>', *parts, "</svg>", ""])
