"""The command that runs a case with Flink SQL: its settings, and the tables that stand for the topics."""
from continuous_cases import Case

SETTINGS = {
    "parallelism.default": "1",  # more tasks cost more CPU time for each row
    "pipeline.object-reuse": "true",
    "state.backend.type": "hashmap",
    "execution.checkpointing.mode": "EXACTLY_ONCE",
    "restart-strategy.type": "none",
    "table.local-time-zone": "UTC",
    "rest.address": "127.0.0.1",
    "rest.bind-address": "127.0.0.1",
    "rest.bind-port": "0",
    "jobmanager.bind-host": "127.0.0.1",
    "taskmanager.bind-host": "127.0.0.1"}
# Only for aggregates: before an interval join, mini-batches would just hold back the watermarks.
MINI_BATCHES = {"table.exec.mini-batch.enabled": "true", "table.exec.mini-batch.allow-latency": "1s", "table.exec.mini-batch.size": "50000"}


def create_table(topic: str, columns: str, kafka: str, options: dict[str, str]) -> str:
    options = {"topic": topic, "properties.bootstrap.servers": kafka, "value.format": "json", **options}
    return f"CREATE TABLE {topic} ({columns}) WITH ({', '.join(f'{name!r} = {value!r}' for name, value in options.items())})"


def create_input(case: Case, topic: str, kafka: str) -> str:
    columns, options = case.inputs[topic], {"properties.isolation.level": "read_committed"}
    if case.over_tables:
        columns += ", id STRING, PRIMARY KEY (id) NOT ENFORCED"
        options |= {"connector": "upsert-kafka", "key.format": "raw", "value.fields-include": "EXCEPT_KEY"}
    else:
        options |= {"connector": "kafka", "scan.startup.mode": "earliest-offset"}
    if "{time}" in case.select:
        columns += ", event_time AS TO_TIMESTAMP_LTZ(millis, 3), WATERMARK FOR event_time AS event_time"
    return create_table(topic, columns, kafka, options)


def create_output(case: Case, kafka: str) -> str:
    columns = ", ".join(f"{name} {kind}" for name, kind in case.output.items())
    options = {"connector": "kafka", "sink.delivery-guarantee": "exactly-once", "sink.transactional-id-prefix": "flink",
               "properties.transaction.timeout.ms": "600000"}
    if case.grouped:
        columns += f", PRIMARY KEY ({next(iter(case.output))}) NOT ENFORCED"
        options |= {"connector": "upsert-kafka", "key.format": "json"}
    return create_table("results", columns, kafka, options)


def flink_command(case: Case, kafka: str, jars: str, folder: str, mebibytes: int, checkpoint_seconds: int) -> list[str]:
    settings = {**SETTINGS, **(MINI_BATCHES if case.grouped else {}), "execution.checkpointing.interval": f"{checkpoint_seconds}s",
                "execution.checkpointing.dir": f"file://{folder}/checkpoints"}
    # The parallel collector takes less CPU time than G1. The threads of the JIT compiler must stay, so that their time can be left out.
    return ["java", f"-Xms{mebibytes}m", f"-Xmx{mebibytes}m", "-XX:+UseParallelGC", "-XX:-UseDynamicNumberOfCompilerThreads",
            f"-Djava.io.tmpdir={folder}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{jars}:{jars}/*", "SqlJob",
            *(f"{name}={value}" for name, value in settings.items()), "--",
            *(create_input(case, topic, kafka) for topic in case.inputs), create_output(case, kafka),
            "INSERT INTO results " + case.select.format(time="event_time")]
