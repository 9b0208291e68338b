"""The table of all stages, and below it their failures."""
from __future__ import annotations

import os
from collections.abc import Sequence

from .stage import State

FAILURES_MAX = 10  # of one stage


def result_of(state: State) -> str:
    record = state.record
    if not record.commit:
        return "not run"
    if not state.is_current:
        return "not compared"
    if record.has_passed:
        return "passed" + (f" (earlier failures: {len(record.failures)})" if record.failures else "")
    return ("FAILED" if record.open_failures else "unfinished") + (f" ({record.done:.0f} of {record.total:.0f})" if record.total else "")


def row_of(state: State) -> list[str]:
    name = state.stage.name if state.stage.is_required else f"({state.stage.name})"
    if not state.record.commit:
        return [name, result_of(state), "", "", ""]
    minutes, seconds = divmod(round(state.record.seconds), 60)
    log = min(str(state.record.log), os.path.relpath(state.record.log), key=len)
    return [name, result_of(state), state.record.commit[:8], f"{minutes // 60}:{minutes % 60:02}:{seconds:02}", log]


def failure_lines(state: State) -> list[str]:
    failures = sorted(state.record.failures, key=lambda failure: not failure.is_open)
    lines = []
    for failure in failures[:FAILURES_MAX]:
        lines += [f"{state.stage.name}: {failure.part}: {failure.reason}" + ("" if failure.is_open else " (it passed later)"),
                  f"    again: {failure.replay}"]
    if len(failures) > FAILURES_MAX:
        lines.append(f"{state.stage.name}: and {len(failures) - FAILURES_MAX} more, which are in record.json beside the log")
    return lines


def format_table(states: Sequence[State]) -> str:
    rows = [["stage", "result", "commit", "time", "log"], *map(row_of, states)]
    widths = [max(map(len, column)) for column in zip(*rows)]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() for row in rows]
    failures = [line for state in states for line in failure_lines(state)]
    return "\n".join([*lines, "", *failures] if failures else lines)
