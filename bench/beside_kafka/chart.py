"""Draws throughputs as an SVG bar chart: each contestant against the first one."""
import math
from collections.abc import Mapping, Sequence
from xml.sax.saxutils import escape

COLOURS = ("#1f5fa8", "#8fbbe6", "#b3541e", "#e8b48c", "#3d7d44", "#a3cfa7")
WIDTH, LEFT, RIGHT = 720, 200, 60
LEGEND_COLUMNS, LEGEND_WIDTH, LEGEND_LINE = 3, 170, 18
BAR, GAP = 13, 12


def text(x: float, y: float, words: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{escape(words)}</text>'


def bar(x: float, y: float, width: float, series: int) -> str:
    return f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.0f}" height="{BAR - 1}" fill="{COLOURS[series % len(COLOURS)]}"/>'


def draw(title: str, names: list[str], rows: Mapping[str, Sequence[float | None]]) -> str:
    """`rows` has a value for each of `names`; None gets no bar. The first is the baseline, drawn as a line."""
    ratios = {label: {series: value / base for series, value in enumerate(values) if value is not None}
              for label, (base, *values) in rows.items() if base}
    scale = (WIDTH - LEFT - RIGHT) / max(1, math.ceil(2 * max(max(row.values(), default=0) for row in ratios.values())) / 2)
    row_height = BAR * (len(names) - 1) + GAP
    first_top = 46 + LEGEND_LINE * math.ceil((len(names) - 1) / LEGEND_COLUMNS)
    bottom = first_top + row_height * len(ratios)
    parts = [text(16, 24, title, 'font-size="15" font-weight="bold"')]
    for series, name in enumerate(names[1:]):
        x, y = LEFT + LEGEND_WIDTH * (series % LEGEND_COLUMNS), 38 + LEGEND_LINE * (series // LEGEND_COLUMNS)
        parts += [bar(x, y, BAR, series), text(x + BAR + 6, y + 10, name)]
    baseline = LEFT + scale
    parts += [f'<path d="M{baseline:.0f} {first_top - 6}V{bottom}" stroke="#555" stroke-dasharray="4 3"/>',
              text(baseline, bottom + 15, f"{names[0]} = 1", 'text-anchor="middle"')]
    for number, (label, row) in enumerate(ratios.items()):
        top = first_top + number * row_height
        parts.append(text(LEFT - 10, top + (row_height - GAP) / 2 + 4, label, 'text-anchor="end"'))
        for series, ratio in row.items():
            y = top + series * BAR
            parts += [bar(LEFT, y, ratio * scale, series), text(LEFT + ratio * scale + 5, y + BAR - 3, f"{ratio:.2f}", 'font-size="11"')]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {bottom + 28}" width="{WIDTH}" role="img" '
        'font-family="sans-serif" font-size="13" fill="#222">',
        f"<title>{escape(title)}</title>", '<rect width="100%" height="100%" fill="#fff"/>', *parts, "</svg>", ""])
