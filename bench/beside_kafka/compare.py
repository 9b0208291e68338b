"""Runs the same Kafka clients against Apache Kafka and Pessoa in turn, prints a table of medians, and draws it.

The ratios in brackets compare with the first column. Above 1 is better, whatever the unit.
"""
import argparse
import shlex
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from chart import draw
from loads import Contestant, Figures, Loads, Shape
from servers import Cluster

SHAPES = {f"flood-{partitions}x{kib}": Shape(partitions, kib) for partitions, kib in ((1, 16), (1, 512), (100, 16), (1000, 16), (1000, 2))}
ROWS: dict[str, Callable[[Loads, Contestant], Figures]] = {
    **{row: partial(Loads.flood, shape=shape) for row, shape in SHAPES.items()},
    "flat-1": partial(Loads.flat_out, partitions=1),
    "flat-100": partial(Loads.flat_out, partitions=100),
    "large-batches": partial(Loads.flat_out, partitions=1, batch_bytes=512 << 10, read=False),
    "steady-1": partial(Loads.steady, partitions=1),
    "steady-100": partial(Loads.steady, partitions=100),
    "waiting-1": partial(Loads.waiting, clients=1),
    "waiting-16": partial(Loads.waiting, clients=16),
    "waiting-100": partial(Loads.waiting, clients=100),
    "wide-10": partial(Loads.wide, partitions=10),
    "wide-2000": partial(Loads.wide, partitions=2000),
}
CHART_LABELS = {
    **{f"{row}: {verb}, MB/s": f"{verb.title()}, {shape.partitions:,} × {shape.batch_kib} KiB"
       for verb in ("write", "read") for row, shape in SHAPES.items()},
    "flat-1: write, MB/s": "Java: write, 1 partition",
    "flat-100: write, MB/s": "Java: write, 100 partitions",
    "large-batches: write, MB/s": "Java: write, large batches",
    "flat-1: read, MB/s": "Java: read, 1 partition",
    "flat-100: read, MB/s": "Java: read, 100 partitions",
    "waiting-1: records/s": "1 waiting client",
    "waiting-16: records/s": "16 waiting clients",
    "waiting-100: records/s": "100 waiting clients",
}
NEVER = str(2**63 - 1)  # Kafka's default of both settings
MODES: dict[str, dict[str, str]] = {"synced": {}, "unsynced": {"flush.messages": NEVER, "flush.ms": NEVER}}


def fits(row: str, nodes: int) -> bool:
    return nodes == 1 or row not in SHAPES or SHAPES[row].partitions == 1


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/compare", description=__doc__)
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--chart", type=Path, default=Path("build/beside_kafka/chart.svg"), help="(default: %(default)s)")
    parser.add_argument("--pessoa", action="append", metavar="NAME=COMMAND",
                        help="a build or settings to measure; may be repeated (default: 'Pessoa=build/release/pessoa start')")
    parser.add_argument("--no-kafka", action="store_true", help="compare only the builds of Pessoa")
    parser.add_argument("--no-synced-kafka", action="store_true", help="leave out Kafka with flush.messages=1, which is slow")
    parser.add_argument("--no-disk", action="store_true", help="leave out the bare disk")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="also the number of replicas")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=1_000_000, help="of 1 KiB, in each run flat out of the Java client")
    parser.add_argument("--megabytes", type=int, default=1000, help="in each run of flood (default: %(default)s)")
    parser.add_argument("--rows", nargs="+", choices=["flood", *ROWS], default=list(ROWS), help="flood: all five of its rows")
    parser.add_argument("--modes", nargs="+", choices=MODES, default=list(MODES), help="of Pessoa")
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.records, arguments.megabytes) < 1:
        parser.error("--rounds, --records and --megabytes must be at least 1")
    if not all("=" in each for each in arguments.pessoa or []):
        parser.error("--pessoa takes NAME=COMMAND, such as 'old=./pessoa start'")
    arguments.rows = [row for each in arguments.rows for row in (SHAPES if each == "flood" else [each])]
    if left_out := [row for row in arguments.rows if not fits(row, arguments.nodes)]:
        reason = f"flood needs one leader for all partitions, so three nodes cannot run {', '.join(left_out)}"
        arguments.rows = [row for row in arguments.rows if row not in left_out]
        if not arguments.rows:
            parser.error(reason)
        print(reason, file=sys.stderr)
    return arguments


def warm_up(kafka: Contestant, arguments: argparse.Namespace, loads: Loads) -> None:
    """A broker whose compiler is still at work would flatter Pessoa."""
    rows = []
    if any(row not in SHAPES for row in arguments.rows):
        rows += ["flat-100", "waiting-100", "flat-1", "waiting-16", "flat-100", "waiting-100"]
    if any(row in SHAPES for row in arguments.rows):
        rows += ["flood-1x16", "flood-1x512", "flood-100x16"]
    for row in rows:
        if fits(row, arguments.nodes):
            ROWS[row](loads, kafka)


def start_contestants(arguments: argparse.Namespace, loads: Loads, home: Path, cleanup: ExitStack) -> list[Contestant]:
    contestants: list[Contestant] = []

    def new_cluster() -> Cluster:
        cluster = Cluster(home / str(len(contestants)))
        cleanup.callback(cluster.stop)
        return cluster

    if not arguments.no_kafka:
        kafka = Contestant("Kafka", new_cluster(), {})
        kafka.cluster.start_kafka(loads.jars, arguments.nodes)
        warm_up(kafka, arguments, loads)
        contestants.append(kafka)
        if not arguments.no_synced_kafka:
            contestants.append(Contestant("Kafka, synced", kafka.cluster, {"flush.messages": "1"}, slow=True))
    for each in arguments.pessoa or ["Pessoa=build/release/pessoa start"]:
        name, _, command = each.partition("=")
        cluster = new_cluster()
        cluster.start_pessoa(shlex.split(command), arguments.nodes)
        contestants += [Contestant(f"{name}, {mode}", cluster, MODES[mode]) for mode in arguments.modes]
    return contestants


def print_cells(title: str, cells: list[str]) -> None:
    print(f"| {title} | {' | '.join(cells)} |", flush=True)


def print_line(title: str, values: Sequence[float | None]) -> None:
    cells = ["" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.3g}" for value in values]
    base = values[0]
    for column, value in enumerate(values):
        if column > 0 and base and value:
            cells[column] += f" ({value / base if title.endswith('/s') else base / value:.2f})"
    print_cells(title, cells)


def medians_in_turn(row: str, turns: list[tuple[str, Callable[[], Figures]]], rounds: int) -> list[Figures]:
    runs: list[list[Figures]] = [[] for _ in turns]
    for number in range(rounds):
        for turn in range(len(turns)):
            column = (number + turn) % len(turns)
            name, run = turns[column]
            runs[column].append(run())
            print(row, name, runs[column][-1], file=sys.stderr)
    return [{figure: statistics.median(run[figure] for run in of_one) for figure in of_one[0]} for of_one in runs]


def main() -> None:
    arguments = read_arguments()
    loads = Loads(arguments.jars, arguments.records, arguments.megabytes)
    throughputs: dict[str, list[float | None]] = {}
    with ExitStack() as cleanup:
        home = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        contestants = start_contestants(arguments, loads, home, cleanup)
        print(f"| | {' | '.join(who.name for who in contestants)} |\n|---|{'---:|' * len(contestants)}")
        for row in arguments.rows:
            turns: list[tuple[str, Callable[[], Figures]]] = [(who.name, partial(ROWS[row], loads, who)) for who in contestants]
            with_disk = row in SHAPES and not arguments.no_disk
            if with_disk:
                turns.append(("bare disk", partial(loads.bare_disk, home, SHAPES[row])))
            columns = medians_in_turn(row, turns, arguments.rounds)
            disk = max(columns.pop().values()) if with_disk else None
            for figure in columns[0]:
                title, medians = f"{row}: {figure}", [column.get(figure) for column in columns]
                print_line(title, medians)
                if disk and figure == "write, MB/s":
                    shares = [f"{column[figure] / disk:.2f}" for column in columns]
                    print_cells(f"{row}: write, share of the bare disk's {disk:,.0f} MB/s", shares)
                if title in CHART_LABELS:
                    throughputs[CHART_LABELS[title]] = medians
        print_line("resident memory at the end, MB", [who.cluster.resident_mb() for who in contestants])
    if throughputs and len(contestants) > 1:
        setup = "one node" if arguments.nodes == 1 else "three nodes, three replicas"
        ordered = {label: throughputs[label] for label in CHART_LABELS.values() if label in throughputs}
        arguments.chart.write_text(draw(f"Throughput against {contestants[0].name}, {setup}", [who.name for who in contestants], ordered))
        print(f"the chart is in {arguments.chart}", file=sys.stderr)


if __name__ == "__main__":
    main()
