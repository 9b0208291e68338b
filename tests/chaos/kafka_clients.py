"""librdkafka within the process of a scenario."""
from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from confluent_kafka import KafkaException, Producer

from cluster import PATIENCE, Trouble
from disks import Run


def settings(run: Run) -> dict[str, Any]:
    return {"bootstrap.servers": ",".join(node.address(3) for node in run.nodes), "log_level": 0, "reconnect.backoff.max.ms": 500}


def transactional_producer(run: Run, more: dict[str, Any]) -> Any:
    producer = Producer({**settings(run), "transactional.id": "ledger", "linger.ms": 0, **more})
    producer.init_transactions(PATIENCE)
    return producer


def transact(producer: Any, topic: str, partitions: Sequence[int], value: str) -> bool:
    """Whether the value was committed in these partitions. If not, the transaction was aborted and the producer can go on."""
    try:
        producer.begin_transaction()
        try:
            for partition in partitions:
                producer.produce(topic, value, partition=partition)
            producer.commit_transaction(PATIENCE)
            return True
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
        producer.abort_transaction(PATIENCE)
        return False
    except KafkaException as failure:
        raise Trouble(f"the producer cannot go on after '{value}': {failure}") from None
