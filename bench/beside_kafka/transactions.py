"""Transactions of the same Java client against three nodes of Apache Kafka and of Pessoa, in turn. Prints a table of medians."""
import argparse
import statistics
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

from compare import print_line
from servers import Cluster

FIGURES = ("transactions/s", "commit p50, ms", "commit p99, ms")
WARM_UP_SECONDS = 40  # for the compilers of Kafka and of the client


def measure(client: "subprocess.Popen[str]", cluster: Cluster, topic: str, producers: int, seconds: int) -> list[float]:
    assert client.stdin is not None and client.stdout is not None
    print(cluster.bootstrap, topic, producers, seconds, file=client.stdin, flush=True)
    figures = [float(word) for word in client.stdout.readline().split()]
    if len(figures) != len(FIGURES):
        raise RuntimeError("the client has failed (see above)")
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/transactions", description=__doc__)
    parser.add_argument("--jars", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--pessoa", default="build/release/pessoa")
    parser.add_argument("--rounds", type=int, choices=range(1, 100), metavar="N", default=5)
    parser.add_argument("--seconds", type=int, choices=range(1, 600), metavar="S", default=5, help="of each round")
    arguments = parser.parse_args()
    jars = f"{arguments.jars}/*"
    with ExitStack() as cleanup:
        home = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        kafka, pessoa = clusters = Cluster(home / "kafka"), Cluster(home / "pessoa")
        for cluster in clusters:
            cleanup.callback(cluster.stop)
        kafka.start_kafka(jars, 3)
        pessoa.start_pessoa([arguments.pessoa, "start"], 3)
        source = Path(__file__).with_name("Transactions.java")
        java = ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", jars, str(source)]
        client = cleanup.enter_context(subprocess.Popen(java, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        topics = {cluster: cluster.create_topic(4, {}) for cluster in clusters}
        for cluster, seconds in ((kafka, WARM_UP_SECONDS), (pessoa, 5), (kafka, WARM_UP_SECONDS)):
            measure(client, cluster, topics[cluster], 16, seconds)
        print("| | Kafka | Pessoa |\n|---|---:|---:|")
        for producers in (1, 16):
            runs: dict[Cluster, list[list[float]]] = {cluster: [] for cluster in clusters}
            for number in range(arguments.rounds):
                for cluster in clusters[::-1] if number % 2 else clusters:
                    runs[cluster].append(measure(client, cluster, topics[cluster], producers, arguments.seconds))
            for column, figure in enumerate(FIGURES):
                print_line(f"{producers} producers: {figure}", [statistics.median(run[column] for run in runs[each]) for each in clusters])


if __name__ == "__main__":
    main()
