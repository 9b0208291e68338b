"""The rounds of latency.py: their medians, and the targets that they are held to."""
import statistics
from collections.abc import Iterator
from typing import NamedTuple

Figures = dict[str, float]
COLUMNS = {"p50": "p50, ms", "p99": "p99, ms", "p999": "p99.9, ms", "commitCpuMs": "CPU/commit, ms", "nodeCpuPercent": "CPU/node, %",
           "stolenPercent": "stolen, %"}
P99_MS_MAX = 10  # or twice the floor's p99 of the same round, if that is more


class Target(NamedTuple):
    name: str
    ratio: float
    limit: float

    @property
    def is_met(self) -> bool:
        return self.ratio <= self.limit


class Results:
    def __init__(self, programs: list[str], rates: dict[str, int]) -> None:
        self.programs = programs
        self.rates = rates
        self.rounds: dict[tuple[str, str], list[Figures]] = {}

    def add(self, load: str, row: str, figures: Figures) -> None:
        self.rounds.setdefault((load, row), []).append(figures)

    def values(self, load: str, row: str, column: str) -> list[float]:
        return [figures[column] for figures in self.rounds.get((load, row), []) if column in figures]

    def median(self, load: str, row: str, column: str) -> float | None:
        values = self.values(load, row, column)
        return statistics.median(values) if values else None

    def targets(self, program: str) -> Iterator[Target]:
        """Those whose rows were run."""
        minimal, native = f"{program}, minimal", f"{program}, native"
        for name, load, column, row, base_row, limit in (
                ("p50, minimal / floor", "steady", "p50", minimal, "floor", 2.5),
                ("p50, native / minimal", "steady", "p50", native, minimal, 1.3),
                ("CPU for a lone commit, minimal / floor", "lone", "commitCpuMs", minimal, "floor", 3.0)):
            if (value := self.median(load, row, column)) and (base := self.median(load, base_row, column)):
                yield Target(name, value / base, limit)
        if tails := self.values("steady", native, "p99"):
            floors = self.values("steady", "floor", "p99")
            ratios = [tail / max(P99_MS_MAX, 2 * floor) for tail, floor in zip(tails, floors or [0.0] * len(tails))]
            allowed = f"max({P99_MS_MAX} ms, 2 x floor)" if floors else f"{P99_MS_MAX} ms"
            within = f"within it in {sum(ratio <= 1 for ratio in ratios)} of {len(ratios)} rounds"
            yield Target(f"p99, native / {allowed}, {within}", statistics.median(ratios), 1)

    def meets_targets(self) -> bool:
        return all(target.is_met for target in self.targets(self.programs[-1]))

    def as_text(self, each_round: bool) -> Iterator[str]:
        width = max(20, *(len(row) for _, row in self.rounds))
        for load, rate in self.rates.items():
            yield "  ".join([f"{rate:,} records/s".ljust(width), *COLUMNS.values(), *["p99 of each round"] * each_round])
            for row in (row for its_load, row in self.rounds if its_load == load):
                cells = [row.ljust(width)]
                for column, title in COLUMNS.items():
                    median = self.median(load, row, column)
                    cells.append(("-" if median is None else f"{median:.2f}").rjust(len(title)))
                if each_round:
                    cells += (f"{tail:5.1f}" for tail in self.values(load, row, "p99"))
                yield "  ".join(cells)
            yield ""
        for program in self.programs:
            for target in self.targets(program):
                yield f"{program}: {target.name}: {target.ratio:.2f} (at most {target.limit:g}: {'met' if target.is_met else 'MISSED'})"
        if p99 := self.median("steady", f"{self.programs[-1]}, native", "p99"):
            yield f"p99: {p99:.2f} ms"

    def as_json(self) -> dict[str, object]:
        native, single = f"{self.programs[-1]}, native", f"{self.programs[-1]}, one-replica"
        summary = {"p50Ms": (native, "p50"), "p99Ms": (native, "p99"), "p999Ms": (native, "p999"), "oneReplicaP99Ms": (single, "p99"),
                   "oneNodeCpuPercent": (single, "nodeCpuPercent"), "bareP99Ms": ("disk", "p99")}
        rows: list[dict[str, object]] = []
        for (load, row), rounds in self.rounds.items():
            rows.append({"load": load, "row": row, "eachRound": rounds})
            rows[-1].update((column, self.median(load, row, column)) for column in COLUMNS)
        return {**{key: self.median("steady", *cell) for key, cell in summary.items()},
                "rounds": max(map(len, self.rounds.values())),
                "rows": rows,
                "targets": {program: [target._asdict() for target in self.targets(program)] for program in self.programs}}
