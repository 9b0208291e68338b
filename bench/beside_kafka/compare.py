"""Runs the same Kafka clients against Apache Kafka and Pessoa in turn, prints a table of medians, and draws it.

The ratios in brackets compare with the first column. Above 1 is better, whatever the unit.
"""
import argparse
import shlex
import statistics
import sys
import tempfile
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from chart import draw
from loads import Contestant, Figures, Loads
from servers import Cluster

ROWS: dict[str, Callable[[Loads, Contestant], Figures]] = {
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
    "flat-1: write, MB/s": "Write, 1 partition",
    "flat-100: write, MB/s": "Write, 100 partitions",
    "large-batches: write, MB/s": "Write, large batches",
    "flat-1: read, MB/s": "Read, 1 partition",
    "flat-100: read, MB/s": "Read, 100 partitions",
    "waiting-1: records/s": "1 waiting client",
    "waiting-16: records/s": "16 waiting clients",
    "waiting-100: records/s": "100 waiting clients",
}
NEVER = str(2**63 - 1)  # Kafka's default of both settings
MODES: dict[str, dict[str, str]] = {"synced": {}, "unsynced": {"flush.messages": NEVER, "flush.ms": NEVER}}


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/compare", description=__doc__)
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--chart", type=Path, default=Path("build/beside_kafka/chart.svg"), help="(default: %(default)s)")
    parser.add_argument("--pessoa", action="append", metavar="NAME=COMMAND",
                        help="a build or settings to measure; may be repeated (default: 'Pessoa=build/release/pessoa start')")
    parser.add_argument("--no-kafka", action="store_true", help="compare only the builds of Pessoa")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="also the number of replicas")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=1_000_000, help="of 1 KiB, in each run flat out")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS))
    parser.add_argument("--modes", nargs="+", choices=MODES, default=list(MODES))
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.records) < 1:
        parser.error("--rounds and --records must be at least 1")
    if not all("=" in each for each in arguments.pessoa or []):
        parser.error("--pessoa takes NAME=COMMAND, such as 'old=./pessoa start'")
    return arguments


def start_contestants(arguments: argparse.Namespace, loads: Loads, cleanup: ExitStack) -> list[Contestant]:
    home = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
    contestants: list[Contestant] = []

    def new_cluster() -> Cluster:
        cluster = Cluster(home / str(len(contestants)))
        cleanup.callback(cluster.stop)
        return cluster

    if not arguments.no_kafka:
        kafka = Contestant("Kafka", new_cluster(), {})
        kafka.cluster.start_kafka(loads.jars, arguments.nodes)
        # A broker whose compiler is still at work would flatter Pessoa.
        for row in ("flat-100", "waiting-100", "flat-1", "waiting-16", "flat-100", "waiting-100"):
            ROWS[row](loads, kafka)
        contestants.append(kafka)
    for each in arguments.pessoa or ["Pessoa=build/release/pessoa start"]:
        name, _, command = each.partition("=")
        cluster = new_cluster()
        cluster.start_pessoa(shlex.split(command), arguments.nodes)
        contestants += [Contestant(f"{name}, {mode}", cluster, MODES[mode]) for mode in arguments.modes]
    return contestants


def print_line(title: str, values: list[float]) -> None:
    cells = [f"{value:,.0f}" if value >= 100 else f"{value:.3g}" for value in values]
    for column, value in enumerate(values):
        if column > 0 and min(value, values[0]) > 0:
            cells[column] += f" ({value / values[0] if title.endswith('/s') else values[0] / value:.2f})"
    print(f"| {title} | {' | '.join(cells)} |", flush=True)


def main() -> None:
    arguments = read_arguments()
    loads = Loads(arguments.jars, arguments.records)
    throughputs: dict[str, list[float]] = {}
    with ExitStack() as cleanup:
        contestants = start_contestants(arguments, loads, cleanup)
        print(f"| | {' | '.join(who.name for who in contestants)} |\n|---|{'---:|' * len(contestants)}")
        for row in arguments.rows:
            runs: list[list[Figures]] = [[] for _ in contestants]
            for number in range(arguments.rounds):
                for turn in range(len(contestants)):
                    column = (number + turn) % len(contestants)
                    runs[column].append(ROWS[row](loads, contestants[column]))
                    print(row, contestants[column].name, runs[column][-1], file=sys.stderr)
            for figure in runs[0][0]:
                title, medians = f"{row}: {figure}", [statistics.median(run[figure] for run in of_one) for of_one in runs]
                print_line(title, medians)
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
